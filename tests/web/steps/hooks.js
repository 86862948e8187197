// Steps of `tests/tests/hooks/mod.rs`.

import { page } from "../chromium.js";

export async function urlOfWebhook() {
  return page.locator("dialog .card input").inputValue();
}
