// The answers to "Who can read it?" for a new room. Each brings its own fields, and says what becomes of a name.

import { h } from "../dom.js";
import { PeoplePicker } from "../people/picker.js";
import { historyField, options, plainName, relayPlaceholder, textInput } from "../teams/fields.js";
import { teamNameOf, teams } from "../teams/list.js";
import { LIFETIMES, fullLabel, isGroup, privateRooms, roomLabel, roomTitle, withoutPrefix } from "../words.js";

/** @import { Button, Room, Team } from "../types.js" */

/**
 * What the form does when it is sent.
 * @typedef {object} Plan
 * @property {string} label The text of its button.
 * @property {string} note
 * @property {HTMLElement[]} fields The further fields that apply.
 * @property {HTMLElement[]} [rareFields] Those that are folded away.
 * @property {HTMLElement} [option] A checkbox that changes the plan.
 * @property {Button} button
 * @property {string} [refusal] Why the form cannot be sent.
 */
/** @typedef {{id: string, label: string, team?: string, isPrivate?: boolean, plan: (name: string) => Plan}} Audience */
/** @typedef {{element: HTMLElement, value: () => string | null}} LifetimeField */

const CREATE = "Create the room";
const SEVERAL_ROOMS = "Several of your private rooms have this name. Choose one in the list of rooms.";

/** @type {(team: string) => string} */
const teamAudienceId = (team) => `team ${team}`;

/** @returns {LifetimeField} */
function lifetimeField() {
  const select = h("select", { id: "keep" }, ...options(Object.entries(LIFETIMES)));
  const element = h("label", {}, "Disappearing messages (cannot be changed later)", select);
  return { element, value: () => select.value || null };
}

/**
 * Returns the plan to open a room that is not the whole team's, such as `p/plans`, if the user has typed its name or title.
 * @type {(typed: string, prefix: string, rooms: Room[]) => Plan | undefined}
 */
function namesakePlan(typed, prefix, rooms) {
  const wanted = plainName(typed);
  if (!wanted || typed.startsWith(prefix)) return undefined;
  /** @type {(name: string) => boolean} */
  const isMeant = (name) => plainName(name) === wanted;
  const outside = rooms.filter(({ name }) => !isGroup(name) && (!name.startsWith(prefix) || privateRooms.has(name)));
  const namesakes = outside.filter(({ name }) => isMeant(withoutPrefix(name)) || isMeant(roomTitle(name)));
  const room = namesakes.find(({ kind }) => kind !== "public") ?? namesakes[0];
  if (!room) return undefined;
  const ofTeams = teams.flatMap((team) => team.private_rooms);
  const privateNamesakes = ofTeams.filter(({ label, left }) => !left && label === wanted);
  const shown = room.kind === "public" ? `the public room ${room.name}` : fullLabel(room.name);
  return {
    label: `Open ${shown}`,
    note: `You already have ${shown}.`,
    refusal: privateNamesakes.length > 1 ? SEVERAL_ROOMS : undefined,
    fields: [],
    button: { do: "join", room: room.name },
  };
}

/** @type {(typed: string, team: Team) => string | undefined} */
function refusalOfOtherTeam(typed, team) {
  const typedTeam = teamNameOf(typed) ?? team.name;
  return typedTeam === team.name ? undefined : `You have no team called ${typedTeam}.`;
}

/** @type {(team: Team, rooms: Room[], lifetime: LifetimeField) => Audience} */
function wholeTeam(team, rooms, lifetime) {
  const history = historyField(rooms, team.name);
  const wantsNew = h("input", { type: "checkbox" });
  const option = h("label", { class: "entry" }, wantsNew, "Create another room with this name");
  const prefix = `${team.name}/`;
  /** @type {Audience["plan"]} */
  const plan = (typed) => {
    const name = plainName(typed, prefix);
    // A room that was made in a terminal may have a name such as `v1.0`.
    const spellings = [typed.toLowerCase(), prefix + typed.toLowerCase(), name];
    const named = spellings.find((spelling) => team.rooms.includes(spelling));
    const titled = team.rooms.find((room) => name !== "" && plainName(roomTitle(room), prefix) === name);
    const room = named ?? titled;
    if (room)
      return {
        label: "Open the room",
        note: `${roomLabel(room)} exists already.`,
        fields: [],
        button: { do: "join", room },
      };
    const ofNamesake = namesakePlan(typed, prefix, rooms);
    // The tick must not pass to another name.
    if (!ofNamesake) wantsNew.checked = false;
    if (ofNamesake && !wantsNew.checked) return { ...ofNamesake, option };
    return {
      label: CREATE,
      note: name ? `It will be called ${withoutPrefix(name)}.` : "",
      refusal: refusalOfOtherTeam(typed, team),
      fields: [],
      rareFields: [lifetime.element, history.element],
      option: ofNamesake && option,
      button: { do: "create_team_room", name, from: history.room(), keep: lifetime.value() },
    };
  };
  return { id: teamAudienceId(team.name), label: `Everybody in the team ${team.name}`, team: team.name, plan };
}

