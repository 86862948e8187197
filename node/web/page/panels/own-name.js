// The user's name, and the one that a user without a name gets with their first message.

import { call, tryLater } from "../connection.js";
import { Remembered, byId, folded, h, update } from "../dom.js";

/** @import { Member, Room, State } from "../types.js" */

/** @type {Promise<string | null> | null} The login name, which is empty if there is none. */
let offered = null;
let isNameless = false;

/**
 * Only a room tells a name that the user has by default. So the browser keeps it for when no room is open.
 * @type {(state: State, room: Room | undefined) => string | null}
 */
function ownName({ me, nick, guest, rooms }, room = rooms[0]) {
  if (guest) return room?.nick ?? null;
  const remembered = new Remembered(me);
  const last = remembered.get("nick") || null;
  if (!room) return nick ?? last;
  if (room.nick !== last) remembered.set("nick", room.nick ?? "");
  return room.nick;
}

/** @type {(state: State, room: Room | undefined) => void} */
export function showOwnName(state, room) {
  const nick = ownName(state, room);
  isNameless = nick === null && !state.guest;
  if (isNameless) return void announce().catch(tryLater);
  offered = null;
  byId("own-nick").textContent = nick ?? "a guest";
  byId("name-note").hidden = true;
}

/**
 * Says that somebody who is online in the room has the user's name, until the user changes it or decides to keep it.
 * @type {(state: State, room: Room | undefined, members: Member[]) => void}
 */
export function showTakenName({ me, guest }, room, members) {
  const nick = room?.nick ?? "";
  const remembered = new Remembered(me);
  const isNamesake = (/** @type {Member} */ other) => other.author !== me && folded(other.nick) === folded(nick);
  const isTaken = !guest && nick !== "" && members.some((member) => member.online && isNamesake(member));
  byId("name-taken").hidden = !isTaken || remembered.get("kept name") === nick;
  update(byId("name-taken-text"), nick, () => [new Text("Somebody else here is also called "), h("bdi", {}, nick)]);
  byId("keep-name").onclick = () => {
    remembered.set("kept name", nick);
    byId("name-taken").hidden = true;
  };
}

/** Whether the user has no name, and the system offers none. */
export const needsName = async () => isNameless && (await offered) === "";

async function announce() {
  offered ??= call("offered-name");
  const login = await offered.catch((error) => {
    offered = null;
    throw error;
  });
  if (!isNameless || login === null) return;
  byId("own-nick").textContent = login || "unnamed";
  update(byId("name-note-text"), login, () =>
    login ? [new Text("You will appear as "), h("bdi", {}, login), new Text(".")] : [new Text("You have no name yet.")],
  );
  byId("name-note").hidden = false;
}
