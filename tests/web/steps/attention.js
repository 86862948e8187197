// What the steps of `tests/tests/web/attention/` share.

import { page, violations } from "../chromium.js";

export const at = (selector, hasText) => page.locator(selector, { hasText }).first();
export const see = (selector, text) => at(selector, text).waitFor();
export const gone = (selector, text) => at(selector, text).waitFor({ state: "hidden" });

export async function enter(room) {
  await at("#rooms li .entry", room).click();
  await see("#room-name", room);
}

/** Fails on any finding of axe-core in either theme, and on any element that a user's text has made. */
export async function audit() {
  // This call only loads axe-core into the page.
  await violations();
  for (const theme of ["dark", "light"]) {
    await page.evaluate((theme) => {
      document.documentElement.dataset.theme = theme;
    }, theme);
    const report = await page.evaluate(() => window.axe.run());
    const [found] = report.violations;
    if (found) throw new Error(`${found.id}: ${found.nodes[0].html} ${found.nodes[0].failureSummary}`);
  }
  if (await page.locator("img[src=x], b").count()) throw new Error("a text has become markup");
}
