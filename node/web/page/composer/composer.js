// The input: a text, a reply or an edit. Each room has its own draft.

import { call, isConnected } from "../connection.js";
import { attempt, byId, h } from "../dom.js";
import { senderOf, textOf } from "../sender.js";
import { roomLabel } from "../words.js";
import { asTyped, readTyped } from "./commands.js";

/** @import { Drafts } from "./drafts.js" */
/** @import { Input, Line } from "../types.js" */
/** @typedef {{kind: "reply" | "edit", line: Line}} Context The line that the text answers or replaces. */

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
  const wantsNewLine = shiftKey || touchScreen.matches || isInFence;
  return key === "Enter" && (ctrlKey || metaKey || !wantsNewLine);
}

export class Composer {
  #input = /** @type {HTMLTextAreaElement} */ (byId("text"));
  #drafts;
  #room = "";
  /** Whether the input holds a draft that has returned, and was not touched since. */
  #isRestored = false;
  /** @type {Context | null} */
  #context = null;
  /** @type {Map<string, {context: Context, text: string}>} The replies and edits that were begun in other rooms. */
  #parked = new Map();
  /** @type {import("./completion.js").Completion | undefined} */
  #completion;

  /**
   * @param {Drafts} drafts
   * @param {{send: (input: Input) => void, lastOwn: () => Line | undefined}} actions
   */
  constructor(drafts, actions) {
    this.#drafts = drafts;
    this.#input.addEventListener("input", () => {
      this.#changed();
      void attempt(() => this.#complete());
    });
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
    byId("composer").addEventListener("submit", (event) => {
      event.preventDefault();
      this.#submit(actions.send);
    });
    // After an edit the draft returns, which the second half of a double tap must not send.
    byId("send").addEventListener("click", (event) => {
      if (event.detail > 1 && this.#isRestored) event.preventDefault();
    });
    // The input keeps the focus, and a phone its keyboard.
    byId("send").addEventListener("mousedown", (event) => event.preventDefault());
    byId("insert-emoji").addEventListener("click", () => void attempt(() => this.#insertEmoji()));
    // Another tab has changed or sent this room's draft.
    window.addEventListener("storage", ({ key, oldValue, newValue }) => {
      const isShown = key?.endsWith(` draft ${this.#room}`) && !this.#context && this.#input.value === (oldValue ?? "");
      if (isShown && newValue === this.#drafts.get(this.#room)) this.#set(newValue);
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
    this.showRoomName();
    this.#set(parked?.context.kind === "edit" ? parked.text : this.#drafts.get(room));
  }

  showRoomName() {
    const room = this.#room;
    this.#input.placeholder = room ? `Message ${roomLabel(room)}` : "Choose a room, or “Join or create a room”";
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
    byId("context").dataset.kind = kind;
    byId("context-text").replaceChildren(
      ...(kind === "edit"
        ? ["Editing"]
        : ["Replying to ", h("bdi", {}, senderOf(line)), ": ", h("bdi", {}, textOf(line))]),
    );
  }

  /** @type {(kind: "reply" | "edit", line: Line) => void} */
  begin(kind, line) {
    this.#endContext();
    this.#setContext({ kind, line });
    this.#set(kind === "edit" ? asTyped(line.file?.caption ?? line.text) : this.#input.value);
    this.#input.focus();
  }

  /**
   * Returns a text that was not sent to the start of its room's draft. If it is a failed command, whatever the user types on
   * without looking becomes a part of that command, and so is not posted.
   * @type {(room: string, text: string) => void}
   */
  giveBack(room, text) {
    this.#drafts.giveBack(room, text);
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
    const text = this.#drafts.get(from);
    this.#drafts.keep(from, "");
    this.giveBack(to, text);
  }

  async #complete() {
    // A browser may not try a module again that it has failed to load.
    const shouldLoad = /[@＠:/]/.test(this.#input.value) && isConnected();
    if (!this.#completion && !shouldLoad) return;
    const { Completion } = await import("./completion.js");
    this.#completion ??= new Completion(this.#input, "completions");
    await this.#completion.update(this.#room, { takesCommands: this.#context?.kind !== "edit" });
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
    this.#set(wasEdit ? this.#drafts.get(this.#room) : this.#input.value);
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
    // update.js does not reload the page while an element has this attribute.
    this.#input.toggleAttribute("data-unsaved", this.#parked.size > 0);
    if (this.#context?.kind !== "edit") this.#drafts.keep(this.#room, text);
    // If the row shrank while the text is measured, the transcript would scroll.
    const row = /** @type {HTMLElement} */ (this.#input.parentElement);
    row.style.minHeight = `${row.offsetHeight}px`;
    this.#input.style.height = "auto";
    if (text) this.#input.style.height = `${this.#input.scrollHeight}px`;
    row.style.minHeight = "";
  }

  /** @param {(input: Input) => void} send */
  #submit(send) {
    const text = this.#input.value.trimEnd();
    const context = this.#context;
    const input = context ? readTyped(context.kind, context.line.key, text) : { line: text };
    if (!text || !input) return;
    this.#set("");
    this.#endContext();
    send(input);
    this.#input.focus();
  }
}
