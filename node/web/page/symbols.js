// Small line drawings that stand beside a name. They add nothing for a screen reader.

import { svg } from "./dom.js";

const PATHS = {
  room: "M10 4L8 20M16 4l-2 16M5 9h15M4 15h15",
  person: "M8 8a4 4 0 1 0 8 0 4 4 0 1 0-8 0M5 21a7 6 0 0 1 14 0",
  group:
    "M5.5 8a3.5 3.5 0 1 0 7 0 3.5 3.5 0 1 0-7 0M2.5 20a6.5 5.5 0 0 1 13 0M16 4.5a3.6 3.6 0 0 1 0 7M18 15a5.5 5.5 0 0 1 3.5 5",
  thread: "M4 5h16v11H10l-4 4v-4H4zM8 9h8M8 12h5",
  draft: "M4 20l1-5L16 4l4 4L9 19zM14 6l4 4",
};

/** @type {(name: keyof typeof PATHS) => SVGElement} */
export function symbol(name) {
  const attributes = { class: "symbol", "data-symbol": name, viewBox: "0 0 24 24", "aria-hidden": "true" };
  return svg("svg", attributes, svg("path", { d: PATHS[name] }));
}
