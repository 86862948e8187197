// The user's devices, and linking another one. The code is shown only on request, and only while it works.

import { call } from "../connection.js";
import { confirm, openDialog, whileOpen } from "../dialogs.js";
import { button, h, update } from "../dom.js";

/** @import { DeviceRow, Devices, LinkCode } from "../types.js" */
/** @import { Command } from "../buttons.js" */

/** @type {(device: DeviceRow, command: Command) => HTMLElement} */
function row({ text, id, clone }, command) {
  const [warning = ""] = clone ?? [];
  const accept = async () => {
    if (id) await command({ do: "accept_copy", device: id });
  };
  const review = () => confirm("A copy of your profile", warning, "It is mine", accept);
  return h("li", {}, h("bdi", {}, text), " ", clone && button("Review", review));
}

/** @type {(command: Command) => Promise<void>} */
export async function showDevices(command) {
  const list = h("ul", {});
  const link = h("div", { class: "stack", role: "status" });
  /** @type {LinkCode | null} */
  let offered = null;
  /** @type {(decision: {allow: boolean}) => Promise<void>} */
  const answer = async (decision) => {
    await call("answer-link", decision);
    return refresh();
  };
  /** @type {(devices: Devices) => Node[]} */
  const linking = ({ is_open, asking }) => {
    if (asking !== null) {
      const refuse = button("Refuse", () => answer({ allow: false }), { class: "primary" });
      const allow = button("Link this device", () => answer({ allow: true }));
      return [h("p", {}, h("bdi", {}, asking)), h("div", { class: "buttons" }, refuse, allow)];
    }
    if (is_open && offered) return [h("pre", {}, offered.code), h("p", {}, offered.how)];
    return [
      button("Link another device", async () => {
        offered = await call("link-code");
        return refresh();
      }),
    ];
  };
  /** @type {() => Promise<void>} */
  const refresh = async () => {
    const devices = await call("device-list");
    update(list, devices.rows, () => devices.rows.map((device) => row(device, command)));
    update(link, [devices.is_open, devices.asking, offered], () => linking(devices));
  };
  const lost = h(
    "small",
    {},
    "Whoever has one of these devices can read and write as you. If one is lost, replace your key: stop DistributedChat, and run “distchat retire” in a terminal.",
  );
  const withCode = h(
    "section",
    {},
    h("h3", {}, "Is this the new computer?"),
    h(
      "p",
      {},
      "Get a code on the computer that you already use. Then run “distchat link CODE” in a terminal here, answer its questions, and open DistributedChat again.",
    ),
  );
  await whileOpen(openDialog("Devices", list, link, lost, withCode).closed, refresh);
}
