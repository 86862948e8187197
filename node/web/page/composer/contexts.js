// The edit or the reply that was begun in each room and thread. It outlives a change of room, and a reload of its tab.

/** @import { Drafts } from "./drafts.js" */
/** @typedef {{kind: "reply" | "edit", key: string, text: string}} Begun `text` is that of an edit. A reply's is the draft. */

export class Contexts {
  #store;

  /** @param {Drafts} store It keeps out of the browser's storage what must not be there. */
  constructor(store) {
    this.#store = store;
  }

  /** @type {(room: string, thread?: string) => Begun | null} */
  get(room, thread) {
    const [kind, key = "", ...words] = this.#store.get(room, thread).split(" ");
    return kind === "reply" || kind === "edit" ? { kind, key, text: words.join(" ") } : null;
  }

  /** @type {(room: string, begun: Begun | null, thread?: string) => void} */
  keep(room, begun, thread) {
    const text = begun?.kind === "edit" ? begun.text : "";
    this.#store.keep(room, begun ? `${begun.kind} ${begun.key} ${text}` : "", thread);
  }
}
