// The versions of the key by who had seen whom, where each of them is now, and how their clocks compare.

const CARD = { width: 200, height: 62, across: 32, down: 24 };
const SHOWN = 9;
const SCALE_MIN = 0.75; // A graph shrinks to fit its panel. Below this its text would be too small, so it scrolls.

class Versions {
  constructor(run, words, player) {
    Object.assign(this, { run, words, player, picked: [] });
    this.title = el("h2", {});
    this.root = svg("svg", { class: "versions", role: "group" });
    this.clocks = el("div", { class: "clocks" });
    this.scroller = scroller("Causal history of the versions", this.root);
    this.element = el("section", { "aria-label": "Versions of the key" }, this.title, this.scroller, this.clocks);
  }

  choose() {
    this.picked = [];
  }

  /** Where the versions are: owners and others that store them, and nodes that keep them as hints. */
  places(at) {
    const places = new Map();
    const add = (version, kind, lane) => {
      if (!places.has(version)) places.set(version, { stored: [], hinted: [] });
      places.get(version)[kind].push(lane);
    };
    for (const [lane, versions] of this.player.ring.held(at)) for (const version of versions) add(version, "stored", lane);
    for (const hint of this.player.space.hints) if (hint.from <= at && at < hint.to && hint.version >= 0) add(hint.version, "hinted", hint.holder);
    return places;
  }

  /** All versions of a key with few; else those that are somewhere, their parents, and the latest and next ones. */
  wanted(places, at) {
    const [begin, end] = this.run.rows("versions", this.player.key);
    const all = Array.from({ length: end - begin }, (_, place) => begin + place);
    if (all.length <= SHOWN) return all;
    const next = begin + all.findIndex((version) => this.run.versions.at[version] > at);
    const now = next < begin ? end : next;
    const held = [...places.keys()].sort((a, b) => b - a).slice(0, 5);
    const wanted = new Set(held);
    for (const version of [...held.flatMap((one) => this.run.parents(one)), now - 1, now, now + 1, now - 2, now - 3]) {
      if (wanted.size < SHOWN && version >= begin && version < end) wanted.add(version);
    }
    return [...wanted].sort((a, b) => a - b);
  }

  draw(at) {
    const { run, words, player } = this;
    const places = this.places(at);
    const shown = this.wanted(places, at);
    this.element.hidden = shown.length === 0;
    refill(this.title, "Versions of ", el("b", {}, words.key(player.key)));
    const columns = new Map();
    const rows = [];
    const spots = new Map();
    for (const version of shown) {
      const parents = run.parents(version).filter((parent) => columns.has(parent));
      const column = parents.length ? Math.max(...parents.map((parent) => columns.get(parent))) + 1 : 0;
      columns.set(version, column);
      rows[column] = (rows[column] || 0) + 1;
      spots.set(version, [column * (CARD.width + CARD.across) + 2, (rows[column] - 1) * (CARD.height + CARD.down) + 2]);
    }
    const most = Math.max(...rows, 1);
    for (const [version, spot] of spots) spot[1] += ((most - rows[columns.get(version)]) * (CARD.height + CARD.down)) / 2;
    const [width, height] = [Math.max(rows.length, 1) * (CARD.width + CARD.across) - CARD.across + 4, most * (CARD.height + CARD.down) - CARD.down + 4];
    fill(this.root, { viewBox: `0 0 ${width} ${height}`, width, height }, []);
    this.root.style.minWidth = `${width * SCALE_MIN}px`;
    const pair = this.pair(places, at, shown);
    refill(this.root, ...shown.flatMap((version) => run.parents(version).filter((parent) => spots.has(parent)).map((parent) => this.edge(spots.get(parent), spots.get(version), run.versions.at[version] > at))),
      ...this.siblings(shown, spots, places), ...shown.map((version) => this.card(version, spots.get(version), places.get(version), at, pair)));
    this.compare(pair);
    const first = Math.min(...[...places.keys()].filter((version) => spots.has(version)).map((version) => spots.get(version)[0]));
    // What is somewhere now is in view; what became of it is to the right.
    if (String(shown) !== this.shown && Number.isFinite(first)) this.scroller.scrollLeft = first * SCALE_MIN - 20;
    this.shown = String(shown);
  }

