// Makes this computer one of the user's, with a code from another. The page reloads once it has the user's identity.

import { call, tryLater } from "../connection.js";
import { openDialog, whileOpen } from "../dialogs.js";
import { attempt, button, byId, h, update } from "../dom.js";
import { plainWords } from "../notices.js";
import { capitalized } from "../words.js";

/** @import { Chat } from "../chat.js" */
/** @import { LinkProgress } from "../types.js" */

/** @type {(problem: string) => HTMLElement} */
const problemCard = (problem) => h("p", { class: "card error" }, `${capitalized(problem)}.`);

/**
 * Somebody who mixes up the two computers would lose sight of all their messages.
 * @type {(chat: Chat) => HTMLElement | null}
 */
function replacementWarning(chat) {
  const hasUsedRoom = chat.rooms.some(({ kind, nick }) => kind !== "public" || nick !== null);
  if (!hasUsedRoom && !chat.state.nick) return null;
  const warning =
    "You have already used DistributedChat here. Your name, teams and messages on this page will be replaced by " +
    "those of the other computer. The present ones stay in a folder on this computer.";
  return h("p", { class: "banner" }, warning);
}

/** @type {(chat: Chat, start: (code: string) => Promise<void>) => HTMLElement} */
function codeForm(chat, start) {
  const input = h("input", { required: true, autofocus: true, autocomplete: "off", spellcheck: "false" });
  /** @type {(event: Event) => void} */
  const submit = (event) => {
    event.preventDefault();
    void attempt(() => start(input.value));
  };
  const warning = replacementWarning(chat);
  return h(
    "form",
    { class: "stack", submit },
    h("p", {}, "On the computer that you already use, open Settings › Devices, and choose “Link another device”."),
    h("label", {}, "Code from your other computer", input),
    warning,
    h("div", {}, h("button", { class: "primary" }, warning ? "Replace and link" : "Link")),
  );
}

/** @type {(chat: Chat, progress: LinkProgress) => Node[]} */
function describe(chat, progress) {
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
      const buttons = h("div", { class: "buttons" }, finish, cancel);
      return [h("div", { class: "stack" }, problemCard(progress.problem), replacementWarning(chat), buttons)];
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
    update(status, progress, () => describe(chat, progress));
  };
  await whileOpen(openDialog("Link this computer", form, status).closed, refresh);
}

async function forgetResult() {
  const progress = await call("link-progress");
  if (progress?.step === "done") await call("link-cancel");
}

/** @type {(result: Extract<LinkProgress, {step: "done"}>) => void} */
function showLinked({ from, missing, missing_parts, kept, keeps_disappearing }) {
  const notCopied = `Not copied: ${missing_parts.map(plainWords).join(", ")}. Save what you need before you wipe the other computer.`;
  const disappearing = keeps_disappearing && " Its disappearing messages stay until you delete that folder.";
  const { closed } = openDialog(
    "This computer is linked",
    h("p", {}, "You are now the same person here and on ", h("bdi", {}, from), "."),
    missing.length > 0 && h("p", { class: "banner" }, notCopied),
    h("details", {}, h("summary", {}, "What was here before"), h("small", {}, `It is kept in ${kept}.`, disappearing)),
  );
  // Until then, each tab shows the result, since the first to reload may be hidden.
  closed.addEventListener("abort", () => void forgetResult().catch(tryLater));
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
  showLinked(progress);
}
