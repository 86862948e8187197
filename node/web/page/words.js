// Wording that several parts of the page share.

export const COPIES_STAY = "A copy stays on each member’s computer, so change any password in it.";
const MAY_BE_COPIED = "Somebody may have read or copied it, so change any password in it.";

/**
 * Returns what deleting a message does. One whose key does not end in these zeros can only be hidden.
 * @type {(key: string) => string}
 */
export function effectOfDeleting(key) {
  if (key.endsWith("00000000")) return `It is erased for everybody. ${MAY_BE_COPIED}`;
  return `It was written with an earlier release, so it is only hidden for everybody. ${COPIES_STAY}`;
}

/** The choices for disappearing messages. */
export const LIFETIMES = {
  "": "Off",
  "1h": "After an hour",
  "1d": "After a day",
  "7d": "After a week",
  "30d": "After 30 days",
};

/**
 * The titles of teams' rooms. The list of teams keeps them current.
 * @type {Map<string, string>}
 */
export const roomTitles = new Map();

/** @type {Map<string, import("./types.js").PrivateTeamRoom>} The teams' private rooms and group messages, likewise. */
export const privateRooms = new Map();

/** @type {Set<string>} The teams' other rooms, likewise. */
export const wholeTeamRooms = new Set();

/** The name of a team's private room ends in digits, which only scripts need. */
const WITH_DIGITS = /^(?!p\/|dm\/)([^/]+\/.+)-[0-9a-f]{6,}$/;

/**
 * Whether a room may be a team's private one that has arrived before the list of teams.
 * @type {(room: string) => boolean}
 */
export const awaitsTitle = (room) => WITH_DIGITS.test(room) && !privateRooms.has(room) && !wholeTeamRooms.has(room);

/** @type {(room: string) => boolean} */
export const isGroup = (room) => privateRooms.get(room)?.group ?? (awaitsTitle(room) && room.includes("/dm-group-"));

/** @type {Map<string, string>} What the conversations are called, by their aliases. `ContactNames` keeps them current. */
export const contactNames = new Map();

/** @type {Map<string, string[]>} The user's rooms, by their titles in lower case. */
const roomsByTitle = new Map();

/** @type {(room: string) => string} */
export const withoutPrefix = (room) => room.slice(room.indexOf("/") + 1);

/**
 * Returns what a room is called under a heading that says of which team or kind it is.
 * @type {(room: string) => string}
 */
export function roomTitle(room) {
  const title = roomTitles.get(room) ?? contactNames.get(room);
  if (title) return title;
  if (isGroup(room)) return "Group message";
  return withoutPrefix(awaitsTitle(room) ? room.replace(WITH_DIGITS, "$1") : room);
}

/**
 * Returns a title with the room's team or kind: "general (acme)". A public room has neither.
 * @type {(room: string) => string}
 */
export function fullLabel(room) {
  const title = roomTitle(room);
  if (!room.includes("/")) return title;
  const [prefix] = room.split("/");
  if (prefix === "dm") return `${title} (direct message)`;
  if (prefix === "p") return `${title} (private)`;
  return privateRooms.has(room) ? `${title} (${prefix}, private)` : `${title} (${prefix})`;
}

/**
 * Returns what a room is called anywhere else: its title, or its full label if another room has that title.
 * @type {(room: string) => string}
 */
export function roomLabel(room) {
  const title = roomTitle(room);
  const hasNamesake = roomsByTitle.get(title.toLowerCase())?.some((other) => other !== room);
  return hasNamesake ? fullLabel(room) : title;
}

/**
 * Tells `roomLabel` of the open rooms. Call it whenever these or their titles change.
 * @type {(open: string[]) => void}
 */
export function indexTitles(open) {
  roomsByTitle.clear();
  for (const room of new Set([...open, ...wholeTeamRooms])) {
    const title = roomTitle(room).toLowerCase();
    roomsByTitle.set(title, [...(roomsByTitle.get(title) ?? []), room]);
  }
}

/**
 * Returns what the program's texts call a team's room that has a title: `acme/Big Deal`.
 * @type {(room: string) => string}
 */
export const titleWithPrefix = (room) => room.slice(0, room.indexOf("/") + 1) + roomTitle(room);

/**
 * Words a part of a notice as a terminal does: a private room goes by its title, and in a command by the name to type.
 * @type {(part: import("./types.js").NoticePart) => string}
 */
export function typedPart(part) {
  if (!("room" in part)) return part.text;
  const room = privateRooms.get(part.room);
  if (!room) return part.text;
  if (part.part === "argument") return room.typed;
  return room.group ? roomTitle(part.room) : titleWithPrefix(part.room);
}

/**
 * Words a notice for somebody who has typed a command, and needs the names to type next.
 * @type {(notice: import("./types.js").Notice) => string}
 */
export const typedWords = ({ parts }) => parts.map(typedPart).join("");

/**
 * Returns the first digits of a key, by which users tell people of the same name apart.
 * @type {(key: string) => string}
 */
export const shortKey = (key) => key.slice(0, 8);

/**
 * The program calls a person without a name by the digits of their key.
 * @type {(person: {author: string, nick: string}) => string}
 */
export const personName = ({ author, nick }) => (nick === shortKey(author) ? "Somebody" : nick);

/** @type {(text: string) => string} */
export const capitalized = (text) => text.replace(/^./, (first) => first.toUpperCase());

/**
 * Keeps a name's direction from reordering the text around it.
 * @type {(name: string) => string}
 */
export const isolated = (name) => `\u2068${name}\u2069`;
