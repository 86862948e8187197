// The run, its film and the moment that is shown. Every change to the run has the program replay it from the start.
//
// A run is a lesson, a design, a seed and actions; its script is the same as text. The film is all that happens in a run,
// and a scene is the film at one time. An action is a line that begins with its time, such as `1500 crash ann`.

import { byId, messageOf } from "../dom.js";

/** @import { Changes, Conditions, Design, Film, Packet, Run, Scene, Selection, Verdict } from "./types.js" */

/** How much slower than life packets move. */
const SLOW_MOTION = 14;
/** The longest wait, in real milliseconds, while nothing moves. */
const LULL = 500;
/** How much faster packets move while nodes only compare fingerprints. */
const ROUTINE_SPEEDUP = 4;
/** The most real milliseconds that one frame counts for, so that a tab that was hidden goes on where it was. */
const MAX_FRAME = 200;
/** Matches the layouts of lab.css in which the network is always in sight. */
export const isWide = matchMedia("(min-width: 1000px), (min-width: 600px) and (orientation: landscape)");
export const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

/** @type {<T>(changes: Changes<T>, time: number) => T | undefined} */
const valueAt = (changes, time) => changes.findLast(([at]) => at <= time)?.[1];

/** @type {(time: number) => string} */
export const seconds = (time) => `${(Math.floor(time) / 1000).toFixed(3)} s`;

/** @type {(run: Run) => string} */
export const scriptOf = ({ lesson, design, seed, actions }) => [`${lesson} ${design} ${seed}`, ...actions].join("\n");

/** @type {(script: string) => Promise<{run: Run, film: Film}>} */
export async function replay(script) {
  const response = await fetch("run", { method: "POST", body: script }).catch(() => {
    throw new Error("the lab does not answer; start `distchat lab` again");
  });
  if (!response.ok) throw new Error(await response.text());
  const [head = "", ...actions] = script.trimEnd().split(/\r?\n/);
  const [lesson, design, seed] = head.split(" ");
  return { run: /** @type {Run} */ ({ lesson, design, seed: Number(seed), actions }), film: await response.json() };
}

/** Returns the times at which something happens. @type {(film: Film) => number[]} */
function momentsOf({ actions, log, nodes, verdicts, packets, end }) {
  const changes = [actions, log, verdicts, ...nodes].flatMap((changes) => changes.map(([at]) => at));
  // Packets that left together have spread out a little later, and are easier to choose.
  const flights = packets.flatMap(({ sent, ends }) => [sent, Math.min(sent + 25, ends), ends]);
  return [...new Set([...changes, ...flights, end])].filter((at) => at <= end).sort((a, b) => a - b);
}

/** @type {(action: string) => number} */
const timeOf = (action) => parseInt(action);

/** Adds an action after all others of its time or earlier. @type {(actions: string[], action: string) => string[]} */
const withAction = (actions, action) => [...actions, action].sort((a, b) => timeOf(a) - timeOf(b));

/** @type {(packet: Packet, time: number) => boolean} */
const isUnderWay = ({ sent, ends }, time) => sent <= time && time < ends;

/** @type {(a: Packet, b: Packet) => boolean} */
export const haveSameRoute = (a, b) => a.from === b.from && a.to === b.to;

/**
 * Finds the packet of the other design's film that does the job of a dropped one. It brings the same message to the
 * same node, from the same sender if possible. Failing that, it takes the same route.
 * @type {(dropped: Packet, film: Film, postsBefore: Film["posts"]) => Packet | undefined}
 */
function counterpartOf(dropped, film, postsBefore) {
  /** @param {Packet} packet */
  const distance = (packet) => Math.abs(packet.sent - dropped.sent);
  // A packet that is lost ends before it arrives.
  const arriving = film.packets.filter(({ to, ends, arrives }) => to === dropped.to && ends === arrives);
  arriving.sort((a, b) => distance(a) - distance(b));

  // Indices may differ between the films, because a post can be impossible in one design.
  const texts = dropped.posts.map((post) => postsBefore[post]?.text);
  const withSameMessage = arriving.filter(({ posts }) => posts.some((post) => texts.includes(film.posts[post]?.text)));
  /** @param {Packet} packet */
  const hasSameSender = (packet) => packet.from === dropped.from;
  return withSameMessage.find(hasSameSender) ?? withSameMessage[0] ?? arriving.find(hasSameSender);
}

