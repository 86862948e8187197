// Tells a user who is alone in a room where the others are, or how to find out.

import { openDialog } from "../dialogs.js";
import { button, byId, h, update } from "../dom.js";

/** @import { Command } from "../buttons.js" */
/** @import { Hint } from "../types.js" */

/**
 * The rooms in which the user is content to be alone.
 * @type {Set<string>}
 */
const dismissed = new Set();

const CHECKS = [
  "DistributedChat must be open on their computer, too.",
  "You must be on the same network. Guest Wi-Fi and VPNs often keep computers apart.",
  "If a firewall asks, allow DistributedChat on both computers.",
  "People on other networks need an invitation to a team or a private room that has a relay.",
];

function showHelp() {
  const doctor = h(
    "details",
    {},
    h("summary", {}, "For whoever looks after the network"),
    h("p", {}, h("code", {}, "distchat doctor"), " in a terminal tests the network and the firewall."),
  );
  openDialog("Finding each other", ...CHECKS.map((check) => h("p", {}, check)), doctor);
}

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
    const text = shown.doctor ? "Nobody else was found on this network yet." : "Nobody else is here.";
    const help = shown.doctor !== null && button("Expecting somebody?", showHelp);
    const rooms = shown.rooms.map(({ name, peers }) =>
      button(h("span", {}, "Join ", h("bdi", {}, name), ` (${peers})`), () => command({ do: "join", room: name })),
    );
    const close = button("×", dismiss, { class: "icon", "aria-label": "Dismiss this hint" });
    return [
      h("div", { class: "banner between" }, h("p", { class: "buttons" }, h("span", {}, text), help, ...rooms), close),
    ];
  });
}
