// The nodes in a ring, their links, and the packets between them.

import { button, byId, h, svg, update } from "../dom.js";
import { reducedMotion } from "./player.js";

/** @import { Player } from "./player.js" */
/** @import { Kind, Packet, Scene } from "./types.js" */

/** @type {Record<Kind, {sign: string, name: string, purpose: string}>} */
export const KINDS = {
  gossip: {
    sign: "G",
    name: "Gossip",
    purpose: "A node passes a new message on to its neighbours, once. Nobody repeats lost gossip.",
  },
  handshake: { sign: "H", name: "Handshake", purpose: "Nodes that meet prove that they belong to the room." },
  hello: {
    sign: "=",
    name: "Compare",
    purpose: "Anti-entropy begins with fingerprints. Equal fingerprints mean equal sets of messages.",
  },
  tree: { sign: "T", name: "Tree", purpose: "A step down the Merkle tree. Branches with equal hashes are skipped." },
  transfer: { sign: "R", name: "Repair", purpose: "Anti-entropy has found the difference, and transfers only that." },
  cast: {
    sign: "C",
    name: "Cast",
    purpose: "The sender tells each connected node, which appends the message to its list.",
  },
  copy: { sign: "L", name: "List", purpose: "A starting node takes over the first node's list, whatever that holds." },
};

/** @type {(node: number) => string} */
export const hueOf = (node) => String((260 + node * 135) % 360);

/** In pixels, as in lab.css. */
const PACKET_RADIUS = 11;
const MAX_BADGES = 3;

/** A message has the same number and colour on packets and in transcripts. @param {number[]} posts */
export function badges(posts) {
  const element = h("span", { class: "badges", "aria-hidden": "true" });
  for (const post of posts.slice(0, MAX_BADGES)) {
    const badge = h("span", { "data-number": post + 1 });
    badge.style.setProperty("--hue", hueOf(post + 1));
    element.append(badge);
  }
  if (posts.length > MAX_BADGES) element.append(h("span", { "data-number": "…" }));
  return element;
}

/** Elements stay while their packets fly, and so keep the focus. @type {Map<Packet, HTMLElement>} */
const flying = new Map();

/** @type {(player: Player, scene: Scene) => void} */
export function drawStage(player, scene) {
  drawLinks(player, scene);
  drawNodes(player, scene);
  drawPackets(player, scene);
  drawLegend(player);
}

/** Returns a node's place in the ring, in percent of the stage. @param {string} name @param {Scene["nodes"]} nodes */
function placeOf(name, nodes) {
  const index = nodes.findIndex((node) => node.name === name);
  const angle = (2 * Math.PI * index) / nodes.length;
  // A ring of an odd number has no node at the very bottom.
  const middle = nodes.length % 2 ? 52 : 50;
  return { x: 50 + 38 * Math.sin(angle), y: middle - 39 * Math.cos(angle) };
}

/** @type {(player: Player, scene: Scene) => void} */
function drawLinks(player, { nodes, conditions }) {
  const names = nodes.map(({ name }) => name);
  /** @type {(a: string, b: string) => Node} */
  const link = (a, b) => {
    const from = placeOf(a, nodes);
    const to = placeOf(b, nodes);
    const ends = { x1: `${from.x}%`, y1: `${from.y}%`, x2: `${to.x}%`, y2: `${to.y}%` };
    const isCut = conditions.cuts.includes(`${a} ${b}`);
    const action = `${isCut ? "heal" : "cut"} ${a} ${b}`;
    const parts = [svg("title", {}, `Click to ${action}`), svg("line", ends), svg("line", { ...ends, class: "grip" })];
    return svg("g", { class: isCut && "cut", click: () => player.act(action) }, ...parts);
  };
  update(byId("links"), [names, conditions.cuts], () =>
    names.flatMap((a, n) => names.slice(n + 1).map((b) => link(a, b))),
  );
}

/** @type {(player: Player, scene: Scene) => void} */
function drawNodes(player, { nodes, conditions }) {
  const names = nodes.map(({ name }) => name);
  const ring = byId("nodes");
  update(ring, names, () => names.map((node) => button(node, () => player.select({ node }), { "aria-label": node })));
  ring.querySelectorAll("button").forEach((element, n) => {
    const { name = "", state } = nodes[n] ?? {};
    const clock = conditions.clocks[n];
    element.className = `nick ${state}`;
    element.style.setProperty("--hue", hueOf(n));
    const sign = clock && clock > 0 ? "+" : "";
    const clockNote = clock ? `${sign}${clock} s` : "";
    element.dataset.note = state === "running" ? clockNote : state;
    element.setAttribute("aria-pressed", String(player.selection.node === name));
    const { x, y } = placeOf(name, nodes);
    element.style.left = `${x}%`;
    element.style.top = `${y}%`;
  });
}

/** @type {(player: Player, scene: Scene) => void} */
function drawPackets(player, { nodes, packets }) {
  for (const [packet, element] of flying) {
    if (packets.includes(packet)) continue;
    flying.delete(packet);
    element.remove();
  }

  const nodeSize = byId("nodes").querySelector("button")?.offsetWidth ?? 0;
  const rim = nodeSize / 2 + PACKET_RADIUS;
  const { clientWidth, clientHeight } = byId("stage");
  for (const packet of packets) {
    const element = flying.get(packet) ?? launch(player, packet);
    const from = placeOf(packet.from, nodes);
    const to = placeOf(packet.to, nodes);
    const time = reducedMotion.matches && !player.isPaused ? (packet.sent + packet.arrives) / 2 : player.time;
    const share = (time - packet.sent) / (packet.arrives - packet.sent);
    // From rim to rim, and on the right of the link, so that neither a node nor oncoming packets hide it.
    const angle = Math.atan2((to.y - from.y) * clientHeight, (to.x - from.x) * clientWidth);
    element.style.transform = `rotate(${angle}rad) translate(${rim * (1 - 2 * share)}px, 9px) rotate(${-angle}rad)`;
    element.style.left = `${from.x + (to.x - from.x) * share}%`;
    element.style.top = `${from.y + (to.y - from.y) * share}%`;
    element.style.setProperty("--heading", `${angle}rad`);
    element.setAttribute("aria-pressed", String(player.selection.packet === packet));
  }
}

/** @param {Player} player */
function drawLegend(player) {
  const kinds = [...new Set(player.film.packets.map(({ kind }) => kind))];
  update(byId("legend"), kinds, () =>
    kinds.map((kind) => h("li", {}, h("b", { class: kind }, KINDS[kind].sign), KINDS[kind].name)),
  );
}

/** @type {(player: Player, packet: Packet) => HTMLElement} */
function launch(player, packet) {
  const { sign, name } = KINDS[packet.kind];
  // A moving packet may be gone before the click is complete.
  const hold = () => {
    player.selection = { packet };
    player.pause();
  };
  const route = `${name} from ${packet.from} to ${packet.to}`;
  const texts = packet.posts.map((post) => `“${player.film.posts[post]?.text}”`);
  const label = texts.length > 0 ? `${route}: ${texts.join(", ")}` : route;
  const attributes = { class: packet.kind, "aria-label": label, title: label, pointerdown: hold, focus: hold };
  const element = button(sign, () => player.select({ packet }), attributes);
  element.append(badges(packet.posts));
  flying.set(packet, element);
  return byId("packets").appendChild(element);
}
