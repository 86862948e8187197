// Joining or creating a room.

import { hasSecret } from "../composer/drafts.js";
import { call, tryLater } from "../connection.js";
import { ask } from "../dialogs.js";
import { button, h, sleep, update } from "../dom.js";
import { LIFETIMES } from "../words.js";

/** @import { Command } from "../buttons.js" */
/** @import { NearbyRoom } from "../types.js" */

const REFRESH_MS = 2000;

/** @type {(room: string, command: Command, joinTeam: (invitation: string) => unknown) => Promise<void>} */
export async function showJoin(room, command, joinTeam) {
  const lifetimeSelect = h(
    "select",
    { id: "keep" },
    ...Object.entries(LIFETIMES).map(([value, text]) => h("option", { value }, text)),
  );
  const relayInput = h("input", { id: "via", autocomplete: "off", spellcheck: "false", placeholder: "HOST:PORT:CODE" });
  const relay = () => relayInput.value.replace(/\s/g, "");
  const choices = {
    Join: (/** @type {string} */ name) => {
      if (/~team~/i.test(name)) return joinTeam(name);
      if (name.includes("~") || hasSecret(name)) return command({ do: "accept", invitation: name });
      if (lifetimeSelect.value)
        throw new Error("Only a new private room can have disappearing messages: choose “Create as private”.");
      if (relay()) throw new Error("Only a private room can use a relay: choose “Create as private”.");
      return command({ do: "join_by_name", name });
    },
    "Create as private": (/** @type {string} */ name) =>
      command({ do: "create_private", name, keep: lifetimeSelect.value || null, relay: relay() || null }),
  };
  const note = "Anybody on this network can join a room by its name. A private room needs an invitation.";
  const nearby = h("section", { id: "nearby", hidden: true });
  const extraFields = [
    h("label", {}, "Disappearing messages (new private rooms only)", lifetimeSelect),
    h("label", {}, "Relay address (optional, to use a new private room over the internet)", relayInput),
    h("small", {}, note),
    nearby,
  ];
  const close = ask("Join or create a room", "Room name, or an invitation", choices, ...extraFields);
  relayInput.addEventListener("keydown", ({ key }) => {
    const create = relayInput.closest("dialog")?.querySelector("form button:last-child");
    if (key === "Enter" && create instanceof HTMLElement) create.click();
  });
  /** @type {(room: NearbyRoom) => HTMLElement} */
  const entry = ({ name, peers }) => {
    const enter = async () => {
      await command({ do: "join", room: name });
      close();
    };
    const join = button(h("bdi", {}, name), enter, { class: "entry" });
    join.append(h("small", {}, peers === 1 ? "1 person" : `${peers} people`));
    return h("li", {}, join);
  };
  const refresh = async () => {
    const rooms = await call("nearby", { room: room || null });
    nearby.hidden = rooms.length === 0;
    update(nearby, rooms, () => [h("h3", {}, "Others on this network are in"), h("ul", {}, ...rooms.map(entry))]);
  };
  while (nearby.closest("dialog[open]")) {
    await refresh().catch(tryLater);
    await sleep(REFRESH_MS);
  }
}
