// Steps of `examples/figures/web.rs`.

import { context, page, say } from "../chromium.js";

export async function bytesOnTheWire() {
  await page.waitForSelector(".line");
  return page.evaluate(() => performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0));
}

/**
 * Reloads the page nine times without the browser's cache, and nine times with it, a second apart.
 * Returns the median times from the navigation to the frame with the first lines.
 */
export async function timeFirstScreen() {
  await page.waitForSelector(".line");
  await page.addInitScript(() => {
    window.firstScreen = new Promise((resolve) => {
      const observer = new MutationObserver(() => {
        if (document.querySelector(".line")) requestAnimationFrame(() => setTimeout(() => resolve(performance.now())));
      });
      observer.observe(document, { childList: true, subtree: true });
    });
  });
  const cdp = await context.newCDPSession(page);
  const medians = [];
  for (const isCached of [false, true]) {
    const times = [];
    while (times.length < 9) {
      if (!isCached) await cdp.send("Network.clearBrowserCache");
      await page.waitForTimeout(1000);
      await page.reload();
      times.push(await page.evaluate(() => window.firstScreen));
      const fetched = await page.evaluate(
        () =>
          performance.getEntriesByType("resource").find((resource) => resource.name.endsWith("main.js")).transferSize,
      );
      const wasFetched = fetched > 0;
      if (isCached === wasFetched) throw new Error("the cache is not as it should be");
    }
    medians.push(Math.round(times.sort((a, b) => a - b)[4]));
  }
  return `${medians[0]} ms without the cache, ${medians[1]} ms with it`;
}

/** Types for ten seconds. Returns the times from a key to its frame, and the most elements. */
export async function timeTyping() {
  await page.evaluate(() => {
    Object.assign(window, { delays: [], most: 0 });
    document.getElementById("text").oninput = (event) =>
      requestAnimationFrame(() => setTimeout(() => window.delays.push(performance.now() - event.timeStamp)));
    setInterval(() => (window.most = Math.max(window.most, document.querySelectorAll("*").length)), 200);
  });
  const end = Date.now() + 10_000;
  while (Date.now() < end) await page.type("#text", "word ", { delay: 60 });
  return page.evaluate(() => {
    const at = (part) => Math.round(window.delays.sort((a, b) => a - b)[Math.floor(part * window.delays.length)]);
    return `a key takes ${at(0.5)} ms, p99 ${at(0.99)} ms of ${window.delays.length}; at most ${window.most} elements`;
  });
}

/** Scrolls up until 50,000 lines have been shown. */
export async function timeScrolling() {
  return page.evaluate(async () => {
    const log = document.getElementById("log");
    const start = performance.now();
    let lines = 0;
    const observer = new MutationObserver((changes) => {
      for (const change of changes) lines += change.addedNodes.length;
    });
    observer.observe(log, { childList: true });
    let most = 0;
    while (lines < 50_000) {
      most = Math.max(most, document.querySelectorAll("*").length);
      log.scrollTop = 0;
      await new Promise(requestAnimationFrame);
    }
    return `${((performance.now() - start) / 1000).toFixed(0)} s; at most ${most} elements`;
  });
}

/** Returns the median time from a click on `general` to the frame with its thread and the lines before that. */
export async function timeOpeningFoldedRoom(replies) {
  const times = [];
  while (times.length < 9) {
    await page.locator("#log .replies", { hasText: `${replies} replies` }).waitFor();
    await say("/join other");
    await page.locator("#log .replies").waitFor({ state: "detached" });
    await page.waitForTimeout(1000);
    const time = await page.evaluate(async () => {
      const start = performance.now();
      document.querySelector("#rooms [data-id=general]").click();
      while (!document.querySelector("#log .line + .line .replies")) await new Promise(requestAnimationFrame);
      await new Promise((resolve) => setTimeout(resolve));
      return performance.now() - start;
    });
    times.push(time);
  }
  return Math.round(times.sort((a, b) => a - b)[4]);
}
