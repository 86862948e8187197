// The markers of a pasted list, as the document has shown them.

import { cssOf } from "./html-document.js";

const LETTERS = "abcdefghijklmnopqrstuvwxyz";
const ROMAN_ONES = ["", "i", "ii", "iii", "iv", "v", "vi", "vii", "viii", "ix"];
/** @type {Record<string, string>} The values of `list-style-type`, as those of the attribute `type`. */
const TYPES = {
  "lower-alpha": "a",
  "lower-latin": "a",
  "upper-alpha": "A",
  "upper-latin": "A",
  "lower-roman": "i",
  "upper-roman": "I",
};

/** @type {(element: Element) => string | undefined} */
function typeOf(element) {
  const style = /list-style(?:-type)?:\s*([\w-]+)/.exec(cssOf(element))?.[1];
  if (style) return TYPES[style] ?? "1";
  return element.getAttribute("type") ?? undefined;
}

/** @type {(number: number, type: string) => string} */
function labelOf(number, type) {
  let label;
  if (type.toLowerCase() === "a") label = LETTERS[number - 1];
  const fitsRoman = number > 0 && number < 40;
  if (type.toLowerCase() === "i" && fitsRoman) label = "x".repeat(Math.floor(number / 10)) + ROMAN_ONES[number % 10];
  if (!label) return String(number);
  return type === type.toLowerCase() ? label : label.toUpperCase();
}

/** @type {(item: HTMLLIElement, list: HTMLOListElement) => number} */
function numberOf(item, list) {
  let number = list.start - 1;
  for (const sibling of list.children) {
    if (!(sibling instanceof HTMLLIElement)) continue;
    number = sibling.hasAttribute("value") ? sibling.value : number + 1;
    if (sibling === item) break;
  }
  return number;
}

/**
 * HTML cannot say that a bracket follows the label, but the clipboard's plain text can.
 * @type {(item: HTMLLIElement, plain: string) => string}
 */
export function markerOf(item, plain) {
  const list = item.parentElement;
  if (!(list instanceof HTMLOListElement)) return "-";
  const label = labelOf(numberOf(item, list), typeOf(item) ?? typeOf(list) ?? "1");
  const inPlain = new RegExp(`^[ \\t]*(\\(?${label}\\))\\s`, "m").exec(plain)?.[1];
  return inPlain ?? `${label}.`;
}
