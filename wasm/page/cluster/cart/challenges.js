// The challenges of the cart. Where a metric says just what the goal says, the scenario has it among its `expectations`.
import { challengeOf } from "../scenario.js";
import { RULES } from "./scenario.js";
import * as reached from "./states.js";

const USUAL = { n: 3, r: 2, w: 2, quorum: "sloppy", timestamps: false, hints: true, readRepair: true, antiEntropy: true };

const get = (client, via) => ({ kind: "get", client, via });
const write = (kind) => (client, item, via) => ({ kind, client, item, via });
const [put, add, remove] = ["put", "add", "remove"].map(write);
const hit = (kind, node) => ({ kind, node });
const SPLIT = { kind: "split", side: ["A", "B"] };
const HEAL = { kind: "heal" };
const atLeast = (metric, count) => ({ metric, at_least: count });
const byMetric = (text, metric, count) => ({ expectations: [atLeast(metric, count)], conditions: [[text, ({ summary }) => summary.metrics[metric] >= count]] });
const STALE_READ = byMetric("A read is stale", "stale.reads", 1);

/** Hints and failure detectors work once a second, so a heal or a restart is given a few. */
function timed(solution = []) {
  let at = 0;
  return solution.map((action, index) => {
    at += ["heal", "restart"].includes(solution[index - 1]?.kind) ? 4000 : 1000;
    return { at, ...action };
  });
}

/** `items` are chosen at first. */
const challenge = (fields) => challengeOf(RULES, USUAL)({ items: { alice: "dvd", bob: "pen" }, ...fields, solution: timed(fields.solution) });

export const FREE_PLAY = challenge({
  name: "live-cluster", title: "Free play", open: Object.keys(USUAL),
  goal: "Five nodes keep a shopping cart. Write it, read it, break things, and see what Alice and Bob get.",
});