  edge([x, y], [toX, toY], isFuture) {
    const [begin, top, end, bottom] = [x + CARD.width, y + CARD.height / 2, toX - 6, toY + CARD.height / 2];
    const middle = (begin + end) / 2;
    return svg("g", { class: isFuture ? "edge future" : "edge" }, svg("path", { d: `M${begin} ${top}C${middle} ${top} ${middle} ${bottom} ${end} ${bottom}` }), svg("path", { class: "tip-of-edge", d: `M${end} ${bottom - 4}l6 4l-6 4Z` }));
  }

  /** Concurrent versions that stand one above the other, both of them somewhere. */
  siblings(shown, spots, places) {
    const marks = [];
    shown.forEach((version, at) => {
      const below = shown.slice(at + 1).find((other) => spots.get(other)[0] === spots.get(version)[0]);
      const compared = below !== undefined && this.run.compared(version, below);
      if (!compared || compared.says !== "concurrent" || !places.has(version) || !places.has(below)) return;
      const [x, y] = spots.get(version);
      marks.push(svg("g", { class: "siblings" }, svg("line", { x1: x + 14, x2: x + 14, y1: y + CARD.height, y2: spots.get(below)[1] }), svg("text", { x: x + 20, y: y + CARD.height + 16 }, "siblings: neither saw the other")));
    });
    return marks;
  }

  /** Whether a node has stored it or kept it as a hint by then. */
  wasHeld(version, at) {
    const { copies, hints } = this.player.space;
    return copies.some((copy) => copy.from <= at && copy.versions.includes(version)) || hints.some((hint) => hint.from <= at && hint.version === version);
  }

  status(version, places, at) {
    const { versions } = this.run;
    if (versions.at[version] > at) return "not yet written";
    const names = (lanes) => lanes.map((lane) => this.words.lane(lane)).join(" ");
    const isAcked = versions.acked[version] > 0 && versions.at[version] + versions.acked[version] - 1 <= at;
    const tick = isAcked ? "✓ " : "";
    if (versions.lost[version] > 0 && versions.at[version] + versions.lost[version] - 1 <= at) return `${tick}LOST: no copies remain`;
    if (!places) return tick + (this.wasHeld(version, at) ? "no longer stored" : "not stored yet");
    const { stored, hinted } = places;
    if (!stored.length) return `${tick}only as a hint at ${names(hinted)}`;
    return `${tick}at ${names(stored)}${hinted.length ? ` · hint at ${names(hinted)}` : ""}`;
  }

