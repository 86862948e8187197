// The input: a text, a reply or an edit. Each room and each thread has its own draft.

import { call, isConnected } from "../connection.js";
import { attempt, h } from "../dom.js";
import { coversChat } from "../lists/panel.js";
import { senderOf, textOf } from "../sender.js";
import { isGroup, roomLabel } from "../words.js";
import { asTyped, readTyped } from "./commands.js";

/** @import { Contexts } from "./contexts.js" */
/** @import { Drafts } from "./drafts.js" */
/** @import { Target } from "./target.js" */
/** @import { Input, Line } from "../types.js" */
/** @typedef {(input: Input, target?: string) => void} Send */
/** @typedef {{kind: "reply" | "edit", key: string, line?: Line | undefined}} Context The line that the text answers or replaces. */
/**
 * What goes with the files that are shared from an input.
 * @typedef {object} Accompaniment
 * @property {string} [to] The line that they answer.
 * @property {boolean} [isInThread]
 * @property {string} [caption]
 * @property {string} [note] Why they are offered.
 * @property {(caption: string) => void} [sent] Runs once the first is shared.
 * @property {(caption: string) => void} [cancelled] Runs if none is.
 */

/** The keyboard is probably on the screen. Its Enter is the only way to a new line, and is easily hit by mistake. */
const touchScreen = matchMedia("(pointer: coarse)");

/**
 * Safari ends the composition before its Enter arrives, and marks that key only by this code.
 * @type {(event: KeyboardEvent) => boolean}
 */
export const isComposing = (event) => event.isComposing || event.keyCode === 229;

/** @type {(event: KeyboardEvent, input: HTMLTextAreaElement) => boolean} */
function isSendKey({ key, ctrlKey, metaKey, shiftKey }, { value, selectionStart }) {
  const isInFence = value.slice(0, selectionStart).split("```").length % 2 === 0;
  const wantsNewLine = shiftKey || touchScreen.matches || isInFence;
  return key === "Enter" && (ctrlKey || metaKey || !wantsNewLine);
}

/** @type {WeakMap<Input, Context>} For the inputs that may yet return unsent. */
const sentContexts = new WeakMap();

/** A longer draft is no caption. */
const MAX_CAPTION = 4000;

/** @type {Composer | undefined} */
let ofRoom;
/** @type {Composer | undefined} That of the open thread. */
let ofThread;

/**
 * Returns the input that belongs to the place of an event.
 * @type {(target: EventTarget | null) => Composer | undefined}
 */
export function composerAt(target) {
  const isInPanel = target instanceof Element && !!target.closest("#panel");
  const isThreadMeant = isInPanel || coversChat();
  return isThreadMeant && ofThread ? ofThread : ofRoom;
}

/** @type {(thread: string) => Composer | undefined} */
export const composerOf = (thread) => (ofThread?.thread === thread ? ofThread : undefined);

export class Composer {
  #form;
  #input;
  /** The thread that a text without a context answers. */
  #thread;
  #drafts;
  #contexts;
  /** Only the room's input has one. In a thread, such commands are refused. */
  #target;
  #room = "";
  /** Whether the input holds a draft that has returned, and was not touched since. */
  #isRestored = false;
  /** @type {Context | null} */
  #context = null;
  /** @type {import("./completion.js").Completion | undefined} */
  #completion;

