// Makes this computer one of the user's, with a code from another. The page reloads once it has the user's identity.

import { call } from "../connection.js";
import { openDialog, whileOpen } from "../dialogs.js";
import { attempt, button, byId, h, update } from "../dom.js";
import { plainWords } from "../notices.js";
import { capitalized } from "../words.js";

/** @import { Chat } from "../chat.js" */
/** @import { LinkProgress } from "../types.js" */

/** @type {(problem: string) => HTMLElement} */
const problemCard = (problem) => h("p", { class: "card error" }, `${capitalized(problem)}.`);

/** @type {(chat: Chat, start: (code: string) => Promise<void>) => HTMLElement} */
function codeForm(chat, start) {
  const input = h("input", { required: true, autofocus: true, autocomplete: "off", spellcheck: "false" });
  /** @type {(event: Event) => void} */
  const submit = (event) => {
    event.preventDefault();
    void attempt(() => start(input.value));
  };
  // Somebody who mixes up the two computers would lose sight of all their messages.
  const isUsed = chat.rooms.some(({ kind, nick }) => kind !== "public" || nick !== null);
  const warning =
    "You have already used DistributedChat here. Your name, teams and messages on this page will be replaced by " +
    "those of the other computer. The present ones stay in a folder on this computer.";
  return h(
    "form",
    { class: "stack", submit },
    h("p", {}, "On the computer that you already use, open Settings › Devices, and choose “Link another device”."),
    h("label", {}, "Code from your other computer", input),
    isUsed && h("p", { class: "banner" }, warning),
    h("div", {}, h("button", { class: "primary" }, isUsed ? "Replace and link" : "Link")),
  );
}

/** @type {(progress: LinkProgress) => Node[]} */
function describe(progress) {
  const cancel = button("Cancel linking", () => call("link-cancel"));
  switch (progress.step) {
    case "searching":
      return [h("p", {}, "Looking for your other computer on this network…"), h("div", {}, cancel)];
    case "asking":
      return [
        h("p", {}, "Now confirm on your other computer that ", h("bdi", {}, progress.name), " is yours."),
        h("div", {}, cancel),
      ];
    case "copying":
      return [h("p", {}, "Copying your messages and files… Keep both computers on.")];
    case "failed":
      return [problemCard(progress.problem)];
    case "unfinished": {
      const finish = button("Finish linking", () => call("link-finish"), { class: "primary" });
      return [problemCard(progress.problem), h("div", { class: "buttons" }, finish, cancel)];
    }
    default:
      return [];
  }
}

/** @param {Chat} chat */
export async function showLink(chat) {
  const status = h("div", { class: "stack", role: "status" });
  const form = codeForm(chat, async (code) => {
    await call("link-start", { code });
    await refresh();
  });
  const refresh = async () => {
    const progress = await call("link-progress");
    if (!progress) return;
    form.hidden = !["idle", "failed", "done"].includes(progress.step);
    update(status, progress, () => describe(progress));
  };
  await whileOpen(openDialog("Link this computer", form, status).closed, refresh);
}

/** @type {(result: Extract<LinkProgress, {step: "done"}>) => void} */
function showLinked({ from, missing, kept, keeps_disappearing }) {
  const notCopied = `Not copied: ${plainWords(missing.join(", "))}. Save what you need before you wipe the other computer.`;
  const disappearing = keeps_disappearing && " Its disappearing messages stay until you delete that folder.";
  openDialog(
    "This computer is linked",
    h("p", {}, "You are now the same person here and on ", h("bdi", {}, from), "."),
    missing.length > 0 && h("p", { class: "banner" }, notCopied),
    h("details", {}, h("summary", {}, "What was here before"), h("small", {}, `It is kept in ${kept}.`, disappearing)),
  );
}

/**
 * Shows what has become of linking, after a reload or a restart.
 * @param {Chat} chat
 */
export async function resumeLink(chat) {
  const progress = await call("link-progress");
  byId("link-computer").hidden = !progress;
  if (!progress || progress.step === "idle" || progress.step === "failed") return;
  if (progress.step !== "done") return showLink(chat);
  await call("link-cancel");
  showLinked(progress);
}
