// Steps of `tests/tests/web/calls.rs`.

import { page } from "../chromium.js";

export async function connect() {
  await page.waitForSelector("#text");
  await page.evaluate(async () => {
    window.heard = [];
    window.testSocket = new WebSocket(`${location.origin.replace("http", "ws")}/socket`);
    window.testSocket.addEventListener("message", ({ data }) => window.heard.push(data));
    await new Promise((resolve) => (window.testSocket.onopen = resolve));
  });
}

export async function sendAtOnce(calls) {
  await page.evaluate((calls) => {
    window.heard.length = 0;
    for (const call of calls) window.testSocket.send(JSON.stringify(call));
  }, calls);
}

export async function lastPushedRoom() {
  return page.evaluate(
    () => window.heard.map((text) => JSON.parse(text)).findLast(({ push }) => push === "about")?.room,
  );
}

export async function call(request) {
  return page.evaluate(
    (request) =>
      new Promise((resolve) => {
        window.testSocket.onmessage = ({ data }) => {
          const message = JSON.parse(data);
          if (message.id) resolve(message);
        };
        window.testSocket.send(JSON.stringify({ id: 1, ...request }));
      }),
    request,
  );
}

export async function heard() {
  return page.evaluate(() => window.heard.join());
}

export async function waitToHear(text) {
  await page.waitForFunction((text) => window.heard.join().includes(text), text);
}
