// Draws the markup that the program has found in a text, and marks mentions.

import { h } from "../dom.js";
import { linkedKey } from "../links.js";
import { LETTER, literal } from "./address.js";

/** @import { Block, Mention, Span, SpanStyle } from "../types.js" */

/** @type {Record<Exclude<SpanStyle, "link">, keyof HTMLElementTagNameMap>} */
const TAGS = { strike: "del", bold: "strong", italic: "em", code: "code" };

/** @type {(text: string, inner: Node | string) => HTMLElement} */
function renderLink(text, inner) {
  const key = linkedKey(text);
  if (key) return h("a", { href: `/#message=${key}` }, "Link to a message");
  const href = /^www\./i.test(text) ? `https://${text}` : text;
  return h("a", { href, target: "_blank", rel: "noopener noreferrer", dir: "ltr" }, inner);
}

/**
 * Returns a text as it is, with the links that the program has found in it.
 * @type {(text: string, links: string[]) => (Node | string)[]}
 */
export function withLinks(text, links) {
  const nodes = [];
  let rest = text;
  for (const link of links) {
    const at = rest.indexOf(link);
    nodes.push(rest.slice(0, at), renderLink(link, link));
    rest = rest.slice(at + link.length);
  }
  return [...nodes, rest].filter(Boolean);
}

/** @type {(span: Span) => Node | string} */
const renderSpan = ({ text, styles }) =>
  styles.reduceRight(
    (/** @type {Node | string} */ inner, style) =>
      style === "link" ? renderLink(text, inner) : h(TAGS[style], { dir: style === "code" && "ltr" }, inner),
    text,
  );

/**
 * Splits blocks into runs of neighbours that agree in a field.
 * @type {(blocks: Block[], field: "kind" | "quoted") => [Block, ...Block[]][]}
 */
function runs(blocks, field) {
  /** @type {[Block, ...Block[]][]} */
  const found = [];
  for (const block of blocks) {
    const last = found.at(-1);
    if (last?.[0][field] === block[field]) last.push(block);
    else found.push([block]);
  }
  return found;
}

/** @type {(block: Block) => HTMLElement} */
const renderItem = ({ label, depth, spans }) =>
  h(
    "li",
    { "data-depth": depth },
    h("span", { class: "marker", "aria-hidden": !label && "true" }, `${label || (depth ? "◦" : "•")} `),
    h("span", {}, ...spans.map(renderSpan)),
  );

/** @type {(block: Block) => HTMLElement} */
function renderCode({ label, spans }) {
  // Wrapped rows would lose their columns, so a table scrolls sideways.
  if (label === "table") return h("pre", { class: "table", dir: "ltr", tabindex: 0 }, ...spans.map(renderSpan));
  return h("pre", { dir: "ltr" }, !!label && h("small", {}, `${label}\n`), ...spans.map(renderSpan));
}

/** @type {(blocks: Block[], last: Block | undefined) => (Node | string)[]} */
const renderBlocks = (blocks, last) =>
  runs(blocks, "kind").flatMap((run) => {
    const [{ kind, spans }] = run;
    if (kind === "code") return run.map(renderCode);
    // The break makes an empty line visible. After a line with text, it takes no space.
    if (kind === "text") return [...spans.map(renderSpan), run[0] === last ? "" : "\n"];
    // Without this role, Safari does not announce a list whose markers are turned off.
    return [h(kind === "number" ? "ol" : "ul", { role: "list" }, ...run.map(renderItem))];
  });

/**
 * Isolates each `@name`, so that the words around it give the text its direction. One that reaches somebody is marked.
 * @type {(parent: Element, names: string[], pattern: RegExp) => void}
 */
function markMentions(parent, names, pattern) {
  for (const node of [...parent.childNodes]) {
    if (node instanceof Element && !node.matches("a, code, pre"))
      markMentions(node, node.matches("blockquote") ? [] : names, pattern);
    if (!(node instanceof Text)) continue;
    // The pattern has two groups, so the parts come in threes: text, the character before a name, the name.
    const parts = node.data.split(pattern);
    node.replaceWith(
      ...parts.map((part, at) => (at % 3 === 2 ? h("bdi", { class: names.includes(part) && "at" }, part) : part)),
    );
  }
}

/** @type {(text: string, blocks: Block[] | null | undefined, mentioned?: Mention[]) => (Node | string)[]} */
export function markup(text, blocks, mentioned = []) {
  const nodes = blocks ? renderQuotes(blocks) : [text];
  if (!text.includes("@")) return nodes;
  const names = mentioned.map((mention) => mention.text).sort((a, b) => b.length - a.length);
  const choices = [...names.map(literal), `@(?:${LETTER})+`].join("|");
  const parent = h("div", {}, ...nodes);
  markMentions(parent, names, new RegExp(`(^|(?!${LETTER})[^])(${choices})(?!${LETTER})`, "u"));
  return [...parent.childNodes];
}

/** @type {(blocks: Block[]) => (Node | string)[]} */
function renderQuotes(blocks) {
  return runs(blocks, "quoted").flatMap((run) => {
    const nodes = renderBlocks(run, blocks.at(-1));
    return run[0].quoted ? [h("blockquote", {}, ...nodes)] : nodes;
  });
}

/**
 * Returns the name by which others call somebody: hardly anybody types a guest's mark.
 * @type {(nick: string) => string}
 */
export const calledName = (nick) => nick.replace(/(.) \(guest\)$/u, "$1");
