// Runs the steps of a test in a browser:
//
//   node driver.js chromium.js PROGRAM WIDTH HEIGHT OPTIONS
//   node driver.js webdriver.js firefox|webkit
//
// Each line of stdin names a function in `steps/`, such as {"step": "chat.dropFile", "args": ["notes"]}.
// Each is answered by a line of stdout with the function's `value` and a list of `problems`.

import { createInterface } from "node:readline";

/** How much of the end of the page's text is reported when a step fails. */
const REPORTED_CHARACTERS = 1500;

const browser = await import(`./${process.argv[2]}`);

async function run({ step, args }) {
  const [subject, name] = step.split(".");
  const steps = await import(`./steps/${subject}.js`);
  if (!steps[name]) throw new Error(`there is no step ${step}`);
  return steps[name](...args);
}

for await (const line of createInterface({ input: process.stdin })) {
  const problems = [];
  let value;
  try {
    value = await run(JSON.parse(line));
  } catch (error) {
    const text = await browser.visibleText().catch(String);
    problems.push(String(error.stack ?? error), text.slice(-REPORTED_CHARACTERS));
  }
  problems.push(...(await browser.takeProblems()));
  console.log(JSON.stringify({ value, problems }));
}
await browser.close();
