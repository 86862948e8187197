// Steps of `tests/tests/web/presence.rs`.

import { context, page } from "../chromium.js";

let typingTimer;

const typingCalls = [];

const enter = async (room) => {
  await page.locator("#rooms").getByText(room).click();
  await page.locator("#room-name").getByText(room).waitFor();
};

export async function waitForIndicator(text) {
  await page.waitForFunction((text) => document.getElementById("typing").textContent === text, text);
}

export async function transcriptBox() {
  return page.locator("#log").boundingBox();
}

export async function keepTyping() {
  await page.focus("#text");
  typingTimer = setInterval(() => page.keyboard.type("x"), 300);
}

export async function stopTyping() {
  clearInterval(typingTimer);
}

export async function recordTypingCalls() {
  page.on("websocket", (socket) =>
    socket.on("framesent", ({ payload }) => {
      const call = JSON.parse(payload);
      if (call.do === "typing") typingCalls.push(`${call.room} ${call.typing}`);
    }),
  );
}

export async function typeAndSwitchRooms() {
  await enter("general");
  for (const text of ["/topic secret", "", "emptied", "", "a draft"]) await page.fill("#text", text);
  await enter("other");
  await enter("general");
  await page.reload();
  await page.waitForFunction(() => document.getElementById("text").value === "a draft");
  await enter("other");
}

export async function recordedTypingCalls() {
  return typingCalls;
}

export async function freezeTab() {
  const tab = await context.newCDPSession(page);
  await tab.send("Debugger.enable");
  await tab.send("Debugger.pause");
}
