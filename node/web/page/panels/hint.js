// Tells a user who is alone in a room where the others are, or how to find out.

import { button, byId, h, update } from "../dom.js";
import { capitalized } from "../words.js";

/** @import { Command } from "../buttons.js" */
/** @import { Hint } from "../types.js" */

/**
 * The rooms in which the user is content to be alone.
 * @type {Set<string>}
 */
const dismissed = new Set();

/** @type {(room: string, hint: Hint | null, command: Command) => void} */
export function showHint(room, hint, command) {
  const shown = dismissed.has(room) ? null : hint;
  const dismiss = () => {
    dismissed.add(room);
    showHint(room, null, command);
    byId("log").focus();
  };
  update(byId("hint"), [room, shown], () => {
    if (!shown) return [];
    const text = capitalized(shown.doctor ?? "nobody else is here");
    // Every second part stood between backticks.
    const parts = `${text}.`.split("`").map((part, at) => (at % 2 ? h("code", {}, part) : part));
    const rooms = shown.rooms.map(({ name, peers }) =>
      button(h("span", {}, "Join ", h("bdi", {}, name), ` (${peers})`), () => command({ do: "join", room: name })),
    );
    const close = button("×", dismiss, { class: "icon", "aria-label": "Dismiss this hint" });
    return [
      h("div", { class: "banner between" }, h("p", { class: "buttons" }, h("span", {}, ...parts), ...rooms), close),
    ];
  });
}
