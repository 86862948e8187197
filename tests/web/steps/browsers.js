// Steps of `tests/tests/web/browsers.rs`.

import { page } from "../chromium.js";

export async function imitateSafari15() {
  await page.addInitScript(() => {
    delete AbortSignal.timeout;
    delete AbortSignal.any;
    delete Promise.withResolvers;
    delete Object.groupBy;
    delete Array.prototype.toSorted;
    delete HTMLFormElement.prototype.requestSubmit;
    delete window.requestIdleCallback;
  });
  await page.route("**/style.css", async (route) => {
    const response = await route.fetch();
    const sheet = await response.text();
    await route.fulfill({
      contentType: "text/css",
      body: sheet.replace(/light-dark\(|color-mix\(|:dir\(/g, "unknown-$&"),
    });
  });
}

export async function waitForSidebarColour(colour) {
  await page.waitForFunction(
    (colour) => getComputedStyle(document.getElementById("sidebar")).backgroundColor === colour,
    colour,
  );
}
