// "Show more" under a text that the style sheet has cut.

import { button } from "../dom.js";

/** @import { Row } from "./viewport.js" */

/**
 * Whether a text may be too high on a narrow screen. Only such a one is cut and watched, which costs time.
 * @type {(text: string) => boolean}
 */
export const mayBeLong = (text) => text.length > 200 || text.split("\n").length > 10;

export class Folding {
  /** @type {Set<string>} The keys of the lines that are shown in full, which outlive their elements. */
  #unfolded = new Set();
  #keepTop;

  /** @param {(element: HTMLElement, change: () => void) => void} keepTop Runs a change of a row's height. */
  constructor(keepTop) {
    this.#keepTop = keepTop;
  }

  /** @param {Row} row One that was just drawn. */
  restore(row) {
    if (this.#unfolded.has(row.line.key)) this.unfold(row);
  }

  /**
   * Offers the button if the text is cut at the present width. It lies over the text, so the row keeps its height.
   * @param {Row} row
   */
  measure(row) {
    const text = row.element.querySelector(".long");
    if (!text || this.#unfolded.has(row.line.key)) return;
    // Glyphs may stick out of any text by a few pixels.
    const isCut = text.clientHeight > 200 && text.scrollHeight > text.clientHeight + 2;
    if (isCut !== text.classList.contains("cut")) this.#offer(row, text, isCut && "Show more");
  }

  /** @param {Row} row */
  unfold(row) {
    const text = row.element.querySelector(".text");
    if (!text) return;
    this.#unfolded.add(row.line.key);
    text.classList.add("unfolded");
    this.#offer(row, text, "Show less");
  }

  /** @param {Row} row */
  #toggle(row) {
    if (!this.#unfolded.has(row.line.key)) return this.unfold(row);
    const text = row.element.querySelector(".text");
    if (!text) return;
    this.#unfolded.delete(row.line.key);
    text.classList.remove("unfolded");
    this.#offer(row, text, "Show more");
  }

  /** @type {(row: Row, text: Element, label: "Show more" | "Show less" | false) => void} */
  #offer(row, text, label) {
    text.classList.toggle("cut", label === "Show more");
    const known = row.element.querySelector(".more");
    if (!label) return known?.remove();
    const toggle = () => this.#keepTop(row.element, () => this.#toggle(row));
    const more = known ?? button(label, toggle, { class: "more" });
    more.textContent = label;
    if (!known) text.after(more);
  }
}
