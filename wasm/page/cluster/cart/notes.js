// Words for the steps of the cart, and for what came of them.
/* global BROUGHT_BY, ENDS_OF_HINTS */
import { AND } from "../words.js";
import { TAKEN, capitalized } from "./recording.js";
import { NODES, SKEW_SECONDS, SLOW_FACTOR } from "./scenario.js";
import { returnedItems } from "./states.js";

const [GET, PUT] = [0, 1];
const [OK, TIMEOUT, TOO_FEW_REPLICAS, NO_COORDINATOR] = [1, 2, 3, 4];
const [BY_WRITE, BY_HINT] = [1, 3];
const [HINT_DELIVERED, HINT_REPLACED] = [1, 2];

export function described({ kind, client, via, item, node, side }) {
  const who = client && capitalized(client);
  return {
    get: `${who} gets the cart via ${via}`, put: `${who} puts [${item}] via ${via}`,
    add: `${who} adds ${item} via ${via}`, remove: `${who} removes ${item} via ${via}`,
    crash: `${node} crashes`, restart: `${node} restarts`, pause: `${node} is paused`, resume: `${node} resumes`, wipe: `${node}’s disk is wiped`,
    slow: `${node} becomes ${SLOW_FACTOR} times slower`, hasten: `${node} is fast again`,
    skew: `${node}’s clock jumps ${SKEW_SECONDS} s ahead`, unskew: `${node}’s clock is correct again`,
    split: side && `The network splits: ${side.join(" ")} | ${NODES.filter((other) => !side.includes(other)).join(" ")}`, heal: "The network heals",
  }[kind];
}

/** Sentences on a run, as `{ at, text, isBad }`. Those on an operation also have its `action`. */
export class Notes {
  constructor(recording) {
    Object.assign(this, { recording, run: recording.run, words: recording.words, returns: returnedItems(recording) });
    this.messagesOf = Map.groupBy(recording.messages, (message) => this.run.messages.operation[message]);
  }

  all() {
    const { operations } = this.run;
    const wholes = [...operations.part.keys()].filter((operation) => !operations.part[operation] && operations.lasts[operation]);
    return [...this.onHints(), ...this.onCopies(), ...wholes.flatMap((operation) => this.onOperation(operation)), ...this.onLosses()].sort((a, b) => a.at - b.at);
  }

  values(versions) {
    return AND.format(versions.map((version) => this.words.value(version)));
  }

  /** A value, with its timestamp where timestamps decide. */
  stamped(version) {
    return this.run.scheme === "time" ? `${this.words.value(version)}, stamped ${this.words.stamp(version)}` : this.words.value(version);
  }

  /** "Alice’s write of [book]". */
  write(version) {
    const operation = this.run.versions.operation[version] - 1;
    return operation < 0 ? `the initial cart ${this.words.value(version)}` : `${this.words.client(operation)}’s write of ${this.words.value(version)}`;
  }

  quorum(operation) {
    const { owners } = this.run.preference(0, 0);
    const lanes = [...this.run.operations.counted.of(operation)].sort();
    return AND.format(lanes.map((lane) => `${owners.includes(lane) ? "" : "stand-in "}${this.words.lane(lane)}`));
  }

  names(lanes) {
    return AND.format([...new Set(lanes)].sort().map((lane) => this.words.lane(lane)));
  }

  /** The messages that were sent on a leg before an operation ended. */
  sent(operation, leg) {
    return (this.messagesOf.get(operation) ?? []).filter((message) => this.words.leg(message) === leg && this.run.messages.sent[message] <= this.run.endOf(operation));
  }

  took(operation) {
    return `${Math.round(this.run.ms(this.run.operations.lasts[operation] - 1))} ms`;
  }

