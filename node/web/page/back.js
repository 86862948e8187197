// Back closes what lies over the chat, as in a phone's own apps.
//
// The page adds one entry to the history for that, and leaves it there when the overlay closes in another way: going back by
// script would race with whatever the user does next. A view within an overlay has a second entry, because browsers skip one
// that is added in answer to Back.

/** @type {Set<() => boolean>} */
const closers = new Set();
let isAtInnerEntry = history.state === "inner";

/**
 * Registers an overlay. `close` returns whether it was open.
 * @type {(close: () => boolean) => void}
 */
export const closeOnBack = (close) => void closers.add(close);

/** Tells that an overlay has opened. */
export function catchBack() {
  if (history.state !== "overlay" && !isAtInnerEntry) history.pushState("overlay", "");
}

/** Tells that a view has opened from which Back returns to its overlay. */
export function catchInnerBack() {
  catchBack();
  if (!isAtInnerEntry) history.pushState("inner", "");
  isAtInnerEntry = true;
}

window.addEventListener("popstate", ({ state }) => {
  const wasAtInnerEntry = isAtInnerEntry;
  isAtInnerEntry = state === "inner";
  const isForwards = isAtInnerEntry || (state === "overlay" && !wasAtInnerEntry);
  // A link to a message is a step forwards.
  if (isForwards || location.hash) return;
  let hasClosedAny = false;
  for (const close of closers) {
    const wasOpen = close();
    if (wasOpen) hasClosedAny = true;
  }
  // The entry was left over, so the user wants to leave.
  if (!hasClosedAny) history.back();
});
