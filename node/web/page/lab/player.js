// The run, its film and the moment that is shown. Every change to the run has the program replay it from the start.

import { byId, messageOf } from "../dom.js";

/** @import { Changes, Conditions, Film, Run, Scene, Selection, Verdict } from "./types.js" */

/** How much slower than life packets move. */
const SLOW_MOTION = 14;
/** The longest wait, in real milliseconds, while nothing moves. */
const LULL = 500;
export const isWide = matchMedia("(min-width: 1000px)");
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

export class Player {
  time = 0;
  speed = 1;
  /** A run that has merely reached its end goes on with the next action. */
  isPaused = true;
  /** @type {Selection} */
  selection = {};
  /** @type {Map<string, Run>} What the learner has last made of each lesson. */
  latest = new Map();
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
      packets: film.packets.filter(({ sent, ends }) => sent <= time && time < ends),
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
   * @param {() => string} script @param {number} time @param {string} refusal
   */
  load(script, time, refusal = "That cannot be done") {
    return (this.#loading = this.#loading.then(async () => {
      cancelAnimationFrame(this.#frame);
      try {
        const { link } = this;
        const before = scriptOf(this.run);
        Object.assign(this, await replay(script()));
        this.moments = momentsOf(this.film);
        this.time = Math.min(time, this.film.end);
        this.selection = { node: this.selection.node };
        // The browser's Back button undoes a change. A run that came by the address bar has its entry already.
        const shown = new URLSearchParams(location.hash.slice(1)).get("run") ?? before;
        if (shown === before && scriptOf(this.run) !== before) {
          history.replaceState(null, "", link);
          history.pushState(null, "", this.link);
        } else history.replaceState(null, "", this.link);
        this.latest.set(this.run.lesson, this.run);
        byId("problem").textContent = "";
        return true;
      } catch (error) {
        byId("problem").textContent = `${refusal}: ${messageOf(error)}.`;
        return false;
      } finally {
        this.#animate();
      }
    }));
  }

  /** @param {(actions: string[]) => string[]} change */
  edit(change) {
    return this.load(() => scriptOf({ ...this.run, actions: change(this.run.actions) }), Math.floor(this.time));
  }

  /** Adds an action now. Later ones stay. @param {string} action */
  act(action) {
    const line = `${Math.floor(this.time)} ${action}`;
    return this.edit((actions) => [...actions, line].sort((a, b) => parseInt(a) - parseInt(b)));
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
      // A tab that was hidden goes on where it was.
      this.#advance(Math.max(0, Math.min(now - before, 200)) * this.speed);
      this.#animate(now);
    });
  }

  /** @param {number} elapsed Real milliseconds. */
  #advance(elapsed) {
    while (elapsed > 0 && this.time < this.film.end) {
      const [last = 0, next = this.film.end] = this.moments.slice(this.moment, this.moment + 2);
      const { packets, verdict } = this.scene;
      const isRoutine = verdict.agreement !== "in-flight" && packets.every(({ kind }) => kind === "hello");
      const rate = packets.length ? (isRoutine ? 4 : 1) / SLOW_MOTION : Math.max((next - last) / LULL, 1 / SLOW_MOTION);
      const needed = (next - this.time) / rate;
      this.time = elapsed < needed ? this.time + elapsed * rate : next;
      elapsed -= needed;
    }
  }
}
