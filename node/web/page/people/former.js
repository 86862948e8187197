// Marks the people who have left a team of the user.

import { teams } from "../teams/list.js";

/**
 * Returns words such as "left acme", or false for anybody else.
 * @type {(author: string) => string | false}
 */
export function departure(author) {
  const left = teams.filter((team) => team.former.includes(author)).map((team) => team.name);
  return left.length > 0 && `left ${left.join(", ")}`;
}
