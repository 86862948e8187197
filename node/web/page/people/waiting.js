// An invitation or a contact request, which waits for an answer. Only an invitation has an `id` and a `label`.

import { confirm } from "../dialogs.js";
import { button, h, toast } from "../dom.js";
import { plainWords } from "../notices.js";
import { isColleague } from "../teams/list.js";
import { isolated, roomTitle, shortKey } from "../words.js";

/** @import { Chat } from "../chat.js" */
/** @import { Waiting } from "../types.js" */

/** @type {(chat: Chat, name: string, author: string) => Promise<void>} */
export async function block(chat, name, author) {
  await chat.command({ do: "block", author, blocked: true });
  toast(
    `${isolated(name)} is blocked: you get no direct messages or invitations from them. You can undo this in Settings.`,
  );
}

/** @type {(name: string, author: string, command: Chat["command"]) => void} */
function askToRebind(name, author, command) {
  const warning = `Your messages to ${name} will go to this person from now on. Anybody can take a name, so first meet or call ${name}, and ask whether their new key is ${shortKey(author)}.`;
  confirm(`Is this really ${name}?`, warning, "Use the new key", () =>
    command({ do: "rebind", contact: name, author }),
  );
}

/** @type {(chat: Chat, waiting: Waiting) => HTMLElement} */
export function renderWaiting(chat, { room, author, label, moved_parts, id, namesake, relay, team, obstacle }) {
  const { command, joinTeam } = chat;
  const accept = () => {
    if (id) return team ? joinTeam(id) : command({ do: "accept", invitation: id });
    chat.open(room);
    return command({ do: "accept", invitation: null }, room);
  };
  const invites = team ? "invites you to the team " : "invites you to ";
  const what = label === null ? ["wants to talk to you."] : [invites, h("bdi", {}, label), "."];
  const buttons = [
    button("Accept", accept, { class: "primary" }),
    id !== null && button("Decline", () => command({ do: "decline", invitation: id })),
    namesake !== null && button("Use their new key…", () => askToRebind(namesake, author, command)),
    button("Block", () => block(chat, roomTitle(room), author)),
  ];
  const name = roomTitle(room);
  const needsKey = !isColleague(author) && !name.includes(shortKey(author));
  const who = [h("bdi", {}, name), " ", needsKey && h("small", {}, `${shortKey(author)} `)];
  return h(
    "div",
    { class: "card" },
    moved_parts ? h("p", {}, h("bdi", {}, `${plainWords(moved_parts)}.`)) : h("p", {}, ...who, ...what),
    obstacle && h("p", {}, `It was not accepted automatically, because ${obstacle}.`),
    relay !== null && h("p", {}, `It uses the relay ${relay}, which sees your IP address.`),
    namesake !== null &&
      h(
        "p",
        {},
        "You already know somebody called ",
        h("bdi", {}, namesake),
        ". They may have reinstalled and got a new key, or this is somebody else.",
      ),
    h("div", { class: "buttons" }, ...buttons),
  );
}
