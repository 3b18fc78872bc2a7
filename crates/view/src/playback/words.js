// What things are called: times, versions, messages, operations.

const VERBS = ["get", "put", "update", "delete"];
const OUTCOMES = ["", "ok", "timeout", "too few replicas", "no coordinator", "refused"];
const FATES = ["in flight", "", "receiver paused", "", "receiver down", "partition", "random loss", "scripted"];
const ENDS_OF_HINTS = ["", "delivered", "replaced by a newer hint", "expired", "dropped: the hint store is full", "lost with the disk"];
const BROUGHT_BY = ["", "", ", by read repair", ", from a hint", ", by anti-entropy", ", by a range transfer"];

class Words {
  constructor(run) {
    this.run = run;
    this.isLong = run.ms(run.end) >= 10000;
  }

  /** An instant, with as many digits as a stretch of `span` ticks asks for. */
  time(at, span = this.run.end) {
    const ms = this.run.ms(at);
    if (!this.isLong) return `${ms.toFixed(3)} ms`;
    const digits = 3 - Math.floor(Math.log10(Math.max(this.run.ms(span) / 1000, 1e-6)));
    return `${(ms / 1000).toFixed(Math.min(Math.max(digits, 3), 6))} s`;
  }

  /** A length of time in three digits or so. */
  length(ticks) {
    const ms = this.run.ms(ticks);
    if (ms >= 10000) return `${plain(Number((ms / 1000).toPrecision(3)))} s`;
    if (ms < 1) return `${plain(Number((ms * 1000).toPrecision(3)))} µs`;
    return `${plain(Number(ms.toPrecision(3)))} ms`;
  }

  lane(lane) {
    return this.run.lanes[lane].name;
  }

  key(key) {
    return this.run.keys[key];
  }

  value(version) {
    return this.run.versions.values[version];
  }

  /** Actor and counter of each entry. */
  entries(numbers) {
    return Array.from({ length: numbers.length / 2 }, (_, at) => [this.run.actors[numbers[2 * at]], numbers[2 * at + 1]]);
  }

  /** `A: 2, B: 1` */
  counts(numbers) {
    return this.entries(numbers).map(([actor, count]) => `${actor}: ${count}`).join(", ");
  }

  event(version) {
    const { actor, counter } = this.run.versions;
    return `${this.run.actors[actor[version]]}:${counter[version]}`;
  }

  clock(version) {
    const { versions, scheme, actors } = this.run;
    if (scheme === "vector") return `{${this.counts(versions.clock.of(version))}}`;
    if (scheme === "dotted") return this.event(version);
    const stamp = versions.stamp[version];
    return `${scheme === "time" ? `${(stamp / 1e6).toFixed(3)} ms` : stamp} by ${actors[versions.actor[version]]}`;
  }

  version(version) {
    return `${this.value(version)} ${this.clock(version)}`;
  }

  versions(versions) {
    return versions.length ? versions.map((version) => this.version(version)).join(" | ") : "not found";
  }

  leg(message) {
    return this.run.legs[this.run.messages.leg[message]][0];
  }

  isLost(message) {
    return this.run.messages.fate[message] >= LOST;
  }

  /** The words for a message on its leg, and what its role adds to them or says in their place. */
  withRole(message, usual) {
    const { role } = this.run.messages;
    const [words, standsAlone] = (role && this.run.roles[role[message] - 1]) || [];
    return !words ? usual : standsAlone ? words : `${usual}, ${words}`;
  }

  /** A message in a few letters, beside its arrow. */
  brief(message) {
    return this.isLost(message) ? `lost: ${FATES[this.run.messages.fate[message]]}` : this.withRole(message, this.briefOfLeg(message));
  }

  briefOfLeg(message) {
    const { owner } = this.run.messages;
    const carried = this.run.carried(message);
    const hint = owner[message] ? ` → hint for ${this.lane(owner[message] - 1)}` : "";
    if (carried.length) return this.versions(carried) + hint;
    const names = { "client request": "", "client response": this.isFoundNothing(message) ? "not found" : "", "read request": "read", "read response": "not found", "write ack": "ack" };
    return this.run.messages.summary?.[message] || (names[this.leg(message)] ?? this.leg(message));
  }

  /** Whether it tells a client that there is no such key. */
  isFoundNothing(message) {
    const { operation, leg } = this.run.messages;
    const of = operation[message];
    return this.run.legs[leg[message]][0] === "client response" && of >= 0 && this.run.operations.kind[of] === 0 && this.run.operations.outcome[of] === 1;
  }

