// Steps of `tests/tests/web/attention/notifications.rs`.

import { page } from "../chromium.js";

/** Makes the page a visible one without the focus, on a touch screen that reports no mouse. */
export async function unfocusOnTouchScreen(userAgent) {
  await page.evaluate((userAgent) => {
    Object.defineProperty(navigator, "userAgent", { value: userAgent, configurable: true });
    Object.defineProperty(navigator, "maxTouchPoints", { value: 5, configurable: true });
    const matchMedia = window.matchMedia.bind(window);
    window.matchMedia = (query) => matchMedia(query === "(hover: none)" ? "all" : query);
    document.hasFocus = () => false;
  }, userAgent);
}

export async function skipMinute() {
  await page.evaluate(() => {
    const now = performance.now.bind(performance);
    performance.now = () => now() + 60_000;
  });
}

/** Gives the page five notices of one author at once. Only the fourth stays unread. */
export async function burstWithNewestRead() {
  await page.evaluate(async () => {
    const main = document.querySelector("script[type=module]").src;
    const { requireModule } = await import(main);
    const { notify } = requireModule("attention/notify.js");
    for (const key of ["1", "2", "3", "4", "5"]) {
      const isUnread = async () => key === "4";
      notify({ author: "cem", key, group: "cem", title: "cem", body: key, isUnread });
    }
  });
}

/** Returns the highlighted messages. */
export async function mentions() {
  return page.locator("#log .line.mentions .text").allTextContents();
}

export async function banners() {
  return page.evaluate(() => window.notifications.filter(({ hasBanner }) => hasBanner).map(({ body }) => body));
}

export async function stillOpen() {
  return page.evaluate(() => window.notifications.filter(({ isOpen }) => isOpen).map(({ body }) => body));
}
