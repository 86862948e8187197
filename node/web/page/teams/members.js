// Who is in a team, and who has changed what.

import { call } from "../connection.js";
import { button, h, messageOf, timeFormat, update } from "../dom.js";
import { worded } from "../notices.js";
import { personName, shortKey, withoutPrefix } from "../words.js";
import { form, row, textInput } from "./fields.js";
import { isAdmin } from "./list.js";

/** @import { Tab } from "./dialog.js" */
/** @import { Button, Team, TeamMember } from "../types.js" */

/** How many of its latest changes a listed team has at most. */
const LISTED_CHANGES = 50;
const dateTime = timeFormat({ dateStyle: "medium", timeStyle: "short" });

/** @type {Tab} */
function replacementForm(dialog, name) {
  const who = textInput({ required: true });
  const key = textInput({ required: true, pattern: "\\s*[0-9a-fA-F]{64}\\s*", title: "All 64 digits of the key" });
  const replace = async () => {
    const output = await dialog.run({ do: "replace_key", team: name, name: who.value.trim(), key: key.value.trim() });
    if (output) fields.reset();
  };
  const fields = form(
    "Replace the key",
    replace,
    h("label", {}, "Whose computer is lost", who),
    h("label", {}, "The new key that they have told you", key),
  );
  const element = h("details", {}, h("summary", {}, "Somebody has lost a computer"), fields);
  const show = (/** @type {Team} */ team) => {
    element.hidden = !isAdmin(team);
  };
  return { element, show };
}

/** @type {Tab} */
export function membersTab(dialog, name) {
  /** @type {(member: TeamMember, team: Team) => HTMLElement} */
  const entry = ({ author, nick, role, online, unaware }, team) => {
    const isOwn = author === dialog.chat.me;
    const owns = team.role === "owner";
    const shown = personName({ author, nick });
    const hasNamesake = team.members.some((other) => personName(other) === shown && other.author !== author);
    const presence = online ? "online" : "away";
    const facts = [hasNamesake && shortKey(author), role, isOwn ? "you" : presence];
    const about = [
      h("span", { class: online || isOwn ? "dot online" : "dot" }),
      h("bdi", {}, shown),
      h("small", {}, facts.filter(Boolean).join(" · ")),
      unaware &&
        h(
          "p",
          { class: "error" },
          "Their computer has not yet heard of the removal, so the removed person may still get what they write.",
        ),
    ];
    if (isOwn) return row(about);
    /** @type {(label: string, pressed: Button) => HTMLElement} */
    const action = (label, pressed) => button(label, () => dialog.run(pressed), { "aria-label": `${label}: ${nick}` });
    return row(
      about,
      action("Message", { do: "message", author }),
      owns && role === "member" && action("Make admin", { do: "make_admin", team: name, author, admin: true }),
      owns && role === "admin" && action("Remove as admin", { do: "make_admin", team: name, author, admin: false }),
      (owns || (isAdmin(team) && role === "member")) &&
        action("Remove", { do: "remove_from_team", team: name, author }),
    );
  };
  const list = h("ul");
  const replacement = replacementForm(dialog, name);
  const show = (/** @type {Team} */ team) => {
    update(list, [team.role, team.members], () => team.members.map((member) => entry(member, team)));
    replacement.show(team);
  };
  return { element: h("div", {}, list, replacement.element), show };
}

/** @type {Tab} */
export function changesTab(dialog, name) {
  const element = h("ul");
  /** @type {(event: Team["log"][0]) => HTMLElement} */
  const entry = ({ text_parts, time_ms }) =>
    // The time is its author's word, and may be no date at all.
    row(
      [h("bdi", {}, worded(text_parts, withoutPrefix))],
      !isNaN(new Date(time_ms).getTime()) && h("small", {}, dateTime(time_ms)),
    );
  const draw = (/** @type {Team["log"]} */ log) => update(element, log, () => log.map(entry).reverse());
  let shownVersion = "";
  const load = async (/** @type {Team["log"]} */ latest) => {
    const version = JSON.stringify(latest);
    if (version === shownVersion) return;
    shownVersion = version;
    if (latest.length < LISTED_CHANGES) return draw(latest);
    const all = await call("team-changes", { team: name }).catch((/** @type {unknown} */ error) => {
      dialog.tell([`Only the latest changes are shown: ${messageOf(error)}`], { isError: true });
      return latest;
    });
    // Answers can overtake each other.
    if (version === shownVersion) draw(all);
  };
  return { element, show: ({ log }) => void load(log) };
}
