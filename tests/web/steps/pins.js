// Steps of `tests/tests/pins.rs`.

import { line, page } from "../chromium.js";

export async function unpinRota() {
  await line("the rota").hover();
  await line("the rota").getByRole("button", { name: "Unpin" }).click();
}

export async function waitUntilRotaIsUnpinned() {
  await line("the rota").getByText("Pinned").waitFor({ state: "detached" });
}

export async function waitUntilNothingIsPinned() {
  await page.locator("#log").getByText("Pinned").waitFor({ state: "detached" });
}
