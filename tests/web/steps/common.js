// Steps that many tests use. Most are methods of `Browser`, and are described in `tests/src/browser.rs`.

import { line, page } from "../chromium.js";

export { click, say, texts as lineTexts, violations } from "../chromium.js";

export async function goto(url) {
  await page.goto(url);
}

export async function reload() {
  await page.reload();
}

/** Makes the next load that of a new tab. */
export async function forgetTab() {
  await page.evaluate(() => sessionStorage.clear());
}

export async function clickContaining(name) {
  await page.getByRole("button", { name }).click();
}

export async function clickOn(selector) {
  await page.click(selector);
}

export async function clickTextIn(selector, text) {
  await page.locator(selector).getByText(text).click();
}

export async function tap(selector) {
  await page.tap(selector);
}

export async function hoverLine(text) {
  await line(text).hover();
}

const IN_TOOLBAR = ["Thumbs up", "React", "Reply", "More actions"];

/** Presses an action of the line with this locator, in its toolbar or its menu. */
export async function act(row, name) {
  const isInMenu = !IN_TOOLBAR.includes(name);
  await row.hover();
  await row.getByRole("button", { name: isInMenu ? "More actions" : name, exact: true }).click();
  if (isInMenu) await page.locator("dialog").getByRole("button", { name, exact: true }).click();
}

export async function actOn(text, name) {
  await act(line(text), name);
}

export async function fill(selector, text) {
  await page.fill(selector, text);
}

/** Opens "More options" if the field is folded away there. */
export async function unfold(field) {
  await field.waitFor({ state: "attached" });
  const summary = page.locator("details:not([open])", { has: field }).getByText("More options");
  if (await summary.count()) await summary.click();
}

export async function fillLabelled(label, text) {
  await unfold(page.getByLabel(label));
  await page.getByLabel(label).fill(text);
}

export async function select(label, option) {
  await unfold(page.getByLabel(label));
  await page.getByLabel(label).selectOption(option);
}

export async function typeText(text) {
  await page.keyboard.type(text);
}

export async function press(key) {
  await page.keyboard.press(key);
}

export async function pressIn(selector, key) {
  await page.press(selector, key);
}

export async function waitLine(text) {
  await line(text).waitFor();
}

export async function waitInLine(text, detail) {
  await line(text).getByText(detail).waitFor();
}

export async function waitText(text) {
  await page.getByText(text).waitFor();
}

export async function waitTextIn(selector, text) {
  await page.locator(selector).getByText(text).waitFor();
}

export async function waitTextDetached(text) {
  await page.getByText(text).waitFor({ state: "detached" });
}

export async function waitContaining(selector, text) {
  await page.locator(selector, { hasText: text }).waitFor();
}

export async function waitButton(name) {
  await page.getByRole("button", { name }).waitFor();
}

export async function waitRoom(name) {
  await page.locator("#room-name").getByText(name, { exact: true }).waitFor();
}

export async function waitEntered(room, label) {
  await page.locator(`#rooms [aria-current][data-id="${room}"]`).waitFor({ state: "attached" });
  await page.locator("#room-name", { hasText: label }).waitFor();
  if (room.startsWith("p/")) await page.locator("#room-name .lock").waitFor();
}

export async function waitDraft(text) {
  await page.waitForFunction((text) => document.getElementById("text").value === text, text);
}

export async function waitVisible(selector) {
  await page.locator(selector).waitFor();
}

export async function waitAny(selector) {
  await page.waitForSelector(selector);
}

export async function waitHidden(selector) {
  await page.locator(selector).waitFor({ state: "hidden" });
}

export async function waitDetached(selector) {
  await page.locator(selector).waitFor({ state: "detached" });
}

export async function waitLabelled(label) {
  await page.getByLabel(label).waitFor();
}

export async function pickFiles(paths) {
  await page.setInputFiles("#picker", paths);
}

export async function setColourScheme(colorScheme) {
  await page.emulateMedia({ colorScheme });
}

export async function count(selector) {
  return page.locator(selector).count();
}

export async function textOf(selector) {
  return page.innerText(selector);
}

export async function textsOf(selector) {
  return page.locator(selector).allTextContents();
}

export async function inputValue(selector) {
  return page.inputValue(selector);
}

export async function isVisible(selector) {
  return page.isVisible(selector);
}

/** Returns all that the page has stored in the browser, as JSON. */
export async function stored() {
  return page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }]));
}

/** Like `stored`, but only what outlives the tab. */
export async function storedLocally() {
  return page.evaluate(() => JSON.stringify({ ...localStorage }));
}

/** Allows notifications, and collects them in `window.notifications`. */
export async function collectNotifications() {
  await page.evaluate(() => {
    window.notifications = [];
    window.Notification = class {
      static permission = "granted";
      isOpen = true;
      constructor(title, { body, tag }) {
        this.title = title;
        this.body = body;
        this.tag = tag;
        // A browser silently replaces an open notification that has the same tag.
        this.hasBanner = !window.notifications.some((other) => other.isOpen && other.tag === tag);
        window.notifications.push(this);
      }
      close() {
        this.isOpen = false;
      }
    };
  });
}

export async function waitForNotifications(count) {
  await page.waitForFunction((count) => window.notifications.length >= count, count);
}

let isCut = false;
let connection;

/** Prepares for `cutConnection`. This takes effect when the page is loaded again. */
export async function interceptConnection() {
  await page.routeWebSocket(/socket/, async (socket) => {
    if (isCut) {
      await socket.close();
    } else {
      connection = socket;
      socket.connectToServer();
    }
  });
}

/** Closes the page's WebSocket, and each new one until `restoreConnection`. */
export async function cutConnection() {
  isCut = true;
  await connection.close();
}

export async function restoreConnection() {
  isCut = false;
}
