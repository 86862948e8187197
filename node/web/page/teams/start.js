// Creating a team, and joining one.

import { mayHaveSecret } from "../composer/secrets.js";
import { h } from "../dom.js";
import { ensureName } from "../panels/account.js";
import { CommandDialog } from "./command-dialog.js";
import { form, historyField, moreOptions, nameField, relayField, textInput } from "./fields.js";
import { teams } from "./list.js";

/** @import { Chat } from "../chat.js" */

const JOINING = "Looking for a member of the team… This can take 15 seconds.";

/**
 * A saved invitation works once a member is online. The dialog must not go on saying that the user has not joined.
 * @type {(chat: Chat, title: string) => CommandDialog}
 */
function joiningDialog(chat, title) {
  const before = teams.filter((team) => team.role).map((team) => team.name);
  const dialog = new CommandDialog(chat, title, () => {
    const room = teams.find((team) => team.role && !before.includes(team.name))?.rooms[0];
    // While the user's own command runs, this does nothing.
    if (room) void dialog.run({ do: "join", room });
  });
  return dialog;
}

/**
 * Joins by a pasted invitation, or by the id of one that was sent.
 * @type {(chat: Chat, invitation: string) => Promise<void>}
 */
export async function joinTeam(chat, invitation) {
  if (!(await ensureName(chat.command))) return;
  const dialog = joiningDialog(chat, "Join a team");
  dialog.open();
  await dialog.run({ do: "accept", invitation }, JOINING);
}

/** @param {Chat} chat */
export async function showStart(chat) {
  if (!(await ensureName(chat.command))) return;
  const dialog = joiningDialog(chat, "Join or create a team");
  const invitation = textInput({ required: true });
  // The program would take any other text for a person's name.
  const join = async () => {
    if (mayHaveSecret(invitation.value)) {
      await dialog.run({ do: "accept", invitation: invitation.value.trim() }, JOINING);
    } else {
      dialog.tell(["This is not an invitation. Ask an admin of the team for one, and paste all of it."], {
        isError: true,
      });
    }
  };
  const team = nameField("The team’s name");
  const history = historyField(chat.rooms);
  const relay = relayField("Relay address (optional, to chat over the internet)", { required: false });
  const create = () =>
    dialog.run({ do: "create_team", name: team.name(), from: history.room(), relay: relay.address() || null });
  dialog.content.append(
    h(
      "p",
      { class: "dim" },
      "Every member of a team can read its open rooms, including earlier messages. Admins invite and remove people.",
    ),
    form("Join the team", join, h("label", {}, "Your invitation", invitation)),
    h("h3", {}, "A new team"),
    form("Create the team", create, team.element, moreOptions(history.element, relay.element)),
  );
  dialog.open();
}
