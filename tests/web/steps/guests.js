// Steps of `tests/tests/web/guests.rs`.

import { click, context, page } from "../chromium.js";

export async function isSecure() {
  return page.evaluate(() => isSecureContext);
}

export async function waitForBothPictures() {
  await page.waitForFunction(
    () => [...document.querySelectorAll(".picture img")].filter((image) => image.naturalWidth).length === 2,
  );
}

export async function waitForGuestOnline() {
  await page
    .getByRole("dialog")
    .getByText(/online$/)
    .waitFor();
}

export async function renewCode() {
  const old = await page.innerText("dialog pre");
  await click("Make a new code");
  await page.getByText(old).waitFor({ state: "detached" });
}

export async function openSecondTab() {
  const tab = await context.newPage();
  await tab.goto(page.url());
  await tab.waitForSelector("#text");
  await page.bringToFront();
}

export async function waitUntilSecondTabIsSignedOut() {
  await context.pages()[1].waitForSelector("#login");
}

export async function waitForHeading(name) {
  await page.getByRole("heading", { name }).waitFor();
}
