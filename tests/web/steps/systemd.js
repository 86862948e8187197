// Steps of `tests/tests/install/systemd.rs`.

import { page } from "../chromium.js";

export async function toggleStartAtLogin() {
  await page.getByLabel("Start at login").click();
}

export async function startsAtLogin() {
  return page.getByLabel("Start at login").isChecked();
}
