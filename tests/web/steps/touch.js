// Steps of `tests/tests/web/touch.rs`.

import { line, page } from "../chromium.js";

export async function countEffectsOfTaps() {
  const { y } = await line("second").boundingBox();
  const counts = [];
  for (let x = 100; x < 350; x += 30) {
    for (const state of ["visible", "detached"]) {
      await page.touchscreen.tap(x, y + 3);
      await page.locator(".toolbar").waitFor({ state });
      counts.push(await page.locator("dialog[open], #context:visible, .reactions").count());
    }
  }
  return [...new Set(counts)];
}

export async function tapThirdLine() {
  await line("third").tap();
}

export async function tapThumbsUp() {
  await page.getByLabel("Thumbs up").tap();
  await line("third").locator(".reactions").waitFor();
}

export async function tapReactionBesideDrawer() {
  const { x, y } = await page.locator(".reactions button").first().boundingBox();
  await page.touchscreen.tap(x + 10, y + 10);
}

export async function waitUntilPageIsLeft() {
  await page.waitForURL("about:blank");
}

export async function goBack() {
  await page.evaluate(() => history.back());
}
