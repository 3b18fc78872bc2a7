// The ring at one moment: tokens with their ranges, the keys, the walk of the student's key, and what each node has.
/* global el, svg */
import { StillPicture, hue, polar } from "../drawing.js";
import { NODES, changesOf } from "./scenario.js";

const RADIUS = { names: 156, ranges: 136, keys: 118, walk: 102 };
/** The room that a token's name needs. */
const NAME_DEGREES = 5.5;

const degrees = (hundredths) => hundredths / 100;
const clockwise = (from, to) => (to - from + 360) % 360;
const arc = (from, to, radius) => `M${polar(from, radius)}A${radius} ${radius} 0 ${Number(clockwise(from, to) > 180)} 1 ${polar(to, radius)}`;
const placed = (angle, radius) => `translate(${polar(angle, radius)})`;

/** The ranges from that of a key up to the token of its last replica. The replicas are those that the run recorded. */
function walkOf(ranges, key) {
  const first = ranges.findIndex(({ id }) => id === key.range);
  const onward = [...ranges.slice(first), ...ranges.slice(0, first)];
  return onward.slice(0, onward.findIndex(({ owner }) => owner === onward[0].replicas.at(-1)) + 1);
}

/** The names that cover no earlier one. */
function names(ranges) {
  const isNear = (a, b) => Math.min(clockwise(a.to, b.to), clockwise(b.to, a.to)) < NAME_DEGREES;
  return ranges.reduce((shown, range) => (shown.some((other) => isNear(other, range)) ? shown : [...shown, range]), [])
    .map(({ to, owner }) => svg("text", { class: "name", y: 6, transform: placed(to, RADIUS.names) }, NODES[owner]));
}

export class Picture extends StillPicture {
  parts(at, past) {
    const { recording } = this;
    const ring = recording.latest("ring", at);
    const ranges = ring.ranges.map((range, index) => ({ ...range, from: degrees(ring.ranges.at(index - 1).end), to: degrees(range.end), owner: range.replicas[0] }));
    const changes = past.length > 0 ? changesOf(recording, past.at(-1), at) : [];
    return [this.circle(ring.keys, ranges, new Set(changes.flatMap(({ gained }) => gained))), this.table(at, ranges, changes)];
  }

  circle(keys, ranges, moved) {
    const { settings } = this.recording;
    const key = keys[this.recording.keys.indexOf(settings.key)];
    const [walk, angle] = [walkOf(ranges, key), degrees(key.angle)];
    const replicas = walk[0].replicas.map((node) => NODES[node]).join(", ");
    const skippedCount = walk.length - walk[0].replicas.length;
    return svg("svg", { class: "circle", viewBox: "-168 -168 336 336", role: "img", "aria-label": `The ring. The replicas of ${settings.key} are ${replicas}.` },
      ranges.map(({ from, to, owner }) => svg("path", { class: "range", style: hue(owner), d: arc(from, to, RADIUS.ranges) })),
      (settings.tokens <= 4 ? ranges : walk).map(({ to }) => svg("path", { class: "token", d: `M${polar(to, RADIUS.ranges - 10)}L${polar(to, RADIUS.ranges + 10)}` })),
      settings.tokens <= 4 && names([...walk, ...ranges]),
      keys.map((other, index) => svg("circle", { class: moved.has(index) ? "moved" : "stayed", r: moved.has(index) ? 3.4 : 1.8, transform: placed(degrees(other.angle), RADIUS.keys) })),
      svg("path", { class: "way", d: `${arc(angle, walk.at(-1).to, RADIUS.walk)}L${polar(walk.at(-1).to, RADIUS.ranges - 10)}` }),
      svg("path", { class: "yours", d: "M0 -8l7 8l-7 8l-7 -8Z", transform: placed(angle, RADIUS.walk) }),
      svg("text", { class: "yours name", y: -30 }, `◆ ${[...settings.key].length > 10 ? `${[...settings.key].slice(0, 9).join("")}…` : settings.key}`),
      svg("text", { y: -8 }, `hashes to ${Math.floor(angle)}°`), svg("text", { y: 13 }, `and goes to ${replicas}`),
      skippedCount > 0 && svg("text", { class: "aside", y: 33 }, `repeats skipped: ${skippedCount}`),
      moved.size > 0 && svg("text", { class: "aside", y: 58 }, "● a copy moved"));
  }

  table(at, ranges, changes) {
    const rows = NODES.map((name, node) => {
      const own = ranges.filter(({ replicas }) => replicas.includes(node));
      const percent = own.reduce((sum, { from, to }) => sum + clockwise(from, to), 0) / 3.6;
      const { gained = [], lost = [] } = changes[node] ?? {};
      const change = gained.length - lost.length;
      return (own.length > 0 || change !== 0) && el("tr", { style: `${hue(node)}; --share: ${percent}%` },
        el("th", { scope: "row" }, name), el("td", { class: "share" }, `${Math.round(percent)} %`),
        el("td", {}, String(this.recording.latest("stored", at, node).keys.length), " ", el("b", {}, change !== 0 && `(${change > 0 ? "+" : "−"}${Math.abs(change)})`)));
    });
    return el("table", {}, el("tr", {}, el("td", {}), [`share (sum: ${100 * this.recording.settings.n}\u00a0%)`, "keys"].map((text) => el("th", { scope: "col" }, text))), rows);
  }
}
