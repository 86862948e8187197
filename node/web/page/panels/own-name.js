// The user's name, and the one that a user without a name gets with their first message.

import { call, tryLater } from "../connection.js";
import { byId, h, update } from "../dom.js";
import { shortKey } from "../words.js";

/** @import { Room, State } from "../types.js" */

/** @type {Promise<string | null> | null} The login name, which is empty if there is none. */
let offered = null;
let isNameless = false;

/** @type {(state: State, room: Room | undefined) => void} */
export function showOwnName({ me, guest, rooms }, room) {
  const nick = (room ?? rooms[0])?.nick;
  isNameless = nick === null && !guest;
  if (isNameless) return void announce(me).catch(tryLater);
  offered = null;
  byId("own-nick").textContent = nick ?? shortKey(me);
  byId("name-note").hidden = true;
}

/** @type {(me: string) => Promise<void>} */
async function announce(me) {
  offered ??= call("offered-name");
  const login = await offered.catch((error) => {
    offered = null;
    throw error;
  });
  if (!isNameless || login === null) return;
  const name = login || shortKey(me);
  const lead = login ? "You will appear as " : "You have no name, and will appear as the code ";
  byId("own-nick").textContent = name;
  update(byId("name-note-text"), name, () => [new Text(lead), h("bdi", {}, name), new Text(".")]);
  byId("name-note").hidden = false;
}
