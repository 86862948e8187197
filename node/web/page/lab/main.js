// The lab's page: lessons, the two designs, time, and links.

import { attempt, button, byId, h, toast, update } from "../dom.js";
import { applyTheme, switchTheme } from "../theme.js";
import { drawInspector } from "./inspector.js";
import { PANELS } from "./panels.js";
import { Player, isWide, reducedMotion, replay, scriptOf, seconds } from "./player.js";
import { drawStage } from "./stage.js";

/** @import { Design, Lesson } from "./types.js" */

/** More than the longest run takes with every byte escaped. */
const MAX_LINK = 25_000;
const DESIGNS = { crdt: "CRDT design", original: "Original design" };
const MODELS = {
  crdt: "The nodes run the chat's real replica and restart policy. Signatures and gossip are models, as are the network and the disks.",
  original:
    "A model of the Elixir chat that this project continues. Links are reliable and ordered until they are cut. The fingerprints are only the checker's.",
};

/** @type {(id: string) => HTMLInputElement} */
const field = (id) => /** @type {HTMLInputElement} */ (byId(id));

/** @type {(lesson: Lesson) => string} */
const opening = ({ id, seed, actions }) => scriptOf({ lesson: id, design: "crdt", seed, actions });

/** On a phone, the network is below the lesson's text. */
const startsPaused = () => reducedMotion.matches || !isWide.matches;

/** @type {(player: Player, lesson: Lesson) => Promise<void>} */
async function goTo(player, lesson) {
  const kept = player.latest.get(lesson.id);
  await begin(player, () => (kept ? scriptOf(kept) : opening(lesson)));
  const hasFailed = byId("problem").textContent !== "";
  if (hasFailed) field("lessons").value = player.run.lesson;
}

/** @type {(player: Player, script: () => string | Promise<string>) => unknown} */
function begin(player, script) {
  player.isPaused = startsPaused();
  return player.load(script, 0);
}

/** @type {(player: Player, lessons: Lesson[]) => void} */
function drawLesson(player, lessons) {
  const { lesson: id, design } = player.run;
  const [lesson, next] = lessons.slice(lessons.findIndex((lesson) => lesson.id === id));
  if (!lesson) return;
  update(byId("lesson"), [id, design], () => {
    field("lessons").value = id;
    return [
      h("h2", {}, lesson.title),
      h("p", {}, lesson.story),
      h("p", {}, h("b", {}, `${DESIGNS[design]}. `), lesson[design]),
      h("p", { class: "aside" }, h("b", {}, "Try it. "), lesson.exercise),
      h("ul", { "aria-label": "The code" }, ...lesson.code.map((path) => h("li", {}, h("code", {}, path)))),
      h(
        "p",
        { class: "row" },
        button("Start over", () => begin(player, () => opening(lesson))),
        next && button("Next lesson", () => goTo(player, next)),
      ),
      h("small", {}, MODELS[design]),
    ];
  });
  /** @param {Design} other */
  const choice = (other) => {
    const choose = () => begin(player, () => player.switchedScript(other));
    return button(DESIGNS[other], choose, {
      class: other === design && "primary",
      "aria-pressed": String(other === design),
    });
  };
  update(byId("designs"), design, () => [choice("crdt"), choice("original")]);
}

/** @param {Player} player */
function drawTime({ time, film, isPaused, moments, moment }) {
  let label = isPaused ? "Play" : "Pause";
  if (time >= film.end) label = "Replay";
  update(byId("play"), label, () => [new Text(label)]);
  byId("time").textContent = seconds(time);
  Object.assign(field("timeline"), { max: moments.length - 1, value: moment });
  byId("timeline").setAttribute("aria-valuetext", seconds(time));
}

