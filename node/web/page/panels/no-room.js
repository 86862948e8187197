// What stands in place of the transcript while the user is in no room.

import { button, byId, h } from "../dom.js";
import { isGroup, privateRooms, roomLabel } from "../words.js";

/**
 * `left` is the room that was shown until now, if any.
 * @type {(chat: import("../chat.js").Chat, left: string) => void}
 */
export function showNoRoom(chat, left) {
  // Only a member can bring the user back into a team's private room.
  const canReturn = left !== "" && (!privateRooms.has(left) || isGroup(left));
  const back = h("span", {}, "Back to ", h("bdi", {}, roomLabel(left)));
  const ways = h(
    "div",
    { id: "no-room", class: "stack owner" },
    button("Find or start a room", () => byId("add-room").click(), { class: "primary" }),
    button("Join or start a team", () => byId("add-team").click()),
    canReturn && button(back, () => chat.command({ do: "join", room: left })),
  );
  byId("log").dataset.start = "No room is open.";
  byId("log").replaceChildren(ways);
}

export function hideNoRoom() {
  document.getElementById("no-room")?.remove();
}
