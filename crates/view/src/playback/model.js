// The recorded run: tables under the names that the views use, and what is looked up in them.

const LOST = 4; // fates from here on
const BLOCK = 1024;

/** A table that is sorted by key: where each key's rows begin. */
function startsOf(keys, count) {
  const starts = new Uint32Array(count + 1);
  for (const key of keys) starts[key + 1] += 1;
  for (let at = 0; at < count; at += 1) starts[at + 1] += starts[at];
  return starts;
}

class Run {
  static async open(data) {
    const names = ["messages", "operations", "versions", "stored", "hints", "lists", "finds", "suspicions", "tokens"];
    const tables = await Promise.all(names.map((name) => table(data[name])));
    const run = Object.assign(new Run(), data, Object.fromEntries(names.map((name, at) => [name, tables[at]])), { hidden: new Set() });
    run.keys = await lines(data.keys);
    run.versions.values = await lines(data.versions.values);
    run.starts = Object.fromEntries(["versions", "stored", "hints", "lists"].map((name) => [name, startsOf(run[name].key, run.keys.length)]));
    run.link();
    run.findStale();
    return run;
  }

  /** Replaces distances by the numbers that they lead to. */
  link() {
    const { messages, operations } = this;
    const count = messages.sent.length;
    const of = new Int32Array(count);
    const key = new Int32Array(count);
    for (let at = 0, begun = 0; at < count; at += 1) {
      while (begun < operations.begins.length && operations.begins[begun] <= messages.sent[at]) begun += 1;
      const code = messages.operation[at];
      of[at] = code === 0 ? -1 : begun - 1 - unzigzag(code - 1);
      key[at] = code === 0 ? messages.key[at] - 1 : operations.key[of[at]];
    }
    Object.assign(messages, { operation: of, key });
    messages.arrives = new Float64Array(messages.sent);
    this.lastArrivals = new Float64Array(Math.ceil(count / BLOCK));
    for (let at = 0; at < count; at += 1) {
      messages.arrives[at] += messages.takes[at];
      const block = (at / BLOCK) | 0;
      if (messages.arrives[at] > this.lastArrivals[block]) this.lastArrivals[block] = messages.arrives[at];
    }
  }

  /** Stale reads, and the updates that they are a part of: the last operation of the session that is none itself. */
  findStale() {
    const { lane, session, part, missed } = this.operations;
    this.stale = new Set();
    const wholes = new Map();
    for (let at = 0; at < lane.length; at += 1) {
      const client = lane[at] * 2 ** 30 + session[at];
      if (!part[at]) wholes.set(client, at);
      if (missed[at] > 0) this.stale.add(at).add(wholes.get(client) ?? at);
    }
  }

  /** Shows no operation that is one of these steps, and none of its messages. */
  hide(steps) {
    this.operations.step.forEach((step, at) => steps.includes(step - 1) && this.hidden.add(at));
  }

  get count() {
    return this.messages.sent.length;
  }

  ms(at) {
    return (at * this.tick_ns) / 1e6;
  }

  /** Calls `visit` for each message that is under way at some time of the stretch. */
  eachUnderWay(from, to, call) {
    const { sent, arrives, operation } = this.messages;
    const visit = this.hidden.size ? (at) => this.hidden.has(operation[at]) || call(at) : call;
    const first = lowerBound(sent, from);
    const look = (begin, end) => {
      for (let at = begin; at < end; at += 1) if (arrives[at] >= from) visit(at);
    };
    for (let block = 0; block * BLOCK < first; block += 1) {
      if (this.lastArrivals[block] >= from) look(block * BLOCK, Math.min((block + 1) * BLOCK, first));
    }
    for (let at = first; at < sent.length && sent[at] <= to; at += 1) visit(at);
  }

  countBetween(from, to) {
    return lowerBound(this.messages.sent, to) - lowerBound(this.messages.sent, from);
  }

  rows(name, key) {
    return [this.starts[name][key], this.starts[name][key + 1]];
  }

  /** The versions that a message carries. */
  carried(message) {
    const { operation, key, carries } = this.messages;
    const about = operation[message] >= 0 ? this.subject(operation[message]) : 0;
    return [...carries.of(message)].map((version) => version + about).filter((version) => this.versions.key[version] === key[message]);
  }

  subject(operation) {
    const { key, written, read } = this.operations;
    const first = this.starts.versions[key[operation]];
    if (written[operation] > 0) return first + written[operation] - 1;
    const seen = read.of(operation);
    return first + (seen.length ? seen[0] : 0);
  }

  read(operation) {
    const first = this.starts.versions[this.operations.key[operation]];
    return [...this.operations.read.of(operation)].map((version) => first + version);
  }

  parents(version) {
    return [...this.versions.parents.of(version)].map((back) => version - back);
  }

  /** Whether a node sent a message because of a timer: after a timeout, in periodic work, when its storage had finished. */
  isOfTimer(message) {
    const { cause, from } = this.messages;
    return cause[message] === 0 && this.lanes[from[message]].node !== undefined;
  }

