// Steps of `tests/tests/web/chat.rs`.

import { context, line, page } from "../chromium.js";

/** Passes on the command that is being held back. */
let sendHeldCommand;

export async function waitForReceiptOfEdit() {
  await line("(edited)").locator(".receipt").getByText("✓").waitFor();
}

export async function linkTarget() {
  return page.getAttribute(".mentions a", "href");
}

export async function composeJapanese() {
  const input = await context.newCDPSession(page);
  await page.focus("#text");
  await input.send("Input.imeSetComposition", { text: "にほん", selectionStart: 3, selectionEnd: 3 });
  await input.send("Input.dispatchKeyEvent", { type: "rawKeyDown", key: "Enter", windowsVirtualKeyCode: 229 });
  await input.send("Input.insertText", { text: "日本" });
}

export async function selectLineByKeyboard() {
  await page.mouse.move(0, 0);
  await page.focus("#log");
  await page.keyboard.press("ArrowUp");
}

export async function waitForNotificationFromBob() {
  await page.waitForFunction(() => window.notifications.at(-1)?.title === "bob");
}

export async function waitForUnreadFromBob() {
  await page.locator("#rooms [data-id='dm/bob']").getByText("1 unread").waitFor();
}

export async function htmlOfPrivateRoom() {
  await page.getByText(/^Private · /).waitFor();
  return page.content();
}

export async function waitForPeerInGraph() {
  await page.locator(".graph :is(.equal, .current)").waitFor({ state: "attached" });
}

export async function waitForGraphDescription() {
  await page.getByRole("img", { name: /^Other computers: 1 connected, [01] up to date$/ }).waitFor();
}

export async function waitForCompany() {
  await page.getByText(/^Open to this network · 1 other online/).waitFor();
}

export async function waitForFilesTopicAndName() {
  await page.waitForFunction(() => document.querySelectorAll("a[download]").length === 3);
  for (const selector of ["#topic", ".nick"]) await page.locator(selector, { hasText: "onerror" }).first().waitFor();
}

export async function roomTopicNameAndCode() {
  return Promise.all(
    ["#room-name", "#topic", ".nick", "pre"].map((selector) => page.locator(selector).first().textContent()),
  );
}

export async function elementsMadeFromText() {
  return page.evaluate(() =>
    [...document.querySelectorAll("#chat :is(img, b, a:not([download])), #members img")].map((element) => element.href),
  );
}

export async function openFilesAsPages() {
  const names = [];
  for (const href of await page.locator("a[download]").evaluateAll((all) => all.map((element) => element.href))) {
    const [download] = await Promise.all([
      page.waitForEvent("download"),
      page.evaluate((to) => {
        window.location = to;
      }, href),
    ]);
    names.push(download.suggestedFilename());
  }
  return names.sort();
}

export async function scrollToLine530() {
  await line("line 530").evaluate((element) => element.scrollIntoView());
}

export async function waitForLateLines() {
  for (const text of ["late one", "late two"]) await line(text).waitFor({ state: "attached" });
}

export async function positionOfLine530() {
  return page.evaluate(async () => {
    await new Promise(requestAnimationFrame);
    // The line is found and measured at once, because a receipt replaces its element.
    const texts = [...document.getElementById("log").querySelectorAll(".text")];
    return texts.find((text) => text.textContent === "line 530").getBoundingClientRect().y;
  });
}

export async function scrollDownOnClick() {
  await page.evaluate(() => {
    const log = document.getElementById("log");
    addEventListener("click", () => {
      log.scrollTop = log.scrollHeight;
    });
  });
}

export async function loseAnswerToFirstPost() {
  let isFirst = true;
  await page.routeWebSocket(/socket/, (own) => {
    const program = own.connectToServer();
    own.onMessage((call) => {
      if (isFirst && call.includes('"submit"')) {
        isFirst = false;
        program.onMessage((answer) => {
          if (answer.includes('"posted":"')) own.close();
        });
      }
      program.send(call);
    });
  });
}

export async function holdCommandsAndLoseAnswerToMsg() {
  let isFirst = true;
  await page.routeWebSocket(/socket/, (own) => {
    const program = own.connectToServer();
    own.onMessage((call) => {
      if (isFirst && call.includes("/msg")) {
        isFirst = false;
        program.onMessage((answer) => {
          if (answer.includes("gives_back")) own.close();
        });
      }
      if (/join|private/.test(call)) sendHeldCommand = () => program.send(call);
      else program.send(call);
    });
  });
}

export async function releaseCommand() {
  sendHeldCommand();
}

export async function dropFile(name) {
  await page.evaluate((name) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File(["content"], name));
    const event = new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true });
    document.getElementById("text").dispatchEvent(event);
  }, name);
}

export async function pasteFile(name) {
  await page.evaluate((name) => {
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File(["content"], name));
    const event = new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true });
    document.getElementById("text").dispatchEvent(event);
  }, name);
}

/** Returns the most rows that the transcript has held on the way. */
export async function scrollUpTo(text) {
  await line("line 1199")
    .or(line("line 500"))
    .or(line(/^line 0$/))
    .first()
    .waitFor({ state: "attached" });
  let mostRows = 0;
  while (!(await line(text).count())) {
    const rows = await page.evaluate(() => {
      const log = document.getElementById("log");
      log.scrollTop = 0;
      return log.childElementCount;
    });
    mostRows = Math.max(mostRows, rows);
    await page.evaluate(() => new Promise(requestAnimationFrame));
  }
  return mostRows;
}

export async function scrollUpToFirstLine() {
  return scrollUpTo(/^line 0$/);
}
