// What the controls of all views are made of: choices, buttons that add a step, and settings.
/* global el */
import { cutAfter, isForbidden, isSide } from "./scenario.js";

export const LOCKED = "Locked in this challenge";
const SPLIT_BUTTON = [["split", "Split", "No message passes between the two sides. Clients still reach every node"], ["heal", "Heal", "All nodes can reach each other again"]];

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

export const named = (values) => values.map((value) => [value, String(value)]);
export const row = (name, word, keys, ...rest) => el("div", { class: "row", role: "group", "aria-label": name }, el("b", {}, name), el("span", { class: "word" }, word), keys?.element, el("div", { class: "acts" }, rest));

/** A view's subclass has the elements `actions` and `settings`, and `resetChoices`. */
export class Controls {
  /** `cluster` can `act`, `set` a setting, and `redraw` itself after a choice that is no action. */
  constructor(cluster) {
    Object.assign(this, { cluster, updates: [] });
  }

  /** `past` has the actions that the next one will follow. */
  show(challenge, settings, past) {
    for (const update of this.updates) update({ challenge, settings, past });
  }

  /** Keys for a choice that is no part of the scenario until a button is pressed. */
  choice(name, values, get, set) {
    const keys = new Keys(name, named(values), (value) => {
      set(value);
      this.cluster.redraw();
    });
    this.updates.push(() => keys.show((value) => value === get()));
    return keys;
  }

  /** `fields` gives the rest of the action; `detail` more words for the button that begins it. */
  button([begins, ends], fields, detail = () => "") {
    let kind;
    const button = el("button", { type: "button", onclick: () => this.cluster.act({ kind, ...fields() }) });
    this.updates.push(({ challenge, past }) => {
      const isEnding = ends && challenge.rules.allows(past, { kind: ends[0], ...fields() });
      const [now, label, title] = isEnding ? ends : begins;
      const isLocked = isForbidden(challenge, { kind: now, ...fields() });
      kind = now;
      button.className = isEnding ? `${begins[0]} ending` : now;
      Object.assign(button, { textContent: label + (isEnding ? "" : detail()), title: isLocked ? `${LOCKED}${fields().item && !challenge.forbidden.includes(now) ? ", for this item" : ""}` : title, disabled: isLocked || !challenge.rules.allows(past, { kind, ...fields() }) });
    });
    return button;
  }

  networkRow(nodes) {
    const keys = new Keys("Nodes on one side of the split", named(nodes), (node, isChecked) => {
      const side = nodes.filter((other) => (other === node ? isChecked : this.side.includes(other)));
      if (isSide(side, nodes)) this.side = side;
      this.cluster.redraw();
    }, { type: "checkbox" });
    this.updates.push(({ challenge, past }) => {
      const cut = cutAfter(past);
      keys.show((node) => (cut?.side ?? this.side).includes(node), isForbidden(challenge, { kind: "split" }), () => !cut);
    });
    const sides = () => `\u2002${this.side.join(" ")} | ${nodes.filter((node) => !this.side.includes(node)).join(" ")}`;
    return row("Network", "", keys, this.button(SPLIT_BUTTON, () => ({ side: this.side }), sides));
  }

  setting(name, label, options, title) {
    const keys = new Keys(label, options, (value) => this.cluster.set(name, value), { title });
    this.updates.push(({ challenge, settings }) => (
      keys.show((value) => value === settings[name], !challenge.open.includes(name), (value) => !["r", "w"].includes(name) || value <= settings.n)));
    return el("div", { class: "setting" }, el("span", { title }, label), keys.element);
  }
}
