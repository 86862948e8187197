// Steps of `tests/tests/web/state.rs`.

import { context, line, page } from "../chromium.js";

const kitchen = page.locator("#rooms .entry", { hasText: "kitchen" });
const waitForRoom = (tab, room) => tab.locator("#room-name").getByText(room).waitFor();

export async function waitForMentionInKitchen() {
  await kitchen
    .locator(".count.mention")
    .getByText(/^1 for you, [23] unread/)
    .waitFor();
}

export async function enterKitchen() {
  await kitchen.click();
}

export async function waitForTwoMutedLines() {
  await page.locator(".muted").nth(1).waitFor();
}

export async function waitForKitchenInList() {
  await kitchen.waitFor();
}

export async function storeAsThePreviewDid(me, first) {
  await page.evaluate(([me, first]) => localStorage.setItem(`${me} read kitchen`, first), [me, first]);
}

export async function storedReadPosition(me) {
  return page.evaluate((key) => localStorage.getItem(key), `${me} read kitchen`);
}

export async function waitForUnreadInKitchen(count) {
  await kitchen.getByText(`${count} unread`).waitFor();
}

export async function waitForNotificationNotFromBob() {
  await page.waitForFunction(() => {
    const newest = window.notifications.at(-1);
    return newest && !newest.title.startsWith("bob");
  });
}

export async function notificationTitles() {
  return page.evaluate(() => window.notifications.map(({ title }) => title));
}

export async function travelToKathmandu() {
  const browser = await context.newCDPSession(page);
  await browser.send("Emulation.setTimezoneOverride", { timezoneId: "Asia/Kathmandu" });
}

export async function waitForMinuteOfHello(minute) {
  await line("hello").locator(".head").getByText(`:${minute}`).waitFor();
}

export async function waitUntilKitchenIsRead() {
  await kitchen.locator(".count").waitFor({ state: "detached" });
}

export async function reloadWhileAnotherTabIsInGeneral(url) {
  const tab = await context.newPage();
  await tab.goto(url);
  await waitForRoom(tab, "kitchen");
  await tab.locator("#rooms").getByText("general").click();
  await waitForRoom(tab, "general");
  await page.reload();
  await waitForRoom(page, "kitchen");
  await tab.close();
}
