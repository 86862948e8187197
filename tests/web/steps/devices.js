// Steps of `tests/tests/devices/front_ends.rs`.

import { page } from "../chromium.js";

export async function linkCode() {
  return await page.locator("dialog pre").textContent();
}
