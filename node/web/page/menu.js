// A menu beside the control that has opened it. It is the one dialog, so the focus, Escape and Back work as they do there.

import { openDialog } from "./dialogs.js";
import { button, byId, h } from "./dom.js";

/** @import { Child } from "./dom.js" */
/** @typedef {[label: string, action: () => unknown, isChosen?: boolean]} Item */

const MARGIN = 8;

/** @type {(title: string, anchor: Element, items: (Item | false)[], note?: Child) => void} */
export function openMenu(title, anchor, items, note) {
  const [dialog, { left, top, bottom }] = [byId("dialog"), anchor.getBoundingClientRect()];
  const buttons = items
    .filter((item) => item !== false)
    .map(([label, action, isChosen], at) =>
      button(label, () => (close(), action()), {
        class: "entry",
        autofocus: at === 0,
        "aria-pressed": isChosen?.toString(),
      }),
    );
  const { close, closed: signal } = openDialog(title, note, h("div", {}, ...buttons));
  dialog.classList.add("menu");
  signal.addEventListener("abort", () => dialog.classList.remove("menu"));

  const { offsetWidth: width, offsetHeight: height } = dialog;
  dialog.style.setProperty("--left", `${Math.max(MARGIN, Math.min(left, innerWidth - width - MARGIN))}px`);
  dialog.style.setProperty(
    "--top",
    `${Math.max(MARGIN, bottom + height + MARGIN < innerHeight ? bottom : top - height)}px`,
  );

  /** @param {KeyboardEvent} event */
  const move = (event) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (!step) return;
    event.preventDefault();
    buttons.at((buttons.findIndex((each) => each === document.activeElement) + step) % buttons.length)?.focus();
  };
  dialog.addEventListener("keydown", move, { signal });
  dialog.addEventListener("click", ({ target }) => target === dialog && close(), { signal });
}
