// The name and the state of the current room.

import { byId, h, update } from "../dom.js";
import { teamNameOf } from "../teams/list.js";

/** @import { Room } from "../types.js" */

const AUDIENCE = { public: "Open to the LAN", private: "Private", direct: "Only the two of you" };

/** @type {(room: Room) => string} */
function describe({ name, kind, peers, sync, state, lifetime }) {
  const catchingUp = typeof sync === "object" && `catching up: ${sync.catching_up.held} of ${sync.catching_up.of}`;
  const link = peers === 0 ? "no other node" : `${peers} ${peers === 1 ? "peer" : "peers"}`;
  const trouble = ["paused", "failed"].includes(state) && state;
  const readers = teamNameOf(name) ? "The whole team" : AUDIENCE[kind];
  const audience = lifetime ? `${readers}, keeps ${lifetime}` : readers;
  return [audience, link, trouble || catchingUp || (sync === "in_sync" && "in sync")].filter(Boolean).join(" · ");
}

/** @type {(room: string, info: Room | undefined) => void} */
export function showHeader(room, info) {
  const team = teamNameOf(room);
  update(byId("room-name"), room, () =>
    team
      ? [h("span", { class: "team-prefix" }, `${team}/`), new Text(room.slice(team.length + 1))]
      : [new Text(room || "No room")],
  );
  byId("room-state").textContent = info ? describe(info) : "";
  for (const id of ["pins", "files", "levels", "room-menu"]) byId(`show-${id}`).hidden = !room;
  byId("show-levels").classList.toggle("silent", info?.notify === "none");
}
