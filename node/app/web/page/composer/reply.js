// The input of a thread. Its drafts last as long as the page.

import { attempt, byId, h } from "../dom.js";
import { Completion } from "./completion.js";
import { isComposing, isSendKey } from "./composer.js";

/** @type {Map<string, string>} */
const drafts = new Map();

/** @type {(room: string, thread: string, send: (text: string) => void) => {form: HTMLElement, input: HTMLElement}} */
export function replyForm(room, thread, send) {
  const attributes = { id: "thread-text", rows: 1, dir: "auto", placeholder: "Reply…", "aria-autocomplete": "list" };
  const input = h("textarea", { ...attributes, "aria-label": "Reply in the thread" }, drafts.get(thread));
  const changed = () => {
    if (input.value) drafts.set(thread, input.value);
    else drafts.delete(thread);
    byId("panel").toggleAttribute("data-unsaved", drafts.size > 0);
    input.style.height = "auto";
    if (input.value) input.style.height = `${input.scrollHeight}px`;
  };
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    if (input.value.trim()) send(input.value.trimEnd());
    input.value = "";
    completion.close();
    changed();
  };
  // The input keeps the focus, and a phone its keyboard.
  const sender = h("button", { class: "primary", mousedown: (event) => event.preventDefault() }, "Send");
  const form = h("form", { class: "composer", submit }, h("div", { class: "row" }, input, sender));
  const completion = new Completion(input, "thread-completions");
  input.addEventListener("focus", changed);
  input.addEventListener("input", () => (changed(), void attempt(() => completion.update(room, false))));
  input.addEventListener("keydown", (event) => {
    if (isComposing(event)) return;
    if (completion.press(event)) (event.preventDefault(), event.stopPropagation());
    else if (isSendKey(event, input)) submit(event);
  });
  return { form, input };
}
