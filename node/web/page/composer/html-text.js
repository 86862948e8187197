// Turns a pasted part of a document into text that keeps its addresses, lists, columns and styles.
//
// The HTML is parsed into a document without a window, which runs and fetches nothing. Only strings leave that document.

import { sleep } from "../dom.js";
import { PLAIN, changesMeaning, checkboxOf, shifted, styleOf, withMarkers } from "./html-styles.js";

/** @import { Run, Style } from "./html-styles.js" */

/** A longer text fits into no message. */
const MAX_TEXT = 16_384;
const MAX_HTML = 2_000_000;
/** A merged cell reaches no further than this column. */
const MAX_SPANNED_COLUMNS = 50;
/** One long cell must not fill all other rows with spaces. */
const MAX_COLUMN_WIDTH = 80;
const FENCE = "```";
const UNSEEN = "script, style, title, template, noscript, iframe, object, svg, select, [hidden]";
const BLOCKS =
  "p, div, h1, h2, h3, h4, h5, h6, blockquote, pre, ul, ol, li, dt, dd, hr, table, caption, tr, td, th, " +
  "section, article, header, footer, figcaption, summary";
const WIDE = /[\p{Emoji_Presentation}\p{Script=Han}\u3000-\u30ff\uac00-\ud7a3\uff01-\uff60]/gu;

/** Collects text in lines, and collapses white space as a browser does. */
class Lines {
  /** @type {Run[]} */
  #runs = [];

