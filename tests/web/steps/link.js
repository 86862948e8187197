// Steps of `tests/tests/web/link.rs`.

import { page } from "../chromium.js";

/** Opens the page while the network fails once for each thing that it needs. Returns the failures that were not met. */
export async function openOnBadNetwork(url) {
  // In this order, the script and the style sheet each fail while the other one comes.
  const failures = ["GET main.js", "HEAD ", "GET style.css", "POST login", "GET session", "socket"];
  const failsNow = (request) => {
    if (failures[0] !== request) return false;
    failures.shift();
    return true;
  };
  await page.route("**/*", (route) => {
    const name = new URL(route.request().url()).pathname.split("/").at(-1);
    return failsNow(`${route.request().method()} ${name}`) ? route.abort("internetdisconnected") : route.continue();
  });
  await page.routeWebSocket(/socket/, (socket) => (failsNow("socket") ? socket.close() : socket.connectToServer()));
  await page.goto(url, { waitUntil: "commit" });
  await page.locator("#text").waitFor();
  // Only the socket brings the rooms, and it is the last thing to fail.
  await page.locator("#rooms [aria-current]").waitFor();
  return failures;
}

/** Lets a script fail that is not the page's own. Returns whether the page is going to reload for it. */
export function reloadsForAddedScript() {
  return page.evaluate(() => {
    const added = document.createElement("script");
    document.head.append(added);
    added.dispatchEvent(new Event("error"));
    return "incomplete" in document.documentElement.dataset;
  });
}
