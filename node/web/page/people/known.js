// The people whom the user can choose from.

import { call, tryLater } from "../connection.js";
import { folded } from "../dom.js";
import { isColleague, teams } from "../teams/list.js";
import { personName, privateRooms, wholeTeamRooms } from "../words.js";
import { departure } from "./former.js";

/** @import { Room } from "../types.js" */
/** @import { Candidate } from "./picker.js" */

/**
 * Returns the people in the user's teams and open rooms. Former colleagues are marked, and so is whoever could be taken
 * for somebody else.
 * @type {(rooms: Room[]) => Promise<Candidate[]>}
 */
export async function knownPeople(rooms) {
  const people = new Map(teams.flatMap((team) => team.members).map(({ author, nick }) => [author, nick]));
  const lookalikes = new Set();
  const open = rooms.map(({ name }) => name);
  const outsideTeams = open.filter((name) => !wholeTeamRooms.has(name) && !privateRooms.has(name));
  // Only a room says whose names look alike.
  const oneOfEachTeam = teams.flatMap((team) => team.rooms.find((name) => open.includes(name)) ?? []);
  for (const name of [...outsideTeams, ...oneOfEachTeam]) {
    const about = await call("about", { room: name }).catch(tryLater);
    for (const { author, nick, guest, ambiguous } of about?.members ?? []) {
      if (!guest && outsideTeams.includes(name)) people.set(author, nick);
      if (ambiguous) lookalikes.add(author);
    }
  }
  const names = [...people].map(([author, nick]) => folded(personName({ author, nick })));
  return [...people].map(([author, nick]) => {
    const name = folded(personName({ author, nick }));
    const hasNamesake = lookalikes.has(author) || names.indexOf(name) !== names.lastIndexOf(name);
    // A stranger can take a name that looks like a colleague's.
    const isOutsider = teams.length > 0 && !isColleague(author);
    const note = departure(author) || (isOutsider ? "not in your team" : undefined);
    return { author, nick, note, showsKey: hasNamesake };
  });
}
