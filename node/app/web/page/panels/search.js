// Search, and lists of lines that the user can go to.

import { call } from "../connection.js";
import { openDialog } from "../dialogs.js";
import { button, h, timeFormat } from "../dom.js";
import { coloured, nameOf } from "../transcript/line.js";

/** @import { Child } from "../dom.js" */
/** @import { Hit } from "../types.js" */

const when = timeFormat({ dateStyle: "medium", timeStyle: "short" });

/**
 * Searches all rooms, or for a guest only theirs.
 * @type {(words: string, jump: (room: string, key: string) => unknown, room: string, isGuest: boolean) => Promise<void>}
 */
export async function search(words, jump, room, isGuest) {
  const { hits, indexing } = isGuest
    ? { hits: await call("search-room", { room, words }), indexing: false }
    : await call("search", { words, current: room || null });
  const note = indexing ? "Older messages are still being indexed." : hits.length === 0 && "Nothing was found.";
  showHits(`Search: ${words}`, hits, jump, note && h("p", {}, note));
}

/** @type {(title: string, hits: Hit[], jump: (room: string, key: string) => unknown, note?: Child) => void} */
export function showHits(title, hits, jump, note) {
  const rows = hits.map(({ room, line }) => {
    const head = h(
      "span",
      { class: "head" },
      ...nameOf(line),
      h("small", {}, h("bdi", {}, room), ` · ${when(line.time)}`),
    );
    const hit = h("span", {}, head, h("bdi", {}, line.text.slice(0, 300)));
    return coloured(
      button(hit, () => (close(), jump(room, line.key)), { class: "hit" }),
      line.author,
    );
  });
  const { close } = openDialog(title, note, h("div", {}, ...rows));
}
