// The view of gossip: its controls and its words.
/* global el */
import { Controls, row } from "../controls.js";
import { MechanismRecording, REQUEST } from "../mechanisms.js";
import { cutAfter } from "../scenario.js";
import { AND, counted } from "../words.js";
import { Picture } from "./picture.js";
import { FIRST_MEMBERS, MODES, NODES, RULES, SPARES, allAgreeAfter, isDownAfter, isNews, knowledge, membersAfter, roundOf } from "./scenario.js";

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

/** How far the news has spread after an action. */
function spread(recording, action) {
  const past = recording.actionsBefore(action.at + 1);
  const last = past.findLast(isNews);
  if (!last) return "There are no membership changes yet.";
  const agreed = past.find((other) => other.at >= last.at && allAgreeAfter(recording, other));
  const unaware = past.filter(isNews).map(({ node }) => node).filter((node) => membersAfter(recording, action).every(({ name }) => name !== node));
  if (agreed) return `All members agree. That took ${counted(roundOf(agreed.at) - roundOf(last.at), "round")} from the last change.${unaware.length > 0 ? ` No member has contacted newly joined ${AND.format(unaware)} yet.` : ""}`;
  return `The changes have not yet reached ${AND.format([...membersAfter(recording, action).filter(({ knowsAll }) => !knowsAll).map(({ name }) => name), ...unaware])}.`;
}

/** The verdicts that have changed since the action before. Heartbeats are gossiped between the rounds. */
function verdicts(recording, action) {
  const [before, after] = [recording.actionsBefore(action.at).at(-1)?.at ?? 0, action.at].map((time) => knowledge(recording, time));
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
  const reason = cutAfter(recording.actionsBefore(action.at)) ? "peers are chosen at random, and no call crosses the split" : "peers are chosen at random, and no call carried new information";
  const hasNews = recording.actionsBefore(action.at).some(isNews);
  return [...learnt, ...(isStuck ? [`Nobody learnt of a join: ${reason}.`] : []), ...(hasNews ? [spread(recording, action)] : [])];
}

export const VIEW = {
  title: "Gossip", request: REQUEST, Panel, Picture, described,
  open: (scenario, answer) => new MechanismRecording(RULES, scenario, answer, { shown: ["gossip", "view"], pace: 12 }),
  notes: (recording) => recording.actions.flatMap((action) => [...verdicts(recording, action), ...textsOn(recording, action)].map((text) => ({ action, at: recording.endOf(action), text }))),
  findings: (recording, at) => (recording ? spread(recording, recording.actionsBefore(at).at(-1) ?? { at: 0 }) : "…"),
  firstSteps: ["Tell A that F joins.", "Step through the rounds.", "Crash a node, and see who notices first."],
  explanations: ["In each round, every node calls one random member that it knows of. An arrow is a call, and a bold arrow carried new information.", "Nodes with the same view have the same colour."],
};
