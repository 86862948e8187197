// Steps of `tests/tests/web/text.rs`.

import { context, line, page } from "../chromium.js";

export async function waitForOption(option) {
  await page.getByRole("option", { name: option }).first().waitFor();
}

export async function draftAfterKeys(keys) {
  for (const key of keys) await page.keyboard.press(key);
  return page.inputValue("#text");
}

export async function textsByTag() {
  return Promise.all(
    ["strong", "em", "del", "code", "blockquote", "ul li", "ol li", "pre", ":is(b, i)"].map((tag) =>
      page.locator(`.text ${tag}`).allTextContents(),
    ),
  );
}

export async function textWithSnakeCase() {
  return line("snake_case").locator(".text").innerText();
}

export async function linksWithTargets() {
  return page.locator(".text a").evaluateAll((all) => all.map((a) => [a.textContent, a.getAttribute("href")]));
}

export async function activeOption() {
  return page.locator("#text").getAttribute("aria-activedescendant");
}

export async function countTerminalCommands() {
  return page.getByRole("option", { name: /^.(share|quit)/ }).count();
}

export async function pressEnterOfComposition() {
  const input = await context.newCDPSession(page);
  await input.send("Input.dispatchKeyEvent", { type: "rawKeyDown", key: "Enter", windowsVirtualKeyCode: 229 });
}

export async function hoverOverPizza() {
  await page.getByRole("button", { name: "🍕 1" }).hover();
}

export async function openMenuOfLunchByKeyboard() {
  await page.mouse.move(0, 0);
  await line("lunch").press("Tab");
  await line("lunch").getByRole("button", { name: "More actions" }).press("Enter");
}

export async function reactors() {
  return page.textContent(".reactors");
}

export async function watchFocusOfInput() {
  await page.evaluate(() => document.getElementById("text").addEventListener("blur", () => (window.blurred = true)));
}

export async function countOwnerCommands() {
  return page.getByRole("option", { name: /^.(join|msg|topic|crash|connect)/ }).count();
}

export async function tapOptionBob() {
  await page.getByRole("option", { name: "bob" }).tap();
}

export async function hasInputKeptFocus() {
  return page.evaluate(() => !window.blurred);
}

export async function tapButton(name) {
  await page.getByRole("button", { name, exact: true }).tap();
}
