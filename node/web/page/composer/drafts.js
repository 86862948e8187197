// The drafts of rooms and threads. The browser stores them, except secrets and those of rooms whose messages disappear.

import { byId } from "../dom.js";

/** @import { Remembered } from "../dom.js" */

/**
 * Whether a text may have an invitation in it. That is a secret, and is not stored.
 * @type {(text: string) => boolean}
 */
export function hasSecret(text) {
  // URLs, mail and HTML may have encoded the tilde, put invisible things in, or wrapped and quoted the text.
  const withTildes = text.replace(/(%(25)?|=)7e|&(#126|#x7e|tilde);|[˜⁓∼〜～]/gi, "~");
  const decoded = withTildes.replace(/%(25)?[0-9a-f]{2}|<wbr\/?>|\p{Cf}/giu, "");
  const unwrapped = decoded.replace(/[=\p{Pd}]?\s*[\n>][>|\s]*/gu, "");
  const hasSecretAfterTilde = /~[a-z0-9]{16}/iu.test(unwrapped);
  // Without the tilde, it takes 32 characters of base 32 that follow a similar sign, or have a digit among them.
  const hasBareSecret = /([_`^\p{Pd}]|(?=[a-z]{0,31}[2-7]))[a-z2-7]{32}/iu.test(unwrapped);
  return hasSecretAfterTilde || hasBareSecret;
}

/** @type {(room: string, thread?: string) => string} */
const nameOf = (room, thread) => (thread ? `reply ${thread}` : `draft ${room}`);

export class Drafts extends EventTarget {
  #remembered;
  #forgets;
  /** @type {Map<string, {room: string, text: string}>} */
  #unstored = new Map();

  /**
   * @param {Remembered} remembered
   * @param {(room: string) => boolean} forgets
   */
  constructor(remembered, forgets) {
    super();
    this.#remembered = remembered;
    this.#forgets = forgets;
  }

  /** @type {(room: string, thread?: string) => string} */
  get(room, thread) {
    return this.#unstored.get(nameOf(room, thread))?.text ?? this.#remembered.get(nameOf(room, thread));
  }

  /**
   * Whether a room, or one of its threads, has a draft.
   * @type {(room: string) => boolean}
   */
  hasAny(room) {
    const unstored = [...this.#unstored.values()].filter((draft) => draft.room === room).map(({ text }) => text);
    const replies = this.#storedThreads(room).map((thread) => this.get(room, thread));
    return [this.get(room), ...replies, ...unstored].some((text) => text.trim() !== "");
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
    return !hasSecret(text) && !this.#forgets(room);
  }

  /** @type {(room: string, text: string, thread?: string) => void} */
  keep(room, text, thread) {
    const name = nameOf(room, thread);
    if (text && !this.mayStore(room, text)) this.#unstored.set(name, { room, text });
    else this.#unstored.delete(name);
    byId("app").toggleAttribute("data-unsaved", this.#unstored.size > 0);
    const stored = this.#unstored.has(name) ? "" : text;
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
