// What one can do: a row of buttons for each client, for a node and for the network, and the settings.
/* global el */
import { FREE_PLAY } from "../challenges.js";
import { capitalized } from "./recording.js";
import { CLIENTS, COUNTS, ITEMS, NODES, QUORUMS, SKEW_SECONDS, isForbidden, isSide } from "./scenario.js";

const LOCKED = "Locked in this challenge";
const OPERATION_TITLES = {
  get: "Read the cart", put: "Replace the cart by this item alone, without reading it first",
  add: "Read the cart, merge its siblings, add this item, and write it back", remove: "Read the cart, merge its siblings, remove this item, and write it back",
};
/** Each button begins a fault, and ends it while it is in force: `[kind, label, title]` for both. */
const NODE_BUTTONS = [
  [["crash", "Crash", "The process stops, and its disk is kept"], ["restart", "Restart", "The process starts again"]],
  [["pause", "Pause", "The process freezes, as in a long garbage collection"], ["resume", "Resume", "The process goes on"]],
  [["wipe", "Wipe disk", "The node loses all its data"]],
  [["skew", `Clock +${SKEW_SECONDS} s`, "Its clock runs ahead, which matters to timestamps"], ["unskew", "Reset clock", "Its clock is right again"]],
];
const SPLIT_BUTTON = [["split", "Split", "No message passes between the two sides. Alice and Bob still reach every node"], ["heal", "Heal", "All nodes reach each other again"]];
const REPLICATION = [["n", "N", "Replicas of the cart"], ["r", "R", "Responses that a read waits for"], ["w", "W", "Acknowledgements that a write waits for"]];
const MECHANISMS = [
  ["hints", "hints", "A stand-in keeps a write for a replica that it cannot reach, and hands it over later"],
  ["readRepair", "read repair", "A read sends the newest versions to the replicas that answered with older ones"],
  ["antiEntropy", "anti-entropy", "Replicas compare their Merkle trees every few seconds"],
];

/** Radio buttons or check boxes that look like a row of keys. `options` are `[value, text]`. */
class Keys {
  constructor(name, options, change, { type = "radio", title } = {}) {
    this.values = options.map(([value]) => value);
    this.inputs = options.map(([value]) => el("input", { type, name, value: String(value), onchange: (event) => change(value, event.target.checked) }));
    const labels = options.map(([, text], index) => el("label", {}, this.inputs[index], el("span", {}, text)));
    this.title = title;
    this.element = el("div", { class: "keys", role: type === "radio" ? "radiogroup" : "group", "aria-label": name }, labels);
  }

  show(isChecked, isLocked = false, isPossible = () => true) {
    this.element.title = isLocked ? LOCKED : this.title ?? "";
    this.inputs.forEach((input, index) => Object.assign(input, { checked: isChecked(this.values[index]), disabled: isLocked || !isPossible(this.values[index]) }));
  }
}

const named = (values) => values.map((value) => [value, String(value)]);
const row = (name, word, keys, ...rest) => el("div", { class: "row", role: "group", "aria-label": name }, el("b", {}, name), el("span", { class: "word" }, word), keys.element, el("div", { class: "acts" }, rest));

export class Panel {
  /** `cluster` can `act`, `set` a setting, and `refresh` its picture after a choice that is no action. */
  constructor(cluster) {
    Object.assign(this, { cluster, updates: [] });
    this.resetChoices(FREE_PLAY);
    this.actions = el("section", { class: "actions", "aria-label": "Actions" }, CLIENTS.map((client) => this.clientRow(client)), this.nodeRow(), this.networkRow());
    this.settings = el("section", { class: "settings", "aria-label": "Settings" }, this.settingRows());
  }

  resetChoices(challenge) {
    Object.assign(this, { via: { alice: "A", bob: "C" }, item: { ...challenge.items }, node: "A", side: ["A", "B"] });
  }

  choose(node) {
    this.node = node;
    this.cluster.refresh();
  }

  /** `faults` are those that the next action will meet. */
  show(challenge, settings, faults) {
    for (const update of this.updates) update({ challenge, settings, faults });
  }

  /** Keys for a choice that is no part of the scenario until a button is pressed. */
  choice(name, values, get, set) {
    const keys = new Keys(name, named(values), (value) => {
      set(value);
      this.cluster.refresh();
    });
    this.updates.push(() => keys.show((value) => value === get()));
    return keys;
  }

  /** `fields` gives the rest of the action; `detail` more words for the button that begins it. */
  button([begins, ends], fields, detail = () => "") {
    let kind;
    const button = el("button", { type: "button", onclick: () => this.cluster.act({ kind, ...fields() }) });
    this.updates.push(({ challenge, faults }) => {
      const isEnding = ends && faults.get(begins[0], fields().node);
      const [now, label, title] = isEnding ? ends : begins;
      const isLocked = isForbidden(challenge, { kind: now, ...fields() });
      kind = now;
      button.className = isEnding ? `${begins[0]} ending` : begins[0];
      Object.assign(button, { textContent: label + (isEnding ? "" : detail()), title: isLocked ? `${LOCKED}${fields().item && !challenge.forbidden.includes(now) ? ", for this item" : ""}` : title, disabled: isLocked || !faults.allows({ kind, ...fields() }) });
    });
    return button;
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

  networkRow() {
    const keys = new Keys("Nodes on one side of the split", named(NODES), (node, isChecked) => {
      const side = NODES.filter((other) => (other === node ? isChecked : this.side.includes(other)));
      if (isSide(side)) this.side = side;
      this.cluster.refresh();
    }, { type: "checkbox" });
    this.updates.push(({ challenge, faults }) => {
      const cut = faults.get("split");
      keys.show((node) => (cut?.side ?? this.side).includes(node), isForbidden(challenge, { kind: "split" }), () => !cut);
    });
    const sides = () => `\u2002${this.side.join(" ")} | ${NODES.filter((node) => !this.side.includes(node)).join(" ")}`;
    return row("Network", "", keys, this.button(SPLIT_BUTTON, () => ({ side: this.side }), sides));
  }

  setting(name, label, options, title) {
    const keys = new Keys(label, options, (value) => this.cluster.set(name, value), { title });
    this.updates.push(({ challenge, settings }) => (
      keys.show((value) => value === settings[name], !challenge.open.includes(name), (value) => !["r", "w"].includes(name) || value <= settings.n)));
    return el("div", { class: "setting" }, el("span", { title }, label), keys.element);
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
