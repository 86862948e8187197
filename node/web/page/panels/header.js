// The name and the state of the current room.

import { isConnected } from "../connection.js";
import { byId, h, update } from "../dom.js";
import { teamNameOf } from "../teams/list.js";
import { lockOf } from "../teams/lock.js";
import { withLinks } from "../transcript/markup.js";
import { linkRooms } from "../transcript/room-links.js";
import { awaitsTitle, isGroup, privateRooms, roomLabel } from "../words.js";

/** @import { Room } from "../types.js" */

const AUDIENCE = { public: "Open to this network", private: "Private", direct: "Only the two of you" };
/** @type {Record<string, string>} */
const UNITS = { m: "minute", h: "hour", d: "day" };
/** @type {Record<string, string>} This comes first, because a narrow screen cuts off the end. */
const TROUBLE = {
  paused: "Paused: it takes no new messages",
  failed: "Stopped by an error: see Settings › Network",
};

/** @type {Room | undefined} */
let shown;
/** @type {number | null} How many other people are online in that room, once they are counted. */
let online = null;
/** Whether there may be more of them. */
let isAtLeast = false;

/** @type {(count: number, noun: string) => string} */
const counted = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

/** @type {(room: Room) => string | false} */
function progress({ sync, state }) {
  if (state in TROUBLE || typeof sync !== "object") return false;
  // These numbers include reactions and edits, so they are no count of messages.
  const { held, of } = sync.catching_up;
  // The divisor keeps it below 100%.
  return `catching up: ${Math.floor((100 * held) / Math.max(of, held + 1))}%`;
}

/** @type {(room: Room) => string} */
function audience({ name, kind }) {
  if (awaitsTitle(name)) return "";
  if (isGroup(name)) {
    const former = privateRooms.get(name)?.former ?? [];
    return former.length > 0 ? `Group message, no longer reaches ${former.join(", ")}` : "Group message";
  }
  if (privateRooms.has(name)) return "Only people who were added";
  const team = teamNameOf(name);
  return team ? `Everybody in ${team}` : AUDIENCE[kind];
}

/** @type {(count: number) => string} */
function describeOnline(count) {
  if (count === 0) return "nobody else online";
  return `${isAtLeast ? "at least " : ""}${counted(count, "other")} online`;
}

/** @type {(room: Room) => string} */
function describe(room) {
  const { name, lifetime } = room;
  // A team's room may have brought older messages along, which stay.
  const what = teamNameOf(name) && !privateRooms.has(name) ? "new messages" : "messages";
  const parts = [
    isConnected() ? TROUBLE[room.state] : "Not connected",
    audience(room),
    lifetime && `${what} disappear after ${counted(parseInt(lifetime), UNITS[lifetime.slice(-1)] ?? "")}`,
    isConnected() && online !== null && describeOnline(online),
    isConnected() && progress(room),
  ];
  return parts.filter(Boolean).join(" · ");
}

/**
 * This counts people, as the list of members does. The number of peers would miss guests, and count the user's other devices.
 * @param {number | null} count
 * @param {boolean} [mayMissSome]
 */
export function showOnline(count, mayMissSome = false) {
  online = count;
  isAtLeast = mayMissSome;
  byId("room-state").textContent = byId("room-state").title = shown ? describe(shown) : "";
}

/** @type {(room: string, info: Room | undefined) => void} */
export function showHeader(room, info) {
  const label = roomLabel(room);
  update(byId("room-name"), [label, privateRooms.has(room)], () => {
    const name = new Text(label || "Choose a room");
    const lock = lockOf(room);
    return lock ? [name, lock] : [name];
  });
  const isSame = room === shown?.name;
  shown = info;
  showOnline(isSame ? online : null);
  for (const id of ["pins", "files", "levels", "room-menu"]) byId(`show-${id}`).hidden = !room;
  byId("show-levels").classList.toggle("silent", info?.notify === "none");
}

/** @type {(topic: string, links: string[], reader: import("../transcript/line.js").Reader) => void} */
export function showTopic(topic, links, reader) {
  const element = byId("topic");
  element.title = topic;
  update(element, topic, () => [...h("span", {}, ...withLinks(topic, links)).childNodes]);
  linkRooms(element, reader);
}
