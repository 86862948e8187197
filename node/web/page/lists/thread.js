// A thread in the panel: its first line, the replies, and an input of its own.

import { replyForm } from "../composer/reply.js";
import { call } from "../connection.js";
import { button, focusInput, h } from "../dom.js";
import { redrawAroundMedia } from "../files/media.js";
import { followTeams, whyReadOnly } from "../teams/list.js";
import { renderLine, replyCount } from "../transcript/line.js";
import { Selection } from "../transcript/selection.js";
import { Viewport } from "../transcript/viewport.js";
import { borrow, openPanel } from "./panel.js";

/** @import { Chat } from "../chat.js" */
/** @import { Line, Thread } from "../types.js" */
/** @import { Reader } from "../transcript/line.js" */
/** @import { Row } from "../transcript/viewport.js" */

class ThreadView {
  #log = h("div", { id: "thread", role: "region", "aria-label": "Replies; the arrow keys select one", tabindex: 0 });
  #missing = h("p", { class: "empty dim" }, "The first message has disappeared, or has not arrived yet.");
  #rule = h("p", { class: "rule" });
  #earlier = button("Show earlier replies", () => this.#load({ wantsEarlier: true }), { class: "older" });
  /** @type {Row[]} */
  #rows = [];
  #viewport = new Viewport(this.#log, () => this.#rows);
  #selection;
  /** @type {Reader} */
  #reader;
  #thread;
  #latestLoad = 0;

  /**
   * @param {Chat} chat
   * @param {Thread} thread
   */
  constructor(chat, thread) {
    const { room } = chat;
    const { key } = thread;
    const viewport = this.#viewport;
    const reader = Object.assign(chat.reader(), { thread: key });
    this.#reader = reader;
    this.#thread = thread;
    const signal = openPanel(
      {
        title: "Thread",
        room,
        reload: () => this.#load(),
        shows: (line) => line.key === key || line.thread === key,
        visible: () => viewport.visible.map((row) => row.line),
      },
      this.#log,
    );
    const { form, input, restore } = replyForm(chat, key, () => (viewport.isFollowing = true), signal);
    const readOnly = h("p", { class: "banner", role: "status" });
    this.#log.before(borrow(["offline", "alerts", "team-banners", "hint"], signal));
    this.#log.after(borrow(["pending"], signal), readOnly, form);
    restore();
    this.#selection = new Selection(this.#log, { rows: () => this.#rows, viewport, reader, signal });
    this.#log.addEventListener("scroll", () => viewport.scrolled({ hasEnd: true }));
    this.#log.addEventListener("load", () => viewport.resized(), { capture: true });
    const followAccess = () => {
      const why = whyReadOnly(room);
      readOnly.textContent = why;
      readOnly.hidden = !why;
      form.hidden = !!why;
    };
    followTeams(followAccess, signal);
    followAccess();
    this.#draw();
    focusInput(input);
  }

  /** Reads again at least the replies that are shown. */
  async #load({ wantsEarlier = false } = {}) {
    this.#latestLoad++;
    const load = this.#latestLoad;
    const { room } = this.#reader;
    const { key, earlier } = this.#thread;
    // `earlier` counts the replies that are not loaded. Asking for one more loads a whole page.
    const maxUnloaded = wantsEarlier ? Math.max(0, earlier - 1) : earlier;
    const thread = await call("thread", { room, key });
    while (thread.earlier > maxUnloaded) {
      const page = await call("thread", { room, key, before: thread.replies[0]?.key });
      if (!page.replies.length) break;
      thread.replies = [...page.replies, ...thread.replies];
      thread.earlier = page.earlier;
    }
    if (load === this.#latestLoad) {
      this.#thread = thread;
      this.#draw();
    }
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
    const { root, replies, earlier, truncated } = this.#thread;
    const known = new Map(this.#rows.map((row) => [row.line.key, row]));
    const focused = this.#rows.find((row) => row.element.contains(document.activeElement));
    this.#viewport.keepPlace(() => {
      this.#rule.textContent = replyCount(earlier + replies.length) + (truncated ? "; the room has more" : "");
      this.#earlier.hidden = earlier === 0;
      this.#rows = (root ? [root, ...replies] : replies).map((line) => this.#row(line, known.get(line.key)));
      /** @type {Element[]} */
      const elements = [...(root ? [] : [this.#missing]), ...this.#rows.map((row) => row.element)];
      elements.splice(1, 0, this.#rule, this.#earlier);
      // An element that stays in its place keeps the focus, and plays on.
      for (const child of [...this.#log.children]) if (!elements.includes(child)) child.remove();
      for (const [at, element] of elements.entries()) {
        if (!element.isConnected) this.#log.insertBefore(element, this.#log.children[at] ?? null);
      }
    });
    this.#selection.refresh();
    if (focused && !focused.element.isConnected)
      this.#rows.find((row) => row.line.key === focused.line.key)?.element.focus();
  }
}

/** @type {(chat: Chat, room: string, key: string) => Promise<void>} */
export async function showThread(chat, room, key) {
  const thread = await call("thread", { room, key });
  if (chat.room === room) new ThreadView(chat, thread);
}
