// Making a backup. The program writes it to its own disk, so the key never reaches the browser.

import { call } from "../connection.js";
import { openDialog } from "../dialogs.js";
import { button, h, messageOf } from "../dom.js";
import { keepResult } from "../teams/banners.js";

const CONTENT =
  "A backup has your identity, teams, messages and files, except disappearing messages. " +
  "On a new computer, “distchat restore” brings them back.";
const WARNING = "It is not encrypted: whoever has the file can read and write as you.";

export function showBackup() {
  const status = h("p", { id: "backup-status", role: "status" });
  /** @type {(text: string, classes: string) => void} */
  const tell = (text, classes) => {
    status.textContent = text;
    status.className = classes;
    if (closed.aborted) keepResult(text);
  };
  const save = async () => {
    start.disabled = true;
    tell("Saving… With many files, this takes a few minutes.", "dim");
    try {
      const path = await call("make-backup");
      tell(`Your backup is ${path}. Move it to a safe place away from this computer, such as a USB stick.`, "card");
      start.hidden = true;
    } catch (error) {
      tell(messageOf(error), "card error");
    }
    start.disabled = false;
  };
  const start = button("Save to Downloads", save, { class: "primary" });
  const { closed } = openDialog("Make a backup", h("p", {}, CONTENT), h("p", {}, WARNING), status, h("div", {}, start));
}

/** For the owner of a team that no backup has. */
export function backupReminder() {
  const text = h("span", {}, "You own a team. If this computer is lost, nobody can reset your access.");
  return h("p", { id: "backup-reminder", class: "banner between" }, text, button("Make a backup", showBackup));
}
