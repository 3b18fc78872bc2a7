// A recorded run, prepared for the live cluster: fixed lanes, only the messages that concern the cart, and an axis of time that
// folds what is quiet. It looks things up in the playback's model, and knows no rule of the protocol.
/* global Run, Scale, Words */
import { Faults, LANES, NODES, actionsOf, isStep } from "./scenario.js";

/** A longer gap between two events is folded, and then takes as much room and time as `FOLD_MS` would. */
const QUIET_MS = 20;
const FOLD_MS = 17;
/** A message that is dropped as it is sent takes no time, and is drawn for this long. */
const DROPPED_MS = 8;
export const TAKEN = 1; // The fate of a message that its receiver has handled.

export const capitalized = (name) => name[0].toUpperCase() + name.slice(1);

function fixLanes(run) {
  const fixed = run.lanes.map(({ name }) => LANES.indexOf(name));
  const { messages, operations, stored, hints, lists, suspicions } = run;
  const columns = [messages.from, messages.to, operations.lane, operations.counted.items, stored.lane, hints.holder, hints.owner, lists.nodes.items, suspicions.who, suspicions.whom];
  for (const column of columns) column.set(column.map((lane) => fixed[lane]));
  messages.owner.set(messages.owner.map((lane) => lane && fixed[lane - 1] + 1));
  for (const span of run.spans) {
    for (const state of ["down", "paused"]) if (state in span) span[state] = fixed[span[state]];
    span.sides &&= span.sides.map((side) => side.map((lane) => fixed[lane]));
  }
  run.lanes = LANES.map((name) => (NODES.includes(name) ? { name, node: NODES.indexOf(name) } : { name: capitalized(name), count: 1 }));
}

/** Gossip, probes, hints that do not arrive and comparisons that find nothing go on for ever, and change no copy. */
function messagesShown(run) {
  const { leg, fate, to, arrives, cause, operation } = run.messages;
  const changes = new Set(run.copies(0).map(({ lane, from }) => `${lane} ${from}`));
  const shown = new Set();
  for (let message = 0; message < run.count; message += 1) {
    const [name, kind] = run.legs[leg[message]];
    if (kind === "hint" ? fate[message] === TAKEN : kind !== "background" && (operation[message] >= 0 || kind === "repair")) shown.add(message);
    if (name !== "anti entropy" || !changes.has(`${to[message]} ${arrives[message]}`)) continue;
    for (let earlier = message; !shown.has(earlier); earlier -= cause[earlier]) shown.add(earlier);
  }
  return [...shown].sort((a, b) => a - b);
}

class ClusterWords extends Words {
  constructor(run, steps) {
    super(run);
    this.steps = steps;
  }

  stamp(version) {
    return `${Number((this.run.versions.stamp[version] / 1e9).toFixed(3))} s`;
  }

  clock(version) {
    return this.run.scheme === "time" ? `at ${this.stamp(version)}` : super.clock(version);
  }

  /** The bands have the versions, so an arrow says only what kind of message it is. */
  brief(message) {
    const owner = this.run.messages.owner[message];
    const names = { "read request": "read", "write request": "write", hint: "hint", forward: "forward", "anti entropy": "Merkle" };
    return owner && this.leg(message) === "write request" ? `for ${this.lane(owner - 1)}` : names[this.leg(message)] ?? "";
  }

  title(operation) {
    const { kind, item } = this.steps[this.run.operations.step[operation] - 1];
    return `${this.run.isStale(operation) ? "stale " : ""}${kind} ${item ?? ""}`;
  }
}

/** Times are in the ticks of the run, as everywhere in the playback. */
export class Recording {
  static async open(scenario, answer) {
    return new Recording(scenario, await Run.open(JSON.parse(answer.recording)), JSON.parse(answer.summary));
  }

  constructor(scenario, run, summary) {
    Object.assign(this, { scenario, run, summary, actions: actionsOf(scenario) });
    fixLanes(run);
    this.steps = this.actions.filter(isStep);
    this.words = new ClusterWords(run, this.steps);
    this.copies = run.copies(0);
    this.hints = run.hintsOf(0);
    this.messages = messagesShown(run);
    const { sent, arrives } = run.messages;
    for (const message of this.messages) if (this.words.isLost(message) && arrives[message] === sent[message]) arrives[message] += this.ticks(DROPPED_MS);
    this.instants = this.findInstants();
    /** When all that the actions have set off is over. */
    this.rest = this.instants.at(-1);
    const gaps = this.instants.slice(1).map((to, index) => [this.instants[index], to]);
    run.quiet = { quiet: gaps.filter(([from, to]) => to - from > this.ticks(QUIET_MS)), width: this.ticks(FOLD_MS) };
    this.scale = new Scale(run, true);
  }

  ticks(ms) {
    return (ms * 1e6) / this.run.tick_ns;
  }

  ms(ticks) {
    return this.run.ms(ticks);
  }

  items(version) {
    return this.words.value(version).match(/\w+/g) ?? [];
  }

  /** The lanes of the cart's replicas. */
  get owners() {
    return this.run.preference(0, 0).owners;
  }

  /** Those of `lanes` that have a fault of this kind at a time. */
  having(kind, lanes, time) {
    const faults = new Faults(this.actionsBefore(time));
    return lanes.filter((lane) => faults.get(kind, LANES[lane]));
  }

  /** The times at which something can be seen to happen, and the whole second after them at which the cursor comes to rest. */
  findInstants() {
    const { run } = this;
    const { messages, operations, suspicions } = run;
    const times = [
      0, ...this.actions.map(({ at }) => this.ticks(at)), ...this.messages.flatMap((message) => [messages.sent[message], messages.arrives[message]]),
      ...Array.from(operations.begins, (_, operation) => run.endOf(operation)), ...this.copies.map(({ from }) => from), ...this.hints.flatMap(({ from, to }) => [from, to]),
    ].filter((time) => time < run.end);
    // After a heal or a restart, the next action should find nodes that trust each other again.
    const trusted = Array.from(suspicions.at, (at, row) => at + suspicions.lasts[row] - 1).filter((time) => time < run.end);
    const second = this.ticks(1000);
    const rest = Math.min((Math.floor([...times, ...trusted].reduce((a, b) => Math.max(a, b)) / second) + 1) * second, run.end);
    return [...new Set([...times, rest])].sort((a, b) => a - b);
  }

  /** An action at the cursor has not happened yet, so that another can take its place. */
  actionsBefore(time) {
    return this.actions.filter(({ at }) => this.ticks(at) < time);
  }

  messagesUnderWay(from, to) {
    const { sent, arrives } = this.run.messages;
    return this.messages.filter((message) => sent[message] <= to && arrives[message] >= from);
  }
}
