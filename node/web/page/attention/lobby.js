// The room in which everybody begins. While it is empty, it makes way for the user's other rooms.

import { call } from "../connection.js";

/** @import { Push, Room } from "../types.js" */

const NAME = "lobby";

export class Lobby {
  /** @type {boolean | null} Null until it is known. */
  #isEmpty = null;

  /** @param {Push} push */
  receive(push) {
    if (push.push === "lines" && push.room === NAME) this.#isEmpty = false;
    const mayHaveMissedLines = push.push === "reload" && (push.room ?? NAME) === NAME;
    if (mayHaveMissedLines && this.#isEmpty) this.#isEmpty = null;
  }

  /** @param {Room[]} rooms */
  async check(rooms) {
    if (this.#isEmpty !== null || !rooms.some(({ name }) => name === NAME)) return;
    const { lines } = await call("folded-lines", { room: NAME });
    // A line may have been pushed meanwhile.
    this.#isEmpty ??= lines.length === 0;
  }

  /** @type {(room: string, rooms: Room[]) => boolean} */
  isUnused(room, rooms) {
    if (room !== NAME || !this.#isEmpty) return false;
    return rooms.some(({ name, kind, closed }) => name !== NAME && kind !== "direct" && !closed);
  }
}
