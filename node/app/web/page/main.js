// Logs in, connects, and wires up the controls around the chat.

import { Chat } from "./chat.js";
import { stayConnected } from "./connection.js";
import { Remembered, attempt, byId, messageOf } from "./dom.js";
import { acceptFiles } from "./files/uploads.js";
import { logIn, showRefusal } from "./login.js";
import { offerNotifications } from "./notify.js";
import { makeDrawer } from "./panels/drawers.js";
import { applyTheme, switchTheme } from "./theme.js";
import { cacheLazyModules } from "./update.js";

/** @import { State } from "./types.js" */

/** @type {(id: string, action: () => unknown) => void} */
const onClick = (id, action) => byId(id).addEventListener("click", () => void attempt(action));

/** @type {(state: State) => Chat} */
function begin(state) {
  document.body.classList.toggle("is-guest", state.guest);
  [byId("app").hidden, byId("guest-note").hidden] = [false, !state.guest];
  byId("unencrypted").hidden = location.protocol === "https:";
  const chat = new Chat(state);
  const account = () => import("./panels/account.js");
  onClick("add-room", async () => (await import("./panels/join.js")).showJoin(chat.room, chat.command, chat.joinTeam));
  onClick("add-team", async () => (await import("./teams/start.js")).showStart(chat));
  onClick("rename", async () => (await account()).rename(chat.reader(), chat.command));
  onClick("sign-out", async () => (await account()).signOut(state.me));
  byId("sign-out").hidden = !state.guest;
  if (state.guest) byId("words").setAttribute("aria-label", "Search this room");
  if (chat.room && chat.reader().nick === null && !new Remembered(state.me).get("greeted"))
    void attempt(async () => (await account()).greet(state.me, chat.command));
  onClick("show-network", async () => (await import("./panels/network.js")).showNetwork(chat.room));
  onClick("show-guests", async () => (await import("./panels/guests.js")).showGuests(chat.room));
  onClick("show-phone", async () => (await import("./panels/phone.js")).showPhone());
  onClick("show-devices", async () => (await import("./panels/devices.js")).showDevices(chat.command));
  onClick("theme", switchTheme);
  offerNotifications();
  byId("search").addEventListener("submit", (event) => {
    event.preventDefault();
    void attempt(async () =>
      (await import("./panels/search.js")).search(
        /** @type {HTMLInputElement} */ (byId("words")).value,
        (room, key) => chat.jump(room, key),
        chat.room,
        Boolean(state.guest),
      ),
    );
  });
  ["sidebar", "members"].forEach(makeDrawer);
  acceptFiles(() => chat.reader());
  if (matchMedia("(pointer: fine)").matches) byId("text").focus();
  return chat;
}

async function main() {
  applyTheme();
  if (!(await logIn())) return;
  /** @type {Chat | undefined} */
  let chat;
  let wasUp = false;
  const refusal = await stayConnected(
    (push) => {
      if (push.push === "state") chat ??= begin(push);
      chat?.receive(push);
    },
    (isUp) => {
      byId("offline").hidden = isUp;
      if (isUp) chat?.receive(wasUp ? { push: "reload", room: null } : { push: "inbox" });
      if (isUp) void cacheLazyModules();
      wasUp ||= isUp;
    },
  );
  showRefusal(refusal);
}

main().catch((error) =>
  showRefusal(`The program cannot be reached (${messageOf(error)}). Reload the page to try again.`),
);
