// The inbox in the panel: invitations, requests, and the messages and threads of all rooms that concern the user.

import { canAskToNotify } from "../attention/notify.js";
import { call } from "../connection.js";
import { button, h, update } from "../dom.js";
import { renderWaiting } from "../people/waiting.js";
import { textOf } from "../sender.js";
import { followTeams } from "../teams/list.js";
import { roomLabel, roomTitles } from "../words.js";
import { emptyList, renderHit } from "./hits.js";
import { openPanel } from "./panel.js";

/** @import { Chat } from "../chat.js" */
/** @import { InboxCard } from "../types.js" */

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
 * @type {(card: InboxCard) => HTMLElement}
 */
function renderSubject({ root, unread }) {
  const news = unread === 1 ? "1 new reply" : `${unread} new replies`;
  const subject = root && !root.muted && (root.file?.name ?? textOf(root));
  const fallback = root?.deleted ? "a deleted message" : "an earlier message";
  return h("small", { class: "subject" }, unread ? news : "In reply", " to ", h("bdi", {}, subject || fallback));
}

/** @type {(chat: Chat, card: InboxCard, back: () => unknown) => HTMLElement} */
function renderCard(chat, card, back) {
  const { room, thread, unread } = card;
  const line = card.mention ?? card.line;
  const toggle = () => call("card-mark", { room, key: line.key, thread, unread: !unread });
  const go = async () => {
    await chat.jump(room, line.key, back);
    // A thread is read as far as the user scrolls.
    if (unread && !thread) await toggle();
  };
  const concern = thread && card.has_mention ? "mention" : line.concern;
  const reason = REASONS[concern ?? (thread ? "thread" : "mention")];
  const hit = renderHit({ room, line }, go, `${reason} · ${roomLabel(room)}`);
  if (thread) hit.append(renderSubject(card));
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
  /** @type {(title: string, cards: InboxCard[], tool?: Node | false) => Node[]} */
  const section = (title, cards, tool) => {
    const rows = cards.map((card) => renderCard(chat, card, showAgain));
    return rows.length ? [h("div", { class: "between" }, h("h3", {}, title), tool), h("ul", {}, ...rows)] : [];
  };
  const showOlder = () => {
    inbox.pages++;
    return inbox.reload();
  };
  const draw = () =>
    update(
      list,
      [listed(), wantsMentions, [...roomTitles], inbox.waiting, inbox.hasMore, chat.hasInbox, canAskToNotify()],
      () => {
        const rows = [
          ...inbox.waiting.map((waiting) => renderWaiting(chat, waiting)),
          ...section(
            "Unread",
            listed().filter((card) => card.unread > 0),
            // It would also mark what the filter hides.
            !wantsMentions && button("Mark all as read", () => call("inbox-read"), { class: "link" }),
          ),
          ...section(
            "Read",
            listed().filter((card) => card.unread === 0),
          ),
        ];
        if (inbox.hasMore) rows.push(button("Show older ones", showOlder, { class: "older" }));
        if (!chat.hasInbox)
          rows.push(
            emptyList("An older version of DistributedChat is still running.", "Restart it to see your mentions here."),
          );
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
      },
    );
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
