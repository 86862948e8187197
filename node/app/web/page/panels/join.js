// Joining or creating a room.

import { hasSecret } from "../composer/composer.js";
import { call, tryLater } from "../connection.js";
import { ask } from "../dialogs.js";
import { button, h, sleep, update } from "../dom.js";

/** @import { Command } from "./sidebar.js" */
/** @import { NearbyRoom } from "../types.js" */

const REFRESH_MS = 2000;

/**
 * Other chats write `#` before a room's name. `/join` takes a name as it is.
 * @type {(name: string) => string}
 */
const withoutHash = (name) => name.replace(/^#(?=.)/, "");

/** @type {(room: string, command: Command) => Promise<void>} */
export async function showJoin(room, command) {
  const choices = {
    Join: (/** @type {string} */ name) =>
      command(name.includes("~") || hasSecret(name) ? `/accept ${name}` : `/join ${withoutHash(name)}`),
    "Create as private": (/** @type {string} */ name) => command(`/private ${name}`),
  };
  const note = "Anybody on this network can join a room by its name. A private room needs an invitation.";
  const nearby = h("section", { id: "nearby", hidden: true });
  const close = ask("Join or create a room", "Its name, or an invitation", choices, h("small", {}, note), nearby);
  /** @type {(room: NearbyRoom) => HTMLElement} */
  const entry = ({ name, peers }) => {
    const join = button(h("bdi", {}, name), async () => (await command(`/join ${name}`), close()), { class: "entry" });
    join.append(h("small", {}, peers === 1 ? "1 person" : `${peers} people`));
    return h("li", {}, join);
  };
  const refresh = async () => {
    const rooms = await call("nearby", { room: room || null });
    nearby.hidden = rooms.length === 0;
    update(nearby, rooms, () => [h("h3", {}, "Others on this network are in"), h("ul", {}, ...rooms.map(entry))]);
  };
  for (; nearby.closest("dialog[open]"); await sleep(REFRESH_MS)) await refresh().catch(tryLater);
}
