// Wording that several parts of the page share.

export const COPIES_STAY =
  "A copy stays on each member’s computer, and old versions of DistributedChat still show it, so change any password in it.";

/** The choices for disappearing messages. */
export const LIFETIMES = {
  "": "Off",
  "1h": "After an hour",
  "1d": "After a day",
  "7d": "After a week",
  "30d": "After 30 days",
};

/**
 * The titles of teams' rooms. The list of teams keeps them current.
 * @type {Map<string, string>}
 */
export const roomTitles = new Map();

/**
 * Shows `dm/ann` as `@ann`, and a title after its team's name. A bare name could be taken for a public room.
 * @type {(room: string) => string}
 */
export function roomLabel(room) {
  const title = roomTitles.get(room);
  return title ? room.slice(0, room.indexOf("/") + 1) + title : room.replace(/^dm\//, "@");
}

/**
 * An answer may end in the command that a terminal's user types for it.
 * @type {(answer: string) => string}
 */
export const withoutCommand = (answer) => answer.replace(/ \(\/[^()]*\)$/, "");

/**
 * Returns the first digits of a key, by which users tell people of the same name apart.
 * @type {(key: string) => string}
 */
export const shortKey = (key) => key.slice(0, 8);

/** @type {(text: string) => string} */
export const capitalized = (text) => text.replace(/^./, (first) => first.toUpperCase());

/**
 * Keeps a name's direction from reordering the text around it.
 * @type {(name: string) => string}
 */
export const isolated = (name) => `\u2068${name}\u2069`;
