// Steps of `tests/tests/teams/private_rooms/page.rs`.

import { page } from "../chromium.js";

/** Returns the local names of private rooms that a user can see or hear. */
export async function shownDigits() {
  const spoken = await page.locator("body").ariaSnapshot();
  const texts = [
    await page.title(),
    await page.innerText("body"),
    await page.getAttribute("#text", "placeholder"),
    spoken,
  ];
  return texts.join("\n").match(/\S+-[0-9a-f]{6}|dm-group/g) ?? [];
}
