// Signs in the owner's phone. The code is shown only on request, and only while it works.

import { call } from "../connection.js";
import { confirm, openDialog, qrCode, whileOpen } from "../dialogs.js";
import { button, h, toast, update } from "../dom.js";
import { showGuests } from "./guests.js";

/** @import { PhoneCode } from "../types.js" */

/** @type {(room: string) => Node[]} */
const setUp = (room) => [
  h(
    "p",
    {},
    "To sign in on your phone, this page needs a secure address. Whoever looks after your network can set one up.",
  ),
  h(
    "details",
    {},
    h("summary", {}, "What they need to know"),
    h(
      "p",
      {},
      `Run a TLS proxy on this computer, with a certificate that the phone trusts. It must forward to http://${location.host}, pass on WebSockets, and send its own name as Host. Then start DistributedChat with that name:`,
    ),
    h("pre", {}, "distchat service install --public-url https://NAME"),
  ),
  h(
    "p",
    { class: "between" },
    "Until then, a phone can join one public room as a guest.",
    button("Guests", () => showGuests(room)),
  ),
];

/** @type {(code: PhoneCode) => Node[]} */
const shown = ({ code, qr, minutes }) => [
  qrCode(qr, "QR code that signs in as you"),
  h(
    "div",
    { class: "buttons centred" },
    h("strong", { class: "phone-code" }, code),
    button("Copy", async () => {
      await navigator.clipboard.writeText(code);
      toast("The code is copied.");
    }),
  ),
  h(
    "p",
    { class: "centred" },
    `Scan it, or type it where the page asks for a code. It works once, for ${minutes} minutes.`,
  ),
];

function askToSignOut() {
  const explanation = "Every device that has signed in with a code needs a new one. This computer stays signed in.";
  confirm("Sign out all phones?", explanation, "Sign out", () => call("sign-out-phones"));
}

/** @param {string} room */
export function showPhone(room) {
  const content = h("div", { class: "stack" });
  const { closed } = openDialog("Your phone", content);
  /** @type {PhoneCode | null} */
  let code = null;
  const refresh = async () => {
    const asked = code;
    const { url, is_valid: isValid } = await call("phone", { code: asked?.code ?? null });
    if (asked !== code) return;
    update(content, [url, isValid, code?.code], () => {
      if (!url) return setUp(room);
      const renew = button(code ? "Show a new code" : "Show a code", makeCode, { class: !isValid && "primary" });
      const warning = "Whoever uses the code first is signed in as you, so show it to nobody else.";
      return [
        h("p", {}, "Your phone reaches this chat at ", h("strong", {}, url), ". ", warning),
        ...(code && isValid ? shown(code) : []),
        ...(code && !isValid
          ? [h("p", { class: "card", role: "status" }, "That code has been used, or has expired.")]
          : []),
        h("div", { class: "buttons" }, renew, button("Sign out all phones", askToSignOut)),
        h(
          "small",
          {},
          "To install the page, choose “Add to Home Screen” in the phone's browser. It may ask for another code.",
        ),
      ];
    });
  };
  const makeCode = async () => {
    code = await call("phone-code");
    await refresh();
  };
  void whileOpen(closed, refresh);
}
