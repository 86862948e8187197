// Steps of `tests/tests/web/attention/inbox.rs`.

import { click, context, line, page, say } from "../chromium.js";
import { at, audit, enter, gone, see } from "./attention.js";
import { press, waitForNotifications, typeText } from "./common.js";

const staysUnread = async () => {
  await see(".line.mentions:focus", "needle");
  await see("#kept-unread", "90 new");
  await gone("#inbox-count");
  await enter("design-team");
  await see("#rooms", "90 unread");
};

export async function joinDesignTeam() {
  await click("Join or create a room");
  await page.getByLabel("Room name, or").fill("Design Team");
  await click("Join");
  await see("#room-name", "design-team");
  await see("#text:focus");
}

export async function waitForMentionAmong90Unread() {
  await see("#rooms", "90 unread");
  await see("#inbox-count", "1");
  await waitForNotifications(1);
}

export async function jumpFromNotification() {
  await page.evaluate(() => window.notifications[0].onclick());
  await staysUnread();
}

export async function jumpFromSearch() {
  await say("/search needle in:#general");
  await see(".hit mark", /^needle$/);
  await audit();
  await page.click(".hit");
  await staysUnread();
}

export async function jumpFromInbox() {
  await say("/inbox");
  await click("Mark as unread");
  await see("#inbox-count", "1");
  await audit();
  await at(".unread .hit", "Mention · general").click();
  await staysUnread();
}

export async function markAllAsRead() {
  await click("Mark as unread");
  await click("Mark all as read");
  await gone("#inbox-count");
}

export async function readFromFirstUnread() {
  await page.click(".hit");
  await click("Go to the first");
  await see("[data-rule^=New] .text", /^news 1$/);
  await gone("#kept-unread");
  await click("Newest messages ↓");
  await gone("#rooms .count");
}

export async function markUnreadBesideSecondTab() {
  const tab = await context.newPage();
  await tab.goto(page.url());
  await tab.getByText("needle").waitFor();
  await line("news 88").hover();
  await click("More actions");
  await audit();
  await click("Mark as unread");
  await tab.getByText("3 new messages").waitFor();
  await see("[data-rule^=New]", "news 88");
  await page.reload();
  await see("#kept-unread", "3 new");
}

export async function waitForFourUnreadInBothTabs() {
  await see("#kept-unread", "4 new");
  await context.pages()[1].getByText("4 new messages").waitFor();
  await context.pages()[1].close();
}

export async function typeRightAfterEnteringRoom() {
  await enter("design-team");
  await typeText("typed at once");
  await press("Enter");
  await line("typed at once").waitFor();
}

export async function goToUnreadRoomByKeys() {
  await press("Alt+Shift+ArrowDown");
  await see("#room-name", "general");
  await gone("#rooms .count");
}

export async function markUnreadByCommand() {
  await say("/unread");
  await see("#kept-unread", "1 new");
}

export async function useRoomSwitcher() {
  await press("Control+k");
  await see("#places");
  await see("#places", "onerror");
  await audit();
  await typeText("des");
  await press("Enter");
  await see("#room-name", "design-team");
}

export async function waitForOneMention() {
  await waitForNotifications(1);
  await see("#inbox-count", "1");
}

export async function openInvitationFromNotification() {
  await waitForNotifications(2);
  await page.evaluate(() => window.notifications[1].onclick());
  await see("#panel .card", "invites you to plans");
  await see("#panel .unread", "look");
  await audit();
}

export async function searchWithFilters() {
  await say("/search from:me");
  await see(".hit", "later");
  await say("/search in:nowhere x");
  await see(".error", "nowhere");
  await say("/search from:Ann Lee");
  await see("#panel .empty", /in quotes: from:.Ann Lee/);
  await say("/search filler");
  await click("Show older ones");
  await see(".hit", /filler 0$/);
  await click("Close the panel");
}

export async function findSilencedMention() {
  await say("/inbox");
  await see("#panel .unread", "silenced");
}

export async function notificationBodies() {
  return page.evaluate(() => window.notifications.map(({ body }) => body));
}

export async function silenceGeneral() {
  await enter("general");
  await click("Notifications");
  await click("Nothing");
  await see(".silent");
  await enter("other");
}

export async function notifyOfAllInGeneral() {
  await enter("general");
  await click("Notifications");
  await click("All messages");
  await gone(".silent");
  await enter("other");
}
