// Where the reader is in the transcript. No change of the rows, and no image that loads, moves the text that is being read.

/** @import { Line } from "../types.js" */
/** @typedef {{line: Line, json: string, element: HTMLElement}} Row `json` is what was drawn, to notice a change. */

/** How much of the line before stays visible above one that is put at the top, in pixels. */
const CONTEXT = 64;
/** Within this many pixels of the end, the reader counts as being there. */
const END_TOLERANCE = 8;

/**
 * Returns how far below the top of an element a text first stands in it, or 0 if it does not.
 * @type {(element: HTMLElement, text: string) => number}
 */
function depthOf(element, text) {
  const nodes = document.createTreeWalker(element.querySelector(".text") ?? element, NodeFilter.SHOW_TEXT);
  for (let node = nodes.nextNode(); node; node = nodes.nextNode()) {
    const at = node.textContent?.indexOf(text) ?? -1;
    if (at < 0) continue;
    const range = new Range();
    range.setStart(node, at);
    range.setEnd(node, at + text.length);
    return range.getBoundingClientRect().top - element.getBoundingClientRect().top;
  }
  return 0;
}

export class Viewport {
  /** Whether the end stays in view. */
  isFollowing = true;
  #log;
  #rows;
  #lastTop = 0;
  /** @type {{element: HTMLElement, edge: number} | undefined} The first visible row, and where it ends in the content. */
  #anchor;

  /**
   * @param {HTMLElement} log
   * @param {() => Row[]} rows
   */
  constructor(log, rows) {
    this.#log = log;
    this.#rows = rows;
  }

  get above() {
    return this.#log.scrollTop;
  }

  get below() {
    return this.#log.scrollHeight - this.#log.scrollTop - this.#log.clientHeight;
  }

  get visible() {
    const { scrollTop, clientHeight } = this.#log;
    const rows = this.#rows();
    /** @type {(isPast: (element: HTMLElement) => boolean) => number} Finds the first row by bisection. */
    const first = (isPast) => {
      let low = 0;
      let high = rows.length;
      while (low < high) {
        const middle = (low + high) >> 1;
        if (isPast(/** @type {Row} */ (rows[middle]).element)) high = middle;
        else low = middle + 1;
      }
      return low;
    };
    const start = first(({ offsetTop, offsetHeight }) => offsetTop + offsetHeight > scrollTop);
    const end = first(({ offsetTop }) => offsetTop >= scrollTop + clientHeight);
    return rows.slice(start, end);
  }

  /** The last row that is visible to its end. */
  get lastWhole() {
    const bottom = this.#log.scrollTop + this.#log.clientHeight;
    return this.visible.findLast(({ element }) => element.offsetTop + element.offsetHeight <= bottom + 1);
  }

  /** The visible rows, without one that only begins at the bottom of the screen. */
  get readable() {
    const { scrollTop, clientHeight } = this.#log;
    const isWhole = (/** @type {HTMLElement} */ element) =>
      element.offsetTop + element.offsetHeight <= scrollTop + clientHeight + END_TOLERANCE;
    return this.visible.filter(({ element }) => isWhole(element) || element.offsetTop < scrollTop + clientHeight / 2);
  }

  /** Whether the reader has scrolled up, and the event has yet to come. */
  get hasScrolledUp() {
    return this.#log.scrollTop < this.#lastTop;
  }

  /** @param {{hasEnd: boolean}} window `hasEnd` says whether the rows include the room's newest line. */
  scrolled({ hasEnd }) {
    // Growing content also leaves the end behind, but only the reader scrolls up.
    // While a jump to the newest line is still loading, `hasEnd` is false, and scrolling does not cancel the jump.
    if (this.below < END_TOLERANCE) this.isFollowing ||= hasEnd;
    else if (this.hasScrolledUp && hasEnd) this.isFollowing = false;
    if (this.isFollowing) this.#lastTop = this.#log.scrollTop;
    else this.resized();
  }

  /** Makes up for rows that have changed their height by themselves. */
  resized() {
    const { element, edge = 0 } = this.#anchor ?? {};
    this.#moveBy(element?.isConnected ? this.#edgeOf(element) - edge : 0);
  }

  /** @param {() => void} change */
  keepPlace(change) {
    if (!this.isFollowing) this.resized();
    // The bottom edge stays put even if a line gains or loses its heading.
    const edge = (/** @type {Row} */ row) => row.element.getBoundingClientRect().bottom;
    const edges = new Map(this.isFollowing ? [] : this.visible.map((row) => [row.line.key, edge(row)]));
    change();
    // The first line on the screen may be gone, as when a thread's row has moved on to a new reply.
    const kept = this.#rows().find((row) => edges.has(row.line.key));
    this.#moveBy(kept ? edge(kept) - (edges.get(kept.line.key) ?? 0) : 0);
  }

  /**
   * Scrolls a row to this distance from the top, as far as the end allows.
   * @type {(element: HTMLElement, hasEnd: boolean, distance?: number) => void}
   */
  show(element, hasEnd, distance = CONTEXT) {
    this.#log.scrollTop = element.offsetTop - distance;
    this.isFollowing = hasEnd && this.below < END_TOLERANCE;
    this.#moveBy(0);
  }

  /**
   * Scrolls a row to the middle. Of one that is higher than the screen, it shows the part with `text`.
   * @type {(element: HTMLElement, hasEnd: boolean, text?: string) => void}
   */
  showFound(element, hasEnd, text) {
    const spare = this.#log.clientHeight - element.offsetHeight;
    const depth = text && spare < 0 ? depthOf(element, text) : 0;
    const distance = spare < 0 ? Math.min(0, this.#log.clientHeight / 2 - depth) : spare / 2;
    this.show(element, hasEnd, distance);
  }

  /**
   * Scrolls by this distance, or to the end if that is followed, and notes the new place.
   * @param {number} pixels
   */
  #moveBy(pixels) {
    if (this.isFollowing) this.#log.scrollTop = this.#log.scrollHeight;
    // Setting the position ends a fling on a phone.
    else if (Math.abs(pixels) >= 0.5) this.#log.scrollTop += pixels;
    this.#lastTop = this.#log.scrollTop;
    const element = this.isFollowing ? undefined : this.visible[0]?.element;
    this.#anchor = element && { element, edge: this.#edgeOf(element) };
  }

  /** @param {HTMLElement} element */
  #edgeOf(element) {
    return element.getBoundingClientRect().bottom - this.#log.getBoundingClientRect().top + this.#log.scrollTop;
  }
}
