// The chat: connects the program's pushes, the current room, and the parts of the page.

import { GuestReplies } from "./attention/guest-replies.js";
import { Inbox } from "./attention/inbox.js";
import { Lobby } from "./attention/lobby.js";
import { notifyOfLines, notifyOfPush } from "./attention/notifier.js";
import { GuestPositions, Positions, shownCount } from "./attention/positions.js";
import { press } from "./buttons.js";
import { Composer, composerOf } from "./composer/composer.js";
import { Contexts } from "./composer/contexts.js";
import { Drafts } from "./composer/drafts.js";
import { Outbox, Partners } from "./composer/outbox.js";
import { Target } from "./composer/target.js";
import { call, isConnected, tryLater } from "./connection.js";
import { viewFor } from "./controls.js";
import { beforeCover, endGlimpse, isGlimpse } from "./cover.js";
import { choose, confirm, openDialog } from "./dialogs.js";
import { Remembered, attempt, byId, errorToast, focusInput, h, isAttended, sleep, toast, update } from "./dom.js";
import { coversChat, isPanelRead, linesInPanel, makeWayFor, updatePanel } from "./lists/panel.js";
import { exactWords, plainWords } from "./notices.js";
import { showAlerts } from "./panels/alerts.js";
import { showHint } from "./panels/hint.js";
import { showHeader, showOnline, showTopic } from "./panels/header.js";
import { hideNoRoom, showNoRoom } from "./panels/no-room.js";
import { showOwnName, showTakenName } from "./panels/own-name.js";
import { showRooms } from "./panels/sidebar.js";
import { showMembers } from "./people/members.js";
import { renderWaiting } from "./people/waiting.js";
import { isBy, senderOf, textOf } from "./sender.js";
import { keepResult, showTeamBanners } from "./teams/banners.js";
import { followTeams, isListed, loadTeams, siblingRoom, teamNameOf } from "./teams/list.js";
import { uniqueFirstName } from "./transcript/address.js";
import { isFor } from "./transcript/line.js";
import { calledName } from "./transcript/markup.js";
import { Transcript } from "./transcript/transcript.js";
import { Typing } from "./typing.js";
import { effectOfDeleting, indexTitles, roomLabel, typedWords } from "./words.js";

/** @import { About, Button, Input, Line, Member, Output, Push, State } from "./types.js" */
/** @import { Reader } from "./transcript/line.js" */
/** @typedef {Output & {notices: string[]}} WordedOutput An output with its notices in words. */

const TICK_MS = 400;
/** If more lines arrive at once, a screen reader announces none. */
const MAX_SPOKEN = 3;
/** A typed command that posts no new line: any but `/me` and `/reply`. Two slashes begin a text. */
const OTHER_COMMAND = /^\/(?!\/|me |reply )/;

const isWatched = () => isAttended() && !coversChat();

export class Chat {
  room = "";
  inbox = new Inbox(this);
  lobby = new Lobby();
  state;
  #remembered;
  #guestReplies;
  /** What only this tab remembers. */
  #tab;
  positions;
  #partners;
  /** @type {Outbox} */
  #outbox;
  drafts;
  contexts;
  /** @type {Composer} */
  #composer;
  typing;
  /** @type {Transcript | null} */
  #transcript = null;
  /** @type {Member[] | null} Those of the current room, once they are known. */
  #members = null;
  /** The key of the last line that was sent to the current room. */
  #lastPosted = "";

