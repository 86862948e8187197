// Steps of `tests/tests/private/direct/reinstall.rs`.

import { page } from "../chromium.js";
import { waitEntered } from "./common.js";

export async function confirmNewKey() {
  await page.getByRole("button", { name: "Use the new key", exact: true }).click();
}

export async function declineBoardAndAcceptTeam() {
  const card = (label) => page.locator("#inbox .card", { hasText: label });
  await card("party").waitFor();
  await card("board").getByText("Decline").click();
  await card("board").waitFor({ state: "detached" });
  await card("team").getByText("Accept").click();
  await waitEntered("p/team", "team");
  await card("party").waitFor();
}
