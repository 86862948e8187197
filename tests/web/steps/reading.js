// Steps of `tests/tests/web/reading.rs`.

import { page } from "../chromium.js";

export async function setHidden(isHidden) {
  await page.evaluate((isHidden) => {
    Object.defineProperty(document, "hidden", { value: isHidden, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, isHidden);
}

export async function waitForFirstUnread(text) {
  await page.waitForFunction((wanted) => {
    const log = document.getElementById("log");
    const row = log.querySelector("[data-rule^=New]");
    const top = row?.offsetTop - log.scrollTop;
    return row?.querySelector(".text").textContent === wanted && top >= 0 && top < 150;
  }, text);
}

export async function waitUntilTitleCountsUnseen() {
  const count = await page.waitForFunction(() => {
    const log = document.getElementById("log");
    const below = [...log.children].filter(
      (row) => row.offsetTop + row.offsetHeight > log.scrollTop + log.clientHeight + 1,
    );
    return document.title.startsWith(`(${below.length}) `) && below.length;
  });
  return count.jsonValue();
}

export async function waitForTitle(start) {
  await page.waitForFunction((start) => document.title.startsWith(start), start);
}

export async function enterGeneral() {
  await page.locator("#rooms .entry", { hasText: "general" }).click();
}

export async function waitUntilTitleCounts20To49() {
  await page.waitForFunction(() => /^\([2-4]\d\)/.test(document.title));
}

export async function countSounds() {
  await page.evaluate(() => {
    const start = OscillatorNode.prototype.start;
    window.sounds = 0;
    OscillatorNode.prototype.start = function () {
      window.sounds++;
      start.call(this);
    };
  });
}

export async function setWidth(width) {
  await page.setViewportSize({ width, height: 800 });
}

export async function growRows() {
  await page.locator("#log > .line").nth(89).waitFor();
  return page.evaluate(async () => {
    const log = document.getElementById("log");
    const frames = async () => {
      for (let count = 0; count < 3; count++) await new Promise(requestAnimationFrame);
    };
    const moves = async (grown, read) => {
      await frames();
      const before = log.children[read].getBoundingClientRect().y;
      log.children[grown].style.height = "200px";
      await frames();
      return Math.abs(Math.round(log.children[read].getBoundingClientRect().y - before)) > 1;
    };
    const following = await moves(85, 89);
    log.children[40].scrollIntoView();
    const reading = await moves(5, 45);
    return { following, reading };
  });
}

export async function soundCount() {
  return page.evaluate(() => window.sounds);
}

/** Returns how many pixels of the long text are folded away. */
export async function foldedHeight() {
  return page.evaluate(() => {
    // The text is found and measured at once, because a receipt replaces its element.
    const texts = [...document.getElementById("log").querySelectorAll(".text")];
    const long = texts.find((text) => text.textContent.includes("row 37"));
    return long.scrollHeight - long.clientHeight;
  });
}

export async function waitUntilTextIsOnScreen(text, list) {
  await page.waitForFunction(
    ([text, list]) => {
      const log = document.querySelector(list);
      const node = [...(log?.querySelectorAll(".text") ?? [])].find((shown) =>
        shown.textContent.includes(text),
      )?.firstChild;
      if (!node) return false;
      const range = new Range();
      range.setStart(node, node.data.indexOf(text));
      range.setEnd(node, node.data.indexOf(text) + text.length);
      const { top, bottom } = range.getBoundingClientRect();
      const screen = log.getBoundingClientRect();
      return top >= screen.top && bottom <= screen.bottom;
    },
    [text, list],
  );
}
