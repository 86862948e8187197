// Steps of `tests/tests/private/disappearing/front_ends.rs`.

import { context, line, page } from "../chromium.js";
import { unfold } from "./common.js";

export async function keepForSevenDays() {
  await unfold(page.locator("#keep"));
  await page.locator("#keep").selectOption("7d");
}

export async function hoverOverPinnedLine() {
  await line("zqfleeting").getByText("Pinned").hover();
}

export async function openEachListInATab() {
  for (const command of ["/pins", "/inbox", "/thread", "/search zqfleet"]) {
    const tab = await context.newPage();
    await tab.goto(page.url());
    await tab.locator("#log").getByText("zqfleeting").waitFor();
    await tab.fill("#text", command);
    await tab.press("#text", "Enter");
    await tab.locator("#panel").getByText("zqfleeting").waitFor();
  }
}

export async function waitUntilLineHasLeftAllTabs() {
  for (const tab of context.pages()) await tab.waitForFunction(() => !document.body.textContent.includes("zqfleeting"));
  await context.pages()[3].getByText("The first message has disappeared").waitFor();
}
