// Sharing files: by the picker, by dropping and by pasting.

import { openDialog } from "../dialogs.js";
import { attempt, button, byId, byteSize, h } from "../dom.js";
import { movesOf } from "../panels/alerts.js";

/** @import { Reader } from "../transcript/line.js" */

/** The program refuses more. Checked here, too, because a browser hides an answer that comes before the upload ends. */
const MAX_OF_GUEST = 25_000_000;

/** @type {(file: File, query: Record<string, string>, progress: HTMLProgressElement, signal: AbortSignal) => Promise<void>} */
function upload(file, query, progress, signal) {
  // Unlike `fetch`, this reports the progress of an upload.
  const request = new XMLHttpRequest();
  return new Promise((resolve, reject) => {
    request.upload.onprogress = ({ loaded, total }) => (progress.value = loaded / total);
    request.onabort = () => reject(new Error(`${file.name} was not shared.`));
    request.onerror = () =>
      reject(new Error(`${file.name} was not shared: the connection has ended, or it was refused.`));
    request.onload = () =>
      request.status < 300 ? resolve() : reject(new Error(`${file.name} was not shared: ${request.responseText}`));
    signal.addEventListener("abort", () => request.abort());
    request.open("POST", `file?${new URLSearchParams({ ...query, name: file.name })}`);
    request.send(file);
  });
}

/**
 * Asks before sharing, because a file is easily dropped or pasted by mistake.
 * @type {(reader: Reader, files: File[]) => void}
 */
function offer({ room, kind, isGuest }, files) {
  const large = files.find((file) => isGuest && file.size > MAX_OF_GUEST);
  if (large) throw new Error(`${large.name} is too large: guests can share up to ${byteSize(MAX_OF_GUEST)}.`);
  const caption = h("input", { dir: "auto", autofocus: true });
  // The program does so for a guest in any case.
  const removesPosition = h("input", { type: "checkbox", checked: true, disabled: isGuest });
  const hasPhoto = files.some((file) => file.type === "image/jpeg");
  const [progress, share] = [
    h("progress", { hidden: true, "aria-label": "Upload" }),
    h("button", { class: "primary" }, "Share"),
  ];
  const moves = h("p", { class: "banner", role: "alert", hidden: true });
  /** Returns whether there is something that the user has not seen. */
  const showMoves = async () => {
    const [before, text] = [moves.textContent, kind !== "public" ? await movesOf(room) : ""];
    [moves.textContent, moves.hidden] = [text, !text];
    return text !== "" && text !== before;
  };
  void attempt(showMoves);
  const shareAll = async () => {
    if (await showMoves()) return;
    [share.disabled, progress.hidden] = [true, false];
    const query = { room, caption: caption.value, remove_position: String(removesPosition.checked) };
    try {
      for (let file = files[0]; file; files.shift(), file = files[0]) await upload(file, query, progress, closed);
      close();
    } finally {
      [share.disabled, progress.hidden] = [false, true];
    }
  };
  const form = h(
    "form",
    { class: "stack", submit: (event) => (event.preventDefault(), void attempt(shareAll)) },
    h("ul", {}, ...files.map((file) => h("li", {}, h("bdi", {}, file.name), " ", h("small", {}, byteSize(file.size))))),
    moves,
    h("label", {}, "Caption", caption),
    hasPhoto && h("label", {}, removesPosition, " Remove the GPS position from JPEG photos"),
    progress,
    h(
      "div",
      { class: "buttons" },
      share,
      button("Cancel", () => close()),
    ),
  );
  const { close, closed } = openDialog(`Share in ${room}`, form);
}

/** @type {(reader: () => Reader) => void} */
export function acceptFiles(reader) {
  const [picker, chat] = [/** @type {HTMLInputElement} */ (byId("picker")), byId("chat")];
  /** @type {(event: Event, files: FileList | null | undefined) => void} */
  const take = (event, files) => {
    if (!files?.length) return;
    event.preventDefault();
    void attempt(() => offer(reader(), [...files]));
  };
  byId("attach").addEventListener("click", () => picker.click());
  picker.addEventListener("change", (event) => (take(event, picker.files), (picker.value = "")));
  chat.addEventListener("paste", (event) => take(event, event.clipboardData?.files));
  document.addEventListener("dragover", (event) => {
    if (!event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    chat.classList.add("dropping");
  });
  document.addEventListener("dragleave", () => chat.classList.remove("dropping"));
  document.addEventListener(
    "drop",
    (event) => (chat.classList.remove("dropping"), take(event, event.dataTransfer?.files)),
  );
}