  /** What the store says of two versions of a key, and whether the later one's writer had seen the earlier one. */
  compared(earlier, later) {
    const code = this.versions.compared.of(later)[later - earlier - 1];
    return code === undefined ? null : { says: ["equal", "replaces", "obsolete", "concurrent"][code & 3], seen: code > 3 };
  }

  /** What each lane stores of a key, stretch by stretch: `{ lane, from, to, versions, by, before }`. */
  copies(key) {
    const { at, lane, by, versions } = this.stored;
    const [begin, end] = this.rows("stored", key);
    const last = new Map();
    const stretches = [];
    for (let row = begin; row < end; row += 1) {
      const before = last.get(lane[row]);
      const stretch = { lane: lane[row], from: at[row], to: this.end, versions: [...versions.of(row)], by: by[row], before: before ? before.versions : [] };
      if (before) before.to = stretch.from;
      last.set(stretch.lane, stretch);
      stretches.push(stretch);
    }
    return stretches;
  }

  /** The hints for a key. One that is still there when the run ends has no end. */
  hintsOf(key) {
    const { at, lasts, holder, owner, version, end } = this.hints;
    const [begin, stop] = this.rows("hints", key);
    return Array.from({ length: stop - begin }, (_, place) => {
      const row = begin + place;
      return { holder: holder[row], owner: owner[row], from: at[row], to: lasts[row] ? at[row] + lasts[row] - 1 : Infinity, version: version[row] - 1, end: end[row] };
    });
  }

  /** Who is responsible for a key at a time: owners, then stand-ins. */
  preference(key, when) {
    const [begin, end] = this.rows("lists", key);
    let row = begin;
    while (row + 1 < end && this.lists.at[row + 1] <= when) row += 1;
    if (row >= end) return { owners: [], others: [] };
    const nodes = [...this.lists.nodes.of(row)];
    return { owners: nodes.slice(0, this.lists.owners[row]), others: nodes.slice(this.lists.owners[row]) };
  }

  /** Who suspects whom at a time. */
  suspicionsAt(when) {
    const { at, lasts, who, whom } = this.suspicions;
    const found = [];
    for (let row = 0; row < at.length; row += 1) {
      const to = at[row] + lasts[row] - 1;
      if (at[row] <= when && (when < to || to === this.end)) found.push([who[row], whom[row]]);
    }
    return found;
  }

  /** When an operation ended, or the run if it never did. */
  endOf(operation) {
    const { begins, lasts } = this.operations;
    return lasts[operation] ? begins[operation] + lasts[operation] - 1 : this.end;
  }

  /** Whether it missed something, or the read of an update did. */
  isStale(operation) {
    return this.stale.has(operation);
  }
}

/** What happens about a key, in order. Of a small run it is all that happens. */
class Story {
  constructor(run, key) {
    const isSmall = run.count <= 3000;
    const { messages, operations, versions, hints, suspicions } = run;
    const events = [];
    const add = (at, kind, of) => events.push({ at, kind, of });
    for (const span of run.spans) {
      add(span.from, "begins", span);
      if (span.to < run.end) add(span.to, "ends", span);
    }
    for (let at = 0; at < messages.sent.length; at += 1) {
      if ((isSmall || messages.key[at] === key) && !run.hidden.has(messages.operation[at])) add(messages.sent[at], "message", at);
    }
    for (let at = 0; at < operations.begins.length; at += 1) {
      if ((isSmall || operations.key[at] === key) && operations.lasts[at] && !run.hidden.has(at)) add(run.endOf(at), "operation", at);
    }
    for (const copy of run.copies(key)) if (copy.from > 0 || copy.by > 0) add(copy.from, "stored", copy);
    for (const hint of run.hintsOf(key)) {
      add(hint.from, "hint", hint);
      if (hint.end) add(hint.to, "hintEnd", hint);
    }
    const [begin, end] = run.rows("versions", key);
    for (let version = begin; version < end; version += 1) {
      if (versions.lost[version]) add(versions.at[version] + versions.lost[version] - 1, "lost", version);
    }
    if (isSmall) for (let at = 0; at < suspicions.at.length; at += 1) add(suspicions.at[at], "suspicion", at);
    // At one instant what has arrived comes before what is sent because of it.
    const order = { begins: 0, ends: 0, operation: 1, stored: 1, hint: 1, hintEnd: 1, lost: 2, message: 3, suspicion: 4 };
    this.events = events.sort((a, b) => a.at - b.at || order[a.kind] - order[b.kind]);
    this.times = Float64Array.from(this.events, (event) => event.at);
  }

  /** The place of the last event that is not after a time; -1 before the first. */
  placeAt(when) {
    return lowerBound(this.times, when + 0.5) - 1;
  }

  /** The nearest time after or before `when` at which something happens. */
  step(when, way) {
    const place = way > 0 ? lowerBound(this.times, Math.floor(when) + 1) : lowerBound(this.times, when) - 1;
    return this.times[place];
  }
}
