// Steps of `tests/tests/web/transcript/words.rs`.

import { click, line, page, say } from "../chromium.js";
import { at, audit, gone, see } from "./attention.js";

/** A room's prefix, an alias, the digits of a key, or a command. */
const JARGON = /\b(p|dm|acme)\/\S*|bob-stone|\b[0-9a-f]{8}\b|[\s`]\/[a-z]+\b(?!:)|distchat [a-z]+/g;

/** Fails on any jargon that the user can see or hear. */
async function expectPlainWords() {
  const spoken = await page.locator("body").ariaSnapshot();
  const texts = [await page.title(), await page.innerText("body"), spoken];
  const found = texts.join("\n").match(JARGON);
  if (found) throw new Error(`the page shows ${found.join(", ")}`);
}

async function createRoom(name, audience) {
  await page.click("#add-room");
  await page.getByLabel("Room name, or an invitation").fill(name);
  await at("#audiences label", audience).click();
  await expectPlainWords();
  await click("Create the room");
  await see("#room-name", name);
  await gone("#dialog");
  await expectPlainWords();
}

async function checkAndClose(selector, text) {
  await see(selector, text);
  await expectPlainWords();
  await page.keyboard.press("Escape");
  await gone(selector, text);
}

export async function leaveLastRoomAndReturn() {
  await see("#own-nick", /^ann$/);
  await click("Leave");
  await gone("#rooms li");
  await see("#no-room");
  await say("anybody?");
  await page.getByText("choose or join one first").waitFor();
  await see("#own-nick", /^ann$/);
  await expectPlainWords();
  await click("Back to general");
  await gone("#no-room");
  await see("#rooms li");

  await say("/nick Ann Lee");
  await see("#own-nick", "Ann Lee");
  await say("still here");
  await line("still here").waitFor();
  await click("Leave");
  await gone("#rooms li");
  await see("#no-room");
  await see("#own-nick", "Ann Lee");
  await expectPlainWords();
  await audit();
  await click("Find or start a room");
  await checkAndClose("#audiences");
  await click("Back to general");
  await line("still here").waitFor();
  await gone("#no-room");
}

export async function workWithBob() {
  await page.click("#rooms [data-id='acme/general']");
  await see("#room-name", "general (acme)");
  await line("good morning").waitFor();
  await at("#people button", "Bob Stone").click();
  await checkAndClose(".menu", "Bob Stone");
  await page.click("#show-switcher");
  await checkAndClose("#places", "Bob Stone");
  await page.click(".team-name button");
  await at(".tabs button", "Rooms").click();
  await checkAndClose("#dialog li", "general");

  await createRoom("launch", "Everybody in the team");
  await createRoom("salaries", "Only people I choose");
  await createRoom("party", "Only people I invite");
  await click("Invite somebody");
  await at(".choices label", "Bob Stone").click();
  await expectPlainWords();
  await click("Invite");
  await see(".card", "Bob Stone is invited to party");
  await expectPlainWords();

  await page.click("#write-to");
  await at(".choices label", "Bob Stone").click();
  await click("Write");
  await see("#room-name", /^Bob Stone$/);
  await expectPlainWords();

  await page.fill("#text", "/c");
  await see("[role=option]", "/contacts");
  await gone("[role=option]", "/crash");
  await page.fill("#text", "");
}

export async function tellNamesakesApart(digits) {
  await see("#inbox .card", `Bob Stone (${digits})`);
  await see("#rooms [data-id='dm/bob-stone'] bdi", /^Bob Stone$/);
  await page.click("#write-to");
  await at(".choices label", digits).getByText("not in your team").waitFor();
  await page.keyboard.press("Escape");
  await gone("#dialog");
}

export async function tellLookalikeColleagueApart(digits) {
  await page.click("#rooms [data-id='acme/general']");
  await line("new here").waitFor();
  await see("#people small", digits);
  await page.click("#write-to");
  await see(".choices label small", digits);
}

export async function plainWords(notice) {
  return page.evaluate(async (notice) => {
    const { requireModule } = await import(document.querySelector("script[type=module]").src);
    return requireModule("notices.js").plainWords(notice);
  }, notice);
}
