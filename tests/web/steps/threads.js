// Steps of `tests/tests/web/attention/threads.rs`.

import { click, context, line, page, say } from "../chromium.js";
import { at, audit, enter, gone, see } from "./attention.js";
import { act, press, waitForNotifications, typeText } from "./common.js";

async function send(box, text) {
  await page.fill(box, text);
  await page.press(box, "Enter");
}

async function waitForDraft(box, text) {
  await page.waitForFunction(([box, text]) => document.querySelector(box)?.value === text, [box, text]);
}

/** Sends a text, dismisses the error, and waits until the text is back in its box. */
async function expectRefusal(box, text, why) {
  await send(box, text);
  await at(".error", why).click();
  await waitForDraft(box, text);
}

async function useToolOfAgenda(name) {
  await at("#log .text", /^agenda$/).hover();
  await click(name);
}

export async function replyToLunchWithMentions() {
  await line("lunch").hover();
  await click("Reply");
  await see("#thread-text:focus");
  await typeText("noon, @he");
  await see("#panel [role=option]", "@here");
  await press("Tab");
  await typeText("and @cem?");
  await press("Enter");
  await see("#thread .at", "@here");
  await see("#thread .at", "@cem");
  await see("#log .replies", "1 reply");
  await audit();
}

export async function leaveDraftInThread() {
  await typeText("half");
  await press("Escape");
  await gone("#panel");
  await say("/join other");
  await see("#room-name", "other");
}

export async function replyOnPhone() {
  await see("#topic", "plans");
  await at("#topic").tap();
  await see(".mentions", "noon");
  await click("1 reply");
  await page.fill("#thread-text", "me too");
  await click("Send");
  await see("#thread", "2 replies");
  await audit();
  await page.evaluate(() => history.back());
  await gone("#panel");
  await audit();
}

export async function openThreadFromInbox() {
  await waitForNotifications(1);
  await page.click("#show-inbox");
  await at(".hit", "Thread · general").click();
  await see("#thread .found", "me too");
}

export async function pinLunch() {
  await context.grantPermissions(["clipboard-read", "clipboard-write"]);
  await act(line("lunch"), "Pin");
  await see("#thread", "Pinned");
}

export async function copyAndFollowLink() {
  await line("lunch").hover();
  await click("More actions");
  await click("Copy link");
  await see(".card", "copied");
  const link = await page.evaluate(() => navigator.clipboard.readText());
  await say(link);
  await see("#log a", "Link to a message");
  for (const isFresh of [false, true]) {
    await enter("other");
    if (isFresh) await page.goto("about:blank");
    await page.goto(link);
    await see(".line:focus", "lunch");
  }
}

export async function listFilesAndPins() {
  await click("Files");
  await see(".hit", "notes.txt");
  await click("Pinned messages");
  await see(".hit", "lunch");
  await audit();
}

export async function followLinkAndListsOnPhone() {
  await at("#log a", "Link to a message").tap();
  await see(".line:focus", "lunch");
  for (const [list, text] of [
    ["Files", "notes.txt"],
    ["Pinned messages", "lunch"],
  ]) {
    await click("About this room");
    await see(".menu", "plans");
    await click(list);
    await at(".hit", text).tap();
    await see(".line:focus", text);
  }
}

export async function typeCodeBlock() {
  await page.focus("#text");
  await typeText("```");
  await press("Enter");
  await typeText("code");
  await press("Enter");
  await typeText("```");
  await press("Enter");
  await see(".line pre", "code");
}

export async function waitForRightToLeftMention() {
  await see(".mentions .text:dir(rtl)", "שלום");
}

export async function linkTarget() {
  return line("שלום").locator("a").getAttribute("href");
}

export async function tryCommandsInReplyAndEdit() {
  await say("agenda");
  await useToolOfAgenda("Reply");
  await expectRefusal("#thread-text", "/delete", "in a reply");
  await send("#thread-text", "//pin it");
  await see("#thread .text", /^.pin it$/);
  await press("ArrowUp");
  await waitForDraft("#thread-text", "//pin it");
  await expectRefusal("#thread-text", "/delete", "while you edit");
  await click("Cancel");
  await page.press("#thread-text", "Escape");
  await gone("#panel");
}

export async function tryCommandsInThread() {
  await useToolOfAgenda("Reply");
  await expectRefusal("#thread-text", "/delete", "in a reply");
  await expectRefusal("#thread-text", "/nonsense", "no command");
  await waitForDraft("#text", "");
  await send("#thread-text", "/topic from a thread");
  await see("#topic", "from a thread");
  await send("#thread-text", "//delete");
  await see("#thread .text", /^.delete$/);
  await send("#thread-text", "/etc/hosts");
  await see("#thread", "/etc/hosts");
  await see("#thread", "3 replies");
}

export async function reloadWithDraftInThread() {
  await page.fill("#thread-text", "kept");
  await page.reload();
  await useToolOfAgenda("Reply");
  await waitForDraft("#thread-text", "kept");
}

export async function dropFileOnThread() {
  await at("#thread-text").evaluate((box) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File(["x"], "x.txt"));
    box.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true }));
  });
  await see("dialog", "Share in this thread");
  await press("Escape");
}

export async function draftInRoomWithDisappearingMessages() {
  await say("/private brief --keep 7d");
  await see("#room-state", "disappear after 7 days");
  await say("agenda");
  await useToolOfAgenda("Reply");
  await page.fill("#thread-text", "fleeting");
  await click("Close the panel");
  await useToolOfAgenda("Reply");
  await waitForDraft("#thread-text", "fleeting");
  if (await page.evaluate(() => JSON.stringify([localStorage, sessionStorage]).includes("fleeting"))) {
    throw new Error("the browser has stored the draft of a disappearing message");
  }
}

export async function archiveRoomFromThread() {
  await say("/team create crew");
  await see("#room-name", "crew");
  await say("/team room crew/old");
  await see("#room-name", "old");
  await say("agenda");
  await useToolOfAgenda("Reply");
  await send("#thread-text", "/team archive crew/old");
  await see("#panel .banner", "archived");
  await gone("#thread-text");
}

export async function openThreadOnNarrowScreen() {
  await enter("brief");
  await useToolOfAgenda("Reply");
  await page.setViewportSize({ width: 390, height: 700 });
  await expectRefusal("#thread-text", "/nothing", "no command");
}

export async function replyWhileOffline() {
  await see("#panel #offline");
  await page.fill("#thread-text", "waits");
  await click("Send");
  await see("#panel #pending", "waits");
  await click("Close the panel");
  await see("#chat #pending", "waits");
  await see("#chat #offline");
}