  message(message) {
    const { key, owner, fate, operation, summary } = this.run.messages;
    const carried = this.run.carried(message);
    const about = key[message] >= 0 ? ` ${this.key(key[message])}` : "";
    const says = carried.length || this.isFoundNothing(message) ? `: ${this.versions(carried)}` : summary?.[message] ? `: ${summary[message]}` : "";
    const hint = owner[message] ? `, a hint for ${this.lane(owner[message] - 1)}` : "";
    const leg = this.leg(message);
    const what = leg === "client request" && operation[message] >= 0 ? VERBS[this.run.operations.kind[operation[message]]] : leg.replace("client response", "response");
    return `${this.withRole(message, `${what}${about}${says}${hint}`)}${FATES[fate[message]] && fate[message] !== 0 ? ` ${this.isLost(message) ? "LOST" : ""} (${FATES[fate[message]]})` : ""}`;
  }

  /** Who an operation's client is, and which of its operations it is. */
  client(operation) {
    const { lane, session, step } = this.run.operations;
    const { name, count } = this.run.lanes[lane[operation]];
    return count > 1 && !step[operation] ? `${name}/${session[operation] + 1}` : name;
  }

  /** `get look` for a step of the script, `get k1` for others. */
  title(operation) {
    const { kind, key, step } = this.run.operations;
    const name = step[operation] ? this.run.steps[step[operation] - 1] : this.key(key[operation]);
    return `${this.run.isStale(operation) ? "STALE " : ""}${VERBS[kind[operation]]} ${name}`;
  }

  operation(operation) {
    const { kind, key, outcome, lasts, waited, missed, missedFor } = this.run.operations;
    const said = `${VERBS[kind[operation]]} ${this.key(key[operation])}: `;
    const isRead = kind[operation] === 0 && outcome[operation] === 1;
    const result = isRead ? this.versions(this.run.read(operation)) : OUTCOMES[outcome[operation]] || "no response yet";
    // A client may have wanted it before it could send its request, and latency counts from there.
    const after = lasts[operation] ? `, after ${this.length(waited[operation] + lasts[operation] - 1)}` : "";
    const count = missed[operation];
    const ago = missedFor[operation] ? `${this.length(missedFor[operation])} earlier` : "just before";
    const stale = count ? ` STALE: misses ${count === 1 ? "an acknowledged write" : `${count} acknowledged writes`}, ${count === 1 ? "completed" : "the oldest completed"} ${ago}` : "";
    return said + result + after + stale;
  }

  /** Whose answers were enough for an operation; null if nobody counted. */
  counted(operation) {
    const { counted, kind } = this.run.operations;
    const lanes = [...counted.of(operation)].map((lane) => this.lane(lane));
    return lanes.length ? `${kind[operation] === 0 ? "Responses" : "Acknowledgements"} in the quorum: ${lanes.join(", ")}` : null;
  }

  /** An event of a story: who, what, and whether something went wrong. */
  said({ kind, of }) {
    const { run } = this;
    switch (kind) {
      case "message":
        return { who: `${this.lane(run.messages.from[of])} → ${this.lane(run.messages.to[of])}`, what: this.message(of), isBad: this.isLost(of) };
      case "operation":
        return { who: this.client(of), what: this.operation(of), isBad: run.isStale(of) || run.operations.outcome[of] > 1 };
      case "stored": {
        const fresh = of.versions.filter((version) => !of.before.includes(version));
        const kept = of.versions.filter((version) => of.before.includes(version));
        const beside = fresh.length && kept.length ? `, concurrent with ${this.versions(kept)}` : "";
        const news = of.versions.length ? `stores ${this.versions(fresh.length ? fresh : kept)}${BROUGHT_BY[of.by]}${beside}` : "drops its copy";
        return { who: this.lane(of.lane), what: news };
      }
      case "hint":
        return { who: this.lane(of.holder), what: `stores a hint for ${this.lane(of.owner)}${of.version >= 0 ? `: ${this.version(of.version)}` : ""}` };
      case "hintEnd":
        return { who: this.lane(of.holder), what: `hint for ${this.lane(of.owner)} ${ENDS_OF_HINTS[of.end]}`, isBad: of.end > 2 };
      case "lost":
        return { who: this.value(of), what: "is LOST: its last copy is gone, and no later writer had read it", isBad: true };
      case "suspicion":
        return { who: this.lane(run.suspicions.who[of]), what: `suspects ${this.lane(run.suspicions.whom[of])}` };
      default: {
        const [begins, ends] = of.down !== undefined ? ["crashes", "restarts"] : of.paused !== undefined ? ["is paused", "resumes"] : ["begins", "ends"];
        const who = of.down ?? of.paused;
        return { who: who === undefined ? of.name : this.lane(who), what: `${kind === "begins" ? begins : ends}${of.text ? `: ${of.text}` : ""}`, isBad: kind === "begins" };
      }
    }
  }
}
