// One line of the transcript.

import { button, h, timeFormat } from "../dom.js";
import { renderFile, renderRelayNote } from "../files/file.js";
import { coloured } from "../people/colours.js";
import { isBy, senderOf, textOf } from "../sender.js";
import { shortKey } from "../words.js";
import { addresses } from "./address.js";
import { mayBeLong } from "./folding.js";
import { calledName, markup } from "./markup.js";
import { renderReactions } from "./reactions.js";
import { linkRooms } from "./room-links.js";

/** @import { Delivery, Line, Post } from "../types.js" */

/**
 * Who reads, and what they can do with a line.
 * @typedef {object} Reader
 * @property {string} room
 * @property {import("../types.js").RoomKind | undefined} kind
 * @property {string | undefined} partner The other author of a conversation.
 * @property {string} me
 * @property {string | null} nick
 * @property {string} firstName Empty if somebody else in the room has it, or if the node finds the mentions.
 * @property {boolean} isGuest
 * @property {boolean} hasInbox Whether the node says what concerns the reader.
 * @property {string} [thread] The thread in whose panel the lines are.
 * @property {(line: Pick<Line, "key">) => unknown} openThread
 * @property {(line: Line) => unknown} markUnread
 * @property {(line: Line, anchor: Element) => unknown} showAuthor
 * @property {(post: Post) => void} post
 * @property {(kind: "reply" | "edit", line: Line) => void} compose
 * @property {import("../types.js").Room[]} rooms All that the reader has.
 * @property {(room: string) => unknown} openRoom
 * @property {(line: Line) => void} askToDelete
 * @property {(key: string) => void} jump
 */

const MINUTE_SECONDS = 60;
const HOUR_SECONDS = 60 * MINUTE_SECONDS;
const DAY_SECONDS = 24 * HOUR_SECONDS;

const clock = timeFormat({ timeStyle: "short" });

/**
 * Anybody can choose any name, so the digits of the key stand beside one that is not unique.
 * A bot's name is always followed by that of the person whose key has signed.
 * @type {(who: Pick<Line, "author" | "nick" | "ambiguous" | "bot">) => Node[]}
 */
export const nameOf = ({ author, nick, ambiguous, bot }) => [
  h("bdi", { class: "nick" }, bot?.name ?? nick),
  ...(bot ? [h("small", {}, " ", h("span", { class: "bot" }, "bot"), " via ", h("bdi", {}, nick))] : []),
  ...(ambiguous ? [h("small", {}, shortKey(author))] : []),
];

/**
 * Whether a line concerns the reader.
 * @type {(line: Line, reader: Reader) => boolean}
 */
export function isFor(line, { me, nick, firstName, hasInbox }) {
  const { file, reply, concern, mentions: called = [] } = line;
  if (hasInbox) return !!concern;
  if (isBy(line, me)) return false;
  // A mention without authors is `@all` or `@here`.
  const isCalled = called.some(({ authors }) => authors.length === 0 || authors.includes(me));
  const isReplyToMe = !!reply && isBy(reply, me);
  const text = file ? file.caption : textOf(line);
  return isCalled || isReplyToMe || addresses(text, calledName(nick ?? "")) || addresses(text, firstName);
}

/** @type {(count: number) => string} */
export const replyCount = (count) => (count === 1 ? "1 reply" : `${count || "No"} replies`);