export const CHALLENGES = [
  FREE_PLAY,
  challenge({
    name: "stale", title: "Stale read", settings: { r: 1, w: 1, quorum: "strict", hints: false, antiEntropy: false }, forbidden: ["wipe"],
    formerly: { settings: { hints: true, antiEntropy: true } },
    goal: "With R = W = 1, get a stale read: one that misses an acknowledged write.",
    ...STALE_READ,
    hint: "One replica is enough for a write, and another is enough for a read. Write while C is down or cut off, and then read via C.",
    solution: [SPLIT, add("alice", "dvd", "A"), get("bob", "C")],
    lesson: "With R + W ≤ N, a read may hear only from replicas that missed the write.",
  }),
  challenge({
    name: "sloppy", title: "Sloppy quorum", settings: { quorum: "strict" }, open: ["quorum"], forbidden: ["wipe"],
    goal: "Get a stale read although R + W > N.",
    ...STALE_READ,
    hint: "Strict quorums overlap. Make the quorum sloppy, so that D and E can stand in for the replicas on the other side of a split.",
    solvedWith: { quorum: "sloppy" }, solution: [SPLIT, add("alice", "dvd", "A"), get("bob", "C")],
    lesson: "A stand-in counts towards a sloppy quorum, so two quorums need not share a node. Choose strict to run the same steps again.",
  }),
  challenge({
    name: "siblings", title: "Siblings", open: ["r", "w", "quorum"],
    goal: "Make two versions of the cart, and have one read return both.",
    ...byMetric("A read returns siblings", "siblings.max", 2),
    hint: "Two writes are siblings if neither writer had seen the other's. Write on both sides of a split, heal it, and get the cart.",
    solution: [SPLIT, add("alice", "dvd", "A"), add("bob", "pen", "C"), HEAL, get("bob", "C")],
    lesson: "Neither vector clock descends from the other, so the store keeps both versions for a client to merge.",
  }),
  challenge({
    name: "returns", title: "Item returns", open: ["r", "w", "quorum"], forbidden: ["put", "wipe", "add book", "remove dvd", "remove pen"], items: { alice: "book", bob: "pen" },
    goal: "Remove the book, and have a merge of siblings bring it back.",
    conditions: [["The book is removed", reached.bookRemoved], ["A write merges a cart without the book and one with it", reached.bookMergedBack]],
    formerly: { expectations: [atLeast("resurrected.items", 1), atLeast("marks.siblings_merged", 1), { copies: { "[]": 0, "[dvd]": 0, "[pen]": 0, "[dvd, pen]": 0 } }] },
    hint: "Remove the book on one side of a split, and add a pen on the other. After the heal, the next Add reads both carts and writes their union.",
    solution: [SPLIT, remove("alice", "book", "A"), add("bob", "pen", "C"), HEAL, add("alice", "dvd", "A")],
    lesson: "The removed item is back, because the merge is a union: it cannot tell that the sibling without the item had removed it.",
  }),
  challenge({
    name: "hints", title: "Hinted handoff", settings: { readRepair: false, antiEntropy: false }, open: ["quorum", "hints"], forbidden: ["split", "pause", "wipe"],
    goal: "Write at W = 2 while two of the three replicas are down, and see the write reach them.",
    conditions: [["A write succeeds while two replicas are down", reached.writtenWithoutTwo], ["Hints deliver it to both", reached.handedToBoth]],
    formerly: { expectations: [{ metric: "copies.below_w", above: 0 }, atLeast("hints.delivered", 2), { metric: "hints.pending", equals: 0 }] },
    hint: "Crash A and B, and write through C: D and E keep hints for them. Then restart both.",
    solution: [hit("crash", "A"), hit("crash", "B"), add("bob", "pen", "C"), hit("restart", "A"), hit("restart", "B")],
    lesson: "Stand-ins accepted the write for the replicas that were down, and delivered it when they came back.",
  }),
  challenge({
    name: "merkle", title: "Anti-entropy", settings: { antiEntropy: false }, open: ["hints", "readRepair", "antiEntropy"], forbidden: ["split", "crash", "pause"],
    goal: "Wipe the disk of a replica, and have its copy restored in the background, not by a read or a write.",
    conditions: [["A replica loses its cart", reached.replicaWiped], ["It gets the cart back in the background", reached.restoredInBackground]],
    formerly: { expectations: [atLeast("marks.all_data_lost", 1), { metric: "get.count", equals: 0 }, atLeast("anti_entropy.keys", 1), atLeast("marks.lost_data_repaired", 1)] },
    hint: "A hint needs a write, and read repair needs a read (Add and Remove read too). One of the settings makes replicas compare their data automatically.",
    solvedWith: { antiEntropy: true }, solution: [hit("wipe", "B")],
    lesson: "Two replicas compared trees of hashes (Merkle trees) level by level, and sent only the key that differed.",
  }),
  challenge({
    name: "skew", title: "Clock skew", open: ["timestamps"], forbidden: ["split", "crash", "pause", "wipe"],
    goal: "Lose an acknowledged write without a crash or a partition.",
    conditions: [["An acknowledged write is lost", ({ summary }) => reached.lostCount(summary.metrics) > 0]],
    formerly: { expectations: [atLeast("shadowed.writes", 1)] },
    hint: "Order versions by timestamps, and set the clock of A ahead. Then write through A, and afterwards through another node.",
    solvedWith: { timestamps: true }, solution: [hit("skew", "A"), put("alice", "dvd", "A"), put("bob", "pen", "C")],
    lesson: "A write with a future timestamp wins over later writes. Vector clocks can lose a write too, if two clients put via the same node without reading.",
  }),
  challenge({
    name: "slow", title: "Slow replica", settings: { r: 3, w: 1, quorum: "strict" }, open: ["r", "w"], forbidden: ["split", "crash", "pause", "wipe"],
    goal: "Slow a replica down, write, and read the new cart within 30 ms, with quorums that rule out stale reads.",
    conditions: [["R + W > N", reached.quorumsOverlap], ["A read returns a new cart while a replica is slow", reached.freshBesideSlow(Infinity)], ["It takes at most 30 ms", reached.freshBesideSlow(30)]],
    hint: "Slow B down, write, and read via another node. A read waits for the fastest R replicas, so lower R, and raise W to keep the overlap.",
    solvedWith: { r: 2, w: 2 }, solution: [hit("slow", "B"), add("alice", "dvd", "A"), get("bob", "C")],
    lesson: "A quorum below N need not wait for the slowest replica. With R = W = 2, neither reads nor writes do.",
  }),
];
