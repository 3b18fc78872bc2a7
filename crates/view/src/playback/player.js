// One cursor, one key and one selection for all views, and the controls that move them.

const SECONDS = 14; // that the cursor takes to cross the window
const SIDE_EVERY = 100; // milliseconds between two drawings of the side views while something moves
const FINDS = ["stale read", "lost write", "conflict", "failure", "slowest operation"];
const SLOWEST = 4;

class Player {
  /** `before`: the player of another run of the same page, whose place this one takes. */
  constructor(run, before) {
    this.closing = new AbortController();
    Object.assign(this, { run, key: 0, at: 0, message: null, operation: null, found: null, isPlaying: false, isFolded: false, stale: new Set(), drawnAt: 0 });
    run.quiet = quietTime(run);
    this.words = new Words(run);
    this.finds = FINDS.map((_, kind) => this.findsOf(kind));
    this.space = new Space(run, this.words, this);
    this.strip = new Strip(run, this.words, this);
    this.ring = new Ring(run, this.words, this);
    this.versions = new Versions(run, this.words, this);
    this.moment = new Moment(run, this.words, this);
    this.build();
    this.listen();
    this.measure();
    this.fold(Boolean(run.quiet));
    if (before) this.follow(before);
    else this.begin();
  }

  /** Stops listening, for another run to take its place. */
  close() {
    this.isPlaying = false;
    cancelAnimationFrame(this.frame);
    this.closing.abort();
    this.observer.disconnect();
  }

  /** Shows the same key at the same time as another run did. */
  follow({ run, words, key, at, isFolded }) {
    this.choose(Math.max(this.run.keys.indexOf(words.key(key)), 0));
    if (this.run.quiet) this.fold(isFolded);
    this.go((at * run.tick_ns) / this.run.tick_ns);
  }

  /** Places in the table of finds, in the order of time; the slowest operation comes first. */
  findsOf(kind) {
    const { finds, hidden } = this.run;
    return [...finds.kind.keys()].filter((at) => finds.kind[at] === kind && !hidden.has(finds.operation[at]));
  }

  /** Opens at the stretch and the key that were asked for, or else at what the run is about. */
  begin() {
    const { operations, opens } = this.run;
    if (opens.stretch || opens.key !== null || opens.at !== null) {
      this.choose(opens.key ?? operations.key[0] ?? 0);
      if (opens.stretch) this.look(...opens.stretch.map((time) => this.scale.place(time)));
      else if (opens.at !== null && this.run.count > SPARSE) this.look(...[-12, 4].map((flights) => this.scale.place(opens.at) + flights * this.space.usualFlight));
      this.go(opens.stretch ? opens.stretch[0] : opens.at ?? this.story.times[0] ?? 0);
      return;
    }
    if (opens.find !== null) this.show(opens.find);
    else {
      this.choose(operations.key[0] ?? 0);
      this.go(operations.begins.length ? this.run.endOf(0) : 0);
    }
  }

