// Steps of `tests/tests/web/serving.rs`.

import { context, line, page } from "../chromium.js";

export async function advertiseAsGuestInNewTab() {
  const guest = await context.newPage();
  await guest.goto(await page.innerText("dialog pre"));
  for (const [field, text] of [
    ["#name", "<i>Cem"],
    ["#text", "buy this"],
  ]) {
    await guest.fill(field, text);
    await guest.press(field, "Enter");
  }
}

export async function waitUntilAdvertIsGone() {
  await line("buy this").waitFor({ state: "detached" });
}

export async function setForeignCookie() {
  await page.evaluate(() => (document.cookie = "user=Jürgen"));
}

export async function markPageAsOld() {
  await page.evaluate(() => {
    window.isOld = true;
  });
}

export async function announceOtherAssets() {
  await page.route("**/session", async (route) => {
    const response = await route.fetch().catch(() => null);
    const headers = { ...response?.headers(), "distchat-assets": "other" };
    if (response?.headers()["distchat-assets"]) await route.fulfill({ response, headers });
    else await route.abort();
  });
}

export async function waitForReload() {
  await page.waitForFunction(() => !window.isOld);
}

export async function installClock() {
  await page.clock.install();
}

export async function isPageOldAfterThreeSeconds() {
  await page.clock.runFor(3000);
  await page.waitForLoadState();
  return page.evaluate(() => window.isOld);
}
