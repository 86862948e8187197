// Completes `@name`, `:emoji` and `/command` in the input, from a list above it.
//
// Enter takes only an option that is highlighted. None is, at first, if what was typed is complete or only `@` or `/`.

import { tryLater } from "../connection.js";
import { folded, h } from "../dom.js";
import { calledName } from "../transcript/markup.js";
import { shortKey } from "../words.js";
import { commandsIn, emojiIn, findEmoji, membersOf } from "./vocabulary.js";

/** @typedef {{text: string, label: string, detail: string}} Option */
/** @typedef {{typed: string, options: Option[], isComplete: boolean}} Offer `typed` stands before the caret, and is replaced. */

const MAX_OPTIONS = 8;
/** In place of the index of the highlighted option. */
const NONE = -1;

/** @type {(typed: string, room: string) => Promise<Offer>} */
async function offerCommands(typed, room) {
  const all = (await commandsIn(room)).map(({ usage, help }) => ({
    text: `${usage.split(" ")[0]} `,
    label: usage,
    detail: help.replaceAll("`", ""),
  }));
  const start = typed.toLowerCase();
  const options = all.filter(({ text }) => text.startsWith(start));
  return { typed, options, isComplete: options.some(({ text }) => text === `${start} `) };
}

/** @type {(typed: string, room: string) => Promise<Offer>} */
async function offerEmoji(typed, room) {
  const found = findEmoji(await emojiIn(room), typed).slice(0, MAX_OPTIONS);
  const options = found.map(({ emoji: [emoji], name }) => ({ text: `${emoji} `, label: emoji, detail: `:${name}:` }));
  return { typed, options, isComplete: false };
}

const GROUPS = { "@here": "notifies everybody who is online", "@all": "notifies everybody in the room" };

/** @type {(typed: string, room: string) => Promise<Offer>} */
async function offerNames(typed, room) {
  const start = typed.slice(1);
  // The spaces make it match only at the start of a word.
  const members = (await membersOf(room)).filter(({ nick }) => ` ${folded(nick)}`.includes(` ${folded(start)}`));
  const isComplete = members.some(({ nick }) =>
    [nick, calledName(nick)].some((name) => name.toLowerCase() === start.toLowerCase()),
  );
  members.sort((a, b) => Number(b.online) - Number(a.online) || a.nick.localeCompare(b.nick));
  const options = members.slice(0, MAX_OPTIONS).map(({ nick, author, ambiguous, online }) => ({
    // The name alone would call all who have it.
    text: ambiguous ? `@${nick.replaceAll(" ", "-")}#${shortKey(author)} ` : `@${nick} `,
    label: nick,
    detail: [ambiguous && shortKey(author), !online && "away"].filter(Boolean).join(" · "),
  }));
  const groups = room.startsWith("dm/") ? [] : Object.entries(GROUPS);
  for (const [label, detail] of groups)
    if (label.startsWith(`@${folded(start)}`)) options.push({ text: `${label} `, label, detail });
  return { typed, options, isComplete: isComplete || typed.toLowerCase() in GROUPS };
}

/** @type {(before: string, room: string, takesCommands: boolean) => Promise<Offer> | null} */
function offer(before, room, takesCommands) {
  if (takesCommands && /^\/[a-z]*$/i.test(before)) return offerCommands(before, room);
  const isInCode = before.split("`").length % 2 === 0;
  if (isInCode) return null;
  // This must not match a smiley (:D), a time (10:30) or a port (:100).
  const emoji = /(?:^|\s)(:(?:[a-z][a-z0-9_-]+|[+-]1))$/.exec(before)?.[1];
  if (emoji) return offerEmoji(emoji, room);
  // A name may have spaces in it. An email address does not match, because a letter precedes its @.
  const name = /(?:^|[^\w/@.-])([@＠](?:[^@＠\s](?:[^@＠\n]{0,30}[^@＠\s])?)?)$/.exec(before)?.[1];
  return name ? offerNames(name, room) : null;
}

