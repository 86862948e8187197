// A list of people to tick, with a field that narrows it.

import { isComposing } from "../composer/composer.js";
import { folded, h } from "../dom.js";
import { personName, shortKey } from "../words.js";

/** @typedef {{author: string, nick: string, showsKey?: boolean, note?: string}} Candidate */

export class PeoplePicker {
  input = h("input", { dir: "auto", autocomplete: "off" });
  element;
  #rows;

  /**
   * @param {string} label
   * @param {Candidate[]} people
   */
  constructor(label, people) {
    const sorted = people
      .map((person) => ({ ...person, nick: personName(person) }))
      .sort((a, b) => a.nick.localeCompare(b.nick));
    const names = sorted.map(({ nick }) => folded(nick));
    this.#rows = sorted.map((person) => {
      const { author, nick, note } = person;
      const hasNamesake = names.indexOf(folded(nick)) !== names.lastIndexOf(folded(nick));
      const showsKey = hasNamesake || person.showsKey;
      const box = h("input", { type: "checkbox" });
      const key = showsKey && h("small", {}, shortKey(author));
      const element = h("label", { class: "entry" }, box, h("bdi", {}, nick), key, note && h("small", {}, note));
      return { author, nick, showsKey, box, element };
    });
    const choices = h("div", { class: "choices" }, ...this.#rows.map((row) => row.element));
    this.element = h("div", { class: "stack" }, h("label", {}, label, this.input), choices);
    this.input.addEventListener("input", () => this.#narrow());
  }

  /** The keys of the people who are ticked. */
  get chosen() {
    return this.#rows.filter(({ box }) => box.checked).map(({ author }) => author);
  }

  /** Lets Enter tick the one person whom the typed text means. It would otherwise send the form without them. */
  tickOnEnter() {
    this.input.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" || isComposing(event) || !this.#wanted) return;
      event.preventDefault();
      const matches = this.#matches();
      const exact = matches.filter(({ nick }) => folded(nick) === this.#wanted);
      const [meant, other] = exact.length > 0 ? exact : matches;
      if (!meant || other) return;
      meant.box.checked = true;
      this.input.value = "";
      this.#narrow();
    });
  }

  get #wanted() {
    return folded(this.input.value.trim().replace(/^@/, ""));
  }

  #matches() {
    const wanted = this.#wanted;
    return this.#rows.filter(
      (row) => folded(row.nick).includes(wanted) || (row.showsKey && row.author.startsWith(wanted)),
    );
  }

  #narrow() {
    const matches = this.#matches();
    for (const row of this.#rows) row.element.hidden = !row.box.checked && !matches.includes(row);
  }
}