  /**
   * @param {HTMLElement} form
   * @param {{drafts: Drafts, contexts: Contexts}} memory
   * @param {{send: Send, lastOwn: () => Line | undefined, target?: Target}} actions
   * @param {{thread?: string, signal?: AbortSignal}} panel For the input of a thread, until that closes.
   */
  constructor(form, { drafts, contexts }, actions, { thread, signal } = {}) {
    this.#form = form;
    this.#input = /** @type {HTMLTextAreaElement} */ (this.#part("textarea"));
    this.#thread = thread;
    this.#drafts = drafts;
    this.#contexts = contexts;
    this.#target = actions.target;
    this.#input.addEventListener("input", () => {
      this.#changed();
      if (!this.#context) this.#target?.typed(this.#input.value);
      void attempt(() => this.#complete());
    });
    this.#input.addEventListener("keydown", (event) => {
      if (isComposing(event)) return;
      const last = event.key === "ArrowUp" && !event.altKey && !this.#input.value && actions.lastOwn();

      if (this.#completion?.press(event)) event.stopPropagation();
      else if (isSendKey(event, this.#input)) this.#submit(actions.send);
      else if (event.key === "Escape" && this.#context) this.#endContext();
      else if (last) this.begin("edit", last);
      else return;
      event.preventDefault();
    });
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      this.#submit(actions.send);
    });
    // After an edit the draft returns, which the second half of a double tap must not send.
    this.#part(".send").addEventListener("click", (event) => {
      if (event.detail > 1 && this.#isRestored) event.preventDefault();
    });
    // The input keeps the focus, and a phone its keyboard.
    this.#part(".send").addEventListener("mousedown", (event) => event.preventDefault());
    this.#part(".insert-emoji").addEventListener("click", () => void attempt(() => this.#insertEmoji()));
    this.#part(".context button").addEventListener("click", () => this.#endContext());
    window.addEventListener("storage", (event) => this.#followOtherTab(event), { signal });
    if (thread) ofThread = this;
    else ofRoom = this;
    signal?.addEventListener("abort", () => {
      ofThread = undefined;
    });
  }

  get thread() {
    return this.#thread;
  }

  focus() {
    this.#input.focus();
  }

