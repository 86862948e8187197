// The webhooks: URLs through which tools post to a room.

import { call } from "../connection.js";
import { confirm, openDialog } from "../dialogs.js";
import { attempt, button, h, toast } from "../dom.js";
import { form, options, textInput } from "../teams/fields.js";
import { roomLabel } from "../words.js";

/** @import { Hook, Room } from "../types.js" */

const ABOUT =
  "Give a webhook’s URL to a tool that posts to Slack or Mattermost. Whoever has the URL can post to its room, and read nothing. " +
  "It works while DistributedChat is running.";
const REACH =
  "A URL with 127.0.0.1 works only on the computer that runs DistributedChat. For tools on other computers, see “distchat hook listen --help” in a terminal.";

/** @type {(hook: Hook, reopen: () => Promise<void>) => HTMLElement} */
function card({ room, name, url, problem }, reopen) {
  const title = `${name} in ${roomLabel(room)}`;
  const copy = async () => {
    await navigator.clipboard.writeText(url);
    toast("Copied.");
  };
  const remove = () =>
    confirm(`Remove ${title}?`, "Its URL stops working for good. Its messages stay.", "Remove", async () => {
      await call("hook-remove", { room, name });
      await reopen();
    });
  return h(
    "div",
    { class: "card stack" },
    h("label", {}, h("bdi", {}, title), textInput({ readonly: true, value: url })),
    problem && h("p", { class: "error" }, problem),
    h(
      "div",
      { class: "buttons" },
      button("Copy", copy, { "aria-label": `Copy the URL of ${title}` }),
      button("Remove", remove, { "aria-label": `Remove ${title}` }),
    ),
  );
}

/** @type {(rooms: Room[], current: string) => Promise<void>} */
export async function showHooks(rooms, current) {
  const list = h("div", { class: "stack" });
  const name = textInput({ required: true });
  const room = h(
    "select",
    { required: true },
    ...options(rooms.map(({ name, kind }) => [name, kind === "public" ? `${name} (public)` : roomLabel(name)])),
  );
  room.value = current;
  const refresh = async () =>
    list.replaceChildren(...(await call("hooks")).map((hook) => card(hook, () => showHooks(rooms, current))));
  const add = async () => {
    await call("hook-add", { room: room.value, name: name.value });
    name.value = "";
    await refresh();
  };
  const fields = [h("label", {}, "Room", room), h("label", {}, "Name beside its messages", name)];
  openDialog("Webhooks", h("p", {}, ABOUT), list, form("Add a webhook", add, ...fields), h("small", {}, REACH));
  await attempt(refresh);
}