  /** Why an operation took longer than one round trip. */
  delay(operation) {
    const { run, recording } = this;
    const { from, to, sent, fate } = run.messages;
    const requests = ["forward", "read request", "write request"].flatMap((leg) => this.sent(operation, leg));
    const isReplaced = (message) => requests.some((later) => from[later] === from[message] && sent[later] > sent[message]);
    const silent = requests.filter((message) => fate[message] !== TAKEN && isReplaced(message)).map((message) => to[message]);
    if (silent.length > 0) return ` The coordinator first waited for ${this.names(silent)} but got no response.`;
    const involved = [...run.operations.counted.of(operation), ...this.sent(operation, "client request").map((message) => to[message])];
    const slow = recording.having("slow", involved, run.operations.begins[operation]);
    return slow.length > 0 ? ` That includes the wait for slow ${this.names(slow)}.` : "";
  }

  onForward(operation, { via }) {
    const { versions, actors } = this.run;
    const version = versions.operation.indexOf(operation + 1);
    if (version < 0 || this.sent(operation, "forward").length === 0) return [];
    const coordinator = actors[versions.actor[version]];
    return [{ text: coordinator === via ? `${via} is not a replica, but could not reach one, so it coordinated the write itself.` : `${via} is not a replica, so it forwarded the write, and ${coordinator} coordinated it.` }];
  }

  /** How far an operation that timed out came towards its quorum. */
  shortfall(operation, needed, via) {
    const { run, recording } = this;
    const { from, fate, arrives } = run.messages;
    const isRead = run.operations.kind[operation] === GET;
    const [request] = this.sent(operation, isRead ? "read request" : "write request");
    if (this.sent(operation, "client response").length === 0) return `: ${via} did not respond`;
    const answers = this.sent(operation, isRead ? "read response" : "write ack").filter((message) => fate[message] === TAKEN && arrives[message] <= run.endOf(operation));
    // A replica that coordinates answers itself without a message.
    const heard = new Set([...answers.map((message) => from[message]), ...recording.owners.filter((lane) => lane === from[request])]);
    const isKnown = request !== undefined && (heard.has(from[request]) || recording.scenario.cluster.replication.quorum === "strict");
    return isKnown && heard.size < needed ? `: only ${heard.size} of ${needed} ${isRead ? "responded" : "acknowledged"}${heard.size > 0 ? ` (${this.names(heard)})` : ""}` : ": too few nodes responded in time";
  }

  /** An update is a get and then a put, which the run lists as parts with the same step. */
  onOperation(whole) {
    const { step, part, kind, outcome, lasts } = this.run.operations;
    const action = this.recording.steps[step[whole] - 1];
    const parts = [...step.keys()].filter((operation) => step[operation] === step[whole] && (part[operation] || kind[operation] <= PUT));
    return parts.filter((operation) => lasts[operation]).flatMap((operation) => {
      const notes = outcome[operation] === OK ? this.onSuccess(operation, parts.length > 1 && this.run.read(parts[0]).length > 1) : [{ text: this.failure(operation, action), isBad: true }];
      return [...this.onForward(operation, action), ...notes].map((note) => ({ ...note, action, at: this.run.endOf(operation) }));
    });
  }

  onSuccess(operation, isMerge) {
    const { run, words } = this;
    const who = words.client(operation);
    if (run.operations.kind[operation] === PUT) {
      const version = run.subject(operation);
      return [{ text: `${who} ${isMerge ? "merged them and " : ""}wrote ${this.stamped(version)}; ${this.quorum(operation)} acknowledged in ${this.took(operation)}.${this.delay(operation)}` }, ...this.onWritten(version)];
    }
    const read = run.read(operation);
    const what = read.length > 1 ? `${read.length} siblings, ${this.values(read)}` : this.values(read) || "no cart";
    const note = { text: `${who} read ${what}; ${this.quorum(operation)} responded in ${this.took(operation)}.${this.delay(operation)}${read.length > 1 ? ` Their clocks are ${AND.format(read.map((version) => words.clock(version)))}.` : ""}` };
    const returns = this.returns.filter((one) => one.operation === operation).map(({ item, removal }) => (
      `The ${item} came back in this read: ${this.write(removal)} had removed it, but ${this.values(read.filter((version) => this.recording.items(version).includes(item)))} still had it.`));
    const stale = run.operations.missed[operation] ? [{ text: this.staleness(operation), isBad: true }, { text: this.overlapRule() }] : [];
    return [note, ...stale, ...returns.map((text) => ({ text, isBad: true }))];
  }