  build() {
    const { run } = this;
    const button = (label, title, act, attributes = {}) => el("button", { type: "button", title, "aria-label": title, onclick: act, ...attributes }, label);
    this.playButton = button("▶ Play", "Play (space)", () => this.play(!this.isPlaying), { class: "play", id: "play" });
    this.clock = el("output", { class: "clock", for: "play" });
    this.foldButton = button("Collapse idle time", "Compress the periods in which nothing happens", () => this.fold(!this.isFolded), { id: "fold", hidden: !run.quiet });
    this.findButtons = this.finds.map((found, kind) => el("button", { type: "button", "data-find": FINDS[kind], "aria-label": `Next ${FINDS[kind]}, ${found.length} in total`, disabled: !found.length, onclick: () => this.next(kind) }, kind === SLOWEST ? "slowest operation" : [`${FINDS[kind]} `, el("b", {}, plain(found.length))]));
    const counts = new Map();
    for (const key of run.finds.key) counts.set(key, (counts.get(key) || 0) + 1);
    const keys = [...run.keys.keys()].sort((a, b) => (counts.get(b) || 0) - (counts.get(a) || 0) || a - b).slice(0, 300);
    this.keyInput = el("input", { type: "search", id: "key", list: "keys", size: 9, autocomplete: "off", spellcheck: "false", onfocus: (event) => event.target.select(), onchange: (event) => this.chooseNamed(event.target.value) });
    const controls = el("div", { class: "controls", role: "group", "aria-label": "Controls" },
      el("div", { class: "transport" }, button("◀|", "Step back (left arrow)", () => this.step(-1), { id: "back" }), this.playButton, button("|▶", "Step (right arrow)", () => this.step(1), { id: "step" }), this.clock),
      el("div", { class: "finds" }, el("span", {}, "Next"), this.findButtons),
      el("div", { class: "zooms" }, run.keys.length > 1 && el("label", {}, "Key ", this.keyInput, el("datalist", { id: "keys" }, keys.map((key) => el("option", { value: run.keys[key] })))),
        button(MINUS, "Zoom out (−)", () => this.zoom(2), { id: "out" }), button("+", "Zoom in (+)", () => this.zoom(0.5), { id: "in" }), button("Whole run", "Show the whole run (0)", () => this.look(0, this.scale.end), { id: "whole" }), this.foldButton));
    const kinds = new Set(run.legs.filter((_, leg) => run.messages.leg.includes(leg)).map(([, kind]) => kind));
    const legend = el("ul", { class: "kinds" }, [...KINDS.filter((kind) => kinds.has(kind)), "lost"].map((kind) => el("li", { class: `of-${kind}` }, kind === "lost" ? "✕ lost" : kind)));
    // Of what was left out nobody knows whether it was a cause.
    this.timersButton = button("Timers", "Mark the messages that a timer triggered", () => this.showTimers(!this.space.hasTimers), { id: "timers", class: "small", "aria-pressed": "false", hidden: Boolean(run.left_out) });
    refill(document.getElementById("play-run"), controls, this.strip.element, this.strip.caption,
      el("div", { class: "views" }, el("div", { class: "wide" }, el("div", { class: "legend" }, legend, this.timersButton), this.space.element, this.space.caption, this.versions.element), el("div", { class: "side" }, this.ring.element, this.moment.element)));
  }

  measure() {
    this.space.measure();
    this.strip.measure();
    this.left = this.space.gutter;
    this.right = this.space.width - (this.space.isNarrow ? 0 : 6);
  }