  /** @param {State} state */
  constructor(state) {
    this.state = state;
    this.#remembered = new Remembered(state.me);
    this.#tab = new Remembered(state.me, "sessionStorage");
    this.positions = state.guest
      ? new GuestPositions(this.#remembered, (room) => this.reader(room))
      : new Positions(this.#remembered);
    this.#guestReplies = state.guest ? new GuestReplies(this.#remembered) : null;
    this.drafts = new Drafts(this.#remembered, (room) => this.#mayForget(room));
    this.contexts = new Contexts(new Drafts(this.#tab, (room) => this.#mayForget(room)));
    this.#composer = new Composer(byId("composer"), this, {
      send: (input, target) => this.send(input, { target: target ?? null }),
      target: new Target(state.me, () => this.#candidates()),
      lastOwn: () =>
        this.#transcript?.visible.findLast((line) => isBy(line, state.me) && !line.deleted && !line.earlier),
    });
    this.typing = new Typing(state, this.#remembered, this.command);
    this.#partners = new Partners(this.#remembered, (from, to) => {
      this.#composer.carryOver(from, to);
      if (this.room === from) this.open(to);
    });
    this.#outbox = new Outbox(state.me, this.#partners, {
      mayStore: (room, text) => this.drafts.mayStore(room, text),
      resume: (room, text, { input, thread }) =>
        !!(thread ? composerOf(thread) : this.#composer)?.resume(room, text, input),
      giveBack: (room, text, thread) => {
        if (thread) this.drafts.giveBack(room, text, thread);
        else this.#composer.giveBack(room, text);
      },
      offerFile: (item, text) => void attempt(() => this.#offerFile(item, text)),
      done: ({ room, input, thread }, output) => {
        if (output.posted && room === this.room && !thread) this.#lastPosted = output.posted;
        if (output.entered && !thread) this.#composer.carryOver(room ?? "", output.entered);
        const [typedCommand = ""] = "line" in input ? input.line.split(" ") : [];
        // Whoever types a command is told the names and commands to type next.
        const notices = output.notice_parts.map(OTHER_COMMAND.test(typedCommand) ? typedWords : plainWords);
        this.#showOutput(room ?? "", typedCommand, { ...output, notices });
      },
    });
    for (const id of ["to-newest", "mark-read"])
      byId(id).addEventListener("click", () => {
        this.#readToEnd();
        focusInput();
      });
    byId("mark-read").addEventListener("click", () => {
      if (this.hasInbox) void attempt(() => call("room-read", { room: this.room }));
    });
    byId("to-unread").addEventListener("click", () => {
      this.positions.marked.delete(this.room);
      this.#transcript?.jumpToUnread();
      byId("log").focus();
    });
    const last = this.#firstRoom(state);
    // Setting the room first keeps `open` from taking this for a return to the room, which would end its unread mark.
    this.room = last?.name ?? "";
    this.#showRoomNames();
    this.open(this.room);
    this.inbox.addEventListener("change", () => this.#showUnreadReplies());
    this.#guestReplies?.addEventListener("change", () => this.#showUnreadReplies());
    this.#findMissedReplies();
    beforeCover(() => void this.#noteSeen());
    followTeams(() => this.#showTeams());
    document.addEventListener("visibilitychange", () => this.#subscribe());
    this.#loadTeams();
    void this.#keepUpToDate();
  }

  get me() {
    return this.state.me;
  }

  get rooms() {
    return this.state.rooms;
  }

  /** Whether the node says what concerns the user. */
  get hasInbox() {
    return !this.state.guest;
  }

  /** The transcript's lines on the screen. */
  get visible() {
    return this.#transcript?.visible ?? [];
  }

  get lastInThread() {
    return this.#transcript?.lastInThread;
  }

  /** The lines that the user is looking at, also in a thread. */
  get seen() {
    const isRoomRead = isWatched() && !this.#transcript?.isPassing;
    return [...(isRoomRead ? this.visible : []), ...(isPanelRead() ? linesInPanel() : [])];
  }

  /**
   * Takes what was typed in the room's input, or in a thread's.
   * @type {(input: Input, typedAt: {thread?: string, target?: string | null}) => void}
   */
  send(input, typedAt) {
    const view = "line" in input && viewFor(this, input.line);
    if (view) return void attempt(view);
    // The view goes to the end now, and not when the post is confirmed: after a reconnection, that would skip the missed lines.
    const isNewLine = "line" in input ? !OTHER_COMMAND.test(input.line) : input.post.do === "reply";
    if (isNewLine && !typedAt.thread && isConnected()) this.#readToEnd();
    this.#outbox.add(this.room, input, typedAt);
  }

  /** @type {(item: import("./composer/outbox.js").Item, text: string) => Promise<void>} */
  async #offerFile({ room, input, thread }, text) {
    const { offer } = await import("./files/preview.js");
    // After a wait, the user may be typing something else, which the dialog would take for its caption.
    const isBusy = this.drafts.get(room ?? "", thread) !== text || !!document.querySelector("dialog[open]");
    if (room !== this.room || isBusy) {
      errorToast(`A text is too long for a message. It is a draft in ${roomLabel(room ?? "")}: send it again there.`);
      return;
    }
    const to = "post" in input && "to" in input.post ? input.post.to : undefined;
    const sent = () => {
      this.drafts.takeBack(room, text, thread);
      this.#composer.showDraft();
    };
    const note = "This text is too long for a message. You can share it as a file.";
    const file = new File([text], "message.txt", { type: "text/plain" });
    offer(this.reader(room), [file], { to, isInThread: !!thread, note, sent });
  }

  /**
   * A tab that is loaded again stays in its room. With a team, a new tab begins in no public room unless the user has named
   * rooms, since what they write first is probably meant for colleagues.
   * @param {State} state
   */
  #firstRoom({ rooms, names_rooms: namesRooms }) {
    const ofTab = rooms.find(({ name }) => name === this.#tab.get("room"));
    if (ofTab) return ofTab;
    const lastShown = rooms.find(({ name }) => name === this.#remembered.get("room"));
    const listed = rooms.filter(isListed);
    if (namesRooms) return lastShown ?? listed[0];
    if (lastShown && lastShown.kind !== "public") return lastShown;
    const ofTeams = listed.filter(({ name }) => teamNameOf(name));
    const ofTeam = ofTeams.find(({ name }) => name.endsWith("/general")) ?? ofTeams[0];
    return ofTeam ?? lastShown ?? listed.find(({ kind }) => kind === "private") ?? listed[0];
  }

  /** Returns the lines that a typed command may be about. */
  #candidates() {
    const lines = this.#transcript?.newest;
    if (!lines) return null;
    const hasLastPosted = this.#transcript?.reaches(this.#lastPosted);
    return { lines, lacksOwn: !this.#outbox.isEmpty || !hasLastPosted };
  }

  #readToEnd() {
    this.positions.marked.delete(this.room);
    this.#transcript?.jumpToNewest();
  }

  /** @type {(who: {author: string, nick: string}, anchor: Element) => Promise<void>} */
  showPerson = (who, anchor) => attempt(async () => (await import("./people/person.js")).showPerson(this, who, anchor));

  /** @type {import("./teams/dialog.js").OpenTeam} */
  openTeam = async (name, tab) => (await import("./teams/dialog.js")).showTeam(this, name, tab);

  /** @type {(invitation: string) => Promise<void>} */
  joinTeam = async (invitation) => (await import("./teams/start.js")).joinTeam(this, invitation);

  #loadTeams() {
    if (!this.state.guest) void loadTeams().catch(tryLater);
  }

  /**
   * Shows a room, at the line `key` if one is given, and there at `text`.
   * @type {(room: string, key?: string, text?: string) => void}
   */
  open(room, key, text) {
    const isJumpWithinRoom = key && room === this.room;
    if (!isJumpWithinRoom) void this.#noteSeen();
    makeWayFor(room);
    endGlimpse();
    const position = room ? this.positions.update(room) : null;
    if (room !== this.room) {
      void position?.then(() => this.positions.marked.delete(room));
      this.#clearMembers();
      this.#lastPosted = "";
    }
    const previous = this.room;
    this.room = room;
    for (const memory of [this.#tab, this.#remembered]) memory.set("room", room);
    this.#transcript?.close();
    const isSyncing = () => typeof this.#info(room)?.sync === "object";
    this.#transcript = position && new Transcript(this.reader(), position, { isWatched, isSyncing });
    this.#showUnreadReplies();
    if (key) this.#transcript?.jump(key, text);
    if (room) hideNoRoom();
    else showNoRoom(this, previous);
    showTopic("", [], this.reader());
    this.#composer.open(room);
    this.typing.open(room);
    this.#showState();
    if (!room) this.#showAbout({ topic: null, members: [], hint: null });
    this.#subscribe();
    void this.#composer.refreshQuote().catch(tryLater);
    this.rescueReplies();
    if (key) return;
    focusInput();
    // A dialog that has led here gives the focus back to its opener.
    document.querySelector("dialog[open]")?.addEventListener("close", () => focusInput(), { once: true });
  }

  /**
   * Goes to a message. A reply is shown in its thread, from where `back` returns to the list that has led there.
   * @type {(room: string, key: string, back?: () => unknown, text?: string) => Promise<void>}
   */
  async jump(room, key, back, text) {
    if (!this.#info(room)) await this.command({ do: "join", room });
    const [line] = (await call("refresh", { room, keys: [key] }).catch(tryLater)) ?? [];
    const isInThread = line?.thread && this.#info(room)?.kind !== "direct";
    if (isInThread) await (await import("./lists/thread.js")).showThread(this, room, key, back, text);
    else this.open(room, key, text);
  }

  /**
   * Carries out a button's command, at once.
   * @type {(button: Button, room?: string) => Promise<void>}
   */
  command = async (button, room = this.room) => {
    const output = await press(button, room || null, (question) => choose(question, exactWords));
    const title = button.do === "show_invitation" ? "Invitation" : "Result";
    if (!output) return;
    if (button.do === "new_room_here" && output.entered) this.#composer.carryOver(room, output.entered);
    const notices = await this.plainNotices(output);
    this.#showOutput(room, title, { ...output, notices });
  };

  /**
   * Words the notices of a button. They may name somebody who has only just become a contact.
   * @type {(output: Output) => Promise<string[]>}
   */
  async plainNotices({ notice_parts }) {
    const parts = notice_parts.flatMap((notice) => notice.parts);
    const namesContact = parts.some((part) => part.part === "room" && part.room.startsWith("dm/"));
    if (namesContact) await this.#showWaiting().catch(tryLater);
    return notice_parts.map(plainWords);
  }

  /** @type {(room: string, title: string, output: WordedOutput) => void} */
  #showOutput(room, title, { posted, entered, left, data, hits, notices, form }) {
    if (entered) this.open(entered);
    else if (left && room === this.room) this.open(siblingRoom(room, this.rooms) ?? "");
    if (hits.length)
      void attempt(async () => (await import("./lists/room.js")).showLines(this, title, hits[0]?.room ?? room, hits));
    else if (form === "toasts") notices.forEach((text) => toast(text));
    else if (form === "banners") notices.forEach(keepResult);
    else if (data.length) openDialog(title, h("pre", {}, data.join("\n")), ...notices.map((text) => h("p", {}, text)));
    else notices.forEach((text) => toast(text));
    // A command may have changed the members or the alerts.
    if (!posted && !this.state.guest) this.#subscribe();
  }

  async #showWaiting() {
    await this.#partners.refresh();
    await this.#partners.names.load().catch(tryLater);
    this.#showRoomNames();
    this.#showState();
    await this.inbox.loadWaiting();
    update(byId("inbox"), this.inbox.waiting, () => this.inbox.waiting.map((waiting) => renderWaiting(this, waiting)));
  }

  /** @param {Push} push */
  receive(push) {
    this.typing.receive(push);
    this.inbox.receive(push);
    this.lobby.receive(push);
    updatePanel(push);
    void notifyOfPush(this, push);
    switch (push.push) {
      case "state":
        this.#receiveState(push);
        break;
      case "teams":
        if (push.news_parts) toast(plainWords(push.news_parts));
        this.#loadTeams();
        break;
      case "lines":
        this.#receiveLines(push);
        break;
      case "missed":
        if (push.room === this.room) void this.#transcript?.expectMissed(push.first);
        break;
      case "about":
        if (push.room === this.room) this.#showAbout(push.about);
        break;
      case "alerts":
        showAlerts(push.alerts, this.room, this.command);
        break;
      case "counted":
        this.#takeCount(push);
        break;
      case "notice":
        errorToast(plainWords(push.text_parts));
        break;
      case "news":
        toast(plainWords(push.text_parts));
        break;
      case "inbox":
        void this.#showWaiting().catch(tryLater);
        break;
      case "position":
        this.positions.stale.add(push.room);
        break;
      case "left":
        if (push.room === this.room) void this.#leave(push.room);
        break;
      case "reload":
        if (push.room) this.#reloadRoom(push.room);
        else this.#reloadEverything();
        break;
    }
    // The timers of a tab in the background may wait for a minute.
    if (document.hidden) void this.#recount();
  }

  /** @param {State} state */
  #receiveState(state) {
    const before = this.#info(this.room);
    const hasOtherRooms = this.state.rooms.length !== state.rooms.length;
    this.state = state;
    this.#showRoomNames();

    const info = this.#info(this.room);
    if (info && !before) this.#subscribe();
    // What is highlighted depends on the user's name.
    const isRenamed = info && info.nick !== before?.nick;
    if (isRenamed) this.#transcript?.reload();
    if (hasOtherRooms) void this.inbox.reload();
    this.#showState();
  }

  /** @param {string} room */
  #reloadRoom(room) {
    this.positions.stale.add(room);
    if (room !== this.room) return;
    this.#transcript?.reload();
    this.#findMissedReplies();
    this.#dropCopies();
  }

  /** @returns {void} */
  #reloadEverything() {
    for (const { name } of this.state.rooms) this.positions.stale.add(name);
    this.#transcript?.resume();
    this.#findMissedReplies();
    this.#loadTeams();
    // After a lost connection, the program does not know what this page shows.
    this.#subscribe();
    this.#dropCopies();
    if (!this.state.guest) this.receive({ push: "inbox" });
  }

  /** What has been deleted, or has expired, must not stay outside the transcript. */
  #dropCopies() {
    byId("spoken").replaceChildren();
    void this.#composer.refreshQuote().catch(tryLater);
    this.rescueReplies();
  }

  /** Moves the drafts of threads that can no longer be opened to the room's input. */
  rescueReplies() {
    void this.#rescueReplies(this.room).catch(tryLater);
  }

  /** @param {string} room */
  async #rescueReplies(room) {
    const threads = this.drafts.threadsOf(room);
    if (!threads.length) return;
    const roots = await call("refresh", { room, keys: threads });
    for (const thread of threads) {
      const root = roots.find(({ key }) => key === thread);
      const isInReach = composerOf(thread) || (root && (!root.deleted || root.replies));
      const text = this.drafts.get(room, thread);
      if (isInReach || !text) continue;
      this.#composer.giveBack(room, text);
      this.drafts.keep(room, "", thread);
      toast(`The message that you were answering is gone. Your reply is now a draft in ${roomLabel(room)}.`);
    }
  }

  /** @param {string} room */
  async #leave(room) {
    // A conversation may only have got another alias.
    if (this.#partners.authorOf(room)) await this.#partners.refresh().catch(tryLater);
    if (room === this.room) {
      this.open("");
      toast(`You have left ${roomLabel(room)}.`);
    }
  }

  /** @param {string} name */
  #info(name) {
    return this.state.rooms.find((room) => room.name === name);
  }

