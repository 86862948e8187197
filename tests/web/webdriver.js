// Firefox or WebKit for a test, as Debian has them. It takes scripts like `browser.js`, with fewer helpers.
//
// Playwright drives only its own builds of the two. WebKit has a WebDriver server, and Firefox takes the same commands by Marionette.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

/** Repeats an attempt until its result is truthy, for a minute. */
async function eventually(what, attempt) {
  for (let last, end = Date.now() + 60_000; ; await sleep(100)) {
    const result = await attempt().catch((error) => void (last = error));
    if (result) return result;
    if (Date.now() > end) throw new Error(`waited in vain for ${what}: ${last ?? ""}`);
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
    for (; ; buffer = Buffer.concat([buffer, (await chunks.next()).value])) {
      const begin = buffer.indexOf(":") + 1;
      const end = begin + Number(buffer.subarray(0, begin - 1));
      if (!begin || buffer.length < end) continue;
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

const { child, send } = await { firefox, webkit }[process.argv[2]]();
const perform = (source) => send({ name: "PerformActions", path: "actions" }, { actions: [source] });
/** Returns the value of an expression in the page. */
const evaluate = (source) =>
  send({ name: "ExecuteScript", path: "execute/sync" }, { script: `return ${source}`, args: [] });
const until = (source) => eventually(source, () => evaluate(source));
const last = (selector, text) =>
  `[...document.querySelectorAll(${JSON.stringify(selector)})].findLast((it) => it.textContent.includes(${JSON.stringify(text)}))`;

async function point(selector, text, ...actions) {
  const centre = "it && (it = it.getBoundingClientRect()).width && [it.x + it.width / 2, it.y + it.height / 2]";
  const [x, y] = (await until(`((it) => ${centre})(${last(selector, text)})`)).map(Math.round);
  await perform({ type: "pointer", id: "mouse", actions: [{ type: "pointerMove", x, y }, ...actions] });
}

const helpers = {
  page: {
    goto: async (url) => {
      await send({ name: "Navigate", path: "url" }, { url });
      await evaluate(`(window.errors = []) && ["error", "unhandledrejection"].forEach((type) =>
        addEventListener(type, (event) => errors.push(String(event.message ?? event.reason))))`);
    },
  },
  evaluate,
  until,
  sees: (selector, text = "") => until(`!!${last(selector, text)}?.getClientRects().length`),
  hover: (selector, text = "") => point(selector, text),
  click: (selector, text = "") =>
    point(selector, text, { type: "pointerDown", button: 0 }, { type: "pointerUp", button: 0 }),
  type: (text) => {
    const keys = [...text.replaceAll("\n", "\uE007")];
    const actions = keys.flatMap((value) => ["keyDown", "keyUp"].map((type) => ({ type, value })));
    return perform({ type: "key", id: "keyboard", actions });
  },
};

const AsyncFunction = (async () => {}).constructor;
for await (const line of createInterface({ input: process.stdin })) {
  const problems = [];
  const value = await new AsyncFunction(...Object.keys(helpers), JSON.parse(line))(...Object.values(helpers)).catch(
    async (error) =>
      void problems.push(String(error), await evaluate("document.body.innerText.slice(-1500)").catch(String)),
  );
  problems.push(...(await evaluate("window.errors?.splice(0) ?? []").catch((error) => [String(error)])));
  console.log(JSON.stringify({ value, problems }));
}
process.kill(-child.pid);
process.exit();
