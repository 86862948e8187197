// Opens the direct message with one person, or the group message with several colleagues.

import { h } from "../dom.js";
import { CommandDialog } from "../teams/command-dialog.js";
import { form } from "../teams/fields.js";
import { loadTeams } from "../teams/list.js";
import { knownPeople } from "./known.js";
import { PeoplePicker } from "./picker.js";

/** @param {import("../chat.js").Chat} chat */
export async function showWrite(chat) {
  await loadTeams();
  const people = await knownPeople(chat.rooms);
  const candidates = people.filter(({ author }) => author !== chat.me);
  const picker = new PeoplePicker("Find people", candidates);
  picker.input.autofocus = true;
  picker.tickOnEnter();

  const dialog = new CommandDialog(chat, "Write to people");
  const open = () => {
    const authors = picker.chosen;
    const [author] = authors;
    if (!author) throw new Error("Choose somebody.");
    return dialog.run(authors.length === 1 ? { do: "message", author } : { do: "open_group", authors });
  };
  const note = h("small", {}, "Choose one person, or several people of one team for a group message.");
  const nobody = h("p", {}, "Nobody else is in your rooms or teams yet.");
  dialog.content.append(candidates.length > 0 ? form("Write", open, picker.element, note) : nobody);
  dialog.open();
}
