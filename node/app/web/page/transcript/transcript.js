// A window of a room's lines, which follows the reader.
//
// The invariant: the window has no gaps, and no change moves the text that is being read.

import { call, tryLater } from "../connection.js";
import { byId, timeFormat } from "../dom.js";
import { renderLine } from "./line.js";
import { renderToolbar } from "./toolbar.js";

/** @import { Line } from "../types.js" */
/** @import { Reader } from "./line.js" */
/** @typedef {{added: Line[], changed: Line[]}} NewLines */
/** @typedef {{line: Line, json: string, element: HTMLElement}} Row */

const FIRST_KEY = "0".repeat(80);
const MAX_ROWS = 300;
/** How near to an end of the window more is loaded, in pixels. */
const NEAR = 900;
/** How long new lines gather, so that typing stays fluid in a busy room. */
const GATHER_MS = 50;
/** Lines of one author within this time share a heading. */
const GROUP_MS = 300_000;
const day = timeFormat({ dateStyle: "full" });

export class Transcript {
  #log = byId("log");
  #reader;
  #position;
  #readUpTo = "";
  /** @type {Row[]} */
  #rows = [];
  /** @type {NewLines[]} */
  #pushes = [];
  #hasStart = false;
  #hasEnd = true;
  #isFollowing = true;
  #isStale = true;
  #isBusy = false;
  #timer = 0;
  #zone = 0;
  #lastTop = 0;
  /** @type {string | null} */
  #target = null;
  #closed = new AbortController();

