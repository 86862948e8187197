// Who says what in a line: its author, or a bot that posts with the author's key.

/** @typedef {import("./types.js").Excerpt | import("./types.js").Quote} Said */

/**
 * Whether this person wrote it. What their bots post is news to them.
 * @type {(line: Said, person: string) => boolean}
 */
export const isBy = ({ author, bot }, person) => author === person && !bot;

/** @type {(line: Said) => string} */
export const senderOf = ({ nick, bot }) => (bot ? `[bot] ${bot.name} via ${nick}` : (nick ?? ""));

/** @type {(line: Said) => string} */
export const textOf = ({ text, bot }) => bot?.text ?? text ?? "";
