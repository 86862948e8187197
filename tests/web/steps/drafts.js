// Steps of `tests/tests/web/drafts.rs`.

import { context, line, page } from "../chromium.js";

export async function waitForQuote() {
  await line("at nono").locator(".quote").waitFor();
}

export async function sendDraftThatAnotherTabShows() {
  await page.fill("#text", "once");
  const tab = await context.newPage();
  await tab.goto(page.url());
  await tab.waitForFunction(() => document.getElementById("text").value === "once");
  await page.press("#text", "Enter");
  await tab.waitForFunction(() => document.getElementById("text").value === "");
}

export async function typeFourLines() {
  await page.type("#text", "one\ntwo\nthree\nfour", { delay: 30 });
}

export async function waitForKitchen() {
  await page
    .locator("#room-name")
    .getByText(/^kitchen$/)
    .waitFor();
}

export async function isScrolledToEnd() {
  return page.evaluate(() => {
    const log = document.getElementById("log");
    return log.scrollHeight - log.scrollTop - log.clientHeight < 8;
  });
}