  listen() {
    const { signal } = this.closing;
    this.observer = new ResizeObserver(() => {
      if (this.space.element.clientWidth === this.space.width) return;
      this.measure();
      this.look(this.view.from, this.view.to);
      // Before the browser paints: a canvas of a new size is empty.
      this.draw(performance.now());
    });
    this.observer.observe(this.space.element);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
      colours(true);
      this.strip.drawBack();
      this.refresh("scene");
    }, { signal });
    document.addEventListener("keydown", (event) => this.onKey(event), { signal });
    this.listenToGlass(this.space.glass.element);
  }

  /** The cursor is dragged by its line or its time; elsewhere a drag moves the window, and a click asks what is there. */
  listenToGlass(glass) {
    const place = (event) => {
      const box = glass.getBoundingClientRect();
      return [event.clientX - box.left, event.clientY - box.top];
    };
    glass.addEventListener("pointerdown", (event) => {
      const [x, y] = place(event);
      if (event.button !== 0) return;
      if (event.isTrusted) glass.setPointerCapture(event.pointerId);
      const isCursor = Math.abs(x - this.view.x(this.at)) < 9 || y > this.space.foot + 10;
      this.drag = { x, y, isCursor, from: this.view.from, to: this.view.to };
    });
    glass.addEventListener("pointermove", (event) => {
      const [x, y] = place(event);
      if (!this.drag) {
        glass.style.cursor = Math.abs(x - this.view.x(this.at)) < 9 ? "ew-resize" : this.space.messageNear(x, y) === null ? "grab" : "pointer";
        return;
      }
      const { drag } = this;
      drag.hasMoved = drag.hasMoved || Math.abs(x - drag.x) > 3;
      if (!drag.hasMoved) return;
      this.isDragged = !drag.isCursor;
      if (drag.isCursor) this.go(this.view.time(x), false);
      else this.look(drag.from - (x - drag.x) / this.view.rate, drag.to - (x - drag.x) / this.view.rate);
    });
    const release = () => {
      const { drag } = this;
      Object.assign(this, { drag: null, isDragged: false });
      if (drag && drag.hasMoved) this.refresh("scene");
      return drag;
    };
    glass.addEventListener("pointerup", (event) => {
      const drag = release();
      if (!drag || drag.hasMoved) return;
      const [x, y] = place(event);
      const message = this.space.messageNear(x, y);
      if (message === null) this.go(this.view.time(Math.max(x, this.left)));
      else this.select(message);
    });
    glass.addEventListener("pointercancel", release);
    glass.addEventListener("wheel", (event) => {
      const isZoom = event.ctrlKey || event.metaKey;
      if (!isZoom && Math.abs(event.deltaX) <= Math.abs(event.deltaY)) return;
      event.preventDefault();
      const { from, to, rate, left } = this.view;
      if (isZoom) this.look(...this.view.zoomed(Math.exp(event.deltaY / 200), from + (place(event)[0] - left) / rate));
      else this.look(from + event.deltaX / rate, to + event.deltaX / rate);
    }, { passive: false });
  }

  onKey(event) {
    if (event.altKey || event.ctrlKey || event.metaKey || event.target.matches("input, select")) return;
    const acts = {
      " ": () => this.play(!this.isPlaying), ArrowLeft: () => (event.shiftKey ? this.nextOfAll(-1) : this.step(-1)), ArrowRight: () => (event.shiftKey ? this.nextOfAll(1) : this.step(1)),
      "+": () => this.zoom(0.5), "=": () => this.zoom(0.5), "-": () => this.zoom(2), 0: () => this.look(0, this.scale.end),
    };
    if (!acts[event.key] || (event.key === " " && event.target.matches("button"))) return;
    event.preventDefault();
    acts[event.key]();
  }

  /** Draws what has changed with the next frame: the scene if the window or the key did. */
  refresh(...parts) {
    for (const part of ["glass", ...parts]) this.stale.add(part);
    this.frame ??= requestAnimationFrame((now) => this.draw(now));
  }

  draw(now) {
    cancelAnimationFrame(this.frame);
    this.frame = null;
    const { stale, at } = this;
    if (stale.delete("scene")) this.space.draw(this.view);
    if (stale.delete("glass")) {
      this.space.drawGlass(at);
      this.strip.draw(this.view, at);
      this.clock.textContent = this.words.time(at, this.view.ends - this.view.begins);
    }
    if (stale.has("side") && now - this.drawnAt >= SIDE_EVERY) {
      stale.delete("side");
      this.drawnAt = now;
      for (const view of [this.ring, this.versions, this.moment]) view.draw(at);
    }
    if (this.isPlaying) this.advance(now);
    else if (stale.size) this.refresh();
  }

  advance(now) {
    const passed = Math.min(now - (this.lastFrame ?? now), 100) / 1000;
    this.lastFrame = now;
    const place = this.scale.place(this.at) + ((this.view.to - this.view.from) * passed) / SECONDS;
    if (place >= this.scale.end) {
      this.play(false);
      this.go(this.run.end);
      announce("End of the run");
    } else this.go(this.scale.time(place), false, true);
  }

  play(isPlaying) {
    if (isPlaying && this.at >= this.run.end) this.go(0);
    this.isPlaying = isPlaying;
    this.lastFrame = undefined;
    this.playButton.textContent = isPlaying ? "❚❚ Pause" : "▶ Play";
    fill(this.playButton, { "aria-label": isPlaying ? "Pause (space)" : "Play (space)" }, []);
    this.refresh();
  }

  choose(key) {
    if (this.story && key === this.key) return;
    this.key = key;
    this.story = new Story(this.run, key);
    this.space.choose(key);
    this.versions.choose();
    this.keyInput.value = this.run.keys[key];
    this.refresh("scene", "side");
  }

  chooseNamed(name) {
    const key = this.run.keys.indexOf(name);
    if (key >= 0) this.choose(key);
    else announce(`Unknown key ${name}`);
    this.keyInput.value = this.run.keys[this.key];
  }

  /** Moves the cursor, and the window if it would leave it. */
  go(at, isFree = true, isPlaying = false) {
    this.at = Math.min(Math.max(at, 0), this.run.end);
    this.found = null;
    if (isFree) Object.assign(this, { message: null, operation: null });
    if (isPlaying) this.message = null;
    const place = this.scale.place(this.at);
    const { from, to } = this.view;
    const width = to - from;
    if (place < from || place > to - width * (isPlaying && to < this.scale.end ? 0.1 : 0)) this.look(place - width * 0.2, place + width * 0.8);
    // The names of the lanes show the preference list.
    const owners = String(this.run.preference(this.key, this.at).owners);
    this.refresh("side", ...(owners === this.owners ? [] : ["scene"]));
    this.owners = owners;
  }

  /** From the strip: the window comes along. */
  jump(at) {
    const place = this.scale.place(Math.min(Math.max(at, 0), this.run.end));
    const half = (this.view.to - this.view.from) / 2;
    if (half * 2 < this.scale.end) this.look(place - half, place + half);
    this.go(at);
  }

  look(from, to) {
    this.view = new View(this.scale, from, to, this.left, this.right);
    this.refresh("scene");
  }

  zoom(factor) {
    const place = this.scale.place(this.at);
    const isSeen = place >= this.view.from && place <= this.view.to;
    this.look(...this.view.zoomed(factor, isSeen ? place : undefined));
  }

  fold(isFolded) {
    const times = this.view && [this.view.begins, this.view.ends];
    this.isFolded = isFolded;
    this.scale = new Scale(this.run, isFolded);
    fill(this.foldButton, { "aria-pressed": String(isFolded) }, []);
    this.look(...(times ? times.map((time) => this.scale.place(time)) : [0, this.scale.end]));
  }

  showTimers(hasTimers) {
    this.space.hasTimers = hasTimers;
    fill(this.timersButton, { "aria-pressed": String(hasTimers) }, []);
    this.refresh("scene");
  }

  select(message) {
    const { messages } = this.run;
    if (messages.key[message] >= 0) this.choose(messages.key[message]);
    this.go(messages.sent[message]);
    this.message = message;
    announce(this.words.message(message));
  }

  step(way) {
    this.play(false);
    const at = this.story.step(this.at, way);
    this.go(at === undefined ? (way > 0 ? this.run.end : 0) : at);
    const { events } = this.story;
    const place = this.story.placeAt(this.at);
    if (place >= 0) {
      const { who, what } = this.words.said(events[place]);
      announce(`${who} ${what}`);
    }
  }

  /** The next one of a kind after the cursor, or the first again; the slowest operations in the order of their lengths. */
  next(kind) {
    const found = this.finds[kind];
    const after = kind === SLOWEST ? found[0] : found.find((find) => this.run.finds.at[find] > this.at);
    const place = found.indexOf(this.found);
    this.show((place < 0 ? after : found[place + 1]) ?? found[0]);
  }

  nextOfAll(way) {
    const { finds } = this.run;
    const all = this.finds.slice(0, SLOWEST).flat().sort((a, b) => finds.at[a] - finds.at[b]);
    const next = way > 0 ? all.find((find) => finds.at[find] > this.at) : all.findLast((find) => finds.at[find] < this.at);
    if (next !== undefined) this.show(next);
  }

  /** Goes to something remarkable: its operation takes a quarter of the window, unless all is in view anyway. */
  show(find) {
    const { finds, operations } = this.run;
    const operation = finds.operation[find];
    this.play(false);
    this.choose(finds.key[find]);
    const [begins, ends] = [operations.begins[operation], this.run.endOf(operation)].map((time) => this.scale.place(time));
    const width = Math.max(ends - begins, this.space.usualFlight * 4) * 4;
    const isWhole = this.view.to - this.view.from >= this.scale.end * 0.99;
    if (this.run.count > SPARSE && (isWhole || begins < this.view.from || ends > this.view.to || width < (this.view.to - this.view.from) / 8)) this.look((begins + ends - width) / 2, (begins + ends + width) / 2);
    this.go(finds.kind[find] === SLOWEST ? this.run.endOf(operation) : finds.at[find]);
    Object.assign(this, { operation, found: find });
    announce(`${FINDS[finds.kind[find]]}: ${this.words.operation(operation)}`);
  }
}
