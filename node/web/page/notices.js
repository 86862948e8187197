// Rewords the program's texts, which are written for all front ends, for somebody who types no commands.

import { teams } from "./teams/list.js";
import { literal } from "./transcript/address.js";
import { fullLabel, privateRooms, roomLabel, roomTitle, titleWithPrefix, withTitles } from "./words.js";

/** With one of these, a text begins to quote a user. */
const QUOTATION = /["“<]/;
/** What follows the prefix of a room's name, without the punctuation of its sentence. */
const LABEL = String.raw`[^\s,;:()]*[^\s,;:().?!…]`;
/** The key after a conversation's name. The name has digits of its own where it needs them. */
const CONTACT_KEY = /(\bdm\/\S+) \([0-9a-f]{8}\)/g;

/** The advice at the end of an error about a room that is not open. */
const JOIN_ADVICE = /; \/join \S+ opens (one|it)$/;

/** @type {Map<string, string>} The controls for the commands that texts suggest. */
const CONTROLS = new Map([
  ["/accept", "Join or create a room"],
  ["/invite", "Invite somebody"],
  ["/invite WHO", "Add people"],
  ["/join ROOM", "Browse all rooms"],
  ["/msg", "Write to people"],
]);

/**
 * A command that has no control stays, so that the user still has a way on.
 * @type {(command: string) => string}
 */
function controlFor(command) {
  const control = /^\/verify \S+$/.test(command) ? "Verify…" : CONTROLS.get(command);
  return control ? `“${control}”` : `\`${command}\``;
}

/** @type {(text: string, labelOf: (room: string) => string) => string} */
function withLabels(text, labelOf) {
  const titled = new Map([...privateRooms.keys()].map((room) => [titleWithPrefix(room), room]));
  // The name of an open room must not be taken for a private room's title.
  for (const room of teams.flatMap((team) => team.rooms)) titled.delete(room);
  const titles = [...titled.keys()].sort((a, b) => b.length - a.length);
  const prefixes = ["p", "dm", ...teams.map((team) => team.name)].map(literal).join("|");
  const choices = [...titles.map((title) => `${literal(title)}(?!${LABEL})`), `(?:${prefixes})/${LABEL}`];
  const names = new RegExp(`(/[a-z]+ |^|[ (])(${choices.join("|")})`, "g");
  return text.replace(names, (whole, /** @type {string} */ before, /** @type {string} */ name) => {
    const isArgument = before.startsWith("/");
    if (isArgument) return whole;
    if (name.startsWith("dm/")) return before + roomTitle(name);
    return before + labelOf(titled.get(name) ?? name);
  });
}

/**
 * Calls rooms as `labelOf` does, and names controls in place of commands. From the first quotation on, nothing changes.
 * @type {(text: string, labelOf: (room: string) => string) => string}
 */
export function reworded(text, labelOf) {
  const whole = withTitles(text);
  const [ownWords = ""] = whole.split(QUOTATION);
  const withPlainAdvice = ownWords.replace(JOIN_ADVICE, "; choose or join $1 first");
  const parts = withPlainAdvice.split(/`([^`]*)`/);
  // Every second part stood between backticks.
  const plain = parts.map((part, at) => (at % 2 ? controlFor(part) : withLabels(part, labelOf)));
  return plain.join("") + whole.slice(ownWords.length);
}

/** @type {(text: string) => string} */
export function plainWords(text) {
  const isAboutKeys = /\bkeys?\b/.test(text);
  const [ownWords = ""] = text.split(QUOTATION);
  const withoutKeys = ownWords.replace(CONTACT_KEY, "$1") + text.slice(ownWords.length);
  return reworded(isAboutKeys ? text : withoutKeys, roomLabel);
}

/**
 * For a question or an error. It may compare rooms that the user does not have yet, so each says who can read it.
 * @type {(text: string) => string}
 */
export const exactWords = (text) => reworded(text, fullLabel);
