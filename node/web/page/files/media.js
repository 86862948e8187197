// Pictures and players in the transcript.

import { isConnected } from "../connection.js";
import { attempt, h } from "../dom.js";

/** How long something must stay on the screen to count as seen. What flies by in a scroll does not. */
const DWELL_MS = 500;
/** A larger file is not read to its end only to learn its duration. */
const MAX_SCANNED = 12_000_000;

/**
 * Guesses what a file is. The program looks at the content before it serves one as such.
 * @type {(name: string, type: string) => "image" | "audio" | "video" | undefined}
 */
export function kindOf(name, type) {
  if (/^image\/(png|jpeg|gif|webp)$/.test(type)) return "image";
  if (/\.(mp3|m4a|m4b|aac|wav|flac|ogg|oga|opus|weba)$/i.test(name)) return "audio";
  return /\.(mp4|m4v|mov|webm|mkv)$/i.test(name) ? "video" : undefined;
}

/**
 * Returns what stands for a file that has no thumbnail.
 * @type {(name: string) => string}
 */
export const extensionOf = (name) => /\.(\w{1,4})$/.exec(name)?.[1]?.toUpperCase() ?? "FILE";

/** @type {WeakMap<Element, {action: () => void, timer: number}>} */
const watched = new WeakMap();
const observer = new IntersectionObserver((entries) => {
  for (const { target, isIntersecting } of entries) {
    const watch = watched.get(target);
    if (!watch) continue;
    clearTimeout(watch.timer);
    if (!target.isConnected) observer.unobserve(target);
    else if (isIntersecting)
      watch.timer = setTimeout(() => {
        observer.unobserve(target);
        if (target.isConnected) watch.action();
      }, DWELL_MS);
  }
});

/** @type {(element: Element, action: () => void) => void} */
export function whenSeen(element, action) {
  watched.set(element, { action, timer: 0 });
  observer.observe(element);
}

/** @type {(href: string, name: string, fallback: () => Node) => HTMLElement} */
export function renderPicture(href, name, fallback) {
  const load = () => picture.classList.remove("loading");
  const image = h("img", { loading: "lazy", src: href, alt: name, load, error: () => picture.replaceWith(fallback()) });
  /** @param {Event} event */
  const click = (event) => {
    const { ctrlKey, metaKey, shiftKey } = /** @type {MouseEvent} */ (event);
    if (ctrlKey || metaKey || shiftKey) return;
    event.preventDefault();
    void attempt(async () => (await import("./viewer.js")).view(image));
  };
  const picture = h("a", { href, target: "_blank", class: "picture loading", click }, image);
  return h("div", { class: "media" }, picture);
}

/**
 * Returns a player that pauses all others when it starts.
 * @type {(kind: "audio" | "video", src: string, name: string) => HTMLMediaElement}
 */
export function createPlayer(kind, src, name) {
  const play = () => {
    for (const other of document.querySelectorAll("audio, video"))
      if (other !== player) /** @type {HTMLMediaElement} */ (other).pause();
  };
  const player = h(kind, { preload: "none", src, controls: true, playsinline: true, "aria-label": name, play });
  return player;
}

/**
 * A browser's recording may not state its duration. The player finds it when it seeks the end.
 * @type {(player: HTMLMediaElement) => void}
 */
export function findDuration(player) {
  if (player.duration !== Infinity || !player.paused) return;
  player.addEventListener("seeked", () => (player.currentTime = 0), { once: true });
  const beyondAnyEnd = 1e9;
  player.currentTime = beyondAnyEnd;
}

/** @type {(file: {kind: "audio" | "video", href: string, name: string, size: number}, footer: Node, fallback: () => Node) => HTMLElement} */
export function renderPlayer({ kind, href, name, size }, footer, fallback) {
  const player = createPlayer(kind, `${href}&play=true`, name);
  const card = h("div", { class: "card file" }, player, footer);
  player.addEventListener("loadedmetadata", () => {
    player.classList.toggle("sound", player instanceof HTMLVideoElement && player.videoWidth === 0);
    if (size <= MAX_SCANNED) findDuration(player);
  });
  player.addEventListener("error", () => {
    if (isConnected() && player.error?.code !== MediaError.MEDIA_ERR_NETWORK) return card.replaceWith(fallback());
    // The file is not at fault, so it can be started again.
    player.preload = "none";
    player.setAttribute("src", player.src);
  });
  // Each player that loads takes one of the browser's six connections.
  whenSeen(card, () => (player.preload = "metadata"));
  return h("div", { class: "media" }, card);
}

/**
 * Gives a line the content of its new drawing, but leaves its picture or player in place: one that is moved loses the focus and
 * the full screen. Returns false, and does nothing, unless both have one.
 * @type {(line: HTMLElement, drawn: HTMLElement) => boolean}
 */
export function redrawAroundMedia(line, drawn) {
  const kept = line.querySelector(":scope > .media");
  const spare = drawn.querySelector(":scope > .media");
  if (!kept || !spare) return false;
  const parts = [...drawn.children];
  const hadFocus = line.contains(document.activeElement);
  for (const part of [...line.children]) if (part !== kept) part.remove();
  kept.before(...parts.slice(0, parts.indexOf(spare)));
  kept.after(...parts.slice(parts.indexOf(spare) + 1));
  drawn.classList.toggle("continues", line.classList.contains("continues"));
  line.className = drawn.className;
  if (hadFocus && !line.contains(document.activeElement)) line.focus({ preventScroll: true });
  return true;
}
