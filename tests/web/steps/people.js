// Steps of `tests/tests/web/attention/people.rs`.

import { click, line, page, say } from "../chromium.js";
import { at, audit, enter, gone, see } from "./attention.js";
import { press, typeText, waitEntered } from "./common.js";

/** How each input device activates a control, and how it focuses a field. */
const DEVICES = {
  mouse: { activate: (control) => control.click(), focus: (field) => field.click() },
  keyboard: { activate: tabToAndEnter, focus: tabTo },
};
const MOST_TABS = 100;
const DOCUMENT_POSITION_PRECEDING = 2;

const button = (name) => page.getByRole("button", { name }).last();

async function tabTo(control) {
  await control.waitFor();
  for (let count = 0; count < MOST_TABS; count++) {
    const position = await control.evaluate((element) => document.activeElement.compareDocumentPosition(element));
    if (position === 0) return;
    await press(position & DOCUMENT_POSITION_PRECEDING ? "Shift+Tab" : "Tab");
  }
  throw new Error(`Tab does not reach ${control}`);
}

async function tabToAndEnter(control) {
  await tabTo(control);
  await press("Enter");
}

async function chooseInBobsMenu(item) {
  await at("#people button", "onerror").click();
  await see(".menu");
  await click(item);
}

export async function createTeamAndInvitation(team, device) {
  const { activate, focus } = DEVICES[device];
  await activate(button("create a team"));
  await focus(page.getByLabel("team’s name"));
  await typeText(team);
  await activate(button("Create the team"));
  await see("#room-name", team);
  await activate(button("Invite somebody"));
  await activate(button("Create an invitation"));
  const invitation = await page.textContent(".invitation");
  await activate(button(/^Close$/));
  await activate(button(/^general$/));
  return invitation;
}

export async function readMentionAndSilenceRoom(team, device) {
  const { activate } = DEVICES[device];
  await activate(button(/^Inbox/));
  await activate(at(".unread .hit", team));
  await see(".line:focus", "thanks");
  await activate(button("Close the panel"));
  await activate(button(/^Notifications/));
  await activate(button("Nothing"));
  await see("[aria-current]", "silent");
}

export async function removeBobFromTeam(device) {
  const { activate } = DEVICES[device];
  await activate(at("#people button", "onerror"));
  await activate(button("Remove from the team"));
  await activate(button(/^remove /));
  await see("#team-results", "you removed");
  await activate(button(/^Dismiss$/));
}

export async function movePrivateRoomIntoTeam() {
  await say("/private dev");
  await waitEntered("p/dev", "dev");
  await say("earlier");
  await line("earlier").waitFor();
  await say("/team room keys/dev --from p/dev");
  await at("dialog .primary + button").click();
  await see("#room-state", "Everybody in keys");
  await waitEntered("keys/dev", "dev");
}

export async function countOldRooms() {
  return page.locator("#rooms").getByText("-old").count();
}

export async function inviteBobAndCemToPlans() {
  await see("#people", "cem");
  await say("/private plans");
  await click("Invite somebody");
  for (const name of ["onerror", "cem"]) await at(".choices label", name).click();
  await audit();
  await click("Invite");
}

export async function waitForBobAndCem() {
  await see(".mentions", "cem");
  await line("from Bob").waitFor();
}

export async function verifyBob() {
  await at("#log .nick", "onerror").click();
  await see(".menu h2", "onerror");
  await audit();
  await click("Verify…");
  await click("The codes match");
  await see(".card", ", verified");
}

export async function muteAndUnmuteBob() {
  await chooseInBobsMenu("Mute in this room");
  await see(".muted");
  await chooseInBobsMenu("Unmute");
  await gone(".muted");
}

export async function openConversationWithBob() {
  await chooseInBobsMenu("Send a message");
  await see("#room-state", "Only the two of you");
  await enter("plans");
}

export async function cancelRemovalOfCem() {
  await say("/remove cem");
  await see("dialog button", "Remove cem");
  await see("dialog", "onerror");
  await audit();
  await click("Cancel");
}

export async function removeCemFromMenu() {
  await at("#people button", "cem").click();
  await click("Remove from the room…");
  await click("Remove cem");
  await see("#toasts", "invited to the new");
  await gone("#people button", "cem");
}

export async function blockEve() {
  await see("#inbox .card");
  await click("Block");
  await see("#toasts", "undo this in Settings");
  await gone("#inbox .card");
}

export async function unblockEve() {
  await click("Settings");
  await see("dialog button", "Unblock");
  await audit();
  await at("dialog button", "Unblock").click();
  await see("dialog", "blocked nobody");
  await click("Close");
  await enter("eve");
  await line("psst").waitFor();
}
