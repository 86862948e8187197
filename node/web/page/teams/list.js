// The user's teams, as the program has last listed them.

import { call, tryLater } from "../connection.js";
import { folded } from "../dom.js";
import { awaitsTitle, isGroup, privateRooms, roomTitles, wholeTeamRooms } from "../words.js";

/** @import { Room, Team } from "../types.js" */

/** @type {Team[]} */
export const teams = [];
const changes = new EventTarget();
let asked = 0;
let answered = 0;

/** @type {(name: string) => string} */
const firstWord = (name) => name.split(" ", 1).join("");

/**
 * Calls a group by first names, so that all are seen. A first name that two colleagues share stays whole.
 * @param {Team} team
 */
function shortenGroupTitles({ members, private_rooms }) {
  const nicks = members.map(({ nick }) => nick);
  /** @type {(name: string) => string} */
  const shortened = (name) => {
    const namesakes = nicks.filter((nick) => folded(firstWord(nick)) === folded(firstWord(name)));
    const isOnlyOne = namesakes.length === 1 && namesakes[0] === name;
    return isOnlyOne ? firstWord(name) : name;
  };
  for (const { name } of private_rooms.filter(({ group }) => group)) {
    const names = roomTitles.get(name)?.split(", ") ?? [];
    if (names.length > 1) roomTitles.set(name, names.map(shortened).join(", "));
  }
}

export async function loadTeams() {
  asked++;
  const number = asked;
  const listed = await call("team-list");
  // Answers can overtake each other.
  if (number < answered) return;
  teams.splice(0, teams.length, ...listed);
  roomTitles.clear();
  for (const [room, title] of teams.flatMap((team) => team.titles)) roomTitles.set(room, title);
  privateRooms.clear();
  for (const room of teams.flatMap((team) => team.private_rooms)) privateRooms.set(room.name, room);
  for (const team of teams) shortenGroupTitles(team);
  wholeTeamRooms.clear();
  for (const room of teams.flatMap((team) => team.rooms)) wholeTeamRooms.add(room);
  answered = number;
  changes.dispatchEvent(new Event("change"));
}

/**
 * Waits until a room that has only just arrived can be called by its title.
 * @param {string} room
 */
export async function loadTitle(room) {
  if (awaitsTitle(room)) await loadTeams().catch(tryLater);
}

/** @type {(listener: () => void, signal?: AbortSignal) => void} */
export const followTeams = (listener, signal) => changes.addEventListener("change", listener, { signal });

/**
 * Returns `acme` for `acme/dev`, also before the team is listed.
 * @type {(room: string) => string | undefined}
 */
export const teamNameOf = (room) => /^(?!p\/|dm\/)([^/]+)\//.exec(room)?.[1];

/**
 * Returns the team under whose name a room is shown. A group message stands among the direct messages instead.
 * @type {(room: string) => string | undefined}
 */
export const shownTeamOf = (room) => (isGroup(room) ? undefined : teamNameOf(room));

/** @type {(name: string | undefined) => Team | undefined} */
export const findTeam = (name) => teams.find((team) => team.name === name);

export const needsBackup = () => teams.some((team) => team.needs_backup);

/** @type {(author: string) => boolean} */
export const isColleague = (author) => teams.some(({ members }) => members.some((member) => member.author === author));

/** @type {(who: {role: string | null}) => boolean} */
export const isAdmin = ({ role }) => role === "admin" || role === "owner";

/** @type {(room: string) => boolean} */
export const hasEarlierSuffix = (room) => /-old(-?\d+)?$/.test(room);

/**
 * Whether a room is an earlier one, whose messages a room of its team shows.
 * @param {string} room
 */
function isTeamHistory(room) {
  // The team's list lacks such a room, but also one that was just created. The suffix tells them apart.
  return !!teamNameOf(room) && hasEarlierSuffix(room) && !findTeam(teamNameOf(room))?.rooms.includes(room);
}

/**
 * Whether a room belongs in the user's list.
 * @type {(room: Room) => boolean}
 */
export const isListed = ({ name, closed }) => !closed && !isTeamHistory(name);

/**
 * Returns the rooms of the user's teams that they have closed or left.
 * @type {(rooms: Room[]) => string[]}
 */
export function closedRooms(rooms) {
  const listed = new Set(rooms.filter(isListed).map(({ name }) => name));
  return teams.flatMap((team) => team.rooms).filter((name) => !listed.has(name));
}

/**
 * Returns another listed room of a room's team, in which the user can write, and whose messages last as long.
 * @type {(name: string, rooms: Room[]) => string | undefined}
 */
export function siblingRoom(name, rooms) {
  // What is typed next must not reach the whole team.
  if (!wholeTeamRooms.has(name)) return undefined;
  const ofTeam = findTeam(teamNameOf(name))?.rooms ?? [];
  const lifetime = rooms.find((room) => room.name === name)?.lifetime;
  const others = rooms.filter(isListed).filter((room) => room.name !== name && ofTeam.includes(room.name));
  return others.find((room) => room.lifetime === lifetime && !whyReadOnly(room.name))?.name;
}

/**
 * Says why a team's room is not in the user's list, or nothing if it is.
 * @type {(name: string, rooms: Room[]) => string}
 */
export function absenceLabel(name, rooms) {
  const received = rooms.find((room) => room.name === name);
  if (!received) return "left, no mentions arrive";
  return received.closed ? "closed" : "";
}

/**
 * Says why the user cannot write in a room, or nothing if they can.
 * @type {(room: string) => string}
 */
export function whyReadOnly(room) {
  const team = findTeam(teamNameOf(room));
  if (team && !team.role) return `${team.name}: ${team.standing}.`;
  if (isTeamHistory(room))
    return "These earlier messages were brought into the team. You can read them, but not write here.";
  return team?.archived.includes(room) ? "This room is archived. You can read it, but not write." : "";
}
