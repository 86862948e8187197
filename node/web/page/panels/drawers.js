// On a narrow screen, a panel slides over the chat. Escape, Back or any click closes it.

import { catchBack, closeOnBack } from "../back.js";
import { announceCover } from "../cover.js";
import { byId } from "../dom.js";

/** @param {string} id */
export function makeDrawer(id) {
  const panel = byId(id);
  const opener = byId(`show-${id}`);
  const isOpen = () => panel.classList.contains("open");
  const set = (/** @type {"open" | "closed"} */ state) => {
    const opens = state === "open";
    panel.classList.toggle("open", opens);
    opener.setAttribute("aria-expanded", String(opens));
  };
  const close = () => {
    if (!isOpen()) return false;
    set("closed");
    opener.focus();
    return true;
  };
  /** @type {(event: Event) => void} */
  const clicked = (event) => {
    if (event.target === opener && !isOpen()) {
      announceCover();
      set("open");
      catchBack();
      panel.querySelector("button")?.focus();
      return;
    }
    const isNarrowScreen = () => opener.offsetParent !== null;
    // A tap on the dimmed chat is not meant for what lies under it.
    const isBeside = isOpen() && isNarrowScreen() && !panel.contains(/** @type {Node} */ (event.target));
    if (isBeside) {
      event.preventDefault();
      event.stopPropagation();
    }
    set("closed");
  };
  document.addEventListener("click", clicked, { capture: true });
  document.addEventListener("keydown", ({ key }) => {
    if (key === "Escape") close();
  });
  closeOnBack(close);
}
