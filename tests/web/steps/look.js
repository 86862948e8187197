// Steps of `tests/tests/web/transcript/look.rs`. They run on a phone.

import assert from "node:assert/strict";

import { click, line, page, say } from "../chromium.js";
import { at, audit, gone, see } from "./attention.js";

const GENERAL = "#rooms [data-id=general]";

/** Waits for an element that a cover may hide. */
const exists = (selector, text) => at(selector, text).waitFor({ state: "attached" });

async function goTo(room) {
  const isListOpen = await page.isVisible("#sidebar");
  if (!isListOpen) await page.tap("#show-sidebar");
  await page.tap(`#rooms [data-id=${room}]`);
  await see("#room-name", room);
}

export async function joinSecondRoom() {
  await say("/join other");
  await see("#room-name", "other");
  await goTo("general");
  await say("hello");
  await line("hello").waitFor();
}

export async function coverChat(cover) {
  await page.tap("#show-sidebar");
  if (cover === "dialog") {
    await page.tap("#show-switcher");
    await see("#places");
  } else if (cover === "panel") {
    await page.tap("#show-inbox");
    await see("#panel");
  }
}

/** Leaving a room reads what is on its screen at once, so this need not wait for the page's timer. */
export async function leaveCoveredMentionUnread(cover) {
  await exists("#log .line", `under the ${cover}`);
  await exists(`${GENERAL} .count.mention`, "1 for you, 2 unread");
  await audit();
  if (cover === "panel") await page.keyboard.press("Control+k");
  if (cover === "drawer") await goTo("other");
  else await at("#places li", "other").tap();
  await see("#room-name", "other");

  await page.reload();
  await page.tap("#show-sidebar");
  await see(`${GENERAL} .count.mention`, "1 for you, 2 unread");
  await see("#inbox-count", "1");
  await goTo("general");
  await at(`${GENERAL} .count`).waitFor({ state: "detached" });
  await exists("#inbox-count:empty");
}

export async function markDraft() {
  const pencil = `${GENERAL} [data-symbol=draft]`;
  await page.fill("#text", "half a thought");
  await goTo("other");
  await page.tap("#show-sidebar");
  await see(pencil);

  await goTo("general");
  await click("Send");
  await line("half a thought").waitFor();
  await goTo("other");
  await page.tap("#show-sidebar");
  await gone(pencil);
  await goTo("general");
}

export async function keepNewestMessageClearOfToast() {
  await line("half a thought").waitFor();
  await page.keyboard.press("Alt+Shift+ArrowDown");
  // A receipt replaces the line's element, so it is found and measured in one go.
  const measured = await page.waitForFunction(() => {
    const find = (selector, text) =>
      [...document.querySelectorAll(selector)].find((element) => element.textContent.includes(text));
    const toast = find("#toasts p", "No other room")?.getBoundingClientRect();
    const newest = find("#log .line", "half a thought")?.getBoundingClientRect();
    return toast?.height && newest && { toastBottom: toast.bottom, newestTop: newest.top };
  });
  const { toastBottom, newestTop } = await measured.jsonValue();
  assert(toastBottom < newestTop);
}

export async function countColours() {
  const avatars = page.locator("#log .avatar");
  const colours = await avatars.evaluateAll((all) => all.map((avatar) => getComputedStyle(avatar).backgroundColor));
  return new Set(colours).size;
}

export async function listPictureWithThumbnail(path) {
  await page.setInputFiles("#picker", path);
  await at("dialog .primary").tap();
  await see("#log .picture");
  await click("About this room");
  await click("Files");
  await page.waitForFunction(() => document.querySelector("#panel .thumbnail img")?.naturalWidth === 1);
  await audit();
}
