// The host's view of the guests: letting them in, who they are, and ending it.

import { call } from "../connection.js";
import { openDialog, qrCode, whileOpen } from "../dialogs.js";
import { button, h, toast, update } from "../dom.js";
import { shortKey } from "../words.js";

/** @import { GuestList, HostingStatus, ListedGuest } from "../types.js" */

/** @type {(room: string) => HTMLElement} */
const named = (room) => h("strong", {}, h("bdi", {}, room));

/** @type {(status: HostingStatus, room: string) => string} */
function afterRestart({ at_start: atStart }, room) {
  if (!atStart) return "Guest access ends when DistributedChat stops, and stays off after a restart.";
  const instead = atStart === room ? "again" : "instead";
  return `DistributedChat was started with guest access, so starting it the same way lets guests into ${atStart} ${instead}.`;
}

/** @type {(status: HostingStatus) => string} */
const exposure = ({ is_encrypted: isEncrypted }) =>
  `Guests have to trust you: your computer can read and change what they write, and write in their name.${isEncrypted ? "" : " Their connection is not encrypted, so others on this network can read it."}`;

/** @type {(status: HostingStatus, current: string) => Node[]} */
function offer(status, current) {
  if (!status.choices.length) return [h("p", {}, "Guests can be let only into a public room. Join one first.")];
  const options = status.choices.map(({ room }) => h("option", { value: room, selected: room === current }, room));
  const rooms = h("select", { change: () => explain() }, ...options);
  const facts = h("ul", { class: "facts" });
  const explain = () => {
    const earlier = status.choices[rooms.selectedIndex]?.guests;
    const where = status.is_encrypted ? "who can reach your guest address and" : "on this network";
    const back = earlier === 1 ? "One earlier guest is" : `${earlier} earlier guests are`;
    facts.replaceChildren(
      h(
        "li",
        {},
        "Guests can read all of ",
        named(rooms.value),
        ": every earlier message and file, and who is in it. They see no other room.",
      ),
      h("li", {}, `Anybody ${where} who has the code can join, post and share files.`),
      h(
        "li",
        {},
        earlier
          ? `${back} back in, and the last code works again.`
          : "A code that you have shown for this room before works again.",
      ),
      h("li", {}, exposure(status)),
      h("li", {}, afterRestart(status, rooms.value)),
    );
  };
  explain();
  const begin = button("Let guests in", () => call("begin-hosting", { room: rooms.value }), { class: "primary" });
  return [
    h("p", {}, "Guests join with a browser and a QR code. Guest access is off."),
    h("label", {}, "Public room", rooms),
    facts,
    h("div", { class: "buttons" }, begin),
  ];
}

/** @type {(guest: ListedGuest) => void} */
function askToDelete({ author, name }) {
  const deleteAll = async () => {
    await call("delete-guest-lines", { author });
    showGuests();
    toast("The messages are deleted.");
  };
  const removeAndDeleteAll = async () => {
    // The guest is removed first, or what they post meanwhile would stay.
    await call("remove-guest", { author });
    await deleteAll();
  };
  openDialog(
    "Delete all messages of this guest?",
    h("p", {}, "All messages of ", named(name), " are deleted for everybody. This cannot be undone."),
    h(
      "div",
      { class: "buttons" },
      button("Delete", deleteAll, { class: "primary" }),
      button("Delete and remove the guest", removeAndDeleteAll),
      button("Cancel", () => showGuests(), { autofocus: true }),
    ),
  );
}

/** @type {(guest: ListedGuest) => Node} */
function row(guest) {
  const { author, name, online, ambiguous } = guest;
  const digits = ambiguous && `${shortKey(author)} · `;
  return h(
    "li",
    { class: "between" },
    h("span", {}, h("bdi", {}, name), " ", h("small", {}, digits, online ? "online" : "away")),
    h(
      "div",
      { class: "buttons", role: "group", "aria-label": name },
      button("Delete messages", () => askToDelete(guest)),
      button("Remove", () => call("remove-guest", { author })),
    ),
  );
}

/** @type {(status: HostingStatus, list: GuestList) => Node[]} */
function overview(status, { room, qr, url, guests }) {
  const renewal = "With a new code, the old one stops working; guests who have joined stay.";
  return [
    ...status.notices.map((text) => h("p", { class: "card" }, `Note: ${text}.`)),
    h("p", {}, "Scan this to join ", named(room), ":"),
    qrCode(qr, "QR code for guests"),
    h("pre", {}, url),
    h(
      "div",
      { class: "buttons" },
      button("Make a new code", () => call("renew-code")),
      button("End guest access", () => call("end-hosting")),
    ),
    h("small", {}, [exposure(status), renewal, afterRestart(status, room)].join(" ")),
    h("ul", { class: "stack" }, ...guests.map(row)),
  ];
}

/** @param {string} current The room that is offered first. */
export function showGuests(current = "") {
  const content = h("div", { class: "stack hosting" });
  const { closed } = openDialog("Guests", content);
  void whileOpen(closed, async () => {
    const status = await call("hosting");
    const list = status.room === null ? null : await call("guests");
    // The choice must not jump when the list of rooms changes.
    current = content.querySelector("select")?.value ?? status.room ?? current;
    update(content, [status, list], () => (list ? overview(status, list) : offer(status, current)));
  });
}
