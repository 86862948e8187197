// Choosing an emoji.

import { ask } from "../dialogs.js";
import { button, h } from "../dom.js";

const EMOJI = ["👍", "👎", "❤️", "😂", "🎉", "🙏", "👀", "🤔", "😮", "😢", "✅", "🔥"];

/** @param {(emoji: string) => void} picked */
export function pickEmoji(picked) {
  const usual = EMOJI.map((emoji) => button(emoji, () => (close(), picked(emoji)), { class: "icon" }));
  const close = ask("React", "An emoji, or its :name:", { React: picked }, h("div", { class: "buttons" }, ...usual));
}