/** @type {(line: Line, reader: Reader) => HTMLElement} */
export function renderLine(line, reader) {
  const { key, author, reply, file, reactions } = line;
  const text = file ? file.caption : textOf(line);
  const quoted = reply?.nick
    ? [h("bdi", {}, senderOf(reply)), ": ", h("bdi", {}, textOf(reply))]
    : ["an earlier message"];
  const parts = [
    h("span", { class: "avatar", "aria-hidden": "true" }, line.bot ? "⚙\ufe0e" : [...line.nick][0]?.toUpperCase()),
    h("div", { class: "head" }, ...nameOf(line), h("small", {}, clock(line.time), lateness(line))),
    line.pinned && h("div", {}, h("small", {}, "📌 Pinned")),
    line.exposed && h("div", {}, h("small", {}, "⚠ Written in the old room: whoever was removed can read this")),
    line.after_removal &&
      h("div", {}, h("small", {}, "⚠ Its author may have written this after they left the team or were removed")),
    line.retired &&
      h(
        "div",
        {},
        h("small", {}, "⚠ Sent with a key that its owner has replaced: somebody else may have written this"),
      ),
    reply &&
      reply.key !== reader.thread &&
      h("button", { class: "quote", click: () => reader.jump(reply.key) }, ...quoted),
    line.deleted && h("div", { class: "text deleted dim" }, ...whyDeleted(line)),
    !!text &&
      h(
        "div",
        { class: line.action ? "text action" : "text", dir: "auto" },
        ...markup(text, line.markup, line.mentions),
        line.edited && h("small", {}, " (edited)"),
      ),
    file && renderFile(file, line, reader),
    file?.relay && renderRelayNote(file.relay),
    reactions.length > 0 && renderReactions(line, reader),
    !!line.replies &&
      !reader.thread &&
      button(replyCount(line.replies), () => reader.openThread(line), { class: "link replies" }),
    line.delivery && renderDelivery(line.delivery),
  ];
  const content = line.muted ? [renderMuted(line)] : parts;
  const attributes = {
    class: isFor(line, reader) && line.concern !== "direct" && !line.muted ? "line mentions" : "line",
    tabindex: -1,
    "data-key": key,
  };
  const element = coloured(h("article", attributes, ...content), author);
  // The keyboard reaches this menu through the toolbar.
  const hasAuthorMenu = !reader.isGuest && author !== reader.me;
  if (hasAuthorMenu) {
    for (const part of element.querySelectorAll(".avatar, .head .nick")) {
      part.classList.add("person");
      part.addEventListener("click", () => reader.showAuthor(line, part));
    }
  }
  const textWithHash = text.includes("#") && element.querySelector(".text");
  if (textWithHash) linkRooms(textWithHash, reader);
  if (mayBeLong(text) && !reader.thread) element.querySelector(".text")?.classList.add("long");
  const namesSomebody = line.concern === "mention" || !!line.mentions?.length;
  element.classList.toggle("only-answers", !!reply && !namesSomebody);
  element.classList.toggle("has-receipt", !!line.delivery);
  return element;
}

/** @type {(line: Line) => (Node | string)[]} */
const whyDeleted = ({ hidden_by: admin }) =>
  admin ? ["This message was hidden by ", h("bdi", {}, admin), "."] : ["This message was deleted."];

/** @type {(line: Line) => HTMLElement} */
const renderMuted = (line) =>
  h("details", { class: "muted dim" }, h("summary", {}, ...nameOf(line), " is muted"), h("bdi", {}, textOf(line)));

/** @type {(delivery: Delivery) => HTMLElement | null} */
function renderDelivery(delivery) {
  /** @type {(mark: string, title: string) => HTMLElement} */
  const receipt = (mark, title) => h("small", { class: "receipt", role: "img", title, "aria-label": title }, mark);
  if (typeof delivery === "string")
    return delivery === "carried"
      ? receipt("→", "Will be delivered when they are back. Another computer keeps it encrypted, for a limited time.")
      : null;
  const { on, of } = delivery.stored;
  if (on === 0) return receipt("○", "Not delivered yet: it is only on this computer");
  return receipt(on < of ? `✓ ${on}/${of}` : "✓", `Delivered to ${on} of ${of}`);
}

/** @type {(line: Line) => string} */
export const lateness = ({ delay, among_read: isAmongRead }) => {
  if (!isAmongRead || !delay || delay < MINUTE_SECONDS) return "";
  if (delay < 2 * HOUR_SECONDS) return ` · arrived ${Math.round(delay / MINUTE_SECONDS)} min late`;
  if (delay < 2 * DAY_SECONDS) return ` · arrived ${Math.round(delay / HOUR_SECONDS)} hours late`;
  return ` · arrived ${Math.round(delay / DAY_SECONDS)} days late`;
};
