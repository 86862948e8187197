// Picks the people who are invited to a private room.

import { call } from "../connection.js";
import { openDialog } from "../dialogs.js";
import { attempt, button, h } from "../dom.js";
import { isColleague } from "../teams/list.js";
import { roomLabel } from "../words.js";
import { knownPeople } from "./known.js";
import { PeoplePicker } from "./picker.js";

/** @param {import("../chat.js").Chat} chat */
export async function showInvite({ room, rooms, me, command }) {
  const [people, { members }] = await Promise.all([knownPeople(rooms), call("about", { room })]);
  const inRoom = [me, ...members.map((member) => member.author)];
  const others = people.filter(({ author }) => !inRoom.includes(author));
  // Anybody can take a name, and an invitation opens the whole history.
  const candidates = others.map((person) => ({ ...person, showsKey: person.showsKey || !isColleague(person.author) }));
  const picker = new PeoplePicker("Find people", candidates);
  picker.input.autofocus = true;
  const invite = async () => {
    const authors = picker.chosen;
    const name = picker.input.value.trim();
    if (!authors.length && !name) throw new Error("Choose somebody, or type a name.");
    close();
    await command(authors.length ? { do: "invite", authors } : { do: "invite_by_name", name }, room);
  };
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    void attempt(invite);
  };
  const form = h(
    "form",
    { class: "stack", submit },
    picker.element,
    h(
      "small",
      {},
      "They can read all earlier messages. For somebody who is not listed, show the invitation and pass it on.",
    ),
    h(
      "div",
      { class: "buttons" },
      h("button", { class: "primary" }, "Invite"),
      button("Show the invitation instead", () => command({ do: "show_invitation" }, room)),
    ),
  );
  const { close } = openDialog(`Invite to ${roomLabel(room)}`, form);
}
