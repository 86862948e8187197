// The colour of each person. Keys alone would often give colleagues the same, so the browser hands them out and remembers them.

import { settings } from "../dom.js";

/** Hues of OKLCH that are easy to tell apart. Neighbours in this list differ most. */
const HUES = [255, 60, 150, 345, 200, 100, 300, 20];
/** Later people get a colour by their key. */
const MAX_REMEMBERED = 200;
const KEY_DIGITS = 12;

const load = () => settings.get("colours").split(" ").filter(Boolean);

/** The starts of the authors' keys, in the order in which they were first shown. */
let known = load();

/** @type {(author: string) => number} */
function turnOf(author) {
  const id = author.slice(0, KEY_DIGITS);
  const isNew = () => !known.includes(id) && known.length < MAX_REMEMBERED;
  // Another tab may have added people.
  if (isNew()) known = load();
  if (isNew()) {
    known.push(id);
    settings.set("colours", known.join(" "));
  }
  return known.includes(id) ? known.indexOf(id) : parseInt(id, 16);
}

/** @type {<E extends HTMLElement>(element: E, author: string) => E} */
export function coloured(element, author) {
  element.style.setProperty("--hue", String(HUES[turnOf(author) % HUES.length]));
  return element;
}
