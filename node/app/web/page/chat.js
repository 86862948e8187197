// The chat: connects the program's pushes, the current room, and the parts of the page.

import { showAlerts } from "./alerts.js";
import { Composer } from "./composer.js";
import { call, tryLater } from "./connection.js";
import { choose, confirm, openDialog, pickEmoji } from "./dialogs.js";
import { Remembered, attempt, byId, h, messageOf, sleep, toast } from "./dom.js";
import { toggleReaction } from "./line.js";
import { mentions } from "./markup.js";
import { Outbox } from "./outbox.js";
import { Unread, kindOf, showInbox, showMembers, showRooms } from "./sidebar.js";
import { Transcript } from "./transcript.js";

/** @import { Draft, NewLines, Push, Room, State } from "./types.js" */
/** @import { Reader } from "./line.js" */
/** @import { Output } from "./outbox.js" */

/** @type {Record<string, string>} */
const AUDIENCE = { "": "Open to the LAN", p: "Private", dm: "Only the two of you" };
const TICK_MS = 400;

/** @type {(room: Room) => string} */
function describe({ name, peers, sync, state }) {
  const catchingUp = typeof sync === "object" && `catching up: ${sync.catching_up.held} of ${sync.catching_up.of}`;
  const link = peers === 0 ? "no other node" : `${peers} ${peers === 1 ? "peer" : "peers"}`;
  const trouble = ["paused", "failed"].includes(state) && state;
  return [AUDIENCE[kindOf(name)], link, trouble || catchingUp || (sync === "in_sync" && "in sync")]
    .filter(Boolean)
    .join(" · ");
}

export class Chat {
  room = "";
  #state;
  #remembered;
  #unread;
  #outbox;
  #composer;
  /** @type {Transcript | null} */
  #transcript = null;

