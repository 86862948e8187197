// Reloads the page when the program has been updated.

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

/** Drafts outlive a reload. An invitation and whatever is in a dialog do not, and an edit or a reply is not interrupted. */
function wouldLoseInput() {
  const fields = /** @type {NodeListOf<HTMLInputElement>} */ (
    document.querySelectorAll("#text, #thread-text, input:focus")
  );
  const isBusy =
    document.querySelector("dialog[open], #recorder, [data-unsaved]") ||
    document.querySelector(".context:not([hidden])") ||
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
