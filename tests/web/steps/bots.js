// Steps of `tests/tests/bots/shown.rs`.

import { page, say } from "../chromium.js";

const see = (where, hasText) => page.locator(where, { hasText }).waitFor();

export async function enterUnreadRoom() {
  await page.locator("#rooms li .entry", { hasText: "1 unread" }).click();
}

export async function seeBotInTranscript() {
  await see(".line:not(.continues) .head", "<b>ci bot via ann");
  await see(".text", /^disk full @ann$/);
  await see(".line:not(.continues) .quote", "[bot] <b>ci via ann: **disk** full");
}

export async function seeBotInSearch() {
  await say("/search full");
  await see(".hit .head", "<b>ci bot via ann");
  await see(".hit mark", /^full$/);
}
