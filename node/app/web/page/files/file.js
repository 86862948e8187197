// A shared file in the transcript.

import { call } from "../connection.js";
import { button, byteSize, h } from "../dom.js";

/** @import { File } from "../types.js" */
/** @import { Reader } from "../transcript/line.js" */

const IMAGES = ["image/png", "image/jpeg", "image/gif", "image/webp"];
/** A larger image is only offered for download. */
const MAX_INLINE = 25_000_000;

/** @type {(file: File, key: string, reader: Reader) => HTMLElement} */
export function renderFile({ name, size, type, status }, key, { room, isGuest }) {
  const href = `file?${new URLSearchParams({ room, key })}`;
  const card = (/** @type {import("../dom.js").Child[]} */ ...more) =>
    h("div", { class: "card file" }, h("div", {}, h("bdi", {}, name), " ", h("small", {}, byteSize(size))), ...more);
  const cancel = !isGuest && button("Cancel", () => call("cancel-fetch", { room, key }));
  switch (status.state) {
    case "held": {
      const download = card(h("a", { href, download: true }, "Download"));
      if (!IMAGES.includes(type) || size > MAX_INLINE) return download;
      const image = h("img", { src: href, alt: name, loading: "lazy", error: () => picture.replaceWith(download) });
      const picture = h("a", { href, target: "_blank", class: "picture" }, image);
      return picture;
    }
    case "fetching": {
      const pace = status.rate
        ? `${byteSize(status.rate)}/s, ${Math.ceil((size - status.done) / status.rate)} s left`
        : "";
      return card(
        h("progress", { max: size, value: status.done, "aria-label": name }),
        h("div", { class: "between" }, h("small", {}, pace), cancel),
      );
    }
    case "queued":
    case "waiting":
      return card(
        h(
          "div",
          { class: "between" },
          h("small", {}, status.state === "queued" ? "Queued" : "Nobody who has it is online."),
          cancel,
        ),
      );
    default: {
      const why =
        status.state === "failed" && status.code !== "cancelled" && h("small", { class: "error" }, status.message);
      return card(
        why,
        h(
          "div",
          {},
          button("Fetch", () => call("fetch", { room, key })),
        ),
      );
    }
  }
}
