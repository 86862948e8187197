// The user's name, and the one that a user without a name gets with their first message.

import { call, tryLater } from "../connection.js";
import { byId, h, update } from "../dom.js";

/** @import { Room, State } from "../types.js" */

/** @type {Promise<string | null> | null} The login name, which is empty if there is none. */
let offered = null;
let isNameless = false;

/** @type {(state: State, room: Room | undefined) => void} */
export function showOwnName({ nick: profileNick, guest, rooms }, room) {
  const { nick } = room ?? rooms[0] ?? { nick: profileNick };
  isNameless = nick === null && !guest;
  if (isNameless) return void announce().catch(tryLater);
  offered = null;
  byId("own-nick").textContent = nick ?? "a guest";
  byId("name-note").hidden = true;
}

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
