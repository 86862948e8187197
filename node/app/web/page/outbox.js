// Sends drafts in order, each exactly once, also over a lost connection, a restart of the node and a reload.

import { hasSecret } from "./composer.js";
import { Problem, call } from "./connection.js";
import { choose } from "./dialogs.js";
import { Remembered, byId, h, messageOf, sleep, toast } from "./dom.js";
import { FIRST_KEY } from "./transcript.js";

/** @import { Question } from "./dialogs.js" */
/** @import { Answers, Draft } from "./types.js" */
/**
 * `again` is set before the first attempt: the room's newest key then. The program looks for the draft after that.
 * @typedef {{room: string, draft: Draft, again?: string, answer?: string}} Item
 */
/**
 * The result of a command, or a question about it.
 * @typedef {Answers["command"] & {question?: Question, gives_back?: boolean}} Output
 */

const MAX_ITEMS = 100;
/** After these, it is not known whether the draft was stored. */
const UNCERTAIN = ["disconnected", "closed", "attach", "node-gone"];

export class Outbox {
  #remembered;
  #giveBack;
  #show;
  /** @type {Item[]} */
  #items;
  /** @type {Map<string, string>} */
  #newest = new Map();
  #isSending = false;

  /**
   * @param {string} me
   * @param {(room: string, draft: Draft) => void} giveBack Gets a draft that was refused.
   * @param {(output: Output) => void} show Gets the result of a command that the user chose in place of a draft.
   */
  constructor(me, giveBack, show) {
    this.#remembered = new Remembered(me, "sessionStorage");
    this.#giveBack = giveBack;
    this.#show = show;
    this.#items = JSON.parse(this.#remembered.get("outbox") || "[]");
    void this.#send();
  }

  /** @type {(room: string, key: string | null | undefined) => void} */
  saw(room, key) {
    if (key && key > (this.#newest.get(room) ?? "")) this.#newest.set(room, key);
  }

  /** @type {(room: string, draft: Draft) => void} */
  add(room, draft) {
    if (this.#items.length >= MAX_ITEMS) {
      this.#giveBack(room, draft);
      return toast(`${MAX_ITEMS} messages wait to be sent, which is the limit.`, true);
    }
    this.#items.push({ room, draft });
    this.#changed();
    void this.#send();
  }

  #changed() {
    this.#remembered.set("outbox", JSON.stringify(this.#items.filter(({ draft }) => !hasSecret(draft.text ?? ""))));
    const waiting = this.#items.filter(({ draft }) => draft.text).slice(-3);
    byId("pending").replaceChildren(...waiting.map(({ draft }) => h("p", {}, "Sending: ", h("bdi", {}, draft.text))));
  }

  async #send() {
    if (this.#isSending) return;
    this.#isSending = true;
    for (let item = this.#items[0]; item; item = this.#items[0]) {
      if (await this.#attempt(item)) this.#items.shift();
      else await sleep(1000);
      this.#changed();
    }
    this.#isSending = false;
  }

  /**
   * Returns whether the item is done with.
   * @type {(item: Item) => Promise<boolean>}
   */
  async #attempt(item) {
    const { room, draft, again, answer } = item;
    try {
      item.again ??= this.#newest.get(room) ?? (await call("lines", { room })).lines.at(-1)?.key ?? FIRST_KEY;
      this.#changed();
      const result = /** @type {string | null | Output} */ (await call("post", { room, draft, again, answer }));
      if (result === null || typeof result === "string") this.saw(room, result);
      else if (!result.question) {
        this.#show(result);
        if (result.gives_back) this.#giveBack(room, draft);
      } else {
        const answer = await choose(result.question);
        if (answer) return this.#attempt(Object.assign(item, { answer, again }));
        this.#giveBack(room, draft);
      }
    } catch (error) {
      const code = error instanceof Problem ? error.code : "";
      if (UNCERTAIN.includes(code)) return false;
      toast(code === "rate-limit" ? messageOf(error) : `That was not sent: ${messageOf(error)}`, true);
      if (code === "rate-limit") return false;
      this.#giveBack(room, draft);
    }
    return true;
  }
}
