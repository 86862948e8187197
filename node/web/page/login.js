// Turns the token or code in the URL into a cookie.

import { tryFetch } from "./connection.js";
import { byId, h, messageOf, sleep } from "./dom.js";
import { capitalized } from "./words.js";

/** @import { Child } from "./dom.js" */

const RETRY_MS = 1000;
const ADVICE = "To sign in, click the DistributedChat icon. Guests scan the host's QR code. Cookies must be allowed.";

/** @type {(title: Child[], ...children: Child[]) => void} */
function show(title, ...children) {
  /** @type {HTMLDialogElement} */ (byId("dialog")).close();
  byId("app").hidden = true;
  byId("connecting").hidden = true;
  byId("login").hidden = false;
  byId("login").replaceChildren(h("div", { class: "stack" }, h("h1", {}, ...title), ...children));
}

/** @type {(why: string) => void} */
export function showRefusal(why) {
  show(["DistributedChat"], h("p", { role: "alert" }, capitalized(why)));
  if (location.protocol === "https:" || matchMedia("(display-mode: standalone)").matches)
    void import("./install/sign-in.js").then(({ signInForm }) => byId("login").append(signInForm()));
}

/**
 * Repeats a request until the program answers it. A proxy answers with 502 meanwhile.
 * @type {(url: string, method?: string) => Promise<Response>}
 */
async function fetchPatiently(url, method) {
  while (true) {
    const response = await tryFetch(url, method);
    const isAnswered = response !== null && response.status < 500;
    byId("connecting").hidden = isAnswered;
    if (isAnswered) return response;
    await sleep(RETRY_MS);
  }
}

/** @type {(code: string, place: {room: string, host: string | null}) => Promise<void>} */
function join(code, { room, host }) {
  return new Promise((resolve) => {
    const name = h("input", { id: "name", required: true, maxlength: 24, dir: "auto", autocomplete: "nickname" });
    const error = h("p", { class: "error", role: "alert" });
    const send = h("button", { class: "primary" }, "Join");
    /** @type {(event: Event) => Promise<void>} */
    const submit = async (event) => {
      event.preventDefault();
      send.disabled = true;
      try {
        const response = await fetch(`join?${new URLSearchParams({ code, name: name.value })}`, { method: "POST" });
        if (response.ok) resolve();
        else error.textContent = await response.text();
      } catch (failure) {
        error.textContent = `The host cannot be reached: ${messageOf(failure)}`;
      }
      send.disabled = false;
    };
    const warning =
      "You join through the host's computer. The host can read and change what you write, and write in your name." +
      (location.protocol === "https:"
        ? ""
        : " The connection is not encrypted, so others on this network can read it.");
    show(
      ["Join ", h("bdi", {}, room)],
      host !== null && h("p", {}, h("bdi", {}, host), " invites you to this chat as a guest."),
      h("form", { class: "stack", submit }, h("label", {}, "Your name", name), error, send),
      h("small", {}, warning),
    );
    name.focus();
  });
}

/**
 * Returns whether this browser is logged in. If not, the page says why.
 * @returns {Promise<boolean>}
 */
export async function logIn() {
  const given = new URLSearchParams(location.search);
  const token = given.get("token");
  const code = given.get("code");
  const login = token ? await fetchPatiently(`login?${new URLSearchParams({ token })}`, "POST") : null;
  let session = await fetchPatiently("session");
  if (session.status === 401 && code) {
    const place = await fetchPatiently(`join?${new URLSearchParams({ code })}`);
    if (!place.ok) {
      showRefusal(place.status === 404 ? ADVICE : await place.text());
      return false;
    }
    await join(code, await place.json());
    session = await fetchPatiently("session");
  }
  if (!session.ok) {
    const notIn = location.protocol === "https:" ? "This device is not signed in." : ADVICE;
    const advice = given.has("signed-out") ? "You have signed out. To join again, scan the host's code." : notIn;
    if (login?.status === 401) showRefusal(await login.text());
    else if (session.status === 401) showRefusal(advice);
    else showRefusal(await session.text());
    return false;
  }
  // The secret must not end up in a bookmark or a screenshot.
  history.replaceState(null, "", `/${location.hash}`);
  byId("login").hidden = true;
  return true;
}
