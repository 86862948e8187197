// Writes the styles of a pasted document as the chat's markup, or as characters where the chat has none.

/** @typedef {{isStruck: boolean, isBold: boolean, isItalic: boolean, isCode: boolean}} Style */
/** @typedef {{text: string, style: Style}} Run */

/** @type {Style} */
export const PLAIN = { isStruck: false, isBold: false, isItalic: false, isCode: false };
const RAISED = "sup, [style*='vertical-align:super'], [style*='vertical-align: super']";
const LOWERED = "sub, [style*='vertical-align:sub'], [style*='vertical-align: sub']";
const ON_THE_LINE = "0123456789+-−";
const ABOVE_THE_LINE = "⁰¹²³⁴⁵⁶⁷⁸⁹⁺⁻⁻";
const BELOW_THE_LINE = "₀₁₂₃₄₅₆₇₈₉₊₋₋";

/** @type {(element: Element, outer?: Style) => Style} */
export function styleOf(element, outer = PLAIN) {
  const css = element.getAttribute("style") ?? "";
  // Some editors wrap all that is copied in a `b` of normal weight.
  const weight = /(?:^|[;\s])font-weight:\s*(\w+)/.exec(css)?.[1];
  return {
    isStruck: outer.isStruck || element.matches("s, del, strike") || /:[^;:]*line-through/.test(css),
    isBold: weight ? /^(bold|[6-9]00)/.test(weight) : outer.isBold || element.matches("b, strong"),
    isItalic: outer.isItalic || element.matches("i, em") || /(^|[;\s])font-style:\s*italic/.test(css),
    isCode: outer.isCode || element.matches("code"),
  };
}

/** @type {(element: Element) => string} */
export function checkboxOf(element) {
  if (!element.matches("input[type=checkbox], [aria-checked]")) return "";
  return element.matches("[checked], [aria-checked=true]") ? "[x] " : "[ ] ";
}

/**
 * Whether plain text would say something else than this element.
 * @type {(element: Element) => boolean}
 */
export const changesMeaning = (element) =>
  styleOf(element).isStruck || checkboxOf(element) !== "" || element.matches(`${RAISED}, ${LOWERED}`);

/**
 * Returns a node's text, in which an exponent or an index stays apart from its base.
 * @type {(node: Text) => string}
 */
export function shifted({ data, parentElement }) {
  const shift = parentElement?.closest(`${RAISED}, ${LOWERED}`);
  if (!shift) return data;
  const isFootnoteOrOrdinal = /^(\[.*\]|st|nd|rd|th)$/.test(shift.textContent?.trim() ?? "");
  if (isFootnoteOrOrdinal || !/[\p{L}\d+−-]/u.test(data)) return data;
  const isRaised = shift.matches(RAISED);
  const isNumber = /^[\d\s+−-]+$/.test(data);
  if (!isNumber) return data.replace(/\S(.*\S)?/, isRaised ? "^($&)" : "_($&)");
  const signs = isRaised ? ABOVE_THE_LINE : BELOW_THE_LINE;
  return data.replace(/\S/g, (sign) => signs.charAt(ON_THE_LINE.indexOf(sign)));
}

/** @type {(words: string, style: Style, standsAlone: boolean) => string} */
function marked(words, style, standsAlone) {
  // A marker would become a part of the address.
  const endsInAddress = /(https?:\/\/|www\.)\S*$/i.test(words);
  // Within a word, or around mere signs, the chat would show the markers.
  const takesMarkers = standsAlone && !endsInAddress && /[\p{L}\d]/u.test(words);
  let text = words;
  if (takesMarkers && style.isCode && !words.includes("`")) text = `\`${text}\``;
  if (takesMarkers && style.isItalic) text = `_${text}_`;
  if (takesMarkers && style.isBold) text = `*${text}*`;
  if (style.isStruck) text = endsInAddress ? `~~${text} ~~` : `~~${text}~~`;
  return text;
}

/**
 * Joins the runs. Each line of a run gets its own markers, inside of its spaces.
 * @type {(runs: Run[]) => string}
 */
export function withMarkers(runs) {
  const texts = runs.map(({ text, style }, index) =>
    text.replace(/\S(?:.*\S)?/g, (words, /** @type {number} */ at) => {
      const before = text[at - 1] ?? runs[index - 1]?.text.at(-1) ?? " ";
      const after = text[at + words.length] ?? runs[index + 1]?.text[0] ?? " ";
      const standsAlone = /[\s([“]/.test(before) && /[\s.,:;!?)\]”]/.test(after);
      return marked(words, style, standsAlone);
    }),
  );
  return texts.join("");
}