/** Returns the action that drops a packet halfway. @type {(packet: Packet, film: Film) => string} */
function dropAction(packet, film) {
  const time = Math.floor((packet.sent + packet.arrives) / 2);
  const onRoute = film.packets.filter((other) => haveSameRoute(other, packet) && isUnderWay(other, time));
  return `${time} drop ${packet.from} ${packet.to} ${onRoute.indexOf(packet)}`;
}

/**
 * Returns a run with the same faults in another design. The designs send their packets at different times, so each
 * `drop` action is aimed anew. One whose packet has no counterpart stays as it is.
 * @type {(run: Run, film: Film, design: Design) => Promise<Run>}
 */
async function translate(run, film, design) {
  let pending = film.packets.filter((packet) => packet.dropped_by !== null);
  /** @type {(action: string, index: number) => boolean} */
  const isPending = (_, index) => pending.some((packet) => packet.dropped_by === index);
  let actions = run.actions.filter((action, index) => !isPending(action, index));

  // A drop changes the packets after it, so each round places only the earliest drop.
  while (pending.length > 0) {
    const { film: otherFilm } = await replay(scriptOf({ ...run, design, actions }));
    const candidates = pending.flatMap((dropped) => {
      const counterpart = counterpartOf(dropped, otherFilm, film.posts);
      return counterpart ? [{ dropped, action: dropAction(counterpart, otherFilm) }] : [];
    });
    const [earliest] = candidates.sort((a, b) => timeOf(a.action) - timeOf(b.action));
    if (!earliest) break;
    actions = withAction(actions, earliest.action);
    pending = pending.filter((packet) => packet !== earliest.dropped);
  }
  for (const action of run.actions.filter(isPending)) actions = withAction(actions, action);
  return { ...run, design, actions };
}

export class Player {
  time = 0;
  speed = 1;
  /** This stays false when a run reaches its end, so that the run plays on when an action is added. */
  isPaused = true;
  /** @type {Selection} */
  selection = {};
  /** @type {Map<string, Run>} What the learner has last made of each lesson. */
  latest = new Map();
  /** The scripts on both sides of the last switch of the design. */
  #lastSwitch = { from: "", to: "" };
  #frame = 0;
  #loading = Promise.resolve(true);

  /** @param {{run: Run, film: Film}} first @param {(player: Player) => void} draw */
  constructor({ run, film }, draw) {
    this.run = run;
    this.film = film;
    this.moments = momentsOf(film);
    this.draw = () => draw(this);
  }

  /** @returns {Scene} */
  get scene() {
    const { film, time } = this;
    return {
      nodes: film.nodes.flatMap((changes) => valueAt(changes, time) ?? []),
      packets: film.packets.filter((packet) => isUnderWay(packet, time)),
      conditions: /** @type {Conditions} */ (valueAt(film.conditions, time)),
      verdict: /** @type {Verdict} */ (valueAt(film.verdicts, time)),
    };
  }

  get moment() {
    return this.moments.findLastIndex((at) => at <= this.time);
  }

  get link() {
    return `${location.origin}/#${new URLSearchParams({ run: scriptOf(this.run), at: String(Math.floor(this.time)) })}`;
  }

