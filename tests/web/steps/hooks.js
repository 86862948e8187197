// Steps of `tests/tests/bots/webhooks/mod.rs`.

import { page } from "../chromium.js";

export async function urlOfWebhook() {
  return page.locator("dialog .card input").inputValue();
}
