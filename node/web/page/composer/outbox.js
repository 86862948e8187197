// Sends the user's input in order, each post exactly once, also over a lost connection, a restart of the node and a reload.
//
// The invariant: a typed line goes only where it was meant to go. The user gets it back in these cases:
// - An input before it in the same room has failed, or has led to another room.
// - The conversation's alias has moved to another key since.

import { Problem, call, isConnected, tryLater } from "../connection.js";
import { choose } from "../dialogs.js";
import { Remembered, button, byId, errorToast, h, messageOf, sleep, toast, update } from "../dom.js";
import { exactWords } from "../notices.js";
import { ContactNames } from "../people/names.js";
import { seal, unseal } from "../seal.js";
import { roomLabel, roomTitle } from "../words.js";
import { asTyped } from "./commands.js";
import { secrets } from "./secrets.js";

/** @import { Input, Operations, Output, Partner, Post } from "../types.js" */
/** @typedef {Operations["submit"]["takes"] & {thread?: string | undefined}} Item `thread` is the one in whose input it was typed. */

const MAX_ITEMS = 100;
/** Of how many texts the browser remembers that they were turned into drafts. */
const MAX_DRAFTED = 1000;
const MAX_SHOWN = 3;
/** How many characters of a waiting text are shown. */
const EXCERPT = 200;
const RETRY_MS = 1000;
/** After these, it is not known whether the input has arrived. */
const UNCERTAIN = ["disconnected", "closed", "attach", "node-gone"];

/** @type {(item: Item) => string} */
function textOf({ input }) {
  if ("line" in input) return input.line;
  return "text" in input.post ? asTyped(input.post.text) : "";
}

/** @type {(item: Item) => boolean} */
const isCommand = ({ input }) => "line" in input && /^\/(?!\/)/.test(input.line);

/** @type {(item: Item) => boolean} */
const isNewMessage = (item) => ("line" in item.input ? !isCommand(item) : item.input.post.do === "reply");

/** @type {(remembered: Remembered, name: string) => Item[]} */
const storedItems = (remembered, name) => JSON.parse(unseal(remembered.get(name)) || "[]");

/** @param {Item} item */
const verdictOn = (item) => secrets.verdict(item.room ?? null, textOf(item));

/** @type {(remembered: Remembered, name: string, items: Item[]) => void} */
function storeItems(remembered, name, items) {
  // An empty line takes the place of a secret. After a reload it fails, and so holds back what follows.
  const allowed = items.map((item) => (verdictOn(item) === "secret" ? { ...item, input: { line: "" } } : item));
  const json = JSON.stringify(allowed);
  const awaitsVerdict = items.some((item) => verdictOn(item) === "unknown");
  remembered.set(name, awaitsVerdict ? seal(json) : json);
}

/**
 * Has the program carry out an input, and asks its questions. Returns null if the user cancels.
 * @type {(item: Item, again?: boolean) => Promise<Output | null>}
 */
async function submit(item, again = false) {
  const request = { ...item };
  delete request.thread;
  const output = await call("submit", { ...request, again });
  if (!output.question) return output;
  const label = await choose(output.question);
  if (label === null) return null;
  item.answer = { label, invitees: output.question.invitees };
  return submit(item, again);
}

/** Whom each conversation's alias means. A rebind changes that, also while the page is closed or has no connection. */
export class Partners {
  #remembered;
  #renamed;
  names;
  /** @type {Partner[]} */
  #known;

  /**
   * @param {Remembered} remembered
   * @param {(from: string, to: string) => void} renamed Is told when an alias has gone, and its conversation has another.
   */
  constructor(remembered, renamed) {
    this.#remembered = remembered;
    this.#renamed = renamed;
    this.#known = JSON.parse(remembered.get("partners") || "[]");
    this.names = new ContactNames(remembered);
    this.names.setPartners(this.#known);
  }

  /** @type {(room: string) => string | undefined} */
  authorOf(room) {
    return this.#known.find((partner) => partner.room === room)?.author;
  }

  /**
   * Returns the alias under which the user finds what was typed in `room` for `author`.
   * @type {(room: string, author: string | null | undefined) => string}
   */
  listed(room, author) {
    return this.authorOf(room) ? room : (this.#aliasOf(author) ?? room);
  }

  /** @type {(author: string | null | undefined) => string | undefined} */
  #aliasOf(author) {
    return this.#known.find((partner) => partner.author === author)?.room;
  }

  async refresh() {
    const current = await call("partners");
    const before = this.#known;
    this.#known = current;
    this.names.setPartners(current);
    this.#remembered.set("partners", JSON.stringify(current));
    for (const { room, author } of before) {
      const newPartner = this.authorOf(room);
      const alias = this.#aliasOf(author);
      if (!alias || alias === room) continue;
      if (newPartner)
        errorToast(
          `Messages to ${roomTitle(room)} now go to their new key. The earlier ones are under ${roomTitle(alias)}.`,
        );
      else this.#renamed(room, alias);
    }
  }
}

export class Outbox {
  #tab;
  /** What outlives this tab. */
  #browser;
  #partners;
  #chat;
  /** @type {Item[]} */
  #items;
  #isSending = false;
  /** Whether the first item has been put off, so that the user may want to cancel. */
  #isStalled = false;

