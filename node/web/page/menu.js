// A menu or popover beside the control that has opened it. It is the one dialog, so the focus, Escape and Back work as they do there.

import { openDialog } from "./dialogs.js";
import { button, byId, h } from "./dom.js";

/** @import { Child } from "./dom.js" */
/** @typedef {[label: string, action: () => unknown, isChosen?: boolean]} Item */
/** @typedef {Pick<Element, "getBoundingClientRect">} Anchor */

const MARGIN = 8;

/** @type {(title: string, anchor: Anchor, ...content: Child[]) => ReturnType<typeof openDialog>} */
export function openPopover(title, anchor, ...content) {
  const dialog = byId("dialog");
  const { left, top, bottom } = anchor.getBoundingClientRect();
  const opened = openDialog(title, ...content);
  const signal = opened.closed;
  dialog.classList.add("menu");
  signal.addEventListener("abort", () => dialog.classList.remove("menu"));

  const { offsetWidth: width, offsetHeight: height } = dialog;
  dialog.style.setProperty("--left", `${Math.max(MARGIN, Math.min(left, innerWidth - width - MARGIN))}px`);
  const fitsBelow = bottom + height + MARGIN < innerHeight;
  const menuTop = fitsBelow ? bottom : top - height;
  dialog.style.setProperty("--top", `${Math.max(MARGIN, menuTop)}px`);

  /** @param {MouseEvent} event */
  const closeOnBackdrop = ({ target }) => {
    if (target === dialog) opened.close();
  };
  dialog.addEventListener("click", closeOnBackdrop, { signal });
  return opened;
}

/** @type {(title: string, anchor: Anchor, items: (Item | false)[], note?: Child) => void} */
export function openMenu(title, anchor, items, note) {
  const buttons = items
    .filter((item) => item !== false)
    .map(([label, action, isChosen], at) =>
      button(
        label,
        () => {
          close();
          return action();
        },
        {
          class: "entry",
          autofocus: at === 0,
          "aria-pressed": isChosen?.toString(),
        },
      ),
    );
  const { close, closed: signal } = openPopover(title, anchor, note, h("div", {}, ...buttons));

  /** @param {KeyboardEvent} event */
  const move = (event) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const focused = buttons.findIndex((entry) => entry === document.activeElement);
    buttons.at((focused + step) % buttons.length)?.focus();
  };
  byId("dialog").addEventListener("keydown", move, { signal });
}
