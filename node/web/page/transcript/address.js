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

/** Names that are also words: in any case, or only in lower case. */
const EVERYDAY_WORD = /^(will|may|can|hope|an|do|he|so|me|you)$/i;
const LOWER_CASE_WORD = /^(mark|bill|grant|chase|drew|sue|pat|rob|art|max|min)$/;
const ARTICLE_OR_PREPOSITION = /^(the|a|my|your|in|at|of)$/i;
const GREETING = /^(hi|hey|hello|morning|welcome|bye|thanks|thx|ty|cheers|congrats|dear|ping|cc)$/i;
const INTERJECTION = /^(ok|okay|yes|yeah|yep|no|nope|oh|ah|well|so|sorry|lol|you|and)$/i;
const REQUEST = /^(please|can|could|would|are|did|what|where|when|why|how)$/i;
/** "Max retries exceeded", "Min 5 users" or "Mark as read". */
const KNOWN_PHRASE =
  /^((max|min) (\p{N}.*|retries|attempts|size|length|depth|width|height|count|value|connections|memory)|mark as)$/iu;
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
  const isSilencedByHook = before.endsWith("@\u2060");
  if (isWithinWord || isSilencedByHook) return false;
  if (before.endsWith("@")) return !lastWord(before.slice(0, -1));
  if (HAS_UNSPACED.test(before.slice(-1) + name + after.slice(0, 1))) return true;
  if (/^['’@]/.test(after) && firstWord(after.slice(1))) return false;

  const rest = after.replace(/^[ *]+/, "");
  const start = before.replace(/[ *]+$/, "");
  const wordBefore = lastWord(start);
  const wordAfter = firstWord(rest);
  const beginsClause = !wordBefore;
  const endsClause = !wordAfter;
  if (rest.startsWith(":") || (beginsClause && endsClause)) return true;
  const isGreeted = GREETING.test(wordBefore);
  const followsOpener = isGreeted || INTERJECTION.test(wordBefore);
  const precedesRequest = REQUEST.test(wordAfter);
  const hasCapital = /^\p{Lu}/u.test(name);
  const isLowerCaseWord = LOWER_CASE_WORD.test(name);

  const followsLabel = !followsOpener && /.[\p{Lu}\p{N}]/u.test(wordBefore);
  const isFirstWord = (beginsClause || followsLabel) && !endsClause;
  if (isFirstWord && KNOWN_PHRASE.test(`${name} ${wordAfter}`)) return false;

  const mayBeWord = isLowerCaseWord || EVERYDAY_WORD.test(name);
  if (!mayBeWord) {
    const earlier = start.slice(0, start.length - wordBefore.length).replace(/ +$/, "");
    const isAmongFirstTwo = beginsClause || !lastWord(earlier);
    return isAmongFirstTwo || endsClause || followsOpener || precedesRequest;
  }
  if (ARTICLE_OR_PREPOSITION.test(wordBefore)) return false;
  if (endsClause) return hasCapital || isGreeted || isLowerCaseWord;
  const isRequest = precedesRequest && (beginsClause || isGreeted);
  return isRequest || (hasCapital && followsOpener) || (isLowerCaseWord && isGreeted);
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

/**
 * Returns the first word of a longer name. It is empty for an initial, a title, an article, or a word in one of the other names.
 * @type {(name: string, others: string[]) => string}
 */
export function uniqueFirstName(name, others) {
  const first = /^(\p{L}\S+)\s/u.exec(name)?.[1] ?? "";
  const isName = !first.endsWith(".") && !ARTICLE_OR_PREPOSITION.test(first);
  const takenWords = others.flatMap((other) => other.toLowerCase().split(/[\s,.]+/));
  return isName && !takenWords.includes(first.toLowerCase()) ? first : "";
}
