// Notifications and the sound. Each author causes only a few, so that a bot does not flood the user, and hides nobody else.

import { settings, sleep } from "../dom.js";

/**
 * `key` identifies the message. A notice takes the place of the previous one of its `group`.
 * @typedef {object} Notice
 * @property {string} author
 * @property {string} key
 * @property {string} group
 * @property {string} title
 * @property {string} body
 * @property {() => unknown} open
 * @property {() => Promise<boolean>} isUnread Asked if the notice has had to wait.
 */

/** How many notifications an author causes within how many milliseconds. The terminal has the same limit. */
const BURST = 3;
const WINDOW_MS = 60_000;
/** How often a notice beyond that limit asks for its turn. */
const TURN_MS = 1000;
/** Of how many groups the newest notification is remembered. */
const MAX_GROUPS = 100;
/** Of how many notices a summary asks whether they are unread. */
const MAX_SUMMARISED = 32;
const BODY_LENGTH = 200;
/** Notifications within this time share one sound. */
const SAME_SOUND_MS = 50;
const MAX_SOUND_DELAY_MS = 2000;

/** @type {{group: string, notification: Notification}[]} */
let shown = [];
/** @type {{author: string, at: number}[]} */
let recent = [];
/** @type {Map<string, Notice[]>} The notices of each group that is beyond its limit, newest first. */
const waiting = new Map();
/** @type {AudioContext | undefined} */
let audio;

export const hasSound = () => settings.get("sound") !== "off";

export function switchSound() {
  settings.set("sound", hasSound() ? "off" : "");
  chime();
}

/** Phones take notifications only from a service worker. The page learns that when its first attempt throws. */
let isRefused = false;

/** Browsers withhold notifications on plain HTTP, except on loopback. */
export const canNotify = () => window.Notification?.permission === "granted" && !isRefused;

export const canAskToNotify = () => isSecureContext && window.Notification?.permission === "default";

export function prepareNotifications() {
  // The user has come to look, so whatever comes next is news.
  window.addEventListener("focus", () => {
    recent = [];
    waiting.clear();
  });

  // Safari plays only through a context that has begun at a click or a key.
  let isUnlocked = false;
  const unlock = () => {
    if (!hasSound() || isUnlocked) return;
    audio ??= new AudioContext();
    void audio.resume().then(() => {
      isUnlocked = true;
      suspendSoon();
    });
  };
  for (const type of ["click", "change"]) document.addEventListener(type, unlock, { capture: true });
}

/** A running context keeps the sound card awake. */
function suspendSoon() {
  setTimeout(() => audio?.suspend(), 1000);
}

function chime() {
  if (!hasSound()) return;
  audio ??= new AudioContext();
  const context = audio;
  const asked = performance.now();
  void context.resume().then(() => {
    suspendSoon();
    // The browser holds it back until the user has touched the page, and then it is out of date.
    if (performance.now() - asked > MAX_SOUND_DELAY_MS) return;
    const tone = context.createOscillator();
    const volume = context.createGain();
    const now = context.currentTime;
    tone.frequency.setValueAtTime(660, now).setValueAtTime(880, now + 0.09);
    volume.gain.setValueAtTime(0.12, now).exponentialRampToValueAtTime(0.001, now + 0.4);
    tone.connect(volume).connect(context.destination);
    tone.start();
    tone.stop(now + 0.4);
  });
}

/** @type {(group: string, notification: Notification) => void} */
function replacePrevious(group, notification) {
  const previous = shown.find((entry) => entry.group === group)?.notification;
  if (previous?.tag !== notification.tag) previous?.close();
  const others = shown.filter((entry) => entry.group !== group);
  shown = [...others, { group, notification }].slice(-MAX_GROUPS);
}

/**
 * Returns whether the system has taken the notification. The system has its own sound, and a do-not-disturb mode.
 * @type {(notice: Notice) => boolean}
 */
function showNotification({ title, body, key, group, open }) {
  if (!canNotify()) return false;
  try {
    // A tag that is still in the notification centre gets no banner and no sound, so each message has its own.
    // `renotify` works only in Chromium, and would alert once for each tab.
    const options = { body: body.slice(0, BODY_LENGTH), tag: key, silent: hasSound() ? null : true };
    const notification = new Notification(title, options);
    notification.onclick = () => {
      window.focus();
      return open();
    };
    replacePrevious(group, notification);
  } catch {
    isRefused = true;
  }
  return !isRefused;
}

/** @param {Notice} notice */
function isBeyondLimit(notice) {
  const now = performance.now();
  const ofAuthor = recent.filter(({ author, at }) => author === notice.author && now - at < WINDOW_MS);
  return ofAuthor.length >= BURST;
}

/** @param {Notice[]} notices */
async function isAnyUnread(notices) {
  for (const notice of notices) {
    const isUnread = await notice.isUnread().catch(() => true);
    if (isUnread) return true;
  }
  return false;
}

/**
 * Waits until the author may notify again. A later notice of the group takes the place of this one, and stands for both.
 * @param {Notice} notice
 */
async function notifyLater(notice) {
  const { group } = notice;
  const title = waiting.has(group) ? `${notice.title} (several messages)` : notice.title;
  const summarised = [notice, ...(waiting.get(group) ?? [])].slice(0, MAX_SUMMARISED);
  waiting.set(group, summarised);
  const isNewest = () => waiting.get(group) === summarised;
  while (isNewest()) {
    await sleep(TURN_MS);
    if (isBeyondLimit(notice)) continue;
    const isUnread = await isAnyUnread(summarised);
    // Another notice may have taken the turn meanwhile.
    if (!isNewest() || isBeyondLimit(notice)) continue;
    waiting.delete(group);
    // The message may have been edited or deleted by now.
    if (isUnread) notifyNow({ ...notice, title, body: "Open the chat to read it." });
  }
}

/** @param {Notice} notice */
export function notify(notice) {
  const hasPlace = waiting.has(notice.group) || waiting.size < MAX_GROUPS;
  if (!isBeyondLimit(notice)) {
    waiting.delete(notice.group);
    notifyNow(notice);
  } else if (hasPlace) {
    void notifyLater(notice);
  } else {
    console.warn("Too many notifications wait, so one is left out.");
  }
}

/** @param {Notice} notice */
function notifyNow(notice) {
  const now = performance.now();
  recent = recent.filter(({ at }) => now - at < WINDOW_MS);
  const hasJustSounded = recent.some(({ at }) => now - at < SAME_SOUND_MS);
  recent.push({ author: notice.author, at: now });
  const wasShown = showNotification(notice);
  if (!wasShown && !hasJustSounded) chime();
}