  get #lastCharacter() {
    return this.#runs.at(-1)?.text.at(-1) ?? "\n";
  }

  /** @type {(text: string, style?: Style) => void} */
  addExact(text, style = PLAIN) {
    if (!text) return;
    const last = this.#runs.at(-1);
    if (last && JSON.stringify(last.style) === JSON.stringify(style)) last.text += text;
    else this.#runs.push({ text, style });
  }

  /** @type {(text: string, style?: Style) => void} */
  addWords(text, style) {
    const words = text.replace(/[ \t\r\n]+/g, " ");
    const isAfterSpace = this.#lastCharacter.trim() === "";
    this.addExact(isAfterSpace ? words.replace(/^ /, "") : words, style);
  }

  endLine() {
    if (this.#lastCharacter !== "\n") this.addExact("\n");
  }

  /** @param {string} text */
  addBlock(text) {
    this.endLine();
    this.addExact(text);
    this.endLine();
  }

  toString() {
    const lines = withMarkers(this.#runs).replaceAll("\u00a0", " ").split("\n");
    return lines
      .map((line) => line.trimEnd())
      .join("\n")
      .trim();
  }
}

/** @typedef {{keepsSpaces?: boolean, isInCode?: boolean, style?: Style}} Place */

/** @type {(text: string) => string} */
const inOneLine = (text) => text.replace(/\s+/g, " ").trim();

/** @type {(element: Element, place: Place) => string} */
function textIn(element, place) {
  const lines = new Lines();
  for (const child of element.childNodes) write(child, lines, place);
  return lines.toString();
}

/** @type {(node: Text, lines: Lines, place: Place) => void} */
function writeText(node, lines, { keepsSpaces, isInCode, style = PLAIN }) {
  const text = shifted(node);
  // Code shows its markers, so it gets only the one that changes the meaning.
  const shown = isInCode ? { ...PLAIN, isStruck: style.isStruck } : style;
  if (keepsSpaces) lines.addExact(text, shown);
  else lines.addWords(text, shown);
}

/**
 * Returns nothing if a block of code would lose a link, or end early.
 * @type {(element: Element) => string}
 */
function codeText(element) {
  const code = element.textContent ?? "";
  if (!code.trim() || code.includes(FENCE) || [...element.querySelectorAll("a")].some(addressOf)) return "";
  const lines = new Lines();
  lines.addBlock(FENCE);
  for (const child of element.childNodes) write(child, lines, { keepsSpaces: true, isInCode: true });
  lines.addBlock(FENCE);
  return lines.toString();
}

/** @type {(node: Node, lines: Lines, outer: Place) => void} */
function write(node, lines, outer) {
  if (node instanceof Text) return writeText(node, lines, outer);
  if (!(node instanceof Element)) return;
  const style = node.getAttribute("style") ?? "";
  const keepsSpaces = outer.keepsSpaces || node.matches("pre") || /white-space(-collapse)?:\s*pre/.test(style);
  const place = { ...outer, keepsSpaces, style: styleOf(node, outer.style) };

  if (node.matches("br")) return lines.addExact("\n");
  // Many sites draw an emoji as a picture.
  if (node instanceof HTMLImageElement) return lines.addWords(node.alt);
  if (node instanceof HTMLLIElement) return lines.addBlock(itemText(node, place));
  const table = node instanceof HTMLTableElement && tableText(node);
  if (table) return lines.addBlock(table);
  const code = node.matches("pre") && !place.isInCode && codeText(node);
  if (code) return lines.addBlock(code);
  lines.addWords(checkboxOf(node));

  const isBlock = node.matches(BLOCKS);
  if (isBlock) lines.endLine();
  for (const child of node.childNodes) write(child, lines, place);
  const address = place.isInCode ? "" : addressOf(node);
  if (address && !showsAddress(node, address)) lines.addWords(` (${address})`);
  if (isBlock) lines.endLine();
}

/**
 * Returns where a link leads, if that is a web page or a mailbox.
 * @type {(element: Element) => string}
 */
function addressOf(element) {
  const href = element.matches("a") ? (element.getAttribute("href") ?? "").trim() : "";
  if (/^https?:\/\//i.test(href)) return href.replace(/[\s<>"`\\]/g, encodeURIComponent);
  return /^mailto:([^\s?]+)/i.exec(href)?.[1] ?? "";
}

/** @type {(link: Element, address: string) => boolean} */
function showsAddress(link, address) {
  const shortened = (/** @type {string} */ text) => text.replace(/^https?:\/\/(?=www\.)|\/$/gi, "");
  return shortened(inOneLine(link.textContent ?? "")) === shortened(address);
}

/** @type {(item: HTMLLIElement, place: Place) => string} */
function itemText(item, place) {
  const text = checkboxOf(item) + textIn(item, place);
  const hasMarker = /^([•◦]|\d+[.)]) /.test(text);
  if (!text || hasMarker) return text;
  const list = item.parentElement;
  // Some editors put an inner list beside its item, and not into it.
  let indent = "";
  for (let outer = list?.parentElement; outer?.matches("ul, ol"); outer = outer.parentElement) indent += "  ";
  let marker = "-";
  if (list instanceof HTMLOListElement) {
    const items = [...list.children].filter((child) => child.matches("li"));
    marker = `${list.start + items.indexOf(item)}.`;
  }
  return `${indent}${marker} ${text.replaceAll("\n", `\n${indent}  `)}`;
}

/**
 * Returns a table's texts by row and column. A merged cell has its text in its first place.
 * @type {(table: HTMLTableElement) => string[][]}
 */
function gridOf(table) {
  /** @type {number[]} For each column, the first row that no merged cell covers. */
  const freeFrom = [];
  return [...table.rows].map((row, y) => {
    /** @type {string[]} */
    const texts = [];
    for (const cell of row.cells) {
      while ((freeFrom[texts.length] ?? 0) > y) texts.push("");
      const start = texts.length;
      const text = inOneLine(textIn(cell, { isInCode: true, style: styleOf(cell, styleOf(row)) }));
      // Three backticks would end the block.
      texts.push(text.replace(/``(?=`)/g, "`` "));
      const end = Math.min(start + cell.colSpan, MAX_SPANNED_COLUMNS);
      for (let x = start; x < end; x++) freeFrom[x] = y + cell.rowSpan;
    }
    return texts;
  });
}

/**
 * Returns how many columns a text takes in a font of fixed width.
 * @type {(text: string) => number}
 */
const widthOf = (text) => [...text.replace(/[\p{Mn}\p{Cf}]/gu, "").replace(WIDE, "..")].length;

/**
 * Returns a table as a block of code, or nothing if it only lays out a page. Code has no links, so they follow the block.
 * @type {(table: HTMLTableElement) => string}
 */
function tableText(table) {
  if (table.matches("[role=presentation]") || table.querySelector("table, pre")) return "";
  const rows = gridOf(table).filter((texts) => texts.some(Boolean));
  /** @type {number[]} */
  const widths = [];
  for (const texts of rows) {
    for (const [x, text] of texts.entries()) widths[x] = Math.max(widths[x] ?? 0, widthOf(text));
  }
  if (widths.filter(Boolean).length < 2) return "";

  /** @type {(text: string, x: number) => string} */
  const padded = (text, x) => {
    const width = Math.min(widths[x] ?? 0, MAX_COLUMN_WIDTH);
    return text + " ".repeat(Math.max(0, width - widthOf(text)));
  };
  const aligned = rows.map((texts) => texts.map(padded).join(" | "));
  const caption = table.caption ? textIn(table.caption, { isInCode: true }) : "";
  const links = new Lines();
  for (const link of [...table.querySelectorAll("a")].filter(addressOf)) {
    write(link, links, {});
    links.endLine();
  }
  return [caption, `${FENCE}table`, ...aligned, FENCE, links.toString()].filter(Boolean).join("\n");
}

/**
 * Returns nothing if the clipboard's plain text says as much.
 * @type {(html: string) => string}
 */
function documentText(html) {
  const { body } = new DOMParser().parseFromString(html, "text/html");
  for (const element of body.querySelectorAll("*")) {
    const isHidden = /(^|[;\s])display:\s*none/.test(element.getAttribute("style") ?? "");
    if (isHidden || element.matches(UNSEEN)) element.remove();
  }
  const hidesAddress = (/** @type {Element} */ link) => addressOf(link) && !showsAddress(link, addressOf(link));
  const hasLink = [...body.querySelectorAll("a")].some(hidesAddress);
  const hasList = body.querySelectorAll("li").length > 1;
  const hasTable = [...body.querySelectorAll("table")].some(tableText);
  const hasMeaningfulStyle = [...body.querySelectorAll("*")].some(changesMeaning);
  return hasLink || hasList || hasTable || hasMeaningfulStyle ? textIn(body, {}) : "";
}

/**
 * Replaces the plain text that the browser pastes at `start`. So Undo brings the plain text back.
 * @type {(input: HTMLTextAreaElement, paste: {start: number, plain: string, html: string}) => Promise<void>}
 */
export async function enrichPaste(input, { start, plain, html }) {
  // The browser inserts its text after the event.
  await sleep(0);
  const pasted = plain.replace(/\r\n?/g, "\n");
  const end = start + pasted.length;
  const isInPlace = pasted !== "" && input === document.activeElement && input.value.slice(start, end) === pasted;
  const isInCode = input.value.slice(0, start).split(FENCE).length % 2 === 0;
  const isAddress = /^https?:\/\/\S+$/.test(pasted.trim());
  const isTooLong = pasted.length > MAX_TEXT || html.length > MAX_HTML;
  if (!isInPlace || isInCode || isAddress || isTooLong) return;
  const text = documentText(html);
  if (!text) return;

  const spaceBefore = pasted.startsWith(" ") ? " " : "";
  const spaceAfter = pasted.endsWith(" ") ? " " : "";
  const needsOwnLine = /^(```|- |\d+\. )/.test(text) && start > 0 && input.value[start - 1] !== "\n";
  const before = needsOwnLine ? "\n" : spaceBefore;
  const after = text.endsWith(FENCE) ? "\n" : spaceAfter;
  const typedSince = input.value.slice(end, input.selectionEnd);
  input.setSelectionRange(start, end + typedSince.length);
  // No other way of inserting text keeps the history of Undo.
  document.execCommand("insertText", false, before + text + after + typedSince);
}
