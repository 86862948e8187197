// A shared file in the transcript.

import { call } from "../connection.js";
import { button, byteSize, h } from "../dom.js";
import { findTeam, teamNameOf } from "../teams/list.js";
import { kindOf, renderPicture, renderPlayer, whenSeen } from "./media.js";

/** @import { Problem } from "../connection.js" */
/** @import { Child } from "../dom.js" */
/** @import { File, RelayNote } from "../types.js" */
/** @import { Reader } from "../transcript/line.js" */

/** A larger image is only offered for download. This is also the limit for a guest's fetch. */
export const MAX_INLINE = 25_000_000;
/** @type {Set<string>} The photos that were fetched unasked. Each is tried once, or those on a screen could push each other out of the quota for ever. */
const tried = new Set();

/** @type {(element: Element, room: string, key: string) => void} */
function fetchWhenSeen(element, room, key) {
  whenSeen(element, () => {
    if (tried.has(key)) return;
    tried.add(key);
    // After a refusal, as by the quota, the button stays, and tells the reason.
    call("fetch", { room, key }).catch((/** @type {Problem} */ { code }) => {
      const mayWorkLater = ["disconnected", "rate-limit", "not-accepted"].includes(code);
      if (!mayWorkLater) return;
      tried.delete(key);
      fetchWhenSeen(element, room, key);
    });
  });
}

/** @type {(phrase: string) => string} */
const asSentence = (phrase) => `${phrase.charAt(0).toUpperCase()}${phrase.slice(1)}.`;

/** @type {(note: RelayNote) => HTMLElement} */
export function renderRelayNote({ text, needs_sender: needsSender }) {
  return h("div", { class: "relay-note" }, h("small", {}, needsSender && "⚠ ", asSentence(text)));
}

/** @type {(room: string, sender: string, awaited: File["awaited"]) => string} */
function whyWaiting(room, sender, awaited) {
  const isGone = findTeam(teamNameOf(room))?.members.every(({ author }) => author !== sender);
  return isGone
    ? "Its sender is not in the team with you. It arrives only if a colleague has downloaded it."
    : asSentence(awaited ?? "it arrives when somebody who has it is online");
}

/** @type {(file: File, line: {author: string}, reader: Reader) => HTMLElement} */
export function renderFile({ key, name, size, type, status, awaited }, { author }, { room, isGuest }) {
  const href = `file?${new URLSearchParams({ room, key })}`;
  const label = () => h("div", {}, h("bdi", {}, name), " ", h("small", {}, byteSize(size)));
  const card = (/** @type {Child[]} */ ...more) => h("div", { class: "card file" }, label(), ...more);
  const cancel = !isGuest && button("Cancel", () => call("cancel-fetch", { room, key }));
  const kind = kindOf(name, type);
  const isPicture = kind === "image" && size <= MAX_INLINE;
  switch (status.state) {
    case "held": {
      const link = () => h("a", { href, download: true }, "Download");
      if (isPicture) return renderPicture(href, name, () => card(link()));
      if (kind !== "audio" && kind !== "video") return card(link());
      const fallback = () => card(h("small", {}, "This browser cannot play it."), link());
      return renderPlayer({ kind, href, name, size }, h("div", { class: "between" }, label(), link()), fallback);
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
          h("small", {}, status.state === "queued" ? "Waiting for other downloads" : whyWaiting(room, author, awaited)),
          cancel,
        ),
      );
    default: {
      const why =
        status.state === "failed" && status.code !== "cancelled" && h("small", { class: "error" }, status.message);
      const fetch = button("Get file", () => call("fetch", { room, key }));
      const element = card(why, h("div", {}, fetch));
      if (isPicture && status.state === "remote") fetchWhenSeen(element, room, key);
      return element;
    }
  }
}
