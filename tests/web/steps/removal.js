// Steps of `tests/tests/private/removal/following.rs`.

import { page } from "../chromium.js";

export async function enterTeamRoom() {
  await page.click("#rooms [data-id='p/team']");
}

export async function waitForRefusalOfProfileFile() {
  await page.getByText("is a file of a profile").last().waitFor();
}

export async function pickPlan() {
  await page.setInputFiles("#picker", { name: "plan", mimeType: "text/plain", buffer: Buffer.from("x") });
}
