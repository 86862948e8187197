// Gives a team's room a title.

import { button, h, toast } from "../dom.js";
import { privateRooms, roomLabel, roomTitles } from "../words.js";
import { CommandDialog } from "./command-dialog.js";
import { form, textInput } from "./fields.js";

/**
 * `parent` is the dialog to go back to.
 * @type {(chat: import("../chat.js").Chat, room: string, parent?: CommandDialog) => void}
 */
export function showRename(chat, room, parent) {
  const dialog = new CommandDialog(chat, `Rename ${roomLabel(room)}`);
  const input = textInput({ required: true, autofocus: true });
  input.value = roomTitles.get(room) ?? "";
  const rename = async (/** @type {string | null} */ title) => {
    const output = await dialog.run({ do: "rename_room", room, title });
    if (!output || !dialog.isOpen) return;
    const { notices } = output;
    if (parent) {
      parent.open();
      parent.tell(notices);
    } else {
      dialog.close();
      notices.forEach(toast);
    }
  };
  const field = h("label", {}, "The title that all members see", input);
  dialog.content.append(form("Save the title", () => rename(input.value), field));
  // Without a member's title, a private room has its label as one.
  const hasTitle = roomTitles.has(room) && roomTitles.get(room) !== privateRooms.get(room)?.label;
  if (hasTitle) {
    const remove = button("Remove the title", () => rename(null));
    dialog.content.append(h("div", {}, remove));
  }
  dialog.open();
  input.select();
}
