// The scenario of the cart. Most actions are a step of its script. No step ends a cut, a pause, a slowdown or a skew, so the action
// that ends one sets `for` on the step that began it.
import { duration, isSide, milliseconds } from "../scenario.js";

export const NODES = ["A", "B", "C", "D", "E"];
export const CLIENTS = ["alice", "bob"];
/** From top to bottom. The program orders lanes by what happens in a run, so they would jump with each click. */
export const LANES = [CLIENTS[0], ...NODES, CLIENTS[1]];
export const ITEMS = ["book", "dvd", "pen"];
export const COUNTS = [1, 2, 3, 4, 5];
export const QUORUMS = ["strict", "sloppy"];
const OPERATIONS = ["get", "put", "add", "remove"];
export const KEY_DEGREES = 10;
export const SKEW_SECONDS = 60;
export const SLOW_FACTOR = 4;
const ACTIONS_MAX = 200;
const KEY = "cart";
/** How long a run goes on after its last action: time for each node to have compared its data with each peer. */
const HORIZON_MS = 20_000;
/** A tree of eight leaves keeps a comparison short enough to watch. */
const ANTI_ENTROPY = { every: "3s", pairs: "in_turn", depth: 3 };

export const tokenDegrees = (node) => 36 + 72 * NODES.indexOf(node);

/** The faults that last, each with the action that ends it. */
const ENDED_BY = { crash: "restart", pause: "resume", slow: "hasten", skew: "unskew", split: "heal" };
const ENDS = Object.fromEntries(Object.entries(ENDED_BY).map(([fault, end]) => [end, fault]));

/** The faults that are in force after some actions. */
export class Faults {
  constructor(actions = []) {
    this.open = new Map();
    for (const action of actions) this.apply(action);
  }

  /** The action that began a fault which is in force. A split has no node. */
  get(kind, node) {
    return this.open.get(`${kind} ${node}`);
  }

  /** Whether an action would do anything: a node that is down cannot crash, and only a split can be healed. */
  allows({ kind, node }) {
    if (kind in ENDS) return Boolean(this.get(ENDS[kind], node));
    if (kind === "crash" || kind === "pause") return !this.get("crash", node) && !this.get("pause", node);
    return !this.get(kind, node);
  }

  apply(action) {
    const { kind, node } = action;
    if (kind in ENDED_BY) this.open.set(`${kind} ${node}`, action);
    if (kind in ENDS) this.open.delete(`${ENDS[kind]} ${node}`);
  }
}

/** Whether an action has a step of its own in the script. */
export const isStep = ({ kind }) => !(kind in ENDS) || kind === "restart";

function stepOf({ kind, client, via, item, node, side }) {
  switch (kind) {
    case "get": return { client, get: { key: KEY, via } };
    case "put": return { client, put: { key: KEY, via, value: [item] } };
    case "add": case "remove": return { client, update: { key: KEY, via, [kind]: item } };
    case "split": return { cut: { between: [side, NODES.filter((other) => !side.includes(other))] } };
    case "slow": return { slow: { nodes: node, network: SLOW_FACTOR } };
    case "skew": return { skew: { nodes: node, by: `${SKEW_SECONDS}s` } };
    default: return { [kind]: { nodes: node } };
  }
}

function actionOf({ client, get, put, update, cut, ...step }) {
  if (get) return { kind: "get", client, via: get.via };
  if (put) return { kind: "put", client, via: put.via, item: put.value[0] };
  if (update) return { kind: update.add ? "add" : "remove", client, via: update.via, item: update.add ?? update.remove };
  if (cut) return { kind: "split", side: cut.between[0] };
  const kind = ["crash", "restart", "pause", "wipe", "slow", "skew"].find((name) => step[name]);
  return { kind, node: step[kind].nodes };
}

/** Leaves out the actions that do nothing, such as a restart whose crash was deleted. */
function scriptOf(actions) {
  const faults = new Faults();
  const steps = new Map();
  for (const action of actions) {
    if (!faults.allows(action)) continue;
    if (isStep(action)) steps.set(action, { at: duration(action.at), ...stepOf(action) });
    else {
      const begun = faults.get(ENDS[action.kind], action.node);
      steps.set(begun, { at: duration(begun.at), for: duration(action.at - begun.at), ...stepOf(begun) });
    }
    faults.apply(action);
  }
  return [...steps.values()];
}

export function actionsOf({ script }) {
  const actions = script.filter((step) => !step.inspect).flatMap((step) => {
    const action = { at: milliseconds(step.at), ...actionOf(step) };
    return step.for ? [action, { at: action.at + milliseconds(step.for), kind: ENDED_BY[action.kind], node: action.node }] : [action];
  });
  return actions.sort((a, b) => a.at - b.at);
}

function settingsOf({ cluster }) {
  const { n, r, w, quorum } = cluster.replication;
  return {
    n, r, w, quorum, timestamps: cluster.versioning === "last_write_wins",
    hints: cluster.hints !== "off", readRepair: cluster.read_repair !== "off", antiEntropy: cluster.anti_entropy !== "off",
  };
}

/**
 * Delays are constant and each operation names its node, so no operation draws a random number. That is why a step cannot change
 * the past, not even the first step of a client, which renumbers the clients.
 */
function scenarioOf({ name, goal, expectations = [] }, settings, actions) {
  const { n, r, w, quorum } = settings;
  const scenario = {
    version: 1, name, about: goal, duration: "",
    cluster: {
      nodes: NODES,
      ring: { tokens: Object.fromEntries(NODES.map((node) => [node, [`${tokenDegrees(node)}deg`]])) },
      replication: { n, r: Math.min(r, n), w: Math.min(w, n), quorum },
      versioning: settings.timestamps ? "last_write_wins" : "vector_clock",
      hints: settings.hints ? { scan_every: "1s" } : "off",
      read_repair: settings.readRepair ? "on" : "off",
      anti_entropy: settings.antiEntropy ? ANTI_ENTROPY : "off",
    },
    network: { client: "5ms", within_region: "10ms" },
    keys: { [KEY]: { at: `${KEY_DEGREES}deg`, value: [ITEMS[0]] } },
    script: scriptOf(actions),
    expect: expectations.filter(({ metric }) => metric),
  };
  const end = Math.ceil((actionsOf(scenario).at(-1)?.at ?? 0) / 1000) * 1000 + HORIZON_MS;
  const inspections = expectations.filter(({ metric }) => !metric).map((expect) => ({ at: duration(end - 1000), inspect: { key: KEY }, expect }));
  return { ...scenario, duration: duration(end), script: [...scenario.script, ...inspections] };
}

function isClickable({ at, kind, client, via, item, node, side }) {
  // A far later step would keep the simulator busy for a long time, and only the editor can stop it.
  if (!(at >= 0 && at <= ACTIONS_MAX * (HORIZON_MS + 1000))) return false;
  if (OPERATIONS.includes(kind)) return CLIENTS.includes(client) && NODES.includes(via) && (kind === "get" || ITEMS.includes(item));
  return kind === "split" ? isSide(side, NODES) : kind === "heal" || ((kind in ENDED_BY || kind in ENDS || kind === "wipe") && NODES.includes(node));
}

export const RULES = {
  view: "cart", actionsMax: ACTIONS_MAX, scenarioOf, settingsOf, actionsOf, isClickable,
  allows: (past, action) => new Faults(past).allows(action),
  areOffered: ({ n, r, w, quorum }) => [n, r, w].every((count) => COUNTS.includes(count)) && QUORUMS.includes(quorum),
};