  /**
   * @param {Reader} reader
   * @param {Promise<string>} position The key after which lines are marked as new.
   */
  constructor(reader, position) {
    this.#reader = reader;
    this.#position = position;
    const options = { signal: this.#closed.signal };
    this.#log.replaceChildren();
    this.#log.dataset.start = "";
    this.#log.addEventListener("scroll", () => this.#scrolled(), options);
    this.#log.addEventListener("keydown", (event) => this.#select(event), options);
    this.#log.addEventListener("pointerover", (event) => this.#offerTools(event), options);
    this.#log.addEventListener("focusin", (event) => this.#offerTools(event), options);
    const resized = new ResizeObserver(() => this.#keepPlace(() => {}));
    resized.observe(this.#log);
    this.#closed.signal.addEventListener("abort", () => resized.disconnect());
    this.#schedule(0);
  }

  close() {
    this.#closed.abort();
  }

  /** The newest line's key, if the reader sees it. */
  get seenUpTo() {
    return this.#isFollowing ? this.#rows.at(-1)?.line.key : undefined;
  }

  /** The lines on the screen. */
  get visible() {
    const { scrollTop, clientHeight } = this.#log;
    const isVisible = (/** @type {Row} */ { element: { offsetTop, offsetHeight } }) =>
      offsetTop + offsetHeight > scrollTop && offsetTop < scrollTop + clientHeight;
    return this.#rows.filter(isVisible).map((row) => row.line);
  }

  /** @param {NewLines} push */
  receive(push) {
    this.#pushes.push(push);
    if (this.#pushes.length > 200) this.reload();
    this.#schedule(GATHER_MS);
  }

  reload() {
    this.#pushes = [];
    this.#isStale = true;
    this.#schedule(GATHER_MS);
  }

  /** @param {string | null} key Without one, goes to the newest line. */
  jump(key) {
    this.#target = key;
    this.#isFollowing = key === null;
    if (key === null && this.#hasEnd) this.#keepPlace(() => {});
    else this.reload();
  }

  /** @param {number} delay */
  #schedule(delay) {
    if (this.#timer) return;
    this.#timer = setTimeout(async () => {
      this.#timer = 0;
      if (this.#isBusy) return;
      this.#isBusy = true;
      const again = await this.#step().catch((error) => (tryLater(error), (this.#isStale = true), 1000));
      this.#isBusy = false;
      if (!this.#closed.signal.aborted && (again || this.#isStale || this.#pushes.length))
        this.#schedule(again || GATHER_MS);
    }, delay);
  }

  /**
   * Does one thing at a time, so that pushes are applied after the page that they change. Returns when to go on, or 0.
   * @returns {Promise<number>}
   */
  async #step() {
    this.#readUpTo = await this.#position;
    if (this.#isStale) await this.#loadAnew();
    this.#applyPushes();
    const { scrollTop, scrollHeight, clientHeight } = this.#log;
    const [first, last] = [this.#rows[0]?.line.key, this.#rows.at(-1)?.line.key];
    if (!this.#hasStart && scrollTop < NEAR && this.#rows.length < MAX_ROWS + (this.#isFollowing ? 0 : 1)) {
      const { lines, more } = await this.#load({ before: first });
      this.#hasStart = !more;
      this.#show([...lines, ...this.#lines()]);
    } else if (!this.#hasEnd && scrollHeight - scrollTop - clientHeight < NEAR) {
      const { lines, more } = await this.#load({ after: last });
      this.#hasEnd = !more;
      this.#show([...this.#lines(), ...lines]);
    } else return 0;
    return 1;
  }

  /** @param {{before?: string, after?: string}} place */
  #load(place) {
    return call("lines", { room: this.#reader.room, ...place });
  }

  #lines() {
    return this.#rows.map((row) => row.line);
  }

  async #loadAnew() {
    const target = this.#target;
    const before = this.#isFollowing ? undefined : (target ?? this.visible[0]?.key);
    [this.#isStale, this.#target] = [false, null];
    const older = await this.#load({ before });
    const newer = before
      ? await this.#load({ after: older.lines.at(-1)?.key ?? FIRST_KEY })
      : { lines: [], more: false };
    [this.#hasStart, this.#hasEnd] = [!older.more, !newer.more];
    if (target) this.#isFollowing = false;
    this.#show([...older.lines, ...newer.lines]);
    const element = this.#rows.find((row) => row.line.key === target)?.element;
    element?.scrollIntoView({ block: "center" });
    element?.focus({ preventScroll: true });
    // A target on the last screen causes no scrolling.
    if (target) this.#scrolled();
  }

  #applyPushes() {
    if (this.#pushes.length === 0) return;
    const lines = new Map(this.#lines().map((line) => [line.key, line]));
    const [first = "", last = ""] = [this.#rows[0]?.line.key, this.#rows.at(-1)?.line.key];
    for (const { added, changed } of this.#pushes.splice(0)) {
      for (const line of added) {
        if ((this.#hasStart || line.key >= first) && (this.#hasEnd || line.key <= last)) lines.set(line.key, line);
      }
      for (const line of changed) if (lines.has(line.key)) lines.set(line.key, line);
    }
    this.#show([...lines.values()].sort((a, b) => (a.key < b.key ? -1 : 1)));
  }

  /** Draws the lines again if the time zone has changed. */
  followZone() {
    if (this.#rows.length && new Date().getTimezoneOffset() !== this.#zone)
      this.#show(this.#rows.map((row) => row.line));
  }

  /**
   * Makes these lines the window, without those that are far from the reader.
   * @param {Line[]} lines
   */
  #show(lines) {
    if (this.#closed.signal.aborted) return;
    // In a busy room, this may come before the event that reports the reader's scrolling.
    if (this.#log.scrollTop < this.#lastTop) this.#scrolled();
    const top = this.#isFollowing ? undefined : this.visible[0]?.key;
    const place = top ? lines.findIndex((line) => line.key >= top) : lines.length;
    const start = Math.max(0, Math.min(place - MAX_ROWS / 2, lines.length - MAX_ROWS));
    this.#hasStart &&= start === 0;
    this.#hasEnd &&= start + MAX_ROWS >= lines.length;
    const zone = new Date().getTimezoneOffset();
    const old = new Map(zone === this.#zone ? this.#rows.map((row) => [row.line.key, row]) : []);
    this.#zone = zone;
    const rows = lines.slice(start, start + MAX_ROWS).map((line) => {
      const known = old.get(line.key);
      const json = known?.line === line ? known.json : JSON.stringify(line);
      return known?.json === json ? known : { line, json, element: renderLine(line, this.#reader) };
    });
    this.#keepPlace(() => this.#replace(rows));
  }

  /** @param {Row[]} rows */
  #replace(rows) {
    const focused = this.#rows.find((row) => row.element.contains(document.activeElement));
    const [kept, had] = [new Set(rows), new Map(this.#rows.map((row, at) => [row, this.#rows[at - 1]]))];
    for (const row of this.#rows) if (!kept.has(row)) row.element.remove();
    rows.forEach((row, at) => {
      const before = rows[at - 1];
      if (!had.has(row) && before) before.element.after(row.element);
      else if (!had.has(row)) this.#log.prepend(row.element);
      if (!before || had.get(row) !== before) this.#separate(row, before?.line);
    });
    this.#rows = rows;
    this.#log.dataset.start = this.#hasStart ? `This is the beginning of ${this.#reader.room}.` : "";
    if (focused && !kept.has(focused))
      rows.find((row) => row.line.key === focused.line.key)?.element.focus({ preventScroll: true });
  }

  /** @type {(row: Row, before: Line | undefined) => void} */
  #separate({ line, element }, before) {
    const isNew =
      !!before && before.key <= this.#readUpTo && line.key > this.#readUpTo && line.author !== this.#reader.me;
    const isNewDay = !before || new Date(before.time).toDateString() !== new Date(line.time).toDateString();
    if (isNew || isNewDay) element.dataset.rule = isNew ? "New" : day(line.time);
    else delete element.dataset.rule;
    const isSameTalk =
      before?.author === line.author && before.nick === line.nick && line.time - before.time < GROUP_MS;
    element.classList.toggle("continues", isSameTalk && !isNew && !isNewDay && !line.action && (line.delay ?? 0) < 60);
  }

  /** @param {() => void} change */
  #keepPlace(change) {
    const key = this.#isFollowing ? undefined : this.visible[0]?.key;
    // The bottom edge stays put even if a line gains or loses its heading.
    const edge = () => this.#rows.find((row) => row.line.key === key)?.element.getBoundingClientRect().bottom;
    const before = edge();
    change();
    const after = edge();
    if (this.#isFollowing) this.#log.scrollTop = this.#log.scrollHeight;
    else if (before !== undefined && after !== undefined && after !== before) this.#log.scrollTop += after - before;
    this.#lastTop = this.#log.scrollTop;
    byId("to-newest").hidden = this.#isFollowing;
  }

  #scrolled() {
    const { scrollTop, scrollHeight, clientHeight } = this.#log;
    // Growing content also leaves the end behind, but only the reader scrolls up.
    // Following without the end is a jump that has yet to load it, and no scrolling cancels that.
    if (scrollHeight - scrollTop - clientHeight < 8) this.#isFollowing ||= this.#hasEnd;
    else if (scrollTop < this.#lastTop && this.#hasEnd) this.#isFollowing = false;
    this.#lastTop = scrollTop;
    byId("to-newest").hidden = this.#isFollowing;
    this.#schedule(0);
  }

  /** @param {KeyboardEvent} event */
  #select(event) {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const at = this.#rows.findIndex((row) => row.element.contains(document.activeElement));
    const last = this.visible.at(-1);
    (at < 0 ? this.#rows.find((row) => row.line === last) : this.#rows[at + step])?.element.focus();
  }

  /** @param {Event} event */
  #offerTools(event) {
    const element = /** @type {Element} */ (event.target).closest(".line");
    const row = this.#rows.find((each) => each.element === element);
    if (row && !row.line.deleted && !row.element.querySelector(".toolbar"))
      row.element.append(renderToolbar(row.line, this.#reader));
  }
}