  overlapRule() {
    const { n, r, w } = this.recording.scenario.cluster.replication;
    if (r + w <= n) return `R + W = ${r + w} is not above N = ${n}, so a read can miss every replica that has a write.`;
    return `R + W = ${r + w} is above N = ${n}, but that rules out stale reads only without stand-ins, lost disks and misordered writes.`;
  }

  /** What a write has done that its writer did not ask for. */
  onWritten(version) {
    const { run, recording } = this;
    const lacks = (item) => (other) => !recording.items(other).includes(item);
    const removes = (item) => (other) => lacks(item)(other) && !run.parents(other).every(lacks(item));
    const parents = run.parents(version);
    const revived = recording.items(version).filter((item) => parents.some(removes(item)) && !parents.every(lacks(item)));
    const siblings = recording.copies.find(({ versions }) => versions.includes(version))?.versions.filter((other) => other !== version) ?? [];
    return [
      revived.length > 0 && { text: `The merge is a union, so it brings back the ${AND.format(revived)}.`, isBad: true },
      siblings.length > 0 && { text: `It is stored as a sibling of ${this.values(siblings)}, which its writer had not read.` },
    ].filter(Boolean);
  }

  /** The checker says how long before the read the oldest missed write was acknowledged, which tells the write. */
  staleness(read) {
    const { operations, versions } = this.run;
    const ago = operations.missedFor[read];
    const missed = versions.at.findIndex((at, version) => versions.acked[version] && at + versions.acked[version] - 1 === operations.begins[read] - ago);
    if (ago === operations.begins[read]) return `Stale: it misses even the initial cart, ${this.words.value(0)}.`;
    const ms = this.run.ms(ago);
    return `Stale: ${missed < 0 ? "a newer write" : this.write(missed)} was acknowledged ${ms < 1000 ? `${Math.round(ms)} ms` : `${Number((ms / 1000).toPrecision(ms < 1e5 ? 2 : 3))} s`} earlier.`;
  }

  failure(operation, { via }) {
    const { kind, outcome } = this.run.operations;
    const { r, w } = this.recording.scenario.cluster.replication;
    const [what, quorum] = kind[operation] === GET ? ["read", `R = ${r}`] : ["write", `W = ${w}`];
    const isDown = this.sent(operation, "client request").every((message) => this.run.messages.fate[message] !== TAKEN);
    const reason = {
      [TIMEOUT]: `timed out after ${this.took(operation)}${this.shortfall(operation, kind[operation] === GET ? r : w, via)}.${kind[operation] === GET ? "" : " It may have been stored anyway."}`,
      [TOO_FEW_REPLICAS]: `failed: too few replicas can be reached for ${quorum}.`,
      [NO_COORDINATOR]: `failed: ${via} ${isDown ? "is down" : "cannot reach a node that can coordinate it"}.`,
    }[outcome[operation]];
    return `The ${what} ${reason ?? "was refused."}`;
  }

  onHints() {
    const lane = (number) => this.words.lane(number);
    const hints = this.recording.hints.filter(({ version }) => version >= 0);
    const kept = [...Map.groupBy(hints, ({ from, version }) => `${from} ${version}`).values()].map((group) => {
      const [{ from, version }] = group;
      const places = AND.format(group.map((hint) => `at ${lane(hint.holder)} for ${lane(hint.owner)}`));
      return { at: from, text: `${this.isLeftByWrite(group[0]) ? "The write" : "Read repair"} leaves ${this.words.value(version)} as a hint ${places}.` };
    });
    const lost = hints.filter(({ end }) => end > HINT_REPLACED).map(({ holder, owner, to, end }) => (
      { at: to, text: `${lane(holder)}’s hint for ${lane(owner)} is ${ENDS_OF_HINTS[end]}.`, isBad: true }));
    // A hint that changes a copy is told with that copy.
    const isNeeded = (hint) => this.recording.copies.some((copy) => copy.by === BY_HINT && copy.lane === hint.owner && hint.from <= copy.from && copy.from <= hint.to);
    const unneeded = hints.filter((hint) => hint.end === HINT_DELIVERED && !isNeeded(hint)).map(({ holder, owner, to }) => (
      { at: to, text: `${lane(holder)} delivers its hint to ${lane(owner)}, which no longer needs it.` }));
    return [...kept, ...lost, ...unneeded];
  }

