// The dialog of one team. Its lists follow the team, while its forms keep what the user has typed.

import { button, h, update } from "../dom.js";
import { backupReminder } from "../panels/backup.js";
import { capitalized } from "../words.js";
import { CommandDialog } from "./command-dialog.js";
import { invitationsTab } from "./invitations.js";
import { findTeam, loadTeams } from "./list.js";
import { changesTab, membersTab } from "./members.js";
import { roomsTab } from "./rooms.js";
import { settingsTab } from "./settings.js";

/** @import { Chat } from "../chat.js" */
/** @import { Team } from "../types.js" */
/** @typedef {(dialog: CommandDialog, name: string) => {element: HTMLElement, show: (team: Team) => void}} Tab */
/** @typedef {"Members" | "Invite" | "Rooms" | "Changes" | "Settings"} TabName */
/** @typedef {(name: string, tab?: TabName) => unknown} OpenTeam */

const TABS = {
  Members: membersTab,
  Invite: invitationsTab,
  Rooms: roomsTab,
  Changes: changesTab,
  Settings: settingsTab,
};

/** @type {(team: Team) => string[]} */
function tabsOf({ role, joining, behind }) {
  if (role) return Object.keys(TABS);
  // The address of a relay may be what this computer lacks.
  if (behind) return ["Rooms", "Settings"];
  return joining ? ["Settings"] : ["Rooms", "Changes"];
}

/** @type {(chat: Chat, name: string, wanted?: string) => Promise<void>} */
export async function showTeam(chat, name, wanted = "Members") {
  await loadTeams();
  const dialog = new CommandDialog(chat, `Team ${name}`, redraw);
  const tabs = Object.entries(TABS).map(([title, build]) => ({ title, ...build(dialog, name) }));
  const head = h("div", { class: "stack" });

  function redraw() {
    const team = findTeam(name);
    if (!team) return dialog.close();
    const titles = tabsOf(team);
    const current = titles.includes(wanted) ? wanted : titles[0];
    const chooser = (/** @type {string} */ title) =>
      button(
        title,
        () => {
          wanted = title;
          dialog.tell([]);
          redraw();
        },
        { "aria-current": title === current && "true" },
      );
    update(head, [team.standing, team.alerts, team.needs_backup, titles, current], () => [
      h("p", { class: team.role ? "dim" : "banner" }, `${capitalized(team.standing)}.`),
      ...team.alerts.map((alert) => h("p", { class: "banner" }, `${alert}.`)),
      ...(team.needs_backup ? [backupReminder()] : []),
      h("div", { class: "tabs", hidden: titles.length === 1 }, ...titles.map(chooser)),
    ]);
    for (const { title, element, show } of tabs) {
      element.hidden = title !== current;
      if (title === current) show(team);
    }
  }

  dialog.content.classList.add("has-tabs");
  // Its buttons come and go, and its inputs are seldom what the user has come for.
  dialog.content.tabIndex = -1;
  dialog.content.autofocus = true;
  dialog.content.append(head, ...tabs.map((tab) => tab.element));
  dialog.open();
}
