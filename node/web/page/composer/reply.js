// The input of a thread.

import { byId, h } from "../dom.js";

/**
 * Returns a copy of a part of the room's input.
 * @type {(id: string) => HTMLElement}
 */
function copyOf(id) {
  const copy = /** @type {HTMLElement} */ (byId(id).cloneNode(true));
  for (const element of [copy, ...copy.querySelectorAll("[id]")]) element.removeAttribute("id");
  return copy;
}

/** Returns the elements for a `Composer`. */
export function replyForm() {
  const attributes = { id: "thread-text", rows: 1, dir: "auto", placeholder: "Reply…", "aria-autocomplete": "list" };
  const input = h("textarea", { ...attributes, "aria-label": "Reply in the thread" });
  const context = copyOf("context");
  context.querySelector(".context-text")?.replaceChildren();
  const row = h("div", { class: "row" }, copyOf("attach"), input, copyOf("insert-emoji"), copyOf("send"));
  return { form: h("form", { class: "composer" }, context, row), input };
}
