// Steps of `tests/tests/web/transcript/react.rs`.

import { line, page } from "../chromium.js";

export async function reactions() {
  return page.locator("#log .reactions button").allTextContents();
}

export async function controlsOf(text) {
  await line(text).hover();
  return page.locator(".toolbar button").evaluateAll((all) => all.map((control) => control.ariaLabel));
}

export async function isPickerSmall() {
  const { width, height } = await page.locator("dialog").boundingBox();
  return width < 360 && height < 400;
}

export async function linksIn(selector) {
  return page.locator(`${selector} a`).allTextContents();
}

/** Puts both forms on the real clipboard, and pastes them into an emptied input. */
export async function paste(selector, plain, html) {
  await page.fill(selector, "x");
  await page.evaluate(
    ([plain, html]) => {
      const copy = (event) => {
        event.clipboardData.setData("text/plain", plain);
        event.clipboardData.setData("text/html", html);
        event.preventDefault();
      };
      document.addEventListener("copy", copy, { once: true });
    },
    [plain, html],
  );
  for (const key of ["Control+a", "Control+c", "Control+v"]) await page.press(selector, key);
}

const requested = [];

export async function watchRequests() {
  page.on("request", (request) => requested.push(request.url()));
}

export async function requestsFor(name) {
  return requested.filter((url) => url.includes(name));
}
