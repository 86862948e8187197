// The rooms with their unread counts, and what waits for an answer.

import { call, tryLater } from "../connection.js";
import { confirm } from "../dialogs.js";
import { button, byId, h, update } from "../dom.js";

/** @import { Remembered } from "../dom.js" */
/** @import { Position, Room } from "../types.js" */
/** @typedef {(line: string, room?: string) => Promise<unknown>} Command */

/** Greater counts are not shown in full. */
const MAX_UNREAD = 99;
const SECTIONS = { public: "Rooms", private: "Private rooms", direct: "Conversations" };

/** The reading positions and unread counts, which are the node's. A guest's position is kept in the browser. */
export class Positions {
  #remembered;
  #isGuest;
  /** @type {Map<string, Position>} */
  known = new Map();
  /** @type {Set<string>} The rooms in which the counts may have changed. */
  stale = new Set();

  /**
   * @param {Remembered} remembered
   * @param {boolean} isGuest
   */
  constructor(remembered, isGuest) {
    this.#remembered = remembered;
    this.#isGuest = isGuest;
  }

  /**
   * Notes what the user has `seen`, if anything, and counts again. Returns how far the room is read.
   * @type {(room: string, seen?: string) => Promise<string>}
   */
  async update(room, seen = "") {
    // The owner has one only from the 0.5 preview. The node takes it over.
    const stored = this.#remembered.get(`read ${room}`);
    const upTo = seen > stored ? seen : stored;
    this.stale.delete(room);
    const position = this.#isGuest
      ? { read: upTo, unread: 0, mentions: 0 }
      : await call("position", { room, up_to: upTo || null }).catch(tryLater);
    if (position) this.known.set(room, position);
    if (position) this.#remembered.set(`read ${room}`, this.#isGuest ? upTo : "");
    return position?.read ?? "";
  }

  /**
   * Notes that lines have arrived. A long count is slow, so it is repeated only if the badge may change.
   * @type {(room: string, hasMention: boolean) => void}
   */
  arrived(room, hasMention) {
    const { unread = 0, mentions = 0 } = this.known.get(room) ?? {};
    if (unread <= MAX_UNREAD || (hasMention && !mentions)) this.stale.add(room);
  }

  /**
   * Counts again in a few of the rooms that have changed.
   * @param {Room[]} rooms
   */
  async recount(rooms) {
    const due = rooms.filter(({ name }) => this.stale.has(name) || !this.known.has(name));
    for (const { name } of due.slice(0, 20)) await this.update(name);
  }
}

/** @type {(rooms: Room[], current: string, positions: Positions, open: (room: string) => void) => void} */
export function showRooms(rooms, current, positions, open) {
  const entries = rooms.map(({ name, kind }) => ({ name, kind, unread: 0, mentions: 0, ...positions.known.get(name) }));
  entries.sort((a, b) => a.name.localeCompare(b.name));
  const entry = (/** @type {typeof entries[0]} */ { name, unread: count, mentions }) => {
    const attributes = {
      class: count ? "entry unread" : "entry",
      "aria-current": name === current && "page",
      click: () => open(name),
    };
    const number = count > MAX_UNREAD ? `${MAX_UNREAD}+` : String(count);
    const badge =
      count > 0 &&
      h("span", { class: mentions ? "count mention" : "count" }, number, h("span", { class: "unseen" }, " unread"));
    return h("li", {}, h("button", attributes, h("bdi", {}, name), badge));
  };
  update(byId("rooms"), [entries, current], () =>
    Object.entries(SECTIONS).flatMap(([kind, title]) => {
      const items = entries.filter((each) => each.kind === kind).map(entry);
      return items.length ? [h("h2", {}, title), h("ul", {}, ...items)] : [];
    }),
  );
  const total = entries.reduce((sum, { unread }) => sum + unread, 0);
  document.title = `${total ? `(${total}) ` : ""}${current && `${current} · `}DistributedChat`;
  byId("show-sidebar").textContent = total ? "☰•" : "☰";
}

/** @type {(name: string, author: string, command: Command) => void} */
function askToRebind(name, author, command) {
  const warning = `Anybody can take a name. Do this only if ${name} has told you of the new key ${author.slice(0, 8)}.`;
  confirm(`Move ${name} to this key?`, warning, "Move", () => command(`/rebind ${name} ${author}`));
}

/** @type {(command: Command, accept: (room: string) => unknown) => Promise<void>} */
export async function showInbox(command, accept) {
  const waiting = await call("inbox");
  const card = (/** @type {typeof waiting[0]} */ { room, author, label, moved, id, namesake }) => {
    const what = label === null ? ["wants to talk to you."] : ["invites you to ", h("bdi", {}, label), "."];
    const buttons = [
      button("Accept", () => (id ? command(`/accept ${id}`) : accept(room)), { class: "primary" }),
      id !== null && button("Decline", () => command(`/decline ${id}`)),
      namesake !== null && button("Move the name", () => askToRebind(namesake, author, command)),
      button("Block", () => command(`/block ${author}`)),
    ];
    const who = [h("bdi", {}, room), " ", h("small", {}, author.slice(0, 8)), " "];
    return h(
      "div",
      { class: "card" },
      moved ? h("p", {}, h("bdi", {}, `${moved}.`)) : h("p", {}, ...who, ...what),
      namesake !== null && h("p", {}, "You know ", h("bdi", {}, namesake), " by another key."),
      h("div", { class: "buttons" }, ...buttons),
    );
  };
  update(byId("inbox"), waiting, () => waiting.map(card));
}
