// Reads a pasted document, and leaves only what it has shown.
//
// The HTML is parsed into a document without a window, which runs and fetches nothing. So no browser applies its style sheets.

const UNSEEN = "script, style, title, template, noscript, iframe, object, svg, select, comment, [hidden]";
const SPOKEN = ".sr-only, .visually-hidden, .visuallyhidden, .screen-reader-text";
const CLIPPED = /clip: *rect\( *[01](px)?[, ]+[01](px)?[, ]+[01](px)?[, ]|clip-path: *inset\( *(50|100)%/i;
/** Only rules with these properties matter. */
const READ_PROPERTIES = /display|visibility|clip|mso-hide|font|text-decoration|margin|list-style/i;
/** Each rule costs a walk through the document. */
const MAX_RULES = 200;

/** @type {(element: Element) => string} */
export const cssOf = (element) => element.getAttribute("style") ?? "";

/** @type {(element: Element, property: string) => string | undefined} */
const valueOf = (element, property) => new RegExp(`(?:^|[;\\s])${property}:\\s*(\\w+)`, "i").exec(cssOf(element))?.[1];

/** @type {(element: Element) => boolean} */
function isHidden(element) {
  const hasNoBox = valueOf(element, "display") === "none" || valueOf(element, "mso-hide") === "all";
  return hasNoBox || valueOf(element, "visibility") === "hidden" || element.matches(UNSEEN);
}

/**
 * Returns the selector and the declarations of each rule, except those for other media, such as print.
 * @type {(sheet: string) => [string, string][]}
 */
function rulesOf(sheet) {
  const withoutComments = sheet.replace(/\/\*[^]*?(\*\/|$)|<!--|-->/g, "");
  /** @type {[string, string][]} */
  const rules = [];
  let depth = 0;
  let selector = "";
  let text = "";
  for (const part of withoutComments.split(/([{}])/)) {
    if (part === "{") {
      if (depth === 0) selector = text.trim();
      depth++;
    } else if (part === "}") {
      depth = Math.max(0, depth - 1);
      if (depth === 0 && !selector.startsWith("@")) rules.push([selector, text]);
    } else {
      text = part;
    }
  }
  return rules;
}

/**
 * Adds the rules to the elements' own styles. Of several values for a property, the first there is the one that holds.
 * @param {Document} pasted
 */
function applySheets(pasted) {
  const rules = [...pasted.querySelectorAll("style")].flatMap((sheet) => rulesOf(sheet.textContent ?? ""));
  const relevant = rules.filter(([, declarations]) => READ_PROPERTIES.test(declarations)).slice(0, MAX_RULES);
  for (const [selector, declarations] of relevant.reverse()) {
    if (!CSS.supports(`selector(:is(${selector}))`)) continue;
    for (const element of pasted.body.querySelectorAll(`:is(${selector})`))
      element.setAttribute("style", `${cssOf(element)};${declarations}`);
  }
}

/** @type {(html: string) => HTMLElement} */
export function shownPart(html) {
  const pasted = new DOMParser().parseFromString(html, "text/html");
  applySheets(pasted);
  for (const element of pasted.body.querySelectorAll("*")) if (isHidden(element)) element.remove();
  return pasted.body;
}

/**
 * Removes the texts that only a screen reader tells, and returns whether there were any. The clipboard's plain text has them.
 * @type {(body: HTMLElement) => boolean}
 */
export function removeSpoken(body) {
  const isSpoken = (/** @type {Element} */ element) => element.matches(SPOKEN) || CLIPPED.test(cssOf(element));
  const spoken = [...body.querySelectorAll("*")].filter(isSpoken);
  for (const element of spoken) element.remove();
  return spoken.length > 0;
}

/** @type {(body: HTMLElement) => Text[]} */
export function textNodesOf(body) {
  const nodes = [body, ...body.querySelectorAll("*")].flatMap((element) => [...element.childNodes]);
  return nodes.filter((node) => node instanceof Text).filter((node) => node.data.trim() !== "");
}

/** @type {(text: string) => string} */
const lettersOf = (text) =>
  text
    .normalize("NFKC")
    .toUpperCase()
    .replace(/[^\p{L}\p{N}]/gu, "");

/**
 * Whether the document and the clipboard's plain text have other words. Then something was hidden or shown in a way that only a
 * browser would see.
 * @type {(body: HTMLElement, plain: string) => boolean}
 */
export function differsFrom(body, plain) {
  const plainLetters = lettersOf(plain);
  const hasMore = textNodesOf(body).some((node) => !plainLetters.includes(lettersOf(node.data)));
  // The plain text may have the descriptions of pictures, and addresses.
  const described = [...body.querySelectorAll("img, a")].map(
    (element) => element.getAttribute("alt") ?? element.getAttribute("href"),
  );
  const letters = lettersOf([body.textContent, ...described].join(""));
  // The plain text also has the labels of lists, which are shorter.
  const words = plain.match(/\p{L}{4,}/gu) ?? [];
  return hasMore || words.some((word) => !letters.includes(lettersOf(word)));
}

/**
 * Whether an element has had empty space below it. Editors that show none say so.
 * @type {(element: Element) => boolean}
 */
export function hasGapBelow(element) {
  if (!element.matches("p, h1, h2, h3, h4, h5, h6, blockquote") || element.closest("li")) return false;
  const isListItemOfWord = cssOf(element).includes("mso-list");
  if (isListItemOfWord) return false;
  const [, property, value = ""] = /(?:^|[;\s])(margin|margin-bottom):([^;]*)/.exec(cssOf(element)) ?? [];
  if (!property) return true;
  // The shorthand has the top first, and the bottom third if it differs.
  const [top = "", , bottom = top] = value.trim().split(/\s+/);
  // Word writes `.0001pt` for none.
  return parseFloat(bottom) >= 0.01;
}
