// Plays a short scene with the real program, and takes the README's picture of the page:
//
//   node picture.js DISTCHAT CHROMIUM OUTPUT.png

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

import { chromium } from "playwright-core";

/** From the Ubuntu IRC logs; see `tests/data/README.md`. */
const SCENE = [
  [
    "sjohnson",
    "is there an installation manual for this OS?  i installed it, but now it feels like i just got thrown in the water without a lifesaver",
  ],
  ["Razor-X", "/reply sjohnson: as a matter of fact, there is"],
  ["sjohnson", "/reply Razor-X: thanks"],
  ["thoreauputic", "sjohnson, there's a manual on the install CD - it's a bit outdated though"],
  ["Razor-X", "sjohnson: http://www.mrbass.org/linux/ubuntu/install/"],
  ["Razor-X", "there's a hoary install guide"],
  ["sjohnson", "this is what i was looking for, thanks man"],
];
const ROOMS = ["ubuntu", "kubuntu", "ubuntu-devel", "ubuntu-doc"];

const [program, executablePath, path] = process.argv.slice(2);
const browser = await chromium.launch({ executablePath, args: ["--no-proxy-server"] });
const folder = mkdtempSync(join(tmpdir(), "picture-"));
const stop = new AbortController();
const exits = [];

/** Starts a person's node, and returns the URL of its page. */
async function serve(nick) {
  const profile = ["--data-dir", folder, "--name", nick.toLowerCase(), "--nick", nick, "--notify", "off"];
  const network = ["--run-dir", join(folder, "run"), "--no-mdns", "--listen", "127.0.0.1:0"];
  const rooms = ROOMS.flatMap((room) => ["--room", room]);
  const node = spawn(program, [...profile, ...network, ...rooms, "--json", "web", "--no-open", "--port", "0"]);
  exits.push(once(node, "exit"));
  stop.signal.addEventListener("abort", () => node.kill());
  for await (const line of createInterface({ input: node.stdout })) {
    const { url } = JSON.parse(line);
    if (url) return url;
  }
  throw new Error(`the program of ${nick} has served no page`);
}

async function openPage(nick) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 600 }, locale: "en-GB" });
  await page.goto(await serve(nick));
  await page.click("#rooms [data-id=ubuntu]");
  return page;
}

try {
  const pages = {};
  for (const [nick] of SCENE) pages[nick] ??= await openPage(nick);
  for (const [nick, typed] of SCENE) {
    await pages[nick].fill("#text", typed);
    await pages[nick].press("#text", "Enter");
    // From its second reply on, a thread shows only as a count.
    const hasText = typed === SCENE[2][1] ? "2 replies" : typed.replace("/reply ", "");
    for (const page of Object.values(pages)) await page.locator("#log", { hasText }).waitFor();
  }

  const page = pages["Razor-X"];
  await page.getByRole("button", { name: "2 replies" }).last().click();
  await page.waitForSelector("#thread .line");
  await page.waitForSelector("#inbox-count", { state: "hidden" });
  await page.mouse.move(0, 0);
  await page.screenshot({ path });
} finally {
  await browser.close();
  stop.abort();
  await Promise.all(exits);
  rmSync(folder, { recursive: true });
}
