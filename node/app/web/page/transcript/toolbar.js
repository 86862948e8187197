// What the reader can do with one line.

import { button, h } from "../dom.js";
import { toggleReaction } from "./reactions.js";

/** @import { Line } from "../types.js" */
/** @import { Reader } from "./line.js" */

/** @type {(line: Line, reader: Reader) => HTMLElement} */
export function renderToolbar(line, reader) {
  const isOwn = line.author === reader.me;
  return h(
    "div",
    { class: "toolbar" },
    button("👍", () => toggleReaction(line, "👍", reader), { "aria-label": "Thumbs up" }),
    button("React", () => reader.pickEmoji(line)),
    button("Reply", () => reader.compose("reply", line)),
    button(line.pinned ? "Unpin" : "Pin", () => reader.post({ do: "pin", to: line.key, pinned: !line.pinned })),
    isOwn && button("Edit", () => reader.compose("edit", line)),
    isOwn && button("Delete", () => reader.askToDelete(line)),
  );
}
