// The scenario of Merkle trees, and its challenge: two replicas of one range, with a key in each leaf.
import { challengeOf, duration, milliseconds, possible } from "../scenario.js";

export const NODES = ["A", "B"];
export const DEPTH = 3;
export const KEYS = Array.from({ length: 2 ** DEPTH }, (_, leaf) => `k${leaf + 1}`);
const LEAF_DEGREES = 40;

/** The last copy of a key is spared. */
const allows = (past, { kind, key }) => kind === "exchange" || past.findLast((action) => action.kind === "exchange" || action.key === key)?.key !== key;

function scenarioOf({ name, goal }, _, actions) {
  const script = possible(actions, allows).map(({ kind, node, key }, index) => (
    { at: duration(1000 * (index + 1)), ...(kind === "damage" ? { wipe: { nodes: node, keys: [key] } } : { run: { task: "anti_entropy", node: "A", with: "B" } }) }));
  return {
    version: 1, name, about: goal, duration: duration(1000 * (script.length + 1)), settle: "0s",
    cluster: {
      nodes: NODES, ring: { tokens: { A: ["0deg"], B: [`${LEAF_DEGREES * KEYS.length}deg`] } }, replication: { n: 2 },
      membership: { gossip_every: "never" }, anti_entropy: { every: "never", depth: DEPTH },
    },
    network: { within_region: "10ms" },
    keys: Object.fromEntries(KEYS.map((key, leaf) => [key, { at: `${LEAF_DEGREES * (leaf + 0.5)}deg`, value: "x" }])),
    script,
  };
}

export const RULES = {
  view: "trees", actionsMax: 100, scenarioOf, allows, settingsOf: () => ({}), areOffered: () => true,
  actionsOf: ({ script }) => script.map(({ at, wipe }) => ({ at: milliseconds(at), ...(wipe ? { kind: "damage", node: wipe.nodes, key: wipe.keys[0] } : { kind: "exchange" }) })),
  isClickable: ({ kind, node, key }) => kind === "exchange" || (kind === "damage" && NODES.includes(node) && KEYS.includes(key)),
};

export const hashCount = (messages) => messages.reduce((sum, { hashes }) => sum + hashes, 0);

const repairsTwo = (hashesMax) => (recording) => recording.actions.some((action) => {
  const [before, after] = [action.at - 1, recording.endOf(action)].map((time) => NODES.flatMap((_, node) => recording.latest("stored", time, node).keys).length);
  return after - before === 2 && hashCount(recording.after(action, "children")) <= hashesMax;
});

const challenge = challengeOf(RULES, {});

export const CHALLENGES = [
  challenge({ name: "trees", title: "Free play", goal: "Two replicas hold eight keys. Damage some, and see how their trees of hashes find them." }),
  challenge({
    name: "hashes", title: "Fewest hashes",
    goal: "Damage two keys so that one exchange finds both with the fewest hashes.",
    conditions: [["One exchange repairs two keys", repairsTwo(Infinity)], ["It compares no more hashes than for one key", repairsTwo(2 * DEPTH)]],
    hint: "Below each hash that differs, two more are compared. Choose two keys whose paths from the root diverge as late as possible.",
    solution: [{ kind: "damage", node: "B", key: "k3" }, { kind: "damage", node: "B", key: "k4" }, { kind: "exchange" }],
    lesson: "Two keys under one parent share their whole path. The cost of an exchange depends on the branches that differ, not on the total amount of data.",
  }),
];
