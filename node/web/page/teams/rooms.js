// The rooms of a team, and a new one.

import { button, h, update } from "../dom.js";
import { privateRooms, roomTitle, roomTitles, withoutPrefix } from "../words.js";
import { exportSection } from "./export.js";
import { row } from "./fields.js";
import { absenceLabel, isAdmin } from "./list.js";
import { lockOf } from "./lock.js";
import { showRename } from "./rename.js";

/** @import { Tab } from "./dialog.js" */
/** @import { Button, Team } from "../types.js" */

/** @type {Tab} */
export function roomsTab(dialog, name) {
  const absence = (/** @type {string} */ room) => absenceLabel(room, dialog.chat.rooms);
  /** @type {(room: string, team: Team) => HTMLElement} */
  const entry = (room, team) => {
    const isArchived = team.archived.includes(room);
    const isPrivate = privateRooms.has(room);
    const spoken = roomTitle(room);
    const facts = isPrivate
      ? []
      : [roomTitles.has(room) && withoutPrefix(room), isArchived && "archived", absence(room)];
    /** @type {(label: string, pressed: Button) => HTMLElement} */
    const action = (label, pressed) => button(label, () => dialog.run(pressed), { "aria-label": `${label} ${spoken}` });
    /** @type {Button} */
    const open = { do: "join", room };
    // The keyboard needs only one stop for opening a room.
    const title = button(h("bdi", {}, roomTitle(room)), () => dialog.run(open), { class: "room-title", tabindex: -1 });
    const rename = button("Rename", () => showRename(dialog.chat, room, dialog), { "aria-label": `Rename ${spoken}` });
    return row(
      [title, lockOf(room), h("small", {}, facts.filter(Boolean).join(" · "))],
      action("Open", open),
      team.role !== null && !isArchived && rename,
      isAdmin(team) &&
        !isPrivate &&
        action(isArchived ? "Unarchive" : "Archive", { do: "archive", room, archived: !isArchived }),
    );
  };
  const list = h("ul");
  const create = async () => (await import("../panels/join.js")).showJoin(dialog.chat, name);
  const creation = h("div", {}, button("New room", create, { class: "primary" }));
  const show = (/** @type {Team} */ team) => {
    const { role, archived } = team;
    const ownRooms = team.private_rooms.filter(({ group, left }) => !group && !left);
    const rooms = [...team.rooms, ...ownRooms.map((room) => room.name)];
    creation.hidden = !role;
    const shown = [role, rooms, archived, team.titles, rooms.map(absence)];
    update(list, shown, () => rooms.map((listed) => entry(listed, team)));
  };
  return { element: h("div", { class: "stack" }, list, creation, exportSection(dialog, name)), show };
}
