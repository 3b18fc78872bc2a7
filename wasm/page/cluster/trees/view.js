// The view of Merkle trees: its controls and its words.
import { Controls, row } from "../controls.js";
import { MechanismRecording, REQUEST } from "../mechanisms.js";
import { AND, counted } from "../words.js";
import { Picture, comparisons } from "./picture.js";
import { KEYS, NODES, RULES, hashCount } from "./scenario.js";

class Panel extends Controls {
  constructor(cluster) {
    super(cluster);
    this.resetChoices();
    const keys = this.choice("Key to damage", KEYS, () => this.key, (key) => { this.key = key; });
    const damage = (node) => this.button([["damage", `Damage on ${node}`, `${node} loses the chosen key, unless a copy is already missing`]], () => ({ node, key: this.key }));
    this.actions = row("Key", "", keys, NODES.map(damage), this.button([["exchange", "Exchange", "A and B compare their trees, and repair what differs"]], () => ({})));
  }

  resetChoices() {
    [this.key] = KEYS;
  }
}

const total = (children, batches) => `${counted(hashCount(children), "hash", "hashes")} compared below the roots, ${counted(batches.flatMap(({ keys }) => keys).length, "key")} sent.`;

function notesOn(recording, action) {
  if (action.kind === "damage") return [{ at: action.at + 1e-3, text: `${action.node} has lost the key, so all its hashes from ${action.key} up to the root change.` }];
  const [children, batches] = ["children", "keys"].map((kind) => recording.after(action, kind));
  const levels = comparisons(recording, action).map(({ at, from, level, places }) => {
    const count = places.filter(({ differs }) => differs).length;
    if (level === 0) return { at, text: count > 0 ? "The roots differ." : "The roots are equal, so all keys match." };
    return { at, text: `Level ${level}: ${NODES[from]} sends ${places.length} hashes; ${count} ${count === 1 ? "differs" : "differ"}.` };
  });
  const repairs = batches.map(({ arrives, from, to, keys }) => ({ at: arrives, text: `${NODES[from]} sends ${AND.format(keys.map((key) => recording.keys[key]))} to ${NODES[to]}.` }));
  return [...levels, ...repairs, { at: [...levels, ...repairs].at(-1).at, text: total(children, batches) }];
}

export const VIEW = {
  title: "Merkle", request: REQUEST, Panel, Picture,
  open: (scenario, answer) => new MechanismRecording(RULES, scenario, answer, { shown: ["roots", "children", "keys", "stored"], pace: 22 }),
  described: ({ kind, node, key }) => (kind === "damage" ? `${key} is damaged on ${node}` : "A and B compare their trees"),
  notes: (recording) => recording.actions.flatMap((action) => notesOn(recording, action).map((note) => ({ ...note, action }))),
  findings: (recording, at) => (recording ? `In total, ${total(...["children", "keys"].map((kind) => recording.all(kind).filter((event) => event.at < at)))}` : "…"),
  firstSteps: ["Click a key to damage it.", "Start an exchange.", "Damage two keys, far apart."],
  explanations: ["A leaf is the hash of a key and its version, and each box above is the sum of the two below it, so a box beside an empty one equals its parent. The boxes show the first three digits.", "An exchange begins at the roots, and goes down only where the hashes differ."],
};
