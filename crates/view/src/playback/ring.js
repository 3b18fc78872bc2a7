// Who holds the key: nodes inside the circle of tokens, versions as colours, hints for others, suspicions, sides of a cut.

const RING = { width: 340, height: 340, radius: 90 };
const SUSPICIONS_DRAWN = 3;
const FLIGHTS = 40;

/** A part of a disc. */
function sector(x, y, radius, begin, end) {
  if (end - begin > 0.999) return `M${x - radius} ${y}a${radius} ${radius} 0 1 0 ${2 * radius} 0a${radius} ${radius} 0 1 0 ${-2 * radius} 0`;
  const at = (turn) => `${x + radius * Math.sin(turn * 2 * Math.PI)} ${y - radius * Math.cos(turn * 2 * Math.PI)}`;
  return `M${x} ${y}L${at(begin)}A${radius} ${radius} 0 ${end - begin > 0.5 ? 1 : 0} 1 ${at(end)}Z`;
}

class Ring {
  constructor(run, words, player) {
    Object.assign(this, { run, words, player });
    this.root = svg("svg", { class: "ring", role: "img" });
    this.note = el("p", { class: "hint" });
    this.title = el("h2", {});
    this.circle = new TokenCircle(run.tokens, words);
    this.element = el("section", { class: "who", "aria-label": "Replicas of the key" }, this.title, this.root, this.circle.list, this.note);
    this.nodes = run.lanes.map((lane, at) => ({ ...lane, at })).filter((lane) => lane.node !== undefined).sort((a, b) => a.node - b.node);
    const count = this.nodes.length;
    // With a token each, the discs follow the order of the tokens.
    const order = run.tokens.angle?.length <= count ? [...run.tokens.owner] : [];
    this.nodes.sort((a, b) => order.indexOf(a.at + 1) - order.indexOf(b.at + 1));
    this.size = Math.min(22, Math.max((RING.radius * Math.PI * 0.88) / count, 2));
    this.places = new Map(this.nodes.map(({ at }, place) => {
      const turn = ((place + 1) / count) * 2 * Math.PI;
      return [at, [RING.width / 2 + RING.radius * Math.sin(turn), RING.height / 2 - RING.radius * Math.cos(turn)]];
    }));
    fill(this.root, { viewBox: `0 0 ${RING.width} ${RING.height}` }, []);
  }

  /** What each node stores of the key now. */
  held(at) {
    const held = new Map();
    for (const copy of this.player.space.copies) if (copy.from <= at && at < copy.to + (copy.to === this.run.end ? 1 : 0)) held.set(copy.lane, copy.versions);
    return held;
  }

  draw(at) {
    const { run, words, player } = this;
    const held = this.held(at);
    const { owners } = run.preference(player.key, at);
    const spans = run.spans.filter((span) => span.from <= at && (at < span.to || span.to === run.end));
    const cut = spans.find((span) => span.sides);
    const suspicions = run.suspicionsAt(at);
    const areFew = suspicions.length <= SUSPICIONS_DRAWN;
    const hints = player.space.hints.filter((hint) => hint.from <= at && at < hint.to);
    const texts = owners.map((owner) => String(held.get(owner) || []));
    const siblings = (held.get(owners[0]) || []).length;
    const agree = texts.every((text) => text === texts[0]);
    const state = agree ? (siblings > 1 ? `agree, ${siblings} siblings` : siblings ? "replicas agree" : words.key(player.key) && "not stored") : "replicas differ";
    refill(this.title, ...(words.key(player.key) ? ["Replicas of ", el("b", {}, words.key(player.key))] : ["Nodes"]));
    this.circle.draw(player.key, owners, at);
    refill(this.root,
      svg("defs", {}, svg("marker", { id: "arrowhead", viewBox: "0 0 8 8", refX: 7, refY: 4, markerWidth: 7, markerHeight: 7, orient: "auto" }, svg("path", { d: "M0 0L8 4L0 8Z", class: "head" }))),
      this.circle.root,
      areFew && suspicions.map(([who, whom]) => this.line(who, whom, { class: "suspects", "marker-end": "url(#arrowhead)" })),
      hints.slice(0, 12).map((hint) => this.line(hint.holder, hint.owner, { class: "owed" })),
      this.flights(at),
      this.nodes.map((node) => this.node(node, { versions: held.get(node.at) || [], cut, spans, doubts: areFew ? 0 : suspicions.filter(([, whom]) => whom === node.at).length })),
      owners.map((owner, place) => this.badge(owner, place + 1)),
      this.pills(hints),
      svg("text", { class: agree ? "state" : "state differ", x: 0, y: 11 }, state));
    const said = owners.map((owner) => `${words.lane(owner)} has ${words.versions(held.get(owner) || [])}`).join("; ");
    this.root.setAttribute("aria-label", `${words.key(player.key)}, ${state}: ${said}`);
    this.note.textContent = [this.circle.note, "discs: nodes, evenly spaced", "numbers: position in the preference list", "colours: versions", cut && "coloured outlines: sides of the network partition", suspicions.length > 0 && (areFew ? "dotted arrows: one node suspects another" : "?2: suspected by 2 others"), hints.length > 0 && "pill: a stand-in (fallback node) stores a hint for that node"].filter(Boolean).join(" · ");
  }

