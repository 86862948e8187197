// What the reader can do with one line.

import { call, tryLater } from "../connection.js";
import { button, h, svg } from "../dom.js";
import { copyLink, copyText } from "../links.js";
import { openMenu } from "../menu.js";
import { textOf } from "../sender.js";
import { findTeam, isAdmin, teamNameOf, whyReadOnly } from "../teams/list.js";
import { toggleReaction } from "./reactions.js";

/** @import { Anchor } from "../menu.js" */
/** @import { Line } from "../types.js" */
/** @import { Reader } from "./line.js" */

const ICONS = {
  react: "M3 12a9 9 0 1 0 18 0 9 9 0 1 0-18 0M8 14a4.5 4.5 0 0 0 8 0M9 9.5v.5M15 9.5v.5",
  reply: "M9.5 5.5 4 11l5.5 5.5M4 11h10a6 6 0 0 1 6 6v1.5",
  more: "M4.5 11.5h1v1h-1zM11.5 11.5h1v1h-1zM18.5 11.5h1v1h-1z",
};

/**
 * Whether each author is or was a guest of this profile. A name proves nothing, and others have guests, too.
 * @type {Map<string, boolean>}
 */
const ownGuests = new Map();

/** @type {(line: Line, reader: Reader) => Promise<boolean>} */
async function isByOwnGuest({ author }, { me, isGuest, kind }) {
  const mayHaveGuests = !isGuest && kind !== "private" && kind !== "direct";
  if (author === me || !mayHaveGuests) return false;
  if (!ownGuests.has(author)) ownGuests.set(author, await call("is-own-guest", { author }));
  return ownGuests.get(author) ?? false;
}

/** @type {(reader: Reader) => boolean} */
function mayHide({ room }) {
  const team = findTeam(teamNameOf(room));
  return !!team && isAdmin(team) && !whyReadOnly(room);
}

/** @type {(line: Line, reader: Reader) => HTMLElement | null} */
function renderHiddenToolbar(line, reader) {
  const buttons = [
    mayHide(reader) && button("Show again", () => reader.post({ do: "hide", to: line.key, hidden: false })),
    line.author === reader.me && button("Delete", () => reader.askToDelete(line)),
  ];
  return buttons.some(Boolean) ? h("div", { class: "toolbar" }, ...buttons) : null;
}

/** @type {(line: Line, reader: Reader, anchor: Anchor, row: Element) => Promise<void>} */
async function showMenu(line, reader, anchor, row) {
  const isOwn = line.author === reader.me;
  const mayModerate = await isByOwnGuest(line, reader).catch(tryLater);
  const moderate = async () => (await import("../panels/moderation.js")).askToDeleteOne(reader.room, line);
  const showReactors = async () => (await import("./reactors.js")).showReactors(line, reader);
  const text = line.file?.caption ?? textOf(line);
  openMenu("Message", anchor, [
    isOwn && !line.earlier && ["Edit", () => reader.compose("edit", line)],
    text !== "" && ["Copy text", () => copyText(text)],
    ["Copy link", () => copyLink(line.key)],
    reader.hasInbox && ["Mark as unread", () => reader.markUnread(line)],
    [line.pinned ? "Unpin" : "Pin", () => reader.post({ do: "pin", to: line.key, pinned: !line.pinned })],
    line.reactions.length > 0 && ["Who reacted", showReactors],
    !isOwn && !reader.isGuest && ["About the author", () => reader.showAuthor(line, row)],
    mayHide(reader) && ["Hide for everybody", () => reader.post({ do: "hide", to: line.key, hidden: true })],
    isOwn && ["Delete", () => reader.askToDelete(line)],
    !!mayModerate && ["Delete", moderate],
  ]);
}

/** @type {(line: Line, reader: Reader, anchor: Anchor) => Promise<void>} */
async function pickReaction(line, reader, anchor) {
  const { pickEmoji } = await import("../composer/picker.js");
  const add = (/** @type {string} */ emoji) => reader.post({ do: "set-emoji", to: line.key, emoji, given: true });
  await pickEmoji(reader.room, "React", add, anchor);
}

/**
 * A reply goes to the line's thread. Between two people, and within a thread, it quotes the line instead.
 * @type {(line: Line, reader: Reader) => unknown}
 */
function reply(line, reader) {
  const opensThread = !reader.thread && reader.kind !== "direct";
  return opensThread ? reader.openThread(line) : reader.compose("reply", line);
}

/** @type {(label: string, path: string, action: () => unknown) => HTMLButtonElement} */
function iconButton(label, path, action) {
  const icon = svg("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, svg("path", { d: path }));
  return button(icon, action, { title: label, "aria-label": label });
}

/** @type {(label: string, path: string, open: (anchor: Anchor, row: Element) => unknown) => HTMLButtonElement} */
function popoverButton(label, path, open) {
  const control = iconButton(label, path, () => {
    // The toolbar may be gone when the popover opens. So its place is noted now, and the focus returns to the line.
    const place = control.getBoundingClientRect();
    const row = /** @type {HTMLElement} */ (control.closest(".line"));
    row.focus({ preventScroll: true });
    return open({ getBoundingClientRect: () => place }, row);
  });
  control.setAttribute("aria-haspopup", "dialog");
  return control;
}

/**
 * Returns nothing if the reader can do nothing with the line.
 * @type {(line: Line, reader: Reader) => HTMLElement | null}
 */
export function renderToolbar(line, reader) {
  if (line.hidden_by) return renderHiddenToolbar(line, reader);
  if (line.deleted) return null;
  return h(
    "div",
    { class: "toolbar" },
    button("👍", () => toggleReaction(line, "👍", reader), { title: "Thumbs up", "aria-label": "Thumbs up" }),
    popoverButton("React", ICONS.react, (anchor) => pickReaction(line, reader, anchor)),
    iconButton("Reply", ICONS.reply, () => reply(line, reader)),
    popoverButton("More actions", ICONS.more, (anchor, row) => showMenu(line, reader, anchor, row)),
  );
}