/** @type {(team: Team, me: string, lifetime: LifetimeField) => Audience} */
function chosenColleagues(team, me, lifetime) {
  const colleagues = team.members.filter(({ author }) => author !== me);
  const picker = new PeoplePicker("Find colleagues", colleagues);
  picker.tickOnEnter();
  const fields = colleagues.length > 0 ? [picker.element] : [];
  const prefix = `${team.name}/`;
  /** @type {Audience["plan"]} */
  const plan = (typed) => {
    const name = plainName(typed, prefix);
    const namesakes = team.private_rooms.filter(({ label, left }) => !left && prefix + label === name);
    const [existing] = namesakes;
    if (existing)
      return {
        label: "Open the room",
        note: `You already have ${roomLabel(existing.name)}. A new room needs another name.`,
        refusal: namesakes.length > 1 ? SEVERAL_ROOMS : undefined,
        fields: [],
        button: { do: "join", room: existing.name },
      };
    return {
      label: CREATE,
      note: "Anybody in it can add colleagues, who then get all its messages.",
      refusal: refusalOfOtherTeam(typed, team),
      fields,
      rareFields: [lifetime.element],
      button: { do: "create_private_team_room", name, keep: lifetime.value(), authors: picker.chosen },
    };
  };
  return {
    id: `chosen ${team.name}`,
    label: `Only people I choose from ${team.name}`,
    team: team.name,
    isPrivate: true,
    plan,
  };
}

/** @type {(lifetime: LifetimeField) => Audience} */
function invitedPeople(lifetime) {
  const relay = textInput({ id: "via", placeholder: relayPlaceholder() });
  const rareFields = [lifetime.element, h("label", {}, "Relay address (optional, to chat over the internet)", relay)];
  /** @type {Audience["plan"]} */
  const plan = (name) => ({
    label: CREATE,
    note: "A private room. It belongs to no team.",
    fields: [],
    rareFields,
    // Mail breaks long lines.
    button: { do: "create_private", name, keep: lifetime.value(), relay: relay.value.replace(/\s/g, "") || null },
  });
  const label = teams.length > 0 ? "Only people I invite, outside of any team" : "Only people I invite";
  return { id: "private", label, isPrivate: true, plan };
}

/** @type {Audience} */
const ANYBODY = {
  id: "public",
  label: "Anybody on this network",
  plan: (name) => ({
    label: "Join",
    note: "A public room. Whoever knows or guesses its name can read it.",
    fields: [],
    button: { do: "join_by_name", name },
  }),
};

/** @type {(rooms: Room[], me: string) => Audience[]} */
export function listAudiences(rooms, me) {
  const lifetime = lifetimeField();
  /** @type {Audience[]} */
  const ofTeams = [];
  for (const team of teams.filter(({ role }) => role)) {
    ofTeams.push(wholeTeam(team, rooms, lifetime));
    ofTeams.push(chosenColleagues(team, me, lifetime));
  }
  return [...ofTeams, invitedPeople(lifetime), ANYBODY];
}

/**
 * Returns the id of the answer that is selected at first. It is "anybody" only for a user who has no team, and is in no
 * private room or conversation.
 * @type {(room: string, wantedTeam?: string) => string}
 */
export function firstAudienceId(room, wantedTeam = teamNameOf(room)) {
  // If the user cannot act in the wanted team, no other team takes its place.
  const team = teams.find(({ name, role }) => role && (!wantedTeam || name === wantedTeam));
  if (team) return teamAudienceId(team.name);
  return teams.length > 0 || room.includes("/") ? "private" : "public";
}
