// Starts Chromium for `driver.js`, and gives the steps its page and a few helpers.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

import { chromium } from "playwright-core";

const [executablePath, width, height, options = "{}"] = process.argv.slice(3);
const { args = [], ...contextOptions } = JSON.parse(options);
const browser = await chromium.launch({
  executablePath,
  args: ["--disable-gpu", "--disable-quic", "--no-proxy-server", ...args],
});
export const context = await browser.newContext({
  viewport: { width: Number(width), height: Number(height) },
  locale: "en-GB",
  ...contextOptions,
});
context.setDefaultTimeout(60_000);
if (process.env.DISTCHAT_SLOW_MOTION) {
  await context.addInitScript({ path: fileURLToPath(new URL("slow-motion.js", import.meta.url)) });
}
export const page = await context.newPage();

/** Uncaught errors and dialogs of all pages. Either fails the step. */
const problems = [];
context.on("weberror", (error) => problems.push(String(error.error().stack)));
context.on("dialog", (dialog) => {
  // The warning about unsent messages is no problem, and its page may have gone already.
  if (dialog.type() === "beforeunload") return dialog.accept().catch(() => {});
  problems.push(`a script ran: ${dialog.message()}`);
  return dialog.dismiss();
});

/** The last line of the transcript with this text or file name. */
export const line = (text) => page.locator(".line", { has: page.locator(".text, .file").getByText(text) }).last();
export const click = (name) => page.getByRole("button", { name, exact: true }).last().click();
export const texts = () => page.locator(".line .text").allTextContents();

export async function say(text) {
  // A dialog stays until its action has ended, and takes all keys until then.
  await page.locator("dialog:modal").first().waitFor({ state: "detached" });
  await page.fill("#text", text);
  await page.press("#text", contextOptions.hasTouch ? "Control+Enter" : "Enter");
}

/** Loads axe-core into the page, and returns all faults of accessibility that it finds. */
export async function violations() {
  const axePath = createRequire(import.meta.url).resolve("axe-core/axe.min.js");
  await page.evaluate(readFileSync(axePath, "utf8"));
  const report = await page.evaluate(() => window.axe.run());
  return report.violations.map(({ id, nodes }) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
}

// What `driver.js` needs of a browser.
export const visibleText = () => page.innerText("body");
export const takeProblems = () => problems.splice(0);
export const close = () => browser.close();