  /**
   * @param {string} me
   * @param {Partners} partners
   * @param {object} chat
   * @param {(room: string, text: string) => boolean} chat.mayStore
   * @param {(room: string, text: string, item: Item) => boolean} chat.resume Returns whether it is an edit or a reply again.
   * @param {(room: string, text: string, thread?: string) => void} chat.giveBack
   * @param {(item: Item, output: Output) => void} chat.done
   * @param {(item: Item, text: string) => void} chat.offerFile For a text that is too long, and has returned to its input.
   */
  constructor(me, partners, chat) {
    this.#tab = new Remembered(me, "sessionStorage");
    this.#partners = partners;
    this.#chat = chat;
    this.#browser = new Remembered(me);
    this.#items = storedItems(this.#tab, "outbox");
    secrets.addEventListener("change", () => this.#changed());
    window.addEventListener("beforeunload", (event) => {
      if (this.#items.length > 0) event.preventDefault();
    });
    window.addEventListener("pagehide", () => this.#saveUnsent());
    window.addEventListener("pageshow", () => this.#restoreUnsent());
    this.#restoreUnsent();
    void this.#send();
  }

  /** Leaves the waiting texts to the next page. They are read from the tab's storage, so that none is left after a guest signs out. */
  #saveUnsent() {
    const own = storedItems(this.#tab, "outbox").filter(
      (item) => textOf(item) && this.#chat.mayStore(item.room ?? "", textOf(item)),
    );
    if (own.length) storeItems(this.#browser, "unsent", [...storedItems(this.#browser, "unsent"), ...own]);
  }

  /** The texts of a closed tab become drafts, because days may have passed. After a reload, this tab still sends its own. */
  #restoreUnsent() {
    // A reopened tab still has the texts that another one has made drafts of.
    const drafted = this.#browser.get("drafted").split(" ").filter(Boolean);
    this.#items = this.#items.filter(({ token }) => !drafted.includes(token ?? ""));
    this.#changed();
    const saved = storedItems(this.#browser, "unsent");
    const ofClosedTabs = saved.filter(({ token }) => !this.#items.some((item) => item.token === token));
    // An invitation among them would keep their whole draft out of the browser's storage.
    if (ofClosedTabs.some((item) => verdictOn(item) === "unknown")) {
      storeItems(this.#browser, "unsent", ofClosedTabs);
      return secrets.addEventListener("change", () => this.#restoreUnsent(), { once: true });
    }
    if (saved.length) this.#browser.set("unsent", "");
    if (!ofClosedTabs.length) return;
    const tokens = [...drafted, ...ofClosedTabs.map(({ token }) => token)];
    this.#browser.set("drafted", tokens.slice(-MAX_DRAFTED).join(" "));
    const unsent = ofClosedTabs.filter((item) => textOf(item) && verdictOn(item) === "clear");
    if (unsent.length < ofClosedTabs.length) errorToast("A message with an invitation was not sent, and is not kept.");
    if (!unsent.length) return;
    const roomOf = (/** @type {Item} */ { room, partner }) => this.#partners.listed(room ?? "", partner);
    for (const item of unsent.reverse()) this.#chat.giveBack(roomOf(item), textOf(item), item.thread);
    const places = new Set(unsent.map((item) => `${item.thread ? "a thread of " : ""}${roomLabel(roomOf(item))}`));
    const fate = unsent.some((item) => item.again) ? "may not have been sent" : "was not sent";
    const hasLostTarget = unsent.some(({ input, thread }) => !thread && "post" in input && "to" in input.post);
    const note = hasLostTarget ? " An edit or a reply would now be sent as a new message." : "";
    errorToast(`What you wrote before closing the page ${fate}. It is a draft in ${[...places].join(", ")}.${note}`);
  }

  get isEmpty() {
    return this.#items.length === 0;
  }

  /** @type {(room: string, input: Input, typedAt?: Pick<Item, "thread" | "target">) => void} */
  add(room, input, { thread, target = null } = {}) {
    const token = [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, "0"));
    const item = {
      room: room || null,
      input,
      thread,
      target,
      token: token.join(""),
      partner: this.#partners.authorOf(room) ?? null,
    };
    if (this.#items.length >= MAX_ITEMS) {
      this.#chat.giveBack(room, textOf(item), thread);
      return errorToast(`${MAX_ITEMS} messages are still waiting to be sent. Try again when the connection is back.`);
    }
    this.#items.push(item);
    this.#changed();
    void this.#send();
  }

  #changed() {
    storeItems(this.#tab, "outbox", this.#items);
    // The first one holds up the others.
    const [first, ...later] = this.#items.filter(textOf);
    const waiting = first ? [first, ...later.slice(1 - MAX_SHOWN)] : [];
    const shown = [this.#isStalled, waiting.map(({ token }) => token)];
    update(byId("pending"), shown, () => waiting.map((item) => this.#renderWaiting(item)));
  }

  /** @param {Item} item */
  #renderWaiting(item) {
    const cancel = button("Cancel", () => this.#cancel(item), { class: "link", "aria-label": "Cancel sending" });
    const excerpt = h("bdi", {}, textOf(item).slice(0, EXCERPT));
    // While it waits, the user may go to another room.
    const place = this.#isStalled && item.room ? [" to ", h("bdi", {}, roomLabel(item.room))] : [];
    const text = h("span", {}, "Sending", ...place, ": ", excerpt);
    return h("p", {}, text, this.#isStalled && cancel);
  }

  /** @param {Item} item */
  #cancel(item) {
    // A command may enter another room, for which the lines behind it were meant.
    if (isCommand(item)) this.#finish(item, null);
    else this.#giveBack([item]);
    toast(`It is a draft in ${item.thread ? "a thread of " : ""}${roomLabel(item.room ?? "")}.`);
    if (item.again) toast("The connection was lost on its way, so it may have been sent all the same.");
  }

  /** @param {Item[]} items */
  #giveBack(items) {
    this.#items = this.#items.filter((queued) => !items.includes(queued));
    this.#changed();
    for (const item of [...items].reverse()) {
      const room = this.#partners.listed(item.room ?? "", item.partner);
      const text = textOf(item);
      if (room === item.room && this.#chat.resume(room, text, item)) continue;
      this.#chat.giveBack(room, text, item.thread);
      const isEdit = "post" in item.input && item.input.post.do === "edit";
      if (isEdit) toast("Your edit is a draft now, and would be sent as a new message.");
    }
  }

  async #send() {
    if (this.#isSending) return;
    this.#isSending = true;
    for (let item = this.#items[0]; item; item = this.#items[0]) {
      const output = await this.#attempt(item);
      this.#isStalled = output === "later";
      if (output === "later") {
        this.#changed();
        await sleep(RETRY_MS);
      } else if (output === "too-long") {
        this.#finish(item, null);
        this.#chat.offerFile(item, textOf(item));
      } else {
        this.#finish(item, output);
      }
    }
    this.#isStalled = false;
    this.#isSending = false;
  }

  /**
   * Returns null if the item has failed or was cancelled, "later" if it must be tried again, and "too-long" if it could be a file.
   * @type {(item: Item) => Promise<Output | null | "later" | "too-long">}
   */
  async #attempt(item) {
    const { again } = item;
    // From now on the item may have arrived. That is stored first, in case the page is reloaded.
    item.again ||= isConnected();
    // What is on its way cannot be cancelled.
    if (isConnected()) this.#isStalled = false;
    this.#changed();
    try {
      return await submit(item, again);
    } catch (error) {
      const code = error instanceof Problem ? error.code : "";
      if (UNCERTAIN.includes(code)) return "later";
      if (code === "too-long" && isNewMessage(item)) return "too-long";
      if (code === "rebound") await this.#partners.refresh().catch(tryLater);
      // Only whoever types a command is told the names and commands to type next.
      errorToast(error instanceof Problem && !isCommand(item) ? exactWords(error.notice) : messageOf(error));
      // The program has refused it, so this attempt does not count.
      item.again = again;
      return code === "rate-limit" ? "later" : null;
    }
  }

  /** @type {(item: Item, output: Output | null) => void} */
  #finish(item, output) {
    const isDone = output !== null && !output.gives_back;
    const holdsBack = !isDone || output.entered || output.left;
    // A post about a line is meant for that line's room, wherever the user goes.
    const isTyped = (/** @type {Item} */ { input }) => "line" in input || !("to" in input.post);
    const later = this.#items.slice(this.#items.indexOf(item) + 1);
    const isBehind = (/** @type {Item} */ queued) =>
      holdsBack && later.includes(queued) && queued.room === item.room && isTyped(queued);
    const returned = this.#items.filter((queued) => (queued === item ? !isDone : isBehind(queued)));
    this.#items = this.#items.filter((queued) => queued !== item);
    this.#giveBack(returned);
    if (output) this.#chat.done(item, output);
  }
}
