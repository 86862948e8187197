// The inbox in the panel: invitations, requests, and the messages and threads of all rooms that concern the user.

import { isConversation } from "../attention/inbox.js";
import { canAskToNotify } from "../attention/notify.js";
import { call } from "../connection.js";
import { button, h, update } from "../dom.js";
import { renderWaiting } from "../people/waiting.js";
import { textOf } from "../sender.js";
import { followTeams } from "../teams/list.js";
import { isGroup, roomLabel, roomTitles } from "../words.js";
import { emptyList, renderHit } from "./hits.js";
import { openPanel } from "./panel.js";

/** @import { Chat } from "../chat.js" */
/** @import { Card } from "../attention/inbox.js" */

const REASONS = {
  direct: "Direct message",
  mention: "Mention",
  reply: "Reply",
  thread: "Thread",
  all: "To everybody",
  here: "To everybody online",
};

/**
 * Says which thread a card stands for.
 * @type {(card: Card) => HTMLElement}
 */
function renderSubject({ root, unread }) {
  const news = unread === 1 ? "1 new reply" : `${unread} new replies`;
  const subject = root && !root.muted && (root.file?.name ?? textOf(root));
  const fallback = root?.deleted ? "a deleted message" : "an earlier message";
  return h("small", { class: "subject" }, unread ? news : "In reply", " to ", h("bdi", {}, subject || fallback));
}

/** @type {(card: Card) => string} */
function reasonOf({ room, thread, line, mention, has_mention }) {
  if (isGroup(room)) return "Group message";
  if (isConversation(room)) return REASONS.direct;
  const concern = thread && has_mention ? "mention" : (mention ?? line).concern;
  return REASONS[concern ?? (thread ? "thread" : "mention")];
}

/** @type {(chat: Chat, card: Card, back: () => unknown) => HTMLElement} */
function renderCard(chat, card, back) {
  const { room, thread, unread } = card;
  const standsForRoom = isConversation(room);
  const line = standsForRoom ? card.line : (card.mention ?? card.line);
  const markUnread = () =>
    call("card-mark", { room, key: line.key, thread: standsForRoom ? null : thread, unread: true });
  const toggle = () => (unread ? chat.inbox.markRead(card) : markUnread());
  const go = async () => {
    // A conversation and a thread are read as far as the user scrolls.
    const [firstUnread] = card.parts.flatMap((part) => (part.unread > 0 ? part.line.key : [])).sort();
    const key = standsForRoom ? (firstUnread ?? line.key) : line.key;
    await chat.jump(room, key, back);
    if (unread && !thread && !standsForRoom) await toggle();
  };
  const hit = renderHit({ room, line }, go, `${reasonOf(card)} · ${roomLabel(room)}`);
  if (standsForRoom && unread > 1) hit.append(h("small", { class: "subject" }, `${unread} new messages`));
  if (thread && !standsForRoom) hit.append(renderSubject(card));
  const label = unread ? "Mark as read" : "Mark as unread";
  return h(
    "li",
    { class: unread ? "item unread" : "item" },
    hit,
    button(h("span", { class: "dot" }), toggle, { class: "icon", title: label, "aria-label": label }),
  );
}

/** @param {Chat} chat */
export function showInbox(chat, { wantsMentions = false } = {}) {
  const { inbox } = chat;
  const list = h("div", { class: "list" });
  const showAgain = () => showInbox(chat, { wantsMentions });
  const applyFilter = () => {
    filter.setAttribute("aria-pressed", String(wantsMentions));
    inbox.wantsMentions = wantsMentions;
    draw();
    void inbox.reload();
  };
  const toggleFilter = () => {
    wantsMentions = !wantsMentions;
    applyFilter();
  };
  const filter = button("Only mentions", toggleFilter, { class: "tool" });
  const listed = () => {
    if (!wantsMentions) return inbox.cards;
    return inbox.mentions ?? inbox.cards.filter((card) => card.has_mention);
  };
  /** @type {(title: string, cards: Card[], tool?: Node | false) => Node[]} */
  const section = (title, cards, tool) => {
    const rows = cards.map((card) => renderCard(chat, card, showAgain));
    return rows.length ? [h("div", { class: "between" }, h("h3", {}, title), tool), h("ul", {}, ...rows)] : [];
  };
  const showOlder = () => {
    inbox.pages++;
    return inbox.reload();
  };
  const draw = () =>
    update(list, [listed(), wantsMentions, [...roomTitles], inbox.waiting, inbox.hasMore, canAskToNotify()], () => {
      const rows = [
        ...inbox.waiting.map((waiting) => renderWaiting(chat, waiting)),
        ...section(
          "Unread",
          listed().filter((card) => card.unread > 0),
          // It would also mark what the filter hides.
          !wantsMentions && button("Mark all as read", () => inbox.markAllRead(), { class: "link" }),
        ),
        ...section(
          "Read",
          listed().filter((card) => card.unread === 0),
        ),
      ];
      if (inbox.hasMore) rows.push(button("Show older ones", showOlder, { class: "older" }));
      if (!rows.length && wantsMentions) rows.push(emptyList("No mentions.", "Messages with your name appear here."));
      if (!rows.length)
        rows.push(
          emptyList("You are all caught up.", "Mentions, replies, direct messages and invitations appear here."),
        );
      if (canAskToNotify())
        rows.push(
          button("Turn on notifications", () => Notification.requestPermission().then(draw), { class: "older" }),
        );
      return rows;
    });
  const signal = openPanel({ title: "Inbox", tool: filter }, list);
  inbox.addEventListener("change", draw, { signal });
  followTeams(draw, signal);
  signal.addEventListener("abort", () => {
    inbox.pages = 1;
    inbox.wantsMentions = false;
    inbox.mentions = null;
  });
  applyFilter();
}
