// The mark of a private room.

import { svg } from "../dom.js";
import { isGroup, privateRooms } from "../words.js";

/**
 * Returns a lock, or false for any other room.
 * @type {(room: string) => SVGElement | false}
 */
export function lockOf(room) {
  const isPrivate = room.startsWith("p/") || (privateRooms.has(room) && !isGroup(room));
  if (!isPrivate) return false;
  const attributes = { class: "symbol lock", viewBox: "0 0 24 24", role: "img", "aria-label": "private" };
  return svg("svg", attributes, svg("path", { d: "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4" }));
}
