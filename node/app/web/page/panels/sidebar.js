// The rooms with their unread counts, and what waits for an answer.

import { call } from "../connection.js";
import { confirm } from "../dialogs.js";
import { button, byId, h, update } from "../dom.js";
import { shownCount } from "../positions.js";
import { teamNameOf, teams } from "../teams/list.js";

/** @import { Positions } from "../positions.js" */
/** @import { OpenTeam } from "../teams/dialog.js" */
/** @import { Room } from "../types.js" */
/** @typedef {(line: string, room?: string) => Promise<unknown>} Command */

const SECTIONS = { public: "Rooms", private: "Private rooms", direct: "Conversations" };

/** @type {(rooms: Room[], current: string, positions: Positions, open: (room: string) => void, openTeam: OpenTeam) => void} */
export function showRooms(rooms, current, positions, open, openTeam) {
  const entries = rooms.map(({ name, kind }) => ({ name, kind, unread: 0, mentions: 0, ...positions.known.get(name) }));
  entries.sort((a, b) => a.name.localeCompare(b.name));
  const archived = teams.flatMap((team) => team.archived);
  // A room may be listed before its team.
  const labels = new Map(rooms.flatMap(({ name }) => teamNameOf(name) ?? []).map((team) => [team, "Team ›"]));
  for (const { name, role, joining } of teams)
    labels.set(name, role ? "Team ›" : joining ? "Not joined yet ›" : "Read-only ›");
  const entry = (/** @type {typeof entries[0]} */ { name, unread: count, mentions }) => {
    const attributes = {
      class: count ? "entry unread" : "entry",
      "aria-current": name === current && "page",
      click: () => open(name),
    };
    const number = shownCount(count);
    const badge =
      count > 0 &&
      h("span", { class: mentions ? "count mention" : "count" }, number, h("span", { class: "unseen" }, " unread"));
    const team = teamNameOf(name);
    const label = team ? [h("span", { class: "unseen" }, `${team}/`), name.slice(team.length + 1)] : [name];
    const mark = archived.includes(name) && h("small", {}, "archived");
    return h("li", {}, h("button", attributes, h("bdi", {}, ...label), mark, badge));
  };
  const group = (/** @type {string} */ team) => {
    const heading = button(h("bdi", {}, team), () => openTeam(team), {
      class: "entry",
      title: "Members, invitations and rooms",
    });
    heading.append(h("small", {}, labels.get(team)));
    const items = entries.filter(({ name }) => teamNameOf(name) === team).map(entry);
    return [h("h2", { class: "team-name" }, heading), h("ul", {}, ...items)];
  };
  update(byId("rooms"), [entries, current, [...labels], archived], () => [
    ...[...labels.keys()].sort().flatMap(group),
    ...Object.entries(SECTIONS).flatMap(([kind, title]) => {
      const items = entries.filter((each) => each.kind === kind && !teamNameOf(each.name)).map(entry);
      return items.length ? [h("h2", {}, title), h("ul", {}, ...items)] : [];
    }),
  ]);
  byId("rooms").classList.toggle("has-teams", labels.size > 0);
  const total = entries.reduce((sum, { unread }) => sum + unread, 0);
  document.title = `${total ? `(${shownCount(total)}) ` : ""}${current && `${current} · `}DistributedChat`;
  const here = positions.known.get(current)?.unread ?? 0;
  byId("show-sidebar").classList.toggle("has-unread", total > here);
  byId("unread-below").textContent = here ? shownCount(here) : "";
}

/** @type {(name: string, author: string, command: Command) => void} */
function askToRebind(name, author, command) {
  const warning = `Anybody can take a name. Do this only if ${name} has told you of the new key ${author.slice(0, 8)}.`;
  confirm(`Move ${name} to this key?`, warning, "Move", () => command(`/rebind ${name} ${author}`));
}

/** @type {(command: Command, accept: (room: string) => unknown, joinTeam: (id: string) => unknown) => Promise<void>} */
export async function showInbox(command, accept, joinTeam) {
  const waiting = await call("inbox");
  const card = (/** @type {typeof waiting[0]} */ { room, author, label, moved, id, namesake, relay, team }) => {
    const what =
      label === null
        ? ["wants to talk to you."]
        : [team ? "invites you to the team " : "invites you to ", h("bdi", {}, label), "."];
    const buttons = [
      button("Accept", () => (!id ? accept(room) : team ? joinTeam(id) : command(`/accept ${id}`)), {
        class: "primary",
      }),
      id !== null && button("Decline", () => command(`/decline ${id}`)),
      namesake !== null && button("Move the name", () => askToRebind(namesake, author, command)),
      button("Block", () => command(`/block ${author}`)),
    ];
    const who = [h("bdi", {}, room), " ", h("small", {}, author.slice(0, 8)), " "];
    return h(
      "div",
      { class: "card" },
      moved ? h("p", {}, h("bdi", {}, `${moved}.`)) : h("p", {}, ...who, ...what),
      relay !== null && h("p", {}, `It uses the relay ${relay}, which sees your IP address.`),
      namesake !== null && h("p", {}, "You know ", h("bdi", {}, namesake), " by another key."),
      h("div", { class: "buttons" }, ...buttons),
    );
  };
  update(byId("inbox"), waiting, () => waiting.map(card));
}
