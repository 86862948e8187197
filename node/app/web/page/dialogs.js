// The one dialog, and what is shown in it.

import { call, tryLater } from "./connection.js";
import { attempt, button, byId, h, sleep, svg, update, timeFormat } from "./dom.js";
import { coloured, nameOf } from "./line.js";

/** @import { Child } from "./dom.js" */
/** @import { Hit, Question } from "./types.js" */

const when = timeFormat({ dateStyle: "medium", timeStyle: "short" });
const EMOJI = ["👍", "👎", "❤️", "😂", "🎉", "🙏", "👀", "🤔", "😮", "😢", "✅", "🔥"];

const dialog = /** @type {HTMLDialogElement} */ (byId("dialog"));
let current = new AbortController();
dialog.addEventListener("close", () => dialog.open || current.abort());

/** @type {(title: string, ...content: Child[]) => {close: () => void, closed: AbortSignal}} */
export function openDialog(title, ...content) {
  current.abort();
  const own = (current = new AbortController());
  const close = () => void (own === current && dialog.close());
  const heading = h(
    "header",
    {},
    h("h2", { id: "dialog-title" }, title),
    button("×", close, { class: "icon", "aria-label": "Close" }),
  );
  dialog.replaceChildren(
    heading,
    h("div", { class: "stack" }, ...content, h("div", { class: "messages", role: "status" })),
  );
  dialog.close();
  dialog.showModal();
  return { close, closed: own.signal };
}

/**
 * Keeps a dialog's content up to date while it is open.
 * @type {(closed: AbortSignal, refresh: () => Promise<void>) => Promise<void>}
 */
export async function whileOpen(closed, refresh) {
  await attempt(refresh);
  for (await sleep(500); !closed.aborted; await sleep(500)) await refresh().catch(tryLater);
}

/**
 * Asks for a text. Each choice is a button, and Enter takes the first.
 * @type {(title: string, label: string, choices: Record<string, (text: string) => unknown>, ...more: Child[]) => void}
 */
export function ask(title, label, choices, ...more) {
  const input = h("input", { dir: "auto", required: true, autofocus: true, autocomplete: "off" });
  const buttons = Object.keys(choices).map((name, at) => h("button", { class: at === 0 && "primary" }, name));
  /** @type {(event: Event) => void} */
  const submit = (event) => {
    event.preventDefault();
    const choice = choices[/** @type {SubmitEvent} */ (event).submitter?.textContent ?? ""];
    void attempt(async () => (await choice?.(input.value.trim()), close()));
  };
  const form = h(
    "form",
    { class: "stack", submit },
    h("label", {}, label, input),
    h("div", { class: "buttons" }, ...buttons),
  );
  const { close } = openDialog(title, form, ...more);
}

/** @type {(title: string, explanation: Child, label: string, action: () => unknown) => void} */
export function confirm(title, explanation, label, action) {
  const yes = button(label, async () => (await action(), close()), { class: "primary" });
  const { close } = openDialog(
    title,
    h("div", {}, explanation),
    h(
      "div",
      { class: "buttons" },
      yes,
      button("Cancel", () => close()),
    ),
  );
}

/**
 * Asks the program's question, and returns the answer, or null if the user cancels. A user who types on must not answer, so
 * no button has the focus.
 * @type {(question: Question) => Promise<string | null>}
 */
export function choose({ title, text, answers }) {
  return new Promise((resolve) => {
    const explanation = h("div", { tabindex: "-1", autofocus: true }, ...text.map((line) => h("p", {}, line)));
    const { close, closed } = openDialog(
      title.replace(/^./, (first) => first.toUpperCase()),
      explanation,
      button("Cancel", () => close(), { class: "primary" }),
      ...answers.map((answer) => button(answer, () => (resolve(answer), close()))),
    );
    closed.addEventListener("abort", () => resolve(null));
  });
}

/** @param {(emoji: string) => void} picked */
export function pickEmoji(picked) {
  const usual = EMOJI.map((emoji) => button(emoji, () => (dialog.close(), picked(emoji)), { class: "icon" }));
  ask("React", "An emoji, or its :name:", { React: picked }, h("div", { class: "buttons" }, ...usual));
}

/** @type {(words: string, jump: (room: string, key: string) => unknown) => Promise<void>} */
export async function search(words, jump) {
  const { hits, indexing } = await call("search", { words });
  const note = indexing ? "Older messages are still being indexed." : hits.length === 0 && "Nothing was found.";
  showHits(`Search: ${words}`, hits, jump, note && h("p", {}, note));
}

/** @type {(title: string, hits: Hit[], jump: (room: string, key: string) => unknown, note?: Child) => void} */
export function showHits(title, hits, jump, note) {
  const rows = hits.map(({ room, line }) => {
    const head = h(
      "span",
      { class: "head" },
      ...nameOf(line),
      h("small", {}, h("bdi", {}, room), ` · ${when(line.time)}`),
    );
    const hit = h("span", {}, head, h("bdi", {}, line.text.slice(0, 300)));
    return coloured(
      button(hit, () => (close(), jump(room, line.key)), { class: "hit" }),
      line.author,
    );
  });
  const { close } = openDialog(title, note, h("div", {}, ...rows));
}

/** @type {(rows: boolean[][]) => SVGElement} */
function qrCode(rows) {
  const d = rows.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : ""))).join("");
  const viewBox = `-4 -4 ${rows.length + 8} ${rows.length + 8}`;
  return svg("svg", { class: "qr", viewBox, role: "img", "aria-label": "QR code for guests" }, svg("path", { d }));
}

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
      qrCode(data.qr),
      h("pre", {}, data.url),
      h("ul", { class: "stack" }, ...rows),
    ]);
  });
}
