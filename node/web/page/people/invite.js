// Picks the people who are invited to a private room.

import { call } from "../connection.js";
import { openDialog } from "../dialogs.js";
import { attempt, button, folded, h } from "../dom.js";
import { shortKey } from "../words.js";
import { knownPeople } from "./known.js";

/** @param {import("../chat.js").Chat} chat */
export async function showInvite({ room, rooms, me, command }) {
  const [people, { members }] = await Promise.all([knownPeople(rooms), call("about", { room })]);
  for (const author of [me, ...members.map((member) => member.author)]) people.delete(author);
  const rows = [...people]
    .sort(([, a], [, b]) => a.localeCompare(b))
    .map(([author, nick]) => {
      const box = h("input", { type: "checkbox" });
      // Anybody can take a name, and an invitation opens the whole history.
      const element = h("label", { class: "entry" }, box, h("bdi", {}, nick), h("small", {}, shortKey(author)));
      return { author, nick, box, element };
    });
  const typed = h("input", { dir: "auto", autofocus: true, autocomplete: "off" });
  typed.addEventListener("input", () => {
    const wanted = folded(typed.value.trim());
    for (const { author, nick, box, element } of rows)
      element.hidden = !(box.checked || folded(nick).includes(wanted) || author.startsWith(wanted));
  });
  const invite = async () => {
    const authors = rows.filter(({ box }) => box.checked).map(({ author }) => author);
    const name = typed.value.trim();
    if (!authors.length && !name) throw new Error("Choose somebody, or type a name or a key.");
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
    h("label", {}, "Find people by name or key", typed),
    h("div", { class: "choices" }, ...rows.map((row) => row.element)),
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
  const { close } = openDialog(`Invite to ${room}`, form);
}
