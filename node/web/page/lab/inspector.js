// Explains the chosen node, packet or message, and offers what can be done to it.

import { button, byId, h, update } from "../dom.js";
import { haveSameRoute, seconds } from "./player.js";
import { KINDS } from "./stage.js";

/** @import { Player } from "./player.js" */
/** @import { Host, Packet, Post, Scene } from "./types.js" */

const STATES = {
  running: "Running.",
  writing: "Writing to the disk.",
  copying: "Waiting for a list.",
  crashed: "Crashed, and about to be restarted.",
  failed: "Crashed too often: the supervisor has given up.",
  off: "Without power.",
};

/** @type {(player: Player, scene: Scene) => void} */
export function drawInspector(player, scene) {
  const { packet, post, node } = player.selection;
  const element = byId("inspector");
  const hadFocus = element.contains(document.activeElement);
  const host = scene.nodes.find(({ name }) => name === node);
  if (packet) {
    const nth = scene.packets.filter((other) => haveSameRoute(other, packet)).indexOf(packet);
    update(element, [packet, nth], () => ofPacket(player, packet, nth));
  } else if (post) {
    update(element, post, () => ofPost(post));
  } else if (host) {
    update(element, [node, scene.nodes.length], () => ofNode(player, host, scene));
    refreshNode(player, host, scene);
  } else {
    const help = "Choose a node to post or to break it, a packet to read or drop it, or a link to cut it.";
    update(element, null, () => [
      h("h2", {}, "Your turn"),
      h("p", {}, help),
      h("p", {}, "Space plays and pauses. The keys ← and → step."),
    ]);
  }
  if (hadFocus && !element.contains(document.activeElement)) element.focus();
}

/** @type {(player: Player, packet: Packet, nth: number) => Node[]} */
const ofPacket = (player, { kind, from, to, says, bytes, sent, arrives, ends }, nth) => [
  h("h2", {}, `${KINDS[kind].name} from ${from} to ${to}`),
  h("p", { class: "aside" }, says),
  h("p", {}, KINDS[kind].purpose),
  h("small", {}, `${bytes} bytes. Sent at ${seconds(sent)}, ${ends < arrives ? "lost" : "due"} at ${seconds(ends)}.`),
  button("Drop this packet", () => player.act(`drop ${from} ${to} ${nth}`), { disabled: nth < 0 }),
];

/** @type {(post: Post) => Node[]} */
const ofPost = ({ author, text, facts, acknowledged }) => [
  h("h2", {}, `${author}'s message`),
  h("p", { class: "aside" }, text),
  ...facts.map((fact) => h("p", {}, fact)),
  h("p", {}, acknowledged === null ? "It was never acknowledged." : `It was acknowledged at ${seconds(acknowledged)}.`),
];

/** The parts that stay while the run plays, because one types in them. @type {(player: Player, host: Host, scene: Scene) => Node[]} */
function ofNode(player, { name }, { nodes }) {
  /** @type {(action: () => unknown, label: string, ...fields: (Node | string)[]) => Node} */
  const form = (action, label, ...fields) =>
    h(
      "form",
      {
        class: "row",
        submit: (event) => {
          event.preventDefault();
          action();
        },
      },
      ...fields,
      h("button", {}, label),
    );
  const text = h("input", { "aria-label": "Message", placeholder: "Message", maxlength: 80, required: true });
  const authors = nodes.map((node) =>
    h("option", { value: node.name, selected: node.name === name }, `as ${node.name}`),
  );
  const author = h("select", { "aria-label": "Author; another name is a forgery" }, ...authors);
  const clock = h("input", {
    type: "number",
    "aria-label": "Seconds ahead",
    placeholder: "Seconds ahead",
    required: true,
  });
  const post = async () => {
    const typed = text.value;
    text.value = "";
    const verb = author.value === name ? "post" : `forge ${name}`;
    const isPosted = await player.act(`${verb} ${author.value} ${typed}`);
    if (!isPosted) text.value ||= typed;
  };
  return [
    h("h2", {}, name),
    h("p", { id: "state" }),
    form(post, "Post", text, author),
    h("div", { id: "faults" }),
    form(() => player.act(`clock ${name} ${clock.value}`), "Set clock", clock),
  ];
}

/** @type {(player: Player, host: Host, scene: Scene) => void} */
function refreshNode(player, { name, state, posts, earlier }, { nodes, conditions: { cuts } }) {
  const place = player.run.design === "crdt" ? "on disk" : "in memory";
  const summary = `${STATES[state]} Messages ${place}: ${(earlier + posts.length).toLocaleString("en")}.`;
  update(byId("state"), summary, () => [new Text(summary)]);
  const isOff = state === "off";
  const isCut = cuts.some((cut) => cut.startsWith(name));
  /** @param {Host} other */
  const link = (other) => {
    const isUp = !cuts.includes(`${name} ${other.name}`);
    const attributes = { class: "toggle", "aria-pressed": String(isUp), "aria-label": `Link to ${other.name}` };
    return button(other.name, () => player.act(`${isUp ? "cut" : "heal"} ${name} ${other.name}`), attributes);
  };
  update(byId("faults"), [isOff, cuts], () => [
    h(
      "p",
      { class: "row" },
      button("Crash task", () => player.act(`crash ${name}`), { disabled: isOff }),
      button(isOff ? "Power on" : "Pull power", () => player.act(`power ${name} ${isOff ? "on" : "off"}`)),
      button(isCut ? "Heal links" : "Cut links", () => player.act(`${isCut ? "heal" : "cut"} ${name}`)),
    ),
    h("p", { class: "row" }, "Links", ...nodes.filter((other) => other.name !== name).map(link)),
  ]);
}
