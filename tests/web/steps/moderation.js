// Steps of `tests/tests/web/moderation.rs`.

import { page } from "../chromium.js";

export async function confirmSignOut() {
  await page.locator("dialog").getByRole("button", { name: "Sign out" }).click();
}

export async function waitUntilSpamIsGone() {
  await page.getByText("spam").first().waitFor({ state: "detached" });
}
