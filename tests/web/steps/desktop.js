// Steps of `tests/tests/web/desktop/mod.rs`.

import { context, page } from "../chromium.js";

let storageOfClosedTab;

export async function waitForFailureOfSystemctl() {
  await page.getByText(/not be turned on.*no bus today/).waitFor();
}

export async function countQuitButtons() {
  return page.getByRole("button", { name: "Quit" }).count();
}

export async function focusWindow() {
  await page.evaluate(() => dispatchEvent(new Event("focus")));
}

export async function waitForUpgradeNotice() {
  await page
    .locator("#alerts")
    .getByText(/old version.*Quit/)
    .waitFor();
}

export async function waitUntilDeliveryWarningIsGone() {
  await page.getByText("have reached nobody").waitFor({ state: "hidden" });
}

export async function rememberSessionStorage() {
  storageOfClosedTab = await page.evaluate(() => Object.entries(sessionStorage));
}

export async function closeTabDespiteWarning() {
  await Promise.all([page.waitForEvent("dialog"), page.waitForEvent("close"), page.close({ runBeforeUnload: true })]);
}

export async function findUnsentTextInNewTab(url) {
  const tab = await context.newPage();
  await tab.goto(url);
  await tab.getByText("was not sent. It is a draft in lobby.").waitFor();
  await tab.reload();
}

export async function draftOfNewTab() {
  return context.pages()[0].inputValue("#text");
}

export async function restoreClosedTab() {
  const [tab] = context.pages();
  await tab.fill("#text", "");
  await tab.addInitScript((kept) => kept.forEach((entry) => sessionStorage.setItem(...entry)), storageOfClosedTab);
  await tab.reload();
  await tab.locator(".line", { hasText: "anybody?" }).waitFor();
  await tab.locator("#pending p").first().waitFor({ state: "detached" });
}

export async function sendLinesWithCommand() {
  const [tab] = context.pages();
  await tab.fill("#text", "back soon\n/msg bob a secret");
  await tab.press("#text", "Enter");
  await tab.getByText("All these lines would be posted").waitFor();
}

export async function toggleStartAtLogin() {
  await page.getByRole("switch", { name: "Start at login" }).click();
}

export async function waitForSwitch(checked) {
  await page.getByRole("switch", { checked }).waitFor();
}
