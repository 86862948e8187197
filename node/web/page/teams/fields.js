// The forms and rows of the teams' dialogs.

import { mayHaveSecret } from "../composer/secrets.js";
import { attempt, h } from "../dom.js";
import { fullLabel, privateRooms } from "../words.js";
import { teamNameOf, teams } from "./list.js";

/** @import { Attributes, Child } from "../dom.js" */
/** @import { Room } from "../types.js" */

/** @type {(attributes?: Attributes) => HTMLInputElement} */
export const textInput = (attributes) =>
  h("input", { dir: "auto", autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...attributes });

/** @type {(choices: [value: string, text: string][]) => HTMLOptionElement[]} */
export const options = (choices) => choices.map(([value, text]) => h("option", { value }, text));

/** @type {(label: string, action: () => unknown, ...fields: Child[]) => HTMLFormElement} */
export const form = (label, action, ...fields) =>
  h(
    "form",
    {
      class: "stack",
      submit: (event) => {
        event.preventDefault();
        void attempt(action);
      },
    },
    ...fields,
    h("div", {}, h("button", { class: "primary" }, label)),
  );

/**
 * Folds away the fields that few people need.
 * @type {(...fields: Child[]) => HTMLElement}
 */
export function moreOptions(...fields) {
  const details = h("details", {}, h("summary", {}, "More options"), h("div", { class: "stack" }, ...fields));
  // A browser cannot point at a wrong value that is folded away.
  details.addEventListener("invalid", () => (details.open = true), { capture: true });
  return details;
}

/** @type {(about: Child[], ...buttons: Child[]) => HTMLElement} */
export const row = (about, ...buttons) =>
  h("li", { class: "between" }, h("div", {}, ...about), h("div", { class: "buttons" }, ...buttons));

/**
 * Returns `design-team` for "Design Team", behind the prefix. It is empty if the text has no letter or digit.
 * @type {(text: string, prefix?: string) => string}
 */
export function plainName(text, prefix = "") {
  const typed = text.trim().toLowerCase();
  const words = typed.slice(typed.startsWith(prefix) ? prefix.length : 0).match(/[\p{L}\p{N}][\p{L}\p{M}\p{N}]*/gu);
  return words ? prefix + words.join("-") : "";
}

/**
 * Asks for the name of a team, and shows what becomes of it.
 * @type {(label: string) => {element: HTMLElement, name: () => string}}
 */
export function nameField(label) {
  const input = textInput({ required: true });
  const preview = h("small");
  const name = () => plainName(input.value);
  input.addEventListener("input", () => {
    if (mayHaveSecret(input.value)) input.setCustomValidity("This looks like an invitation, not a name.");
    else input.setCustomValidity(name() ? "" : "A name needs a letter or a digit.");
    preview.textContent = input.validity.valid && name() !== input.value ? `It will be called ${name()}.` : "";
  });
  return { element: h("div", {}, h("label", {}, label, input), preview), name };
}

/** Roughly: it has a port, and does not begin with a dash, as a copied option would. */
const RELAY_ADDRESS = /^\P{Pd}.*:/u;

/** @type {(text: string) => boolean} */
const isTeamName = (text) => teams.some(({ name }) => name === text.toLowerCase());

/** @type {() => string} */
export const relayPlaceholder = () =>
  teams.some(({ role, relay }) => role && relay) ? "Paste the address, or type a team’s name" : "Paste the address";

/** @type {(label: string, options: {required: boolean}) => {element: HTMLElement, address: () => string}} */
export function relayField(label, { required }) {
  const input = textInput({ required, placeholder: relayPlaceholder() });
  // Mail breaks long lines.
  const address = () => input.value.replace(/\s/g, "");
  input.addEventListener("input", () =>
    input.setCustomValidity(
      !input.value || RELAY_ADDRESS.test(address()) || isTeamName(address())
        ? ""
        : "Paste the whole relay address. Whoever runs the relay has it.",
    ),
  );
  return { element: h("label", {}, label, input), address };
}

/**
 * Offers the rooms whose history can come into a team.
 * @type {(rooms: Room[], team?: string) => {element: HTMLElement, room: () => string | null}}
 */
export function historyField(rooms, team = "") {
  const sources = rooms.filter(
    ({ name, kind }) => kind !== "direct" && teamNameOf(name) !== team && !privateRooms.has(name),
  );
  const choices = options(sources.map(({ name }) => [name, fullLabel(name)]));
  const select = h("select", {}, ...options([["", "No room"]]), ...choices);
  const element = h("label", { hidden: sources.length === 0 }, "Include the earlier messages of", select);
  return { element, room: () => select.value || null };
}
