// A thread in the panel: its first line, the replies, and an input of its own.
//
// It holds one page of replies, around those on the screen, and loads another when the reader comes near an end of it.

import { ThreadMarks } from "../attention/thread-marks.js";
import { Composer } from "../composer/composer.js";
import { replyForm } from "../composer/reply.js";
import { call, tryLater } from "../connection.js";
import { beforeCover } from "../cover.js";
import { button, focusInput, h, isAttended, throttled } from "../dom.js";
import { redrawAroundMedia } from "../files/media.js";
import { isBy } from "../sender.js";
import { followTeams, whyReadOnly } from "../teams/list.js";
import { renderLine, replyCount } from "../transcript/line.js";
import { Selection } from "../transcript/selection.js";
import { Viewport } from "../transcript/viewport.js";
import { borrow, isPanelRead, openPanel } from "./panel.js";

/** @import { Chat } from "../chat.js" */
/** @import { Input, Line, Thread, ThreadStatus } from "../types.js" */
/** @import { Reader } from "../transcript/line.js" */
/** @import { Row } from "../transcript/viewport.js" */

/** How near to an end of the loaded replies others are loaded, in pixels. */
const NEAR = 600;
const PAUSE_MS = 50;
const TICK_MS = 400;
/** In place of the key of a line to go to. */
const NEWEST = "newest";
const BEFORE_ALL = "0".repeat(80);

class ThreadView {
  #log = h("div", { id: "thread", role: "region", "aria-label": "Replies; the arrow keys select one", tabindex: 0 });
  #missing = h("p", { class: "empty dim" }, "The first message has disappeared, or has not arrived yet.");
  #rule = h("p", { class: "rule" });
  #toNewest = button("Newest replies ↓", () => this.#readToEnd(), { class: "primary" });
  /** @type {Row[]} */
  #rows = [];
  #viewport = new Viewport(this.#log, () => this.#rows);
  #selection;
  /** @type {Reader} */
  #reader;
  #thread;
  #composer;
  /** Guests have none. */
  #marks;
  /** The key of the line that the next load goes to. Without one, the reader stays in place. */
  #target = "";
  /** The key of the reply under the rule "New". */
  #firstNew;
  /** The key of the line that the user has come for. */
  #found = "";
  /** The key of the newest line that was there before the user went away. */
  #lastAttended = "";
  #reload = throttled(PAUSE_MS, () => this.#load().catch(tryLater));

  /**
   * @param {Chat} chat
   * @param {Thread} thread
   * @param {{status: ThreadStatus | null, wanted: string | null, text?: string, back?: () => unknown}} start
   */
  constructor(chat, thread, { status, wanted, text, back }) {
    const { room } = chat;
    const { key } = thread;
    const viewport = this.#viewport;
    const marks = status && new ThreadMarks({ room, key }, status);
    this.#thread = thread;
    this.#marks = marks;
    this.#firstNew = status?.first_unread ?? "";
    const reader = this.#readerInThread(chat.reader());
    this.#reader = reader;
    const signal = openPanel(
      {
        title: "Thread",
        room,
        back,
        tool: reader.kind === "direct" ? undefined : marks?.levelButton,
        reload: async () => void this.#reload(),
        shows: (line) => line.key === key || line.thread === key,
        visible: () => viewport.readable.map((row) => row.line),
        staysUnread: () => !!marks?.isMarked,
      },
      this.#log,
    );
    const { form, input } = replyForm();
    this.#log.before(borrow(["offline", "alerts", "team-banners", "hint"], signal));
    this.#log.after(h("div", { class: "to-end" }, this.#toNewest), borrow(["pending"], signal), form);
    hideWhileReadOnly(form, room, signal);
    this.#composer = this.#openComposer(chat, form, signal);
    this.#selection = new Selection(this.#log, { rows: () => this.#rows, viewport, reader, signal });
    this.#followScreen(signal);
    chat.inbox.addEventListener("change", () => void marks?.refresh().catch(tryLater), { signal });

    this.#draw();
    if (wanted) this.#showFound(wanted, text);
    else this.#scrollTo(this.#firstNew);
    focusInput(input);
    // A reply may have been pushed while the thread was loading.
    void this.#reload();
  }

  /**
   * Changes a reader of the room, so that what the user does with a line stays in the panel.
   * @type {(reader: Reader) => Reader}
   */
  #readerInThread(reader) {
    const markInRoom = reader.markUnread;
    reader.thread = this.#thread.key;
    reader.compose = (kind, line) => this.#composer.begin(kind, line);
    reader.jump = (key) => this.#goTo(key);
    reader.markUnread = async (line) => {
      if (!this.#marks || line.key === reader.thread) return markInRoom(line);
      await this.#marks.markUnread(line.key);
      this.#firstNew = line.key;
      return this.#draw();
    };
    return reader;
  }

