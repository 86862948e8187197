// The one dialog for joining or creating a room.

import { mayHaveSecret } from "../composer/secrets.js";
import { call, tryLater } from "../connection.js";
import { openDialog } from "../dialogs.js";
import { attempt, button, h, sleep, update } from "../dom.js";
import { moreOptions, textInput } from "../teams/fields.js";
import { findTeam, hasEarlierSuffix, loadTeams, teamNameOf } from "../teams/list.js";
import { fullLabel } from "../words.js";
import { firstAudienceId, listAudiences } from "./audiences.js";

/** @import { Chat } from "../chat.js" */
/** @import { NearbyRoom } from "../types.js" */
/** @import { Audience, Plan } from "./audiences.js" */

const REFRESH_MS = 2000;

/**
 * Whether an invitation is to a team. Messengers drop the tildes of `~team~`, so the length of what follows decides.
 * @type {(invitation: string) => boolean}
 */
function isToTeam(invitation) {
  // The `@` stays, so that a relay's address does not count.
  const compact = invitation.replace(/[^a-z0-9@]/gi, "");
  return /team[a-z0-9]{78}/i.test(compact);
}

/** @type {(text: string) => string} */
const asName = (text) => text.toLowerCase().replace(/^#/, "");

/**
 * Returns the plan for a text that leaves no choice of readers: an invitation, or a name such as `p/plans`.
 * @type {(text: string) => Plan | undefined}
 */
function fixedPlan(text) {
  const join = { label: "Join", note: "", fields: [] };
  if (text.includes("~") || mayHaveSecret(text)) return { ...join, button: { do: "accept", invitation: text } };
  const name = asName(text);
  if (/^(p|dm)\//.test(name)) return { ...join, button: { do: "join_by_name", name } };
  const team = findTeam(teamNameOf(name));
  if (team && !team.role) return { ...join, button: { do: "join_by_name", name } };
  return undefined;
}

/** @type {(chat: Chat, firstId: string, done: () => void) => HTMLElement} */
function roomForm(chat, firstId, done) {
  const audiences = listAudiences(chat.rooms, chat.me);
  let chosen = audiences.find(({ id }) => id === firstId);
  const choices = audiences.map((audience) => {
    const choose = () => (chosen = audience);
    const radio = h("input", { type: "radio", name: "audience", input: choose });
    return { audience, radio, element: h("label", {}, radio, audience.label) };
  });
  const input = textInput({ required: true, autofocus: true });
  const question = h(
    "fieldset",
    { id: "audiences" },
    h("legend", {}, "Who can read it?"),
    ...choices.map(({ element }) => element),
  );
  const note = h("small");
  const option = h("div", { class: "choices" });
  const fields = h("div", { class: "stack" });
  const rareFields = h("div", { class: "stack" });
  const more = moreOptions(rareFields);
  const send = h("button", { class: "primary" });

  const typed = () => input.value.trim();
  // A name such as `acme/dev` leaves only the answers of its team.
  const typedTeam = () => findTeam(teamNameOf(asName(typed())))?.name;
  const currentAudience = () => {
    const team = typedTeam();
    if (!team) return chosen;
    return audiences.find((audience) => audience.team === team && audience.isPrivate === chosen?.isPrivate);
  };
  const currentPlan = () => fixedPlan(typed()) ?? currentAudience()?.plan(typedTeam() ? asName(typed()) : typed());
  const draw = () => {
    const plan = currentPlan();
    if (!plan) return;
    question.hidden = fixedPlan(typed()) !== undefined;
    for (const { audience, radio, element } of choices) {
      element.hidden = typedTeam() !== undefined && audience.team !== typedTeam();
      radio.checked = audience === currentAudience();
    }
    note.textContent = plan.refusal ?? plan.note;
    // An element that stays in its place keeps the focus.
    if (plan.option && !option.contains(plan.option)) option.replaceChildren(plan.option);
    option.hidden = !plan.option;
    fields.replaceChildren(...plan.fields);
    fields.hidden = plan.fields.length === 0;
    rareFields.replaceChildren(...(plan.rareFields ?? []));
    more.hidden = !plan.rareFields;
    send.textContent = plan.label;
    const lacksName = "name" in plan.button && !plan.button.name;
    input.setCustomValidity(lacksName ? "A name needs a letter or a digit." : (plan.refusal ?? ""));
  };
  const carryOut = async () => {
    const plan = currentPlan();
    if (plan?.button.do === "accept" && isToTeam(typed())) await chat.joinTeam(typed());
    else if (plan) await chat.command(plan.button);
    done();
  };
  /** @type {(event: Event) => Promise<void>} */
  const submit = async (event) => {
    event.preventDefault();
    // A double click must not create two rooms.
    send.disabled = true;
    await attempt(carryOut);
    send.disabled = false;
  };
  input.addEventListener("input", draw);
  question.addEventListener("input", draw);
  option.addEventListener("input", draw);
  draw();
  const name = h("label", {}, "Room name, or an invitation", input);
  return h("form", { class: "stack", submit }, name, question, note, option, fields, more, h("div", {}, send));
}

/** @type {(chat: Chat, section: HTMLElement, done: () => void) => Promise<void>} */
async function listLeftRooms(chat, section, done) {
  /** @type {(room: string) => HTMLElement} */
  const entry = (room) => {
    const enter = async () => {
      await chat.command({ do: "join", room });
      done();
    };
    return h("li", {}, button(h("bdi", {}, fullLabel(room)), enter, { class: "entry" }));
  };
  // Removed people can read an earlier room, and its successor shows its messages.
  const rooms = (await call("left-rooms")).filter((room) => !hasEarlierSuffix(room));
  section.hidden = rooms.length === 0;
  section.append(h("h3", {}, "Return to"), h("ul", {}, ...rooms.map(entry)));
}

/** @type {(chat: Chat, team?: string) => Promise<void>} */
export async function showJoin(chat, team) {
  // A page that has just loaded does not know the teams yet, and would start with a public room.
  await loadTeams();
  const form = roomForm(chat, firstAudienceId(chat.room, team), () => close());
  const nearby = h("section", { id: "nearby", hidden: true });
  const left = h("section", { id: "left-rooms", hidden: true });
  const { close, closed } = openDialog("Join or create a room", form, nearby, left);
  void listLeftRooms(chat, left, close).catch(tryLater);
  /** @type {(room: NearbyRoom) => HTMLElement} */
  const entry = ({ name, peers }) => {
    const enter = async () => {
      await chat.command({ do: "join", room: name });
      close();
    };
    const join = button(h("bdi", {}, name), enter, { class: "entry" });
    join.append(h("small", {}, peers === 1 ? "1 person" : `${peers} people`));
    return h("li", {}, join);
  };
  const refresh = async () => {
    const rooms = await call("nearby", { room: chat.room || null });
    nearby.hidden = rooms.length === 0;
    update(nearby, rooms, () => [h("h3", {}, "Others on this network are in"), h("ul", {}, ...rooms.map(entry))]);
  };
  while (!closed.aborted) {
    await refresh().catch(tryLater);
    await sleep(REFRESH_MS);
  }
}
