// Tells others that the user is typing, and shows who else is.

import { call, tryLater } from "./connection.js";
import { byId, h, toast, update } from "./dom.js";
import { shortKey } from "./words.js";

/** @import { Remembered } from "./dom.js" */
/** @import { Member, Push, State } from "./types.js" */

/** How often the program is told again while keys are pressed. It repeats its own list as often. */
const RENEWAL_MS = 3000;
/** After how long a list no longer counts, because the connection is lost. */
const STALE_MS = 3 * RENEWAL_MS;

/**
 * Whether a text is on its way to becoming a line of the room.
 * @type {(text: string) => boolean}
 */
const isMessage = (text) => text.trim() !== "" && (!text.startsWith("/") || text.startsWith("//"));

/** @type {(names: Node[]) => import("./dom.js").Child[]} */
function whoIs(names) {
  if (names.length === 1) return [names[0], " is"];
  if (names.length === 2) return [names[0], " and ", names[1], " are"];
  return ["Several people are"];
}

export class Typing {
  #input = /** @type {HTMLTextAreaElement} */ (byId("text"));
  #state;
  #remembered;
  #command;
  #room = "";
  /** @type {Member[]} */
  #members = [];
  /** @type {Map<string, {authors: string[], timer: number}>} Who is typing in each room. */
  #others = new Map();
  /** @type {number | null} When the program was told that the user is typing in the current room. */
  #toldAt = null;

  /**
   * @param {State} state
   * @param {Remembered} remembered Keeps a guest's switch. The owner's is the profile's.
   * @param {import("./buttons.js").Command} command
   */
  constructor(state, remembered, command) {
    this.#state = state;
    this.#remembered = remembered;
    this.#command = command;
    this.#input.addEventListener("input", (event) => {
      // A draft that the page or the browser puts back is not typing.
      if (event.isTrusted && event instanceof InputEvent) this.#typed();
    });
    // Sending empties the input without an `input` event. These arrive here after the composer has handled them.
    for (const type of ["input", "keydown", "click", "submit"])
      document.addEventListener(type, () => {
        if (!isMessage(this.#input.value)) this.#stop();
      });
  }

  /** @param {string} room */
  open(room) {
    this.#stop();
    if (room !== this.#room) this.#members = [];
    this.#room = room;
    this.#show();
  }

  /** @param {Member[]} members Those of the current room. */
  setMembers(members) {
    this.#members = members;
    this.#show();
  }

  /** @param {Push} push */
  receive(push) {
    if (push.push === "state") this.#state = push;
    else if (push.push === "typing") this.#list(push.room, push.authors);
    else return;
    this.#show();
  }

  get isOff() {
    return this.#state.guest ? this.#remembered.get("typing") === "off" : this.#state.typing_off;
  }

  async toggle() {
    if (!this.#state.guest) {
      await this.#command({ do: "show_typing", on: this.isOff });
      return;
    }
    this.#remembered.set("typing", this.isOff ? "" : "off");
    this.#stop();
    this.#show();
    toast(
      this.isOff
        ? "Nobody sees when you type, and you do not see when others do."
        : "Others see when you type, and you see when they do.",
    );
  }

  #typed() {
    const isDue = this.#toldAt === null || performance.now() - this.#toldAt >= RENEWAL_MS;
    if (!isDue || !this.#room || this.isOff || !isMessage(this.#input.value)) return;
    this.#toldAt = performance.now();
    call("typing", { room: this.#room, typing: true }).catch(tryLater);
  }

  #stop() {
    if (this.#toldAt === null) return;
    this.#toldAt = null;
    call("typing", { room: this.#room, typing: false }).catch(tryLater);
  }

  /** @type {(room: string, authors: string[]) => void} */
  #list(room, authors) {
    clearTimeout(this.#others.get(room)?.timer);
    const expire = () => {
      this.#list(room, []);
      this.#show();
    };
    if (authors.length) this.#others.set(room, { authors, timer: window.setTimeout(expire, STALE_MS) });
    else this.#others.delete(room);
  }

  /** The indicator is no live region: a screen reader finds it before the input, and does not announce it. */
  #show() {
    const authors = this.isOff ? [] : (this.#others.get(this.#room)?.authors ?? []);
    const names = authors.filter((author) => author !== this.#state.me).map((author) => this.#nameOf(author));
    update(byId("typing"), names, () => {
      if (names.length === 0) return [];
      const words = whoIs(names.map((name) => h("bdi", {}, name)));
      const dots = h("span", { class: "dots", "aria-hidden": "true" }, h("i"), h("i"), h("i"));
      return [dots, h("span", { class: "who" }, ...words, " typing")];
    });
  }

  /** @param {string} author */
  #nameOf(author) {
    const member = this.#members.find((member) => member.author === author);
    if (!member || member.unknown) return "Somebody";
    return member.ambiguous ? `${member.nick} ${shortKey(author)}` : member.nick;
  }
}
