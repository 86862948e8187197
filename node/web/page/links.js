// Links to messages. A link has only the key: members have different names for a room, and each has their own page.

import { call } from "./connection.js";
import { openDialog } from "./dialogs.js";
import { attempt, h, toast } from "./dom.js";

/** @import { Chat } from "./chat.js" */

/** @type {(url: string) => string | undefined} */
export const linkedKey = (url) => /^https?:\/\/[^/]+\/#message=([0-9a-f]{80})$/.exec(url)?.[1];

/** @type {(what: "link" | "text", field: HTMLInputElement | HTMLTextAreaElement) => Promise<void>} */
async function copy(what, field) {
  try {
    await navigator.clipboard.writeText(field.value);
    toast(`The ${what} is copied.`);
  } catch {
    // Browsers withhold the clipboard on plain HTTP.
    const title = what === "link" ? "Link to this message" : "Text of this message";
    openDialog(title, h("label", {}, "Copy it from here", field));
    field.select();
  }
}

/** @param {string} key */
export const copyLink = (key) =>
  copy("link", h("input", { readonly: true, autofocus: true, value: `${location.origin}/#message=${key}` }));

/** @param {string} text */
export const copyText = (text) => copy("text", h("textarea", { readonly: true, autofocus: true, rows: 8 }, text));

/** @type {(chat: Chat, key: string) => Promise<void>} */
async function goTo(chat, key) {
  for (const room of new Set([chat.room, ...chat.rooms.map(({ name }) => name)])) {
    const isReadable = chat.rooms.some(({ name, state }) => name === room && state !== "failed");
    if (isReadable && (await call("refresh", { room, keys: [key] })).length) return chat.jump(room, key);
  }
  throw new Error("This message has disappeared, or is in a room that you have not joined.");
}

/** @param {Chat} chat */
export function followLinks(chat) {
  const follow = () => {
    const key = linkedKey(location.href);
    if (location.hash) history.replaceState(history.state, "", "/");
    if (key) void attempt(() => goTo(chat, key));
  };
  window.addEventListener("hashchange", follow);
  document.addEventListener("click", (event) => {
    const key = event.target instanceof Element && linkedKey(event.target.closest("a")?.href ?? "");
    if (key) {
      event.preventDefault();
      void attempt(() => goTo(chat, key));
    }
  });
  follow();
}
