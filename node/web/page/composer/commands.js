// Slashes in a reply or an edit. The program takes such a text as it is, so the page applies the rules of `slash::read_typed`.

import { errorToast } from "../dom.js";

/** @import { Input } from "../types.js" */

/** A slash and a word, a slash alone, or `/join` without the space before a private name. A path is none of these. */
const COMMAND = /^\/([a-z?]+(\s|$)|\s*$|join(p|dm)\/)/i;
/** These would choose the room's latest message, not the one that the user has in view. */
const CHOOSES_TARGET = /^\/((reply|react|edit|delete|pin|unpin)(\s|$)|(thread|unread)$)/i;
const ACTION = /^\/me\s+(\S.*)$/is;
/** Two slashes stand for one, except in `// comment` and in a text of several lines. */
const DOUBLED = /^\/\/(?!\/*[ \t!])(?!.*\n)/;

/**
 * Returns what must be typed to post this text.
 * @type {(text: string) => string}
 */
export function asTyped(text) {
  const needsEscape = !text.includes("\n") && (COMMAND.test(text) || DOUBLED.test(text));
  return needsEscape ? `/${text}` : text;
}

/** @type {(kind: "reply" | "edit", line: string) => string} */
function whyRefused(kind, line) {
  if (kind === "edit") return "does not work while you edit a message";
  if (CHOOSES_TARGET.test(line)) return "does not work in a reply: use the buttons of the message that you mean";
  return /^\/me(\s|$)/i.test(line) ? "needs a text" : "";
}

/**
 * Returns the post or the command that was typed. Returns null if it is refused, and tells the user why.
 * @type {(kind: "reply" | "edit", to: string, line: string) => Input | null}
 */
export function readTyped(kind, to, line) {
  const isText = !COMMAND.test(line) || (kind === "edit" && line.includes("\n"));
  if (isText) return { post: { do: kind, to, text: line.replace(DOUBLED, "/") } };
  // An action cannot be a reply. This is `slash::action_as_text`.
  const action = kind === "reply" && ACTION.exec(line)?.[1];
  if (action) return { post: { do: kind, to, text: `_${action}_` } };
  const why = whyRefused(kind, line);
  if (why) errorToast(`${line.split(/\s/)[0]} ${why}. To send it as text, start with //.`);
  return why ? null : { line };
}
