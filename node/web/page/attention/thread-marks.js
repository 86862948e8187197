// How far the open thread is read, and whether the user follows it.

import { call, tryLater } from "../connection.js";
import { button, toast } from "../dom.js";

/** @import { ThreadLevel, ThreadStatus } from "../types.js" */
/** @typedef {{label: string, level: ThreadLevel, effect: string}} Choice */

/** @type {(status: ThreadStatus) => Choice} */
function choiceFor({ following, muted }) {
  if (muted) return { label: "Unmute", level: "followed", effect: "New replies will appear in your inbox again." };
  if (following)
    return { label: "Mute", level: "muted", effect: "Only replies that mention you will appear in your inbox." };
  return { label: "Follow", level: "followed", effect: "New replies will appear in your inbox." };
}

export class ThreadMarks {
  levelButton = button("", () => this.#changeLevel(), { class: "tool" });
  #isMarkedHere = false;
  /** Whether the node has got a mark since the thread was opened, perhaps from another window or device. */
  #hasNewMark = false;
  #thread;
  #status;
  /** The key up to which this page has reported the thread as read. */
  #read = "";
  /** @type {Promise<unknown>} */
  #lastReport = Promise.resolve();
  #lastRefresh = Promise.resolve();
  /** @type {Set<string>} The replies that have been on the screen with no unread one above them. */
  #shown = new Set();
  #lastShown = "";

  /**
   * @param {{room: string, key: string}} thread
   * @param {ThreadStatus} status
   */
  constructor(thread, status) {
    this.#thread = thread;
    this.#status = status;
    this.#showLevel();
  }

  /** Whether the user has marked a reply as unread. That holds until they answer, or open the thread again. */
  get isMarked() {
    return this.#isMarkedHere || this.#hasNewMark;
  }

  refresh() {
    this.#lastRefresh = this.#loadStatus();
    return this.#lastRefresh;
  }

  async #loadStatus() {
    const status = await call("thread-status", this.#thread);
    if (!status) return;
    if (status.marked !== this.#status.marked) this.#hasNewMark = status.marked !== null;
    this.#status = status;
    this.#showLevel();
  }

  /** The user has answered, or has gone to the end on purpose. */
  resumeReading() {
    this.#isMarkedHere = false;
    this.#hasNewMark = false;
    this.#read = "";
    this.#shown.clear();
    this.#lastShown = "";
  }

  /**
   * Takes note of the replies on the screen, unless an unread one was skipped above them. One that the user has marked was seen before.
   * @type {(keys: string[], last: string) => void}
   */
  noteShown(keys, last) {
    const [first = ""] = keys;
    const { first_unread: unread, marked } = this.#status;
    const hasUnreadAbove = unread !== null && unread < first && unread !== marked;
    // The status may be older than the last screens.
    const isOutdated = unread !== null && this.#shown.has(unread) && this.#shown.has(first);
    if (this.isMarked || (hasUnreadAbove && !isOutdated)) return;
    for (const key of keys) this.#shown.add(key);
    if (last > this.#lastShown) this.#lastShown = last;
  }

  /** Tells the node how far the replies have been shown. */
  report() {
    if (this.isMarked || this.#lastShown <= this.#read) return;
    this.#read = this.#lastShown;
    this.#lastReport = this.#reportRead(this.#read).catch((error) => {
      this.#read = "";
      tryLater(error);
    });
  }

  /** @param {string} last */
  async #reportRead(last) {
    // A status on its way may have another window's mark, which this report would take back.
    await this.#lastRefresh.catch(tryLater);
    if (this.#hasNewMark) {
      this.#read = "";
      return;
    }
    // If this page has seen no mark, any that the node has is new and from another window.
    const anyMarkIsNew = this.#status.marked === null;
    await call("thread-read", { ...this.#thread, up_to: last, keep_mark: anyMarkIsNew });
  }

  /** @param {string} key */
  async markUnread(key) {
    this.#isMarkedHere = true;
    // A report that finished later would take the mark back.
    await this.#lastReport;
    await call("reply-unread", { room: this.#thread.room, key });
    await this.refresh();
  }

  #showLevel() {
    const { label, effect } = choiceFor(this.#status);
    this.levelButton.textContent = label;
    this.levelButton.title = effect;
  }

  async #changeLevel() {
    const { level, effect } = choiceFor(this.#status);
    await call("thread-level", { ...this.#thread, level });
    await this.refresh();
    toast(effect);
  }
}
