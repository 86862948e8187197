// Whether a text addresses a guest, for whom the node judges no lines. This is the rule of the node's `model/text/address.rs`.

const UNSPACED = String.raw`[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}\p{sc=Thai}]`;
/** A letter or digit of a script that puts spaces between words. */
export const LETTER = String.raw`(?!${UNSPACED})[\p{L}\p{M}\p{N}_]`;
const HAS_UNSPACED = new RegExp(UNSPACED, "u");
const GAP = new RegExp(`(?!${LETTER})[^]`, "u");

/** Roughly a link. */
const LINK = /https?:\/\/(?:[!-~]|[\p{L}\p{M}\p{N}])+/giu;
const BLOCK = /```[^]*?```|^> .*/gmu;
const PAIRS = ["``", '""', "“”", "„“", "«»", "»«", "「」", "『』"].map((pair) => `${pair[0]}[^${pair}\n]+${pair[1]}`);
const QUOTATION = new RegExp(`(^|${GAP.source})(?:${PAIRS.join("|")}|['‘][^'‘’ \n]*['’])(?!${LETTER})`, "gu");

const EVERYDAY_WORD = /^(will|may|can|mark|bill|hope|grant|chase|drew|sue|pat|rob|art|max|min|an|do|he|so|me|you)$/i;
const GREETING = /^(hi|hey|hello|morning|welcome|bye|thanks|thx|ty|cheers|congrats|dear|ping|cc)$/i;
const INTERJECTION = /^(ok|okay|yes|yeah|yep|no|nope|oh|ah|well|so|sorry|lol|you|and)$/i;
const REQUEST = /^(please|can|could|would|are|did|what|where|when|why|how)$/i;
/** How many characters are looked at on each side of a name. */
const CONTEXT = 32;

/** @type {(text: string) => string} */
export const literal = (text) => text.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");

/** @type {(text: string) => string} */
const firstWord = (text) => text.split(GAP)[0] ?? "";

/** @type {(text: string) => string} */
const lastWord = (text) => text.split(GAP).at(-1) ?? "";

/** @type {(before: string, name: string, after: string) => boolean} */
function isAddress(before, name, after) {
  const isWithinWord = (lastWord(before) && firstWord(name)) || (lastWord(name) && firstWord(after));
  if (isWithinWord) return false;
  if (before.endsWith("@")) return !lastWord(before.slice(0, -1));
  if (HAS_UNSPACED.test(before.slice(-1) + name + after.slice(0, 1))) return true;
  if (/^['’@]/.test(after) && firstWord(after.slice(1))) return false;

  const rest = after.replace(/^[ *]+/, "");
  const wordBefore = lastWord(before.replace(/[ *]+$/, ""));
  const wordAfter = firstWord(rest);
  if (rest.startsWith(":") || GREETING.test(wordBefore)) return true;
  if (!EVERYDAY_WORD.test(name)) return !wordBefore || !wordAfter || INTERJECTION.test(wordBefore);
  if (!wordBefore) return !wordAfter || REQUEST.test(wordAfter);
  return /^\p{Lu}/u.test(name) && (!wordAfter || INTERJECTION.test(wordBefore));
}

/** @type {(text: string, name: string) => boolean} */
export function addresses(text, name) {
  if (!name || !text.toLowerCase().includes(name.toLowerCase())) return false;
  const said = text.replace(BLOCK, "…").replace(QUOTATION, "$1…").replace(LINK, "…");
  return [...said.matchAll(new RegExp(literal(name), "giu"))].some((match) => {
    const [typed] = match;
    const end = match.index + typed.length;
    const before = said.slice(0, match.index).slice(-CONTEXT);
    return isAddress(before, typed, said.slice(end, end + CONTEXT));
  });
}
