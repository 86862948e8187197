// The user's devices, and linking another one. The code is shown only on request, and only while it works.

import { call } from "../connection.js";
import { confirm, openDialog, whileOpen } from "../dialogs.js";
import { button, h, toast, update } from "../dom.js";
import { keepResult } from "../teams/banners.js";
import { showLink } from "./link.js";

/** @import { DeviceRow, Devices, LinkCode } from "../types.js" */
/** @import { Chat } from "../chat.js" */
/** @import { Command } from "../buttons.js" */

/** @type {(device: DeviceRow, command: Command) => HTMLElement} */
function row({ text, id, clone }, command) {
  const warning = clone ?? "";
  const accept = async () => {
    if (id) await command({ do: "accept_copy", device: id });
  };
  const review = () => confirm("A copy of your profile", warning, "It is mine", accept);
  return h("li", {}, h("bdi", {}, text), " ", clone && button("Review", review));
}

/** @type {(code: string) => Node[]} */
function shownCode(code) {
  const how =
    "On the new computer, open Settings › Devices, choose “Enter a code”, and type this one. It works once, for ten minutes: show it to nobody.";
  return [h("pre", {}, code), h("p", {}, how)];
}

/** @param {Chat} chat */
export async function showDevices(chat) {
  const canBeLinked = (await call("link-progress")) !== null;
  const list = h("ul", {});
  const link = h("div", { class: "stack", role: "status" });
  /** @type {LinkCode | null} */
  let offered = null;
  let isCopying = false;
  const offer = async () => {
    offered = await call("link-code");
    await refresh();
  };
  const refuse = async () => {
    await call("answer-link", { allow: false });
    await refresh();
  };
  const allow = async () => {
    if (isCopying) return;
    isCopying = true;
    const omitsLeft = await call("link-allow").finally(() => (isCopying = false));
    if (omitsLeft) keepResult("You have too many public rooms, so those that you have left were not copied.");
    toast("Go on at the new computer.");
  };
  /** @type {(devices: Devices) => Node[]} */
  const linking = ({ is_open, asking }) => {
    if (isCopying) return [h("p", {}, "The new computer is copying your messages… Keep both computers on.")];
    if (asking !== null) {
      const answers = [button("Refuse", refuse, { class: "primary" }), button("Link this device", allow)];
      return [h("p", {}, h("bdi", {}, asking)), h("div", { class: "buttons" }, ...answers)];
    }
    if (is_open && offered) return shownCode(offered.code);
    const giveCode = button("Link another device", offer);
    const enterCode = button("Enter a code", () => showLink(chat));
    const choices = [h("p", { class: "between" }, "Bring your messages to a new computer", giveCode)];
    if (canBeLinked) choices.push(h("p", { class: "between" }, "Is this the new computer?", enterCode));
    return choices;
  };
  /** @type {() => Promise<void>} */
  const refresh = async () => {
    const devices = await call("device-list");
    update(list, devices.rows, () => devices.rows.map((device) => row(device, chat.command)));
    update(link, [devices.is_open, devices.asking, offered, isCopying], () => linking(devices));
  };
  const lost = h(
    "details",
    {},
    h("summary", {}, "If a computer is lost or stolen"),
    h(
      "small",
      {},
      "Whoever has it can read and write as you. Replace your key: quit DistributedChat, and run “distchat retire” in a terminal.",
    ),
  );
  await whileOpen(openDialog("Devices", list, link, lost).closed, refresh);
}