  /** @type {(chat: Chat, form: HTMLElement, signal: AbortSignal) => Composer} */
  #openComposer(chat, form, signal) {
    const thread = this.#thread.key;
    /** @param {Input} typed */
    const send = (typed) => {
      if ("post" in typed && typed.post.do === "reply") this.#readToEnd();
      chat.send(typed, { thread });
    };
    const isEditable = (/** @type {Row} */ { line }) => isBy(line, chat.me) && !line.deleted && !line.earlier;
    const lastOwn = () => this.#viewport.visible.findLast(isEditable)?.line;
    const composer = new Composer(form, chat, { send, lastOwn }, { thread, signal });
    composer.open(chat.room);
    chat.drafts.addEventListener("returned", () => composer.showDraft(), { signal });
    signal.addEventListener("abort", () => chat.rescueReplies());
    return composer;
  }

  /** @param {AbortSignal} signal */
  #followScreen(signal) {
    const resized = () => {
      if (this.#viewport.hasScrolledUp) this.#scrolled();
      this.#viewport.resized();
    };
    this.#log.addEventListener("scroll", () => this.#scrolled());
    this.#log.addEventListener("load", resized, { capture: true });
    const sizes = new ResizeObserver(resized);
    sizes.observe(this.#log);
    beforeCover(() => this.#noteSeen(), signal);
    const timer = setInterval(() => this.#noteSeen(), TICK_MS);
    signal.addEventListener("abort", () => {
      this.#noteSeen();
      clearInterval(timer);
      sizes.disconnect();
    });
  }

  /** The keys of the replies on the screen. */
  get #visibleReplies() {
    return this.#viewport.visible.map((row) => row.line.key).filter((key) => key !== this.#thread.key);
  }

  #noteSeen() {
    if (isAttended()) this.#lastAttended = "";
    this.#noteShown();
    this.#marks?.report();
  }

  #noteShown() {
    const keys = this.#visibleReplies;
    const lastRow = this.#viewport.isFollowing ? this.#rows.at(-1) : this.#viewport.lastWhole;
    if (isPanelRead() && keys.length && lastRow?.line.thread) this.#marks?.noteShown(keys, lastRow.line.key);
  }

  #scrolled() {
    const viewport = this.#viewport;
    const { earlier, later } = this.#thread;
    viewport.scrolled({ hasEnd: later === 0 });
    this.#noteShown();
    this.#toNewest.hidden = viewport.isFollowing;
    const needsEarlier = earlier > 0 && viewport.above < NEAR;
    const needsLater = later > 0 && viewport.below < NEAR;
    if (needsEarlier || needsLater) void this.#reload();
  }

  #readToEnd() {
    this.#marks?.resumeReading();
    this.#found = "";
    this.#goTo(NEWEST);
  }

  /** @param {string} target */
  #goTo(target) {
    this.#target = target;
    void this.#reload();
  }

  /** Returns the key of the line around which replies are loaded. Without one, the newest are. */
  #centre() {
    if (this.#target) return this.#target === NEWEST ? "" : this.#target;
    if (this.#viewport.isFollowing) return this.#lastAttended;
    const visible = this.#visibleReplies;
    return visible[Math.floor(visible.length / 2)] ?? this.#thread.key;
  }

  async #load() {
    const viewport = this.#viewport;
    const target = this.#target;
    if (isAttended()) this.#lastAttended = "";
    else this.#lastAttended ||= this.#rows.at(-1)?.line.key ?? "";
    const centre = this.#centre();
    const thread = await loadAround(this.#reader.room, this.#thread.key, centre);
    // A new target has asked for a load of its own.
    if (target !== this.#target || !this.#log.isConnected) return;
    if (viewport.hasScrolledUp) this.#scrolled();
    const staysInPlace = !target && !viewport.isFollowing;
    const loaded = new Set(thread.replies.map((line) => line.key));
    const isOutrun = staysInPlace && centre !== this.#centre() && !this.#visibleReplies.every((key) => loaded.has(key));
    if (isOutrun) return void this.#reload();

    // No reply leaves the screen unseen while the user is away.
    const stop = !target && viewport.isFollowing ? this.#lastAttended : "";
    this.#target = "";
    this.#thread = thread;
    if (target === NEWEST) viewport.isFollowing = true;
    else if (thread.later > 0) viewport.isFollowing = false;
    this.#draw();
    if (target && target !== NEWEST) this.#showFound(target);
    else this.#scrollTo(stop);
    await this.#composer.refreshQuote();
  }

  /** @type {(key: string, text?: string) => void} */
  #showFound(key, text) {
    this.#found = key;
    this.#draw();
    const row = this.#rowOf(key);
    if (row) this.#viewport.showFound(row.element, this.#thread.later === 0, text);
    this.#toNewest.hidden = this.#viewport.isFollowing;
  }

  /**
   * Brings a line to the top, if it is loaded.
   * @param {string} key
   */
  #scrollTo(key) {
    const row = this.#rowOf(key);
    if (row) this.#viewport.show(row.element, this.#thread.later === 0);
    this.#toNewest.hidden = this.#viewport.isFollowing;
  }

  /** @param {string} key */
  #rowOf(key) {
    return this.#rows.find((row) => row.line.key === key);
  }

  /** @type {(line: Line, known: Row | undefined) => Row} */
  #row(line, known) {
    const json = JSON.stringify(line);
    if (known?.json === json) return known;
    const element = renderLine(line, this.#reader);
    if (known) {
      const wasRedrawn = redrawAroundMedia(known.element, element);
      if (wasRedrawn) return Object.assign(known, { line, json });
    }
    return { line, json, element };
  }

  #draw() {
    const { root, replies, earlier, later, truncated } = this.#thread;
    const hasStart = earlier === 0;
    const lines = root && hasStart ? [root, ...replies] : replies;
    const known = new Map(this.#rows.map((row) => [row.line.key, row]));
    const focused = this.#rows.find((row) => row.element.contains(document.activeElement));
    this.#viewport.keepPlace(() => {
      this.#rule.textContent = replyCount(earlier + replies.length + later) + (truncated ? "; the room has more" : "");
      this.#rows = lines.map((line) => this.#row(line, known.get(line.key)));
      for (const { line, element } of this.#rows) {
        element.classList.toggle("found", line.key === this.#found);
        if (line.key === this.#firstNew) element.dataset.rule = "New";
        else delete element.dataset.rule;
      }
      /** @type {Element[]} */
      const elements = this.#rows.map((row) => row.element);
      if (hasStart && !root) elements.unshift(this.#missing);
      if (hasStart) elements.splice(1, 0, this.#rule);
      // An element that stays in its place keeps the focus, and plays on.
      for (const child of [...this.#log.children]) if (!elements.includes(child)) child.remove();
      for (const [at, element] of elements.entries()) {
        if (!element.isConnected) this.#log.insertBefore(element, this.#log.children[at] ?? null);
      }
    });
    this.#selection.refresh();
    if (focused && !focused.element.isConnected) this.#rowOf(focused.line.key)?.element.focus({ preventScroll: true });
  }
}

/** @type {(form: HTMLElement, room: string, signal: AbortSignal) => void} */
function hideWhileReadOnly(form, room, signal) {
  const banner = h("p", { class: "banner", role: "status" });
  form.before(banner);
  const followAccess = () => {
    const why = whyReadOnly(room);
    banner.textContent = why;
    banner.hidden = !why;
    form.hidden = !!why;
  };
  followTeams(followAccess, signal);
  followAccess();
}

/**
 * Loads the replies around a line of the thread, or without one the newest.
 * @type {(room: string, root: string, centre: string) => Promise<Thread>}
 */
function loadAround(room, root, centre) {
  const place = centre === root ? { after: BEFORE_ALL } : { around: centre || null };
  return call("thread", { room, key: root, ...place });
}

/**
 * Opens the thread of a line, and its room. It opens at that line if that is a reply, else at the first unread one or at the end.
 * `text` is the part of the reply that a search has found.
 * @type {(chat: Chat, room: string, key: string, back?: () => unknown, text?: string) => Promise<void>}
 */
export async function showThread(chat, room, key, back, text) {
  const roomBefore = chat.room;
  const status = chat.hasInbox ? await call("thread-status", { room, key }) : null;
  let thread = await call("thread", { room, key, around: key });
  const wanted = thread.key === key ? null : key;
  if (!wanted && status?.first_unread && thread.earlier > 0) thread = await loadAround(room, key, status.first_unread);
  if (chat.room !== roomBefore) return;
  // The room opens only now, so that a phone does not show it, and take it as read, before the panel covers it.
  if (chat.room !== room) chat.open(room);
  new ThreadView(chat, thread, { status, wanted, text, back });
}
