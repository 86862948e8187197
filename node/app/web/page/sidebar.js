// The lists beside the transcript: rooms with their unread counts, what waits for an answer, and people.

import { call, tryLater } from "./connection.js";
import { ask, confirm } from "./dialogs.js";
import { button, byId, h, update } from "./dom.js";
import { mentions } from "./markup.js";

/** @import { Remembered } from "./dom.js" */
/** @import { Member, Room } from "./types.js" */
/** @typedef {(line: string, room?: string) => Promise<unknown>} Command */

const GUEST_MARK = " (guest)";
/** The program counts up to this many. */
const MAX_UNREAD = 100;
const SECTIONS = { "": "Rooms", p: "Private rooms", dm: "Conversations" };

/** @type {(room: string) => string} */
export const kindOf = (room) => room.slice(0, Math.max(0, room.indexOf("/")));

/** How far each room was read, and how many lines came after that. */
export class Unread {
  #remembered;
  /** @type {Map<string, {count: number, isForMe: boolean}>} */
  counts = new Map();
  /** @type {Set<string>} */
  #stale = new Set();

  /** @param {Remembered} remembered */
  constructor(remembered) {
    this.#remembered = remembered;
  }

  /** @type {(room: string) => string} */
  readUpTo(room) {
    // What a room held before this browser first saw it is not new, except in a conversation.
    const start = (kindOf(room) === "dm" ? 0n : BigInt(Date.now()) << 16n)
      .toString(16)
      .padStart(16, "0")
      .padEnd(80, "0");
    if (!this.#remembered.get(`read ${room}`)) this.#remembered.set(`read ${room}`, start);
    return this.#remembered.get(`read ${room}`);
  }

  /** @type {(room: string, key: string) => void} */
  read(room, key) {
    if (key > this.readUpTo(room)) this.#remembered.set(`read ${room}`, key);
    this.counts.set(room, { count: 0, isForMe: false });
    this.#stale.delete(room);
  }

  /** @param {string} room */
  changed(room) {
    this.#stale.add(room);
  }

  /**
   * Counts again in a few of the rooms that have changed.
   * @param {Room[]} rooms
   */
  async recount(rooms) {
    for (const { name, nick } of rooms
      .filter(({ name }) => this.#stale.has(name) || !this.counts.has(name))
      .slice(0, 20)) {
      this.#stale.delete(name);
      const lines = (await call("unread", { room: name, after: this.readUpTo(name) }).catch(tryLater)) ?? [];
      this.counts.set(name, {
        count: lines.length,
        isForMe: kindOf(name) === "dm" || lines.some((line) => mentions(line.text, nick)),
      });
    }
  }
}

/** @type {(rooms: Room[], current: string, unread: Unread, open: (room: string) => void) => void} */
export function showRooms(rooms, current, unread, open) {
  const entries = rooms.map(({ name }) => ({ name, count: 0, isForMe: false, ...unread.counts.get(name) }));
  entries.sort((a, b) => a.name.localeCompare(b.name));
  const entry = (/** @type {typeof entries[0]} */ { name, count, isForMe }) => {
    const attributes = {
      class: count ? "entry unread" : "entry",
      "aria-current": name === current && "page",
      click: () => open(name),
    };
    const number = count >= MAX_UNREAD ? "99+" : String(count);
    const badge =
      count > 0 &&
      h("span", { class: isForMe ? "count mention" : "count" }, number, h("span", { class: "unseen" }, " unread"));
    return h("li", {}, h("button", attributes, h("bdi", {}, name), badge));
  };
  update(byId("rooms"), [entries, current], () =>
    Object.entries(SECTIONS).flatMap(([kind, title]) => {
      const items = entries.filter(({ name }) => kindOf(name) === kind).map(entry);
      return items.length ? [h("h2", {}, title), h("ul", {}, ...items)] : [];
    }),
  );
  const total = entries.reduce((sum, { count }) => sum + count, 0);
  document.title = `${total ? `(${total}) ` : ""}${current && `${current} · `}DistributedChat`;
  byId("show-sidebar").textContent = total ? "☰•" : "☰";
}

/** @param {Command} command */
export async function showInbox(command) {
  const waiting = await call("inbox");
  const card = (/** @type {typeof waiting[0]} */ { room, author, label, moved }) => {
    const what = label === null ? ["wants to talk to you."] : ["invites you to ", h("bdi", {}, label), "."];
    const buttons = [
      button("Accept", () => command("/accept", room), { class: "primary" }),
      button("Block", () => command(`/block ${author}`)),
    ];
    const who = [h("bdi", {}, room.slice(3)), " ", h("small", {}, author.slice(0, 8)), " "];
    return h(
      "div",
      { class: "card" },
      moved ? h("p", {}, h("bdi", {}, `${moved}.`)) : h("p", {}, ...who, ...what),
      h("div", { class: "buttons" }, ...buttons),
    );
  };
  update(byId("inbox"), waiting, () => waiting.map(card));
}

/**
 * @param {{room: string, me: string, isGuest: boolean}} reader
 * @param {Member[]} members
 * @param {Command} command
 */
export function showMembers({ room, me, isGuest }, members, command) {
  const entry = (/** @type {Member} */ { author, nick, ambiguous, online }) => {
    const parts = [
      h("span", { class: online ? "dot online" : "dot" }),
      h("bdi", {}, nick),
      ambiguous && h("small", {}, author.slice(0, 8)),
    ];
    const talk = { class: "entry", title: "Write a direct message", click: () => void command(`/msg ${author}`) };
    const canTalk = !isGuest && author !== me && !nick.endsWith(GUEST_MARK);
    return h("li", {}, canTalk ? h("button", talk, ...parts) : h("div", { class: "entry" }, ...parts));
  };
  const section = (/** @type {string} */ title, /** @type {boolean} */ online) => {
    const items = members.filter((member) => member.online === online).map(entry);
    return items.length ? [h("h2", {}, `${title} · ${items.length}`), h("ul", {}, ...items)] : [];
  };
  const showInvitation = h(
    "div",
    {},
    button("Show the invitation instead", () => command("/invite")),
  );
  const tools = [
    kindOf(room) === "p" &&
      button("Invite somebody", () =>
        ask("Invite", "Name or key", { Invite: (who) => command(`/invite ${who}`) }, showInvitation),
      ),
    button("Set the topic", () =>
      ask("Topic", "The new topic, or - for none", { Set: (text) => command(`/topic ${text}`) }),
    ),
    button("Leave", () =>
      confirm(`Leave ${room}?`, "Its history stays on this computer.", "Leave", () => command("/leave")),
    ),
  ];
  update(byId("members"), [room, members], () => [
    h("div", { id: "people" }, ...section("Online", true), ...section("Away", false)),
    h("div", { class: "tools owner" }, ...tools),
  ]);
}
