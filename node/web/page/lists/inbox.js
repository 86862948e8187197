// The inbox in the panel: invitations, requests, and the messages of all rooms that concern the user.

import { canAskToNotify } from "../attention/notify.js";
import { call } from "../connection.js";
import { button, h, update } from "../dom.js";
import { renderWaiting } from "../people/waiting.js";
import { followTeams } from "../teams/list.js";
import { roomLabel, roomTitles } from "../words.js";
import { emptyList, renderHit } from "./hits.js";
import { openPanel } from "./panel.js";

/** @import { Chat } from "../chat.js" */
/** @import { InboxItem } from "../types.js" */

const REASONS = {
  direct: "Direct message",
  mention: "Mention",
  reply: "Reply",
  thread: "Thread",
  all: "To everybody",
  here: "To everybody online",
};

/** @type {(chat: Chat, item: InboxItem) => HTMLElement} */
function renderItem(chat, item) {
  const { room, line, unread } = item;
  const toggle = () => call("inbox-mark", { room, key: line.key, unread: !unread });
  const go = async () => {
    chat.open(room, line.key);
    if (unread) await toggle();
  };
  const label = unread ? "Mark as read" : "Mark as unread";
  return h(
    "li",
    { class: unread ? "item unread" : "item" },
    renderHit(item, go, `${REASONS[line.concern ?? "mention"]} · ${roomLabel(room)}`),
    button(h("span", { class: "dot" }), toggle, { class: "icon", title: label, "aria-label": label }),
  );
}

/** @param {Chat} chat */
export function showInbox(chat) {
  const { inbox } = chat;
  const list = h("div", { class: "list" });
  /** @type {(title: string, items: InboxItem[], ...tools: Node[]) => Node[]} */
  const section = (title, items, ...tools) => {
    const rows = items.map((item) => renderItem(chat, item));
    return rows.length ? [h("div", { class: "between" }, h("h3", {}, title), ...tools), h("ul", {}, ...rows)] : [];
  };
  const showOlder = () => {
    inbox.pages++;
    return inbox.reload();
  };
  const draw = () =>
    update(list, [inbox.items, [...roomTitles], inbox.waiting, inbox.hasMore, chat.hasInbox, canAskToNotify()], () => {
      const rows = [
        ...inbox.waiting.map((waiting) => renderWaiting(chat, waiting)),
        ...section(
          "Unread",
          inbox.items.filter((item) => item.unread),
          button("Mark all as read", () => call("inbox-read"), { class: "link" }),
        ),
        ...section(
          "Read",
          inbox.items.filter((item) => !item.unread),
        ),
      ];
      if (inbox.hasMore) rows.push(button("Show older ones", showOlder, { class: "older" }));
      if (!chat.hasInbox)
        rows.push(
          emptyList("An older version of DistributedChat is still running.", "Restart it to see your mentions here."),
        );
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
  draw();
  const signal = openPanel({ title: "Inbox" }, list);
  inbox.addEventListener("change", draw, { signal });
  followTeams(draw, signal);
  signal.addEventListener("abort", () => (inbox.pages = 1));
  void inbox.reload();
}
