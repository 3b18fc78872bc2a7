// The view of gossip: its controls and its words.
/* global el */
import { Controls, row } from "../controls.js";
import { MechanismRecording, REQUEST } from "../mechanisms.js";
import { cutAfter } from "../scenario.js";
import { AND, counted } from "../words.js";
import { Picture } from "./picture.js";
import { FIRST_MEMBERS, MODES, NODES, RULES, SPARES, allAgreeAfter, beliefs, isDownAfter, isNews, knowledge, membersAfter, roundOf } from "./scenario.js";

class Panel extends Controls {
  constructor(cluster) {
    super(cluster);
    this.resetChoices();
    const via = this.choice("Node that is told", FIRST_MEMBERS, () => this.via, (node) => { this.via = node; });
    const news = (node) => this.button([["join", `${node} joins`, "Tell the chosen node of this change"]], () => ({ node, via: this.via }));
    const round = this.button([["round", "Next round", "Every node calls one random peer"]], () => ({}));
    const crash = this.button([["crash", "Crash", "The chosen node stops, and nobody is told"], ["restart", "Restart", "The chosen node starts again"]], () => ({ node: this.via }), () => ` ${this.via}`);
    this.actions = [row("Tell", "", via, SPARES.map(news), crash, round), this.networkRow(NODES)];
    this.settings = el("div", { class: "row" }, this.setting("mode", "Callers", MODES, "Push: the caller sends its state. Pull: the caller requests its peer’s state"),
      this.setting("heartbeats", "Heartbeats", [[true, "on"], [false, "off"]], "Nodes also gossip a counter for each node, and suspect one whose counter stops"));
  }

  resetChoices() {
    Object.assign(this, { via: "A", side: ["A", "B"] });
  }
}

function described({ at, kind, node, via, side }) {
  if (kind === "split") return `The network splits: ${side.join(" ")} | ${NODES.filter((other) => !side.includes(other)).join(" ")}`;
  return { round: `Round ${roundOf(at)}`, heal: "The network heals", crash: `${node} crashes`, restart: `${node} restarts` }[kind] ?? `${via} is told that ${node} joins`;
}

const names = (nodes) => AND.format(nodes.map(({ name }) => name));

/** How far the joins have spread at a time. */
function spread(recording, time) {
  const past = recording.actionsBefore(time);
  const last = past.findLast(isNews);
  if (!last) return "There are no membership changes yet.";
  const members = knowledge(recording, time).filter(({ isMember }) => isMember);
  const behind = members.filter(({ knowsAll }) => !knowsAll).map(({ name }) => (isDownAfter(past, name) ? `crashed ${name}` : name));
  const unaware = past.filter(isNews).map(({ node }) => node).filter((node) => members.every(({ name }) => name !== node));
  if (behind.length > 0) return `The changes have not yet reached ${AND.format([...behind, ...unaware])}.`;
  const agreed = past.find((other) => other.at >= last.at && allAgreeAfter(recording, other)) ?? past.at(-1);
  return `All members know of every join. That took ${counted(roundOf(agreed.at) - roundOf(last.at), "round")} from the last one.${unaware.length > 0 ? ` No member has contacted newly joined ${AND.format(unaware)} yet.` : ""}`;
}

/** What the running members believe of the nodes that are down or suspected. */
function judgements(recording, time) {
  const all = beliefs(knowledge(recording, time), recording.actionsBefore(time));
  const subjects = (isDown, isAgreed) => all.filter((one) => one.isDown === isDown && (one.wrong.length === 0) === isAgreed).map(({ subject }) => subject);
  const [known, unnoticed, wronged] = [subjects(true, true), subjects(true, false), subjects(false, false)];
  const are = (nodes) => `${AND.format(nodes)} ${nodes.length === 1 ? "is" : "are"}`;
  return [
    known.length > 0 && `All running members know that ${are(known)} down.`,
    unnoticed.length > 0 && `Not all know that ${are(unnoticed)} down.`,
    wronged.length > 0 && `Some wrongly think that ${are(wronged)} down.`,
  ].filter(Boolean);
}

