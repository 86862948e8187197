// The chat: connects the program's pushes, the current room, and the parts of the page.

import { Composer } from "./composer/composer.js";
import { Outbox, Partners, submit } from "./composer/outbox.js";
import { call, isConnected, tryLater } from "./connection.js";
import { confirm, openDialog } from "./dialogs.js";
import { Remembered, attempt, byId, h, isAttended, sleep, toast, update } from "./dom.js";
import { notify } from "./notify.js";
import { showAlerts } from "./panels/alerts.js";
import { showHint } from "./panels/hint.js";
import { showMembers } from "./panels/members.js";
import { showInbox, showRooms } from "./panels/sidebar.js";
import { GuestPositions, Positions } from "./positions.js";
import { keepResult, showTeamBanners } from "./teams/banners.js";
import { followTeams, loadTeams, teamNameOf, teams } from "./teams/list.js";
import { isFor } from "./transcript/line.js";
import { toggleReaction } from "./transcript/reactions.js";
import { Transcript } from "./transcript/transcript.js";
import { Typing } from "./typing.js";

/** @import { Input, Line, Output, Push, Room, State } from "./types.js" */
/** @import { Reader } from "./transcript/line.js" */

const AUDIENCE = { public: "Open to the LAN", private: "Private", direct: "Only the two of you" };
const TICK_MS = 400;
/** A line of this age waits so long for its notification. The terminal has the same times. */
const [OLD_MS, POSITION_MS] = [5000, 5000];

/** @type {(room: Room) => string} */
function describe({ name, kind, peers, sync, state, lifetime }) {
  const catchingUp = typeof sync === "object" && `catching up: ${sync.catching_up.held} of ${sync.catching_up.of}`;
  const link = peers === 0 ? "no other node" : `${peers} ${peers === 1 ? "peer" : "peers"}`;
  const trouble = ["paused", "failed"].includes(state) && state;
  const readers = teamNameOf(name) ? "The whole team" : AUDIENCE[kind];
  const audience = lifetime ? `${readers}, keeps ${lifetime}` : readers;
  return [audience, link, trouble || catchingUp || (sync === "in_sync" && "in sync")].filter(Boolean).join(" · ");
}

export class Chat {
  room = "";
  #state;
  #remembered;
  /** What only this tab remembers. */
  #tab;
  #positions;
  #partners;
  #outbox;
  #composer;
  #typing;
  /** @type {Transcript | null} */
  #transcript = null;

