// What the reader can do with one line.

import { call, tryLater } from "../connection.js";
import { button, h } from "../dom.js";
import { copyLink } from "../links.js";
import { openMenu } from "../menu.js";
import { findTeam, isAdmin, teamNameOf, whyReadOnly } from "../teams/list.js";
import { toggleReaction } from "./reactions.js";

/** @import { Line } from "../types.js" */
/** @import { Reader } from "./line.js" */

/**
 * Whether each author is or was a guest of this profile. A name proves nothing, and others have guests, too.
 * @type {Map<string, boolean>}
 */
const ownGuests = new Map();

/** @type {(toolbar: HTMLElement, line: Line, room: string) => Promise<void>} */
async function offerDeletion(toolbar, line, room) {
  const { author } = line;
  if (!ownGuests.has(author)) ownGuests.set(author, await call("is-own-guest", { author }));
  const ask = async () => (await import("../panels/moderation.js")).askToDeleteOne(room, line);
  if (ownGuests.get(author)) toolbar.lastChild?.before(button("Delete", ask));
}

/** @type {(reader: Reader) => boolean} */
function mayHide({ room }) {
  const team = findTeam(teamNameOf(room));
  return !!team && isAdmin(team) && !whyReadOnly(room);
}

/** @type {(line: Line, reader: Reader) => HTMLElement | null} */
function renderHiddenToolbar(line, reader) {
  const buttons = [
    mayHide(reader) && button("Show again", () => reader.post({ do: "hide", to: line.key, hidden: false })),
    line.author === reader.me && button("Delete", () => reader.askToDelete(line)),
  ];
  return buttons.some(Boolean) ? h("div", { class: "toolbar" }, ...buttons) : null;
}

/**
 * Returns nothing if the reader can do nothing with the line.
 * @type {(line: Line, reader: Reader) => HTMLElement | null}
 */
export function renderToolbar(line, reader) {
  if (line.hidden_by) return renderHiddenToolbar(line, reader);
  if (line.deleted) return null;
  const isOwn = line.author === reader.me;
  const showMore = () => {
    const row = /** @type {HTMLElement} */ (more.closest(".line"));
    // The toolbar goes while the menu is open, so the focus returns to the line.
    row.focus({ preventScroll: true });
    openMenu("Message", more, [
      ["Copy link", () => copyLink(line.key)],
      reader.hasInbox && ["Mark as unread", () => reader.markUnread(line)],
      !isOwn && !reader.isGuest && ["About the author", () => reader.showAuthor(line, row)],
      mayHide(reader) && ["Hide for everybody", () => reader.post({ do: "hide", to: line.key, hidden: true })],
    ]);
  };
  const more = button("⋯", showMore, { "aria-label": "More actions", "aria-haspopup": "dialog" });
  const toolbar = h(
    "div",
    { class: "toolbar" },
    button("👍", () => toggleReaction(line, "👍", reader), { "aria-label": "Thumbs up" }),
    button("React", () => reader.pickEmoji(line)),
    button("Reply", () => reader.compose("reply", line)),
    reader.hasThreads && !reader.thread && button("Thread", () => reader.openThread(line)),
    button(line.pinned ? "Unpin" : "Pin", () => reader.post({ do: "pin", to: line.key, pinned: !line.pinned })),
    isOwn && !line.earlier && button("Edit", () => reader.compose("edit", line)),
    isOwn && button("Delete", () => reader.askToDelete(line)),
    more,
  );
  const mayHaveGuests = reader.kind !== "private" && reader.kind !== "direct";
  if (!isOwn && !reader.isGuest && mayHaveGuests) void offerDeletion(toolbar, line, reader.room).catch(tryLater);
  return toolbar;
}
