// Steps of `tests/tests/profile/state.rs`.

import { page } from "../chromium.js";

export async function waitUntilAtticIsLeft() {
  await page.locator("#rooms").getByText("attic").waitFor({ state: "detached" });
}

export async function enterUnreadRust() {
  await page.locator(".entry", { hasText: "rust" }).getByText("1 unread").click();
}
