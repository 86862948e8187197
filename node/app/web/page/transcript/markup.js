// Draws the markup that the program has found in a text, and finds mentions.

import { h } from "../dom.js";

/** @import { Block, Span, SpanStyle } from "../types.js" */

/** @type {Record<Exclude<SpanStyle, "link">, keyof HTMLElementTagNameMap>} */
const TAGS = { strike: "del", bold: "strong", italic: "em", code: "code" };

/** @type {(span: Span) => Node | string} */
const renderSpan = ({ text, styles }) =>
  styles.reduceRight(
    (/** @type {Node | string} */ inner, style) =>
      style === "link"
        ? h("a", { href: text, target: "_blank", rel: "noopener noreferrer", dir: "ltr" }, inner)
        : h(TAGS[style], { dir: style === "code" && "ltr" }, inner),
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
const renderCode = ({ label, spans }) =>
  h("pre", { dir: "ltr" }, !!label && h("small", {}, `${label}\n`), ...spans.map(renderSpan));

/** @type {(blocks: Block[], last: Block | undefined) => (Node | string)[]} */
const renderBlocks = (blocks, last) =>
  runs(blocks, "kind").flatMap((run) => {
    const [{ kind, spans }] = run;
    if (kind === "code") return run.map(renderCode);
    // The break makes an empty line visible, and adds nothing to another.
    if (kind === "text") return [...spans.map(renderSpan), run[0] === last ? "" : "\n"];
    // Safari takes a list without markers of its own for none, unless it has this role.
    return [h(kind === "number" ? "ol" : "ul", { role: "list" }, ...run.map(renderItem))];
  });

/** @type {(text: string, blocks: Block[] | null | undefined) => (Node | string)[]} */
export function markup(text, blocks) {
  if (!blocks) return [text];
  return runs(blocks, "quoted").flatMap((run) => {
    const nodes = renderBlocks(run, blocks.at(-1));
    return run[0].quoted ? [h("blockquote", {}, ...nodes)] : nodes;
  });
}

/** A letter or digit of a script that puts spaces between words. */
const LETTER = String.raw`(?![\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}\p{sc=Thai}])[\p{L}\p{M}\p{N}_]`;
/** Roughly a link. A name in one is no mention. */
const LINK = /https?:\/\/(?:[!-~]|[\p{L}\p{M}\p{N}])+/giu;

/**
 * Returns the name by which others call somebody: hardly anybody types a guest's mark.
 * @type {(nick: string) => string}
 */
export const calledName = (nick) => nick.replace(/(.) \(guest\)$/u, "$1");

/** @type {(text: string, nick: string | null | undefined) => boolean} */
export function mentions(text, nick) {
  const name = calledName(nick ?? "");
  if (!name || !text.toLowerCase().includes(name.toLowerCase())) return false;
  const escaped = name.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
  return new RegExp(`(?:^|(?!${LETTER})[^])${escaped}(?!${LETTER})`, "iu").test(text.replace(LINK, ""));
}
