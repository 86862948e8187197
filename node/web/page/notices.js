// Words the program's notices for somebody who types no commands.

import { teams } from "./teams/list.js";
import { fullLabel, roomLabel, roomTitle, typedPart } from "./words.js";

/** @import { Notice, NoticePart } from "./types.js" */

/** @type {(part: NoticePart, labelOf: (room: string) => string) => string} */
function wordedPart(part, labelOf) {
  if (part.part !== "room") return typedPart(part);
  const [prefix] = part.room.split("/");
  if (prefix === "dm") return roomTitle(part.room);
  // A word such as "and/or" has the form of a team's room, too.
  const isRoom = prefix === "p" || teams.some((team) => team.name === prefix);
  return isRoom ? labelOf(part.room) : part.text;
}

/**
 * Calls rooms as `labelOf` does.
 * @type {(notice: Notice, labelOf: (room: string) => string) => string}
 */
export const worded = ({ parts }, labelOf) => parts.map((part) => wordedPart(part, labelOf)).join("");

/** @type {(notice: Notice) => string} */
export const plainWords = ({ parts }) => worded({ parts: parts.filter(({ part }) => part !== "key") }, roomLabel);

/**
 * For a question or an error. It may compare rooms that the user does not have yet, so each says who can read it.
 * @type {(notice: Notice) => string}
 */
export const exactWords = (notice) => worded(notice, fullLabel);
