// The reactions under a line.

import { isConnected } from "../connection.js";
import { button, h } from "../dom.js";

/** @import { Line } from "../types.js" */
/** @import { Reader } from "./line.js" */

/** @type {(line: Line, emoji: string, reader: Reader) => void} */
export function toggleReaction(line, emoji, reader) {
  const isOwn = line.reactions.some((reaction) => reaction.emoji === emoji && reaction.authors.includes(reader.me));
  reader.post({ do: "set-emoji", to: line.key, emoji, given: !isOwn });
}

/** @type {(line: Line, reader: Reader) => HTMLElement} */
export function renderReactions(line, reader) {
  const reaction = (/** @type {Line["reactions"][0]} */ { emoji, authors }) => {
    const name = async () => {
      const { namesOf } = await import("./reactors.js");
      const names = await namesOf(authors, reader);
      element.title = names.join(", ");
    };
    // Without a connection there is no tooltip. "Who reacted" in the menu would say why.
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
  // The program's order changes when somebody adds an emoji, which would move a button away from under the pointer.
  const sorted = [...line.reactions].sort((a, b) => (a.emoji < b.emoji ? -1 : 1));
  return h("div", { class: "reactions buttons" }, ...sorted.map(reaction));
}
