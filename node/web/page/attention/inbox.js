// What is in the owner's inbox, and its badge.

import { call, tryLater } from "../connection.js";
import { byId, h, throttled, update } from "../dom.js";
import { shownCount } from "./positions.js";

/** @import { Chat } from "../chat.js" */
/** @import { InboxCard, Line, Push, Waiting } from "../types.js" */

const PAUSE_MS = 300;
const PAGE_SIZE = 100;

/** Fires `change`. */
export class Inbox extends EventTarget {
  /** @type {InboxCard[]} One for each thread, and for each message outside of threads. */
  cards = [];
  /** @type {InboxCard[] | null} The cards with a mention, once the user has asked for only those. */
  mentions = null;
  wantsMentions = false;
  /** @type {Waiting[]} Invitations and requests. */
  waiting = [];
  hasMore = false;
  /** How many pages of cards the user has asked for. */
  pages = 1;
  #chat;
  /** @type {string[]} The lines on the screen that the node knows to be seen. */
  #reported = [];

  /** @param {Chat} chat */
  constructor(chat) {
    super();
    this.#chat = chat;
  }

  get unread() {
    const cards = this.cards.filter((card) => card.unread > 0);
    const invitations = this.waiting.filter(({ id }) => id);
    // A contact request comes with a message or an invitation, and the two count once.
    const counted = [...cards, ...invitations];
    const bareRequests = this.waiting.filter(({ room }) => !counted.some((other) => other.room === room));
    return counted.length + bareRequests.length;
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
    const loaded = [...this.cards, ...(this.mentions ?? [])];
    if (hasNew || mayChangeList || loaded.some(isAffected)) void this.reload();
  }

  /**
   * Marks the lines on the screen as read in the inbox. The reading position alone misses late lines, and those reached by a jump.
   * @type {(room: string, lines: Line[]) => Promise<void>}
   */
  async noteSeen(room, lines) {
    const shown = lines.filter((line) => line.concern).map((line) => line.key);
    const keys = shown.filter((key) => !this.#reported.includes(key));
    if (keys.length) await call("inbox-seen", { room, keys });
    this.#reported = shown;
  }

  async #load() {
    const wanted = this.pages * PAGE_SIZE;
    const all = this.#chat.hasInbox ? await call("inbox-cards", { wanted }) : null;
    const filtered = all && this.wantsMentions ? await call("inbox-cards", { wanted, mentions: true }) : null;
    this.cards = all?.cards ?? [];
    this.mentions = filtered?.cards ?? null;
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
