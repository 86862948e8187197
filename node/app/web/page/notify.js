// Notifications. Each author causes only a few, so that a bot does not flood the user, and hides nobody else.

/** @import { Line } from "./types.js" */

/** How many notifications an author causes within how many milliseconds. The terminal has the same limit. */
const BURST = 3;
const WINDOW_MS = 60_000;

/** @type {{author: string, at: number}[]} */
let recent = [];
// The user has come to look, so whatever comes next is news.
window.addEventListener("focus", () => (recent = []));

/**
 * Tells of the newest of each author's lines.
 * @type {(room: string, lines: Line[], open: (key: string) => void) => void}
 */
export function notify(room, lines, open) {
  // Browsers withhold notifications on plain HTTP, except on loopback.
  if (window.Notification?.permission !== "granted") return;
  const now = performance.now();
  recent = recent.filter(({ at }) => now - at < WINDOW_MS);
  for (const [author, { nick, text, key }] of new Map(lines.map((line) => [line.author, line]))) {
    if (recent.filter((each) => each.author === author).length >= BURST) continue;
    recent.push({ author, at: now });
    const notification = new Notification(`${nick} in ${room}`, { body: text.slice(0, 200), tag: `${room} ${author}` });
    notification.onclick = () => (window.focus(), open(key));
  }
}
