// Chromium for a test. Each line of stdin is the body of an async function, as a JSON string. Its result is one line of stdout.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

import { chromium } from "playwright-core";

const [executablePath, width, height, options = "{}"] = process.argv.slice(2);
const { args = [], ...contextOptions } = JSON.parse(options);
const browser = await chromium.launch({
  executablePath,
  args: ["--disable-gpu", "--disable-quic", "--no-proxy-server", ...args],
});
const context = await browser.newContext({
  viewport: { width: Number(width), height: Number(height) },
  locale: "en-GB",
  ...contextOptions,
});
context.setDefaultTimeout(60_000);
if (process.env.DISTCHAT_SLOW_MOTION) {
  await context.addInitScript({ path: fileURLToPath(new URL("slow-motion.js", import.meta.url)) });
}
const page = await context.newPage();

/** Uncaught errors and dialogs of all pages. Either fails the step. */
const problems = [];
context.on("weberror", (error) => problems.push(String(error.error().stack)));
context.on("dialog", (dialog) => {
  // The warning about unsent messages is no problem, and its page may have gone already.
  if (dialog.type() === "beforeunload") return dialog.accept().catch(() => {});
  problems.push(`a script ran: ${dialog.message()}`);
  return dialog.dismiss();
});

const helpers = {
  page,
  context,
  line: (text) => page.locator(".line", { has: page.locator(".text, .file").getByText(text) }).last(),
  click: (name) => page.getByRole("button", { name, exact: true }).last().click(),
  say: async (text) => (
    await page.fill("#text", text),
    page.press("#text", contextOptions.hasTouch ? "Control+Enter" : "Enter")
  ),
  texts: () => page.locator(".line .text").allTextContents(),
  violations: async () => {
    await page.evaluate(readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8"));
    const { violations } = await page.evaluate("axe.run()");
    const serious = violations.filter(({ impact }) => ["serious", "critical"].includes(impact));
    return serious.map(({ id, nodes }) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
  },
};

const AsyncFunction = (async () => {}).constructor;
for await (const line of createInterface({ input: process.stdin })) {
  const value = await new AsyncFunction(...Object.keys(helpers), JSON.parse(line))(...Object.values(helpers)).catch(
    async (error) => {
      problems.push(String(error), await page.innerText("body").then((text) => text.slice(-1500), String));
    },
  );
  console.log(JSON.stringify({ value, problems: problems.splice(0) }));
}
await browser.close();
