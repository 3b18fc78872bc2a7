// The view of the ring: its controls and its words.
/* global el */
import { Controls, named, row } from "../controls.js";
import { MechanismRecording, REQUEST } from "../mechanisms.js";
import { AND, counted } from "../words.js";
import { Picture } from "./picture.js";
import { COPIES, KEY_LENGTH_MAX, NODES, RULES, TOKENS, changesOf } from "./scenario.js";

const BUTTONS = [["join", "Join", "A new node joins the ring"], ["leave", "Leave", "A member hands its keys over and leaves. At least three members must remain"]];

class Panel extends Controls {
  constructor(cluster) {
    super(cluster);
    this.resetChoices();
    const nodes = this.choice("Node to act on", NODES, () => this.node, (node) => { this.node = node; });
    this.actions = row("Node", "", nodes, BUTTONS.map((words) => this.button([words], () => ({ node: this.node }))));
    const key = el("input", { type: "text", maxlength: KEY_LENGTH_MAX, size: 10, autocapitalize: "none", oninput: () => key.value.trim() && cluster.set("key", key.value.trim()) });
    this.updates.push(({ settings }) => { if (document.activeElement !== key) key.value = settings.key; });
    this.settings = el("div", { class: "row" },
      this.setting("tokens", "Tokens per node", named(TOKENS), "The positions that each node has on the ring"),
      this.setting("n", "N", named(COPIES), "Replicas of each key"), el("label", { class: "setting" }, el("span", {}, "Your key"), key));
  }

  resetChoices() {
    this.node = "F";
  }
}

const movedCount = (recording, action) => changesOf(recording, action).flatMap(({ gained }) => gained).length;

function notesOn(recording, action) {
  const { keys, settings: { n } } = recording;
  const isJoin = action.kind === "join";
  const changes = changesOf(recording, action);
  const others = recording.latest("ring", action.at - 1).members.map((node) => changes[node]).filter(({ name }) => name !== action.node);
  const countOf = ({ gained, lost }) => (isJoin ? lost : gained).length;
  const shares = others.filter(countOf).map((other) => `${countOf(other)} ${isJoin ? "from" : "to"} ${other.name}`);
  const idle = others.filter((other) => countOf(other) === 0).map(({ name }) => name);
  const texts = [
    `${movedCount(recording, action)} of ${n * keys.length} copies moved${shares.length > 0 ? `: ${AND.format(shares)}` : ""}.`,
    idle.length > 0 && `Nothing changed for ${AND.format(idle)}: a token of ${action.node} affects only the ${n === 1 ? "node" : `${n} nodes`} after it, and only for the keys just before it.`,
  ];
  return texts.filter(Boolean).map((text) => ({ action, at: recording.after(action, "stored").at(-1)?.at ?? recording.endOf(action), text }));
}

export const VIEW = {
  title: "Ring", request: REQUEST, Panel, Picture,
  open: (scenario, answer) => new MechanismRecording(RULES, scenario, answer, { shown: ["ring", "stored"], pace: 7 }),
  described: ({ kind, node }) => `${node} ${kind}s`,
  notes: (recording) => recording.actions.flatMap((action) => notesOn(recording, action)),
  findings: (recording, at) => (recording ? `In total, ${counted(recording.actionsBefore(at).reduce((sum, action) => sum + movedCount(recording, action), 0), "copy", "copies")} moved.` : "…"),
  firstSteps: ["Let F join.", "Choose 16 tokens per node.", "Type your name as the key."],
  explanations: ["A key’s hash is its place on the ring. Its replicas are the first N different nodes whose tokens follow clockwise.", "Each arc ends at a token, and has the colour of that token’s node. The dots are keys."],
};