  /**
   * Files take the typed text along as their caption, and answer what it answers.
   * @returns {Accompaniment}
   */
  accompaniment() {
    const isInThread = !!this.#thread;
    if (this.#context?.kind === "edit") return { to: this.#thread, isInThread };
    const to = this.#context?.key ?? this.#thread;
    const typed = this.#input.value;
    const isCaption = !typed.startsWith("/") && typed.length <= MAX_CAPTION;
    const caption = isCaption ? typed : "";
    const room = this.#room;
    /** @param {string} sentCaption */
    const sent = (sentCaption) => {
      // Whoever has cleared the caption wants to send the text on its own.
      const keepsText = caption.trim() !== "" && sentCaption.trim() === "";
      if (keepsText) return;
      this.#drafts.takeBack(room, caption, this.#thread);
      if (room !== this.#room) return;
      this.showDraft();
      if (to && this.#context?.key === to) this.#endContext();
    };
    /** @param {string} edited */
    const cancelled = (edited) => {
      const hasNewWords = isCaption && edited.trim() !== "" && edited !== caption.trim();
      if (!hasNewWords) return;
      this.#drafts.takeBack(room, caption, this.#thread);
      this.#drafts.giveBack(room, edited, this.#thread);
      if (room === this.#room) this.showDraft();
    };
    return { to, isInThread, caption: caption.trim(), sent, cancelled };
  }

  /** @param {string} selector */
  #part(selector) {
    return /** @type {HTMLElement} */ (this.#form.querySelector(selector));
  }

  get #draft() {
    return this.#drafts.get(this.#room, this.#thread);
  }

  /**
   * Another tab may have changed or sent this draft.
   * @param {StorageEvent} event
   */
  #followOtherTab({ key, oldValue, newValue }) {
    const isThisDraft = key?.endsWith(this.#thread ?? ` draft ${this.#room}`);
    const isShown = isThisDraft && !this.#context && this.#input.value === (oldValue ?? "");
    if (isShown && newValue === this.#draft) this.#set(newValue);
  }

  /** @param {string} room */
  open(room) {
    const begun = this.#contexts.get(room, this.#thread);
    this.#room = room;
    this.#setContext(begun && { kind: begun.kind, key: begun.key });
    if (!this.#thread) this.showRoomName();
    this.#set(begun?.kind === "edit" ? begun.text : this.#draft);
  }

  /** Shows the draft again, to which a text may have returned. */
  showDraft() {
    const isOutdated = this.#context?.kind !== "edit" && this.#input.value !== this.#draft;
    if (isOutdated) this.#set(this.#draft);
  }

  showRoomName() {
    const room = this.#room;
    const addressee = isGroup(room) ? `the group ${roomLabel(room)}` : roomLabel(room);
    this.#input.placeholder = room ? `Message ${addressee}` : "Choose a room, or “Join or create a room”";
  }

  /** Reads the line that is being answered again: it may have been edited or deleted, or have expired. */
  async refreshQuote() {
    const context = this.#context;
    if (context?.kind !== "reply") return;
    const [line] = await call("refresh", { room: this.#room, keys: [context.key] });
    if (context === this.#context) this.#setContext({ ...context, line });
  }

  /** @param {Context | null} context */
  #setContext(context) {
    this.#context = context;
    if (!context) return;
    const { kind, line } = context;
    this.#part(".context").dataset.kind = kind;
    const answered = line ? [h("bdi", {}, senderOf(line)), ": ", h("bdi", {}, textOf(line))] : ["a message"];
    this.#part(".context-text").replaceChildren(...(kind === "edit" ? ["Editing"] : ["Replying to ", ...answered]));
  }

  /** @type {(kind: "reply" | "edit", line: Line) => void} */
  begin(kind, line) {
    this.#endContext();
    this.#setContext({ kind, key: line.key, line });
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
    if (this.#contexts.get(room)?.kind === "reply" && text) this.#contexts.keep(room, null);
    if (room === this.#room && this.#context?.kind !== "edit" && text) this.open(room);
  }

  /**
   * Returns an edit or a reply that was not sent, as what it was. Returns false if something else has been begun there since.
   * @type {(room: string, text: string, sent: Input) => boolean}
   */
  resume(room, text, sent) {
    const context = sentContexts.get(sent);
    const hasOtherContext = this.#contexts.get(room, this.#thread) !== null;
    const wouldJoinDraft = context?.kind === "reply" && this.#drafts.get(room, this.#thread) !== "";
    if (!context || hasOtherContext || wouldJoinDraft) return false;
    if (context.kind === "reply") this.#drafts.keep(room, text, this.#thread);
    this.#contexts.keep(room, { ...context, text }, this.#thread);
    if (room === this.#room) {
      this.open(room);
      this.#setContext(context);
    }
    return true;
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
    // The suggestions come from the program.
    const shouldLoad = /[@＠:/]/.test(this.#input.value) && isConnected();
    if (!this.#completion && !shouldLoad) return;
    const { Completion } = await import("./completion.js");
    this.#completion ??= new Completion(this.#input, this.#thread ? "thread-completions" : "completions");
    await this.#completion.update(this.#room, { takesCommands: this.#context?.kind !== "edit" });
  }

  async #insertEmoji() {
    const { pickEmoji } = await import("./picker.js");
    const insert = (/** @type {string} */ emoji) => {
      this.#input.setRangeText(emoji, this.#input.selectionStart, this.#input.selectionEnd, "end");
      this.#input.focus();
      this.#changed();
    };
    await pickEmoji(this.#room, "Insert an emoji", insert, this.#part(".insert-emoji"));
  }

  #endContext() {
    const wasEdit = this.#context?.kind === "edit";
    this.#context = null;
    this.#set(wasEdit ? this.#draft : this.#input.value);
    this.#isRestored = wasEdit;
  }

  /** @param {string} text */
  #set(text) {
    this.#input.value = text;
    this.#target?.reset();
    this.#completion?.close();
    this.#part(".context").hidden = !this.#context;
    this.#changed();
  }

  #changed() {
    const text = this.#input.value;
    this.#isRestored = false;
    if (this.#context?.kind !== "edit") this.#drafts.keep(this.#room, text, this.#thread);
    this.#contexts.keep(this.#room, this.#context && { ...this.#context, text }, this.#thread);
    // If the row shrank while the text is measured, the transcript would scroll.
    const row = /** @type {HTMLElement} */ (this.#input.parentElement);
    row.style.minHeight = `${row.offsetHeight}px`;
    this.#input.style.height = "auto";
    if (text) this.#input.style.height = `${this.#input.scrollHeight}px`;
    row.style.minHeight = "";
  }

  /** @param {Send} send */
  #submit(send) {
    const text = this.#input.value.trimEnd();
    const answered = this.#context?.key ?? this.#thread;
    const input = answered ? readTyped(this.#context?.kind ?? "reply", answered, text) : { line: text };
    // The list would cover the reason for a refusal.
    this.#completion?.close();
    if (!text || !input) return;
    const hasShownTarget = !!answered || (this.#target?.check(text) ?? true);
    if (!hasShownTarget) return;
    const target = this.#target?.lineFor(text)?.key;
    if (this.#context) sentContexts.set(input, this.#context);
    this.#set("");
    this.#endContext();
    send(input, target);
    this.#input.focus();
  }
}
