// The replies that concern a guest. A guest has no inbox, and a thread's row shows only the newest reply.

import { call } from "../connection.js";
import { isFor } from "../transcript/line.js";

/** @import { Remembered } from "../dom.js" */
/** @import { Line } from "../types.js" */
/** @import { Reader } from "../transcript/line.js" */

const MAX_REPLIES = 100;
/** How many pages of lines are searched after an absence. */
const MAX_PAGES = 10;

/** Fires `change`. */
export class GuestReplies extends EventTarget {
  #remembered;
  /** @type {{key: string, thread: string, isRead: boolean}[]} Sorted. Read ones stay, because a line may be loaded again. */
  #replies;

  /** @param {Remembered} remembered */
  constructor(remembered) {
    super();
    this.#remembered = remembered;
    this.#replies = JSON.parse(remembered.get("replies") || "[]");
  }

  /** How many are unread in each thread. */
  get counts() {
    const threads = new Set(this.#replies.map(({ thread }) => thread));
    return [...threads].map((thread) => ({ thread, unread: this.unreadIn(thread).length }));
  }

  /** @param {Line["thread"]} thread */
  unreadIn(thread) {
    return this.#replies.filter((reply) => reply.thread === thread && !reply.isRead);
  }

  /** @type {(lines: Line[], reader: Reader) => void} */
  arrived(lines, reader) {
    for (const line of lines) {
      const { key, thread } = line;
      if (!thread || line.deleted || !isFor(line, reader)) continue;
      if (this.#replies.some((reply) => reply.key === key)) continue;
      this.#replies.push({ key, thread, isRead: false });
      this.#changed();
    }
  }

  /**
   * Finds those that have come while the page had no connection.
   * @param {Reader} reader
   */
  async catchUp(reader) {
    /** @type {string | undefined} */
    let after = this.#remembered.get(`read ${reader.room}`);
    for (let count = 0; after && count < MAX_PAGES; count++) {
      /** @type {{lines: Line[], more: boolean}} */
      const { lines, more } = await call("lines", { room: reader.room, after });
      this.arrived(lines, reader);
      after = more ? lines.at(-1)?.key : undefined;
    }
  }

  /** @param {Line[]} lines Those on the screen. A thread is read up to them. */
  noteSeen(lines) {
    const passed = lines.flatMap((line) => this.unreadIn(line.thread).filter(({ key }) => key <= line.key));
    for (const reply of passed) reply.isRead = true;
    if (passed.length > 0) this.#changed();
  }

  #changed() {
    this.#replies.sort((a, b) => (a.key < b.key ? -1 : 1));
    this.#replies = this.#replies.slice(-MAX_REPLIES);
    this.#remembered.set("replies", JSON.stringify(this.#replies));
    this.dispatchEvent(new Event("change"));
  }
}
