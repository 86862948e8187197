// The image viewer. It goes through the pictures that the transcript has loaded.

import { openDialog } from "../dialogs.js";
import { button, byId, h } from "../dom.js";

/** How far a finger must move to turn to another picture, in pixels. */
const SWIPE = 50;

/** @type {(element: HTMLElement, turn: (step: number) => void) => void} */
function onSwipe(element, turn) {
  /** @type {Touch | undefined} */
  let start;
  /** @param {TouchEvent} event */
  const begin = ({ touches }) => {
    // Two fingers zoom, and then one moves the picture.
    const isZoomed = (window.visualViewport?.scale ?? 1) >= 1.05;
    start = touches.length === 1 && !isZoomed ? touches[0] : undefined;
  };
  element.addEventListener("touchstart", begin, { passive: true });
  element.addEventListener("touchend", ({ changedTouches }) => {
    const end = changedTouches[0];
    if (!start || !end) return;
    const across = end.clientX - start.clientX;
    const down = end.clientY - start.clientY;
    if (Math.abs(across) > Math.max(SWIPE, Math.abs(down))) turn(across < 0 ? 1 : -1);
  });
}

/**
 * Calls `onGone` for each picture that leaves the list, and that the program no longer has: it was deleted, or has expired.
 * @type {(list: Element, pictures: HTMLImageElement[], onGone: (picture: HTMLImageElement) => void, closed: AbortSignal) => void}
 */
function watchForGone(list, pictures, onGone, closed) {
  const unchecked = new Set(pictures);
  const observer = new MutationObserver(() => {
    const listed = new Set(picturesIn(list).map((picture) => picture.src));
    for (const picture of unchecked) {
      if (listed.has(picture.src)) continue;
      unchecked.delete(picture);
      // The transcript also drops what is far from the screen.
      const isStillThere = fetch(picture.src, { method: "HEAD" }).then(
        ({ ok }) => ok,
        () => false,
      );
      void isStillThere.then((isThere) => {
        if (!isThere && !closed.aborted) onGone(picture);
      });
    }
  });
  observer.observe(list, { childList: true, subtree: true });
  closed.addEventListener("abort", () => observer.disconnect());
}

/** @type {(list: Element) => HTMLImageElement[]} */
const picturesIn = (list) => /** @type {HTMLImageElement[]} */ ([...list.querySelectorAll(".picture img")]);

/** @param {HTMLImageElement} first */
export function view(first) {
  const list = first.closest("#panel") ?? byId("log");
  const pictures = picturesIn(list);
  let at = pictures.indexOf(first);
  if (at < 0) return;
  const stage = h("div", { class: "stage", tabindex: -1, autofocus: true });
  const place = h("small", { role: "status" });
  const original = h("a", { target: "_blank" }, "Full size");
  const download = h("a", { download: true }, "Download");
  const previous = button("‹", () => turn(-1), { class: "icon", "aria-label": "Previous image" });
  const next = button("›", () => turn(1), { class: "icon", "aria-label": "Next image" });
  const steps = h("div", { class: "between", hidden: pictures.length === 1 }, previous, place, next);
  const { close, closed } = openDialog(first.alt, stage, h("div", { class: "between" }, original, steps, download));

  /** @param {number} step */
  function turn(step) {
    const picture = pictures[at + step];
    if (!picture) return;
    at += step;
    const error = () => image.replaceWith(h("p", { class: "dim" }, "This image cannot be shown."));
    const image = h("img", { src: picture.src, alt: picture.alt, error });
    stage.replaceChildren(image);
    original.href = download.href = picture.src;
    byId("dialog-title").textContent = picture.alt;
    place.textContent = `${at + 1} of ${pictures.length}`;
    // A disabled button would lose the focus.
    previous.setAttribute("aria-disabled", String(at === 0));
    next.setAttribute("aria-disabled", String(at === pictures.length - 1));
  }

  /** @param {HTMLImageElement} picture */
  function remove(picture) {
    const index = pictures.indexOf(picture);
    if (index === at) {
      stage.replaceChildren();
      return close();
    }
    pictures.splice(index, 1);
    if (index < at) at -= 1;
    turn(0);
  }

  /** @param {KeyboardEvent} event */
  const press = (event) => {
    const step = { ArrowLeft: -1, ArrowRight: 1, Home: -at, End: pictures.length - 1 - at }[event.key];
    if (step === undefined || event.altKey || event.metaKey) return;
    event.preventDefault();
    turn(step);
  };
  document.addEventListener("keydown", press, { signal: closed });
  onSwipe(stage, turn);
  watchForGone(list, pictures, remove, closed);
  byId("dialog").classList.add("viewer");
  closed.addEventListener("abort", () => byId("dialog").classList.remove("viewer"));
  turn(0);
}
