// The people whom the user can choose from.

import { call, tryLater } from "../connection.js";
import { teams } from "../teams/list.js";
import { privateRooms, wholeTeamRooms } from "../words.js";
import { departure } from "./former.js";

/** @import { Room } from "../types.js" */

/**
 * Returns the names of the people in the user's teams and open rooms, by their keys. Former colleagues are marked.
 * @type {(rooms: Room[]) => Promise<Map<string, string>>}
 */
export async function knownPeople(rooms) {
  const people = new Map(teams.flatMap((team) => team.members).map(({ author, nick }) => [author, nick]));
  for (const { name } of rooms.filter(({ name }) => !wholeTeamRooms.has(name) && !privateRooms.has(name))) {
    const about = await call("about", { room: name }).catch(tryLater);
    for (const { author, nick, guest } of about?.members ?? []) if (!guest) people.set(author, nick);
  }
  for (const [author, nick] of people) {
    const mark = departure(author);
    if (mark) people.set(author, `${nick} · ${mark}`);
  }
  return people;
}
