// The network view: how this node's copy of a room converges with those of its peers.

import { call } from "../connection.js";
import { openDialog, whileOpen } from "../dialogs.js";
import { button, h, svg, update } from "../dom.js";
import { roomLabel } from "../words.js";

/** @import { Network } from "../types.js" */

const STATES = {
  equal: "up to date",
  current: "has the latest",
  unconfirmed: "not checked yet",
  elsewhere: "in other rooms",
};
/** With more peers, their names would overlap. */
const MAX_LABELS = 16;

/** @type {(network: Network, isArriving: boolean) => SVGElement} */
function graph({ peers }, isArriving) {
  const nodes = peers.map(({ nick, id, address, state, route, far }, at) => {
    const angle = (2 * Math.PI * at) / peers.length - 0.45;
    const x = 190 * Math.cos(angle);
    const y = 95 * Math.sin(angle);
    const name = nick ?? id.slice(-6);
    const isLabelled = peers.length <= MAX_LABELS;
    return svg(
      "g",
      { class: `${state} ${route}` },
      svg("title", {}, `${name}, ${address}, ${far ?? route}: ${STATES[state]}`),
      svg("line", { x2: x, y2: y }),
      svg("circle", { cx: x, cy: y, r: isLabelled ? 11 : 4 }),
      isLabelled && svg("text", { x, y: y - 18 }, name),
      isLabelled && svg("text", { x, y: y + 28 }, far ? `${STATES[state]}, ${route}` : STATES[state]),
    );
  });
  const own = svg(
    "g",
    { class: isArriving ? "own arriving" : "own" },
    svg("circle", { r: 16 }),
    svg("text", { y: 36 }, "this computer"),
  );
  const label = `Other computers: ${peers.length} connected, ${peers.filter((peer) => peer.state === "equal").length} up to date`;
  return svg("svg", { class: "graph", viewBox: "-260 -130 520 265", role: "img", "aria-label": label }, ...nodes, own);
}

/** @type {(network: Network, messages: number | null) => HTMLElement} */
function figures({ statistics }, messages) {
  const { by_gossip, by_anti_entropy, restarts } = statistics;
  const all = { messages, "updates received live": by_gossip, "updates caught up later": by_anti_entropy, restarts };
  const items = Object.entries(all).map(([name, value]) =>
    h("li", {}, h("b", {}, value?.toLocaleString() ?? "?"), h("small", {}, name)),
  );
  return h("ul", { class: "figures" }, ...items);
}

/** @param {string} room */
export function showNetwork(room) {
  const content = h("div", { class: "stack" });
  const explanation =
    "An update is a message, or a change such as a reaction or a new name. Most arrive live (gossip). " +
    "Computers also compare their copies of the room, and fetch what they missed (anti-entropy). " +
    "Copies with the same fingerprint are identical. " +
    "The test crashes this room on your computer only. It restarts by itself, and nothing is lost.";
  const { closed } = openDialog(`Network of ${roomLabel(room)}`, content, h("small", {}, explanation));
  /** @type {number | null} */
  let before = null;
  /** @type {number | null} */
  let messages = null;
  void whileOpen(closed, async () => {
    const network = await call("network", { room });
    const isArriving = before !== null && network.messages > before;
    const hasFailed = network.state === "failed";
    // Counting reads the whole room, so only a change repeats it.
    if (network.messages !== before || messages === null) messages = await call("message-count", { room });
    before = network.messages;
    const fingerprint = h(
      "span",
      {},
      "Fingerprint ",
      h("code", {}, network.fingerprint.slice(0, 16).replace(/(.{4})(?!$)/g, "$1 ")),
    );
    const act = () => call(hasFailed ? "restart" : "crash", { room });
    const actions = h(
      "div",
      { class: "between" },
      fingerprint,
      button(hasFailed ? "Restart the room" : "Test crash recovery", act),
    );
    const relay = h("p", { hidden: !network.relay }, network.relay ?? "");
    update(content, [network, isArriving, messages], () => [
      graph(network, isArriving),
      relay,
      figures(network, messages),
      actions,
    ]);
  });
}
