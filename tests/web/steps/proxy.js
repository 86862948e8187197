// Steps of `tests/tests/web/proxy.rs`.

import { context, page } from "../chromium.js";

export async function cookieFlags() {
  const cookies = await context.cookies();
  return cookies.map(({ secure, httpOnly, sameSite }) => ({ secure, httpOnly, sameSite }));
}

export async function downloadAndCheckFile() {
  const url = await page.locator('.line a[href*="file?"]').first().getAttribute("href");
  return page.evaluate(async (url) => {
    const response = await fetch(url);
    const bytes = new Uint8Array(await response.arrayBuffer());
    return { length: bytes.length, isIntact: bytes.every((byte, at) => byte === at % 251) };
  }, url);
}

export async function installability() {
  const cdp = await context.newCDPSession(page);
  const { errors, data } = await cdp.send("Page.getAppManifest");
  const { installabilityErrors } = await cdp.send("Page.getInstallabilityErrors");
  const icon = await page.evaluate(async () => {
    const image = Object.assign(new Image(), { src: document.querySelector("[rel=apple-touch-icon]").href });
    return image.decode().then(() => image.naturalWidth);
  });
  const obstacles = installabilityErrors.filter((error) => error.errorId !== "in-incognito");
  return { errors, obstacles, display: JSON.parse(data).display, iconWidth: icon };
}

export async function clearCookies() {
  await context.clearCookies();
}

export async function joinAsGuestInNewTab() {
  const url = await page.innerText("dialog pre");
  const guest = await context.newPage();
  await guest.goto(url);
  await guest.fill("#name", "Cem");
  await guest.press("#name", "Enter");
  await guest.getByText("while down").waitFor();
  await guest.close();
  await page.keyboard.press("Escape");
  return url;
}
