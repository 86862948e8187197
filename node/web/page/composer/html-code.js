// Recognises pasted code, and marks it so that it arrives as it was written.

import { cssOf, textNodesOf } from "./html-document.js";

const MONOSPACE = /mono|courier|consolas|menlo|monaco|\bcode\b|console|terminal/i;
const FENCE_LENGTH = 3;

/** @type {(node: Text) => boolean} */
function isCode(node) {
  if (node.parentElement?.closest("pre")) return true;
  for (let element = node.parentElement; element; element = element.parentElement) {
    const font = /(?:^|[;\s])font(?:-family)?:([^;]*)/i.exec(cssOf(element))?.[1] ?? element.getAttribute("face");
    if (font) return MONOSPACE.test(font);
    if (element.matches("code, tt, kbd, samp")) return true;
  }
  return false;
}

/** @type {(body: HTMLElement) => boolean} */
export function isAllCode(body) {
  const nodes = textNodesOf(body);
  return nodes.length > 0 && nodes.every(isCode);
}

/**
 * Returns the clipboard's plain text as code, or nothing if it is better left as it is.
 * @type {(plain: string, isWithinLine: boolean) => string}
 */
export function asCode(plain, isWithinLine) {
  const code = plain.replace(/^\n+|\s+$/g, "");
  const isOneLine = !code.includes("\n");
  // An invitation, a name or a command of the chat is often shown as code, and must still work.
  const isWordOrCommand = /^\s*([\p{L}\d]\S*|\/[a-z]+( .*)?)$/iu.test(code);
  if (isOneLine && isWordOrCommand) return "";
  if (isOneLine && isWithinLine && !code.includes("`")) return `\`${code.trim()}\``;
  const runs = code.match(/`+/g) ?? [];
  const fence = "`".repeat(Math.max(FENCE_LENGTH, ...runs.map((run) => run.length + 1)));
  return `${fence}\n${code}\n${fence}`;
}
