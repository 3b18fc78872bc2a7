// The hash circle: tokens at their positions, the key, and the clockwise walk to its owners (Dynamo §4.2, §4.3).
/* global RING, el, svg, refill, plain, lowerBound */

const TURN = 36000; // Angles are in hundredths of a degree.
const CIRCLE = { names: 160, track: 145, walk: 131 };
const TOKENS_NAMED = 64;
const STEPS_LISTED = 6;
const TOKEN_NOTES = {
  tokens: "",
  partitions: ", each at the end of an equal-sized partition",
  vnodes: ", each at the end of an equal-sized partition; a node that owns several of the next N tokens stores one replica but has several votes",
  tokensOverPartitions: "; the clockwise walk starts at the end of the key's partition (not drawn)",
};

const degrees = (angle) => `${angle / 100}°`;

function onCircle(angle, radius) {
  const radians = (angle / TURN) * 2 * Math.PI;
  return [RING.width / 2 + radius * Math.sin(radians), RING.height / 2 - radius * Math.cos(radians)];
}

// eslint-disable-next-line no-unused-vars -- The page joins its scripts, and ring.js uses this class.
class TokenCircle {
  constructor(tokens, words) {
    Object.assign(this, { tokens, words, note: "No tokens: keys are placed by hash modulo the number of members" });
    this.root = svg("g", {});
    this.list = el("ol", { class: "walk", "aria-label": "The clockwise walk from the key" });
  }

  draw(key, owners, at) {
    const { tokens } = this;
    if (tokens.kind === "modulo") return;
    const changeCount = lowerBound(tokens.at, Math.floor(at) + 1);
    const state = String([changeCount, key, owners]);
    if (state === this.state) return;
    this.state = state;
    const points = this.pointsAfter(changeCount);
    const steps = this.walk(points, tokens.keyFirst[key], owners);
    const from = tokens.keyAngle[key];
    const areFew = points.length <= TOKENS_NAMED;
    const marked = areFew ? [...steps, ...points.filter(({ token }) => !steps.some((step) => step.token === token))] : [];
    const names = this.names(marked);
    refill(this.root,
      svg("circle", { class: "track", cx: RING.width / 2, cy: RING.height / 2, r: CIRCLE.track }),
      areFew ? marked.map((point) => this.dot(point)).reverse() : this.ticks(points), names,
      steps.length > 0 && this.arc(from, steps), from !== undefined && this.keyMark(from));
    refill(this.list, from !== undefined && this.item("key", "◆ key", degrees(from)), this.items(steps));
    this.note = points.length === 0
      ? "Tokens are not shown, because their owners cannot be determined from the recorded preference lists"
      : `Circle: ${plain(points.length)} token${points.length > 1 ? "s" : ""}${names.length < points.length ? " (too dense to label all)" : ""}${TOKEN_NOTES[tokens.kind]}`;
    if (steps.some(({ fate }) => fate === "repeat")) this.note += " · skipped: already in the preference list";
    if (steps.some(({ fate }) => fate === "domain")) this.note += " · rack/region: skipped to spread replicas across racks or regions";
  }

  /** The members' tokens in clockwise order. */
  pointsAfter(changeCount) {
    const { angle, token, owner } = this.tokens;
    const lanes = new Array(angle.length).fill(-1);
    for (let row = 0; row < changeCount; row += 1) lanes[token[row]] = owner[row] - 1;
    return lanes.map((lane, token) => ({ token, lane, angle: angle[token] })).filter(({ lane }) => lane >= 0);
  }

  /** The tokens up to the last owner. The owners are those that the run recorded: the page chooses none. */
  walk(points, first, owners) {
    const start = Math.max(points.findIndex(({ token }) => token >= first), 0);
    const missing = new Set(owners);
    const steps = [];
    while (missing.size > 0 && steps.length < points.length) {
      const point = points[(start + steps.length) % points.length];
      const place = owners.indexOf(point.lane) + 1;
      steps.push({ ...point, place, fate: missing.delete(point.lane) ? "owner" : place ? "repeat" : "domain" });
    }
    return steps;
  }

  dot({ angle, lane, fate, place }) {
    const [x, y] = onCircle(angle, CIRCLE.track);
    return svg("g", { class: `token ${fate === "owner" ? "badge" : fate ? "skipped" : "idle"}` },
      svg("circle", { cx: x, cy: y, r: fate ? 7.5 : 3.5 }),
      fate && svg("text", { x, y: y + 4 }, fate === "owner" ? String(place) : "✕"),
      svg("title", {}, `${this.words.lane(lane)} at ${degrees(angle)}`));
  }

  /** One path with at most a tick for each half degree, however many tokens there are. */
  ticks(points) {
    const angles = [...new Set(points.map(({ angle }) => Math.round(angle / 50) * 50))];
    return svg("path", { class: "ticks", d: angles.map((angle) => `M${onCircle(angle, CIRCLE.track - 4)}L${onCircle(angle, CIRCLE.track + 4)}`).join("") });
  }

  /** The names that cover no earlier one. Long names lie along the circle, to stay inside the picture. */
  names(points) {
    const taken = [];
    return points.flatMap(({ angle, lane, fate }) => {
      const name = this.words.lane(lane);
      const [x, y] = onCircle(angle, CIRCLE.names);
      const half = Math.max(name.length * 3.8, 6);
      if (taken.some((other) => Math.hypot(other.x - x, other.y - y) < other.half + half)) return [];
      taken.push({ x, y, half });
      const tilt = name.length > 2 ? angle / 100 + (y > RING.height / 2 ? 180 : 0) : 0;
      return svg("text", { class: fate ? "name" : "name idle", x, y: y + 4, transform: `rotate(${tilt} ${x} ${y})` }, name);
    });
  }

  arc(from, steps) {
    const to = steps.reduce((reached, { angle }) => reached + ((angle - (reached % TURN) + TURN) % TURN), from);
    // An SVG arc of more than half a turn is ambiguous.
    const parts = [1, 2, 3, 4].map((part) => `A${CIRCLE.walk} ${CIRCLE.walk} 0 0 1 ${onCircle(from + ((to - from) * part) / 4, CIRCLE.walk)}`);
    return [svg("path", { class: "way", d: `M${onCircle(from, CIRCLE.walk)}${parts.join("")}` }), to - from > 800 && this.shape(to, "M2 0l-9 -4.5v9Z")];
  }

  keyMark(angle) {
    return this.shape(angle, "M0 -10l6 9l-6 9l-6 -9Z");
  }

  shape(angle, d) {
    return svg("path", { class: "pointer", d, transform: `translate(${onCircle(angle, CIRCLE.walk)}) rotate(${angle / 100})` });
  }

  /** The walk in a row, which stays readable where the circle is crowded. A long one only counts what it skips. */
  items(steps) {
    let skippedCount = 0;
    return steps.map(({ lane, angle, fate, place }, index) => {
      const name = this.words.lane(lane);
      skippedCount = fate === "owner" ? 0 : skippedCount + 1;
      if (fate === "owner") return this.item("owner", name, degrees(angle), `owner ${place}`);
      if (steps.length <= STEPS_LISTED) return this.item("skipped", el("s", {}, name), degrees(angle), fate === "repeat" ? "skipped" : "rack/region");
      return steps[index + 1]?.fate === "owner" && this.item("skipped", "…", plain(skippedCount), "skipped");
    });
  }

  item(kind, head, ...lines) {
    return el("li", { class: kind }, el("b", {}, head), lines.map((line) => el("span", {}, ` ${line}`)));
  }
}
