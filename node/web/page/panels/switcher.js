// Goes to a room or a person by a part of the name. Unread rooms come first.

import { isComposing } from "../composer/composer.js";
import { openDialog } from "../dialogs.js";
import { attempt, byId, folded, h } from "../dom.js";
import { knownPeople } from "../people/known.js";
import { absenceLabel, closedRooms } from "../teams/list.js";
import { lockOf } from "../teams/lock.js";
import { isGroup, personName, privateRooms, roomLabel, shortKey } from "../words.js";
import { badge, listedRooms } from "./sidebar.js";

/** @typedef {{name: string, label?: string, isGroup?: boolean, mark?: import("../dom.js").Child, detail?: import("../dom.js").Child, go: () => unknown}} Destination */

/** This many matches fit without scrolling. */
const SHOWN = 10;

/** @type {(place: Destination, wanted: string) => number} */
function rank({ name, label = name, isGroup }, wanted) {
  // A name means the person before any group that they are in.
  if (isGroup && wanted) return 3;
  const parts = [name, label].flatMap((whole) => [whole, whole.slice(whole.indexOf("/") + 1)]).map(folded);
  if (parts.includes(wanted)) return 0;
  if (parts.some((part) => part.startsWith(wanted))) return 1;
  return 2;
}

/** @type {(room: {name: string, kind: string}) => import("../dom.js").Child} */
function markOf({ name, kind }) {
  if (kind !== "direct") return lockOf(name);
  return h("small", {}, isGroup(name) ? "group message" : "direct message");
}

/** @param {import("../chat.js").Chat} chat */
export async function showSwitcher(chat) {
  // Rooms with mentions, then unread ones, then the rest, and last the current room.
  const urgency = (/** @type {{name: string, count: number, mentions: number}} */ { name, count, mentions }) =>
    name === chat.room ? -1 : Math.sign(count) + Math.sign(mentions);
  /** @type {Destination[]} */
  const places = listedRooms(chat)
    .sort((a, b) => urgency(b) - urgency(a))
    .map((room) => ({
      // The digits in the name of a private room would match by chance.
      name: privateRooms.has(room.name) ? room.shown : room.name,
      isGroup: isGroup(room.name),
      mark: markOf(room),
      label: roomLabel(room.name),
      detail: badge(room),
      go: () => chat.open(room.name),
    }));
  for (const room of closedRooms(chat.rooms).filter((name) => name !== chat.room)) {
    const detail = h("small", {}, absenceLabel(room, chat.rooms));
    places.push({ name: room, label: roomLabel(room), detail, go: () => chat.command({ do: "join", room }) });
  }
  for (const { name: room } of chat.rooms.filter(({ name, closed }) => closed && isGroup(name) && name !== chat.room)) {
    const detail = h("small", {}, "group message");
    places.push({ name: roomLabel(room), isGroup: true, detail, go: () => chat.command({ do: "join", room }) });
  }
  for (const name of ["Inbox", "Settings"]) places.push({ name, go: () => byId(`show-${name.toLowerCase()}`).click() });

  const input = h("input", {
    role: "combobox",
    dir: "auto",
    autofocus: true,
    autocomplete: "off",
    placeholder: "A room or a person",
    "aria-label": "A room or a person",
    "aria-controls": "places",
  });
  const list = h("ul", { id: "places", role: "listbox", "aria-label": "Matches" });
  const none = h("p", { class: "dim", role: "status" });
  let found = places;
  let active = 0;
  const go = (/** @type {Destination | undefined} */ place) => {
    if (!place) return;
    close();
    void attempt(place.go);
  };
  const draw = () => {
    const wanted = folded(input.value.trim().replace(/^[#@]/, ""));
    found = places
      .filter(({ name, label = "" }) => wanted.split(" ").every((word) => folded(`${name} ${label}`).includes(word)))
      .sort((a, b) => rank(a, wanted) - rank(b, wanted))
      .slice(0, SHOWN);
    list.replaceChildren(
      ...found.map((place, at) => {
        const attributes = {
          id: `place-${at}`,
          class: "entry",
          role: "option",
          "aria-selected": String(at === active),
        };
        return h(
          "li",
          { ...attributes, click: () => go(place) },
          h("bdi", {}, place.label ?? place.name),
          place.mark,
          place.detail,
        );
      }),
    );
    list.hidden = found.length === 0;
    none.textContent = list.hidden ? "No room or person with this name was found." : "";
    input.setAttribute("aria-expanded", String(!list.hidden));
    input.setAttribute("aria-activedescendant", list.children[active]?.id ?? "");
  };
  const goToActive = async () => {
    // The person may not be listed yet.
    if (active === 0 && found[0]?.isGroup) await peopleListed;
    go(found[active]);
  };
  input.addEventListener("input", () => {
    active = 0;
    draw();
  });
  input.addEventListener("keydown", (event) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (isComposing(event) || !found.length) return;
    if (step) {
      active = (active + step + found.length) % found.length;
      draw();
    } else if (event.key === "Enter") void attempt(goToActive);
    else return;
    event.preventDefault();
  });
  draw();
  const { close } = openDialog("Go to", input, h("div", { class: "places" }, list, none));

  const listPeople = async () => {
    const partners = listedRooms(chat).map(({ name }) => chat.reader(name).partner);
    for (const { author, nick, note, showsKey } of await knownPeople(chat.rooms)) {
      const name = personName({ author, nick });
      const facts = ["direct message", note, showsKey && shortKey(author)];
      const detail = h("small", {}, facts.filter(Boolean).join(" · "));
      // A conversation keeps the name under which the user first knew its person.
      const isListed = partners.includes(author) && places.some((place) => place.label === name);
      if (author !== chat.me && !isListed)
        places.push({ name, detail, go: () => chat.command({ do: "message", author }) });
    }
    draw();
  };
  const peopleListed = listPeople();
  await peopleListed;
}
