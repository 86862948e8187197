// Starts Firefox or WebKit, as Debian has them, for `driver.js`. It has fewer helpers than `chromium.js`.
//
// Playwright drives only its own builds of the two. WebKit has a WebDriver server, and Firefox takes the same commands by Marionette.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

/** Repeats an attempt until its result is truthy, for a minute. */
async function eventually(what, attempt) {
  const deadline = Date.now() + 60_000;
  let lastError = "";
  while (true) {
    try {
      const result = await attempt();
      if (result) return result;
    } catch (error) {
      lastError = error;
    }
    if (Date.now() > deadline) throw new Error(`waited in vain for ${what}: ${lastError}`);
    await sleep(100);
  }
}

const start = (program, ...args) => spawn(program, args, { stdio: "ignore", detached: true });

async function firefox() {
  const profile = mkdtempSync(`${process.env.HOME}/firefox`);
  const child = start("firefox-esr", "--headless", "--marionette", "--profile", profile);
  const socket = await eventually("Firefox", async () => {
    const attempt = connect(2828, "127.0.0.1");
    return once(attempt, "connect").then(() => attempt);
  });
  const chunks = socket[Symbol.asyncIterator]();
  let buffer = Buffer.alloc(0);
  /** A packet is its length, a colon, and JSON. */
  const receive = async () => {
    while (true) {
      const begin = buffer.indexOf(":") + 1;
      const end = begin + Number(buffer.subarray(0, begin - 1));
      const isComplete = begin > 0 && buffer.length >= end;
      if (!isComplete) {
        const chunk = await chunks.next();
        buffer = Buffer.concat([buffer, chunk.value]);
        continue;
      }
      const packet = JSON.parse(buffer.subarray(begin, end));
      buffer = buffer.subarray(end);
      return packet;
    }
  };
  const send = async ({ name }, parameters) => {
    const packet = JSON.stringify([0, 1, `WebDriver:${name}`, parameters]);
    socket.write(`${Buffer.byteLength(packet)}:${packet}`);
    const [, , error, result] = await receive();
    if (error) throw new Error(error.message);
    return result?.value;
  };
  await receive();
  await send({ name: "NewSession" }, {});
  return { child, send };
}

async function webkit() {
  const child = start("xvfb-run", "--auto-servernum", "WebKitWebDriver", "--port=4444");
  const post = async (path, parameters) => {
    const response = await fetch(`http://127.0.0.1:4444/${path}`, { method: "POST", body: JSON.stringify(parameters) });
    const { value } = await response.json();
    if (!response.ok) throw new Error(value.message);
    return value;
  };
  const { sessionId } = await eventually("WebKit", () => post("session", { capabilities: {} }));
  return { child, send: ({ path }, parameters) => post(`session/${sessionId}/${path}`, parameters) };
}

const { child, send } = await { firefox, webkit }[process.argv[3]]();
const perform = (source) => send({ name: "PerformActions", path: "actions" }, { actions: [source] });

/** Calls a function in the page, where it sees only its arguments, and returns its result. */
export function evaluate(pageFunction, ...args) {
  const script = `return (${pageFunction})(...arguments)`;
  return send({ name: "ExecuteScript", path: "execute/sync" }, { script, args });
}

/** Repeats `evaluate` until its result is truthy. */
export function until(pageFunction, ...args) {
  return eventually(`${pageFunction} with [${args}]`, () => evaluate(pageFunction, ...args));
}

/** Runs in the page. Returns the centre of the last element that matches and has this text, if that is shown. */
function centreOfLast(selector, text) {
  const elements = [...document.querySelectorAll(selector)];
  const box = elements.findLast((element) => element.textContent.includes(text))?.getBoundingClientRect();
  if (!box?.width) return null;
  return [box.x + box.width / 2, box.y + box.height / 2];
}

/** Runs in the page. */
function isLastShown(selector, text) {
  const elements = [...document.querySelectorAll(selector)];
  const last = elements.findLast((element) => element.textContent.includes(text));
  return Boolean(last?.getClientRects().length);
}

/** Runs in the page. */
function collectErrors() {
  window.errors = [];
  for (const type of ["error", "unhandledrejection"]) {
    addEventListener(type, (event) => window.errors.push(String(event.message ?? event.reason)));
  }
}

async function point(selector, text, ...actions) {
  const centre = await until(centreOfLast, selector, text);
  const [x, y] = centre.map(Math.round);
  await perform({ type: "pointer", id: "mouse", actions: [{ type: "pointerMove", x, y }, ...actions] });
}

export const page = {
  async goto(url) {
    await send({ name: "Navigate", path: "url" }, { url });
    await evaluate(collectErrors);
  },
};

export const sees = (selector, text = "") => until(isLastShown, selector, text);
export const hover = (selector, text = "") => point(selector, text);
export const click = (selector, text = "") =>
  point(selector, text, { type: "pointerDown", button: 0 }, { type: "pointerUp", button: 0 });

const ENTER_KEY = "\uE007";

export function type(text) {
  const keys = [...text.replaceAll("\n", ENTER_KEY)];
  const actions = keys.flatMap((value) => ["keyDown", "keyUp"].map((type) => ({ type, value })));
  return perform({ type: "key", id: "keyboard", actions });
}

// What `driver.js` needs of a browser.
export const visibleText = () => evaluate(() => document.body.innerText);
export const takeProblems = () => evaluate(() => window.errors?.splice(0) ?? []).catch((error) => [String(error)]);

export function close() {
  process.kill(-child.pid);
  process.exit();
}
