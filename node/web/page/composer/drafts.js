// The drafts of rooms and threads. The browser stores them, except secrets and those of rooms whose messages disappear.

import { byId } from "../dom.js";
import { seal, unseal } from "../seal.js";
import { secrets } from "./secrets.js";

/** @import { Remembered } from "../dom.js" */

/** @type {Set<Drafts>} Those with a text that a reload may lose. */
const withUnstored = new Set();

/** @type {(room: string, thread?: string) => string} */
const nameOf = (room, thread) => (thread ? `reply ${thread}` : `draft ${room}`);

export class Drafts extends EventTarget {
  #remembered;
  #forgets;
  /** @type {Map<string, {room: string, text: string, thread: string | undefined}>} Those that are not stored as they are. */
  #unstored = new Map();

  /**
   * @param {Remembered} remembered
   * @param {(room: string) => boolean} forgets
   */
  constructor(remembered, forgets) {
    super();
    this.#remembered = remembered;
    this.#forgets = forgets;
    secrets.addEventListener("change", () => {
      for (const { room, text, thread } of [...this.#unstored.values()]) this.keep(room, text, thread);
    });
  }

  /** @type {(room: string, thread?: string) => string} */
  get(room, thread) {
    const name = nameOf(room, thread);
    return this.#unstored.get(name)?.text ?? unseal(this.#remembered.get(name));
  }

  /**
   * Whether a room, or one of its threads, has a draft.
   * @type {(room: string) => boolean}
   */
  hasAny(room) {
    const replies = this.threadsOf(room).map((thread) => this.get(room, thread));
    return [this.get(room), ...replies].some((text) => text.trim() !== "");
  }

  /**
   * Returns the threads of a room that have a draft.
   * @type {(room: string) => string[]}
   */
  threadsOf(room) {
    const unstored = [...this.#unstored.values()].filter((draft) => draft.room === room);
    return [...new Set([...this.#storedThreads(room), ...unstored.flatMap(({ thread }) => thread ?? [])])];
  }

  /** @type {(room: string) => string[]} */
  #storedThreads(room) {
    return this.#remembered.get(`drafted threads ${room}`).split(" ").filter(Boolean);
  }

  /** @type {(room: string, thread: string, isStored: boolean) => void} */
  #noteThread(room, thread, isStored) {
    const threads = new Set(this.#storedThreads(room));
    if (threads.has(thread) === isStored) return;
    if (isStored) threads.add(thread);
    else threads.delete(thread);
    this.#remembered.set(`drafted threads ${room}`, [...threads].join(" "));
  }

  /** @type {(room: string, text: string) => boolean} */
  mayStore(room, text) {
    return !this.#forgets(room) && secrets.verdict(room, text) !== "secret";
  }

  /** @type {(room: string, text: string, thread?: string) => void} */
  keep(room, text, thread) {
    const name = nameOf(room, thread);
    const mayStore = this.mayStore(room, text);
    const isClear = mayStore && secrets.verdict(room, text) === "clear";
    if (text && !isClear) this.#unstored.set(name, { room, text, thread });
    else this.#unstored.delete(name);
    if (this.#unstored.size > 0) withUnstored.add(this);
    else withUnstored.delete(this);
    byId("app").toggleAttribute("data-unsaved", withUnstored.size > 0);

    let stored = "";
    if (mayStore) stored = isClear ? text : seal(text);
    if (stored !== this.#remembered.get(name)) this.#remembered.set(name, stored);
    if (thread) this.#noteThread(room, thread, stored !== "");
  }

  /**
   * Returns a text that was not sent to the start of the draft.
   * @type {(room: string, text: string, thread?: string) => void}
   */
  giveBack(room, text, thread) {
    this.keep(room, [text, this.get(room, thread)].filter(Boolean).join("\n"), thread);
    this.dispatchEvent(new Event("returned"));
  }

  /**
   * Removes a text from the start of the draft, because it was sent in another way.
   * @type {(room: string, text: string, thread?: string) => void}
   */
  takeBack(room, text, thread) {
    const draft = this.get(room, thread);
    if (!text || !draft.startsWith(text)) return;
    this.keep(room, draft.slice(text.length).trimStart(), thread);
    this.dispatchEvent(new Event("returned"));
  }
}
