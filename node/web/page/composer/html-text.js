// Turns a pasted part of a document into text that keeps its addresses, lists, columns and styles.
//
// Only strings leave that document. In doubt, the clipboard's plain text stays.

import { sleep } from "../dom.js";
import { asCode, isAllCode } from "./html-code.js";
import { cssOf, differsFrom, hasGapBelow, removeSpoken, shownPart, textNodesOf } from "./html-document.js";
import { markerOf } from "./html-lists.js";
import { PLAIN, changesMeaning, checkboxOf, shifted, styleOf, withMarkers } from "./html-styles.js";

/** @import { Run, Style } from "./html-styles.js" */

/** A text of more bytes may not fit into a direct message. */
const MAX_TEXT = 15_000;
const MAX_HTML = 2_000_000;
/** A merged cell reaches no further than this column. */
const MAX_SPANNED_COLUMNS = 50;
/** One long cell must not fill all other rows with spaces. */
const MAX_COLUMN_WIDTH = 80;
/** How many spaces may align the columns of one table. */
const MAX_PADDING = 4000;
const FENCE = "```";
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

  endParagraph() {
    this.endLine();
    this.breakLine();
  }

  /** One empty line stands for any larger gap. */
  breakLine() {
    const end = this.#runs.slice(-2).map((run) => run.text);
    const hasGap = end.length === 0 || end.join("").endsWith("\n\n");
    if (!hasGap) this.addExact("\n");
  }

  /** @param {string} text */
  addBlock(text) {
    this.endLine();
    this.addExact(text);
    this.endLine();
  }

  /** @param {string} text */
  addQuote(text) {
    if (!text) return;
    this.addBlock(text.replace(/^/gm, "> "));
    this.breakLine();
  }

  toString() {
    const lines = withMarkers(this.#runs).replaceAll("\u00a0", " ").split("\n");
    return lines
      .map((line) => line.trimEnd())
      .join("\n")
      .trim();
  }
}

/** @typedef {{keepsSpaces?: boolean, isInCode?: boolean, isInCell?: boolean, style?: Style, plain?: string}} Place `plain` is the clipboard's plain text. */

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
  const style = cssOf(node);
  const keepsSpaces = outer.keepsSpaces || node.matches("pre") || /white-space(-collapse)?:\s*pre/.test(style);
  const place = { ...outer, keepsSpaces, style: styleOf(node, outer.style) };

  if (node.matches("br")) return keepsSpaces ? lines.addExact("\n") : lines.breakLine();
  if (node instanceof HTMLImageElement) return lines.addWords(place.isInCell ? pictureInCell(node) : emojiOf(node));
  if (node instanceof HTMLLIElement) return lines.addBlock(itemText(node, place));
  if (node.matches("blockquote") && !place.isInCode) return lines.addQuote(textIn(node, place));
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
  if (!place.isInCode && hasGapBelow(node)) lines.endParagraph();
}

/**
 * Many sites draw an emoji as a picture. The description of any other picture was not shown.
 * @type {(picture: HTMLImageElement) => string}
 */
function emojiOf({ alt }) {
  const isEmoji = /^:[\w+-]+:$/.test(alt) || !/\p{L}/u.test(alt);
  return isEmoji ? alt : "";
}

/**
 * In a table, a picture is a value, such as a tick.
 * @type {(picture: HTMLImageElement) => string}
 */
const pictureInCell = ({ alt, title }) => alt || title || "[picture]";

/**
 * Returns where a link leads, if that is a web page or a mailbox.
 * @type {(element: Element) => string}
 */
function addressOf(element) {
  const href = element.matches("a") ? (element.getAttribute("href") ?? "").trim() : "";
  // A room's name in this chat is a link to the page itself.
  if (href === `${location.origin}/`) return "";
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
  if (!text || /^[•◦] /.test(text)) return text;
  const list = item.parentElement;
  // Some editors put an inner list beside its item, and not into it.
  let indent = "";
  for (let outer = list?.parentElement; outer?.matches("ul, ol"); outer = outer.parentElement) indent += "  ";
  const marker = markerOf(item, place.plain ?? "");
  return `${indent}${marker} ${text.replaceAll("\n", `\n${indent}  `)}`;
}

/**
 * Returns a table's texts by row and column. A merged cell has its text in its first place, and each further line of a
 * cell gets a row.
 * @type {(table: HTMLTableElement) => string[][]}
 */
