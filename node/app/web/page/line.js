// One line of the transcript, and the toolbar for it.

import { call } from "./connection.js";
import { button, byteSize, h, timeFormat } from "./dom.js";
import { markup, mentions } from "./markup.js";

/** @import { Delivery, File, Line, Post } from "./types.js" */

/**
 * Who reads, and what they can do with a line.
 * @typedef {object} Reader
 * @property {string} room
 * @property {import("./types.js").RoomKind | undefined} kind
 * @property {string} me
 * @property {string | null} nick
 * @property {boolean} isGuest
 * @property {(post: Post) => void} post
 * @property {(kind: "reply" | "edit", line: Line) => void} compose
 * @property {(line: Line) => void} pickEmoji
 * @property {(line: Line) => void} askToDelete
 * @property {(key: string) => void} jump
 */

const clock = timeFormat({ timeStyle: "short" });
const IMAGES = ["image/png", "image/jpeg", "image/gif", "image/webp"];
/** A larger image is only offered for download. */
const MAX_INLINE = 25_000_000;

/**
 * Anybody can choose any name, so the digits of the key stand beside one that is not unique.
 * @type {(who: {author: string, nick: string, ambiguous: boolean}) => Node[]}
 */
export const nameOf = ({ author, nick, ambiguous }) => [
  h("bdi", { class: "nick", title: author.slice(0, 16) }, nick),
  ...(ambiguous ? [h("small", {}, author.slice(0, 8))] : []),
];

/** @type {<E extends HTMLElement>(element: E, author: string) => E} */
export function coloured(element, author) {
  element.style.setProperty("--hue", String(parseInt(author.slice(0, 4), 16) % 360));
  return element;
}

/** @type {(line: Line, emoji: string, reader: Reader) => void} */
export function toggleReaction(line, emoji, reader) {
  const isOwn = line.reactions.some((each) => each.emoji === emoji && each.authors.includes(reader.me));
  reader.post({ do: "react", to: line.key, emoji: isOwn ? "" : emoji });
}

/** @type {(line: Line, reader: Reader) => HTMLElement} */
export function renderLine(line, reader) {
  const { key, author, reply, file, reactions } = line;
  const text = file ? file.caption : line.text;
  const isForMe = author !== reader.me && (mentions(text, reader.nick) || (!!reply && reply.nick === reader.nick));
  const quoted = reply?.nick ? [h("bdi", {}, reply.nick), ": ", h("bdi", {}, reply.text)] : ["an earlier message"];
  const reaction = (/** @type {Line["reactions"][0]} */ { emoji, authors }) =>
    button(`${emoji} ${authors.length}`, () => toggleReaction(line, emoji, reader), {
      "aria-pressed": String(authors.includes(reader.me)),
    });
  const parts = [
    h("span", { class: "avatar", "aria-hidden": "true" }, [...line.nick][0]?.toUpperCase()),
    h("div", { class: "head" }, ...nameOf(line), h("small", {}, clock(line.time), lateness(line))),
    line.pinned && h("div", {}, h("small", {}, "📌 Pinned")),
    reply && h("button", { class: "quote", click: () => reader.jump(reply.key) }, ...quoted),
    line.deleted && h("div", { class: "text deleted dim" }, "This message was deleted."),
    !!text &&
      h(
        "div",
        { class: line.action ? "text action" : "text", dir: "auto" },
        ...markup(text),
        line.edited && h("small", {}, " (edited)"),
      ),
    file && renderFile(file, key, reader),
    reactions.length > 0 && h("div", { class: "reactions buttons" }, ...reactions.map(reaction)),
    line.delivery && renderDelivery(line.delivery),
  ];
  const content = line.muted ? [renderMuted(line)] : parts;
  const attributes = { class: isForMe && !line.muted ? "line mentions" : "line", tabindex: -1, "data-key": key };
  return coloured(h("article", attributes, ...content), author);
}

/** @type {(line: Line) => HTMLElement} */
const renderMuted = (line) =>
  h("details", { class: "muted dim" }, h("summary", {}, ...nameOf(line), " is muted"), h("bdi", {}, line.text));

/** @type {(delivery: Delivery) => HTMLElement | null} */
function renderDelivery(delivery) {
  /** @type {(mark: string, title: string) => HTMLElement} */
  const receipt = (mark, title) => h("small", { class: "receipt", role: "img", title, "aria-label": title }, mark);
  if (typeof delivery === "string") return delivery === "carried" ? receipt("→", "Others carry it, sealed") : null;
  const { on, of } = delivery.stored;
  if (on === 0) return receipt("○", "Only on this computer so far");
  return receipt(on < of ? `✓ ${on}/${of}` : "✓", `Stored by ${on} of ${of} others`);
}

/** @type {(line: Line) => string} */
const lateness = ({ delay }) => (delay && delay >= 60 ? ` · arrived ${Math.round(delay / 60)} min late` : "");

/** @type {(file: File, key: string, reader: Reader) => HTMLElement} */
function renderFile({ name, size, type, status }, key, { room, isGuest }) {
  const href = `file?${new URLSearchParams({ room, key })}`;
  const card = (/** @type {import("./dom.js").Child[]} */ ...more) =>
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

/** @type {(line: Line, reader: Reader) => HTMLElement} */
export function renderToolbar(line, reader) {
  const isOwn = line.author === reader.me;
  return h(
    "div",
    { class: "toolbar" },
    button("👍", () => toggleReaction(line, "👍", reader), { "aria-label": "Thumbs up" }),
    button("React", () => reader.pickEmoji(line)),
    button("Reply", () => reader.compose("reply", line)),
    button(line.pinned ? "Unpin" : "Pin", () => reader.post({ do: "pin", to: line.key, pinned: !line.pinned })),
    isOwn && button("Edit", () => reader.compose("edit", line)),
    isOwn && button("Delete", () => reader.askToDelete(line)),
  );
}
