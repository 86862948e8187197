// Which texts the browser must not store. The program decides that. The page only picks the texts that it asks about,
// and stores them sealed until it has the answer.

import { call, tryLater } from "../connection.js";
import { sleep } from "../dom.js";

const MAX_VERDICTS = 200;
const RETRY_MS = 1000;

/**
 * Whether a text has something that looks like an invitation.
 * @type {(text: string) => boolean}
 */
export function mayHaveSecret(text) {
  // URLs, mail and HTML may have encoded the tilde, put invisible things in, or wrapped and quoted the text.
  const withTildes = text.replace(/(%(25)?|=)7e|&(#126|#x7e|tilde);|[˜⁓∼〜～]/gi, "~");
  const decoded = withTildes.replace(/%(25)?[0-9a-f]{2}|<wbr\/?>|\p{Cf}/giu, "");
  const unwrapped = decoded.replace(/[=\p{Pd}]?\s*[\n>][>|\s]*/gu, "");
  const hasSecretAfterTilde = /~[a-z0-9]{16}/iu.test(unwrapped);
  // Without the tilde, it takes 32 characters of base 32 that follow a similar sign, or have a digit among them.
  const hasBareSecret = /([_`^\p{Pd}]|(?=[a-z]{0,31}[2-7]))[a-z2-7]{32}/iu.test(unwrapped);
  return hasSecretAfterTilde || hasBareSecret;
}

/** Fires `change` when it is worth asking for a verdict again. */
class Secrets extends EventTarget {
  /** @type {Map<string, "secret" | "clear">} */
  #verdicts = new Map();
  #isAsking = false;

  /** @type {(room: string | null, text: string) => "secret" | "clear" | "unknown"} */
  verdict(room, text) {
    if (!mayHaveSecret(text)) return "clear";
    const known = this.#verdicts.get(text.trim());
    if (!known) void this.#ask(room || null, text.trim());
    return known ?? "unknown";
  }

  /** @type {(text: string, verdict: "secret" | "clear") => void} */
  #note(text, verdict) {
    this.#verdicts.set(text, verdict);
    const [oldest = ""] = this.#verdicts.keys();
    if (this.#verdicts.size > MAX_VERDICTS) this.#verdicts.delete(oldest);
  }

  /** @type {(room: string | null, text: string) => Promise<void>} */
  async #ask(room, text) {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const isSecret = await call("has-secret", { room, text }).catch(tryLater);
    if (isSecret === undefined) await sleep(RETRY_MS);
    else this.#note(text, isSecret ? "secret" : "clear");
    this.#isAsking = false;
    this.dispatchEvent(new Event("change"));
  }
}

export const secrets = new Secrets();
