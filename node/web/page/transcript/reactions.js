// The reactions under a line.

import { isConnected } from "../connection.js";
import { button, h } from "../dom.js";

/** @import { Line } from "../types.js" */
/** @import { Reader } from "./line.js" */

/** @type {(line: Line, emoji: string, reader: Reader) => void} */
export function toggleReaction(line, emoji, reader) {
  const isOwn = line.reactions.some((reaction) => reaction.emoji === emoji && reaction.authors.includes(reader.me));
  reader.post({ do: "react", to: line.key, emoji: isOwn ? "" : emoji });
}

/** @type {(line: Line, reader: Reader) => HTMLElement} */
export function renderReactions(line, reader) {
  const reaction = (/** @type {Line["reactions"][0]} */ { emoji, authors }) => {
    const name = async () => {
      const { namesOf } = await import("./reactors.js");
      const names = await namesOf(authors, reader);
      element.title = names.join(", ");
    };
    // Without a connection there is no tooltip. The button behind the reactions would say why.
    const addTooltip = () => {
      if (isConnected()) void name().catch(() => element.removeAttribute("title"));
    };
    const element = button(`${emoji} ${authors.length}`, () => toggleReaction(line, emoji, reader), {
      "aria-pressed": String(authors.includes(reader.me)),
      mouseenter: addTooltip,
      focus: addTooltip,
    });
    return element;
  };
  const showAll = async () => (await import("./reactors.js")).showReactors(line, reader);
  const who = button("Who?", showAll, { class: "who", "aria-label": "Who reacted" });
  return h("div", { class: "reactions buttons" }, ...line.reactions.map(reaction), who);
}
