// The buttons and keys around the chat, and the commands that open a part of the page.

import { composerAt } from "./composer/composer.js";
import { attempt, byId, toast } from "./dom.js";
import { listedRooms } from "./panels/sidebar.js";
import { isBy } from "./sender.js";

/** @import { Chat } from "./chat.js" */

/** @type {(chat: Chat) => Promise<void>} */
const showInbox = async (chat) => (await import("./lists/inbox.js")).showInbox(chat);
/** @type {(chat: Chat, words: string) => Promise<void>} */
const search = async (chat, words) => (await import("./lists/search.js")).search(chat, words);
const roomLists = () => import("./lists/room.js");
const roomMenu = () => import("./panels/room-menu.js");

/** @type {(chat: Chat, step: number) => void} */
function openNextUnread(chat, step) {
  const rooms = listedRooms(chat);
  if (step < 0) rooms.reverse();
  const at = rooms.findIndex(({ name }) => name === chat.room);
  const next = [...rooms.slice(at + 1), ...rooms].find(({ name, count }) => count > 0 && name !== chat.room);
  if (next) chat.open(next.name);
  else toast("No other room has unread messages.");
}

/**
 * Returns what a typed line opens, if the page has a view for it.
 * @type {(chat: Chat, line: string) => (() => unknown) | undefined}
 */
export function viewFor(chat, line) {
  const command = line.toLowerCase();
  const words = /^\/search\s+(.+)$/is.exec(line)?.[1];
  const { visible, me, state } = chat;
  const answered = chat.lastInThread ?? visible.at(-1);
  const received = visible.findLast((shown) => !isBy(shown, me));
  if (words) return () => search(chat, words);
  if (command === "/inbox" && !state.guest) return () => showInbox(chat);
  if (command === "/pins" && chat.room) return async () => (await roomLists()).showPins(chat);
  if (command === "/files" && chat.room) return async () => (await roomLists()).showFiles(chat);
  if (command === "/thread" && answered) return () => chat.reader().openThread(answered);
  if (command === "/unread" && received && !state.guest) return () => chat.reader().markUnread(received);
  return undefined;
}

/**
 * What is typed outside of any input goes to the nearest one, as after a jump to a message.
 * @param {KeyboardEvent} event
 */
function typeAnywhere(event) {
  const { key, target, ctrlKey, metaKey } = event;
  const isCharacter = /^\S$/u.test(key) || key === "Dead" || key === "Process";
  const isShortcut = (ctrlKey || metaKey) && !event.getModifierState("AltGraph");
  const isTyping = isShortcut ? key === "v" : isCharacter;
  const hasOwnKeys = target instanceof Element && !!target.closest("input, textarea, select, audio, video");
  if (isTyping && !hasOwnKeys && !document.querySelector("dialog[open]")) composerAt(target)?.focus();
}

/** @param {Chat} chat */
export function wireControls(chat) {
  const showSwitcher = async () => (await import("./panels/switcher.js")).showSwitcher(chat);
  const rename = async () => (await import("./panels/account.js")).rename(chat.reader(), chat.command);
  /** @type {Record<string, (control: HTMLElement) => unknown>} */
  const actions = {
    "add-room": async () => (await import("./panels/join.js")).showJoin(chat),
    "add-team": async () => (await import("./teams/start.js")).showStart(chat),
    "write-to": async () => (await import("./people/write.js")).showWrite(chat),
    rename,
    "choose-name": rename,
    "change-name": rename,
    "link-computer": async () => (await import("./panels/link.js")).showLink(chat),
    "show-settings": async () => (await import("./panels/settings.js")).showSettings(chat),
    "show-inbox": () => showInbox(chat),
    "show-switcher": showSwitcher,
    "show-pins": async () => (await roomLists()).showPins(chat),
    "show-files": async () => (await roomLists()).showFiles(chat),
    "show-levels": async (control) => (await roomMenu()).showLevels(chat, control),
    "show-room-menu": async (control) => (await roomMenu()).showRoomMenu(chat, control),
  };
  for (const [id, action] of Object.entries(actions))
    byId(id).addEventListener("click", () => void attempt(() => action(byId(id))));

  byId("search").addEventListener("submit", (event) => {
    event.preventDefault();
    void attempt(() => search(chat, /** @type {HTMLInputElement} */ (byId("words")).value));
  });
  document.addEventListener("keydown", typeAnywhere);
  document.addEventListener("keydown", (event) => {
    const { key, code, ctrlKey, metaKey, altKey, shiftKey } = event;
    if (chat.state.guest || document.querySelector("dialog[open]")) return;
    const step = altKey && shiftKey && { ArrowUp: -1, ArrowDown: 1 }[key];
    // Not every keyboard has Latin letters.
    const isK = /^[a-z]$/i.test(key) ? key.toLowerCase() === "k" : code === "KeyK";
    if (step) openNextUnread(chat, step);
    else if (isK && (ctrlKey || metaKey) && !altKey && !shiftKey) void attempt(showSwitcher);
    else return;
    event.preventDefault();
  });
}
