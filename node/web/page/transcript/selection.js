// The line that has the toolbar: the one under the mouse, the one with the keyboard's focus, or the one that was tapped.

import { renderToolbar } from "./toolbar.js";

/** @import { Reader } from "./line.js" */
/** @import { Row, Viewport } from "./viewport.js" */

/** How far the toolbar stays from a tap, in pixels, so that a double tap presses nothing. */
const FINGER = 28;

export class Selection {
  #log;
  #rows;
  #reader;
  /** @type {{row: Row, toolbar: HTMLElement, tapY?: number} | undefined} `tapY` counts from the top of the row. */
  #current;

  /**
   * @param {HTMLElement} log
   * @param {{rows: () => Row[], viewport: Viewport, reader: Reader, signal: AbortSignal}} transcript
   */
  constructor(log, { rows, viewport, reader, signal }) {
    this.#log = log;
    this.#rows = rows;
    this.#reader = reader;
    let pointer = "mouse";
    /** @type {<Type extends keyof HTMLElementEventMap>(type: Type, listener: (event: HTMLElementEventMap[Type]) => void) => void} */
    const on = (type, listener) => log.addEventListener(type, listener, { signal });
    const byKeyboard = () => this.#rowOf(log.querySelector(":focus-visible"));
    on("pointerdown", ({ pointerType }) => (pointer = pointerType));
    on("pointerover", ({ pointerType, target }) => {
      if (pointerType === "mouse") this.#select(this.#rowOf(target));
    });
    on("pointerleave", ({ pointerType }) => {
      if (pointerType === "mouse") this.#select(byKeyboard());
    });
    on("focusin", () => this.#select(byKeyboard() ?? this.#current?.row));
    on("keydown", (event) => {
      pointer = "mouse";
      this.#move(event, viewport.visible.at(-1));
    });
    // A tap selects only at its click: a toolbar that appeared when the finger came down would get this click.
    on("click", (event) => {
      if (pointer !== "mouse") this.#tapped(event);
    });
    /** @type {(event: Event) => void} */
    const left = ({ target }) => {
      if (!log.contains(/** @type {Node} */ (target))) this.#select(undefined);
    };
    document.addEventListener("pointerdown", left, { signal });
    document.addEventListener(
      "keyup",
      (event) => {
        if (event.key === "Tab") left(event);
      },
      { signal },
    );
  }

  /** Moves the toolbar to the line's new element, if it was drawn again. */
  refresh() {
    const { row, toolbar, tapY } = this.#current ?? {};
    if (!row || toolbar?.isConnected) return;
    this.#current = undefined;
    this.#select(
      this.#rows().find((candidate) => candidate.line.key === row.line.key),
      tapY,
    );
  }

  /** @param {EventTarget | null} target */
  #rowOf(target) {
    const element = /** @type {Element | null} */ (target)?.closest(".line");
    return this.#rows().find((row) => row.element === element);
  }

  /** @type {(row: Row | undefined, tapY?: number) => void} */
  #select(row, tapY) {
    if (row === this.#current?.row) return;
    this.#current?.row.element.classList.remove("selected");
    this.#current?.toolbar.remove();
    const isMessage = row && !row.element.classList.contains("thread-row");
    const tools = isMessage && renderToolbar(row.line, this.#reader);
    this.#current = row && tools ? { row, tapY, toolbar: tools } : undefined;
    if (!this.#current) return;
    const { toolbar } = this.#current;
    const { element } = this.#current.row;
    element.classList.add("selected");
    element.append(toolbar);
    if (tapY === undefined) return;
    toolbar.classList.add("touch");
    const above = tapY - FINGER - toolbar.offsetHeight;
    const fitsAbove = element.offsetTop + above >= this.#log.scrollTop;
    toolbar.style.top = `${fitsAbove ? above : tapY + FINGER}px`;
  }

  /** @param {MouseEvent} event */
  #tapped({ target, clientY }) {
    const isControl = /** @type {Element} */ (target).closest("a, button, summary, audio, video, .person");
    const row = this.#rowOf(target);
    if (!row || isControl || row === this.#current?.row) this.#select(undefined);
    else this.#select(row, clientY - row.element.getBoundingClientRect().top);
  }

  /** @type {(event: KeyboardEvent, lastVisible: Row | undefined) => void} */
  #move(event, lastVisible) {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!step || event.altKey || event.target instanceof HTMLMediaElement) return;
    event.preventDefault();
    const rows = this.#rows();
    const at = rows.findIndex((row) => row.element.contains(document.activeElement));
    const row = at < 0 ? lastVisible : rows[at + step];
    row?.element.focus();
    if (row) this.#select(row);
  }
}
