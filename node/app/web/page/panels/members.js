// The people of the current room.

import { ask, confirm } from "../dialogs.js";
import { button, byId, h, update } from "../dom.js";
import { findTeam, teamNameOf, whyReadOnly } from "../teams/list.js";

/** @import { Command } from "./sidebar.js" */
/** @import { Member } from "../types.js" */

/**
 * @param {import("../transcript/line.js").Reader} reader
 * @param {Member[]} members
 * @param {Command} command
 * @param {import("../teams/dialog.js").OpenTeam} openTeam
 */
export function showMembers({ room, kind, me, isGuest }, members, command, openTeam) {
  const team = teamNameOf(room);
  const [isInTeam, canWrite] = [!!findTeam(team)?.role, !whyReadOnly(room)];
  const entry = (/** @type {Member} */ { author, nick, ambiguous, online, guest }) => {
    const parts = [
      h("span", { class: online ? "dot online" : "dot" }),
      h("bdi", {}, nick),
      ambiguous && h("small", {}, author.slice(0, 8)),
    ];
    const talk = { class: "entry", title: "Write a direct message", click: () => void command(`/msg ${author}`) };
    const canTalk = !isGuest && author !== me && !guest;
    return h("li", {}, canTalk ? h("button", talk, ...parts) : h("div", { class: "entry" }, ...parts));
  };
  const section = (/** @type {string} */ title, /** @type {boolean} */ online) => {
    const items = members.filter((member) => member.online === online).map(entry);
    return items.length ? [h("h2", {}, `${title} · ${items.length}`), h("ul", {}, ...items)] : [];
  };
  const showInvitation = h(
    "div",
    {},
    button("Show the invitation instead", () => command("/invite")),
  );
  const tools = [
    team && isInTeam && button("Invite somebody", () => openTeam(team, "Invite")),
    team && button("Members and rooms", () => openTeam(team)),
    kind === "private" &&
      !team &&
      button("Invite somebody", () =>
        ask("Invite", "Names or keys", { Invite: (who) => command(`/invite ${who}`) }, showInvitation),
      ),
    canWrite &&
      button("Set the topic", () =>
        ask("Topic", "The new topic, or - for none", { Set: (text) => command(`/topic ${text}`) }),
      ),
    kind !== "direct" &&
      !team &&
      button("Move to a new room", () =>
        ask("Move to a new private room", "Its label", { "Choose people": (label) => command(`/move ${label}`) }),
      ),
    team
      ? button("Close this room", () =>
          confirm(`Close ${room}?`, "You can open it again from the team’s list of rooms.", "Close the room", () =>
            command("/leave"),
          ),
        )
      : button("Leave", () =>
          confirm(`Leave ${room}?`, "Its history stays on this computer.", "Leave", () => command("/leave")),
        ),
  ];
  update(byId("members"), [room, kind, members, isInTeam, canWrite], () => [
    h("div", { id: "people" }, ...section("Online", true), ...section("Away", false)),
    h("div", { class: "tools owner" }, ...tools),
  ]);
}
