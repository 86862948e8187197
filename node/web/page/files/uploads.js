// Where files come from: the picker, a drop, a paste and the microphone.

import { composerAt } from "../composer/composer.js";
import { attempt, button, byId, errorToast, svg } from "../dom.js";
import { whyReadOnly } from "../teams/list.js";

/** @import { Reader } from "../transcript/line.js" */

/**
 * Returns the files that a paste means. Office programs add a picture of the copied text, and then the text is meant. File
 * managers and browsers add a text that only names the copied files.
 * @type {(clipboard: DataTransfer) => File[]}
 */
function pastedFiles(clipboard) {
  const files = [...clipboard.files];
  const html = clipboard.getData("text/html");
  // GNOME's file manager puts a heading before the names.
  const text = clipboard.getData("text/plain").replace(/^(x-special\/\S+\s+)?(copy|cut)\s+(?=file:)/, "");
  const isDocument = /<table\b/i.test(html) || (html !== "" && !/<img\b/i.test(html));
  /** @type {(line: string) => boolean} */
  const namesFile = (line) =>
    /^((https?|blob|data):\S+|file:.+)$/i.test(line) ||
    files.some(({ name }) =>
      [name, name.replace(/\.\w+$/, "")].some(
        (spelling) => spelling.normalize() === line.normalize().split(/[/\\]/).at(-1),
      ),
    );
  const lines = text
    .split(/[\r\n]/)
    .map((line) => line.trim())
    .filter(Boolean);
  if (lines.length === 0) return files;
  const meansFiles = !isDocument && lines.every(namesFile);
  return meansFiles ? files : [];
}

/**
 * Leaves out the folders, and says so. A browser lists them as files, which it then cannot read.
 * @type {(files: File[], transfer: DataTransfer) => File[]}
 */
function withoutFolders(files, transfer) {
  const entries = [...transfer.items].map((item) => item.webkitGetAsEntry());
  const names = entries.flatMap((entry) => (entry?.isDirectory ? entry.name : []));
  const folders = files.filter((file) => names.includes(file.name));
  for (const { name } of folders) errorToast(`${name} is a folder. Share the files in it, or a ZIP file of it.`);
  return files.filter((file) => !folders.includes(file));
}

/** @type {(reader: () => Reader) => Reader} */
function requireWritableRoom(reader) {
  if (!reader().room) throw new Error("Open a room first.");
  const why = whyReadOnly(reader().room);
  if (why) throw new Error(why);
  return reader();
}

/** @type {(reader: () => Reader) => void} */
function offerRecording(reader) {
  // A browser has no microphone for a page on plain HTTP, except on loopback.
  if (!navigator.mediaDevices || !window.MediaRecorder) return;
  const d = "M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM5.5 11a6.5 6.5 0 0 0 13 0M12 17.5V21";
  const icon = svg("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, svg("path", { d }));
  const record = async () => {
    requireWritableRoom(reader);
    return (await import("./recorder.js")).record(reader);
  };
  byId("text").after(button(icon, record, { id: "record", class: "icon", "aria-label": "Record a voice note" }));
}

/** @type {(reader: () => Reader) => void} */
export function acceptFiles(reader) {
  const picker = /** @type {HTMLInputElement} */ (byId("picker"));
  const chat = byId("chat");
  /** @type {EventTarget | null} The button that has opened the picker. */
  let pickerOpener = null;
  /** @type {(files: File[], place: EventTarget | null) => void} */
  const take = (files, place) => {
    if (files.length === 0) return;
    const accompaniment = composerAt(place)?.accompaniment();
    void attempt(async () => {
      const target = requireWritableRoom(reader);
      (await import("./preview.js")).offer(target, files, accompaniment);
    });
  };
  /** @type {(event: Event, files: File[], transfer: DataTransfer) => void} */
  const takeTransferred = (event, files, transfer) => {
    if (files.length === 0) return;
    event.preventDefault();
    take(withoutFolders(files, transfer), event.target);
  };
  document.addEventListener("click", ({ target }) => {
    if (!(target instanceof Element) || !target.matches(".attach")) return;
    pickerOpener = target;
    picker.click();
  });
  picker.addEventListener("change", () => {
    take([...(picker.files ?? [])], pickerOpener);
    picker.value = "";
  });
  document.addEventListener("paste", (event) => {
    const dialog = document.querySelector("dialog[open]");
    const isInOtherDialog = dialog && !dialog.querySelector(".previews");
    const { clipboardData } = event;
    if (clipboardData && !isInOtherDialog) takeTransferred(event, pastedFiles(clipboardData), clipboardData);
  });
  document.addEventListener("dragover", (event) => {
    if (!event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    chat.classList.add("dropping");
  });
  document.addEventListener("dragleave", () => chat.classList.remove("dropping"));
  document.addEventListener("drop", (event) => {
    chat.classList.remove("dropping");
    const { dataTransfer } = event;
    if (dataTransfer) takeTransferred(event, [...dataTransfer.files], dataTransfer);
  });
  offerRecording(reader);
}