function findings(recording, until) {
  const time = Math.min(until, recording.rest - 0.5);
  const judged = judgements(recording, time);
  const hasNews = recording.actionsBefore(time).some(isNews);
  return [...(hasNews || judged.length === 0 ? [spread(recording, time)] : []), ...judged].join(" ");
}

/** The verdicts that have changed between this action and the next. Heartbeats are gossiped between the rounds. */
function verdicts(recording, action) {
  const [before, after] = [action.at - 0.5, recording.endOf(action)].map((time) => knowledge(recording, time));
  const down = recording.actionsBefore(action.at + 1);
  const changed = (subject, isSuspected) => after.filter(({ name, suspects }, node) => (
    !isDownAfter(down, name) && suspects.includes(subject) === isSuspected && before[node].suspects.includes(subject) !== isSuspected));
  return NODES.flatMap((subject) => [[true, "down"], [false, "up again"]].flatMap(([isSuspected, state]) => {
    const judges = changed(subject, isSuspected);
    return judges.length > 0 ? [`${names(judges)} now ${judges.length === 1 ? "considers" : "consider"} ${subject} ${state}.`] : [];
  }));
}

function textsOn(recording, action) {
  const [before, after] = [action.at - 0.5, recording.endOf(action)].map((time) => knowledge(recording, time));
  const learners = (news) => after.filter(({ knows }, node) => knows.includes(news) && !before[node].knows.includes(news));
  if (isNews(action)) {
    const [call] = recording.after(action, "gossip");
    return [`Known only to ${names(learners(action))}${call ? `: ${action.via} calls the new node${call.arrives ? "" : ", but the split blocks the call"}` : ""}.`];
  }
  if (action.kind === "crash") return [recording.settings.heartbeats ? "Each node must notice for itself that the heartbeats have stopped." : "Without heartbeats, nobody will notice."];
  if (action.kind !== "round") return [];
  const learnt = recording.actions.filter((news) => isNews(news) && learners(news).length > 0).map((news) => `${names(learners(news))} learnt that ${news.node} joins.`);
  const isStuck = learnt.length === 0 && !allAgreeAfter(recording, action);
  const past = recording.actionsBefore(action.at);
  const isLeftToCrashed = membersAfter(recording, action).every(({ name, knowsAll }) => knowsAll || isDownAfter(past, name));
  const reason = isLeftToCrashed ? "a crashed node learns nothing until it restarts"
    : `peers are chosen at random, and no call ${cutAfter(past) ? "crosses the split" : "carried new information"}`;
  const time = recording.endOf(action);
  const newlyJudged = judgements(recording, time).filter((text) => text.startsWith("All") && !judgements(recording, action.at - 0.5).includes(text));
  return [...learnt, ...(isStuck ? [`Nobody learnt of a join: ${reason}.`] : []), ...(past.some(isNews) ? [spread(recording, time)] : []), ...newlyJudged];
}

export const VIEW = {
  title: "Gossip", request: REQUEST, Panel, Picture, described,
  open: (scenario, answer) => new MechanismRecording(RULES, scenario, answer, { shown: ["gossip", "view", "suspects"], pace: 12 }),
  notes: (recording) => recording.actions.flatMap((action) => [...verdicts(recording, action), ...textsOn(recording, action)].map((text) => ({ action, at: recording.endOf(action), text }))),
  findings: (recording, at) => (recording ? findings(recording, at) : "…"),
  firstSteps: ["Tell A that F joins.", "Step through the rounds.", "Crash a node, and see who notices first."],
  explanations: ["In each round, every node calls one random member that it knows of. An arrow is a call, and a bold arrow carried new information.", "Nodes that know and believe the same have the same colour, which is green if they are right about everything."],
};
