// A window of a room's lines, which follows the reader.
//
// The invariants: the window has no gaps, and no line leaves the screen unseen while the reader is away.
// Of a folded thread, the window has the replies that it has shown before, and the newest. That one is drawn as the thread's
// row, but only while replies that concern the reader are unread.

import { call, tryLater } from "../connection.js";
import { byId, timeFormat } from "../dom.js";
import { redrawAroundMedia } from "../files/media.js";
import { isBy } from "../sender.js";
import { isGroup, roomLabel, roomTitle } from "../words.js";
import { CatchUp } from "./catch-up.js";
import { Folding, mayBeLong } from "./folding.js";
import { isFor, lateness, renderLine } from "./line.js";
import { Selection } from "./selection.js";
import { ThreadRows, rowId } from "./thread-row.js";
import { Viewport } from "./viewport.js";

/** @import { Line, Position } from "../types.js" */
/** @import { Reader } from "./line.js" */
/** @import { UnreadReplies } from "./thread-row.js" */
/** @import { Row } from "./viewport.js" */
/** @typedef {{added: Line[], changed: Line[]}} NewLines */
/** @typedef {{lines: Line[], hasStart: boolean, hasEnd: boolean}} LineRange */
/** @typedef {{line: string, text?: string | undefined} | "unread" | "newest" | null} LoadTarget With null, the reader stays in place. */

/** It is before all lines. As a reading position, it means that nothing was read yet. */
const FIRST_KEY = "0".repeat(80);
/** How many digits at the start of a key are its time. */
const TIME_DIGITS = 16;
const MIN_ROWS = 100;
const MAX_ROWS = 300;
/** In pixels. */
const MIN_ROW_HEIGHT = 24;
/** How near to an end of the window more is loaded, in pixels. */
const NEAR = 900;
/** How long new lines gather, so that typing stays fluid in a busy room. */
const GATHER_MS = 50;
/** The same, while they keep coming. */
const BUSY_GATHER_MS = 150;
const RETRY_MS = 1000;
const NEXT_LOAD_MS = 1;
/** With more pushes waiting, the window is loaded again instead. */
const MAX_PUSHES = 200;
/** Lines of one author within this time share a heading. */
const GROUP_MS = 300_000;
/** How many of the user's own lines the reading position stays behind, at most. The node reads them for each count. */
const MAX_OWN_AFTER_POSITION = 20;
const day = timeFormat({ dateStyle: "full" });

/** @type {(a: Line, b: Line) => number} */
const byKey = (a, b) => (a.key < b.key ? -1 : 1);

/** @type {(range: LineRange, key: string) => boolean} */
function covers({ lines, hasStart, hasEnd }, key) {
  const first = lines[0]?.key ?? "";
  const last = lines.at(-1)?.key ?? "";
  return (hasStart || key >= first) && (hasEnd || key <= last);
}

export class Transcript {
  #log = byId("log");
  #reader;
  #position;
  #isWatched;
  #catchUp;
  /** Whether the reading position was moved from the start of the room to the first missed line, past its history. */
  #skipsHistory = false;
  /** @type {Line[]} The window. Not every line has a row. */
  #lines = [];
  /** @type {Row[]} */
  #rows = [];
  #viewport = new Viewport(this.#log, () => this.#rows);
  #selection;
  #threads;
  #folding = new Folding((element, change) => this.#keepTop(element, change));
  #sizes = new ResizeObserver((entries) => this.#resized(entries));
  /** @type {NewLines[]} */
  #pushes = [];
  /** Whether the window has the room's first line, and its newest. */
  #hasStart = false;
  #hasEnd = true;
  #isStale = true;
  #isBusy = false;
  /** Whether a jump may have passed over unread lines. Nothing becomes read until the reader is back at those. */
  #hasJumped = false;
  #timer = 0;
  #zone = 0;
  /** The key up to which the room is read, here or elsewhere. */
  #read = "";
  /** The key of the line under the rule "New". */
  #firstNew = "";
  /** @type {LoadTarget} Where the next load goes. */
  #target = null;
  #closed = new AbortController();