  /**
   * Replaces the run, after all earlier changes. Returns false, and says why, if it is refused.
   * @param {() => string | Promise<string>} script @param {number} time @param {string} refusal
   */
  load(script, time, refusal = "That cannot be done") {
    this.#loading = this.#loading.then(async () => {
      cancelAnimationFrame(this.#frame);
      try {
        const { run, film } = await replay(await script());
        this.#show(run, film, time);
        byId("problem").textContent = "";
        return true;
      } catch (error) {
        byId("problem").textContent = `${refusal}: ${messageOf(error)}.`;
        return false;
      } finally {
        this.#animate();
      }
    });
    return this.#loading;
  }

  /** @param {Run} run @param {Film} film @param {number} time */
  #show(run, film, time) {
    const linkBefore = this.link;
    const scriptBefore = scriptOf(this.run);
    this.run = run;
    this.film = film;
    this.moments = momentsOf(film);
    this.time = Math.min(time, film.end);
    this.selection = { node: this.selection.node };
    this.latest.set(run.lesson, run);

    // The browser's Back button undoes a change. A run that came by the address bar has its entry already.
    const scriptInAddress = new URLSearchParams(location.hash.slice(1)).get("run") ?? scriptBefore;
    const needsEntry = scriptInAddress === scriptBefore && scriptOf(run) !== scriptBefore;
    if (needsEntry) {
      history.replaceState(null, "", linkBefore);
      history.pushState(null, "", this.link);
    } else {
      history.replaceState(null, "", this.link);
    }
  }

  /** Returns the run's script for a design. Switching straight back restores the run exactly. @param {Design} design */
  async switchedScript(design) {
    const from = scriptOf(this.run);
    if (design === this.run.design) return from;
    if (from === this.#lastSwitch.to) return this.#lastSwitch.from;
    const to = scriptOf(await translate(this.run, this.film, design));
    this.#lastSwitch = { from, to };
    return to;
  }

  /** @param {(actions: string[]) => string[]} change */
  edit(change) {
    return this.load(() => scriptOf({ ...this.run, actions: change(this.run.actions) }), Math.floor(this.time));
  }

  /** Adds an action now. Later ones stay. @param {string} action */
  act(action) {
    const line = `${Math.floor(this.time)} ${action}`;
    return this.edit((actions) => withAction(actions, line));
  }

  /** @param {Selection} selection */
  select(selection) {
    this.selection = selection;
    // On a phone, the inspector scrolls the network out of sight.
    if (!isWide.matches) this.pause();
    this.draw();
    byId("inspector").focus();
  }

  pause(time = this.time) {
    this.time = time;
    this.isPaused = true;
    this.#animate();
  }

  stepBack() {
    const shownTime = Math.floor(this.time);
    this.pause(this.moments.findLast((at) => at < shownTime));
  }

  stepForward() {
    this.pause(this.moments[this.moment + 1]);
  }

  toggle() {
    const hasEnded = this.time >= this.film.end;
    this.isPaused = !this.isPaused && !hasEnded;
    if (hasEnded) this.time = 0;
    this.#animate();
  }

  #animate(before = performance.now()) {
    cancelAnimationFrame(this.#frame);
    this.draw();
    if (this.isPaused || this.time >= this.film.end) return;
    this.#frame = requestAnimationFrame((now) => {
      this.#advance(Math.max(0, Math.min(now - before, MAX_FRAME)) * this.speed);
      this.#animate(now);
    });
  }

  /** Returns the simulated time that passes in a real millisecond. @param {number} gap From this moment to the next. */
  #rate(gap) {
    const { packets, verdict } = this.scene;
    if (packets.length === 0) return Math.max(gap / LULL, 1 / SLOW_MOTION);
    const isRoutine = verdict.agreement !== "in-flight" && packets.every(({ kind }) => kind === "hello");
    return (isRoutine ? ROUTINE_SPEEDUP : 1) / SLOW_MOTION;
  }

  /** @param {number} elapsed Real milliseconds. */
  #advance(elapsed) {
    while (elapsed > 0 && this.time < this.film.end) {
      const [last = 0, next = this.film.end] = this.moments.slice(this.moment, this.moment + 2);
      const rate = this.#rate(next - last);
      const needed = (next - this.time) / rate;
      this.time = elapsed < needed ? this.time + elapsed * rate : next;
      elapsed -= needed;
    }
  }
}
