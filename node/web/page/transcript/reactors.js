// Who has reacted to a line.

import { membersOf } from "../composer/vocabulary.js";
import { openDialog } from "../dialogs.js";
import { h } from "../dom.js";
import { shortKey } from "../words.js";

/** @import { Line } from "../types.js" */
/** @import { Reader } from "./line.js" */

/** @type {(authors: string[], reader: Reader) => Promise<string[]>} */
export async function namesOf(authors, { room, me }) {
  const members = new Map((await membersOf(room)).map((member) => [member.author, member]));
  return authors.map((author) => {
    const member = members.get(author);
    const digits = shortKey(author);
    if (!member) return digits;
    return [member.nick, member.ambiguous && digits, author === me && "(you)"].filter(Boolean).join(" ");
  });
}

/** @type {(line: Line, reader: Reader) => Promise<void>} */
export async function showReactors(line, reader) {
  const rows = line.reactions.map(async ({ emoji, authors }) => {
    const names = (await namesOf(authors, reader)).flatMap((name) => [", ", h("bdi", {}, name)]);
    return h("li", {}, h("bdi", { class: "sign" }, emoji), " ", h("span", {}, ...names.slice(1)));
  });
  openDialog("Who reacted", h("ul", { class: "reactors stack" }, ...(await Promise.all(rows))));
}
