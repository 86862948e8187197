// Light or dark: the user's choice, or else the system's.

import { settings } from "./dom.js";

const system = matchMedia("(prefers-color-scheme: dark)");
const systemTheme = () => (system.matches ? "dark" : "light");

export function applyTheme() {
  document.documentElement.dataset.theme = settings.get("theme") || systemTheme();
}

/** Choosing what the system has follows the system again. */
export function switchTheme() {
  const other = document.documentElement.dataset.theme === "dark" ? "light" : "dark";
  settings.set("theme", other === systemTheme() ? "" : other);
  applyTheme();
}

system.addEventListener("change", applyTheme);
window.addEventListener("storage", applyTheme);
