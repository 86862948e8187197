// The user's name, and how a guest leaves.

import { call } from "../connection.js";
import { ask, confirm } from "../dialogs.js";
import { Remembered, byId, h } from "../dom.js";

/** @import { Command } from "./sidebar.js" */

/**
 * Opens the dialog with a name that typing replaces.
 * @type {(title: string, label: string, name: string, command: Command, note: string) => void}
 */
function askName(title, label, name, command, note) {
  const choices = { [label]: (/** @type {string} */ nick) => command(`/nick ${nick}`) };
  ask(title, "The name beside your messages", choices, h("small", {}, note));
  const input = /** @type {HTMLInputElement} */ (byId("dialog").querySelector("input"));
  input.value = name;
  input.select();
}

/** @type {(reader: import("../transcript/line.js").Reader, command: Command) => void} */
export function rename({ nick, isGuest }, command) {
  const mark = isGuest ? "Others see “(guest)” after it. " : "";
  askName("Your name", "Change", nick ?? "", command, `${mark}Earlier messages keep your old name.`);
}

/**
 * Asks a user who has no name for one. Whatever they do with the dialog, this browser does not ask again.
 * @type {(me: string, command: Command) => Promise<void>}
 */
export async function greet(me, command) {
  const login = await call("offered-name");
  // What somebody is typing already must not become their name.
  const isBusy = document.querySelector("dialog[open]") || /** @type {HTMLTextAreaElement} */ (byId("text")).value;
  if (login === null || isBusy) return;
  const note = `Without a name, you appear as ${me.slice(0, 8)}. You can change it at any time, below the list of rooms.`;
  askName("Welcome! What is your name?", "Continue", login, command, note);
  byId("dialog").addEventListener("close", () => new Remembered(me).set("greeted", "yes"), { once: true });
}

/** @type {(me: string) => void} */
export function signOut(me) {
  const warning =
    "You cannot come back as the same person: if you join again, you are a new guest. " +
    "Your messages stay, and you can no longer edit or delete them.";
  confirm("Sign out?", warning, "Sign out", async () => {
    const response = await fetch("sign-out", { method: "POST" });
    // With 401, another tab or the host has been faster.
    if (!response.ok && response.status !== 401) throw new Error(await response.text());
    forget(me);
    location.replace("/?signed-out");
  });
}

/**
 * Drops a guest's drafts: the browser may be a borrowed one.
 * @type {(me: string) => void}
 */
function forget(me) {
  try {
    for (const storage of [localStorage, sessionStorage])
      for (const name of Object.keys(storage)) if (name.startsWith(`${me} `)) storage.removeItem(name);
  } catch {
    // A browser that refuses its storage has kept nothing.
  }
}
