// The menu on a person.

import { call } from "../connection.js";
import { h } from "../dom.js";
import { openMenu } from "../menu.js";
import { findTeam, isAdmin, isColleague, teamNameOf } from "../teams/list.js";
import { personName, privateRooms, shortKey } from "../words.js";
import { departure } from "./former.js";
import { block } from "./waiting.js";

/** @type {(chat: import("../chat.js").Chat, who: {author: string, nick: string}, anchor: Element) => Promise<void>} */
export async function showPerson(chat, { author, nick }, anchor) {
  const { room, kind } = chat.reader();
  const [{ members }, partners] = await Promise.all([call("about", { room }), call("partners")]);
  const isThem = (/** @type {{author: string}} */ person) => person.author === author;
  const member = members.find(isThem);
  const contact = partners.find(isThem);
  const team = findTeam(teamNameOf(room));
  const role = team?.members.find(isThem)?.role;
  const outranks = !!team && !!role && (team.role === "owner" || (isAdmin(team) && role === "member"));
  const privateRoom = privateRooms.get(room);
  const canLeaveOut = !!team?.role && !!privateRoom && !privateRoom.group && privateRoom.members.includes(author);
  const hasOwnNode = !member?.guest;
  const run = (/** @type {import("../types.js").Button} */ button) => () => chat.command(button, room);
  // Only its key says who a stranger is.
  const needsKey = member?.ambiguous || !isColleague(author);
  const facts = [needsKey && shortKey(author), role, contact?.verified && "verified", contact?.blocked && "blocked"];
  facts.push(departure(author));
  openMenu(
    personName({ author, nick }),
    anchor,
    [
      hasOwnNode && !contact?.blocked && ["Send a message", run({ do: "message", author })],
      hasOwnNode && ["Verify…", run({ do: "verify", author })],
      [member?.muted ? "Unmute" : "Mute in this room", run({ do: "mute", author, muted: !member?.muted })],
      hasOwnNode &&
        (contact?.blocked
          ? ["Unblock", run({ do: "block", author, blocked: false })]
          : ["Block", () => block(chat, nick, author)]),
      kind === "private" && !team && !!member && ["Remove from the room…", run({ do: "remove", author })],
      canLeaveOut && [`New room without ${nick}…`, run({ do: "remove", author })],
      outranks && ["Remove from the team…", run({ do: "remove_from_team", team: team.name, author })],
    ],
    h("small", {}, facts.filter(Boolean).join(" · ")),
  );
}
