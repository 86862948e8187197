// What stands around the stage: the checker, the transcripts, the switches, the bytes and the events.

import { button, byId, h, update } from "../dom.js";
import { seconds } from "./player.js";
import { badges, hueOf } from "./stage.js";

/** @import { Player } from "./player.js" */
/** @import { Host, Scene } from "./types.js" */
/** @typedef {(player: Player, scene: Scene) => void} Panel */

const AGREEMENTS = {
  agreed: { tone: "good", text: "The replicas agree" },
  "in-flight": { tone: "open", text: "Not equal yet: still in flight" },
  partitioned: { tone: "open", text: "They differ across cut links" },
  diverged: { tone: "bad", text: "Diverged: waiting will not help" },
  "nobody-runs": { tone: "open", text: "No node has power" },
};

/** @type {Panel} */
function checker(_, { verdict }) {
  const { agreement, lost, forged, misordered, violations } = verdict;
  const findings = [
    AGREEMENTS[agreement],
    lost
      ? { tone: "bad", text: `Acknowledged messages lost: ${lost}` }
      : { tone: "good", text: "Nothing acknowledged is lost" },
    forged && { tone: "bad", text: `Forgeries accepted: ${forged}` },
    misordered && { tone: "bad", text: `Messages before their cause: ${misordered}` },
    violations && { tone: "bad", text: `Invariants broken: ${violations}` },
  ];
  update(byId("checker"), verdict, () =>
    findings.flatMap((finding) => (finding ? h("b", { class: finding.tone }, finding.text) : [])),
  );
}

/** @type {Panel} */
function transcripts(player, { nodes }) {
  /** @param {string} name */
  const nick = (name) => {
    const element = h("b", { class: "nick" }, name);
    element.style.setProperty("--hue", hueOf(nodes.findIndex((node) => node.name === name)));
    return element;
  };
  /** @param {number} index */
  const line = (index) => {
    const post = player.film.posts[index];
    if (!post) return null;
    const author = nick(post.author);
    const label = h(
      "span",
      {},
      badges([index]),
      author,
      " ",
      h("bdi", {}, post.text),
      post.forged && h("i", { class: "error" }, " forged"),
    );
    return h(
      "li",
      {},
      button(label, () => player.select({ post })),
    );
  };
  /** @type {(host: Host) => Node} */
  const card = ({ name, state, fingerprint, earlier, posts }) => {
    const fingerprintLabel = h(
      "code",
      { title: "Fingerprint: equal where the transcripts are equal" },
      state === "running" ? fingerprint : state,
    );
    const firstAlike = nodes.findIndex((other) => other.fingerprint === fingerprint);
    if (state === "running") fingerprintLabel.style.background = `oklch(70% 0.15 ${hueOf(firstAlike)} / 30%)`;
    const older = earlier > 0 && h("li", { class: "dim" }, `${earlier.toLocaleString("en")} old messages`);
    const lines = posts.map(line);
    const head = h("div", { class: "row" }, h("h2", {}, nick(name)), fingerprintLabel);
    return h("article", { class: state }, head, h("div", { class: "lines" }, h("ul", {}, older, ...lines)));
  };
  update(byId("transcripts"), [nodes, player.run], () => nodes.map(card));
}

/** @type {Panel} */
function switches(player, { conditions }) {
  const hidden = player.run.design !== "crdt";
  /** @type {(label: string, way: "gossip" | "anti-entropy") => Node} */
  const toggle = (label, way) => {
    const attributes = { class: "toggle", "aria-pressed": String(conditions[way]), hidden };
    return button(label, () => player.act(`${way} ${conditions[way] ? "off" : "on"}`), attributes);
  };
  update(byId("switches"), [conditions, hidden], () => [
    button("Add a node", () => player.act("add")),
    toggle("Gossip", "gossip"),
    toggle("Anti-entropy", "anti-entropy"),
  ]);
}

/** @type {Panel} */
function cost({ film: { packets, full_copy: full }, time, run }) {
  const sent = packets.reduce((sum, packet) => sum + (packet.sent <= time ? packet.bytes : 0), 0);
  /** @type {(label: string, value: number) => Node} */
  const bar = (label, value) =>
    h(
      "label",
      {},
      `${label}: `,
      h("b", {}, `${value.toLocaleString("en")} bytes`),
      h("meter", { value, max: Math.max(sent, full ?? 0) }),
    );
  const copy = run.design === "crdt" ? "A full copy" : "A full copy, texts only";
  /** @type {Map<string, number>} How many messages lie under each branch that was visited. */
  const descent = new Map();
  for (const packet of packets) {
    if (!packet.branch || packet.sent > time) continue;
    const [digits, count] = packet.branch;
    if (count > 0) descent.set(digits, count);
  }
  /** @param {[string, number]} branch */
  const level = ([digits, count]) =>
    h("li", {}, "↳ ", h("code", {}, digits), ` holds ${count.toLocaleString("en")} messages`);
  update(byId("cost"), full && [full, sent], () =>
    full
      ? [
          bar("All packets so far", sent),
          bar(copy, full),
          h("ul", { "aria-label": "The descent" }, ...[...descent].map(level)),
        ]
      : [],
  );
}

/** Lists all actions, and what has come of them so far. @type {Panel} */
function events(player) {
  const { film, run, time } = player;
  const results = film.log.map(([at, text], place) => ({ at, place, text, action: "" })).filter(({ at }) => at <= time);
  const actions = film.actions.map(([at, text], n) => ({
    at,
    place: film.logged_before[n] ?? 0,
    text,
    action: run.actions[n] ?? "",
  }));
  const rows = [...actions, ...results].sort((a, b) => a.place - b.place);
  const list = byId("events");
  const current = rows.findLastIndex(({ at }) => at <= time);
  update(list, [rows, current], () => {
    const items = rows.map(({ at, text, action }) => {
      // The second half of a double click would hit the row that has moved up.
      const remove = (/** @type {Event} */ event) => {
        const isFirstClick = event instanceof MouseEvent && event.detail < 2;
        if (isFirstClick) void player.edit((all) => all.filter((_, n) => n !== all.lastIndexOf(action)));
      };
      return h(
        "li",
        { class: at > time ? "dim" : action && "done" },
        button(seconds(at), () => player.pause(at), { class: "link" }),
        h("span", {}, text),
        action && h("button", { type: "button", class: "link", "aria-label": `Remove: ${text}`, click: remove }, "×"),
      );
    });
    queueMicrotask(() => (list.scrollTop = (items[current]?.offsetTop ?? 0) - list.clientHeight * 0.7));
    return items;
  });
}

export const PANELS = [checker, transcripts, switches, cost, events];
