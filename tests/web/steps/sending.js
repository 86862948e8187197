// Steps of `tests/tests/web/transcript/paste.rs` and `sending.rs`.

import { context, line, page } from "../chromium.js";
import { act } from "./common.js";
import { paste } from "./react.js";

/** The page works on a paste in the tasks that follow it. */
async function settledDraft() {
  await page.evaluate(async () => {
    for (let task = 0; task < 5; task++) await new Promise((resolve) => setTimeout(resolve));
  });
  return page.inputValue("#text");
}

export async function pasted(plain, html) {
  await paste("#text", plain, html);
  return settledDraft();
}

export async function copiedFromChat(text) {
  await page.fill("#text", "");
  await page.locator("#text").blur();
  await line(text).locator(".text").selectText();
  await page.keyboard.press("Control+c");
  await page.press("#text", "Control+v");
  return (await settledDraft()).trim();
}

/** Drops a file or a folder from the disk, as a file manager does. */
export async function dropPath(selector, path) {
  const box = await page.locator(selector).boundingBox();
  const place = { x: box.x + box.width / 2, y: box.y + box.height / 2 };
  const data = { items: [], files: [path], dragOperationsMask: 1 };
  const session = await context.newCDPSession(page);
  for (const type of ["dragEnter", "dragOver", "drop"])
    await session.send("Input.dispatchDragEvent", { type, ...place, data });
}

export async function pasteScreenshot(selector) {
  await page.locator(selector).evaluate((input) => {
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File(["pixels"], "screenshot.bin"));
    input.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
  });
}

/** Whether an element is on the screen, and no scrolling part hides it. */
export async function isInView(selector) {
  return page.locator(selector).evaluate((element) => {
    const { left, bottom } = element.getBoundingClientRect();
    return element.contains(document.elementFromPoint(left + 20, bottom - 4));
  });
}

/** Returns how much of each name in a group's entry is seen, in pixels. */
export async function nameWidths(selector) {
  return page.locator(`${selector} .name`).evaluateAll((names) => names.map((name) => name.clientWidth));
}

export async function copiedByMenu(text) {
  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await act(page.locator("#log .line", { hasText: text }), "Copy text");
  await page.getByText("The text is copied.").waitFor();
  return page.evaluate(() => navigator.clipboard.readText());
}
