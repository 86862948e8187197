// Steps of `tests/tests/web/transcript/fold.rs`.

import { line, page } from "../chromium.js";

const threadRows = () => page.locator("#log .thread-row");

/** Where a line below the thread's first place stands in the transcript's frame. */
const place = () => line(/^later 5$/).evaluate((row) => row.offsetTop - row.parentElement.scrollTop);

/** Returns the two lines of text of each thread's row. */
export async function rows() {
  return threadRows().evaluateAll((rows) =>
    rows.map((row) => [...row.querySelectorAll("button > span")].map((part) => part.textContent)),
  );
}

export async function scrollToThread() {
  // After a burst, the page draws its last screen first. The room has 80 texts, and the thread's first line and reply.
  await page.locator("#log .line").nth(81).waitFor();
  await page.locator("#log .line:has(.quote)").evaluate(async (row) => {
    const log = row.parentElement;
    const scrolled = new Promise((resolve) => log.addEventListener("scroll", resolve, { once: true }));
    log.scrollTop = row.offsetTop + 5;
    await scrolled;
  });
  return place();
}

export async function hasKeptPlace(before) {
  return Math.abs((await place()) - before) <= 2;
}

export async function tapRow() {
  await threadRows().getByRole("button").tap();
}
