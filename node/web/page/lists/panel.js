// The panel beside the chat, which shows one list or thread. On a narrow screen it covers the chat.

import { catchBack, catchInnerBack, closeOnBack } from "../back.js";
import { tryLater } from "../connection.js";
import { isGlimpse } from "../cover.js";
import { attempt, button, byId, focusInput, h, isAttended, throttled } from "../dom.js";
import { roomLabel } from "../words.js";

/** @import { Child } from "../dom.js" */
/** @import { Line, Push } from "../types.js" */

/**
 * @typedef {object} View
 * @property {string} title
 * @property {string} [room] With this, it closes when the user goes to another room.
 * @property {() => Promise<unknown>} [reload] Runs when lines may have changed or expired.
 * @property {(line: Line) => boolean} [shows] Whether a new or changed line calls for that.
 * @property {() => Line[]} [visible] The lines that the user can read in full.
 * @property {() => boolean} [staysUnread] Whether those must not become read.
 * @property {() => unknown} [back] Returns to the list whose place it has taken.
 * @property {Node} [tool] Stands in the header.
 */

const PAUSE_MS = 250;
const panel = byId("panel");
const narrow = matchMedia("(max-width: 950px)");
/** @type {{view: View, reload: () => unknown, closing: AbortController} | undefined} */
let current;

export const coversChat = () => !!current && narrow.matches;

/** Whether the lines that it shows become read. */
export const isPanelRead = () => isAttended() && !isGlimpse() && !current?.view.staysUnread?.();

export const linesInPanel = () => current?.view.visible?.() ?? [];

/** Returns whether it was open. */
export function closePanel() {
  if (!current) return false;
  const hadFocus = panel.contains(document.activeElement);
  current.closing.abort();
  current = undefined;
  panel.hidden = true;
  panel.replaceChildren();
  byId("app").classList.remove("has-panel");
  if (hadFocus) focusInput();
  return true;
}

/** @type {(view: View, ...content: Child[]) => AbortSignal} */
export function openPanel(view, ...content) {
  current?.closing.abort();
  current = {
    view,
    reload: throttled(PAUSE_MS, async () => view.reload?.().catch(tryLater)),
    closing: new AbortController(),
  };
  const close = button("×", closePanel, { class: "icon", "aria-label": "Close the panel" });
  const back = view.back && button("‹", view.back, { class: "icon", "aria-label": "Back to the list" });
  const title = h(
    "div",
    { class: "title" },
    h("h2", { id: "panel-title" }, view.title),
    view.room && h("p", {}, h("bdi", {}, roomLabel(view.room))),
  );
  panel.replaceChildren(
    h("header", { class: "between" }, back, title, view.tool, close),
    h("div", { class: "content" }, ...content),
    h("div", { class: "messages", role: "status" }),
  );
  panel.hidden = false;
  byId("app").classList.add("has-panel");
  panel.focus();
  if (view.back) catchInnerBack();
  else catchBack();
  return current.closing.signal;
}

/**
 * Returns a place in the panel to which these parts of the chat move while it is covered.
 * @type {(ids: string[], signal: AbortSignal) => HTMLElement}
 */
export function borrow(ids, signal) {
  const place = h("div", { class: "borrowed" });
  for (const part of ids.map(byId)) {
    const home = new Comment();
    const move = () => {
      if (narrow.matches) place.append(part);
      else home.after(part);
    };
    part.before(home);
    narrow.addEventListener("change", move, { signal });
    signal.addEventListener("abort", () => home.replaceWith(part));
    move();
  }
  return place;
}

/**
 * Closes the panel if it would hide this room, or belongs to another.
 * @param {string} room
 */
export function makeWayFor(room) {
  const isOfOtherRoom = current?.view.room !== undefined && current.view.room !== room;
  if (coversChat() || isOfOtherRoom) closePanel();
}

/** @param {Push} push */
export function updatePanel(push) {
  if (!current || (push.push !== "lines" && push.push !== "reload")) return;
  const { view, reload } = current;
  if (view.room && push.room && view.room !== push.room) return;
  if (push.push === "reload" || [...push.added, ...push.changed].some((line) => view.shows?.(line))) reload();
}

closeOnBack(() => {
  const back = current?.view.back;
  if (!back) return closePanel();
  void attempt(back);
  return true;
});
panel.addEventListener("keydown", ({ key, isComposing, defaultPrevented }) => {
  if (key === "Escape" && !isComposing && !defaultPrevented) closePanel();
});
