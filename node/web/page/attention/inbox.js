// What is in the owner's inbox, and its badge.

import { call, tryLater } from "../connection.js";
import { byId, h, throttled, update } from "../dom.js";
import { loadTitle } from "../teams/list.js";
import { isGroup } from "../words.js";
import { shownCount } from "./positions.js";

/** @import { Chat } from "../chat.js" */
/** @import { InboxCard, Line, Push, Waiting } from "../types.js" */
/** @typedef {InboxCard & {parts: InboxCard[]}} Card `parts` are the program's cards for which it stands. */

const PAUSE_MS = 300;
const PAGE_SIZE = 100;

/** @type {(room: string) => boolean} */
export const isConversation = (room) => room.startsWith("dm/") || isGroup(room);

/**
 * Gives each direct or group message one card: that of its newest line.
 * @type {(cards: InboxCard[]) => Card[]}
 */
function mergeConversations(cards) {
  /** @type {Card[]} */
  const merged = [];
  for (const card of cards) {
    const known = isConversation(card.room) && merged.find(({ room }) => room === card.room);
    if (!known) {
      merged.push({ ...card, parts: [card] });
      continue;
    }
    known.parts.push(card);
    known.unread += card.unread;
    known.has_mention ||= card.has_mention;
    if (card.line.key > known.line.key) known.line = card.line;
  }
  return merged;
}

/** Fires `change`. */
export class Inbox extends EventTarget {
  /** @type {Card[]} One for each conversation, each thread, and each other message. */
  cards = [];
  /** @type {Card[] | null} The cards with a mention, once the user has asked for only those. */
  mentions = null;
  wantsMentions = false;
  /** @type {Waiting[]} Invitations and requests. */
  waiting = [];
  hasMore = false;
  /** How many pages of cards the user has asked for. */
  pages = 1;
  /** Whether all unread cards are loaded. */
  #hasAllUnread = false;
  #chat;
  /** @type {string[]} The lines on the screen that the node knows to be seen. */
  #reported = [];

  /** @param {Chat} chat */
  constructor(chat) {
    super();
    this.#chat = chat;
  }

  /** The program's cards: one for each thread, and for each message outside of threads. */
  get parts() {
    return this.cards.flatMap((card) => card.parts);
  }

  get unread() {
    const cards = this.cards.filter((card) => card.unread > 0);
    const invitations = this.waiting.filter(({ id }) => id);
    // A contact request comes with a message or an invitation, and the two count once.
    const counted = [...cards, ...invitations];
    const bareRequests = this.waiting.filter(({ room }) => !counted.some((other) => other.room === room));
    return counted.length + bareRequests.length;
  }

  /**
   * Returns how many of a room's messages are unread here, or null if that is not known.
   * @type {(room: string) => number | null}
   */
  unreadIn(room) {
    if (!this.#hasAllUnread) return null;
    return this.cards.filter((card) => card.room === room).reduce((sum, card) => sum + card.unread, 0);
  }

  /**
   * Returns how many of a room's messages outside of threads are unread here.
   * @type {(room: string) => number}
   */
  unreadOutsideThreads(room) {
    return this.parts.filter((card) => card.room === room && !card.thread && card.unread > 0).length;
  }

  /**
   * All messages of a conversation are in the inbox, so there the reading position follows.
   * @param {Card} card
   */
  async markRead({ room, line, parts }) {
    if (isConversation(room)) await this.#chat.positions.update(room, line.key);
    for (const part of parts.filter(({ unread }) => unread > 0))
      await call("card-mark", { room, key: part.line.key, thread: part.thread, unread: false });
  }

  async markAllRead() {
    const conversations = this.cards.filter(({ room, unread }) => unread > 0 && isConversation(room));
    await call("inbox-read");
    for (const { room, line } of conversations) await this.#chat.positions.update(room, line.key);
  }

  reload = throttled(PAUSE_MS, () => this.#load().catch(tryLater));

  async loadWaiting() {
    const all = await call("inbox");
    const inviters = new Set(all.filter(({ id }) => id).map(({ room }) => room));
    // An invitation stands for its sender's request, unless that warns of a namesake.
    this.waiting = all.filter(({ id, room, namesake }) => id !== null || namesake !== null || !inviters.has(room));
    this.#changed();
  }

  /** @param {Push} push */
  receive(push) {
    const isAffected = (/** @type {InboxCard} */ { room, line, thread, mention }) =>
      push.push === "lines"
        ? push.changed.some(({ key }) => [line.key, thread, mention?.key].includes(key))
        : push.push === "position" && push.room === room;
    // A reply begins to concern the user when the line that it answers arrives.
    const hasNew = push.push === "lines" && push.changed.some((line) => line.concern);
    const mayChangeList = ["inbox", "inbox_items", "reload", "left"].includes(push.push);
    const loaded = [...this.cards, ...(this.mentions ?? [])].flatMap((card) => card.parts);
    if (hasNew || mayChangeList || loaded.some(isAffected)) void this.reload();
  }

  /**
   * Marks the lines on the screen as read in the inbox. The reading position reads none of them.
   * @type {(room: string, lines: Line[]) => Promise<void>}
   */
  async noteSeen(room, lines) {
    // An item stays in the inbox if its line no longer concerns the user, as after a change of name.
    const items = new Set(this.parts.filter((card) => card.unread > 0).map((card) => card.line.key));
    const shown = lines.filter((line) => line.concern || items.has(line.key)).map((line) => line.key);
    const keys = shown.filter((key) => !this.#reported.includes(key));
    if (keys.length) await call("inbox-seen", { room, keys });
    this.#reported = shown;
  }

  async #load() {
    const wanted = this.pages * PAGE_SIZE;
    const all = this.#chat.hasInbox ? await call("inbox-cards", { wanted }) : null;
    const filtered = all && this.wantsMentions ? await call("inbox-cards", { wanted, mentions: true }) : null;
    for (const room of new Set(all?.cards.map((card) => card.room))) await loadTitle(room);
    this.cards = mergeConversations(all?.cards ?? []);
    this.mentions = filtered && mergeConversations(filtered.cards);
    // The unread cards come first.
    this.#hasAllUnread = !!all && (!all.more || all.cards.at(-1)?.unread === 0);
    this.hasMore = (filtered ?? all)?.more ?? false;
    this.#changed();
  }

  #changed() {
    const { unread } = this;
    update(byId("inbox-count"), unread, () =>
      unread ? [new Text(shownCount(unread)), h("span", { class: "unseen" }, " new")] : [],
    );
    this.dispatchEvent(new Event("change"));
  }
}
