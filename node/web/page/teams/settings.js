// A team's relay, and leaving the team.

import { button, h, update } from "../dom.js";
import { personName, shortKey } from "../words.js";
import { form, options, relayField } from "./fields.js";
import { isAdmin } from "./list.js";

/** @import { Tab } from "./dialog.js" */
/** @import { Team } from "../types.js" */

/** @type {Tab} */
function handoverForm(dialog, name) {
  const successor = h("select", { required: true });
  const handOver = () => dialog.run({ do: "make_owner", team: name, author: successor.value });
  const fields = form("Make owner", handOver, h("label", {}, "The new owner", successor));
  const element = h("details", {}, h("summary", {}, "Hand the team over"), fields);
  const show = (/** @type {Team} */ { role, members }) => {
    const others = members.filter(({ author }) => author !== dialog.chat.me);
    element.hidden = role !== "owner" || others.length === 0;
    /** @type {(member: Team["members"][0]) => [string, string]} */
    const choice = (member) => {
      const hasNamesake = others.some((other) => other !== member && personName(other) === personName(member));
      return [member.author, personName(member) + (hasNamesake ? ` (${shortKey(member.author)})` : "")];
    };
    const choices = others.map(choice);
    update(successor, choices, () => options([["", "Choose a member"], ...choices]));
  };
  return { element, show };
}

/** @type {Tab} */
export function settingsTab(dialog, name) {
  const state = h("div", { class: "between" });
  const leaving = h("div");
  const handover = handoverForm(dialog, name);
  const field = relayField("Relay address", { required: true });
  const scope = h("small", {}, "This applies to your computer only. An admin sets the relay for everybody.");
  const set = async () => {
    if (await dialog.run({ do: "set_team_relay", team: name, relay: field.address() })) setting.reset();
  };
  const setting = form("Use this relay", set, field.element, scope);
  const show = (/** @type {Team} */ team) => {
    const { role, relay, joining, members } = team;
    scope.hidden = isAdmin(team);
    handover.show(team);
    update(state, [role, relay], () => [
      h(
        "p",
        {},
        relay
          ? `The team uses the relay ${relay}.`
          : "The team has no relay. To chat over the internet it needs one: a computer that all members can reach, and that passes on their encrypted messages.",
      ),
      ...(relay && isAdmin(team)
        ? [button("Turn off", () => dialog.run({ do: "set_team_relay", team: name, relay: null }))]
        : []),
    ]);
    update(leaving, [role, joining, members.length], () => [
      role === "owner" && members.length > 1
        ? h("p", {}, "You own this team. To leave it, first hand it over.")
        : button(joining ? "Give up joining" : "Leave the team", () => dialog.run({ do: "leave_team", team: name })),
    ]);
  };
  return {
    element: h("div", { class: "stack" }, state, setting, h("h3", {}, "Leaving"), leaving, handover.element),
    show,
  };
}
