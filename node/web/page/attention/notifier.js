// Decides what the user is notified of. The node says so for the owner; for guests, the page does.

import { call, tryLater } from "../connection.js";
import { attempt, byId, isAttended, sleep } from "../dom.js";
import { linesInPanel } from "../lists/panel.js";
import { senderOf, textOf } from "../sender.js";
import { loadTitle } from "../teams/list.js";
import { roomLabel } from "../words.js";
import { canNotify, notify } from "./notify.js";

/** @import { Chat } from "../chat.js" */
/** @import { Line, Push } from "../types.js" */

/** A line older than this may have been read on another device. The terminal has the same two times. */
const OLD_MS = 5000;
/** How long the notification of such a line waits for that device's reading position. */
const POSITION_MS = 5000;
/** How long a line may take to reach the screen. */
const DRAWING_MS = 400;

/**
 * A busy bot must neither replace its owner's notifications, nor use up their limit.
 * @type {(line: Line) => string}
 */
const sourceOf = ({ author, bot }) => (bot ? `${author} bot` : author);

/**
 * Keeps a daemon from showing a second notification.
 * @type {(key: string) => void}
 */
const claim = (key) => void call("notified", { key }).catch(tryLater);

/** @type {(chat: Chat, room: string, line: Line) => Promise<boolean>} */
async function isStillUnread(chat, room, line) {
  const card = chat.inbox.parts.find((card) =>
    card.thread ? card.thread === line.thread : card.line.key === line.key,
  );
  if (card) return card.unread > 0;
  const { read, unread } = (await chat.positions.update(room)) ?? {};
  const isLateAndUnread = line.delay !== null && !!unread;
  return line.key > (read ?? "") || isLateAndUnread;
}

/** @type {(key: string) => Promise<boolean>} */
async function isInvitationOpen(key) {
  const waiting = await call("inbox");
  // A key is a time followed by an id.
  return waiting.some(({ id }) => id !== null && key.endsWith(id));
}

/** @type {(chat: Chat, room: string, line: Line) => Promise<void>} */
async function tell(chat, room, line) {
  const { key, time } = line;
  const author = sourceOf(line);
  const mayBeReadElsewhere = !chat.state.guest && Date.now() - time > OLD_MS;
  if (mayBeReadElsewhere) {
    // The other device's position comes a moment later.
    await sleep(POSITION_MS);
    const isUnread = await isStillUnread(chat, room, line);
    if (!isUnread) return;
  }
  await loadTitle(room);
  notify({
    author,
    key,
    group: `${room} ${author}`,
    title: room.startsWith("dm/") && !line.bot ? roomLabel(room) : `${senderOf(line)} in ${roomLabel(room)}`,
    body: textOf(line),
    open: () => attempt(() => chat.jump(room, key)),
    isUnread: () => isStillUnread(chat, room, line),
  });
}

/**
 * Tells of the newest of each author's lines.
 * @type {(chat: Chat, room: string, lines: Line[]) => void}
 */
export function notifyOfLines(chat, room, lines) {
  const isInRoom = room === chat.room && isAttended();
  const isInOpenThread = (/** @type {Line} */ { thread }) => linesInPanel().some((shown) => shown.thread === thread);
  const unseen = isInRoom ? lines.filter((line) => line.folded && !isInOpenThread(line)) : lines;
  const newestBySource = new Map(unseen.map((line) => [sourceOf(line), line]));
  for (const line of newestBySource.values()) void tell(chat, room, line);
}

/** @type {(chat: Chat, push: Push) => Promise<void>} */
export async function notifyOfPush(chat, push) {
  if (push.push === "invited") {
    notify({
      author: push.author,
      key: push.key,
      group: push.author,
      title: "Invitation",
      body: push.text,
      open: () => byId("show-inbox").click(),
      isUnread: () => isInvitationOpen(push.key),
    });
    if (canNotify()) claim(push.key);
  } else if (push.push === "notification") {
    const { room, line } = push;
    const isSeen = () => chat.seen.some(({ key }) => key === line.key);
    if (room === chat.room && isAttended() && !isSeen()) await sleep(DRAWING_MS);
    if (!isSeen()) void tell(chat, room, line);
    if (isSeen() || canNotify()) claim(line.key);
  }
}
