// The host deletes what a guest has written.

import { call } from "../connection.js";
import { openDialog } from "../dialogs.js";
import { button, h } from "../dom.js";
import { COPIES_STAY, isolated } from "../words.js";

/**
 * Asks before a deletion, and stays open until it is done.
 * @type {(title: string, text: string, action: () => Promise<unknown>, ...more: Node[]) => void}
 */
function confirmDeletion(title, text, action, ...more) {
  const remove = async () => {
    yes.disabled = true;
    yes.textContent = "Deleting…";
    no.textContent = "Hide";
    await action().finally(() => {
      yes.disabled = false;
      yes.textContent = "Delete";
      no.textContent = "Cancel";
    });
    close();
  };
  const yes = button("Delete", remove, { class: "primary" });
  const no = button("Cancel", () => close());
  const { close } = openDialog(
    title,
    h("p", {}, text),
    h("small", {}, COPIES_STAY),
    h("div", { class: "buttons" }, yes, no, ...more),
  );
}

/** @type {(author: string, name: string) => void} */
function askToDeleteAll(author, name) {
  confirmDeletion(
    `Delete all messages of ${isolated(name)}?`,
    "Their messages and files are deleted for everybody, and their reactions and pins are taken back. This cannot be undone.",
    () => call("delete-guest-lines", { author }),
  );
}

/** @type {(room: string, line: import("../types.js").Line) => void} */
export function askToDeleteOne(room, { key, author, nick }) {
  confirmDeletion(
    `Delete this message of ${isolated(nick)}?`,
    "It is deleted for everybody. This cannot be undone.",
    () => call("delete-guest-line", { room, key }),
    button("Delete all their messages…", () => askToDeleteAll(author, nick)),
  );
}
