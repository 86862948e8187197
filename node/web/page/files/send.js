// Uploading a file, once.

import { h, sleep } from "../dom.js";
import { movesOf } from "../panels/alerts.js";

/** @import { Reader } from "../transcript/line.js" */

/** How often an upload is repeated that the program has put off. A guest may post once a second. */
const RETRIES = 10;
const CONFLICT = 409;
const TOO_MANY_REQUESTS = 429;
/** @type {WeakMap<File, string>} With the same token, the program shares a file only once. */
const tokens = new WeakMap();

/** The answer to an upload of a file that may keep its GPS position. It was not shared. */
export class UncheckedPosition extends Error {
  /**
   * @param {File} file
   * @param {string} message
   */
  constructor(file, message) {
    super(message);
    this.file = file;
  }
}

/** @type {(file: File, query: Record<string, string>, progress: HTMLProgressElement, signal: AbortSignal) => Promise<XMLHttpRequest>} */
function post(file, query, progress, signal) {
  // Unlike `fetch`, this reports the progress of an upload.
  const request = new XMLHttpRequest();
  return new Promise((resolve, reject) => {
    const cancelled = () => reject(new Error(`The upload of ${file.name} was cancelled.`));
    if (signal.aborted) return cancelled();
    request.upload.onprogress = ({ loaded, total }) => (progress.value = loaded / total);
    request.onabort = cancelled;
    request.onerror = () =>
      reject(
        new Error(
          `The upload of ${file.name} has failed: the connection was lost, or the file was refused. Try again.`,
        ),
      );
    request.onload = () => resolve(request);
    signal.addEventListener("abort", () => request.abort());
    request.open("POST", `file?${new URLSearchParams(query)}`);
    request.send(file);
  });
}

/** @type {(file: File, query: Record<string, string>, progress: HTMLProgressElement, signal: AbortSignal) => Promise<void>} */
export async function upload(file, query, progress, signal) {
  // The request would only say that it has failed.
  await file
    .slice(0, 1)
    .arrayBuffer()
    .catch(() => {
      throw new Error(`${file.name} cannot be read. It is a folder, or it was moved or changed since you chose it.`);
    });
  const token = tokens.get(file) ?? String(crypto.getRandomValues(new BigUint64Array(1))[0]);
  tokens.set(file, token);
  for (let retries = RETRIES; ; retries--) {
    const { status, responseText } = await post(file, { ...query, name: file.name, token }, progress, signal);
    if (status < 300) return;
    if (status === CONFLICT) throw new UncheckedPosition(file, responseText);
    if (status !== TOO_MANY_REQUESTS || retries === 0) throw new Error(`${file.name} was not shared: ${responseText}`);
    await sleep(1000);
  }
}

/**
 * With the partner, the program refuses a file if the conversation's alias has moved to another key meanwhile.
 * @type {(reader: Reader) => Record<string, string>}
 */
export const destination = ({ room, partner }) => ({ room, ...(partner && { partner }) });

/**
 * Returns a banner for what has changed about who reads a room. `refresh` updates it, and returns whether it has a new text.
 * @type {(reader: Reader) => {banner: HTMLElement, refresh: () => Promise<boolean>}}
 */
export function audienceWarning({ room, kind }) {
  const banner = h("p", { class: "banner", role: "alert", hidden: true });
  const refresh = async () => {
    const before = banner.textContent;
    const text = kind !== "public" ? await movesOf(room) : "";
    banner.textContent = text;
    banner.hidden = !text;
    return text !== "" && text !== before;
  };
  return { banner, refresh };
}
