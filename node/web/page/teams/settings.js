// A team's relay, and leaving the team.

import { button, h, update } from "../dom.js";
import { form, relayField } from "./fields.js";
import { isAdmin } from "./list.js";

/** @import { Tab } from "./dialog.js" */
/** @import { Team } from "../types.js" */

/** @type {Tab} */
export function settingsTab(dialog, name) {
  const state = h("div", { class: "between" });
  const leaving = h("div");
  const field = relayField("Relay address", { required: true });
  const scope = h("small", {}, "This applies to your computer only. An admin sets the relay for everybody.");
  const set = async () => {
    if (await dialog.run({ do: "set_team_relay", team: name, relay: field.address() })) setting.reset();
  };
  const setting = form("Use this relay", set, field.element, scope);
  const show = (/** @type {Team} */ team) => {
    const { role, relay, joining, members } = team;
    scope.hidden = isAdmin(team);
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
        ? h("p", {}, "You own this team. To leave it, first choose “Make owner” for somebody under “Members”.")
        : button(joining ? "Give up joining" : "Leave the team", () => dialog.run({ do: "leave_team", team: name })),
    ]);
  };
  return { element: h("div", { class: "stack" }, state, setting, h("h3", {}, "Leaving"), leaving), show };
}
