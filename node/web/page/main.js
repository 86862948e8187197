// Logs in, connects, and wires up the controls around the chat.
//
// In all modules, "the program" is the server, and "the owner" is the user who is no guest. A message's key is hex, so keys
// compare as strings, and "" comes before all of them. The room "" means that no room is shown.

import { Chat } from "./chat.js";
import { acceptDocuments } from "./composer/paste.js";
import { stayConnected, tryLater } from "./connection.js";
import { byId, messageOf } from "./dom.js";
import { acceptFiles } from "./files/uploads.js";
import { logIn, showRefusal } from "./login.js";
import { prepareNotifications } from "./attention/notify.js";
import { wireControls } from "./controls.js";
import { followLinks } from "./links.js";
import { makeDrawer } from "./panels/drawers.js";
import { showOnline } from "./panels/header.js";
import { resumeLink } from "./panels/link.js";
import { setStorageKey } from "./seal.js";
import { applyTheme } from "./theme.js";

/** @import { State } from "./types.js" */

/** @type {(state: State) => Chat} */
function begin(state) {
  document.body.classList.toggle("is-guest", state.guest);
  byId("app").hidden = false;
  byId("guest-note").hidden = !state.guest;
  byId("unencrypted").hidden = location.protocol === "https:";
  setStorageKey(state.storage_key);
  const chat = new Chat(state);

  if (state.guest) byId("words").setAttribute("aria-label", "Search this room");
  wireControls(chat);
  followLinks(chat);
  prepareNotifications();
  ["sidebar", "members"].forEach(makeDrawer);
  acceptDocuments();
  acceptFiles(() => chat.reader());

  return chat;
}

async function main() {
  // `retry.js` is about to reload. A link signs in only once, so it is kept for then.
  if (document.documentElement.dataset.incomplete) return;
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
    (status) => {
      const isUp = status === "up";
      byId("offline").hidden = isUp;
      byId("connecting").hidden = isUp || chat !== undefined;
      document.body.classList.toggle("is-offline", !isUp);
      if (isUp) {
        // The page acts as if it had got the pushes that it may have missed.
        chat?.receive(wasUp ? { push: "reload", room: null } : { push: "inbox" });
        if (chat && !chat.state.guest) void resumeLink(chat).catch(tryLater);
        wasUp = true;
      } else {
        showOnline(null);
      }
    },
  );
  showRefusal(refusal);
}

main().catch((error) =>
  showRefusal(
    `DistributedChat cannot be reached (${messageOf(error)}). Check that it is running, and reload this page.`,
  ),
);
