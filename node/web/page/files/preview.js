// The preview before sharing, because a file is easily dropped or pasted by mistake.

import { isComposing } from "../composer/composer.js";
import { call } from "../connection.js";
import { openDialog } from "../dialogs.js";
import { attempt, button, byteSize, errorToast, h } from "../dom.js";
import { exactWords } from "../notices.js";
import { isGroup, roomLabel } from "../words.js";
import { extensionOf, kindOf } from "./media.js";
import { UncheckedPosition, audienceWarning, destination, upload } from "./send.js";

/** @import { Accompaniment } from "../composer/composer.js" */
/** @import { Reader } from "../transcript/line.js" */

/** The program refuses more. Checked here, too, because a browser hides an answer that comes before the upload ends. */
const MAX_OF_GUEST = 25_000_000;

/** @type {Preview | undefined} */
let current;

/** @type {(file: File, closed: AbortSignal) => HTMLElement} */
function renderThumbnail(file, closed) {
  const extension = h("span", {}, extensionOf(file.name));
  const thumbnail = h("div", { class: "thumbnail", "aria-hidden": "true" }, extension);
  const kind = kindOf(file.name, file.type);
  if (kind !== "image" && kind !== "video") return thumbnail;
  const src = URL.createObjectURL(file);
  const error = () => thumbnail.replaceChildren(extension);
  closed.addEventListener("abort", () => URL.revokeObjectURL(src));
  thumbnail.replaceChildren(
    kind === "image"
      ? h("img", { loading: "lazy", src, alt: "", error })
      : h("video", { preload: "metadata", src, tabindex: -1, error }),
  );
  return thumbnail;
}

/** @type {(a: File, b: File) => boolean} */
const isSame = (a, b) => a.name === b.name && a.size === b.size && a.lastModified === b.lastModified;

/**
 * Browsers do not know the types of all cameras' files.
 * @type {(file: File) => boolean}
 */
const isFromCamera = ({ name, type }) =>
  /^(image|video)\//.test(type) || /\.(hei[cf]|jxl|dng|cr[23]|nef|arw|raf|orf|rw2|mov|mkv|avi|m2?ts)$/i.test(name);

class Preview {
  /** @type {Map<File, HTMLElement>} What has yet to be shared. */
  #files = new Map();
  #list = h("ul", { class: "previews" });
  #caption = h("textarea", { dir: "auto", rows: 2, autofocus: true });
  #removesPosition = h("input", { type: "checkbox", checked: true });
  #position = h("label", {}, this.#removesPosition, " Remove the GPS position from photos and videos");
  #question = h("div", { class: "stack", hidden: true });
  /** @type {WeakSet<File>} The files that the user shares even with their GPS position. */
  #agreed = new WeakSet();
  /** The caption that the user shares although they were warned of it. */
  #agreedCaption = "";
  /** @type {string[]} */
  #shared = [];
  #progress = h("progress", { hidden: true, "aria-label": "Upload" });
  #isSharing = false;
  #reader;
  #accompaniment;
  #warning;
  #dialog;

