// Keeps the modules that the page has not loaded yet within reach: caches them, and reloads when the program has others.

import { Remembered, byId, sleep } from "./dom.js";

const OWN_VERSION = /\/assets\/(\w+)\//.exec(import.meta.url)?.[1];
const tab = new Remembered("update", "sessionStorage");

/** @type {(text: string) => boolean} */
function isStored(text) {
  try {
    return Object.values(localStorage).includes(text);
  } catch {
    return false;
  }
}

/** Drafts outlive a reload. An edit, a reply's target, an invitation and whatever is in a dialog do not. */
function wouldLoseInput() {
  const fields = /** @type {NodeListOf<HTMLInputElement>} */ (
    document.querySelectorAll("#text, #thread-text, input:focus")
  );
  const isBusy =
    document.querySelector("dialog[open], #recorder, [data-unsaved]") ||
    !byId("context").hidden ||
    byId("pending").hasChildNodes();
  return isBusy || [...fields].some(({ value }) => value && !isStored(value));
}

/**
 * Reloads once for each version, in the first pause in which nothing is lost.
 * @type {(version: string | null) => Promise<void>}
 */
export async function followVersion(version) {
  if (!version || version === OWN_VERSION) return;
  const change = `${OWN_VERSION} ${version}`;
  const hasTriedBefore = tab.get("from to") === change;
  if (hasTriedBefore) return;
  tab.set("from to", change);
  let isTyping = true;
  document.addEventListener("input", () => (isTyping = true));
  while (isTyping || wouldLoseInput()) {
    isTyping = false;
    await sleep(1000);
  }
  location.reload();
}

/** A browser never repeats an import that has failed, so one tap without a connection would disable a control for good. */
export async function cacheLazyModules() {
  await sleep(2000);
  const names = byId("lazy").getAttribute("content")?.split(" ") ?? [];
  try {
    for (const name of names) {
      const response = await fetch(new URL(name, import.meta.url));
      await response.blob();
    }
  } catch {
    // The next connection tries again.
  }
}
