// The reactions under a line.

import { button, h } from "../dom.js";

/** @import { Line } from "../types.js" */
/** @import { Reader } from "./line.js" */

/** @type {(line: Line, emoji: string, reader: Reader) => void} */
export function toggleReaction(line, emoji, reader) {
  const isOwn = line.reactions.some((each) => each.emoji === emoji && each.authors.includes(reader.me));
  reader.post({ do: "react", to: line.key, emoji: isOwn ? "" : emoji });
}

/** @type {(line: Line, reader: Reader) => HTMLElement} */
export function renderReactions(line, reader) {
  const reaction = (/** @type {Line["reactions"][0]} */ { emoji, authors }) =>
    button(`${emoji} ${authors.length}`, () => toggleReaction(line, emoji, reader), {
      "aria-pressed": String(authors.includes(reader.me)),
    });
  return h("div", { class: "reactions buttons" }, ...line.reactions.map(reaction));
}
