// The lists of one room: its pins, its files, and what a command has found.

import { call } from "../connection.js";
import { emptyList, showHits } from "./hits.js";

/** @import { Chat } from "../chat.js" */
/** @import { Hit } from "../types.js" */

/** @param {Chat} chat */
export function showPins(chat) {
  const { room } = chat;
  const empty = emptyList("Nothing is pinned.", "Choose “Pin” on a message to keep it here for everybody.");
  return showHits(chat, { title: "Pinned messages", room, empty, takes: (line) => line.pinned }, async () => ({
    hits: (await call("pins", { room })).map((line) => ({ room, line })),
  }));
}

/** @param {Chat} chat */
export function showFiles(chat) {
  const { room } = chat;
  const empty = emptyList("No files yet.", "Drop a file on the chat, or choose + beside the message box.");
  return showHits(chat, { title: "Files", room, empty, takes: (line) => !!line.file }, async (before) => {
    const { lines, more } = await call("shared-files", { room, before });
    return { more, hits: lines.map((line) => ({ room, line })) };
  });
}

/** @type {(chat: Chat, title: string, room: string, hits: Hit[]) => Promise<void>} */
export function showLines(chat, title, room, hits) {
  const keys = hits.map(({ line }) => line.key);
  const empty = emptyList("No messages.", "They were deleted, or have disappeared.");
  return showHits(chat, { title, room, empty }, async () => ({
    hits: (await call("refresh", { room, keys })).map((line) => ({ room, line })),
  }));
}