  /** @param {State} state */
  constructor(state) {
    this.#state = state;
    this.#remembered = new Remembered(state.me);
    this.#tab = new Remembered(state.me, "sessionStorage");
    this.#positions = state.guest ? new GuestPositions(this.#remembered, state.me) : new Positions(this.#remembered);
    this.#composer = new Composer(this.#remembered, {
      send: (input) => {
        // Not when it is confirmed: that may follow a reconnection, and would skip what was missed.
        const isNewLine = "line" in input ? !/^\/(?!\/|me |reply )/.test(input.line) : input.post.do === "reply";
        if (isNewLine && isConnected()) this.#transcript?.jump(null);
        this.#outbox.add(this.room, input);
      },
      lastOwn: () =>
        this.#transcript?.visible.findLast((line) => line.author === state.me && !line.deleted && !line.earlier),
      // A room that was just entered is not listed yet.
      forgets: (room) => (room.startsWith("p/") || !!teamNameOf(room)) && this.#info(room)?.lifetime !== null,
    });
    this.#typing = new Typing(state, this.#remembered, this.command);
    this.#partners = new Partners(this.#remembered, (from, to) => {
      this.#composer.carryOver(from, to);
      if (this.room === from) this.open(to);
    });
    this.#outbox = new Outbox(state.me, this.#partners, {
      giveBack: (room, text) => this.#composer.giveBack(room, text),
      done: ({ room, input }, output) => {
        if (output.entered) this.#composer.carryOver(room ?? "", output.entered);
        this.#show(room ?? "", input, output);
      },
    });
    byId("to-newest").addEventListener("click", () => this.#transcript?.jump(null));
    const wanted = this.#tab.get("room") || this.#remembered.get("room");
    const last = state.rooms.find(({ name }) => name === wanted) ?? state.rooms[0];
    this.open(last?.name ?? "");
    followTeams(() => this.#showState());
    this.#loadTeams();
    void this.#keepUpToDate();
  }

  get me() {
    return this.#state.me;
  }

  get rooms() {
    return this.#state.rooms;
  }

  /** @type {import("./teams/dialog.js").OpenTeam} */
  #openTeam = async (name, tab) => (await import("./teams/dialog.js")).showTeam(this, name, tab);

  /** @type {(invitation: string) => Promise<void>} */
  joinTeam = async (invitation) => (await import("./teams/start.js")).joinTeam(this, invitation);

  #loadTeams() {
    if (!this.#state.guest) void loadTeams().catch(tryLater);
  }

  /** @type {(room: string, key?: string) => void} */
  open(room, key) {
    void this.#noteSeen();
    this.room = room;
    for (const memory of [this.#tab, this.#remembered]) memory.set("room", room);
    this.#transcript?.close();
    this.#transcript = room ? new Transcript(this.reader(), this.#positions.update(room)) : null;
    if (key) this.#transcript?.jump(key);
    if (!room) byId("log").replaceChildren();
    byId("topic").textContent = "";
    this.#composer.open(room);
    this.#typing.open(room);
    this.#showState();
    void this.#showAbout().catch(tryLater);
  }

  /** @type {(room: string, key: string) => Promise<void>} */
  async jump(room, key) {
    if (!this.#info(room)) await this.command(`/join ${room}`);
    this.open(room, key);
  }

  /**
   * Runs the slash command behind a control, at once.
   * @type {(line: string, room?: string) => Promise<void>}
   */
  command = async (line, room = this.room) => {
    const output = await submit({ room: room || null, input: { line } });
    if (output) this.#show(room, { line }, output);
  };

  /** @type {(room: string, input: Input, output: Output) => void} */
  #show(room, input, { posted, entered, left, data, hits, notices }) {
    if (entered || (left && room === this.room)) this.open(entered ?? "");
    const [title = ""] = "line" in input ? input.line.split(" ") : [];
    if (hits.length)
      void attempt(async () =>
        (await import("./panels/search.js")).showHits(title, hits, (room, key) => this.open(room, key)),
      );
    else if (data.length) openDialog(title, h("pre", {}, data.join("\n")), ...notices.map((text) => h("p", {}, text)));
    else if ("line" in input && /^\/team\s+remove\s/i.test(input.line)) notices.forEach(keepResult);
    else notices.forEach((text) => toast(text));
    if (!posted && !this.#state.guest) void this.#showWaiting().catch(tryLater);
  }

  async #showWaiting() {
    await this.#partners.refresh();
    await showInbox(this.command, (room) => (this.open(room), this.command("/accept", room)), this.joinTeam);
    // In a room that others hold this node back from, the answer takes seconds.
    void showAlerts(() => this.room, this.command).catch(tryLater);
  }

  /** @param {Push} push */
  receive(push) {
    this.#typing.receive(push);
    if (push.push === "state") {
      this.#state = push;
      this.#showState();
    } else if (push.push === "teams") {
      if (push.news) toast(push.news);
      this.#loadTeams();
    } else if (push.push === "lines") this.#receiveLines(push);
    else if (push.push === "notice") toast(push.text, true);
    else if (push.push === "inbox") void this.#showWaiting().catch(tryLater);
    else if (push.push === "position") this.#positions.stale.add(push.room);
    else if (push.push === "left" && push.room === this.room) void this.#leave(push.room);
    else if (push.push === "reload") {
      for (const { name } of push.room ? [{ name: push.room }] : this.#state.rooms) this.#positions.stale.add(name);
      if (!push.room) this.#transcript?.resume();
      else if (push.room === this.room) this.#transcript?.reload();
      if (!push.room) this.#loadTeams();
      if (!push.room && !this.#state.guest) this.receive({ push: "inbox" });
    }
    // The timers of a tab in the background may wait for a minute.
    if (document.hidden) void this.#recount();
  }

  /** @param {string} room */
  async #leave(room) {
    // A conversation may only have got another alias.
    if (this.#partners.authorOf(room)) await this.#partners.refresh().catch(tryLater);
    if (room === this.room) (this.open(""), toast(`You have left ${room}.`));
  }

  /** @param {string} name */
  #info(name) {
    return this.#state.rooms.find((room) => room.name === name);
  }

  /** @returns {Reader} */
  reader() {
    const { room } = this;
    const copiesStay = "Its signed bytes stay on the members' disks, and release 0.4 still shows it.";
    /** @type {Reader} */
    const reader = {
      room,
      kind: this.#info(room)?.kind,
      partner: this.#partners.authorOf(room),
      me: this.#state.me,
      nick: this.#info(room)?.nick ?? null,
      isGuest: this.#state.guest,
      post: (post) => this.#outbox.add(room, { post }),
      compose: (kind, line) => this.#composer.begin(kind, line),
      pickEmoji: async (line) =>
        (await import("./composer/picker.js")).pickEmoji(room, "React", (emoji) => toggleReaction(line, emoji, reader)),
      askToDelete: (line) =>
        confirm("Delete this message?", copiesStay, "Delete", () => reader.post({ do: "delete", to: line.key })),
      jump: (key) => this.#transcript?.jump(key),
    };
    return reader;
  }

  /** @param {Push & {push: "lines"}} push */
  #receiveLines(push) {
    const { room, kind, added } = push;
    if (room === this.room) this.#transcript?.receive(push);
    const [info, read] = [this.#info(room), this.#positions.known.get(room)?.read ?? ""];
    const news = added.filter(
      (line) => line.author !== this.#state.me && !line.muted && (line.key > read || line.delay !== null),
    );
    if (push.changed.some((line) => line.deleted)) (this.#positions.stale.add(room), byId("spoken").replaceChildren());
    const last = news.at(-1);
    if (last && room === this.room && news.length < 4) byId("spoken").textContent = `${last.nick}: ${last.text}`;
    const isForMe = (/** @type {Line} */ line) =>
      kind === "direct" || isFor(line, { me: this.#state.me, nick: info?.nick });
    if (news.length) this.#positions.arrived(room, news, isForMe);
    if (room !== this.room || !isAttended()) void this.#notify(room, news.filter(isForMe));
  }

  /**
   * Lines that arrive late may have been read on another device, whose position comes a moment later.
   * @type {(room: string, lines: Line[]) => Promise<void>}
   */
  async #notify(room, lines) {
    if (!this.#state.guest && lines.some((line) => Date.now() - line.time > OLD_MS)) {
      await sleep(POSITION_MS);
      const { read, unread } = (await this.#positions.update(room)) ?? {};
      lines = lines.filter((line) => line.key > (read ?? "") || (line.delay !== null && unread));
    }
    notify(room, lines, (key) => this.open(room, key));
  }

  #showState() {
    const info = this.#info(this.room);
    const team = teamNameOf(this.room);
    update(byId("room-name"), this.room, () =>
      team
        ? [h("span", { class: "team-prefix" }, `${team}/`), new Text(this.room.slice(team.length + 1))]
        : [new Text(this.room || "No room")],
    );
    byId("room-state").textContent = info ? describe(info) : "";
    byId("own-nick").textContent = info?.nick ?? this.#state.me.slice(0, 8);
    showRooms(this.#state.rooms, this.room, this.#positions, (room) => this.open(room), this.#openTeam);
    showTeamBanners(this.room, this.#openTeam);
  }

  async #showAbout() {
    const reader = this.reader();
    const { topic, members, hint } = reader.room
      ? await call("about", { room: reader.room })
      : { topic: null, members: [], hint: null };
    if (reader.room !== this.room) return;
    byId("topic").textContent = byId("topic").title = topic ?? "";
    showHint(reader.room, hint, this.command);
    this.#typing.name(members);
    showMembers(reader, members, (line) => attempt(() => this.command(line, reader.room)), this.#openTeam);
    if (!reader.isGuest) await this.#showWaiting();
  }

  /** No push reports the progress of a fetch, or a receipt. */
  async #refreshVisible() {
    const [{ room }, transcript] = [this, this.#transcript];
    const keys = (transcript?.visible ?? []).filter((line) => !line.settled).map((line) => line.key);
    if (keys.length) transcript?.receive({ added: [], changed: await call("refresh", { room, keys }) });
  }

  async #noteSeen() {
    const { read, unread } = this.#positions.known.get(this.room) ?? {};
    const seen = this.#transcript?.look(read ?? "");
    // Lines that have arrived late are unread, though they stand before the position.
    const clearsLate = seen === read && unread && this.#transcript?.isAtEnd;
    if (seen && (seen > (read ?? "") || clearsLate)) await this.#positions.update(this.room, seen);
  }

  async #recount() {
    await this.#positions.recount(this.#state.rooms);
    this.#showState();
  }

  async #keepUpToDate() {
    // In a room that was never seen, only what comes after the first count is unread.
    await this.#recount();
    for (let tick = 1; ; tick++) {
      await sleep(TICK_MS);
      this.#transcript?.followZone();
      await this.#noteSeen();
      await this.#recount();
      if (tick % 2 === 0 && !document.hidden) await this.#refreshVisible().catch(tryLater);
      // No push reports a new name, or an invitation that expires.
      if (tick % 12 === 0 && !document.hidden && teams.length) this.#loadTeams();
      if (tick % 6 === 0 && !document.hidden) await this.#showAbout().catch(tryLater);
    }
  }
}