function gridOf(table) {
  /** @type {number[]} For each column, the first row that no merged cell covers. */
  const freeFrom = [];
  return [...table.rows].flatMap((row, y) => {
    /** @type {string[]} */
    const texts = [];
    for (const cell of row.cells) {
      while ((freeFrom[texts.length] ?? 0) > y) texts.push("");
      const start = texts.length;
      const text = textIn(cell, { isInCode: true, isInCell: true, style: styleOf(cell, styleOf(row)) });
      // Three backticks would end the block.
      texts.push(text.replace(/``(?=`)/g, "`` "));
      const end = Math.min(start + cell.colSpan, MAX_SPANNED_COLUMNS);
      for (let x = start; x < end; x++) freeFrom[x] = y + cell.rowSpan;
    }
    const cells = texts.map((text) => text.split("\n").map(inOneLine));
    const height = Math.max(1, ...cells.map((lines) => lines.length));
    return Array.from({ length: height }, (_, line) => cells.map((lines) => lines[line] ?? ""));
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
  const aligned = rows.map((texts) => texts.map(padded).join(" | ").trimEnd());
  const compact = rows.map((texts) => texts.join(" | "));
  const padding = aligned.join("").length - compact.join("").length;
  const shown = padding > MAX_PADDING ? compact : aligned;
  const caption = table.caption ? textIn(table.caption, { isInCode: true }) : "";
  const links = new Lines();
  for (const link of [...table.querySelectorAll("a")].filter(addressOf)) {
    write(link, links, {});
    links.endLine();
  }
  return [caption, `${FENCE}table`, ...shown, FENCE, links.toString()].filter(Boolean).join("\n");
}

/** @type {(body: HTMLElement) => boolean} */
const hasColumns = (body) => [...body.querySelectorAll("table")].some(tableText);

/** @type {(node: Text) => boolean} */
function isEmphasised(node) {
  let style = PLAIN;
  const ancestors = [];
  for (let element = node.parentElement; element; element = element.parentElement) ancestors.unshift(element);
  for (const element of ancestors) style = styleOf(element, style);
  return style.isBold || style.isItalic;
}

/**
 * Whether some words stand out from others. In code, that is only the editor's highlighting.
 * @type {(body: HTMLElement) => boolean}
 */
function hasEmphasis(body) {
  const prose = textNodesOf(body).filter((node) => !node.parentElement?.closest("pre"));
  return prose.some(isEmphasised) && !prose.every(isEmphasised);
}

/**
 * Returns nothing if the clipboard's plain text says as much, or if it is the safer one.
 * @type {(body: HTMLElement, plain: string) => string}
 */
function documentText(body, plain) {
  // The names and times above this chat's messages are laid out by its style sheet.
  const isFromChat = body.querySelector(".line .head") !== null;
  if (isFromChat || differsFrom(body, plain)) return "";
  const hadSpoken = removeSpoken(body);
  const hidesAddress = (/** @type {Element} */ link) => addressOf(link) && !showsAddress(link, addressOf(link));
  const hasLink = [...body.querySelectorAll("a")].some(hidesAddress);
  const hasList = body.querySelectorAll("li").length > 1;
  const hasMeaningfulStyle = [...body.querySelectorAll("*")].some(changesMeaning);
  const hasQuote = body.querySelector("blockquote") !== null;
  const hasCode = body.querySelector("pre, code") !== null;
  const hasBlocks = hasList || hasQuote || hasColumns(body);
  const isRich = hadSpoken || hasLink || hasBlocks || hasCode || hasMeaningfulStyle || hasEmphasis(body);
  const text = isRich ? textIn(body, { plain }) : "";
  return new Blob([text]).size > MAX_TEXT ? "" : text;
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
  const body = shownPart(html);
  const typedBefore = input.value.slice(0, start);
  const isArgument = /^\/[a-z]+ +$/i.test(typedBefore) && !pasted.trim().includes("\n");
  const isWithinLine = /[^\n]$/.test(typedBefore);
  const code = isArgument ? "" : asCode(pasted, isWithinLine);
  const text = isAllCode(body) && !hasColumns(body) ? code : documentText(body, pasted);
  if (!text) return;

  const isList = /^(- |\d+\. |\(?\w{1,4}\) )/.test(text);
  const isBlock = isList || text.startsWith(FENCE) || text.startsWith("> ");
  const spaceBefore = pasted.startsWith(" ") && !isBlock ? " " : "";
  const spaceAfter = pasted.endsWith(" ") ? " " : "";
  const before = isBlock && isWithinLine ? "\n" : spaceBefore;
  const lastLine = text.slice(text.lastIndexOf("\n") + 1);
  const endsWithBlock = lastLine.endsWith(FENCE) || lastLine.startsWith("> ");
  const after = endsWithBlock ? "\n" : spaceAfter;
  const typedSince = input.value.slice(end, input.selectionEnd);
  input.setSelectionRange(start, end + typedSince.length);
  // No other way of inserting text keeps the history of Undo.
  document.execCommand("insertText", false, before + text + after + typedSince);
}
