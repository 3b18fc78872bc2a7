// Time and where it is on the screen. Quiet time may be folded, so that what happens has the room.

const FOLDABLE = 4000; // instants, above which nothing is folded
const LONG = 6; // times the usual distance of events
const FOLDED = 2.6;

const median = (numbers) => numbers.sort((a, b) => a - b)[numbers.length >> 1] || 0;

/** Where quiet stretches are, as `[from, to]`, and how wide they are when folded; null if there is nothing to gain. */
function quietTime(run) {
  const { messages, operations, stored, end } = run;
  if (messages.sent.length * 2 > FOLDABLE) return null;
  const times = new Set([0, end]);
  // Gossip and the like go on all the time, and interrupt nothing.
  const isForeground = (_, at) => run.legs[messages.leg[at]][1] !== "background";
  for (const list of [messages.sent.filter(isForeground), messages.arrives.filter(isForeground), operations.begins, stored.at]) for (const at of list) times.add(Math.min(at, end));
  for (let at = 0; at < operations.begins.length; at += 1) times.add(run.endOf(at));
  for (const span of run.spans) times.add(span.from).add(span.to);
  const instants = [...times].sort((a, b) => a - b);
  const gaps = instants.slice(1).map((to, at) => [instants[at], to]);
  // A flight is no quiet time, however little else happens.
  const usual = Math.max(median(gaps.map(([from, to]) => to - from)), median([...messages.takes].filter((takes) => takes > 0)));
  const quiet = gaps.filter(([from, to]) => to - from > LONG * usual);
  const sum = quiet.reduce((all, [from, to]) => all + to - from, 0);
  return sum * 2 > end ? { quiet, width: FOLDED * usual } : null;
}

/** Places are times with the quiet stretches pressed together. */
class Scale {
  constructor(run, isFolded) {
    this.folds = isFolded && run.quiet ? run.quiet.quiet : [];
    this.times = [0];
    this.places = [0];
    for (const [from, to] of this.folds) {
      const before = this.places[this.places.length - 1] + from - this.times[this.times.length - 1];
      this.times.push(from, to);
      this.places.push(before, before + run.quiet.width);
    }
    const rest = run.end - this.times[this.times.length - 1];
    this.times.push(run.end);
    this.places.push(this.places[this.places.length - 1] + rest);
    this.end = this.places[this.places.length - 1] || 1;
  }

  static between(from, to, value) {
    const at = Math.min(Math.max(lowerBound(from, value), 1), from.length - 1);
    const width = from[at] - from[at - 1];
    return width === 0 ? to[at - 1] : to[at - 1] + ((value - from[at - 1]) * (to[at] - to[at - 1])) / width;
  }

  place(time) {
    return this.folds.length ? Scale.between(this.times, this.places, time) : time;
  }

  time(place) {
    return this.folds.length ? Scale.between(this.places, this.times, place) : place;
  }
}

/** The stretch that is seen, between two edges of the screen. */
class View {
  constructor(scale, from, to, left, right) {
    const least = Math.min(scale.end, 20);
    const width = Math.min(Math.max(to - from, least), scale.end * 1.02);
    const middle = (from + to) / 2;
    this.from = Math.max(Math.min(middle - width / 2, scale.end * 1.01 - width), -scale.end * 0.01);
    Object.assign(this, { scale, to: this.from + width, left, right });
    this.rate = (right - left) / width;
  }

  x(time) {
    return this.left + (this.scale.place(time) - this.from) * this.rate;
  }

  time(x) {
    return this.scale.time(this.from + (x - this.left) / this.rate);
  }

  get begins() {
    return Math.max(this.scale.time(this.from), 0);
  }

  get ends() {
    return this.scale.time(this.to);
  }

  zoomed(factor, around = (this.from + this.to) / 2) {
    return [around - (around - this.from) * factor, around + (this.to - around) * factor];
  }
}

/** Round numbers between two others, at most so many. */
function roundNumbers(from, to, most) {
  const rough = (to - from) / Math.max(most, 1);
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map((one) => one * power).find((one) => one >= rough) || power * 10;
  const numbers = [];
  for (let at = Math.ceil(from / step); at * step <= to; at += 1) numbers.push(at * step);
  return { step, numbers };
}
