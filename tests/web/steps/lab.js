// The steps of `tests/tests/lab.rs`.

import { click, page } from "../chromium.js";

const MAX_TABS = 80;

/** @type {(selector: string) => Promise<string[]>} */
const textsOf = (selector) => page.locator(selector).allTextContents();

export const findings = () => textsOf("#checker b");
export const shownRun = () => textsOf("#transcripts, #events, #time");
export const playback = () => textsOf("#play, #time");

export async function share() {
  await click("Share or open");
  return page.inputValue("#link");
}

/** @param {string} link */
export async function openLink(link) {
  await click("Share or open");
  await page.fill("#link", link);
  await click("Open");
}

/** @param {string} id */
export async function chooseLesson(id) {
  await page.selectOption("#lessons", id);
}

export async function doubleClickRemove() {
  await page.locator("#events [aria-label^=Remove]").first().dblclick({ delay: 150 });
}

export async function goBack() {
  await page.goBack();
}

/** Moves the focus to an element with Tab alone, and presses a key. @param {string} selector */
export async function tabAndPress(selector, key = "Enter") {
  const target = page.locator(selector).first();
  for (let tabs = 0; tabs <= MAX_TABS; tabs++) {
    const tabKey = await target.evaluate((element) => {
      if (element === document.activeElement) return null;
      const position = element.compareDocumentPosition(document.activeElement);
      return position & element.DOCUMENT_POSITION_PRECEDING ? "Tab" : "Shift+Tab";
    });
    if (!tabKey) return page.keyboard.press(key);
    await page.keyboard.press(tabKey);
  }
  throw new Error(`Tab does not reach ${selector}`);
}

/** Returns the `drop` actions of the run in the address bar. */
export function drops() {
  const script = new URLSearchParams(page.url().split("#")[1]).get("run") ?? "";
  return script.split("\n").filter((action) => action.includes(" drop "));
}

/**
 * Resizes the window, and returns the elements that are not wholly in it.
 * @param {string} selector @param {number} width @param {number} height
 */
export async function offScreen(selector, width, height) {
  await page.setViewportSize({ width, height });
  return page.locator(selector).evaluateAll((elements) => {
    const outside = elements.filter((element) => {
      const { left, top, right, bottom } = element.getBoundingClientRect();
      return left < 0 || top < 0 || right > window.innerWidth || bottom > window.innerHeight;
    });
    return outside.map((element) => element.id || element.textContent);
  });
}
