// How many messages each lane sends, by kind: what is drawn where arrows could not be told apart.

const BINS = 1 << 13;
const COUNTED_ANEW = 180000; // messages, below which they are counted for each picture

class Rates {
  constructor(run) {
    this.run = run;
    this.kindOf = run.legs.map(([, kind]) => KINDS.indexOf(kind));
    this.width = run.end / BINS || 1;
  }

  /** Counts of the whole run, in equal parts: made once, when somebody first sees so much of it. */
  get bins() {
    if (!this.counted) {
      this.counted = new Uint16Array(BINS * this.run.lanes.length * KINDS.length);
      this.count(0, this.run.count, this.counted, (sent) => Math.min(Math.floor(sent / this.width), BINS - 1));
    }
    return this.counted;
  }

  count(begin, end, counts, binOf) {
    const { sent, from, leg } = this.run.messages;
    const [lanes, kinds] = [this.run.lanes.length, KINDS.length];
    for (let at = begin; at < end; at += 1) counts[(binOf(sent[at]) * lanes + from[at]) * kinds + this.kindOf[leg[at]]] += 1;
  }

  /** Counts for so many columns of a view. */
  columns(view, count) {
    const cells = this.run.lanes.length * KINDS.length;
    const columns = new Float64Array(count * cells);
    const scale = count / (view.ends - view.begins || 1);
    const columnOf = (time) => Math.min(Math.max(Math.floor((time - view.begins) * scale), 0), count - 1);
    const [begin, end] = [lowerBound(this.run.messages.sent, view.begins), lowerBound(this.run.messages.sent, view.ends)];
    if (end - begin <= COUNTED_ANEW) {
      this.count(begin, end, columns, columnOf);
      return columns;
    }
    const { bins } = this;
    const last = Math.min(Math.ceil(view.ends / this.width), BINS);
    for (let bin = Math.floor(view.begins / this.width); bin < last; bin += 1) {
      const [to, of] = [columnOf((bin + 0.5) * this.width) * cells, bin * cells];
      for (let cell = 0; cell < cells; cell += 1) columns[to + cell] += bins[of + cell];
    }
    return columns;
  }
}
