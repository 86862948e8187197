// The rooms of a team, and a new one.

import { button, h, update } from "../dom.js";
import { roomLabel, roomTitles } from "../words.js";
import { exportSection } from "./export.js";
import { row } from "./fields.js";
import { absenceLabel, isAdmin } from "./list.js";
import { showRename } from "./rename.js";

/** @import { Tab } from "./dialog.js" */
/** @import { Button, Team } from "../types.js" */

/** @type {Tab} */
export function roomsTab(dialog, name) {
  const absence = (/** @type {string} */ room) => absenceLabel(room, dialog.chat.rooms);
  /** @type {(room: string, team: Team) => HTMLElement} */
  const entry = (room, team) => {
    const isArchived = team.archived.includes(room);
    const facts = [roomTitles.has(room) && room, isArchived && "archived", absence(room)].filter(Boolean).join(" · ");
    /** @type {(label: string, pressed: Button) => HTMLElement} */
    const action = (label, pressed) => button(label, () => dialog.run(pressed), { "aria-label": `${label} ${room}` });
    /** @type {Button} */
    const open = { do: "join", room };
    // The keyboard needs only one stop for opening a room.
    const title = button(h("bdi", {}, roomLabel(room)), () => dialog.run(open), { class: "room-title", tabindex: -1 });
    const rename = button("Rename", () => showRename(dialog.chat, room, dialog), { "aria-label": `Rename ${room}` });
    return row(
      [title, h("small", {}, facts)],
      action("Open", open),
      team.role !== null && !isArchived && rename,
      isAdmin(team) && action(isArchived ? "Unarchive" : "Archive", { do: "archive", room, archived: !isArchived }),
    );
  };
  const list = h("ul");
  const create = async () => (await import("../panels/join.js")).showJoin(dialog.chat, name);
  const creation = h("div", {}, button("New room", create, { class: "primary" }));
  const show = (/** @type {Team} */ team) => {
    const { role, rooms, archived } = team;
    creation.hidden = !role;
    const shown = [role, rooms, archived, team.titles, rooms.map(absence)];
    update(list, shown, () => rooms.map((listed) => entry(listed, team)));
  };
  return { element: h("div", { class: "stack" }, list, creation, exportSection(dialog, name)), show };
}
