// Adds colleagues to a team's private room.

import { openDialog } from "../dialogs.js";
import { h } from "../dom.js";
import { form } from "../teams/fields.js";
import { findTeam, loadTeams, teamNameOf } from "../teams/list.js";
import { privateRooms, roomLabel } from "../words.js";
import { PeoplePicker } from "./picker.js";

/** @param {import("../chat.js").Chat} chat */
export async function showAdd({ room, me, command }) {
  await loadTeams();
  const inRoom = privateRooms.get(room)?.members ?? [];
  const colleagues = findTeam(teamNameOf(room))?.members ?? [];
  // Nobody learns that a member has left the room, so members can be added again.
  const candidates = colleagues
    .filter(({ author }) => author !== me)
    .map(({ author, nick }) => ({ author, nick, note: inRoom.includes(author) ? "added before" : undefined }));
  if (candidates.length === 0) throw new Error("Nobody else is in the team yet.");
  const picker = new PeoplePicker("Find colleagues", candidates);
  picker.input.autofocus = true;
  picker.tickOnEnter();
  const add = async () => {
    const authors = picker.chosen;
    if (authors.length === 0) throw new Error("Choose somebody.");
    close();
    await command({ do: "invite", authors }, room);
  };
  const warning = h("p", {}, "They get all earlier messages, for good. You cannot take them out of this room again.");
  const { close } = openDialog(`Add people to ${roomLabel(room)}`, form("Add", add, picker.element, warning));
}
