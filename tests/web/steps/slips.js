// Steps of `tests/tests/web/mistakes.rs`.

import { page } from "../chromium.js";

export async function sendAnyway() {
  await page.getByText("send it anyway, to p/team").click();
}
