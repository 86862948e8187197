// Steps of `tests/tests/web/photos.rs`.

import { page } from "../chromium.js";

export async function waitUntilChoiceIsGone() {
  await page.getByLabel("GPS position").waitFor({ state: "hidden" });
}

export async function pressEnterInCaption() {
  await page.getByLabel("Caption").press("Enter");
}

export async function waitForChoice() {
  await page.getByLabel("GPS position").waitFor();
}

export async function keepPosition() {
  await page.getByLabel("GPS position").uncheck();
}

export async function waitForWarning(name) {
  await page.getByText(`${name} may have a GPS position that cannot be removed`).waitFor();
}