/** Only the part after `#` counts, so the link may come from any lab. @type {(player: Player, link: string) => unknown} */
function open(player, link) {
  // Mail wraps a link, and a sentence may go on behind it.
  const whole = link
    .replace(/\s/g, "")
    .replace("&amp;", "&")
    .replace(/(&at=\d+)\W+$/, "$1");
  const parts = new URLSearchParams(whole.split("#")[1]);
  const script = () => {
    if (link.length > MAX_LINK) throw new Error("it is too long");
    if (!/^\d+$/.test(parts.get("at") ?? "")) throw new Error("it is damaged or cut short");
    return parts.get("run") ?? "";
  };
  player.isPaused = true;
  return player.load(script, Number(parts.get("at")), "This link cannot be opened");
}

/** @param {Player} player */
function listen(player) {
  const sharing = /** @type {HTMLDialogElement} */ (byId("sharing"));
  const clicks = {
    rewind: () => player.pause(0),
    back: () => player.stepBack(),
    play: () => player.toggle(),
    step: () => player.stepForward(),
    theme: switchTheme,
    share: () => {
      player.pause();
      sharing.showModal();
      field("link").value = player.link;
      field("link").select();
    },
    copy: () => navigator.clipboard.writeText(field("link").value).then(() => toast("Copied.")),
    open: () => {
      sharing.close();
      return open(player, field("link").value);
    },
    close: () => sharing.close(),
  };
  for (const [id, action] of Object.entries(clicks)) byId(id).addEventListener("click", () => attempt(action));
  byId("timeline").addEventListener("input", () => player.pause(player.moments[field("timeline").valueAsNumber]));
  byId("speed").addEventListener("change", () => (player.speed = Number(field("speed").value)));
  window.addEventListener("hashchange", () => {
    if (location.hash) open(player, location.href);
  });
  window.addEventListener("resize", player.draw);
}

/** Space plays and pauses, and the left and right arrows step. @param {Player} player */
function listenToKeys(player) {
  /** @type {Record<string, () => void>} */
  const shortcuts = {
    " ": () => player.toggle(),
    ArrowLeft: () => player.stepBack(),
    ArrowRight: () => player.stepForward(),
  };
  // A control that was reached with Tab keeps its own keys. One that has the focus only because of a click does not.
  let usesPointer = false;
  window.addEventListener("pointerdown", () => {
    usesPointer = true;
  });

  /** @param {KeyboardEvent} event */
  const isShortcut = (event) => {
    const { key, target } = event;
    const hasModifier = event.altKey || event.ctrlKey || event.metaKey || event.shiftKey;
    if (!(key in shortcuts) || hasModifier || !(target instanceof Element)) return false;
    if (target.closest("dialog[open], form")) return false;
    const controlNeedsKey = target.matches(key === " " ? "button, select" : "select");
    return usesPointer || !controlNeedsKey;
  };
  window.addEventListener("keydown", (event) => {
    if (event.key === "Tab") usesPointer = false;
    if (!isShortcut(event)) return;
    event.preventDefault();
    const isHeldSpace = event.repeat && event.key === " ";
    if (!isHeldSpace) shortcuts[event.key]?.();
  });
  // A browser presses the focused button when Space is released.
  window.addEventListener("keyup", (event) => {
    if (isShortcut(event)) event.preventDefault();
  });
}

applyTheme();
attempt(async () => {
  /** @type {[Lesson, ...Lesson[]]} */
  const lessons = await (await fetch("lessons")).json();
  const player = new Player(await replay(opening(lessons[0])), (player) => {
    const { scene } = player;
    drawLesson(player, lessons);
    drawTime(player);
    for (const draw of [drawStage, drawInspector, ...PANELS]) draw(player, scene);
  });
  byId("lessons").append(...lessons.map(({ id, title }, n) => h("option", { value: id }, `${n + 1}. ${title}`)));
  byId("lessons").addEventListener("change", () => {
    const lesson = lessons.find(({ id }) => id === field("lessons").value);
    if (lesson) void goTo(player, lesson);
  });
  listen(player);
  listenToKeys(player);
  if (location.hash) open(player, location.href);
  else if (startsPaused()) player.pause();
  else player.toggle();
});
