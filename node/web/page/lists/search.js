// Searches all rooms, or for a guest only theirs.

import { call } from "../connection.js";
import { emptyList, showHits } from "./hits.js";

/** @type {(chat: import("../chat.js").Chat, words: string) => Promise<void>} */
export function search(chat, words) {
  const { room, state } = chat;
  // The two words after an unquoted `from:` may have been meant as one name.
  const name = /(?:^|\s)from:@?([^\s"'\p{Pi}„]\S*\s+[^\s:]+)(?:\s|$)/u.exec(words)?.[1];
  const empty = emptyList(
    "Nothing was found.",
    name
      ? `Put a name with spaces in quotes: from:"${name}".`
      : "Try other words. You can add filters such as in:general, from:me, since:7d and until:today.",
  );
  return showHits(chat, { title: `Search: ${words}`, empty }, (before) =>
    state.guest
      ? call("search-room-page", { room, words, before })
      : call("search", { words, current: room || null, before }),
  );
}