  /** @param {State} state */
  constructor(state) {
    this.#state = state;
    this.#remembered = new Remembered(state.me);
    this.#unread = new Unread(this.#remembered);
    this.#outbox = new Outbox(
      state.me,
      (room, { kind, text }) => kind !== "react" && this.#composer.giveBack(room, text ?? ""),
      ({ entered, notices }) => (entered && this.open(entered), notices.forEach((text) => toast(text))),
    );
    this.#composer = new Composer(this.#remembered, {
      send: (draft) => this.#send(draft),
      command: (line) => void this.#typed(line),
      lastOwn: () => this.#transcript?.visible.findLast((line) => line.author === state.me && line.text),
    });
    byId("to-newest").addEventListener("click", () => this.#transcript?.jump(null));
    const last = state.rooms.find(({ name }) => name === this.#remembered.get("room")) ?? state.rooms[0];
    this.open(last?.name ?? "");
    void this.#keepUpToDate();
  }

  /** @type {(room: string, key?: string) => void} */
  open(room, key) {
    this.room = room;
    this.#remembered.set("room", room);
    this.#transcript?.close();
    this.#transcript = room ? new Transcript(this.#reader(), this.#unread.readUpTo(room)) : null;
    if (key) this.#transcript?.jump(key);
    if (!room) byId("log").replaceChildren();
    byId("topic").textContent = "";
    this.#composer.open(room);
    this.#showState();
    void this.#showAbout().catch(tryLater);
  }

  /** @type {(room: string, key: string) => Promise<void>} */
  async jump(room, key) {
    if (!this.#info(room)) await this.command(`/join ${room}`);
    this.open(room, key);
  }

  /**
   * Runs a slash command, and shows its output. Returns false if the user was asked, and has cancelled.
   * @type {(line: string, room?: string, answer?: string) => Promise<boolean>}
   */
  async command(line, room = this.room, answer) {
    /** @type {Output} */
    const { entered, data, notices, question } = await call("command", { room: room || null, line, answer });
    if (question) {
      const answer = await choose(question);
      return answer !== null && this.command(line, room, answer);
    }
    if (entered || /^\/(leave|part|close)$/.test(line)) this.open(entered ?? "");
    else if (line === "/accept" && room !== this.room) this.open(room);
    const isShort = entered || /^\/(accept|block|unblock)\b/.test(line) || data.length === 0;
    if (isShort) notices.forEach((text) => toast(text));
    else
      openDialog(line.split(" ")[0] ?? "", h("pre", {}, data.join("\n")), ...notices.map((text) => h("p", {}, text)));
    await this.#showWaiting();
    return true;
  }

  async #showWaiting() {
    await showInbox(this.#command);
    // In a room that others hold this node back from, the answer takes seconds.
    void showAlerts(() => this.room, this.#command).catch(tryLater);
  }

  /** @type {(line: string, room?: string) => Promise<void>} */
  #command = async (line, room) => void (await this.command(line, room));

  /** @param {Push} push */
  receive(push) {
    if (push.push === "state") {
      this.#state = push;
      this.#showState();
    } else if (push.push === "lines") this.#receiveLines(push);
    else if (push.push === "notice") toast(push.text, true);
    else if (push.push === "inbox") void this.#showWaiting().catch(tryLater);
    else if (push.push === "named") void (push.room === this.room && this.#transcript?.renamed(push.author, push.from));
    else {
      for (const { name } of push.room ? [{ name: push.room }] : this.#state.rooms) this.#unread.changed(name);
      if ((push.room ?? this.room) === this.room) this.#transcript?.reload();
      if (!push.room && !this.#state.guest) this.receive({ push: "inbox" });
    }
  }

  /** @param {string} name */
  #info(name) {
    return this.#state.rooms.find((room) => room.name === name);
  }

  /** @returns {Reader} */
  #reader() {
    const { room } = this;
    const copiesStay = "Its signed bytes stay on the members' disks, and release 0.4 still shows it.";
    /** @type {Reader} */
    const reader = {
      room,
      me: this.#state.me,
      nick: this.#info(room)?.nick ?? null,
      isGuest: this.#state.guest,
      post: (draft) => this.#outbox.add(room, draft),
      compose: (kind, line) => this.#composer.begin(kind, line),
      pickEmoji: (line) => pickEmoji((emoji) => toggleReaction(line, emoji, reader)),
      askToDelete: (line) =>
        confirm("Delete this message?", copiesStay, "Delete", () => reader.post({ kind: "delete", to: line.key })),
      jump: (key) => this.#transcript?.jump(key),
    };
    return reader;
  }

  /** @param {Draft} draft */
  #send(draft) {
    if (!this.room) {
      this.#composer.giveBack("", draft.text ?? "");
      return toast("No room is open.", true);
    }
    this.#outbox.add(this.room, draft);
    if (draft.kind !== "edit") this.#transcript?.jump(null);
  }

  /** @param {string} line */
  async #typed(line) {
    const { room } = this;
    // The next lines are meant for the private room, so they must not go to this one meanwhile.
    const isSwitch = /^\/((private|accept|join|j)(\s|$)|(msg|dm|query)\s+\S+$|remove\s.*\syes$)/i.test(line);
    if (isSwitch) this.open("");
    const isDone = await this.command(line, room).catch((error) => (toast(messageOf(error), true), false));
    if (isSwitch && !this.room) this.open(room);
    // What the user types on without looking becomes part of this line, and so is not posted.
    if (!isDone) this.#composer.giveBack(room, line);
  }

  /** @param {NewLines} push */
  #receiveLines(push) {
    const { room, added } = push;
    this.#outbox.saw(room, added.at(-1)?.key);
    if (room === this.room) this.#transcript?.receive(push);
    const news = added.filter((line) => line.author !== this.#state.me && line.key > this.#unread.readUpTo(room));
    if (news.length) this.#unread.changed(room);
    const last = news.at(-1);
    if (last && room === this.room && news.length < 4) byId("spoken").textContent = `${last.nick}: ${last.text}`;
    const forMe = news.findLast((line) => kindOf(room) === "dm" || mentions(line.text, this.#info(room)?.nick));
    // Browsers withhold notifications on plain HTTP, except on loopback.
    if (forMe && (room !== this.room || !document.hasFocus()) && window.Notification?.permission === "granted") {
      const notification = new Notification(`${forMe.nick} in ${room}`, { body: forMe.text.slice(0, 200), tag: room });
      notification.onclick = () => (window.focus(), this.open(room, forMe.key));
    }
  }

  #showState() {
    const info = this.#info(this.room);
    byId("room-name").textContent = this.room || "No room";
    byId("room-state").textContent = info ? describe(info) : "";
    byId("own-nick").textContent = info?.nick ?? this.#state.me.slice(0, 8);
    showRooms(this.#state.rooms, this.room, this.#unread, (room) => this.open(room));
  }

  async #showAbout() {
    const reader = this.#reader();
    const { topic, members } = reader.room ? await call("about", { room: reader.room }) : { topic: null, members: [] };
    if (reader.room !== this.room) return;
    byId("topic").textContent = byId("topic").title = topic ?? "";
    showMembers(reader, members, (line) => attempt(() => this.command(line)));
    if (!reader.isGuest) await this.#showWaiting();
  }

  /** No push reports the progress of a fetch, or a receipt. */
  async #refreshVisible() {
    const [{ room }, transcript] = [this, this.#transcript];
    const visible = transcript?.visible ?? [];
    const keys = visible.filter(({ file }) => file && file.status.state !== "held").map((line) => line.key);
    if (keys.length)
      transcript?.receive({ push: "lines", room, added: [], changed: await call("refresh", { room, keys }) });
    const own = visible.filter((line) => line.author === this.#state.me && !this.#state.guest).map((line) => line.key);
    for (const { key, on, of, carried } of own.length ? await call("receipts", { room, keys: own }) : []) {
      if (on > 0) transcript?.showReceipt(key, on < of ? `✓ ${on}/${of}` : "✓", `Stored by ${on} of ${of} others`);
      else
        transcript?.showReceipt(
          key,
          carried ? "→" : "○",
          carried ? "Others carry it, sealed" : "Only on this computer so far",
        );
    }
  }

  async #keepUpToDate() {
    for (let tick = 1; ; tick++) {
      await sleep(TICK_MS);
      const seen = !document.hidden && this.#transcript?.seenUpTo;
      if (seen) this.#unread.read(this.room, seen);
      if (!this.#state.guest) await this.#unread.recount(this.#state.rooms);
      this.#showState();
      if (tick % 2 === 0 && !document.hidden) await this.#refreshVisible().catch(tryLater);
      if (tick % 6 === 0 && !document.hidden) await this.#showAbout().catch(tryLater);
    }
  }
}
