// Inviting people to a team, and the invitations that are still open.

import { button, h, update } from "../dom.js";
import { departure } from "../people/former.js";
import { knownPeople } from "../people/known.js";
import { personName, shortKey } from "../words.js";
import { form, options, row, textInput } from "./fields.js";
import { isAdmin } from "./list.js";

/** @import { Tab } from "./dialog.js" */
/** @import { Team, TeamInvitation } from "../types.js" */

/**
 * Anybody can take a name, and an invitation opens the whole history. So this has the digits of the key.
 * @type {(person: {author: string, nick: string}) => string}
 */
function recipientLabel(person) {
  const parts = [`${personName(person)} (${shortKey(person.author)})`, departure(person.author)];
  return parts.filter(Boolean).join(" · ");
}

/** @type {(invitation: string) => HTMLElement} */
function copyable(invitation) {
  const text = h("code", { class: "invitation" }, invitation);
  const copy = button("Copy", async () => {
    await navigator.clipboard.writeText(invitation);
    copy.textContent = "Copied";
  });
  const how = "Give it to one person, who pastes it under “Join or create a team”. It is shown only this once.";
  return h("div", { class: "card" }, text, h("div", { class: "between" }, h("small", {}, how), copy));
}

/** @type {Tab} */
function sendingForm(dialog, name) {
  const toPassOn = h("div");
  const typed = textInput({
    required: true,
    pattern: "\\s*[^\\s\\p{Pd}]\\S*\\s*",
    title: "One name without spaces, or a key",
  });
  const other = h("label", {}, "Their name", typed);
  const adjust = () => {
    const hasPicked = picked.value !== "";
    typed.disabled = hasPicked;
    other.hidden = hasPicked;
  };
  /** @type {HTMLSelectElement} */
  const picked = h("select", { change: adjust });
  const send = async () => {
    const output = await dialog.run({ do: "invite_to_team", team: name, name: picked.value || typed.value.trim() });
    if (!output) return;
    toPassOn.replaceChildren(...(output.invitation ? [copyable(output.invitation)] : []));
    fields.reset();
    adjust();
  };
  const fields = form("Send the invitation", send, h("label", {}, "Or send one to", picked), other);
  const element = h("div", {}, fields, toPassOn);
  /** @type {ReturnType<typeof knownPeople> | undefined} */
  let known;
  const show = async (/** @type {Team} */ { members }) => {
    known ??= knownPeople(dialog.chat.rooms);
    const people = (await known)
      .filter(({ author }) => members.every((member) => member.author !== author))
      .sort((a, b) => a.nick.localeCompare(b.nick));
    const before = picked.value;
    const choices = options(people.map((person) => [person.author, recipientLabel(person)]));
    for (const choice of choices) choice.selected = choice.value === before;
    update(picked, people, () => [...options([["", "Choose a person, or type below"]]), ...choices]);
    adjust();
  };
  return { element, show };
}

/** @type {Tab} */
export function invitationsTab(dialog, name) {
  const made = h("div", { hidden: true });
  const open = h("div");
  const whoCan = h("p");
  const sending = sendingForm(dialog, name);
  const create = async () => {
    const output = await dialog.run({ do: "invite_to_team", team: name, name: null });
    if (!output?.invitation) return;
    made.replaceChildren(copyable(output.invitation));
    made.hidden = false;
  };
  /** @type {(invitation: TeamInvitation) => HTMLElement} */
  const entry = ({ id, by, to, expires_ms }) => {
    // The time also tells apart invitations that are addressed to nobody.
    const end = new Date(expires_ms).toLocaleString([], { dateStyle: "medium", timeStyle: "medium" });
    const facts = ["from ", h("bdi", {}, by), ` · valid until ${end}`];
    const about = [h("bdi", {}, to === null ? "For one person" : `For ${to}`), h("small", {}, ...facts)];
    return row(
      about,
      button("Cancel", () => dialog.run({ do: "cancel_invitation", team: name, invitation: id })),
    );
  };
  const controls = h(
    "div",
    { class: "stack" },
    h("p", {}, "With an invitation, one person can join within a week, and read the history of all rooms."),
    h("div", {}, button("Create an invitation", create, { class: "primary" })),
    made,
    sending.element,
    open,
  );
  const show = (/** @type {Team} */ team) => {
    const { invitations, members } = team;
    controls.hidden = !isAdmin(team);
    whoCan.hidden = isAdmin(team);
    const admins = members.filter(isAdmin).map(({ nick }) => nick);
    whoCan.textContent = `Only admins can invite people. Ask ${admins.join(" or ")}.`;
    if (isAdmin(team)) sending.show(team);
    // The invitation to copy is addressed to nobody. If no such one is open, it has been used or cancelled.
    if (invitations.every(({ to }) => to !== null)) made.hidden = true;
    update(open, invitations, () =>
      invitations.length ? [h("h3", {}, "Open invitations"), h("ul", {}, ...invitations.map(entry))] : [],
    );
  };
  return { element: h("div", {}, whoCan, controls), show };
}
