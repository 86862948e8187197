// The settings, and the way to what is seldom needed.

import { canAskToNotify, canNotify, hasSound, switchSound } from "../attention/notify.js";
import { call, tryLater } from "../connection.js";
import { openDialog, whileOpen } from "../dialogs.js";
import { button, h, sleep, update } from "../dom.js";
import { needsBackup } from "../teams/list.js";
import { switchTheme } from "../theme.js";
import { roomTitle } from "../words.js";
import { rename, signOut } from "./account.js";
import { backupReminder } from "./backup.js";
import { DesktopSection } from "./desktop.js";

/** @import { Chat } from "../chat.js" */
/** @import { Attributes, Child } from "../dom.js" */
/** @import { Partner } from "../types.js" */

const KEYS = {
  "Ctrl K": "Go to a room, a person or the inbox",
  "Alt Shift ↓": "Next unread room",
  "↑": "Edit your last message",
  Esc: "Close a panel or a dialog",
};

/** @type {(title: string, ...rows: Child[]) => HTMLElement} */
const section = (title, ...rows) => h("section", {}, h("h3", {}, title), ...rows);
/** @type {(text: string, control?: Child) => HTMLElement} */
const row = (text, control) => h("p", { class: "between" }, h("bdi", {}, text), control);

/** @type {(chat: Chat, blocked: Partner[]) => HTMLElement[]} */
const ownerSections = (chat, blocked) => [
  section(
    "Other devices and guests",
    row(
      "Your other computers",
      button("Devices", async () => (await import("./devices.js")).showDevices(chat)),
    ),
    row(
      "This page on your phone",
      button("Phone", async () => (await import("./phone.js")).showPhone(chat.room)),
    ),
    row(
      "People with only a browser",
      button("Guests", async () => (await import("./guests.js")).showGuests(chat.room)),
    ),
  ),
  section(
    "Bots",
    row(
      "Alerts and builds from other tools",
      button("Webhooks", async () => (await import("./hooks.js")).showHooks(chat.rooms, chat.room)),
    ),
  ),
  section(
    "Blocked people",
    blocked.length === 0 && row("You have blocked nobody."),
    ...blocked.map(({ room, author }) => {
      const name = roomTitle(room);
      const unblock = async () => {
        await chat.command({ do: "block", author, blocked: false });
        // This lists the conversation again, without going there.
        await call("press", { button: { do: "join", room } });
      };
      return row(name, button("Unblock", unblock, { "aria-label": `Unblock ${name}` }));
    }),
  ),
  section("Keyboard", ...Object.entries(KEYS).map(([keys, text]) => row(text, h("kbd", {}, keys)))),
  section(
    "Diagnostics",
    row(
      "Connected computers, and whether they are up to date",
      button("Network", async () => (await import("./network.js")).showNetwork(chat.room), { disabled: !chat.room }),
    ),
  ),
];

/** @returns {string} */
function notificationStatus() {
  if (canNotify()) return "On";
  const isSupported = isSecureContext && "Notification" in window;
  return isSupported ? "Blocked: allow them in the browser’s site settings" : "Not available here";
}

/** @param {Chat} chat */
export async function showSettings(chat) {
  const content = h("div", { class: "stack settings" });
  const { typing } = chat;
  const reader = chat.reader();
  /** @type {Partner[]} */
  let blocked = [];
  const desktop = new DesktopSection();
  /** @type {(label: string, change: () => unknown, attributes?: Attributes) => HTMLElement} */
  const switcher = (label, change, attributes) => {
    const apply = async () => {
      await change();
      draw();
    };
    return button(label, apply, attributes);
  };
  /** @type {(label: string, isOn: boolean, change: () => unknown) => HTMLElement} */
  const toggle = (label, isOn, change) =>
    row(label, switcher("", change, { class: "toggle", "aria-label": label, "aria-pressed": String(isOn) }));
  const draw = () =>
    update(
      content,
      [reader.nick, blocked, hasSound(), canNotify(), canAskToNotify(), typing.isOff, needsBackup()],
      () => [
        ...(needsBackup() ? [backupReminder()] : []),
        section(
          "You",
          row(
            reader.nick ?? "No name yet",
            button("Change your name", () => rename(reader, chat.command)),
          ),
          row("Appearance", button("Light or dark", switchTheme)),
          toggle("Typing indicators", !typing.isOff, () => typing.toggle()),
          reader.isGuest &&
            row(
              "Leave this chat",
              button("Sign out", () => signOut(chat.me)),
            ),
        ),
        section(
          "Notifications",
          row(
            "In this browser",
            canAskToNotify()
              ? switcher("Turn on notifications", () => Notification.requestPermission())
              : h("span", { class: "dim" }, notificationStatus()),
          ),
          toggle("Sound", hasSound(), switchSound),
        ),
        ...(reader.isGuest ? [] : [desktop.element, ...ownerSections(chat, blocked)]),
      ],
    );
  draw();
  // A section that appears late would move the buttons under the pointer.
  if (!reader.isGuest) await Promise.race([desktop.refresh().catch(tryLater), sleep(1000)]);
  const { closed } = openDialog("Settings", content);
  // The user may have changed it in another window.
  addEventListener("focus", () => desktop.expire(), { signal: closed });
  await whileOpen(closed, async () => {
    if (!reader.isGuest) {
      await desktop.refresh();
      blocked = (await call("partners")).filter((partner) => partner.blocked);
    }
    draw();
  });
}
