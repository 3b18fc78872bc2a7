// What one can do: a row of buttons for each client, for a node and for the network, and the settings.
/* global el */
import { Controls, LOCKED, named, row } from "../controls.js";
import { FREE_PLAY } from "./challenges.js";
import { capitalized } from "./recording.js";
import { CLIENTS, COUNTS, ITEMS, NODES, QUORUMS, SKEW_SECONDS, SLOW_FACTOR } from "./scenario.js";

const OPERATION_TITLES = {
  get: "Read the cart", put: "Replace the cart with only this item, without reading it first",
  add: "Read the cart, merge its siblings, add this item, and write it back", remove: "Read the cart, merge its siblings, remove this item, and write it back",
};
/** Each button begins a fault, and ends it while it is in force: `[kind, label, title]` for both. */
const NODE_BUTTONS = [
  [["crash", "Crash", "The process stops, and its disk is kept"], ["restart", "Restart", "The process starts again"]],
  [["pause", "Pause", "The process freezes, as in a long garbage collection"], ["resume", "Resume", "The process resumes"]],
  [["slow", "Slow", `Its messages take ${SLOW_FACTOR} times as long`], ["hasten", "Fast", "Its messages take their usual time again"]],
  [["wipe", "Wipe disk", "The node loses all its data"]],
  [["skew", `Clock +${SKEW_SECONDS} s`, "Its clock runs ahead, which affects timestamps"], ["unskew", "Reset clock", "Its clock is correct again"]],
];
const REPLICATION = [["n", "N", "Replicas of the cart"], ["r", "R", "Responses that a read waits for"], ["w", "W", "Acknowledgements that a write waits for"]];
const MECHANISMS = [
  ["hints", "hints", "A stand-in stores a write for an unreachable replica and delivers it later"],
  ["readRepair", "read repair", "A read sends the newest versions to the replicas that responded with older ones"],
  ["antiEntropy", "anti-entropy", "Replicas compare their Merkle trees every few seconds"],
];

export class Panel extends Controls {
  constructor(cluster) {
    super(cluster);
    this.resetChoices(FREE_PLAY);
    const rows = [...CLIENTS.map((client) => this.clientRow(client)), this.nodeRow(), this.networkRow(NODES)];
    this.actions = [this.tabs(rows), rows];
    this.settings = this.settingRows();
  }

  /** A telephone has room for one row beside its effect. */
  tabs(rows) {
    const nameOf = (one) => one.getAttribute("aria-label");
    this.updates.push(() => rows.forEach((one) => one.classList.toggle("folded", nameOf(one) !== this.tab)));
    return el("div", { class: "tabs" }, this.choice("Who acts", rows.map(nameOf), () => this.tab, (tab) => { this.tab = tab; }).element);
  }

  resetChoices(challenge) {
    Object.assign(this, { via: { alice: "A", bob: "C" }, item: { ...challenge.items }, tab: "Alice", node: "A", side: ["A", "B"] });
  }

  choose(node) {
    Object.assign(this, { node, tab: "Node" });
    this.cluster.redraw();
  }

  clientRow(client) {
    const name = capitalized(client);
    const button = (kind) => this.button([[kind, capitalized(kind), OPERATION_TITLES[kind]]], () => ({ client, via: this.via[client], item: this.item[client] }));
    const via = this.choice(`Node that ${name} contacts`, NODES, () => this.via[client], (node) => { this.via[client] = node; });
    const item = this.choice(`Item of ${name}`, ITEMS, () => this.item[client], (chosen) => { this.item[client] = chosen; });
    return row(name, "via", via, button("get"), el("div", { class: "writes" }, ["add", "remove", "put"].map(button), item.element));
  }

  nodeRow() {
    const keys = this.choice("Node to act on", NODES, () => this.node, (node) => { this.node = node; });
    return row("Node", "", keys, NODE_BUTTONS.map((kinds) => this.button(kinds, () => ({ node: this.node }))));
  }

  mechanism([name, label, title]) {
    const input = el("input", { type: "checkbox", onchange: () => this.cluster.set(name, input.checked) });
    const element = el("label", { class: "switch" }, input, label);
    this.updates.push(({ challenge, settings }) => {
      Object.assign(input, { checked: settings[name], disabled: !challenge.open.includes(name) });
      element.title = input.disabled ? LOCKED : title;
    });
    return element;
  }

  settingRows() {
    return [
      REPLICATION.map(([name, label, title]) => this.setting(name, label, named(COUNTS), title)),
      [this.setting("quorum", "Quorum", named(QUORUMS), "Sloppy: the next nodes on the ring stand in for replicas that cannot be reached")],
      [this.setting("timestamps", "Versions", [[false, "vector clocks"], [true, "timestamps"]], "Vector clocks keep concurrent writes as siblings; with timestamps, the last write wins")],
      [el("div", { class: "setting" }, el("span", {}, "Repair"), MECHANISMS.map((mechanism) => this.mechanism(mechanism)))],
    ].map((settings) => el("div", { class: "row" }, settings));
  }
}
