// Steps of `tests/tests/messages/pins.rs`.

import { line, page } from "../chromium.js";

export async function waitUntilRotaIsUnpinned() {
  await line("the rota").getByText("Pinned").waitFor({ state: "detached" });
}

export async function waitUntilNothingIsPinned() {
  await page.locator("#log").getByText("Pinned").waitFor({ state: "detached" });
}
