// Whether a dialog or a drawer lies over the messages. What arrives under it is not read.

/** On the way from a drawer or a dialog to another place, the chat may show for this long. */
const GLIMPSE_MS = 500;

const phone = matchMedia("(max-width: 700px)");
const events = new EventTarget();
let glimpseEnd = 0;

export function isCovered() {
  // On a wide screen, a menu is small and dims nothing.
  const dialog = document.querySelector(phone.matches ? "dialog[open]" : "dialog[open]:not(.menu)");
  const drawer = document.querySelector("#app > .open");
  // When the window grows, a drawer becomes a column.
  const hasDrawer = drawer !== null && getComputedStyle(drawer).position === "fixed";
  return dialog !== null || hasDrawer;
}

/** Whether the user has only just made a choice in a cover, and so has not read what was under it. */
export const isGlimpse = () => performance.now() < glimpseEnd;

/** Tells that the user has arrived at the place that they chose. */
export function endGlimpse() {
  glimpseEnd = 0;
}

/** Tells that a cover is about to open. */
export const announceCover = () => void events.dispatchEvent(new Event("cover"));

/** @type {(action: () => void, signal?: AbortSignal) => void} */
export const beforeCover = (action, signal) => events.addEventListener("cover", action, { signal });

function noteChoice() {
  if (isCovered()) glimpseEnd = performance.now() + GLIMPSE_MS;
}

// These run before the listeners that close the cover.
for (const type of ["click", "keydown"]) window.addEventListener(type, noteChoice, { capture: true });
