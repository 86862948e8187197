// The menus in a room's header.

import { canAskToNotify } from "../attention/notify.js";
import { call } from "../connection.js";
import { byId, h } from "../dom.js";
import { showFiles, showPins } from "../lists/room.js";
import { openMenu } from "../menu.js";
import { isGroup, roomLabel } from "../words.js";

/** @import { Chat } from "../chat.js" */
/** @import { NotifyLevel } from "../types.js" */

/** @type {[NotifyLevel, string][]} */
const LEVELS = [
  ["all", "All messages"],
  ["mentions", "Mentions and replies"],
  ["none", "Nothing"],
];

/** @type {(chat: Chat, anchor: Element) => void} */
export function showLevels({ room, rooms }, anchor) {
  const { notify, kind } = rooms.find(({ name }) => name === room) ?? {};
  const set = (/** @type {NotifyLevel} */ level) => {
    if (level !== "none" && canAskToNotify()) void Notification.requestPermission();
    return call("set-notify", { room, level });
  };
  // Every direct message concerns the user.
  const isDirect = kind === "direct" || isGroup(room);
  const levels = LEVELS.filter(([level]) => !isDirect || level !== "mentions");
  const chosen = levels.some(([level]) => level === notify) ? notify : "all";
  openMenu(
    "Notify me of",
    anchor,
    levels.map(([level, label]) => [label, () => set(level), level === chosen]),
    h("small", {}, "In this room, on all your devices."),
  );
}

/** @type {(chat: Chat, anchor: Element) => void} */
export function showRoomMenu(chat, anchor) {
  openMenu(
    roomLabel(chat.room),
    anchor,
    [
      ["Pinned messages", () => showPins(chat)],
      ["Files", () => showFiles(chat)],
      chat.hasInbox && ["Notifications", () => showLevels(chat, anchor)],
    ],
    h("small", { dir: "auto" }, ...topicCopy()),
  );
}

/** The header may cut the topic off. A link in the copy presses its original, since a copy has no listeners. */
function topicCopy() {
  return [...byId("topic").childNodes].map((original) => {
    const copy = original.cloneNode(true);
    if (original instanceof HTMLAnchorElement) {
      copy.addEventListener("click", (event) => {
        event.preventDefault();
        event.stopPropagation();
        document.querySelector("dialog")?.close();
        original.click();
      });
    }
    return copy;
  });
}