  /**
   * Whether a room's messages may disappear. A room that was just entered is not listed yet, and so counts as one.
   * @param {string} room
   */
  #mayForget(room) {
    const isPrivate = room.startsWith("p/") || !!teamNameOf(room);
    const info = this.#info(room);
    return isPrivate && (!info || info.lifetime !== null);
  }

  #firstName(room = this.room) {
    if (this.hasInbox) return "";
    const members = room === this.room ? (this.#members ?? []) : [];
    const others = members.filter(({ author }) => author !== this.me).map(({ nick }) => nick);
    return uniqueFirstName(calledName(this.#info(room)?.nick ?? ""), others);
  }

  /** @returns {Reader} */
  reader(room = this.room) {
    const chat = this;
    /** @type {Reader} */
    const reader = {
      room,
      me: this.state.me,
      get kind() {
        return chat.#info(room)?.kind;
      },
      get partner() {
        return chat.#partners.authorOf(room);
      },
      get nick() {
        return chat.#info(room)?.nick ?? null;
      },
      get hasInbox() {
        return chat.hasInbox;
      },
      get firstName() {
        return chat.#firstName(room);
      },
      openThread: async (line) => {
        const { key } = this.#guestReplies?.unreadIn(line.key)[0] ?? line;
        await (await import("./lists/thread.js")).showThread(this, room, key);
      },
      markUnread: (line) => this.positions.markUnread(room, line.key),
      showAuthor: this.showPerson,
      isGuest: this.state.guest,
      post: (post) => this.#outbox.add(room, { post }),
      compose: (kind, line) => {
        makeWayFor(room);
        this.#composer.begin(kind, line);
      },
      get rooms() {
        return chat.rooms;
      },
      openRoom: (name) => (this.#info(name)?.closed ? this.command({ do: "join", room: name }) : this.open(name)),
      askToDelete: (line) =>
        confirm("Delete this message?", effectOfDeleting(line.key), "Delete", () =>
          reader.post({ do: "delete", to: line.key }),
        ),
      jump: (key) => {
        makeWayFor(room);
        this.#transcript?.jump(key);
      },
    };
    return reader;
  }

  /** @param {Push & {push: "lines"}} push */
  #receiveLines(push) {
    const { room, kind, added } = push;
    if (room === this.room) this.#transcript?.receive(push);
    const reader = this.reader(room);
    const read = this.positions.known.get(room)?.read ?? "";
    const news = added.filter(
      (line) => !isBy(line, this.state.me) && !line.muted && (line.key > read || line.delay !== null),
    );
    if (push.changed.some((line) => line.deleted)) this.positions.stale.add(room);
    if (room === this.room && push.changed.some((line) => line.deleted || line.edited)) this.#dropCopies();
    const last = news.at(-1);
    if (last && room === this.room && news.length <= MAX_SPOKEN)
      byId("spoken").textContent = `${senderOf(last)}: ${textOf(last)}`;
    const isForMe = (/** @type {Line} */ line) => kind === "direct" || isFor(line, reader);
    if (news.length && this.positions instanceof GuestPositions) this.positions.arrived(room, news);
    this.#guestReplies?.arrived(news, reader);
    if (!this.hasInbox) notifyOfLines(this, room, news.filter(isForMe));
  }

  #showUnreadReplies() {
    this.#transcript?.showUnreadReplies(this.#guestReplies?.counts ?? this.inbox.parts);
  }

  #findMissedReplies() {
    void this.#guestReplies?.catchUp(this.reader()).catch(tryLater);
  }

  #showState() {
    const info = this.#info(this.room);
    showHeader(this.room, info);
    showOwnName(this.state, info);
    showTakenName(this.state, info, this.#members ?? []);
    showRooms(this, this.#partners);
    const unread = this.positions.known.get(this.room)?.unread ?? 0;
    const staysUnread = unread > 0 && (this.positions.marked.has(this.room) || this.#transcript?.hasSkipped);
    const noun = unread === 1 ? "message" : "messages";
    byId("kept-unread").hidden = !staysUnread;
    byId("kept-count").textContent = staysUnread ? `${shownCount(unread)} new ${noun}` : "";
    showTeamBanners(this.room, this.openTeam);
  }

  /** Until the next room's members arrive, the tools beside them would act on the previous room. */
  #clearMembers() {
    this.#members = null;
    update(byId("members"), null, () => []);
  }

  #showRoomNames() {
    indexTitles(this.rooms.map(({ name }) => name));
    this.#composer.showRoomName();
    this.#transcript?.showRoomName();
  }

  /** A team has the titles of its rooms, and the user's role in it decides which tools stand beside the members. */
  #showTeams() {
    this.#showRoomNames();
    this.#showState();
    if (this.#members) showMembers(this, this.#members);
  }

  /** Asks the program to push what belongs around the current room, now and whenever it changes. */
  #subscribe() {
    void call("show", { room: this.room || null, visible: !document.hidden }).catch(tryLater);
  }

  /** @param {About} about */
  #showAbout({ topic, topic_links: links = [], members, may_miss_members: mayMissMembers = false, hint }) {
    showTopic(topic ?? "", links, this.reader());
    showHint(this.room, hint, this.command);
    this.typing.setMembers(members);
    const firstNameBefore = this.#firstName();
    this.#members = members;
    if (this.#firstName() !== firstNameBefore) this.#transcript?.reload();
    showMembers(this, members);
    showTakenName(this.state, this.#info(this.room), members);
    showOnline(members.filter(({ author, online }) => online && author !== this.me).length, mayMissMembers);
  }

  /** @param {Push & {push: "counted"}} count */
  #takeCount({ room, unread, mentions }) {
    const position = this.positions.known.get(room);
    if (!position || (position.unread === unread && position.mentions === mentions)) return;
    this.positions.known.set(room, { ...position, unread, mentions });
    this.#showState();
  }

  /** No push reports the progress of a fetch, or a receipt. */
  async #refreshVisible() {
    const { room } = this;
    const transcript = this.#transcript;
    const keys = [...this.visible, ...linesInPanel()].filter((line) => !line.settled).map((line) => line.key);
    if (!keys.length) return;
    const lines = { added: [], changed: await call("refresh", { room, keys }) };
    transcript?.receive(lines);
    const shown = linesInPanel().map((line) => JSON.stringify(line));
    const changed = lines.changed.filter((line) => !shown.includes(JSON.stringify(line)));
    updatePanel({ push: "lines", room, kind: this.#info(room)?.kind ?? "public", added: [], changed });
  }

  async #noteSeen() {
    const { read, unread, marked } = this.positions.known.get(this.room) ?? {};
    if (this.positions.marked.has(this.room)) return this.#transcript?.rewind(read ?? "");
    if (isGlimpse()) return;
    this.#guestReplies?.noteSeen(this.seen);
    void this.inbox.noteSeen(this.room, this.seen).catch(tryLater);
    const seen = this.#transcript?.readVisible(read ?? "", !!marked);
    if (!seen) return;
    // Lines that have arrived late are unread, though they stand before the position.
    const hasLateLines = unread && this.#transcript?.isAtEnd;
    if (seen > (read ?? "")) await this.positions.update(this.room, seen);
    else if (read && hasLateLines) await this.positions.clearLate(this.room, read);
  }

  async #recount() {
    await this.positions.recount(this.state.rooms);
    await this.lobby.check(this.state.rooms).catch(tryLater);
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
    }
  }
}
