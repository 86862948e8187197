// The nodes in a ring, their links, and the packets between them.

import { button, byId, h, svg, update } from "../dom.js";
import { reducedMotion } from "./player.js";

/** @import { Player } from "./player.js" */
/** @import { Kind, Packet, Scene } from "./types.js" */

/** The sign, the name and the purpose of each kind of packet. @type {Record<Kind, [string, string, string]>} */
export const KINDS = {
  gossip: ["G", "Gossip", "A node passes a new message on to its neighbours, once. Nobody repeats lost gossip."],
  handshake: ["H", "Handshake", "Nodes that meet prove that they belong to the room."],
  hello: ["=", "Compare", "Anti-entropy begins with fingerprints. Equal fingerprints mean equal sets of messages."],
  tree: ["T", "Tree", "A step down the Merkle tree. Branches with equal hashes are skipped."],
  transfer: ["R", "Repair", "Anti-entropy has found the difference, and transfers only that."],
  cast: ["C", "Cast", "The sender tells each connected node, which appends the message to its list."],
  copy: ["L", "List", "A starting node takes over the first node's list, whatever that holds."],
};

/** @type {(node: number) => string} */
export const hueOf = (node) => String((260 + node * 135) % 360);

/** Elements stay while their packets fly, and so keep the focus. @type {Map<Packet, HTMLElement>} */
const flying = new Map();

/** @type {(player: Player, scene: Scene) => void} */
export function drawStage(player, { nodes, packets, conditions }) {
  const names = nodes.map(({ name }) => name);
  /** In percent of the stage. @param {string} name */
  const place = (name) => {
    const angle = (2 * Math.PI * names.indexOf(name)) / names.length;
    return { x: 50 + 38 * Math.sin(angle), y: (names.length % 2 ? 52 : 50) - 39 * Math.cos(angle) };
  };

  /** @type {(a: string, b: string) => Node} */
  const link = (a, b) => {
    const ends = { x1: `${place(a).x}%`, y1: `${place(a).y}%`, x2: `${place(b).x}%`, y2: `${place(b).y}%` };
    const isCut = conditions.cuts.includes(`${a} ${b}`);
    const action = `${isCut ? "heal" : "cut"} ${a} ${b}`;
    const parts = [svg("title", {}, `Click to ${action}`), svg("line", ends), svg("line", { ...ends, class: "grip" })];
    return svg("g", { class: isCut && "cut", click: () => player.act(action) }, ...parts);
  };
  update(byId("links"), [names, conditions.cuts], () =>
    names.flatMap((a, n) => names.slice(n + 1).map((b) => link(a, b))),
  );

  const ring = byId("nodes");
  update(ring, names, () => names.map((node) => button(node, () => player.select({ node }), { "aria-label": node })));
  ring.querySelectorAll("button").forEach((element, n) => {
    const { name = "", state } = nodes[n] ?? {};
    const clock = conditions.clocks[n];
    element.className = `nick ${state}`;
    element.style.setProperty("--hue", hueOf(n));
    element.dataset.note = state !== "running" ? state : clock ? `${clock > 0 ? "+" : ""}${clock} s` : "";
    element.setAttribute("aria-pressed", String(player.selection.node === name));
    Object.assign(element.style, { left: `${place(name).x}%`, top: `${place(name).y}%` });
  });

  for (const [packet, element] of flying) if (!packets.includes(packet) && flying.delete(packet)) element.remove();
  const { clientWidth, clientHeight } = byId("stage");
  for (const packet of packets) {
    const element = flying.get(packet) ?? launch(player, packet);
    const [from, to] = [place(packet.from), place(packet.to)];
    const time = reducedMotion.matches && !player.isPaused ? (packet.sent + packet.arrives) / 2 : player.time;
    const share = (time - packet.sent) / (packet.arrives - packet.sent);
    // From rim to rim, and on the right of the link, so that neither a node nor oncoming packets hide it.
    const angle = Math.atan2((to.y - from.y) * clientHeight, (to.x - from.x) * clientWidth);
    element.style.transform = `rotate(${angle}rad) translate(${42 * (1 - 2 * share)}px, 9px) rotate(${-angle}rad)`;
    element.style.left = `${from.x + (to.x - from.x) * share}%`;
    element.style.top = `${from.y + (to.y - from.y) * share}%`;
    element.style.setProperty("--heading", `${angle}rad`);
    element.setAttribute("aria-pressed", String(player.selection.packet === packet));
  }

  const kinds = [...new Set(player.film.packets.map(({ kind }) => kind))];
  update(byId("legend"), kinds, () =>
    kinds.map((kind) => h("li", {}, h("b", { class: kind }, KINDS[kind][0]), KINDS[kind][1])),
  );
}

/** @type {(player: Player, packet: Packet) => HTMLElement} */
function launch(player, packet) {
  const [sign, name] = KINDS[packet.kind];
  // A moving packet may be gone before the click is complete.
  const hold = () => Object.assign(player, { selection: { packet } }).pause();
  const label = `${name} from ${packet.from} to ${packet.to}`;
  const attributes = { class: packet.kind, "aria-label": label, title: label, pointerdown: hold, focus: hold };
  const element = button(sign, () => player.select({ packet }), attributes);
  flying.set(packet, element);
  return byId("packets").appendChild(element);
}
