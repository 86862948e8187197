// Links, code and mentions in a text.

import { h } from "../dom.js";

/** A code block, code within a line, or a link. Only http and https become links. */
const PARTS = /```(?:[\w+-]*\n)?([\s\S]+?)\n?```\n?|`([^`\n]+)`|(\bhttps?:\/\/[^\s<>"，。、）」]+)/gu;

/** @type {(url: string) => string} */
function withoutPunctuation(url) {
  const isOpened = url.includes("(");
  let end = url.length;
  while (".,;:!?'*]".includes(url.charAt(end - 1)) || (url[end - 1] === ")" && !isOpened)) end--;
  return url.slice(0, end);
}

/** @type {(text: string) => (Node | string)[]} */
export function markup(text) {
  const nodes = [];
  let at = 0;
  for (const match of text.matchAll(PARTS)) {
    const [whole, block, code, link] = match;
    nodes.push(text.slice(at, match.index));
    const href = link && withoutPunctuation(link);
    if (href) nodes.push(h("a", { href, target: "_blank", rel: "noopener noreferrer", dir: "ltr" }, href));
    else nodes.push(h(block ? "pre" : "code", { dir: "ltr" }, block ?? code));
    at = match.index + (href ?? whole).length;
  }
  return [...nodes, text.slice(at)];
}

/** A letter or digit of a script that puts spaces between words. */
const LETTER = String.raw`(?![\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}\p{sc=Thai}])[\p{L}\p{N}_]`;

/** @type {(text: string, nick: string | null | undefined) => boolean} */
export function mentions(text, nick) {
  if (!nick || !text.toLowerCase().includes(nick.toLowerCase())) return false;
  const escaped = nick.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
  return new RegExp(`(?:^|(?!${LETTER})[^])${escaped}(?!${LETTER})`, "iu").test(text.replace(/https?:\/\/\S+/g, ""));
}
