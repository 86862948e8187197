// How far each room is read, and how much is unread.

import { call, tryLater } from "../connection.js";
import { toast } from "../dom.js";
import { isBy } from "../sender.js";
import { isFor } from "../transcript/line.js";

/** @import { Remembered } from "../dom.js" */
/** @import { Line, Position, Room } from "../types.js" */
/** @import { Reader } from "../transcript/line.js" */

/** Greater counts are not shown in full. */
const MAX_UNREAD = 99;
const ROOMS_PER_RECOUNT = 20;

/** @type {(count: number) => string} */
export const shownCount = (count) => (count > MAX_UNREAD ? `${MAX_UNREAD}+` : String(count));

/** The owner's, which the node keeps and counts. Once a room's position is known, the program pushes its counts. */
export class Positions {
  /** @type {Map<string, Position>} */
  known = new Map();
  /** @type {Set<string>} The rooms whose position may have changed. */
  stale = new Set();
  /** @type {Set<string>} The rooms that were marked as unread, here or elsewhere, and not entered since. */
  marked = new Set();
  #isCounting = false;

  /** @param {Remembered} remembered */
  constructor(remembered) {
    this.remembered = remembered;
  }

  /**
   * Notes what the user has `seen`, if anything, and counts again.
   * @type {(room: string, seen?: string) => Promise<Position | undefined>}
   */
  async update(room, seen = "") {
    // Only the 0.5 preview has stored a position in the browser. The node takes it over.
    const stored = this.remembered.get(`read ${room}`);
    this.stale.delete(room);
    const furthest = seen > stored ? seen : stored;
    const position = await call("position", { room, up_to: furthest || null }).catch(tryLater);
    const before = this.known.get(room);
    if (!position) return before;

    // A mark moves forwards as the user reads, so only one that appears or moves back is new.
    const hasNewMark = position.marked && (!before?.marked || position.marked < before.marked);
    const hasLostMark = before?.marked && !position.marked;
    if (hasNewMark) this.marked.add(room);
    else if (hasLostMark) this.marked.delete(room);
    this.known.set(room, position);
    this.remembered.set(`read ${room}`, "");
    return position;
  }

  /**
   * Marks late lines, which stand before the position, as read. It first asks whether another window has marked the room
   * as unread, because such a mark must stay.
   * @type {(room: string, position: string) => Promise<void>}
   */
  async clearLate(room, position) {
    await this.update(room);
    if (!this.marked.has(room)) await this.update(room, position);
  }

  /** @type {(room: string, key: string) => Promise<void>} */
  async markUnread(room, key) {
    await call("mark-unread", { room, key });
    this.marked.add(room);
    const position = await this.update(room);
    if (position?.unread === 0) toast("Nothing is unread: your own messages do not count.");
  }

  /**
   * Asks again for a few of the positions that have changed.
   * @param {Room[]} rooms
   */
  async recount(rooms) {
    if (this.#isCounting) return;
    this.#isCounting = true;
    const due = rooms.filter(({ name }) => this.stale.has(name) || !this.known.has(name));
    for (const { name } of due.slice(0, ROOMS_PER_RECOUNT)) await this.update(name);
    this.#isCounting = false;
  }
}

/** A guest's position in their one room. The browser keeps it and counts, so that guests make no call for each line. */
export class GuestPositions extends Positions {
  #readerOf;
  /** @type {Set<string>} The keys of the newest unread lines. */
  #unread = new Set();

  /**
   * @param {Remembered} remembered
   * @param {(room: string) => Reader} readerOf
   */
  constructor(remembered, readerOf) {
    super(remembered);
    this.#readerOf = readerOf;
  }

  /** @type {Positions["update"]} */
  async update(room, seen = "") {
    if (seen > this.remembered.get(`read ${room}`)) this.remembered.set(`read ${room}`, seen);
    const after = this.remembered.get(`read ${room}`);
    const wasStale = this.stale.delete(room);
    const needsCount = wasStale || !this.known.has(room);
    if (needsCount && after) {
      this.#unread.clear();
      const { lines = [] } = (await call("folded-lines", { room, after }).catch(tryLater)) ?? {};
      this.arrived(room, lines);
    }
    return this.#count(room);
  }

  /** @type {(room: string, lines: Line[]) => void} */
  arrived(room, lines) {
    const reader = this.#readerOf(room);
    for (const line of lines) {
      const isNews = !isBy(line, reader.me) && !line.deleted;
      if (isNews && (!line.folded || isFor(line, reader))) this.#unread.add(line.key);
    }
    this.#count(room);
  }

  /** @param {string} room */
  #count(room) {
    const read = this.remembered.get(`read ${room}`);
    this.#unread = new Set([...this.#unread].filter((key) => key > read).slice(-MAX_UNREAD - 1));
    const position = { read: read || null, unread: this.#unread.size, mentions: 0 };
    this.known.set(room, position);
    return position;
  }
}
