// What the chat itself shows of teams: alerts, results, and why a room has no input.

import { button, byId, h, update } from "../dom.js";
import { needsBackup, teamNameOf, teams, whyReadOnly } from "./list.js";

/** @import { OpenTeam } from "./dialog.js" */

/**
 * The team's dialog goes on showing these alerts.
 * @type {Set<string>}
 */
const dismissed = new Set();

/** @type {(dismiss: () => void, ...content: (Node | string)[]) => HTMLElement} */
const banner = (dismiss, ...content) =>
  h(
    "div",
    { class: "banner between" },
    h("p", {}, ...content),
    button("×", dismiss, { class: "icon", "aria-label": "Dismiss" }),
  );

/**
 * Shows a result until the user dismisses it.
 * @type {(text: string) => void}
 */
export function keepResult(text) {
  const element = banner(() => element.remove(), h("bdi", {}, text));
  byId("team-results").append(element);
  element.scrollIntoView({ block: "nearest" });
}

/**
 * Shows the notices of one command as one result.
 * @type {(texts: string[]) => void}
 */
export function keepResults(texts) {
  if (texts.length > 0) keepResult(texts.join("\n"));
}

/** @type {(room: string, openTeam: OpenTeam) => void} */
export function showTeamBanners(room, openTeam) {
  const why = whyReadOnly(room);
  byId("chat").classList.toggle("is-read-only", why !== "");
  update(byId("read-only"), [room, why], () =>
    why ? [h("bdi", {}, why), button("Show the team", () => openTeam(teamNameOf(room) ?? "", "Rooms"))] : [],
  );
  byId("backup-due").hidden = !needsBackup();
  const alerts = teams
    .flatMap(({ name, alerts }) => alerts.map((alert) => ({ name, text: `${name}: ${alert}.` })))
    .filter(({ text }) => !dismissed.has(text));
  update(byId("team-alerts"), [room, alerts], () =>
    alerts.map(({ name, text }) => {
      const dismiss = () => {
        dismissed.add(text);
        showTeamBanners(room, openTeam);
      };
      return banner(
        dismiss,
        h("bdi", {}, text),
        " ",
        button("Show the members", () => openTeam(name)),
      );
    }),
  );
}
