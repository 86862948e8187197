// The rooms with their unread counts.

import { button, byId, h, update } from "../dom.js";
import { shownCount } from "../attention/positions.js";
import { departure } from "../people/former.js";
import { symbol } from "../symbols.js";
import { closedRooms, isListed, shownTeamOf, teamNameOf, teams, whyReadOnly } from "../teams/list.js";
import { lockOf } from "../teams/lock.js";
import { isGroup, privateRooms, roomLabel, roomTitle } from "../words.js";

/** @import { Chat } from "../chat.js" */

const SECTIONS = { public: "Rooms", private: "Private rooms", direct: "Direct messages" };

/**
 * Returns the rooms in the sidebar's order. A silenced one counts only what concerns the user.
 * @param {Chat} chat
 */
export function listedRooms({ rooms, room: current, positions, inbox }) {
  const listed = rooms.filter((room) => room.name === current || isListed(room));
  const entries = listed.map((room) => {
    const { name, notify } = room;
    const kind = isGroup(name) ? "direct" : room.kind;
    const { unread = 0, mentions: afterPosition = 0 } = positions.known.get(name) ?? {};
    // What was marked as read in the inbox is no longer red. What the position has passed unseen still is.
    const unmarked = Math.min(afterPosition, inbox.unreadIn(name) ?? Infinity);
    const mentions = Math.max(unmarked, inbox.unreadOutsideThreads(name));
    const isSilent = notify === "none";
    // Teams come before all other sections.
    const section = shownTeamOf(name) ? -1 : Object.keys(SECTIONS).indexOf(kind);
    const count = isSilent ? mentions : Math.max(unread, mentions);
    return { name, shown: roomLabel(name), kind, section, isSilent, mentions, count };
  });
  return entries.sort((a, b) => a.section - b.section || a.shown.localeCompare(b.shown));
}

/**
 * Returns how many unread messages concern the user, in red. Without any, it is the number of all unread ones.
 * @type {(room: {count: number, mentions: number}) => HTMLElement | false}
 */
export function badge({ count, mentions }) {
  if (count === 0) return false;
  const isMixed = mentions > 0 && mentions < count;
  const spoken = h("span", { class: "unseen" }, isMixed ? ` for you, ${shownCount(count)} unread` : " unread");
  return h("span", { class: mentions ? "count mention" : "count" }, shownCount(mentions || count), spoken);
}

/** @type {(room: string, kind: string) => SVGElement} */
function signOf(room, kind) {
  if (isGroup(room)) return symbol("group");
  return lockOf(room) || symbol(kind === "direct" ? "person" : "room");
}

/**
 * Each name is cut on its own, so that groups with the same first person differ.
 * @type {(title: string) => HTMLElement[]}
 */
const namesIn = (title) => (title.match(/.+?(, |$)/g) ?? []).map((name) => h("span", { class: "name" }, name));

/** @type {(team: import("../types.js").Team) => string} */
function teamLabel({ role, joining }) {
  if (role) return "Team ›";
  return joining ? "Not joined yet ›" : "Read-only ›";
}

/** @type {(chat: Chat, partners: {authorOf(room: string): string | null | undefined}) => void} */
export function showRooms(chat, partners) {
  const { rooms, room: current, positions, openTeam } = chat;
  const all = listedRooms(chat).map((room) => ({
    ...room,
    hasDraft: room.name !== current && chat.drafts.hasAny(room.name),
  }));
  const entries = all.filter(({ name, hasDraft }) => name === current || hasDraft || !chat.lobby.isUnused(name, rooms));
  const archived = teams.flatMap((team) => team.archived);
  const teamsWithMore = closedRooms(rooms).map(teamNameOf);
  const writable = teams.flatMap((team) => team.rooms).filter((name) => !whyReadOnly(name));
  const left = writable.filter((name) => !rooms.some((room) => room.name === name));
  // A room may be listed before its team.
  const labels = new Map(rooms.flatMap(({ name }) => teamNameOf(name) ?? []).map((team) => [team, "Team ›"]));
  for (const team of teams) labels.set(team.name, teamLabel(team));
  const departures = new Map(rooms.map(({ name }) => [name, departure(partners.authorOf(name) ?? "")]));
  const entry = (/** @type {typeof entries[0]} */ { name, shown, kind, count, mentions, isSilent, hasDraft }) => {
    const attributes = {
      class: count ? "entry unread" : "entry",
      "aria-current": name === current && "page",
      "data-id": name,
      title: hasDraft && "You have a draft here",
      click: () => chat.open(name),
    };

    // The heading above it says the rest, except to a screen reader.
    const title = roomTitle(name);
    const label = [
      ...(isGroup(name) ? namesIn(title) : [title]),
      shown !== title && h("span", { class: "unseen" }, shown.slice(title.length)),
    ];
    const state = archived.includes(name) ? "archived" : isSilent && "silent";
    const words = [departures.get(name), state].filter(Boolean).join(" · ");
    const mark = words !== "" && h("small", {}, words);
    const text = h("bdi", { class: isGroup(name) && "names" }, ...label);
    const parts = [text, signOf(name, kind), mark, hasDraft && symbol("draft"), badge({ count, mentions })];
    return h("li", {}, h("button", attributes, ...parts));
  };
  const group = (/** @type {string} */ team) => {
    const heading = button(h("bdi", {}, team), () => openTeam(team), {
      class: "entry",
      title: "Members, invitations and rooms",
    });
    heading.append(h("small", {}, labels.get(team)));
    const items = entries.filter(({ name }) => shownTeamOf(name) === team).map(entry);
    if (teamsWithMore.includes(team)) {
      const leftCount = left.filter((name) => teamNameOf(name) === team).length;
      const label = leftCount > 0 ? `Browse all rooms (you miss mentions in ${leftCount})` : "Browse all rooms";
      const browse = button(h("small", {}, label), () => openTeam(team, "Rooms"), { class: "entry" });
      items.push(h("li", {}, browse));
    }
    return [h("h2", { class: "team-name" }, heading), h("ul", {}, ...items)];
  };
  const locked = [...privateRooms.keys()];
  update(byId("rooms"), [entries, locked, current, [...labels], archived, teamsWithMore, left, [...departures]], () => [
    ...[...labels.keys()].sort().flatMap(group),
    ...Object.entries(SECTIONS).flatMap(([kind, title]) => {
      const items = entries.filter((room) => room.kind === kind && !shownTeamOf(room.name)).map(entry);
      return items.length ? [h("h2", {}, title), h("ul", {}, ...items)] : [];
    }),
  ]);

  const total = entries.reduce((sum, { count }) => sum + count, 0);
  const countPrefix = total ? `(${shownCount(total)}) ` : "";
  const roomPrefix = current ? `${roomLabel(current)} · ` : "";
  document.title = `${countPrefix}${roomPrefix}DistributedChat`;
  const here = positions.known.get(current)?.unread ?? 0;
  const hasOthers = entries.some(({ name, count }) => count > 0 && name !== current);
  byId("show-sidebar").classList.toggle("has-unread", hasOthers || chat.inbox.unread > 0);
  byId("show-sidebar").classList.toggle("has-mention", chat.inbox.unread > 0);
  byId("unread-below").textContent = here ? shownCount(here) : "";
}
