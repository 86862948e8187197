// The commands, emoji and people that the user can choose from. Each list is asked for when it is first needed.

import { call } from "../connection.js";

/** @import { CommandHelp, EmojiGroup, Member } from "../types.js" */
/** @typedef {EmojiGroup["emoji"][0]} Emoji */

/** For how long a room's members are cached. */
const MEMBERS_MS = 3000;
/** An emoji's rank is the length of its matching short name. This one is greater than any. */
const LAST_RANK = 100;

/** @type {CommandHelp[] | undefined} */
let commands;
/** @type {Promise<EmojiGroup[]> | undefined} */
let groups;
/** @type {{room: string, at: number, members: Promise<Member[]>} | undefined} */
let people;

/** @type {(room: string) => Promise<CommandHelp[]>} */
export async function commandsIn(room) {
  commands ??= await call("commands", { room: room || null });
  return commands;
}

/** @type {(room: string) => Promise<EmojiGroup[]>} */
export function emojiIn(room) {
  groups ??= call("emoji", { room: room || null }).catch((error) => {
    groups = undefined;
    throw error;
  });
  return groups;
}

/** @type {(room: string) => Promise<Member[]>} */
export async function membersOf(room) {
  if (!room) return [];
  if (people?.room !== room || performance.now() - people.at > MEMBERS_MS)
    people = { room, at: performance.now(), members: call("about", { room }).then(({ members }) => members) };
  return people.members;
}

/**
 * Returns the emoji that match: each word of the query must begin a word of the emoji's names or description.
 * First come those whose short name begins like the query.
 * @type {(groups: EmojiGroup[], query: string) => {emoji: Emoji, name: string}[]}
 */
export function findEmoji(groups, query) {
  const words = query.toLowerCase().match(/[^\s:_]+/g) ?? [];
  const found = groups.flatMap((group) =>
    group.emoji.flatMap((emoji) => {
      const [, description, names] = emoji;
      const all = ` ${names.join(" ")} ${description}`.replaceAll("_", " ").toLowerCase();
      if (!words.every((word) => all.includes(` ${word}`))) return [];
      const [name] = names.filter((name) => name.startsWith(words.join("_"))).sort((a, b) => a.length - b.length);
      return [{ emoji, name: name ?? names[0] ?? "", rank: name?.length ?? LAST_RANK }];
    }),
  );
  return found.sort((a, b) => a.rank - b.rank);
}
