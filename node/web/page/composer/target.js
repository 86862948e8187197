// Which message a typed command such as `/reply` is about. That *target* is fixed when typing begins, and is shown, so that a
// message which arrives meanwhile does not get the answer.

import { byId, errorToast, h } from "../dom.js";
import { isBy, senderOf, textOf } from "../sender.js";

/** @import { Line } from "../types.js" */
/** @typedef {{lines: Line[], lacksOwn: boolean}} Candidates `lacksOwn` says that the user's latest line is not among them. */
/** @typedef {{verb: string, fits: (line: Line, me: string) => boolean, mayBeOwn: boolean}} Aim */

/** @type {Aim["fits"]} */
const isOfOthers = (line, me) => !isBy(line, me) && !line.muted;
/** @type {Aim["fits"]} */
const isRevisable = (line, me) => isBy(line, me) && (!line.deleted || !!line.hidden_by);

/** @type {Map<string, Aim>} These follow `DefaultTarget` of the program. */
const AIMS = new Map([
  ["/reply", { verb: "Replying to", fits: isOfOthers, mayBeOwn: false }],
  ["/react", { verb: "Reacting to", fits: isOfOthers, mayBeOwn: false }],
  ["/edit", { verb: "Editing", fits: isRevisable, mayBeOwn: true }],
  ["/delete", { verb: "Deleting", fits: isRevisable, mayBeOwn: true }],
  ["/pin", { verb: "Pinning", fits: (line) => !line.deleted && !line.muted, mayBeOwn: true }],
  ["/unpin", { verb: "Unpinning", fits: (line) => line.pinned && !line.muted, mayBeOwn: true }],
]);

/** @type {(text: string) => Aim | undefined} */
const aimOf = (text) => AIMS.get(text.split(/\s/, 1).join("").toLowerCase());

export class Target {
  #me;
  #newest;
  /** @type {Candidates | null} */
  #fixed = null;

  /**
   * @param {string} me
   * @param {() => Candidates | null} newest Returns null while the newest messages are not loaded.
   */
  constructor(me, newest) {
    this.#me = me;
    this.#newest = newest;
  }

  /** For a text that the user has not typed just now, such as a draft. */
  reset() {
    this.#fixed = null;
    this.#show("");
  }

  /** @param {string} text What the input has after a key. */
  typed(text) {
    this.#fixed = text ? (this.#fixed ?? this.#newest()) : null;
    this.#show(text);
  }

  /**
   * Returns whether a text may be sent. If its target has not been shown, this shows it, or says why there is none.
   * @param {string} text
   */
  check(text) {
    const aim = aimOf(text);
    const meansUnsent = !!aim?.mayBeOwn && !!this.#fixed?.lacksOwn;
    if (!aim || meansUnsent || this.lineFor(text)) return true;
    // A message that fits may have come since.
    this.#fixed = null;
    this.typed(text);
    const isLeftToProgram = !!this.#fixed && !this.lineFor(text);
    if (isLeftToProgram) return true;
    const advice = this.#fixed ? "Check which message this is about, and send it again." : "Go to the newest messages.";
    errorToast(`Nothing was sent. ${advice}`);
    return false;
  }

  /**
   * Without a line, the program takes the newest that fits.
   * @type {(text: string) => Line | undefined}
   */
  lineFor(text) {
    const aim = aimOf(text);
    if (!aim || !this.#fixed || (aim.mayBeOwn && this.#fixed.lacksOwn)) return undefined;
    return this.#fixed.lines.findLast((line) => aim.fits(line, this.#me));
  }

  /** @param {string} text */
  #show(text) {
    const line = this.lineFor(text);
    byId("target").hidden = !line;
    const excerpt = line && [h("bdi", {}, senderOf(line)), ": ", h("bdi", {}, line.file?.name ?? textOf(line))];
    byId("target-text").replaceChildren(...(excerpt ? [`${aimOf(text)?.verb} `, ...excerpt] : []));
  }
}
