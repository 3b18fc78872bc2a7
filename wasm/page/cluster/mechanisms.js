// A recorded run of the ring, of gossip or of Merkle trees, as the events of crates/view/src/playback/mechanisms.rs. Times are milliseconds.
import { milliseconds } from "./scenario.js";

export const REQUEST = "record_mechanisms";

export class MechanismRecording {
  /** The playback takes as long from one event of the kinds `shown` to the next as the cart's does for `pace` milliseconds. */
  constructor(rules, scenario, answer, { shown, pace }) {
    const { keys, events } = JSON.parse(answer.recording);
    Object.assign(this, { scenario, keys, events, summary: JSON.parse(answer.summary), actions: rules.actionsOf(scenario), settings: rules.settingsOf(scenario) });
    this.byKind = Map.groupBy(events, ({ is }) => is);
    this.rest = milliseconds(scenario.duration);
    const times = [...this.actions, ...shown.flatMap((kind) => this.all(kind))].flatMap(({ at, arrives }) => [at, arrives ?? at]);
    const instants = [...new Set([0, ...times.filter((time) => time < this.rest), this.rest])].sort((a, b) => a - b);
    const places = instants.map((_, index) => index * pace);
    const mapping = (from, to) => (value) => {
      const index = from.findLastIndex((other) => other <= value);
      return index === from.length - 1 ? to[index] : to[index] + ((to[index + 1] - to[index]) * (value - from[index])) / (from[index + 1] - from[index]);
    };
    Object.assign(this, { instants, scale: { place: mapping(instants, places), time: mapping(places, instants) } });
  }

  ticks(ms) {
    return ms;
  }

  ms(ticks) {
    return ticks;
  }

  actionsBefore(time) {
    return this.actions.filter(({ at }) => at < time);
  }

  /** An action at the cursor has not happened yet, nor has what it does in that instant. */
  shownAt(time) {
    return this.actions.some(({ at }) => at === time) ? time - 0.5 : time;
  }

  /** The last moment before the next action. */
  endOf(action) {
    return (this.actions[this.actions.indexOf(action) + 1]?.at ?? this.rest) - 0.5;
  }

  all(kind) {
    return this.byKind.get(kind) ?? [];
  }

  /** The events of a kind that follow an action, up to a time. */
  after(action, kind, until = this.endOf(action)) {
    return this.all(kind).filter(({ at }) => action.at <= at && at <= until);
  }

  /** The state at a time: that of a node, or the ring. */
  latest(kind, time, node) {
    return this.all(kind).findLast((event) => event.at <= time && event.node === node);
  }
}
