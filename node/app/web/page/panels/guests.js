// The host's view of the guests.

import { call } from "../connection.js";
import { openDialog, qrCode, whileOpen } from "../dialogs.js";
import { button, h, update } from "../dom.js";

export function showGuests() {
  const content = h("div", { class: "stack" });
  const note =
    "You can read and forge what guests write, and their traffic is not encrypted. A new code keeps out whoever has not joined yet.";
  const { closed } = openDialog(
    "Guests",
    content,
    h("small", {}, note),
    h(
      "div",
      {},
      button("Renew the code", () => call("renew-code")),
    ),
  );
  void whileOpen(closed, async () => {
    const data = await call("guests");
    const rows = data.guests.map(({ author, name, online }) => {
      const who = h(
        "span",
        {},
        h("bdi", {}, name),
        " ",
        h("small", {}, `${author.slice(0, 8)} · ${online ? "online" : "away"}`),
      );
      return h(
        "li",
        { class: "between" },
        who,
        button("Remove", () => call("remove-guest", { author })),
      );
    });
    const invitation = h("p", {}, "Scan this to join ", h("bdi", {}, data.room), ":");
    update(content, data, () => [
      invitation,
      qrCode(data.qr, "QR code for guests"),
      h("pre", {}, data.url),
      h("ul", { class: "stack" }, ...rows),
    ]);
  });
}
