// Steps of `tests/tests/web/transcript/panel.rs`.

import { click, page, say } from "../chromium.js";
import { at, audit, enter, gone, see } from "./attention.js";
import { act, press, typeText } from "./common.js";

const reply = (text) => page.locator("#thread .line", { has: page.locator(".text", { hasText: text }) });

/** When the note "Sending" goes, the replies move, and the one under the pointer would lose its toolbar. */
async function actOnReply(text, name) {
  await waitForCount("#pending p", 0);
  await act(reply(text), name);
}

async function waitForCount(selector, count) {
  await page.waitForFunction(
    ([selector, count]) => document.querySelectorAll(selector).length === count,
    [selector, count],
  );
}

async function waitForInput(text) {
  await page.waitForFunction((text) => document.getElementById("thread-text").value === text, text);
}

/** Waits until the thread points at this reply, and has it on the screen. */
async function waitForFound(text) {
  await page.waitForFunction((text) => {
    const found = document.querySelector("#thread .found .text");
    if (found?.textContent !== text) return false;
    const { top, bottom } = found.getBoundingClientRect();
    const screen = document.getElementById("thread").getBoundingClientRect();
    return top >= screen.top && bottom <= screen.bottom;
  }, text);
}

/** Scrolls by `step` pixels in each frame, until the thread has this text and goes no further. */
async function scrollToEnd(step, text) {
  await page.waitForFunction(
    ([step, text]) => {
      const thread = document.getElementById("thread");
      const before = thread.scrollTop;
      thread.scrollTop += step;
      return thread.scrollTop === before && thread.textContent.includes(text);
    },
    [step, text],
  );
}

export async function filterTwoCards() {
  await page.click("#show-inbox");
  await see(".item.unread", "40 new replies to <b>agenda</b>");
  await see("#inbox-count", /^2 new$/);
  await waitForCount("#panel .item", 2);
  await click("Only mentions");
  await waitForCount("#panel .item", 1);
  await see(".item.unread", "look");
  await audit();
  await click("Only mentions");
}

export async function readThreadOnce() {
  await at(".hit", "40 new replies").click();
  await waitForFound("point 1");
  await see("#thread [data-rule=New] .text", /^point 1$/);
  await see("#thread-text:focus");
  await audit();
  await scrollToEnd(300, "point 40");
  await gone("#inbox-count");
  await gone("#rooms .count");
}

export async function keepMarkFromElsewhere() {
  await reply("point 41").waitFor();
  // A thread reports what it has shown when it closes, at the latest.
  await click("Back to the list");
  await at(".unread .hit", "point 40").click();
  await waitForFound("point 40");
  await scrollToEnd(300, "point 41");
  await gone("#inbox-count");
}

export async function muteThreadAndLeaveDraft() {
  await page.fill("#thread-text", "agr");
  await click("Mute");
  await see("#panel header button", "Unmute");
  await click("Back to the list");
  await see(".item", "look");
  await enter("other");
  await see("#rooms [data-id=general][title*=draft]");
}

export async function findOnlyTheMentionUnread() {
  await see(".item.unread", "done");
  await waitForCount(".item.unread", 1);
  await click("Mark all as read");
  await gone("#inbox-count");
}

export async function openReplyFromSearch() {
  await say("/search needle");
  await at(".hit mark", "needle").click();
  await waitForFound("needle 21");
  await page.evaluate(() => history.back());
  await at(".hit mark", "needle").click();
  await waitForFound("needle 21");
  await see("#thread .rule", "replies");
}

export async function answerAndEditByKeys() {
  await see("#thread-text:focus");
  await waitForInput("agr");
  await press("End");
  await typeText("eed");
  await press("Enter");
  await reply("agreed").waitFor();
  await press("ArrowUp");
  await waitForInput("agreed");
  // Escape ends the edit, and leaves the panel open.
  await press("Escape");
  await waitForInput("");
  await press("ArrowUp");
  await typeText(" twice");
  await press("Enter");
  await reply("agreed twice (edited)").waitFor();
  await gone("#log .thread-row");
  await gone("#rooms .count");
}

export async function editAndMarkOnNarrowScreen() {
  await page.setViewportSize({ width: 390, height: 700 });
  await page.fill("#thread-text", "a draft");
  await actOnReply("agreed twice", "Edit");
  await see("#panel .context", "Editing");
  await audit();
  await page.fill("#thread-text", "settled");
  await click("Send");
  await reply("settled (edited)").waitFor();
  await waitForInput("a draft");

  await click("Unmute");
  await see("#panel header button", /^Mute$/);
  await actOnReply("point 149", "Mark as unread");
  await see("#thread [data-rule=New]", "point 149");
  await page.reload();
  await see("#log .thread-row");
  await say("/inbox");
  await at(".unread .hit", "point 149").click();
  await waitForFound("point 149");
  await waitForCount("#inbox-count:empty", 1);
}

export async function scrollToBothEnds() {
  await scrollToEnd(300, "settled");
  await scrollToEnd(-300, "<b>agenda</b>");
  await see("#thread .rule", "151 replies");
  await click("Newest replies ↓");
  await reply("settled").waitFor();
  await audit();
}

/** Reads a short thread, whose timer fires only when the next news of the inbox arrives, and before the page handles it. */
export async function readThreadWithLateTimer() {
  await page.click("#show-inbox");
  await see(".item.unread", "3 new replies");
  // The next timer is the thread's. It is held back, so that only the inbox reports the replies.
  await page.evaluate(() => {
    const { setInterval } = window;
    window.setInterval = (tick) => {
      window.setInterval = setInterval;
      window.threadTick = tick;
    };
  });
  await at(".hit", "3 new replies").click();
  await reply("point 3").waitFor();
  await gone("#inbox-count");
  // The page parses each push before it handles it.
  await page.evaluate(() => {
    const { parse } = JSON;
    JSON.parse = (text) => {
      if (text.includes('"push":"inbox')) {
        JSON.parse = parse;
        window.threadTick();
      }
      return parse(text);
    };
  });
}