  /**
   * @param {Reader} reader
   * @param {Promise<Position | undefined>} position
   * @param {{isWatched: () => boolean, isSyncing: () => boolean}} facts Whether the user can be taken to see it, and
   *   whether its room is catching up.
   */
  constructor(reader, position, { isWatched, isSyncing }) {
    this.#catchUp = new CatchUp(isSyncing);
    this.#isWatched = isWatched;
    this.#reader = reader;
    this.#threads = new ThreadRows(reader);
    this.#position = position.then((known) => {
      this.#read = known?.read ?? "";
      this.#target ??= known?.unread && !known.is_history ? "unread" : "newest";
    });
    const { signal } = this.#closed;
    this.#selection = new Selection(this.#log, { rows: () => this.#rows, viewport: this.#viewport, reader, signal });
    this.#log.replaceChildren();
    this.#log.dataset.start = "";
    this.#log.addEventListener("scroll", () => this.#scrolled(), { signal });
    for (const input of ["wheel", "touchmove", "pointerdown", "keydown"])
      this.#log.addEventListener(input, () => this.#catchUp.releaseView(), { signal, passive: true });
    this.#sizes.observe(this.#log);
    this.#schedule(0);
  }

  close() {
    this.#closed.abort();
    this.#sizes.disconnect();
  }

  /** The lines that are on the screen as messages. A thread's row does not count as showing a reply. */
  get visible() {
    return this.#viewport.readable.map((row) => row.line).filter((line) => !line.folded);
  }

  /** The last line on the screen that belongs to a thread, also to a folded one. */
  get lastInThread() {
    return this.#viewport.visible.findLast(({ line }) => line.thread || line.replies)?.line;
  }

  /** The newest messages that the room shows. Null if the reader is so far away that they are not loaded. */
  get newest() {
    return this.#hasEnd ? this.#rows.map((row) => row.line).filter((line) => !line.folded) : null;
  }

  /**
   * Whether the window has caught up with this key.
   * @param {string} key
   */
  reaches(key) {
    return (this.#lines.at(-1)?.key ?? "") >= key;
  }

  /** The key of the first row on the screen. */
  get #topKey() {
    return this.#viewport.visible[0]?.line.key;
  }

  /** Whether the room's newest line is on the screen. */
  get isAtEnd() {
    return this.#viewport.isFollowing && this.#hasEnd;
  }

  /** Whether the lines on the screen may only be passing, since a catch-up brings the newest ones first. */
  get isPassing() {
    return this.#catchUp.isHolding;
  }

  /**
   * Takes the lines on the screen as read, and returns the reading position. Returns nothing while the reader is away or
   * has jumped over unread lines, and during a catch-up. Once a line is read, the view is the reader's.
   * @param {string} read How far the room is read, as far as the program knows.
   * @param {boolean} hasMark A mark as unread ends only at the position from before it, which may be an own line.
   */
  readVisible(read, hasMark) {
    if (read > this.#read) this.#read = read;
    if (this.#hasJumped && (this.#target || this.hasSkipped)) return undefined;
    this.#hasJumped = false;
    if (!this.#isWatched() || this.#catchUp.isHolding || this.#target) return undefined;
    this.#catchUp.releaseView();
    const lastSeen = this.isAtEnd ? this.#lines.at(-1) : this.#viewport.lastWhole?.line;
    const seen = hasMark ? lastSeen?.key : this.#beforeOwnLines(lastSeen?.key ?? "");
    if (seen && seen > this.#read) this.#read = seen;
    return seen;
  }

  /**
   * Returns the last line of others up to this one. Writing is no proof of having read what is still on its way.
   * @param {string} last
   */
  #beforeOwnLines(last) {
    const candidates = this.#lines.filter((line) => line.key <= last).slice(-MAX_OWN_AFTER_POSITION - 1);
    const ofOthers = candidates.findLast((line) => !isBy(line, this.#reader.me));
    const hasTooManyOwn = candidates.length > MAX_OWN_AFTER_POSITION;
    return ofOthers?.key ?? (hasTooManyOwn ? candidates[0]?.key : undefined);
  }

  /** Whether a jump has left unread lines above the screen. */
  get hasSkipped() {
    const first = this.#lines[0]?.key;
    const top = this.#topKey;
    if (!this.#hasJumped || !this.#read || !first || !top) return false;
    const hasUnreadBeforeWindow = !this.#hasStart && first > this.#read;
    if (hasUnreadBeforeWindow) return true;
    const firstUnread = this.#firstUnread(this.#lines);
    return firstUnread !== undefined && firstUnread < top;
  }

  /**
   * Moves the rule "New" to where the user has marked the room as unread.
   * @param {string} read
   */
  rewind(read) {
    this.#read = read;
    const first = this.#firstUnread(this.#lines) ?? "";
    if (first !== this.#firstNew) this.#viewport.keepPlace(() => this.#replace(this.#rows, first));
  }

  /** @param {UnreadReplies[]} cards */
  showUnreadReplies(cards) {
    this.#threads.noteUnread(cards);
    if (this.#lines.some((line) => line.folded)) this.#show(this.#lines, { stopsAtUnread: !this.#isWatched() });
  }

  /**
   * Goes to the first unread line, since missed lines are about to arrive. A reader who is elsewhere stays there.
   * @param {string} first
   */
  async expectMissed(first) {
    await this.#position;
    const hasPassedThem = first <= this.#read && !this.#skipsHistory;
    if (hasPassedThem) return;
    if (this.#viewport.isFollowing) this.#catchUp.takeView();
    this.#catchUp.noteMissed();
    if (!this.#catchUp.isHolding) return;
    const beforeFirst = first.slice(0, TIME_DIGITS).padEnd(FIRST_KEY.length, "0");
    if (this.#read <= FIRST_KEY || beforeFirst < this.#read) {
      this.#skipsHistory = true;
      this.#read = beforeFirst;
    }
    this.#target = "unread";
    this.reload();
  }

  jumpToUnread() {
    this.#hasJumped = true;
    this.#target = "unread";
    this.reload();
  }

  /** @param {NewLines} push */
  receive(push) {
    this.#pushes.push(push);
    if (this.#pushes.length > MAX_PUSHES) this.reload();
    this.#schedule(GATHER_MS);
  }

  reload() {
    this.#pushes = [];
    this.#isStale = true;
    this.#schedule(GATHER_MS);
  }

  /** Loads what was missed without a connection, and stops at the first of it. */
  resume() {
    // A room that was opened without a connection has chosen its target by an outdated count.
    const wasOpenedOffline = this.#target === "newest" && this.#lines.length === 0;
    if (wasOpenedOffline && this.#read > FIRST_KEY) this.#target = null;
    if (this.#viewport.isFollowing) this.#target ??= "unread";
    this.reload();
  }

  /**
   * Goes to a line, and in a long one to `text`.
   * @type {(key: string, text?: string) => void}
   */
  jump(key, text) {
    this.#hasJumped = true;
    this.#catchUp.releaseView();
    this.#viewport.isFollowing = false;
    this.#target = { line: key, text };
    this.reload();
  }

  jumpToNewest() {
    this.#hasJumped = false;
    this.#skipsHistory = false;
    this.#catchUp.releaseView();
    this.#viewport.isFollowing = true;
    if (this.#hasEnd && !this.#isStale) {
      this.#viewport.resized();
      return this.#showWayBack();
    }
    this.#target = "newest";
    this.reload();
  }

  /** Draws the lines again if the time zone has changed. */
  followZone() {
    if (this.#rows.length && new Date().getTimezoneOffset() !== this.#zone) this.#show(this.#lines);
  }

  /** @param {number} delay */
  #schedule(delay) {
    if (this.#timer) return;
    this.#timer = setTimeout(async () => {
      this.#timer = 0;
      if (this.#isBusy) return;
      this.#isBusy = true;
      const nextDelay = await this.#step().catch((error) => {
        tryLater(error);
        this.#isStale = true;
        return RETRY_MS;
      });
      this.#isBusy = false;
      if (this.#closed.signal.aborted) return;
      if (nextDelay !== null) this.#schedule(nextDelay);
      else if (this.#isStale || this.#pushes.length) this.#schedule(GATHER_MS);
    }, delay);
  }

  /**
   * Does one thing at a time, so that pushes are applied after the load that they change.
   * @returns {Promise<number | null>} The pause before the next step, or null if nothing more has to be loaded.
   */
  async #step() {
    await this.#position;
    const hasNews = this.#isStale || this.#pushes.length > 0;
    if (this.#isStale) await this.#loadAnew();
    this.#applyPushes();
    const { above, below, isFollowing } = this.#viewport;
    const isScreenFull = above > 0;
    if (hasNews && this.isAtEnd && isScreenFull) return BUSY_GATHER_MS;
    const first = this.#lines[0]?.key;
    const last = this.#lines.at(-1)?.key;
    // A full window makes room by dropping its newest rows, which must stay while the reader follows them.
    const canTakeOlder = isFollowing ? this.#lines.length < MAX_ROWS : this.#lines.length <= MAX_ROWS;
    const needsOlder = above < NEAR || this.#lines.length < MIN_ROWS;
    if (!this.#hasStart && needsOlder && canTakeOlder) {
      const { lines, more } = await this.#load({ before: first });
      this.#hasStart = !more;
      this.#show([...lines, ...this.#lines]);
    } else if (!this.#hasEnd && below < NEAR) {
      const { lines, more } = await this.#load({ after: last });
      this.#hasEnd = !more;
      this.#show([...this.#lines, ...lines]);
    } else return null;
    return NEXT_LOAD_MS;
  }

  /**
   * Loads a page, with the replies that were shown here before their thread was folded.
   * @param {{before?: string, after?: string}} place
   */
  async #load({ before, after }) {
    const { room } = this.#reader;
    const { lines, roots, more } = await call("folded-lines", { room, before, after });
    this.#threads.noteRoots(roots);
    const range = after ? { lines, hasStart: true, hasEnd: !more } : { lines, hasStart: !more, hasEnd: true };
    const isOnPage = (/** @type {string} */ key) =>
      covers(range, key) && key > (after ?? "") && (!before || key < before);
    const keys = this.#threads.shownRepliesBesides(lines).filter(isOnPage);
    const replies = keys.length ? await call("refresh", { room, keys }) : [];
    return { lines: [...lines, ...replies].sort(byKey), more };
  }

  /** Whether the screen stays at the first unread line. A newcomer is not sent to the start of the history. */
  get #holdsView() {
    return this.#catchUp.isHolding && this.#read > FIRST_KEY;
  }

  /** @returns {LoadTarget} */
  #nextTarget() {
    if (this.#target) return this.#target;
    if (this.#holdsView) return "unread";
    if (!this.#viewport.isFollowing) return null;
    const isAway = !this.#isWatched() && this.#read > FIRST_KEY;
    return isAway ? "unread" : "newest";
  }

  /**
   * Returns the key around which lines are loaded. Without one, the newest lines are.
   * @type {(target: LoadTarget) => string | undefined}
   */
  #keyOf(target) {
    if (target === "unread") return this.#read;
    if (target === "newest") return undefined;
    return target ? target.line : this.#topKey;
  }

  async #loadAnew() {
    const target = this.#nextTarget();
    const { line: wanted, text } = typeof target === "object" && target ? target : {};
    const around = this.#keyOf(target);
    this.#isStale = false;
    const older = await this.#load({ before: around || undefined });
    const newer = around ? await this.#load({ after: older.lines.at(-1)?.key ?? FIRST_KEY }) : null;
    // The target is cleared only below, so that a failed load is repeated, and a jump during the load is not lost.
    const hasNewTarget = this.#target !== target && this.#target !== null;
    if (hasNewTarget) {
      this.#isStale = true;
      return;
    }

    this.#target = null;
    this.#hasStart = !older.more;
    this.#hasEnd = !newer?.more;
    if (target) this.#viewport.isFollowing = !wanted;
    const lines = [...older.lines, ...(newer?.lines ?? [])];
    // For a reader who is away, only what arrives after this load stops the screen.
    const goesToNewest = target && !around;
    if (goesToNewest && !this.#isWatched()) this.#read = lines.at(-1)?.key ?? this.#read;
    this.#show(lines, { stopsAtUnread: target === "unread" && !!around });
    const row = wanted && this.#rows.find(({ line }) => line.key === wanted || line.file?.key === wanted);
    if (row) this.#showFound(row, text);
    else if (wanted) this.#scrolled();
  }

  /** @type {(row: Row, text: string | undefined) => void} */
  #showFound(row, text) {
    this.#folding.measure(row);
    if (row.element.querySelector(".cut")) this.#folding.unfold(row);
    this.#viewport.showFound(row.element, this.#hasEnd, text);
    row.element.focus({ preventScroll: true });
    this.#showWayBack();
  }

  #applyPushes() {
    if (this.#pushes.length === 0) return;
    // The new lines may come before those on the screen, and before the window.
    if (this.#holdsView && this.#pushes.some(({ added }) => added.length > 0)) this.#isStale = true;
    const lines = new Map(this.#lines.map((line) => [line.key, line]));
    const range = { lines: this.#lines, hasStart: this.#hasStart, hasEnd: this.#hasEnd };
    for (const { added, changed } of this.#pushes.splice(0)) {
      this.#threads.noteRoots([...added, ...changed]);
      for (const line of added) if (covers(range, line.key)) lines.set(line.key, line);
      for (const line of changed) {
        const known = lines.get(line.key);
        if (!known) continue;
        // What it answers has arrived late. No push names the other replies whose thread changes with that.
        if (known.thread !== line.thread) this.#isStale = true;
        lines.set(line.key, line);
      }
    }
    const sorted = [...lines.values()].sort(byKey);
    this.#show(sorted, { stopsAtUnread: !this.#isWatched() || this.#holdsView });
  }

  /**
   * Makes these lines the window, without those that are far from the reader.
   * @param {Line[]} loaded
   * @param {{stopsAtUnread?: boolean}} options Whether following ends where the first unread line would leave the screen.
   */
  #show(loaded, { stopsAtUnread = false } = {}) {
    if (this.#closed.signal.aborted) return;
    const lines = this.#threads.fold(loaded);
    this.#threads.keepRootsOf(lines);
    const viewport = this.#viewport;
    // In a busy room, this may come before the event that reports the reader's scrolling.
    if (viewport.hasScrolledUp) this.#scrolled();
    const unread = stopsAtUnread && viewport.isFollowing ? this.#firstUnread(lines) : undefined;
    const top = viewport.isFollowing ? unread : this.#topKey;
    const start = this.#windowStart(lines, top);
    this.#hasStart &&= start === 0;
    this.#hasEnd &&= start + MAX_ROWS >= lines.length;
    const zone = new Date().getTimezoneOffset();
    const old = new Map(zone === this.#zone ? this.#rows.map((row) => [rowId(row.line), row]) : []);
    this.#zone = zone;
    const draw = (/** @type {Line} */ line) => this.#draw(line, old.get(rowId(line)));
    this.#lines = lines.slice(start, start + MAX_ROWS);
    const drawn = this.#lines.filter((line) => this.#hasRow(line));
    const firstNew = unread ?? this.#firstNewAmong(drawn);
    viewport.keepPlace(() => this.#replace(drawn.map(draw), firstNew));
    const stop = unread && this.#rows.find((row) => row.line.key >= unread);
    if (stop) viewport.show(stop.element, this.#hasEnd);
    this.#showWayBack();
  }

  /** @param {Line} line */
  #hasRow(line) {
    return line.folded ? this.#threads.hasUnread(line) : !line.attached;
  }

  /**
   * Returns the index of the first line to draw. `top` is the first key on the screen, unless that shows the end.
   * @type {(lines: Line[], top: string | undefined) => number}
   */
  #windowStart(lines, top) {
    const lastScreen = lines.length - Math.ceil(innerHeight / MIN_ROW_HEIGHT);
    const newestDrawn = this.#lines.at(-1)?.key ?? "";
    const isScreenAllNew = (lines[lastScreen]?.key ?? "") > newestDrawn;
    // Drawing what nobody sees would delay the first screen, and in a burst the keys. It is loaded in a pause.
    if (!top && this.isAtEnd && isScreenAllNew) return lastScreen;
    const place = top ? lines.findIndex((line) => line.key >= top) : lines.length;
    return Math.max(0, Math.min(place - MAX_ROWS / 2, lines.length - MAX_ROWS));
  }

  /**
   * The rule "New" stays in its place when the thread's row under it moves on, or goes.
   * @param {Line[]} lines
   */
  #firstNewAmong(lines) {
    const isAboveReply = this.#rows.some(({ line }) => line.key === this.#firstNew && line.thread);
    const next = isAboveReply ? lines.find((line) => line.key >= this.#firstNew) : undefined;
    return next?.key ?? this.#firstNew;
  }

  /** @type {(line: Line, known: Row | undefined) => Row} */
  #draw(line, known) {
    if (line.folded) return this.#threads.draw(line, known);
    const json = known?.line === line ? known.json : JSON.stringify([line, isFor(line, this.#reader)]);
    if (known?.json === json) return known;
    const element = renderLine(line, this.#reader);
    if (!known) return { line, json, element };
    const wasRedrawn = redrawAroundMedia(known.element, element);
    if (!wasRedrawn) return { line, json, element };
    known.line = line;
    known.json = json;
    this.#folding.restore(known);
    this.#folding.measure(known);
    return known;
  }

  /** @param {Line[]} lines */
  #firstUnread(lines) {
    const counts = (/** @type {Line} */ line) =>
      line.folded ? this.#threads.concernsReader(line) : !isBy(line, this.#reader.me) && !line.muted && !line.deleted;
    const first = lines.find((line) => line.key > this.#read && !line.attached && counts(line));
    if (first) return first.key;
    // The first unread line may come after the window, so the last line stands in for it.
    return this.#hasEnd ? undefined : lines.at(-1)?.key;
  }

  /** @type {(rows: Row[], firstNew: string) => void} */
  #replace(rows, firstNew) {
    const focused = this.#rows.find((row) => row.element.contains(document.activeElement));
    const kept = new Set(rows);
    const oldPredecessors = new Map(this.#rows.map((row, at) => [row, this.#rows[at - 1]]));
    const keysWithNewRule = [this.#firstNew, firstNew];
    this.#firstNew = firstNew;
    for (const { element } of this.#rows.filter((row) => !kept.has(row))) {
      this.#sizes.unobserve(element);
      element.remove();
    }
    rows.forEach((row, at) => {
      const before = rows[at - 1];
      if (!oldPredecessors.has(row)) {
        if (before) before.element.after(row.element);
        else this.#log.prepend(row.element);
        this.#folding.restore(row);
        // Other rows change their height only with the width of the whole.
        if (row.line.file || row.line.muted || mayBeLong(row.line.text)) this.#sizes.observe(row.element);
      }
      if (row.line.folded) this.#moveAfter(row, before);
      const hasNewNeighbour = !before || oldPredecessors.get(row) !== before;
      if (hasNewNeighbour || row.line.folded || keysWithNewRule.includes(row.line.key))
        this.#separate(row, before?.line);
      if (row.line.replies) {
        const next = rows[at + 1]?.line;
        row.element.toggleAttribute("data-above-replies", !!next?.folded && next.thread === row.line.key);
      }
    });
    this.#rows = rows;
    this.showRoomName();
    this.#selection.refresh();
    if (focused && !kept.has(focused))
      rows.find((row) => row.line.key === focused.line.key)?.element.focus({ preventScroll: true });
  }

  /**
   * Moves a thread's row to the place of its newest reply.
   * @type {(row: Row, before: Row | undefined) => void}
   */
  #moveAfter({ element }, before) {
    if (element.previousElementSibling === (before?.element ?? null)) return;
    const focused = document.activeElement;
    if (before) before.element.after(element);
    else this.#log.prepend(element);
    if (focused instanceof HTMLElement && element.contains(focused)) focused.focus({ preventScroll: true });
  }

  /** Names the room above its first line, if that is loaded. */
  showRoomName() {
    const isDirect = this.#reader.kind === "direct" || isGroup(this.#reader.room);
    const prefix = isDirect ? "your messages with " : "";
    this.#log.dataset.start = this.#hasStart
      ? `This is the beginning of ${prefix}${roomLabel(this.#reader.room)}.`
      : "";
  }

  /** @type {(row: Row, before: Line | undefined) => void} */
  #separate({ line, element }, before) {
    const isNew = line.key === this.#firstNew;
    const isNewDay = !before || new Date(before.time).toDateString() !== new Date(line.time).toDateString();
    const isOtherRoom = (before?.earlier ?? null) !== line.earlier;
    const move = isOtherRoom && (line.earlier ? `Old room: ${roomTitle(line.earlier)}` : "The new room begins");
    const rule = [isNew && "New", move, isNewDay && day(line.time)].filter(Boolean).join(" · ");
    if (line.earlier) element.dataset.end = "The new room begins";
    if (rule) element.dataset.rule = rule;
    else delete element.dataset.rule;
    const isSameTalk = before?.author === line.author && !before.bot && !line.bot && line.time - before.time < GROUP_MS;
    const showsDelay = lateness(line) !== "";
    const isBesideThread = line.folded || before?.folded;
    element.classList.toggle("continues", isSameTalk && !isBesideThread && !rule && !line.action && !showsDelay);
  }

  /**
   * Runs a change of a row's height. Its start stays where it is, or comes into view if the row would be lost.
   * @type {(element: HTMLElement, change: () => void) => void}
   */
  #keepTop(element, change) {
    const distance = element.offsetTop - this.#viewport.above;
    const height = element.offsetHeight;
    change();
    this.#viewport.show(element, this.#hasEnd, element.offsetHeight < height ? Math.max(0, distance) : distance);
    this.#showWayBack();
  }

  /** @param {ResizeObserverEntry[]} entries */
  #resized(entries) {
    const changed = new Set(entries.map((entry) => entry.target));
    for (const row of this.#rows) if (changed.has(row.element)) this.#folding.measure(row);
    if (this.#viewport.hasScrolledUp) this.#scrolled();
    this.#viewport.resized();
  }

  #scrolled() {
    this.#viewport.scrolled({ hasEnd: this.#hasEnd });
    this.#showWayBack();
    // The script's own scrolling to the end must not shorten the time in which lines gather.
    this.#schedule(this.isAtEnd ? BUSY_GATHER_MS : 0);
  }

  #showWayBack() {
    byId("to-newest").hidden = this.#viewport.isFollowing;
  }
}
