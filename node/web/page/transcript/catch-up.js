// Holds the view at the first unread line while a catch-up brings the newest lines first. This is `reading::CatchUp` of the
// program, for a view that only the browser knows.

/** For how long after missed lines earlier ones are expected. A room is in sync before its last ones are on disk. */
const SETTLE_MS = 1000;

export class CatchUp {
  #isSyncing;
  /** Whether the page has chosen the view, and the user has not moved it since. */
  #isUnmoved = true;
  #missedAt = -Infinity;

  /** @param {() => boolean} isSyncing Whether the room is catching up. */
  constructor(isSyncing) {
    this.#isSyncing = isSyncing;
  }

  /** Missed lines have found the user at the end of the room. */
  takeView() {
    this.#isUnmoved = true;
  }

  /** The user has scrolled, jumped or written, or has begun to read. */
  releaseView() {
    this.#isUnmoved = false;
  }

  noteMissed() {
    this.#missedAt = performance.now();
  }

  /** Whether the reading position must stay, since lines before those on the screen may still come. */
  get isHolding() {
    const expectsMore = this.#isSyncing() || performance.now() - this.#missedAt < SETTLE_MS;
    return this.#isUnmoved && expectsMore;
  }
}
