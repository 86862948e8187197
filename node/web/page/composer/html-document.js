// Reads a pasted document, and leaves only what it has shown.
//
// The HTML is parsed into a document without a window, which runs and fetches nothing. So no browser applies its style sheets.

const UNSEEN = "script, style, title, template, noscript, iframe, object, svg, select, comment, [hidden]";
const HIDING = /(^|[;\s])(display:\s*none|visibility:\s*hidden|mso-hide:\s*all)/i;
/** Only rules with these properties matter. */
const READ_PROPERTIES = /display|visibility|mso-hide|font|text-decoration|margin|list-style/i;
/** Each rule costs a walk through the document. */
const MAX_RULES = 200;

/** @type {(element: Element) => string} */
export const cssOf = (element) => element.getAttribute("style") ?? "";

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
  for (const element of pasted.body.querySelectorAll("*"))
    if (element.matches(UNSEEN) || HIDING.test(cssOf(element))) element.remove();
  return pasted.body;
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
 * Whether the document has words that the clipboard's plain text lacks. They were hidden in some other way.
 * @type {(body: HTMLElement, plain: string) => boolean}
 */
export function saysMoreThan(body, plain) {
  const letters = lettersOf(plain);
  return textNodesOf(body).some((node) => !letters.includes(lettersOf(node.data)));
}

/**
 * Whether an element has had empty space below it. Editors that show none say so.
 * @type {(element: Element) => boolean}
 */
export function hasGapBelow(element) {
  if (!element.matches("p, h1, h2, h3, h4, h5, h6, blockquote") || element.closest("li")) return false;
  const [, property, value = ""] = /(?:^|[;\s])(margin|margin-bottom):([^;]*)/.exec(cssOf(element)) ?? [];
  if (!property) return true;
  // The shorthand has the top first, and the bottom third if it differs.
  const [top = "", , bottom = top] = value.trim().split(/\s+/);
  // Word writes `.0001pt` for none.
  return parseFloat(bottom) >= 0.01;
}
