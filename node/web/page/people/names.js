// What the conversations are called.
//
// A conversation's alias, such as `dm/ann-lee`, is bound to one key, while anybody can take any name at any time. So a
// person's name only gives the alias its spelling.

import { call } from "../connection.js";
import { contactNames, shortKey, withoutPrefix } from "../words.js";

/** @import { Remembered } from "../dom.js" */
/** @import { Partner } from "../types.js" */

/** @type {(name: string) => string} */
const asAlias = (name) =>
  name
    .trim()
    .replace(/[\s/]+/g, "-")
    .normalize()
    .toLowerCase();

/**
 * An alias has the digits of the key if its name was missing, or was not unique. They stay.
 * @type {(partner: Partner, nick: string | undefined) => string}
 */
function conversationName({ room, author }, nick) {
  const digits = shortKey(author);
  const alias = withoutPrefix(room);
  if (alias === digits) return `${nick ?? "Somebody"} (${digits})`;
  const bound = alias.replace(new RegExp(`-${digits}$`), "");
  const name = nick && asAlias(nick) === asAlias(bound) ? nick : bound;
  return bound === alias ? name : `${name} (${digits})`;
}

export class ContactNames {
  #remembered;
  /** @type {Map<string, string>} The name under which this browser has first known each key. */
  #nicks;
  /** @type {Partner[]} */
  #partners = [];

  /** @param {Remembered} remembered */
  constructor(remembered) {
    this.#remembered = remembered;
    this.#nicks = new Map(JSON.parse(remembered.get("contact names") || "[]"));
  }

  /** @param {Partner[]} partners */
  setPartners(partners) {
    this.#partners = partners;
    contactNames.clear();
    for (const partner of partners)
      contactNames.set(partner.room, conversationName(partner, this.#nicks.get(partner.author)));
  }

  /** Asks the program for the names that are not known yet. */
  async load() {
    const authors = this.#partners.map(({ author }) => author).filter((author) => !this.#nicks.has(author));
    if (authors.length === 0) return;
    for (const [author, nick] of await call("names-of", { authors })) this.#nicks.set(author, nick);
    this.#remembered.set("contact names", JSON.stringify([...this.#nicks]));
    this.setPartners(this.#partners);
  }
}
