// An invitation or a request, which waits for an answer.

import { confirm } from "../dialogs.js";
import { button, h } from "../dom.js";

/** @import { Chat } from "../chat.js" */
/** @import { Waiting } from "../types.js" */

/** @type {(chat: Chat, name: string, author: string) => void} */
export function askToBlock(chat, name, author) {
  const effect =
    "You get no more direct messages or invitations from them, and your conversation is hidden. You can undo this in Settings.";
  confirm(`Block \u2068${name}\u2069?`, effect, "Block", () => chat.command(`/block ${author}`));
}

/** @type {(name: string, author: string, command: Chat["command"]) => void} */
function askToRebind(name, author, command) {
  const warning = `Anybody can take a name. Do this only if ${name} has told you of the new key ${author.slice(0, 8)}.`;
  confirm(`Move ${name} to this key?`, warning, "Move", () => command(`/rebind ${name} ${author}`));
}

/** @type {(chat: Chat, waiting: Waiting) => HTMLElement} */
export function renderWaiting(chat, { room, author, label, moved, id, namesake, relay, team }) {
  const { command, joinTeam } = chat;
  const acceptRequest = () => (chat.open(room), command("/accept", room));
  const what =
    label === null
      ? ["wants to talk to you."]
      : [team ? "invites you to the team " : "invites you to ", h("bdi", {}, label), "."];
  const buttons = [
    button("Accept", () => (!id ? acceptRequest() : team ? joinTeam(id) : command(`/accept ${id}`)), {
      class: "primary",
    }),
    id !== null && button("Decline", () => command(`/decline ${id}`)),
    namesake !== null && button("Move the name", () => askToRebind(namesake, author, command)),
    button("Block", () => askToBlock(chat, room.replace(/^dm\//, ""), author)),
  ];
  const who = [h("bdi", {}, room), " ", h("small", {}, author.slice(0, 8)), " "];
  return h(
    "div",
    { class: "card" },
    moved ? h("p", {}, h("bdi", {}, `${moved}.`)) : h("p", {}, ...who, ...what),
    relay !== null && h("p", {}, `It uses the relay ${relay}, which sees your IP address.`),
    namesake !== null && h("p", {}, "You know ", h("bdi", {}, namesake), " by another key."),
    h("div", { class: "buttons" }, ...buttons),
  );
}
