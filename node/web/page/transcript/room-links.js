// `#name` in a text leads to the reader's room of that name. Any other `#word` stays text, so a click never creates a room.

import { attempt, h } from "../dom.js";
import { privateRooms, roomTitles } from "../words.js";

/** @import { Room } from "../types.js" */
/** @import { Reader } from "./line.js" */

const HASH_NAME = /(^|[\s(["“])(#[\p{L}\p{M}\p{N}]+(?:[-_./][\p{L}\p{M}\p{N}]+)*)/u;

/** @type {(room: string) => string} */
const prefixOf = (room) => room.slice(0, room.indexOf("/") + 1);

/** @type {(room: Room, typed: string) => boolean} */
function isCalled({ name, kind }, typed) {
  if (kind === "direct") return false;
  const prefix = prefixOf(name);
  const title = roomTitles.get(name)?.replaceAll(" ", "-");
  const spellings = [name, privateRooms.get(name)?.typed, title && prefix + title];
  return spellings.some((spelling) => spelling && [typed, prefix + typed].includes(spelling.toLowerCase()));
}

/**
 * Of several rooms with one name, that of the same team is meant, and else rather a private than a public one.
 * @type {(typed: string, reader: Reader) => Room | undefined}
 */
function findRoom(typed, reader) {
  const rooms = reader.rooms.filter((room) => isCalled(room, typed.toLowerCase()));
  const sibling = rooms.find(({ name }) => prefixOf(name) === prefixOf(reader.room));
  return sibling ?? rooms.find(({ kind }) => kind !== "public") ?? rooms[0];
}

/** @type {(text: string, reader: Reader) => Node | string} */
function renderName(text, reader) {
  const room = findRoom(text.slice(1), reader);
  if (!room) return text;
  /** @param {Event} event */
  const click = (event) => {
    event.preventDefault();
    void attempt(() => reader.openRoom(room.name));
  };
  return h("a", { href: "/", click }, text);
}

/** @type {(parent: Element, reader: Reader) => void} */
export function linkRooms(parent, reader) {
  for (const node of [...parent.childNodes]) {
    if (node instanceof Element && !node.matches("a, code, pre")) linkRooms(node, reader);
    if (!(node instanceof Text) || !node.data.includes("#")) continue;
    // The pattern has two groups, so the parts come in threes: text, the character before a name, the name.
    const parts = node.data.split(HASH_NAME);
    node.replaceWith(...parts.map((part, at) => (at % 3 === 2 ? renderName(part, reader) : part)));
  }
}
