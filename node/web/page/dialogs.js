// The one dialog, and the questions that are asked in it.

import { catchBack, closeOnBack } from "./back.js";
import { tryLater } from "./connection.js";
import { announceCover } from "./cover.js";
import { attempt, button, byId, focusInput, h, sleep, svg } from "./dom.js";
import { capitalized, typedWords } from "./words.js";

/** @import { Child } from "./dom.js" */
/** @import { Question } from "./types.js" */

const REFRESH_MS = 500;

const dialog = /** @type {HTMLDialogElement} */ (byId("dialog"));
let current = new AbortController();
dialog.addEventListener("close", () => {
  if (dialog.open) return;
  current.abort();
  // After a click in the dialog, Chromium gives an input the focus back, but no caret. Keys would then do nothing.
  const focused = document.activeElement;
  if (!(focused instanceof HTMLTextAreaElement || focused instanceof HTMLInputElement)) return;
  focused.blur();
  focused.focus();
});
// An error is about the last attempt. Enter in a form also clicks its button.
dialog.addEventListener(
  "click",
  ({ target }) => {
    const isNewAttempt = target instanceof Element && target.closest("button");
    if (isNewAttempt) for (const error of dialog.querySelectorAll(".messages > .error")) error.remove();
  },
  { capture: true },
);
closeOnBack(() => {
  if (!dialog.open) return false;
  dialog.close();
  return true;
});

/** The browser would choose the button that closes the dialog, so that Enter after a paste would do that. */
function focusFirstInput() {
  if (dialog.querySelector("[autofocus]")) return;
  const inputs = [...dialog.querySelectorAll("input")];
  const first = inputs.find((input) => input.type === "text" && input.offsetParent && !input.closest("details"));
  if (first) focusInput(first);
}

/** @type {(title: string, ...content: Child[]) => {close: () => void, closed: AbortSignal}} */
export function openDialog(title, ...content) {
  announceCover();
  current.abort();
  const own = new AbortController();
  current = own;
  const close = () => {
    if (own === current) dialog.close();
  };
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
  focusFirstInput();
  catchBack();
  return { close, closed: own.signal };
}

/**
 * Keeps a dialog's content up to date while it is open.
 * @type {(closed: AbortSignal, refresh: () => Promise<void>) => Promise<void>}
 */
export async function whileOpen(closed, refresh) {
  await attempt(refresh);
  await sleep(REFRESH_MS);
  while (!closed.aborted) {
    await refresh().catch(tryLater);
    await sleep(REFRESH_MS);
  }
}

/**
 * Asks for a text. Each choice is a button, and Enter takes the first.
 * @type {(title: string, label: string, choices: Record<string, (text: string) => unknown>, ...more: Child[]) => ReturnType<typeof openDialog>}
 */
export function ask(title, label, choices, ...more) {
  const input = h("input", { dir: "auto", required: true, autofocus: true, autocomplete: "off" });
  const buttons = Object.keys(choices).map((name, at) => h("button", { class: at === 0 && "primary" }, name));
  /** @type {(event: Event) => void} */
  const submit = (event) => {
    event.preventDefault();
    const choice = choices[/** @type {SubmitEvent} */ (event).submitter?.textContent ?? ""];
    void attempt(async () => {
      await choice?.(input.value.trim());
      opened.close();
    });
  };
  const form = h(
    "form",
    { class: "stack", submit },
    h("label", {}, label, input),
    h("div", { class: "buttons" }, ...buttons),
  );
  const opened = openDialog(title, form, ...more);
  return opened;
}

/** @type {(title: string, explanation: Child, label: string, action: () => unknown) => AbortSignal} */
export function confirm(title, explanation, label, action) {
  const accept = async () => {
    await action();
    close();
  };
  const yes = button(label, accept, { class: "primary" });
  const { close, closed } = openDialog(
    title,
    h("div", {}, explanation),
    h(
      "div",
      { class: "buttons" },
      yes,
      button("Cancel", () => close()),
    ),
  );
  return closed;
}

/**
 * Asks the program's question, and returns the answer, or null if the user cancels. A user who types on must not answer, so
 * no button has the focus.
 * @type {(question: Omit<Question, "invitees" | "text">, word?: (notice: import("./types.js").Notice) => string) => Promise<string | null>}
 */
export function choose({ title, text_parts, answers, answer_parts }, word = typedWords) {
  return new Promise((resolve) => {
    const explanation = h(
      "div",
      { tabindex: "-1", autofocus: true },
      ...text_parts.map((line) => h("p", { class: "paragraph" }, word(line))),
    );
    const { close, closed } = openDialog(
      capitalized(title),
      explanation,
      button("Cancel", () => close(), { class: "primary" }),
      ...answer_parts.map((label, at) =>
        button(
          word(label),
          () => {
            resolve(answers[at] ?? null);
            close();
          },
          { class: "answer" },
        ),
      ),
    );
    closed.addEventListener("abort", () => resolve(null));
  });
}

/** @type {(rows: boolean[][], label: string) => SVGElement} */
export function qrCode(rows, label) {
  const d = rows.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : ""))).join("");
  // Scanners need an empty margin of four squares.
  const viewBox = `-4 -4 ${rows.length + 8} ${rows.length + 8}`;
  return svg("svg", { class: "qr", viewBox, role: "img", "aria-label": label }, svg("path", { d }));
}
