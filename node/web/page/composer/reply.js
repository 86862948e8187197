// The input of a thread.

import { attempt, h } from "../dom.js";
import { readTyped } from "./commands.js";
import { Completion } from "./completion.js";
import { isComposing, isSendKey } from "./composer.js";

/**
 * @param {import("../chat.js").Chat} chat
 * @param {string} thread
 * @param {() => void} replied
 * @param {AbortSignal} signal
 */
export function replyForm(chat, thread, replied, signal) {
  const { room, drafts } = chat;
  const attributes = { id: "thread-text", rows: 1, dir: "auto", placeholder: "Reply…", "aria-autocomplete": "list" };
  const input = h("textarea", { ...attributes, "aria-label": "Reply in the thread" });
  const resize = () => {
    input.style.height = "auto";
    if (input.value) input.style.height = `${input.scrollHeight}px`;
  };
  const changed = () => {
    drafts.keep(room, input.value, thread);
    resize();
  };
  const restore = () => {
    if (input.value !== drafts.get(room, thread)) input.value = drafts.get(room, thread);
    resize();
  };
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    if (!input.value.trim()) return;
    const typed = readTyped("reply", thread, input.value.trimEnd());
    if (!typed) return;
    input.value = "";
    completion.close();
    changed();
    if ("post" in typed) replied();
    chat.send(typed, thread);
  };
  // The input keeps the focus, and a phone its keyboard.
  const sender = h("button", { class: "primary", mousedown: (event) => event.preventDefault() }, "Send");
  const form = h("form", { class: "composer", submit }, h("div", { class: "row" }, input, sender));
  const completion = new Completion(input, "thread-completions");
  drafts.addEventListener("returned", restore, { signal });
  /** @param {StorageEvent} event */
  const followOtherTab = ({ key }) => {
    if (key?.endsWith(thread)) restore();
  };
  // Another tab has changed or sent this draft.
  window.addEventListener("storage", followOtherTab, { signal });
  input.addEventListener("input", () => {
    changed();
    void attempt(() => completion.update(room, { takesCommands: true }));
  });
  input.addEventListener("keydown", (event) => {
    if (isComposing(event)) return;
    if (completion.press(event)) {
      event.preventDefault();
      event.stopPropagation();
    } else if (isSendKey(event, input)) submit(event);
  });
  return { form, input, restore };
}
