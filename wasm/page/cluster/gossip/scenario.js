// The scenario of gossip, and its challenge. All nodes gossip at each whole second, so a further round is a longer run.
import { challengeOf, cutAfter, duration, isSide, milliseconds, possible } from "../scenario.js";

export const FIRST_MEMBERS = [..."ABCDE"];
export const SPARES = [..."FGH"];
export const NODES = [...FIRST_MEMBERS, ...SPARES];
export const MODES = [["push_pull", "push and pull"], ["push", "push"], ["pull", "pull"]];
const ACTIONS_MAX = 100;
const ROUND_MS = 1000;
/** Time for a call and its answer, and so short that all actions fit between two rounds. */
const ACTION_MS = 5;
/** Cassandra's threshold of 8 would take about twenty rounds. */
const DETECTOR = { phi: { threshold: 2, heartbeats: "gossiped" } };

export const isNews = ({ kind }) => kind === "join";
export const roundOf = (at) => Math.floor(at / ROUND_MS);

const isOutage = ({ kind }) => kind === "crash" || kind === "restart";
export const isDownAfter = (past, node) => past.findLast((action) => isOutage(action) && action.node === node)?.kind === "crash";

function allows(past, { kind, node, via }) {
  if (isNews({ kind })) return past.every((action) => action.node !== node) && !isDownAfter(past, via);
  if (isOutage({ kind })) return isDownAfter(past, node) === (kind === "restart");
  return kind === "round" || Boolean(cutAfter(past)) === (kind === "heal");
}

function scenarioOf({ name, goal }, { mode, heartbeats }, actions) {
  const script = [];
  let at = 0;
  for (const { kind, node, via, side } of possible(actions, allows)) {
    at = kind === "round" ? (roundOf(at) + 1) * ROUND_MS : at + ACTION_MS;
    if (isNews({ kind })) script.push({ at: duration(at), join: { node, via } });
    if (isOutage({ kind })) script.push({ at: duration(at), [kind]: { nodes: node } });
    if (kind === "split") script.push({ at: duration(at), cut: { between: [side, NODES.filter((other) => !side.includes(other))] } });
    if (kind === "heal") {
      const split = script.findLast(({ cut }) => cut);
      split.for = duration(at - milliseconds(split.at));
    }
  }
  return {
    version: 1, name, about: goal, duration: duration(at + ACTION_MS), settle: "0s",
    cluster: {
      nodes: [...FIRST_MEMBERS, ...SPARES.map((node) => ({ name: node, member: false }))],
      membership: { gossip_every: duration(ROUND_MS), rounds: "together", mode }, hints: "off", anti_entropy: "off",
      ...(heartbeats && { detector: DETECTOR }),
    },
    network: { within_region: "1ms" },
    script,
  };
}

function actionsOf(scenario) {
  const steps = scenario.script.flatMap((step) => {
    const at = milliseconds(step.at);
    const outage = ["crash", "restart"].find((kind) => step[kind]);
    if (outage) return [{ at, kind: outage, node: step[outage].nodes }];
    if (!step.cut) return [{ at, kind: "join", ...step.join }];
    return [{ at, kind: "split", side: step.cut.between[0] }, ...(step.for ? [{ at: at + milliseconds(step.for), kind: "heal" }] : [])];
  });
  const length = Math.min(roundOf(milliseconds(scenario.duration)), ACTIONS_MAX + 1);
  return [...steps, ...Array.from({ length }, (_, index) => ({ at: (index + 1) * ROUND_MS, kind: "round" }))].sort((a, b) => a.at - b.at);
}

function isClickable({ kind, node, via, side }) {
  if (isNews({ kind })) return SPARES.includes(node) && FIRST_MEMBERS.includes(via);
  if (isOutage({ kind })) return FIRST_MEMBERS.includes(node);
  return kind === "split" ? isSide(side, NODES) : kind === "heal" || kind === "round";
}

export const RULES = {
  view: "gossip", actionsMax: ACTIONS_MAX, scenarioOf, actionsOf, allows, isClickable,
  settingsOf: ({ cluster }) => ({ mode: cluster.membership.mode, heartbeats: "detector" in cluster }),
  areOffered: ({ mode }) => MODES.some(([offered]) => offered === mode),
};

/** For each node at a time, the joins that it `knows` and the nodes that it `suspects`. As in the metrics, a spare counts once it has heard from the cluster. */
export function knowledge(recording, time) {
  const news = recording.actions.filter((action) => isNews(action) && action.at <= time);
  return NODES.map((name, node) => {
    const heard = recording.latest("view", time, node)?.news ?? [];
    const knows = news.filter(({ at }) => heard.includes(at));
    const suspects = (recording.latest("suspects", time, node)?.suspects ?? []).map((other) => NODES[other]);
    return { name, knows, suspects, knowsAll: knows.length === news.length, isMember: FIRST_MEMBERS.includes(name) || knows.length > 0 };
  });
}

/**
 * The nodes that have crashed or are suspected at a time, each with the running members that are `right` and `wrong` about it. `nodes`
 * is their knowledge, and `past` has the actions so far.
 */
export function beliefs(nodes, past) {
  const running = nodes.filter(({ name, isMember }) => isMember && !isDownAfter(past, name));
  const isJudged = (name) => past.some(({ kind, node }) => kind === "crash" && node === name) || running.some(({ suspects }) => suspects.includes(name));
  return NODES.filter(isJudged).map((subject) => {
    const isDown = isDownAfter(past, subject);
    const { true: right = [], false: wrong = [] } = Object.groupBy(running.filter(({ name }) => name !== subject), ({ suspects }) => suspects.includes(subject) === isDown);
    return { subject, isDown, right, wrong };
  });
}

export const membersAfter = (recording, action) => knowledge(recording, recording.endOf(action)).filter(({ isMember }) => isMember);
export const allAgreeAfter = (recording, action) => membersAfter(recording, action).every(({ knowsAll }) => knowsAll);

const firstDivergence = (recording) => recording.actions.find((action) => {
  const members = membersAfter(recording, action);
  const isAhead = (one, other) => one.knows.some((news) => !other.knows.includes(news));
  return members.some((one) => members.some((other) => isAhead(one, other) && isAhead(other, one)));
});

function agreeAgain(recording) {
  const divergence = firstDivergence(recording);
  return recording.actions.some((action) => action.at > divergence?.at && allAgreeAfter(recording, action));
}

const challenge = challengeOf(RULES, { mode: "push_pull", heartbeats: false });

export const CHALLENGES = [
  challenge({ name: "gossip", title: "Free play", settings: { heartbeats: true }, open: ["mode", "heartbeats"], goal: "No node is in charge of the members. Tell one node of a change, and see the news spread." }),
  challenge({
    name: "rumours", title: "Two rumours", open: ["mode"], forbidden: ["crash"],
    goal: "Make two members each know of a change that the other does not. Then make all agree.",
    conditions: [["Two members each know a change that the other does not", firstDivergence], ["Afterwards, all members know every change", agreeAgain]],
    hint: "Tell A that F joins, and tell another node that G joins before it hears of F. Then step through the rounds.",
    solution: [{ kind: "join", node: "F", via: "A" }, { kind: "join", node: "G", via: "D" }, ...Array(4).fill({ kind: "round" })],
    lesson: "Neither view wins: nodes merge what they know, so changes made on different nodes eventually reach every node.",
  }),
];
