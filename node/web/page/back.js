// Back closes what lies over the chat, as in a phone's own apps.
//
// The page adds one entry to the history for that, and leaves it there when the overlay closes in another way: going back by
// script would race with whatever the user does next.

/** @type {Set<() => boolean>} */
const closers = new Set();

/**
 * Registers an overlay. `close` returns whether it was open.
 * @type {(close: () => boolean) => void}
 */
export const closeOnBack = (close) => void closers.add(close);

/** Tells that an overlay has opened. */
export function catchBack() {
  if (history.state !== "overlay") history.pushState("overlay", "");
}

window.addEventListener("popstate", ({ state }) => {
  // A link to a message is a step forwards.
  if (state === "overlay" || location.hash) return;
  let hasClosedAny = false;
  for (const close of closers) {
    const wasOpen = close();
    if (wasOpen) hasClosedAny = true;
  }
  // The entry was left over, so the user wants to leave.
  if (!hasClosedAny) history.back();
});