export class Completion {
  #input;
  #list = h("ul", { class: "completions", role: "listbox", "aria-label": "Completions", tabindex: 0, hidden: true });
  /** @type {Offer | null} */
  #offer = null;
  /** The text before the caret for which the list is shown or asked for. @type {string | null} */
  #before = null;
  #active = NONE;

  /**
   * @param {HTMLTextAreaElement} input
   * @param {string} id The id of the list's element.
   */
  constructor(input, id) {
    this.#list.id = id;
    this.#input = input;
    input.form?.prepend(this.#list);
    // The input keeps the focus, and a phone its keyboard.
    this.#list.addEventListener("mousedown", (event) => event.preventDefault());
    input.addEventListener("blur", () => this.close());
    for (const moved of ["keyup", "click"])
      input.addEventListener(moved, () => {
        if (!this.#isCurrent()) this.close();
      });
  }

  /** @type {(room: string, options: {takesCommands: boolean}) => Promise<void>} */
  async update(room, { takesCommands }) {
    const before = this.#beforeCaret();
    this.#before = before;
    // While the answer is on its way, the options are those of another text.
    this.#offer = null;
    const offered = await offer(before, room, takesCommands)?.catch(tryLater);
    if (before !== this.#before) return;
    if (!offered?.options.length || document.activeElement !== this.#input) return this.close();
    this.#show(offered);
    const isOnlyPrefix = offered.typed.length === 1;
    this.#highlight(offered.isComplete || isOnlyPrefix ? NONE : 0);
  }

  close() {
    this.#before = null;
    if (!this.#list.hidden) this.#show(null);
  }

  /**
   * Returns whether the key was for the list.
   * @param {KeyboardEvent} event
   */
  press({ key, shiftKey, ctrlKey, metaKey, altKey }) {
    if (!this.#offer || !this.#isCurrent() || shiftKey || ctrlKey || metaKey || altKey) return false;
    const count = this.#offer.options.length;
    if (key === "ArrowDown") this.#highlight((this.#active + 1) % count);
    else if (key === "ArrowUp") this.#highlight((this.#active > 0 ? this.#active : count) - 1);
    else if (key === "Tab" || (key === "Enter" && this.#active !== NONE)) this.#take(Math.max(0, this.#active));
    else if (key === "Escape") this.close();
    else return false;
    return true;
  }

  #beforeCaret() {
    return this.#input.value.slice(0, this.#input.selectionStart);
  }

  #isCurrent() {
    return this.#before === this.#beforeCaret();
  }

  /** @param {Offer | null} offered */
  #show(offered) {
    this.#offer = offered;
    const option = (/** @type {Option} */ { label, detail }, /** @type {number} */ at) =>
      h(
        "li",
        { id: `completion-${at}`, role: "option", click: () => this.#take(at) },
        h("bdi", {}, label),
        " ",
        h("small", {}, detail),
      );
    this.#list.replaceChildren(...(offered?.options.map(option) ?? []));
    this.#list.hidden = !offered;
    this.#list.scrollTop = 0;
    // A text of several lines cannot be a combobox, but it can point to its suggestions.
    if (offered) this.#input.setAttribute("aria-controls", this.#list.id);
    else this.#input.removeAttribute("aria-controls");
    this.#highlight(NONE);
  }

  /** @param {number} active */
  #highlight(active) {
    this.#active = active;
    [...this.#list.children].forEach((option, at) => option.setAttribute("aria-selected", String(at === active)));
    const option = this.#list.children[active];
    option?.scrollIntoView({ block: "nearest" });
    if (option) this.#input.setAttribute("aria-activedescendant", option.id);
    else this.#input.removeAttribute("aria-activedescendant");
  }

  /** @param {number} at */
  #take(at) {
    const typed = this.#offer?.typed;
    const option = this.#offer?.options[at];
    const caret = this.#input.selectionStart;
    if (!typed || !option || !this.#isCurrent()) return;
    const end = this.#input.value[caret] === " " ? caret + 1 : caret;
    this.#input.setRangeText(option.text, caret - typed.length, end, "end");
    this.close();
    this.#input.dispatchEvent(new Event("input", { bubbles: true }));
  }
}