  /** A coordinator leaves a hint with itself without a message, so its latest request tells what it was doing. */
  isLeftByWrite({ from: at, holder, version }) {
    const { from, to, sent, arrives } = this.run.messages;
    const isRead = (message) => this.words.leg(message) === "read request";
    const requests = (this.messagesOf.get(this.run.versions.operation[version] - 1) ?? []).filter((message) => this.words.leg(message) === "write request");
    if (this.run.versions.at[version] === at || requests.some((message) => to[message] === holder && arrives[message] === at)) return true;
    const latest = this.recording.messages.findLast((message) => from[message] === holder && sent[message] <= at && (isRead(message) || requests.includes(message)));
    return latest !== undefined && !isRead(latest);
  }

  onCopies() {
    return this.recording.copies.filter(({ by }) => by > BY_WRITE).flatMap(({ lane, from, versions, before, by }) => {
      const fresh = versions.filter((version) => !before.includes(version));
      const siblings = versions.length > 1 ? ` It now has ${versions.length} siblings.` : "";
      return fresh.length ? [{ at: from, text: `${this.words.lane(lane)} gets ${this.values(fresh)}${BROUGHT_BY[by].slice(1)}.${siblings}` }] : [];
    });
  }

  onLosses() {
    const { at: madeAt, hidden, acked } = this.run.versions;
    // A loss that a later write has covered up still happened.
    const lost = this.run.versions.lost.map((time, version) => time || (hidden?.[version] ?? 0));
    const writes = [...madeAt.keys()].filter((version) => lost[version]).map((version) => {
      // A write can be lost before its client hears that it succeeded.
      const at = madeAt[version] + Math.max(lost[version], acked[version]) - 1;
      const isStranded = this.recording.summary.metrics["lost.stranded"] > 0
        && this.recording.copies.some(({ to, versions }) => to > at + 1 && versions.includes(version));
      if (isStranded) return { at, text: `Lost: ${this.write(version)} never reaches an owner.`, isBad: true };
      return { at, text: `Lost: no node stores ${this.write(version)}.${this.causeOfLoss(version, at)}`, isBad: true };
    });
    if (lost[0] || !this.recording.summary.metrics["lost.initial_values"]) return writes;
    const at = Math.max(...this.recording.copies.filter(({ versions }) => versions.includes(0)).map(({ to }) => to));
    return [...writes, { at, text: `Lost: no node stores ${this.write(0)}.${this.causeOfLoss(0, at)}`, isBad: true }];
  }

  causeOfLoss(version, at) {
    const { run, words, recording } = this;
    const held = recording.copies.filter(({ from, to }) => from <= at && at < to).flatMap(({ versions }) => versions);
    if (recording.actions.some((action) => action.kind === "wipe" && recording.ticks(action.at) === at)) return " Its last copy was on that disk.";
    if (run.scheme === "time") {
      const winner = held.find((other) => run.versions.stamp[other] > run.versions.stamp[version]);
      return winner === undefined ? "" : ` It loses to ${this.stamped(winner)}.`;
    }
    const covers = (other) => (other > version ? run.compared(version, other)?.says === "replaces" : ["obsolete", "equal"].includes(run.compared(other, version)?.says));
    const winner = held.find(covers);
    if (winner === undefined) return "";
    return ` The clock ${words.clock(winner)} of ${this.write(winner)} covers its ${words.clock(version)}, although that writer had not seen it: a clock counts the writes of each coordinator, not of each client.`;
  }
}
