// Voice notes: a bar above the input, in which one is recorded, heard and sent.

import { attempt, button, byId, errorToast, h, messageOf } from "../dom.js";
import { roomLabel } from "../words.js";
import { createPlayer, findDuration } from "./media.js";
import { audienceWarning, destination, upload } from "./send.js";

/** @import { Reader } from "../transcript/line.js" */

/** The types, and their extensions. All browsers play the first. */
const FORMATS = [
  ["audio/mp4;codecs=mp4a.40.2", "m4a"],
  ["audio/webm;codecs=opus", "weba"],
  ["audio/ogg;codecs=opus", "ogg"],
  ["audio/mp4", "m4a"],
];
const BITS_PER_SECOND = 48_000;
/** A forgotten recording ends by itself, and is within a guest's limit. */
const MAX_SECONDS = 1800;
const TICK_MS = 100;
/** @type {Record<string, string>} */
const REFUSALS = {
  NotAllowedError: "The microphone is not allowed. Allow it for this site in the browser's settings, and try again.",
  NotFoundError: "No microphone was found.",
  NotReadableError: "The microphone cannot be used. Close other programs that use it, and try again.",
};

/** @type {(stream: MediaStream) => void} */
const release = (stream) => stream.getTracks().forEach((track) => track.stop());

/** @type {(extension: string) => string} */
function nameNow(extension) {
  const local = new Date(Date.now() - new Date().getTimezoneOffset() * 60_000).toISOString();
  return `Voice note ${local.slice(0, 10)} ${local.slice(11, 19).replaceAll(":", ".")}.${extension}`;
}

class VoiceNote {
  #ended = new AbortController();
  #time = h("span", { class: "recording", role: "timer", "aria-label": "Recording" }, "0:00");
  #stopButton = button("Stop", () => this.#stop());
  #sendButton = button("Send", () => this.#send(), { class: "primary", "aria-label": "Send the voice note" });
  #progress = h("progress", { hidden: true, "aria-label": "Upload" });
  #timer;
  #room;
  #destination;
  #recorder;
  #warning;
  /** @type {Promise<File>} */
  #file;

  /**
   * @param {MediaStream} stream
   * @param {() => Reader} reader
   */
  constructor(stream, reader) {
    const [mimeType, extension = "weba"] = FORMATS.find(([type = ""]) => MediaRecorder.isTypeSupported(type)) ?? [];
    const name = nameNow(extension);
    const began = performance.now();
    this.#room = reader().room;
    this.#destination = destination(reader());
    this.#warning = audienceWarning(reader());
    this.#recorder = new MediaRecorder(stream, { mimeType, audioBitsPerSecond: BITS_PER_SECOND });
    /** @type {Blob[]} */
    const parts = [];
    this.#recorder.ondataavailable = ({ data }) => parts.push(data);
    // It also stops by itself, as when the microphone is unplugged.
    this.#file = new Promise((resolve) => {
      this.#recorder.onstop = () => resolve(new File(parts, name, { type: parts[0]?.type }));
    });
    void this.#file.then((file) => {
      this.#stop();
      this.#offer(file);
    });
    this.#recorder.start();
    this.#timer = setInterval(() => {
      const seconds = Math.floor((performance.now() - began) / 1000);
      this.#time.textContent = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
      if (seconds >= MAX_SECONDS || reader().room !== this.#room || byId("app").hidden) this.#stop();
    }, TICK_MS);
    this.#show();
  }

  #show() {
    const discard = button("Discard", () => this.#end());
    const bar = h(
      "section",
      { id: "recorder", class: "card", "aria-label": "Voice note" },
      h("small", {}, "Voice note for ", h("bdi", {}, roomLabel(this.#room))),
      this.#warning.banner,
      h(
        "div",
        { class: "row" },
        this.#time,
        h("div", { class: "buttons" }, discard, this.#stopButton, this.#sendButton),
      ),
      this.#progress,
    );
    const { signal } = this.#ended;
    byId("composer").before(bar);
    signal.addEventListener("abort", () => bar.remove());
    /** @param {BeforeUnloadEvent} event */
    const askBeforeLeaving = (event) => {
      event.preventDefault();
      event.returnValue = true;
    };
    addEventListener("beforeunload", askBeforeLeaving, { signal });
    this.#stopButton.focus();
    void attempt(this.#warning.refresh);
  }

  #stop() {
    clearInterval(this.#timer);
    if (this.#recorder.state !== "inactive") this.#recorder.stop();
    release(this.#recorder.stream);
  }

  /** @param {File} file */
  #offer(file) {
    if (this.#ended.signal.aborted) return;
    if (file.size === 0) {
      this.#end();
      errorToast("Nothing was recorded.");
      return;
    }
    const src = URL.createObjectURL(file);
    this.#ended.signal.addEventListener("abort", () => URL.revokeObjectURL(src));
    const player = createPlayer("audio", src, "Your recording");
    player.preload = "metadata";
    player.addEventListener("loadedmetadata", () => findDuration(player));
    this.#time.replaceWith(player);
    if (document.activeElement === this.#stopButton) player.focus();
    // It stays, or the second tap of a double tap would hit Discard.
    this.#stopButton.disabled = true;
  }

  async #send() {
    const isSending = !this.#progress.hidden;
    if (isSending) return;
    this.#stop();
    this.#progress.hidden = false;
    try {
      const file = await this.#file;
      if (file.size === 0) return;
      const hasNewWarning = await this.#warning.refresh();
      if (hasNewWarning) return;
      await upload(file, this.#destination, this.#progress, this.#ended.signal);
      this.#end();
    } finally {
      this.#progress.hidden = true;
    }
  }

  #end() {
    this.#stop();
    if (document.activeElement?.closest("#recorder")) byId("record").focus();
    this.#ended.abort();
  }
}

let isAsking = false;

/** @param {() => Reader} reader */
export async function record(reader) {
  if (isAsking) return;
  if (document.getElementById("recorder")) throw new Error("Send or discard this voice note first.");
  const { room } = reader();
  isAsking = true;
  const stream = await navigator.mediaDevices
    .getUserMedia({ audio: true })
    .catch((/** @type {Error} */ error) => {
      throw new Error(REFUSALS[error.name] ?? `The microphone cannot be used: ${messageOf(error)}`);
    })
    .finally(() => (isAsking = false));
  try {
    // The user may have gone elsewhere while the browser asked.
    if (reader().room === room) new VoiceNote(stream, reader);
    else release(stream);
  } catch (error) {
    release(stream);
    throw error;
  }
}
