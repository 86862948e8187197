// Exporting all rooms of a team.

import { call, tryLater } from "../connection.js";
import { button, h } from "../dom.js";

/** @import { CommandDialog } from "./command-dialog.js" */

const PROGRESS_INTERVAL_MS = 500;

/** @type {(dialog: CommandDialog, team: string) => HTMLElement} */
export function exportSection(dialog, team) {
  const bar = h("progress", { hidden: true, "aria-label": "Exported messages" });

  async function showProgress() {
    const [done, total] = await call("team-export-progress");
    if (total > 0) bar.value = done / total;
  }

  async function start() {
    const isRunning = !bar.hidden;
    if (isRunning) return;
    bar.removeAttribute("value");
    bar.hidden = false;
    const timer = setInterval(() => showProgress().catch(tryLater), PROGRESS_INTERVAL_MS);
    await dialog.run({ do: "export_team", team });
    clearInterval(timer);
    bar.hidden = true;
  }

  const explanation =
    "Saves the messages and files as web pages, in the Downloads folder of the computer that runs DistributedChat. " +
    "You can go on chatting meanwhile.";
  return h(
    "div",
    { class: "stack" },
    h("h3", {}, "A copy to keep"),
    h("p", {}, explanation),
    h("div", {}, button("Export all rooms", start)),
    bar,
  );
}
