// The scenario of the ring, and its challenge. Spare nodes exist from the start, so that a join changes nothing before it.
import { challengeOf, duration, milliseconds, possible } from "../scenario.js";

export const NODES = [..."ABCDEFGH"];
export const TOKENS = [1, 4, 16, 64];
export const COPIES = [1, 2, 3];
export const KEY_LENGTH_MAX = 20;
const FIRST_MEMBERS = NODES.slice(0, 5);
const OTHER_KEYS = Array.from({ length: 99 }, (_, index) => `k${index + 1}`);
/** Time for gossip to spread a change, and for the former replicas to drop their copies. */
const CHANGE_MS = 30_000;

export const isMember = (past, node) => FIRST_MEMBERS.includes(node) !== (past.filter((action) => action.node === node).length % 2 === 1);

const allows = (past, { kind, node }) => (kind === "join" ? !isMember(past, node) : isMember(past, node) && NODES.filter((other) => isMember(past, other)).length > COPIES.at(-1));

function scenarioOf({ name, goal }, { tokens, n, key }, actions) {
  const script = possible(actions, allows).map(({ kind, node }, index, all) => {
    const via = NODES.find((other) => other !== node && isMember(all.slice(0, index), other));
    return { at: duration(1000 + index * CHANGE_MS), [kind]: { node, via } };
  });
  return {
    version: 1, name, about: goal, duration: duration(1000 + script.length * CHANGE_MS), settle: "0s",
    cluster: {
      nodes: NODES.map((node) => (FIRST_MEMBERS.includes(node) ? node : { name: node, member: false })),
      ring: { random_tokens: { per_node: tokens } }, replication: { n, r: 1, w: 1 }, hints: "off", anti_entropy: "off",
    },
    network: { within_region: "10ms" },
    keys: Object.fromEntries([...OTHER_KEYS.map((other) => [other, { value: "x" }]), [key, { value: "yours" }]]),
    script,
  };
}

export const RULES = {
  view: "ring", actionsMax: 20, scenarioOf, allows,
  settingsOf: ({ cluster, keys }) => ({ tokens: cluster.ring.random_tokens.per_node, n: cluster.replication.n, key: Object.keys(keys).find((key) => keys[key].value === "yours") }),
  actionsOf: ({ script }) => script.map(({ at, join, leave }) => ({ at: milliseconds(at), kind: join ? "join" : "leave", node: (join ?? leave).node })),
  isClickable: ({ kind, node }) => ["join", "leave"].includes(kind) && NODES.includes(node),
  areOffered: ({ tokens, n, key }) => TOKENS.includes(tokens) && COPIES.includes(n) && key.length <= KEY_LENGTH_MAX,
};

/** For each node, the keys that it has `gained` and `lost` since an action. */
export function changesOf(recording, action, until = recording.endOf(action)) {
  return NODES.map((name, node) => {
    const [before, after] = [action.at - 1, until].map((time) => recording.latest("stored", time, node).keys);
    return { name, gained: after.filter((key) => !before.includes(key)), lost: before.filter((key) => !after.includes(key)) };
  });
}

const takesFromAll = (recording) => recording.actions.some((action) => {
  const changes = changesOf(recording, action);
  return action.kind === "join" && recording.latest("ring", action.at - 1).members.every((node) => changes[node].lost.length > 0);
});

const challenge = challengeOf(RULES, { tokens: 1, n: 3, key: "photo" });

export const CHALLENGES = [
  challenge({ name: "ring", title: "Free play", open: ["tokens", "n", "key"], goal: "A hundred keys lie on a ring. Type a key, add and remove nodes, and see which copies move." }),
  challenge({
    name: "tokens", title: "Share the load", open: ["tokens", "n", "key"], forbidden: ["leave"],
    goal: "Add a node so that it takes keys from all other nodes.",
    conditions: [["A node joins", ({ actions }) => actions.length > 0], ["Every other member gives up a key to it", takesFromAll]],
    hint: "A token takes keys only from the N nodes that follow it on the ring. Give each node more tokens.",
    solvedWith: { tokens: 16 }, solution: [{ kind: "join", node: "F" }],
    lesson: "With many tokens (virtual nodes), a new node has many neighbours, so it takes load from all of them.",
  }),
];