  card(version, [x, y], places, at, pair) {
    const { words, run } = this;
    const status = this.status(version, places, at);
    const isPicked = pair && pair.includes(version);
    const state = run.versions.at[version] > at ? "future" : places ? "held" : "gone";
    const cut = (text, most) => (text.length > most ? `${text.slice(0, most - 1)}…` : text);
    const pick = () => {
      this.picked = [...this.picked.filter((one) => one !== version), version].slice(-2);
      this.player.refresh("side");
    };
    const onkeydown = (event) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      event.stopPropagation();
      pick();
    };
    return svg("g", { class: `card ${state} hue-${hueOf(run, version)}${isPicked ? " picked" : ""}`, tabindex: 0, role: "button", "aria-pressed": String(Boolean(isPicked)), "aria-label": `${words.version(version)}, ${status}`, onclick: pick, onkeydown },
      svg("rect", { x, y, width: CARD.width, height: CARD.height, rx: 7 }),
      svg("text", { class: "value", x: x + 10, y: y + 19 }, cut(words.value(version), 24)),
      svg("text", { class: "clock", x: x + 10, y: y + 36 }, cut(words.clock(version), 24)),
      svg("text", { class: status.includes("LOST") ? "status bad" : "status", x: x + 10, y: y + 53 }, cut(status, 30)),
      svg("title", {}, `${words.version(version)}: ${status}`));
  }

  /** The two whose clocks are compared: those that somebody picked, else a chosen write and one that it had not seen, else
   *  siblings, else the last two. */
  pair(places, at, shown) {
    if (this.picked.length === 2 && this.picked.every((one) => shown.includes(one))) return [...this.picked].sort((a, b) => a - b);
    const { at: madeAt, operation } = this.run.versions;
    const chosen = shown.find((version) => operation[version] - 1 === this.player.operation);
    const isRival = (other) => other !== chosen && madeAt[other] <= at && this.run.compared(Math.min(chosen, other), Math.max(chosen, other))?.seen === false;
    const rival = chosen === undefined ? undefined : shown.find(isRival);
    if (rival !== undefined) return [chosen, rival].sort((a, b) => a - b);
    const held = [...places.keys()].sort((a, b) => a - b);
    for (let later = held.length - 1; later > 0; later -= 1) {
      for (let earlier = later - 1; earlier >= 0; earlier -= 1) {
        if (this.run.compared(held[earlier], held[later])?.says === "concurrent") return [held[earlier], held[later]];
      }
    }
    if (held.length > 1) return held.slice(-2);
    const made = shown.filter((version) => this.run.versions.at[version] <= at);
    return made.length > 1 ? made.slice(-2) : null;
  }

  compare(pair) {
    if (!pair) {
      refill(this.clocks);
      return;
    }
    const compared = this.run.compared(...pair);
    const table = this.run.scheme === "vector" ? this.vectors(pair) : this.run.scheme === "dotted" ? this.dots(pair) : this.stamps(pair);
    refill(this.clocks, table, el("p", {}, this.verdict(pair, compared)), pair.map((version) => this.truncated(version)));
  }

  /** What was truncated from the clock of a version. */
  truncated(version) {
    const entries = this.run.versions.truncated.of(version);
    return entries.length > 0 && el("p", { class: "when" }, "Truncated from the clock of ", el("b", {}, this.words.value(version)), `: ${this.words.counts(entries)}`);
  }

  /** What the store makes of two clocks, and where it is wrong. */
  verdict([earlier, later], compared) {
    const { words } = this;
    const [old, young] = [el("b", {}, words.value(earlier)), el("b", {}, words.value(later))];
    if (!compared) return "These versions are too far apart to compare here.";
    const { says, seen } = compared;
    if (says === "concurrent") return seen ? [el("b", { class: "bad" }, "False siblings"), ": the writer of ", young, " had seen ", old, ", but its clock has lost that entry."] : [el("b", { class: "bad" }, "Concurrent"), ": neither descends from the other, so a replica that receives both keeps them as siblings."];
    const [winner, loser] = says === "replaces" ? [young, old] : [old, young];
    if (says === "equal") return [el("b", { class: "bad" }, "Equal"), ": the store cannot distinguish the two versions, so each replica keeps the version that it already has."];
    if (says === "replaces" && seen) return [winner, " descends from ", loser, " and replaces it on every replica."];
    return [winner, " replaces ", loser, " on every replica, ", el("b", { class: "bad" }, "although its writer had never seen it"), "."];
  }

  grid(label, head, rows) {
    return el("table", { "aria-label": label }, el("thead", {}, el("tr", {}, head.map((text) => el("th", { scope: "col" }, text)))), el("tbody", {}, rows));
  }

  vectors(pair) {
    const counts = pair.map((version) => new Map(this.words.entries(this.run.versions.clock.of(version))));
    const actors = this.run.actors.filter((actor) => counts.some((clock) => clock.has(actor)));
    const [first, second] = counts.map((clock) => actors.map((actor) => clock.get(actor) || 0));
    const row = (version, numbers) => el("tr", {}, el("th", { scope: "row" }, this.words.value(version)), numbers.map((number) => el("td", {}, String(number))));
    const signs = el("tr", { class: "signs" }, el("td", {}), first.map((number, at) => el("td", {}, number > second[at] ? ">" : number < second[at] ? "<" : "=")));
    return this.grid("Vector clocks", ["", ...actors], [row(pair[0], first), signs, row(pair[1], second)]);
  }

  dots(pair) {
    const { versions, actors } = this.run;
    const row = (version, other) => {
      const actor = actors[versions.actor[version]];
      const seen = new Map(this.words.entries(versions.clock.of(other))).get(actor) || 0;
      return el("tr", {}, el("th", { scope: "row" }, this.words.value(version)), el("td", {}, this.words.event(version)), el("td", {}, seen ? `${actor} up to ${seen}` : `no entry for ${actor}`), el("td", {}, seen >= versions.counter[version] ? "seen" : "not seen"));
    };
    return this.grid("Dotted version vectors", ["", "dot", "the other's context", "result"], [row(pair[0], pair[1]), row(pair[1], pair[0])]);
  }

  stamps(pair) {
    const row = (version) => el("tr", {}, el("th", { scope: "row" }, this.words.value(version)), el("td", {}, this.words.clock(version)));
    return this.grid("Timestamps", ["", "timestamp"], pair.map(row));
  }
}
