// The row that stands for the unread replies of a folded thread that concern the reader. The node decides what folds.

import { button, h } from "../dom.js";
import { senderOf, textOf } from "../sender.js";
import { symbol } from "../symbols.js";
import { shortKey } from "../words.js";
import { isFor } from "./line.js";

/** @import { InboxCard, Line } from "../types.js" */
/** @import { Reader } from "./line.js" */
/** @import { Row } from "./viewport.js" */
/** @typedef {Pick<InboxCard, "thread" | "unread"> & Partial<InboxCard>} UnreadReplies */

/** More of a text never fits into the row. */
const EXCERPT = /^.{0,160}/u;
/** How many replies outside of the window are remembered as shown. */
const MAX_SHOWN = 100;

/**
 * Identifies a line's row. A thread keeps its row when a reply arrives.
 * @type {(line: Line) => string}
 */
export const rowId = (line) => (line.folded ? `thread ${line.thread}` : line.key);

/** @type {(line: Line | undefined) => (Node | string)[]} */
function excerptOf(line) {
  if (!line) return ["an earlier message"];
  if (line.deleted) return ["a deleted message"];
  if (line.muted) return ["a muted message"];
  // The row has no space for the warning that belongs to such a text.
  if (line.retired || line.after_removal) return ["a message with a warning"];
  const text = line.file ? line.file.caption || line.file.name : textOf(line);
  const digits = line.ambiguous ? ` ${shortKey(line.author)}` : "";
  return [h("bdi", {}, senderOf(line)), `${digits}: `, h("bdi", {}, EXCERPT.exec(text.trimStart())?.[0])];
}

export class ThreadRows {
  #reader;
  /** @type {Map<string, Line>} The first lines of the threads, which may be far outside of the window. */
  #roots = new Map();
  /** @type {Map<string | null, UnreadReplies>} The unread replies that concern the reader, by the thread's first line. */
  #unread = new Map();
  /** @type {Set<string>} The replies that were messages here, and stay so when their thread folds. */
  #shown = new Set();

  /** @param {Reader} reader */
  constructor(reader) {
    this.#reader = reader;
  }

  /**
   * Leaves out the replies for which a newer one stands. The lines must be sorted.
   * @type {(loaded: Line[]) => Line[]}
   */
  fold(loaded) {
    const lines = loaded.map((line) => (line.folded && this.#shown.has(line.key) ? { ...line, folded: false } : line));
    const whole = lines.filter((line) => line.thread && !line.folded).map((line) => line.key);
    const earlier = [...this.#shown].filter((key) => !whole.includes(key)).slice(-MAX_SHOWN);
    this.#shown = new Set([...earlier, ...whole]);
    const newest = new Map(lines.filter((line) => line.folded).map((line) => [line.thread, line.key]));
    return lines.filter((line) => !line.folded || line.key === newest.get(line.thread));
  }

  /** @type {(loaded: Line[]) => string[]} */
  shownRepliesBesides(loaded) {
    const keys = new Set(loaded.map((line) => line.key));
    return [...this.#shown].filter((key) => !keys.has(key));
  }

  /** @param {Line[]} lines Any that were loaded or pushed. */
  noteRoots(lines) {
    for (const line of lines) if (line.replies) this.#roots.set(line.key, line);
  }

  /** @param {Line[]} lines Those of the window. */
  keepRootsOf(lines) {
    const needed = new Set(lines.map((line) => line.thread ?? line.key));
    for (const key of this.#roots.keys()) if (!needed.has(key)) this.#roots.delete(key);
  }

  /** @param {UnreadReplies[]} cards */
  noteUnread(cards) {
    this.#unread = new Map(cards.filter((card) => card.unread > 0).map((card) => [card.thread, card]));
  }

  /** @param {Line} newest */
  hasUnread(newest) {
    return this.#unread.has(newest.thread ?? "");
  }

  /** @param {Line} newest */
  concernsReader(newest) {
    return isFor(newest, this.#reader) || this.hasUnread(newest);
  }

  /**
   * A known row keeps its button, so that a click and the focus survive a new reply.
   * @type {(newest: Line, known: Row | undefined) => Row}
   */
  draw(newest, known) {
    const thread = newest.thread ?? "";
    const root = this.#roots.get(thread);
    const card = this.#unread.get(thread);
    const unread = card?.unread ?? 0;
    const mention = card?.has_mention ? (card.mention ?? card.line) : undefined;
    const json = JSON.stringify([newest, root, unread, mention]);
    if (known?.json === json) return known;

    const row = known ?? this.#emptyRow(newest, thread);
    row.line = newest;
    row.json = json;
    // The new count is pushed just after the reply.
    const count = root?.replies ?? 0;
    const replies = count > 1 ? `${count} replies` : "Replies";
    const title = h("span", {}, h("strong", {}, replies), h("span", { class: "root" }, " to ", ...excerptOf(root)));
    const news = h("strong", {}, `${unread} new · `);
    const latest = h("span", { class: "newest" }, news, ...excerptOf(mention ?? newest));
    row.element.querySelector("button")?.replaceChildren(title, latest);
    return row;
  }

  /** @type {(line: Line, thread: string) => Row} */
  #emptyRow(line, thread) {
    const open = button(null, () => this.#reader.openThread({ key: thread }));
    const element = h(
      "article",
      { class: "line thread-row mentions", tabindex: -1, "data-thread": thread },
      symbol("thread"),
      open,
    );
    return { line, json: "", element };
  }
}
