// Steps of `tests/tests/teams/page/mod.rs`.

import { click, page } from "../chromium.js";

export async function createInvitation() {
  await click("Create an invitation");
  return page.locator(".invitation:visible").textContent();
}

export async function chooseFirstRecipient() {
  await page.getByLabel("Or send one to").selectOption({ index: 1 });
}

export async function acceptInvitation() {
  await see("#inbox .card", "design-team");
  await page.locator("#inbox .card", { hasText: "wants to talk" }).waitFor({ state: "detached" });
  await page.locator("#inbox .card", { hasText: "the team design-team" }).getByText("Accept").click();
}

export async function see(selector, text) {
  await page.locator(selector).getByText(text).first().waitFor();
}
