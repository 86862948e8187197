// A shared file in a list.

import { byteSize, h } from "../dom.js";
import { MAX_INLINE } from "./file.js";
import { extensionOf, kindOf } from "./media.js";

/**
 * A picture has a thumbnail if it is on this computer. Opening a list downloads nothing from others.
 * @type {(file: import("../types.js").File, room: string, key: string) => HTMLElement}
 */
export function renderListedFile({ name, size, type, caption, status }, room, key) {
  const thumbnail = h("span", { class: "thumbnail", "aria-hidden": "true" }, extensionOf(name));
  const isPicture = kindOf(name, type) === "image" && size <= MAX_INLINE;
  if (isPicture && status.state === "held") {
    const src = `file?${new URLSearchParams({ room, key })}`;
    const error = () => thumbnail.replaceChildren(extensionOf(name));
    thumbnail.replaceChildren(h("img", { loading: "lazy", src, alt: "", error }));
  }
  const details = h("small", {}, byteSize(size), caption && " · ", h("bdi", {}, caption));
  return h("span", { class: "listed-file" }, thumbnail, h("bdi", {}, name), details);
}
