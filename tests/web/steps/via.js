// Steps of `tests/tests/relay/chats.rs`.

import { page } from "../chromium.js";

export async function waitForPromiseOfDelivery() {
  await page.getByTitle("Will be delivered").waitFor();
}

export async function waitForRelayInNetworkView() {
  await page.locator("dialog p", { hasText: "uses the relay" }).first().waitFor();
  await page.locator(".graph text", { hasText: /direct|relayed/ }).waitFor();
}
