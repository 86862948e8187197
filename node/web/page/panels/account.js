// The user's name, and how a guest leaves.

import { ask, confirm } from "../dialogs.js";
import { byId, h } from "../dom.js";
import { needsName } from "./own-name.js";

/** @import { Command } from "../buttons.js" */

/**
 * Opens the dialog with a name that typing replaces.
 * @type {(reader: import("../transcript/line.js").Reader, command: Command) => void}
 */
export function rename({ nick, isGuest }, command) {
  const mark = isGuest ? "Others see “(guest)” after it. " : "";
  const note = nick === null ? "You can change it at any time." : `${mark}Earlier messages keep your old name.`;
  const choices = { Change: (/** @type {string} */ name) => command({ do: "rename", name }) };
  ask("Your name", "The name beside your messages", choices, h("small", {}, note));
  const input = /** @type {HTMLInputElement} */ (byId("dialog").querySelector("input"));
  input.value = nick ?? "";
  input.select();
}

/**
 * Asks for a name if colleagues would otherwise see none. Returns false if the user cancels.
 * @type {(command: Command) => Promise<boolean>}
 */
export async function ensureName(command) {
  if (!(await needsName())) return true;
  return new Promise((resolve) => {
    /** @param {string} name */
    const rename = async (name) => {
      await command({ do: "rename", name });
      resolve(true);
    };
    const { closed } = ask("Your name", "The name that your team sees", { Continue: rename });
    closed.addEventListener("abort", () => resolve(false));
  });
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