  /**
   * @param {Reader} reader
   * @param {Accompaniment} accompaniment
   */
  constructor(reader, accompaniment) {
    this.#reader = reader;
    const staysInRoom = reader.isGuest && !!accompaniment.to;
    this.#accompaniment = staysInRoom ? { ...accompaniment, to: undefined, isInThread: false } : accompaniment;
    this.#caption.value = accompaniment.caption ?? "";
    this.#caption.addEventListener("keydown", (event) => {
      if (event.key === "Enter" && !event.shiftKey && !isComposing(event)) submit(event);
    });
    this.#warning = audienceWarning(reader);
    // The program does so for a guest in any case.
    this.#removesPosition.disabled = reader.isGuest;
    const change = () => {
      this.add([...(picker.files ?? [])]);
      picker.value = "";
    };
    const picker = h("input", { type: "file", multiple: true, hidden: true, change });
    /** @param {Event} event */
    const submit = (event) => {
      event.preventDefault();
      void attempt(() => this.#share());
    };
    const form = h(
      "form",
      { class: "stack", submit },
      this.#list,
      accompaniment.note && h("p", {}, accompaniment.note),
      staysInRoom && h("p", { class: "banner" }, "A guest’s files go to the room, not to the thread."),
      this.#warning.banner,
      h("label", {}, "Caption", this.#caption),
      this.#position,
      this.#progress,
      h(
        "div",
        { class: "buttons" },
        h("button", { class: "primary" }, "Share"),
        button("Add files", () => picker.click()),
        button("Cancel", () => this.#dialog.close()),
      ),
      this.#question,
      picker,
    );
    const preposition = reader.kind === "direct" || isGroup(reader.room) ? "with" : "in";
    const place = this.#accompaniment.isInThread ? "in this thread of" : preposition;
    this.#dialog = openDialog(`Share ${place} ${roomLabel(reader.room)}`, form);
    this.#dialog.closed.addEventListener("abort", () => {
      if (this.#shared.length === 0) accompaniment.cancelled?.(this.#caption.value);
    });
    this.#caption.setSelectionRange(this.#caption.value.length, this.#caption.value.length);
    void attempt(this.#warning.refresh);
  }

  get isOpen() {
    return !this.#dialog.closed.aborted && !!this.#list.closest("dialog[open]");
  }

  /** @param {File[]} files */
  add(files) {
    const large = files.filter((file) => this.#reader.isGuest && file.size > MAX_OF_GUEST);
    for (const file of files) {
      if (large.includes(file) || [...this.#files.keys()].some((listed) => isSame(listed, file))) continue;
      const item = h(
        "li",
        {},
        renderThumbnail(file, this.#dialog.closed),
        h("bdi", { title: file.name }, file.name),
        h("small", {}, byteSize(file.size)),
        button("×", () => this.#remove(file), { class: "icon", "aria-label": `Remove ${file.name}` }),
      );
      this.#files.set(file, item);
      this.#list.append(item);
    }
    this.#changed();
    const names = large.map((file) => file.name).join(", ");
    const limit = `guests can share up to ${byteSize(MAX_OF_GUEST)}`;
    if (names) errorToast(`${names} ${large.length === 1 ? "is" : "are"} too large: ${limit}.`);
  }

  /** @param {File} file */
  #remove(file) {
    const item = this.#files.get(file);
    if (item?.contains(document.activeElement))
      (item.nextElementSibling ?? item.previousElementSibling)?.querySelector("button")?.focus();
    item?.remove();
    this.#files.delete(file);
    this.#question.hidden = true;
    this.#changed();
  }

  /**
   * The answers have buttons of their own, so that pressing Enter twice does not answer the question.
   * @type {(text: string, ...answers: HTMLElement[]) => void}
   */
  #ask(text, ...answers) {
    this.#question.replaceChildren(
      h("p", { class: "banner", role: "alert" }, text),
      h("div", { class: "buttons" }, ...answers),
    );
    this.#question.hidden = false;
    this.#question.scrollIntoView({ block: "nearest" });
  }

  /** @param {UncheckedPosition} refusal */
  #askAboutPosition({ file, message }) {
    const before = this.#shared.length > 0 ? ` Already shared: ${this.#shared.join(", ")}.` : "";
    const skip = () => {
      this.#remove(file);
      return this.#share();
    };
    const agree = () => {
      this.#agreed.add(file);
      return this.#share();
    };
    this.#ask(
      `${message}. It has not been shared.${before}`,
      button("Skip this file", skip),
      button("Share anyway", agree),
    );
  }

  /** Returns whether the user has to answer first. */
  async #asksAboutCaption() {
    const caption = this.#caption.value;
    if (caption === "" || caption === this.#agreedCaption) return false;
    const warnings = await call("review-caption", { room: this.#reader.room, caption });
    if (warnings.length === 0) return false;
    const agree = () => {
      this.#agreedCaption = caption;
      return this.#share();
    };
    this.#ask(`Check the caption: ${warnings.map(exactWords).join("; ")}.`, button("Share anyway", agree));
    return true;
  }

  #changed() {
    this.#position.hidden = ![...this.#files.keys()].some(isFromCamera);
    if (this.#files.size === 0) this.#dialog.close();
  }

  async #share() {
    if (this.#isSharing) return;
    this.#isSharing = true;
    this.#progress.hidden = false;
    this.#question.hidden = true;
    try {
      const hasNewWarning = await this.#warning.refresh();
      if (hasNewWarning || (await this.#asksAboutCaption())) return;
      // This loop also sees what is added or removed meanwhile.
      for (const [file, item] of this.#files) await this.#shareOne(file, item);
    } catch (error) {
      if (!(error instanceof UncheckedPosition)) throw error;
      this.#askAboutPosition(error);
    } finally {
      this.#isSharing = false;
      this.#progress.hidden = true;
    }
  }

  /** @type {(file: File, item: HTMLElement) => Promise<void>} */
  async #shareOne(file, item) {
    const caption = this.#caption.value;
    const { to, sent } = this.#accompaniment;
    const query = {
      ...destination(this.#reader),
      ...(to && { to }),
      caption,
      keep_position: String(!this.#removesPosition.checked),
      accept_position: String(this.#agreed.has(file)),
    };
    item.className = "sharing";
    this.#caption.readOnly = true;
    try {
      await upload(file, query, this.#progress, this.#dialog.closed);
    } finally {
      item.className = "";
      this.#caption.readOnly = false;
    }
    // Only the first file has the caption.
    this.#caption.value = "";
    if (this.#shared.length === 0) sent?.(caption);
    this.#shared.push(file.name);
    this.#remove(file);
  }
}

/**
 * Opens the preview with these files, or adds them to the open one.
 * @type {(reader: Reader, files: File[], accompaniment?: Accompaniment) => void}
 */
export function offer(reader, files, accompaniment = {}) {
  if (!current?.isOpen) current = new Preview(reader, accompaniment);
  current.add(files);
}
