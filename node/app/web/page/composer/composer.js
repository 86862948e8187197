// The input: a text, a reply or an edit. Each room has its own draft.

import { call, isConnected } from "../connection.js";
import { attempt, byId, h } from "../dom.js";

/** @import { Remembered } from "../dom.js" */
/** @import { Input, Line } from "../types.js" */
/** @typedef {{kind: "reply" | "edit", line: Line}} Context */

/**
 * Whether a text may have an invitation in it. That is a secret, and is not stored.
 * @type {(text: string) => boolean}
 */
export function hasSecret(text) {
  const decoded = text
    .replace(/(%(25)?|=)7e|&(#126|#x7e|tilde);|[˜⁓∼〜～]/gi, "~")
    .replace(/%(25)?[0-9a-f]{2}|<wbr\/?>|\p{Cf}/giu, "");
  const unwrapped = decoded.replace(/[=\p{Pd}]?\s*[\n>][>|\s]*/gu, "");
  return /~[a-z0-9]{16}|([_`^\p{Pd}]|(?=[a-z]{0,31}[2-7]))[a-z2-7]{32}/iu.test(unwrapped);
}

/** The keyboard is probably on the screen. Its Enter is the only way to a new line, and is easily hit by mistake. */
const touchScreen = matchMedia("(pointer: coarse)");

/**
 * Safari ends the composition before its Enter arrives, and marks that key only by this code.
 * @type {(event: KeyboardEvent) => boolean}
 */
export const isComposing = (event) => event.isComposing || event.keyCode === 229;

/** @type {(event: KeyboardEvent, input: HTMLTextAreaElement) => boolean} */
export function isSendKey({ key, ctrlKey, metaKey, shiftKey }, { value, selectionStart }) {
  const isInFence = value.slice(0, selectionStart).split("```").length % 2 === 0;
  return key === "Enter" && (ctrlKey || metaKey || !(shiftKey || touchScreen.matches || isInFence));
}

export class Composer {
  #input = /** @type {HTMLTextAreaElement} */ (byId("text"));
  #remembered;
  #forgets;
  #room = "";
  /** Whether the input holds a draft that has returned, and was not touched since. */
  #isRestored = false;
  /** @type {Map<string, string>} The drafts that are not stored. */
  #secrets = new Map();
  /** @type {Context | null} */
  #context = null;
  /** @type {Map<string, {context: Context, text: string}>} The replies and edits that were begun in other rooms. */
  #parked = new Map();
  /** @type {import("./completion.js").Completion | undefined} */
  #completion;

  /**
   * @param {Remembered} remembered
   * @param {{send: (input: Input) => void, lastOwn: () => Line | undefined, forgets: (room: string) => boolean}} actions
   */
  constructor(remembered, actions) {
    this.#remembered = remembered;
    this.#forgets = actions.forgets;
    this.#input.addEventListener("input", () => (this.#changed(), void attempt(() => this.#complete())));
    this.#input.addEventListener("keydown", (event) => {
      if (isComposing(event)) return;
      const last = event.key === "ArrowUp" && !event.altKey && !this.#input.value && actions.lastOwn();

      if (this.#completion?.press(event)) event.stopPropagation();
      else if (isSendKey(event, this.#input)) this.#submit(actions.send);
      else if (event.key === "Escape") this.#endContext();
      else if (last) this.begin("edit", last);
      else return;
      event.preventDefault();
    });
    byId("composer").addEventListener("submit", (event) => (event.preventDefault(), this.#submit(actions.send)));
    // After an edit the draft returns, which the second half of a double tap must not send.
    byId("send").addEventListener("click", (event) => event.detail > 1 && this.#isRestored && event.preventDefault());
    // The input keeps the focus, and a phone its keyboard.
    byId("send").addEventListener("mousedown", (event) => event.preventDefault());
    byId("insert-emoji").addEventListener("click", () => void attempt(() => this.#insertEmoji()));
    // Another tab has changed or sent this room's draft.
    window.addEventListener("storage", ({ key, oldValue, newValue }) => {
      const isShown = key?.endsWith(` draft ${this.#room}`) && !this.#context && this.#input.value === oldValue;
      if (isShown && newValue === this.#draft(this.#room)) this.#set(newValue);
    });
    byId("end-context").addEventListener("click", () => this.#endContext());
  }

  /** @param {string} room */
  open(room) {
    if (this.#context) this.#parked.set(this.#room, { context: this.#context, text: this.#input.value });
    const parked = this.#parked.get(room);
    this.#parked.delete(room);
    this.#room = room;
    this.#setContext(parked?.context ?? null);
    this.#input.placeholder = room ? `Message ${room}` : "/join ROOM opens a room";
    this.#set(parked?.context.kind === "edit" ? parked.text : this.#draft(room));
  }

  /** Reads the line that is being answered again: it may have been edited or deleted, or have expired. */
  async refreshQuote() {
    const context = this.#context;
    if (context?.kind !== "reply") return;
    const [line = { ...context.line, text: "" }] = await call("refresh", {
      room: this.#room,
      keys: [context.line.key],
    });
    if (context === this.#context) this.#setContext({ ...context, line });
  }

  /** @param {Context | null} context */
  #setContext(context) {
    this.#context = context;
    if (!context) return;
    const { kind, line } = context;
    byId("context-text").replaceChildren(
      ...(kind === "edit" ? ["Editing"] : ["Replying to ", h("bdi", {}, line.nick), ": ", h("bdi", {}, line.text)]),
    );
  }

  /** @type {(kind: "reply" | "edit", line: Line) => void} */
  begin(kind, line) {
    this.#endContext();
    this.#setContext({ kind, line });
    this.#set(kind === "edit" ? (line.file?.caption ?? line.text) : this.#input.value);
    this.#input.focus();
  }

  /**
   * Puts a text that was not sent before its room's draft. What the user types on without looking becomes part of a failed
   * command, and so is not posted.
   * @type {(room: string, text: string) => void}
   */
  giveBack(room, text) {
    this.#keep(room, [text, this.#draft(room)].filter(Boolean).join("\n"));
    // What returns is no part of a reply that was begun since.
    if (this.#parked.get(room)?.context.kind === "reply" && text) this.#parked.delete(room);
    if (room !== this.#room || this.#context?.kind === "edit" || !text) return;
    this.#context = null;
    this.open(room);
  }

  /**
   * Moves what was typed behind a command to the room that the command has entered.
   * @type {(from: string, to: string) => void}
   */
  carryOver(from, to) {
    const text = this.#draft(from);
    this.#keep(from, "");
    this.giveBack(to, text);
  }

  /** @type {(room: string) => string} */
  #draft(room) {
    return this.#secrets.get(room) ?? this.#remembered.get(`draft ${room}`);
  }

  /** @type {(room: string, text: string) => void} */
  #keep(room, text) {
    if (hasSecret(text) || (text && this.#forgets(room))) this.#secrets.set(room, text);
    else this.#secrets.delete(room);
    this.#input.toggleAttribute("data-unsaved", this.#secrets.size + this.#parked.size > 0);
    this.#remembered.set(`draft ${room}`, this.#secrets.has(room) ? "" : text);
  }

  async #complete() {
    // A browser may not try a module again that it has failed to load.
    if (!this.#completion && !(/[@＠:/]/.test(this.#input.value) && isConnected())) return;
    const { Completion } = await import("./completion.js");
    this.#completion ??= new Completion(this.#input, "completions");
    await this.#completion.update(this.#room, !this.#context);
  }

  async #insertEmoji() {
    const { pickEmoji } = await import("./picker.js");
    await pickEmoji(this.#room, "Insert an emoji", (emoji) => {
      this.#input.setRangeText(emoji, this.#input.selectionStart, this.#input.selectionEnd, "end");
      this.#input.focus();
      this.#changed();
    });
  }

  #endContext() {
    const wasEdit = this.#context?.kind === "edit";
    this.#context = null;
    this.#set(wasEdit ? this.#draft(this.#room) : this.#input.value);
    this.#isRestored = wasEdit;
  }

  /** @param {string} text */
  #set(text) {
    this.#input.value = text;
    this.#completion?.close();
    byId("context").hidden = !this.#context;
    this.#changed();
  }

  #changed() {
    const text = this.#input.value;
    this.#isRestored = false;
    if (this.#context?.kind !== "edit") this.#keep(this.#room, text);
    // If the row shrank while the text is measured, the transcript would scroll.
    const row = /** @type {HTMLElement} */ (this.#input.parentElement);
    row.style.minHeight = `${row.offsetHeight}px`;
    this.#input.style.height = "auto";
    if (text) this.#input.style.height = `${this.#input.scrollHeight}px`;
    row.style.minHeight = "";
  }

  /** @param {(input: Input) => void} send */
  #submit(send) {
    const [text, context] = [this.#input.value.trimEnd(), this.#context];
    if (!text) return;
    this.#set("");
    this.#endContext();
    send(context ? { post: { do: context.kind, text, to: context.line.key } } : { line: text });
    this.#input.focus();
  }
}
