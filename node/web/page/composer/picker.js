// Choosing an emoji: by its group, or by its name.

import { Remembered, attempt, button, h } from "../dom.js";
import { openPopover } from "../menu.js";
import { isComposing } from "./composer.js";
import { emojiIn, findEmoji } from "./vocabulary.js";

/** @import { Anchor } from "../menu.js" */
/** @import { EmojiGroup } from "../types.js" */

const USUAL = ["👍", "👎", "❤️", "😂", "🎉", "🙏", "👀", "🤔", "😮", "😢", "✅", "🔥"];
const MAX_RECENT = 24;
const MAX_FOUND = 200;
/** An emoji that was typed or pasted. It may have a skin tone, which those of the table lack. */
const TYPED = /^[\p{Extended_Pictographic}\p{Regional_Indicator}]\P{ASCII}{0,11}$/u;

const settings = new Remembered("settings");

const recent = () => [...new Set([...settings.get("emoji").split(" ").filter(Boolean), ...USUAL])].slice(0, MAX_RECENT);

/**
 * Makes a container's buttons one stop of the Tab key, within which the arrow keys move.
 * @type {(container: HTMLElement, buttons: HTMLElement[]) => void}
 */
function fillGrid(container, buttons) {
  buttons.forEach((cell, at) => (cell.tabIndex = at === 0 ? 0 : -1));
  container.replaceChildren(...buttons);
  container.scrollTop = 0;
  container.onkeydown = (event) => {
    const columns = buttons.filter((cell) => cell.offsetTop === buttons[0]?.offsetTop).length;
    const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -columns, ArrowDown: columns }[event.key];
    if (!step) return;
    event.preventDefault();
    const from = /** @type {HTMLElement} */ (event.target);
    const to = buttons[buttons.indexOf(from) + step];
    if (!to) return;
    buttons.forEach((cell) => (cell.tabIndex = cell === to ? 0 : -1));
    to.focus();
  };
}

/** @type {(room: string, title: string, picked: (emoji: string) => void, anchor: Anchor) => Promise<void>} */
export async function pickEmoji(room, title, picked, anchor) {
  /** @type {EmojiGroup[]} */
  let groups = [];
  /** @type {Map<string, string>} */
  let titles = new Map();
  /** @type {EmojiGroup | undefined} Without one, the recent emoji are shown. */
  let chosen;
  const pick = (/** @type {string} */ emoji) => {
    settings.set("emoji", [emoji, ...recent()].join(" "));
    close();
    picked(emoji);
  };
  const show = () => {
    const query = search.value.trim();
    const found = () =>
      TYPED.test(query)
        ? [query]
        : findEmoji(groups, query)
            .map(({ emoji: [emoji] }) => emoji)
            .slice(0, MAX_FOUND);
    const shown = query ? found() : (chosen?.emoji.map(([emoji]) => emoji) ?? recent());
    if (query) heading.textContent = `${shown.length || "None"} found`;
    else heading.textContent = chosen?.title ?? "Recent";
    for (const tab of tabs.children)
      tab.setAttribute("aria-pressed", String(tab.getAttribute("title") === heading.textContent));
    fillGrid(
      grid,
      shown.map((emoji) => button(emoji, () => pick(emoji), { title: titles.get(emoji) })),
    );
  };
  const keydown = (/** @type {Event} */ event) => {
    const keyEvent = /** @type {KeyboardEvent} */ (event);
    if (isComposing(keyEvent)) return;
    const { key } = keyEvent;
    if (key === "ArrowDown") grid.querySelector("button")?.focus();
    else if (key === "Enter" && search.value.trim()) grid.querySelector("button")?.click();
    else return;
    event.preventDefault();
  };
  // A phone's keyboard would cover the emoji.
  const autofocus = !matchMedia("(pointer: coarse)").matches;
  const search = h("input", {
    placeholder: "Search",
    "aria-label": "Search emoji",
    autocomplete: "off",
    autofocus,
    input: show,
    keydown,
  });
  const tabs = h("div", { class: "groups", role: "toolbar", "aria-label": "Groups" });
  const heading = h("small", { role: "status" });
  const grid = h("div", { class: "emoji", role: "group", "aria-label": "Emoji" });
  show();
  const { close } = openPopover(
    title,
    anchor,
    h("div", { id: "emoji-picker", class: "stack" }, search, tabs, heading, grid),
  );
  await attempt(async () => {
    groups = await emojiIn(room);
    titles = new Map(
      groups.flatMap(({ emoji }) => emoji.map(([emoji, description, [name]]) => [emoji, `${description} :${name}:`])),
    );
    /** @type {(sign: string, title: string, group?: EmojiGroup) => HTMLElement} */
    const tab = (sign, title, group) =>
      button(
        sign,
        () => {
          chosen = group;
          search.value = "";
          show();
        },
        { title, "aria-label": title },
      );
    fillGrid(tabs, [tab("🕘", "Recent"), ...groups.map((group) => tab(group.emoji[0]?.[0] ?? "", group.title, group))]);
    const hadFocus = grid.contains(document.activeElement);
    show();
    if (hadFocus) grid.querySelector("button")?.focus();
  });
}
