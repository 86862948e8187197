// What the owner should know or decide: held peers, moves of a private room, relays, clocks, devices. Each is a banner.

import { call } from "../connection.js";
import { choose } from "../dialogs.js";
import { button, byId, h, update } from "../dom.js";
import { exactWords, plainWords } from "../notices.js";

/** @import { Alert } from "../types.js" */
/** @import { Command } from "../buttons.js" */

/** @type {(alert: Alert, command: Command) => Promise<void>} */
async function decide({ room, title, text_parts, choices }, command) {
  const answers = choices.map((choice) => choice.label);
  const answer_parts = choices.map((choice) => choice.label_parts);
  const label = await choose({ title, text_parts, answers, answer_parts }, exactWords);
  const chosen = choices.find((choice) => choice.label === label);
  if (chosen) await command(chosen.button, room ?? undefined);
}

/** @type {(present: Alert[], currentRoom: string, command: Command) => void} */
export function showAlerts(present, currentRoom, command) {
  // The page opens no dialog by itself, so a new alert of another room is shown, too.
  const shown = present.filter(({ room, is_new }) => is_new || room === null || room === currentRoom);
  /** @type {(alert: Alert) => HTMLElement} */
  const banner = (alert) => {
    const ask = async () => {
      // This tells the node that the user was asked about the peers who are held back from the room.
      if (alert.is_new && alert.room && alert.title !== "relay") await call("keep-held", { room: alert.room });
      await decide(alert, command);
    };
    return h(
      "p",
      { class: "banner" },
      h("bdi", {}, plainWords(alert.summary_parts)),
      " ",
      button(alert.choices.length ? "Review" : "Details", ask),
    );
  };
  const summaries = shown.map((alert) => plainWords(alert.summary_parts));
  update(byId("alerts"), [shown, summaries], () => shown.map(banner));
}

/**
 * Returns what somebody should know who is about to share something in a private room.
 * @type {(room: string) => Promise<string>}
 */
export async function movesOf(room) {
  const alerts = await call("alerts", { room });
  const unrelated = ["relay", "clocks", "missing days"];
  const aboutReaders = alerts.filter((alert) => alert.room === room && !unrelated.includes(alert.title));
  return aboutReaders.flatMap((alert) => alert.text_parts.map(plainWords)).join(" ");
}