  /** A line between the edges of two nodes. */
  line(from, to, attributes) {
    const [[x, y], [toX, toY]] = [this.places.get(from), this.places.get(to)];
    const length = Math.hypot(toX - x, toY - y) || 1;
    const [cutX, cutY] = [((toX - x) / length) * (this.size + 4), ((toY - y) / length) * (this.size + 4)];
    return svg("line", { x1: x + cutX, y1: y + cutY, x2: toX - cutX, y2: toY - cutY, ...attributes });
  }

  /** Messages about the key between nodes, as dots where they are. */
  flights(at) {
    const { messages, legs } = this.run;
    const found = [];
    this.run.eachUnderWay(at, at, (message) => {
      const isOurs = messages.key[message] === this.player.key && !this.words.isLost(message) && messages.sent[message] <= at;
      if (isOurs && this.places.has(messages.from[message]) && this.places.has(messages.to[message]) && messages.from[message] !== messages.to[message]) found.push(message);
    });
    return found.slice(0, FLIGHTS).map((message) => {
      const way = (at - messages.sent[message]) / (messages.takes[message] || 1);
      const [[x, y], [toX, toY]] = [this.places.get(messages.from[message]), this.places.get(messages.to[message])];
      const kind = legs[messages.leg[message]][1];
      return svg("g", { class: `flight ${kind}` }, this.line(messages.from[message], messages.to[message], {}), svg("circle", { cx: x + (toX - x) * way, cy: y + (toY - y) * way, r: 4 }));
    });
  }

  node({ at, name }, { versions, cut, spans, doubts }) {
    const [x, y] = this.places.get(at);
    // On a ring of many the few that have the key must still be seen.
    const size = versions.length ? Math.max(this.size, 7) : this.size;
    const side = cut ? cut.sides.findIndex((lanes) => lanes.includes(at)) : -1;
    const stopped = spans.find((span) => (span.down ?? span.paused) === at);
    const parts = versions.map((version, place) => svg("path", { d: sector(x, y, size, place / versions.length, (place + 1) / versions.length), class: `area-${hueOf(this.run, version)}` }));
    return svg("g", { class: stopped ? "node stopped" : "node" },
      side >= 0 && svg("circle", { class: `side side-${side % SIDES}`, cx: x, cy: y, r: size + 3 }),
      svg("circle", { class: "disc", cx: x, cy: y, r: size }), parts,
      svg("circle", { class: versions.length ? "rim holds" : "rim", cx: x, cy: y, r: size }),
      size > 9 && svg("text", { x, y: y + (doubts || stopped ? 0 : 4), "font-size": size > 20 ? 14 : 10.5 }, name),
      size > 9 && (doubts || stopped) && svg("text", { class: "doubt", x, y: y + 12 }, stopped ? (stopped.down === undefined ? "paused" : "down") : `?${doubts}`),
      svg("title", {}, `${name}: ${this.words.versions(versions)}`));
  }

  badge(lane, number) {
    const [x, y] = this.places.get(lane);
    const [outX, outY] = [(x - RING.width / 2) / RING.radius, (y - RING.height / 2) / RING.radius];
    const [atX, atY] = [x + outX * (this.size + 3) - outY * 6, y + outY * (this.size + 3) + outX * 6];
    return svg("g", { class: "badge" }, svg("circle", { cx: atX, cy: atY, r: 8.5 }), svg("text", { x: atX, y: atY + 4 }, String(number)));
  }

  /** For whom a node keeps hints: towards the middle, one pill a node. */
  pills(hints) {
    const owners = new Map();
    for (const hint of hints) owners.set(hint.holder, [...new Set([...(owners.get(hint.holder) || []), hint.owner])]);
    const versions = new Map(hints.map((hint) => [hint.holder, hint.version]));
    return [...owners].map(([holder, of]) => {
      const [x, y] = this.places.get(holder);
      const inwards = 1 - (this.size + 14) / RING.radius;
      const [atX, atY] = [RING.width / 2 + (x - RING.width / 2) * inwards, RING.height / 2 + (y - RING.height / 2) * inwards];
      const text = `→ ${of.length > 2 ? `${of.length} others` : of.map((owner) => this.words.lane(owner)).join(", ")}`;
      const width = 12 + text.length * 6.2;
      const version = versions.get(holder);
      return svg("g", { class: "pill" }, svg("rect", { class: version >= 0 ? `area-${hueOf(this.run, version)}` : "", x: atX - width / 2, y: atY - 9, width, height: 18, rx: 9 }), svg("text", { x: atX, y: atY + 4 }, text));
    });
  }
}
