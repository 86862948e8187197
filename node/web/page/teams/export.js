// Exporting all rooms of a team.

import { call, tryLater } from "../connection.js";
import { button, byteSize, h } from "../dom.js";

/** @import { CommandDialog } from "./command-dialog.js" */

const PROGRESS_INTERVAL_MS = 500;

/** @type {(dialog: CommandDialog, team: string) => HTMLElement} */
export function exportSection(dialog, team) {
  const bar = h("progress", { hidden: true, "aria-label": "Exported messages" });
  const files = h("span", { class: "dim", hidden: true });
  const includesPrivate = h("input", { type: "checkbox" });

  async function showProgress() {
    const [done, total, bytes] = await call("team-export-progress");
    if (total > 0) bar.value = done / total;
    if (bytes > 0) files.textContent = `${byteSize(bytes)} of files`;
  }

  async function start() {
    const isRunning = !bar.hidden;
    if (isRunning) return;
    bar.removeAttribute("value");
    files.textContent = "";
    bar.hidden = files.hidden = false;
    const timer = setInterval(() => showProgress().catch(tryLater), PROGRESS_INTERVAL_MS);
    await dialog.runAlongside({ do: "export_team", team, includes_private: includesPrivate.checked });
    clearInterval(timer);
    bar.hidden = files.hidden = true;
  }

  const explanation =
    "Saves the messages and files as web pages, in the Downloads folder of the computer that runs DistributedChat. " +
    "You can go on chatting meanwhile.";
  return h(
    "div",
    { class: "stack" },
    h("h3", {}, "A copy to keep"),
    h("p", {}, explanation),
    h("label", { class: "entry" }, includesPrivate, "Include my private rooms and group messages"),
    h("div", {}, button("Export all rooms", start)),
    bar,
    files,
  );
}
