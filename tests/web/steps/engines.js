// Steps of `tests/tests/web/browsers.rs` in Firefox and WebKit.

import { click, evaluate, hover, page, sees, type, until } from "../webdriver.js";

export async function joinAndReadLunch() {
  await click("#name");
  await type("Cem\n");
  await sees(".line strong", "lunch");
  await sees(".line a", "/menu");
}

export async function sidebarColour() {
  return evaluate(() => getComputedStyle(document.getElementById("sidebar")).backgroundColor);
}

export async function writeFromElsewhere() {
  await click("#text");
  await type("from elsewhere\n");
  await sees(".line", "from elsewhere");
}

export async function reactToLunch() {
  await hover(".line", "lunch");
  await click(".toolbar button", "👍");
  await sees(".reactions", "👍");
}

export async function waitForImage() {
  await until(() => document.querySelector(".line img")?.naturalWidth === 1);
}

export async function openImageAndGoBack() {
  await click(".line img");
  await sees("dialog img");
  await evaluate(() => history.back());
  await until(() => !document.getElementById("dialog").open);
}

export async function writeWhileDown() {
  await sees("#offline");
  await click("#text");
  await type("while down\n");
}

export async function waitUntilReconnected() {
  await sees(".line", "while down");
  await until(() => document.getElementById("offline").hidden);
}

export async function goto(url) {
  await page.goto(url);
}
