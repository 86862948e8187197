// Notifications and the sound. Each author causes only a few, so that a bot does not flood the user, and hides nobody else.

import { byId, settings } from "./dom.js";

/** @import { Line } from "./types.js" */

/** How many notifications an author causes within how many milliseconds. The terminal has the same limit. */
const BURST = 3;
const WINDOW_MS = 60_000;

/** @type {{author: string, at: number}[]} */
let recent = [];
/** @type {AudioContext | undefined} */
let audio;

const hasSound = () => settings.get("sound") !== "off";

/** Wires up the two controls. */
export function offerNotifications() {
  // The user has come to look, so whatever comes next is news.
  window.addEventListener("focus", () => (recent = []));
  const [ask, sound] = [byId("notify"), byId("sound")];
  ask.hidden = !isSecureContext || window.Notification?.permission !== "default";
  ask.addEventListener("click", async () => (ask.hidden = (await Notification.requestPermission()) !== "default"));
  const label = () => (sound.textContent = hasSound() ? "Turn the sound off" : "Turn the sound on");
  sound.addEventListener("click", () => (settings.set("sound", hasSound() ? "off" : ""), label(), chime()));
  window.addEventListener("storage", label);
  label();
  // Safari plays only through a context that has begun at a click or a key.
  let isUnlocked = false;
  const unlock = () => {
    if (hasSound() && !isUnlocked)
      void (audio ??= new AudioContext()).resume().then(() => ((isUnlocked = true), rest()));
  };
  for (const type of ["click", "change"]) document.addEventListener(type, unlock, { capture: true });
}

/** A running context keeps the sound card awake. */
function rest() {
  setTimeout(() => audio?.suspend(), 1000);
}

function chime() {
  if (!hasSound()) return;
  const context = (audio ??= new AudioContext());
  const asked = performance.now();
  void context.resume().then(() => {
    rest();
    // The browser holds it back until the user has touched the page, and then it is out of date.
    if (performance.now() - asked > 2000) return;
    const [tone, volume, now] = [context.createOscillator(), context.createGain(), context.currentTime];
    tone.frequency.setValueAtTime(660, now).setValueAtTime(880, now + 0.09);
    volume.gain.setValueAtTime(0.12, now).exponentialRampToValueAtTime(0.001, now + 0.4);
    tone.connect(volume).connect(context.destination);
    tone.start();
    tone.stop(now + 0.4);
  });
}

/**
 * Returns whether the system has taken it. That has its own sound, and knows when the user must not be disturbed.
 * @type {(room: string, line: Line, open: (key: string) => void) => boolean}
 */
function showNotification(room, { author, nick, text, key }, open) {
  // Browsers withhold notifications on plain HTTP, except on loopback.
  if (window.Notification?.permission !== "granted") return false;
  try {
    const options = { body: text.slice(0, 200), tag: `${room} ${author}`, silent: !hasSound() || null };
    new Notification(`${nick} in ${room}`, options).onclick = () => (window.focus(), open(key));
    return true;
  } catch {
    // Phones take them only from a service worker.
    return false;
  }
}

/**
 * Tells of the newest of each author's lines.
 * @type {(room: string, lines: Line[], open: (key: string) => void) => void}
 */
export function notify(room, lines, open) {
  const now = performance.now();
  recent = recent.filter(({ at }) => now - at < WINDOW_MS);
  const newest = [...new Map(lines.map((line) => [line.author, line])).values()];
  const due = newest.filter(({ author }) => recent.filter((each) => each.author === author).length < BURST);
  recent.push(...due.map(({ author }) => ({ author, at: now })));
  if (due.map((line) => showNotification(room, line, open)).includes(false)) chime();
}
