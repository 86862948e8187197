// Lists of lines that the user can go to. They are read again when a line changes, so none outlives its deletion.

import { button, h, timeFormat, update } from "../dom.js";
import { renderListedFile } from "../files/listed.js";
import { textOf } from "../sender.js";
import { nameOf } from "../transcript/line.js";
import { markup } from "../transcript/markup.js";
import { roomLabel } from "../words.js";
import { openPanel } from "./panel.js";

/** @import { Chat } from "../chat.js" */
/** @import { Excerpt, Line } from "../types.js" */
/** @typedef {{room: string, line: Excerpt & Partial<Line>, matches?: [number, number][]}} ListedHit */
/** @typedef {{hits: ListedHit[], more?: boolean, indexing?: boolean, elsewhere?: string | null}} HitPage */

const when = timeFormat({ month: "short", day: "numeric", hour: "numeric", minute: "2-digit" });
const date = timeFormat({ dateStyle: "medium" });
/** How many characters of a text are shown. */
const LENGTH = 300;
/** How many of them stand before the first match. */
const LEAD = 80;

/** @type {(entry: ListedHit) => (Node | string)[]} */
function excerpt({ line, matches = [] }) {
  const text = textOf(line);
  // A cut must not split a surrogate pair.
  const boundary = (/** @type {number} */ at) => (/[\udc00-\udfff]/.test(text[at] ?? "") ? at - 1 : at);
  const [firstMatch = 0] = matches[0] ?? [];
  let at = text.length > LENGTH ? boundary(Math.max(0, firstMatch - LEAD)) : 0;
  const limit = boundary(at + LENGTH);
  /** @type {(Node | string)[]} */
  const parts = at ? ["…"] : [];
  for (const [start, end] of matches.filter(([, end]) => end <= limit)) {
    parts.push(...markup(text.slice(at, start), null), h("mark", {}, text.slice(start, end)));
    at = end;
  }
  return [...parts, ...markup(text.slice(at, limit), null, line.mentions), text.length > limit ? "…" : ""];
}

/** @type {(entry: ListedHit) => string | undefined} */
const matchedText = ({ line, matches: [first] = [] }) => first && textOf(line).slice(...first);

/** @type {(entry: ListedHit, go: () => unknown, place: string | false) => HTMLElement} */
export function renderHit(entry, go, place) {
  const { line } = entry;
  const format = new Date(line.time).getFullYear() === new Date().getFullYear() ? when : date;
  const head = h("span", { class: "head" }, ...nameOf(line), h("small", {}, format(line.time)));
  const content = line.file ? renderListedFile(line.file, entry.room, line.key) : h("bdi", {}, ...excerpt(entry));
  const hit = h("span", {}, place && h("small", { class: "place" }, place), head, content);
  return button(hit, go, { class: "hit", "data-id": line.key });
}

/** @type {(title: string, advice: string) => HTMLElement} */
export const emptyList = (title, advice) =>
  h("div", { class: "empty" }, h("strong", {}, title), h("p", { class: "dim" }, advice));

/**
 * @param {Chat} chat
 * @param {{title: string, room?: string, empty: HTMLElement, takes?: (line: Line) => boolean}} list `takes` says
 *   whether a new or changed line belongs in it.
 * @param {(before?: string) => Promise<HitPage>} load
 */
export async function showHits(chat, { title, room, empty, takes }, load) {
  const list = h("div", { class: "list" });
  let pages = [await load()];
  let latestRequest = 0;
  const showAgain = () => showHits(chat, { title, room, empty, takes }, load);
  const hits = () => pages.flatMap((page) => page.hits);

  /** @type {(loaded: HitPage[], count: number) => Promise<void>} */
  const extend = async (loaded, count) => {
    const kept = [...loaded];
    latestRequest++;
    const request = latestRequest;
    while (kept.length < count) {
      const lastPage = kept.at(-1);
      if (lastPage && !lastPage.more) break;
      const oldestKey = lastPage?.hits.at(-1)?.line.key;
      kept.push(await load(oldestKey));
    }
    if (request === latestRequest) {
      pages = kept;
      draw();
    }
  };
  const draw = () =>
    update(list, pages, () => {
      const shown = hits().filter(({ line }) => !line.muted && !line.deleted);
      const rows = shown.map((hit) =>
        renderHit(
          hit,
          () => chat.jump(hit.room, hit.line.key, showAgain, matchedText(hit)),
          !room && roomLabel(hit.room),
        ),
      );
      if (pages[0]?.indexing)
        rows.unshift(h("p", { class: "banner" }, "Some older messages cannot be searched yet. Try again in a moment."));
      if (pages.at(-1)?.more)
        rows.push(button("Show older ones", () => extend(pages, pages.length + 1), { class: "older" }));
      if (!rows.length) rows.push(empty);
      const elsewhere = pages[0]?.elsewhere;
      if (elsewhere) rows.push(h("p", { class: "dim" }, "Your ", ...markup(elsewhere, null), "."));
      return rows;
    });
  draw();
  const shows = (/** @type {Line} */ line) => takes?.(line) || hits().some((hit) => hit.line.key === line.key);
  openPanel({ title, room, shows, reload: () => extend([], pages.length) }, list);
}
