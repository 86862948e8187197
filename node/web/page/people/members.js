// The people of the current room.

import { ask, confirm } from "../dialogs.js";
import { attempt, button, byId, h, toast, update } from "../dom.js";
import { findTeam, teamNameOf, whyReadOnly } from "../teams/list.js";
import { awaitsTitle, isGroup, privateRooms, roomLabel, shortKey } from "../words.js";
import { departure } from "./former.js";

/** @import { Chat } from "../chat.js" */
/** @import { Button, Member } from "../types.js" */

/** @type {(room: string) => string} */
function leaveLabel(room) {
  if (isGroup(room)) return "Close this group message";
  return teamNameOf(room) && !privateRooms.has(room) ? "Close this room" : "Leave";
}

/** @type {(chat: Chat, members: Member[]) => void} */
export function showMembers(chat, members) {
  const { room, kind, me, isGuest } = chat.reader();
  const { openTeam } = chat;
  const command = (/** @type {Button} */ pressed) => attempt(() => chat.command(pressed, room));
  const team = teamNameOf(room);
  const isInTeam = !!findTeam(team)?.role;
  const isPrivate = privateRooms.has(room);
  const isForWholeTeam = !!team && !isPrivate;
  const canWrite = !whyReadOnly(room);
  const entry = (/** @type {Member} */ { author, nick, ambiguous, unknown, online, muted }) => {
    const placeholder = author === me ? "You" : "Somebody";
    const mark = departure(author);
    const parts = [
      h("span", { class: online ? "dot online" : "dot" }),
      h("bdi", {}, unknown ? placeholder : nick),
      ambiguous && h("small", {}, shortKey(author)),
      mark && h("small", {}, mark),
      muted && h("small", {}, "muted"),
    ];
    if (isGuest || author === me) return h("li", {}, h("div", { class: "entry" }, ...parts));
    const attributes = { class: "entry", "aria-haspopup": "dialog", "data-id": author };
    const person = h("button", attributes, ...parts);
    person.addEventListener("click", () => void chat.showPerson({ author, nick }, person));
    return h("li", {}, person);
  };
  const section = (/** @type {string} */ title, /** @type {Member[]} */ people) => {
    const items = people.map(entry);
    return items.length ? [h("h2", {}, `${title} · ${items.length}`), h("ul", {}, ...items)] : [];
  };
  const leave = async () => {
    await chat.command({ do: "leave" }, room);
    // The command itself says what closing a team's room means.
    if (team) return;
    toast(`The messages of ${roomLabel(room)} stay on this computer. You can return with “Join or create a room”.`);
  };
  const effect = "You get no new messages there until a member adds you again. The earlier ones stay on this computer.";
  const askToLeave = () => confirm(`Leave ${roomLabel(room)}?`, effect, "Leave the room", leave);
  const isPrivateRoom = isPrivate && !isGroup(room);
  const tools = [
    isPrivateRoom && isInTeam && button("Add people", async () => (await import("./add.js")).showAdd(chat)),
    isForWholeTeam && isInTeam && button("Invite somebody", () => openTeam(team, "Invite")),
    isForWholeTeam && button("Members and rooms", () => openTeam(team)),
    kind === "private" &&
      !team &&
      button("Invite somebody", async () => (await import("./invite.js")).showInvite(chat)),
    canWrite &&
      button("Set the topic", () =>
        ask("Topic", "The new topic, or - for none", {
          Set: (text) => command({ do: "set_topic", text: text === "-" ? "" : text }),
        }),
      ),
    team &&
      !isGroup(room) &&
      canWrite &&
      button("Rename this room", async () => (await import("../teams/rename.js")).showRename(chat, room)),
    kind !== "direct" &&
      !team &&
      button("Move to a new room", () =>
        ask("Move to a new private room", "Name of the new room", {
          "Choose people": (name) => command({ do: "move", name }),
        }),
      ),
    button(leaveLabel(room), isPrivateRoom ? askToLeave : leave),
  ];
  const online = members.filter((member) => member.online);
  const away = members.filter((member) => !member.online);
  const marks = members.map((member) => departure(member.author));
  const hasTools = room !== "" && !awaitsTitle(room);
  update(byId("members"), [room, kind, isPrivate, hasTools, members, marks, isInTeam, canWrite], () => [
    h("div", { id: "people" }, ...section("Online", online), ...section("Away", away)),
    h("div", { class: "tools owner", hidden: !hasTools }, ...tools),
  ]);
}
