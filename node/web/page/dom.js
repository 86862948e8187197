// Building elements, and small helpers for all parts of the page. Strings always become text nodes: nothing here parses markup.

import { isCovered } from "./cover.js";

/** @typedef {Node | string | false | null | undefined} Child */
/** @typedef {Record<string, string | number | boolean | undefined | ((event: Event) => void)>} Attributes */

/**
 * @template {Element} E
 * @param {E} element
 * @param {Attributes} attributes A function listens to the event of that name.
 * @param {Child[]} children
 * @returns {E}
 */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name, value);
    else if (value !== false && value !== undefined) element.setAttribute(name, value === true ? "" : String(value));
  }
  element.append(...children.filter((child) => child !== false && child !== null && child !== undefined));
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} attributes
 * @param {Child[]} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function h(tag, attributes = {}, ...children) {
  return fill(document.createElement(tag), attributes, children);
}

/** @type {(tag: string, attributes: Attributes, ...children: Child[]) => SVGElement} */
export const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/** @type {(id: string) => HTMLElement} */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * Returns a button. If its action fails, the user is told.
 * @type {(label: Child, action: () => unknown, attributes?: Attributes) => HTMLButtonElement}
 */
export const button = (label, action, attributes = {}) =>
  h("button", { type: "button", ...attributes, click: () => attempt(action) }, label);

/** @type {WeakMap<Element, string>} */
const shown = new WeakMap();

/**
 * Builds an element's content again if its data has changed, and keeps the focus at the same place.
 * @type {(element: Element, data: unknown, build: () => Node[]) => void}
 */
export function update(element, data, build) {
  const json = JSON.stringify(data);
  if (shown.get(element) === json) return;
  shown.set(element, json);
  const focused = [...element.querySelectorAll("button")].findIndex((control) => control === document.activeElement);
  const id = document.activeElement?.getAttribute("data-id");
  element.replaceChildren(...build());
  const buttons = [...element.querySelectorAll("button")];
  if (focused < 0) return;
  // In a list whose order changes, the same place may be another person's button.
  const withSameId = id ? buttons.find((control) => control.dataset.id === id) : undefined;
  const replacement = withSameId ?? buttons[focused];
  replacement?.focus();
}

const MAX_TOASTS = 3;
const TOAST_MS = 8000;

/** @type {(text: string) => void} */
export const toast = (text) => showToast(text, "card");

/** @type {(text: string) => void} */
export const errorToast = (text) => showToast(text, "card error");

/** @type {(text: string, classes: string) => void} */
function showToast(text, classes) {
  const toasts =
    document.querySelector("dialog[open] .messages") ??
    document.querySelector("#panel:not([hidden]) .messages") ??
    byId("toasts");
  const element = h("p", { class: classes, click: () => element.remove() }, text);
  const others = [...toasts.children].filter((other) => other.textContent !== text);
  toasts.replaceChildren(...[...others, element].slice(-MAX_TOASTS));
  setTimeout(() => element.remove(), TOAST_MS);
}

/** @type {(error: unknown) => string} */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/**
 * Runs an action, and tells the user if it fails.
 * @type {(action: () => unknown) => Promise<void>}
 */
export async function attempt(action) {
  try {
    await action();
  } catch (error) {
    errorToast(messageOf(error));
  }
}

/** @type {(ms: number) => Promise<void>} */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** @type {(bytes: number) => string} */
export function byteSize(bytes) {
  const units = ["B", "kB", "MB", "GB", "TB"];
  const thousands = Math.floor(Math.log10(bytes + 0.5) / 3);
  const unit = Math.max(0, Math.min(units.length - 1, thousands));
  const number = bytes / 1000 ** unit;
  const hasOneDigit = number < 9.95;
  const decimals = unit > 0 && hasOneDigit ? 1 : 0;
  return `${number.toFixed(decimals)} ${units[unit]}`;
}

/** Values that outlive a reload. A browser may refuse to store them; then they last as long as the page. */
export class Remembered {
  /** @type {Map<string, string>} */
  #values = new Map();
  #prefix;
  #storage;

  /**
   * @param {string} prefix
   * @param {"localStorage" | "sessionStorage"} storage
   */
  constructor(prefix, storage = "localStorage") {
    this.#prefix = prefix;
    this.#storage = storage;
  }

  /** @type {(name: string) => string} */
  get(name) {
    try {
      return this.#values.get(name) ?? window[this.#storage].getItem(`${this.#prefix} ${name}`) ?? "";
    } catch {
      return "";
    }
  }

  /** @type {(name: string, value: string) => void} */
  set(name, value) {
    try {
      window[this.#storage].setItem(`${this.#prefix} ${name}`, value);
      this.#values.delete(name);
    } catch {
      this.#values.set(name, value);
    }
  }
}

/** The browser's settings, which all its tabs share. */
export const settings = new Remembered("settings");

/** Media queries alone do not tell: some laptops with a touch screen answer them as a phone does. */
function isPhoneOrTablet() {
  const { userAgent, maxTouchPoints } = navigator;
  // An iPad calls itself a Mac.
  const isIpad = userAgent.includes("Macintosh") && maxTouchPoints > 1;
  const hasMobileSystem = isIpad || /Android|Mobile/.test(userAgent);
  return hasMobileSystem && matchMedia("(hover: none)").matches;
}

/** Whether the user can be taken to see the messages. A window may be covered by another, unless it is a phone's. */
export const isAttended = () => !document.hidden && (document.hasFocus() || isPhoneOrTablet()) && !isCovered();

/**
 * Formats times in the current time zone. A formatter keeps the zone in which it was made, and is slow to make.
 * @type {(options: Intl.DateTimeFormatOptions) => (time: number) => string}
 */
export function timeFormat(options) {
  let zone = new Date().getTimezoneOffset();
  let formatter = new Intl.DateTimeFormat(undefined, options);
  return (time) => {
    const current = new Date().getTimezoneOffset();
    if (current !== zone) {
      zone = current;
      formatter = new Intl.DateTimeFormat(undefined, options);
    }
    return formatter.format(time);
  };
}

/** Lets the user type at once. On a phone, that would bring up the keyboard. */
export function focusInput(input = byId("text")) {
  if (matchMedia("(pointer: fine)").matches) input.focus();
}

/**
 * Returns a function that has `work` done soon: one run at a time, and once for all calls during a run and its pause.
 * @type {(pause: number, work: () => Promise<unknown>) => () => Promise<void>}
 */
export function throttled(pause, work) {
  let isDue = false;
  let isRunning = false;
  return async () => {
    isDue = true;
    if (isRunning) return;
    isRunning = true;
    while (isDue) {
      isDue = false;
      await attempt(work);
      await sleep(pause);
    }
    isRunning = false;
  };
}

/**
 * Returns a name without case and accents.
 * @type {(text: string) => string}
 */
export const folded = (text) =>
  text
    .normalize("NFKD")
    .replace(/[\u0300-\u036f]/g, "")
    .toLowerCase();
