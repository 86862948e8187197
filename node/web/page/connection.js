// The WebSocket to the program. It reconnects by itself.

import { sleep } from "./dom.js";
import { followVersion } from "./update.js";
import { typedWords } from "./words.js";

/** @import { Operations, Push } from "./types.js" */

/** The program sends its state at least every 5 s. */
const SILENCE_MS = 15_000;
/** The pause before reconnecting doubles with each failure, between these limits. */
const MIN_PAUSE_MS = 125;
const MAX_PAUSE_MS = 3000;
/** The program closes the connection at a call of more bytes. */
const MAX_CALL = 128 * 1024;

export class Problem extends Error {
  /**
   * @param {string} code
   * @param {string} message
   * @param {import("./types.js").Notice} notice The message as the program has taken it apart.
   */
  constructor(code, message, notice = { parts: [{ part: "words", text: message }] }) {
    super(message);
    this.code = code;
    this.notice = notice;
  }
}

const disconnected = () =>
  new Problem("disconnected", "DistributedChat cannot be reached. Check that it is running, and try again.");

/** @type {Map<number, {resolve: (answer: never) => void, reject: (problem: Problem) => void}>} */
const openCalls = new Map();
/** @type {WebSocket | null} Set once a connection has brought its first state. */
let socket = null;
let lastId = 0;
/** @type {string | undefined} Whose page this is. */
let author;

/**
 * @template {keyof Operations} Verb
 * @param {Verb} verb
 * @param {Operations[Verb]["takes"]} [parameters]
 * @returns {Promise<Operations[Verb]["returns"]>}
 */
export function call(verb, parameters) {
  return new Promise((resolve, reject) => {
    lastId++;
    const request = JSON.stringify({ id: lastId, do: verb, ...parameters });
    // A character takes three bytes at most, so a short request need not be measured.
    const isTooLong = 3 * request.length > MAX_CALL && new Blob([request]).size > MAX_CALL;
    if (isTooLong) throw new Problem("too-long", "This text is too long.");
    if (!socket) throw disconnected();
    openCalls.set(lastId, { resolve, reject });
    socket.send(request);
  });
}

export const isConnected = () => socket !== null;

/**
 * Ignores the failure of a call that is repeated anyway, regularly or after a reconnection. It schedules nothing itself.
 * @type {(error: unknown) => void}
 */
export function tryLater(error) {
  if (!(error instanceof Problem)) throw error;
}

/**
 * Keeps a connection. Returns the reason once the program refuses this browser.
 * @type {(onPush: (push: Push) => void, onStatus: (status: "up" | "down") => void) => Promise<string>}
 */
export async function stayConnected(onPush, onStatus) {
  let pause = 2 * MIN_PAUSE_MS;
  let isBack = true;
  while (true) {
    if (isBack) {
      const hasWorked = await connect(onPush, onStatus);
      if (hasWorked) pause = MIN_PAUSE_MS;
    }
    onStatus("down");
    await sleep(pause);
    pause = Math.min(2 * pause, MAX_PAUSE_MS);

    const session = await tryFetch("session");
    if (session?.status === 401)
      return "You are no longer signed in here. Open DistributedChat again, or as a guest, ask the host for a new link.";
    // Without this answer, the page would not know which program it connects to. A proxy answers with 502 meanwhile.
    isBack = session !== null && session.status < 500;
    void followVersion(session?.headers.get("distchat-assets") ?? null);
  }
}

/**
 * Returns null if a request fails, or gets no answer in time.
 * @type {(url: string, method?: string) => Promise<Response | null>}
 */
export async function tryFetch(url, method = "GET") {
  const patience = new AbortController();
  const timer = setTimeout(() => patience.abort(), SILENCE_MS);
  const response = await fetch(url, { method, signal: patience.signal }).catch(() => null);
  clearTimeout(timer);
  return response;
}

/**
 * Runs one connection to its end. Returns whether it has worked.
 * @type {(onPush: (push: Push) => void, onStatus: (status: "up" | "down") => void) => Promise<boolean>}
 */
function connect(onPush, onStatus) {
  return new Promise((resolve) => {
    const own = new WebSocket(`${location.origin.replace("http", "ws")}/socket`);
    const end = () => {
      clearTimeout(watchdog);
      own.onmessage = own.onclose = null;
      own.close();
      const hasWorked = socket === own;
      resolve(hasWorked);
      socket = null;
      for (const { reject } of openCalls.values()) reject(disconnected());
      openCalls.clear();
    };
    let watchdog = setTimeout(end, SILENCE_MS);
    own.onclose = end;
    own.onmessage = ({ data }) => {
      clearTimeout(watchdog);
      watchdog = setTimeout(end, SILENCE_MS);
      const message = JSON.parse(data);
      if (message.push === "state") {
        author ??= message.me;
        // This computer has been linked. What the page still holds must not be sent under the new name.
        if (message.me !== author) {
          own.onmessage = null;
          return location.reload();
        }
      }
      const isFirst = socket !== own;
      // Only a state says whose connection this is. The page loads all else once the connection is up.
      if (isFirst && message.push !== "state") return;
      socket = own;
      if (message.push) onPush(message);
      else if (message.problem)
        openCalls
          .get(message.id)
          ?.reject(new Problem(message.problem.code, typedWords(message.problem_parts), message.problem_parts));
      else openCalls.get(message.id)?.resolve(/** @type {never} */ (message.answer));
      openCalls.delete(message.id);
      if (isFirst) onStatus("up");
    };
  });
}
