// Charts: pointer, keyboard, zoom and a choice of series for the drawings that the page has. Nothing is drawn a second time:
// points, marks and texts are put elsewhere for a zoom, and for a window of another width.

const NARROW = 640; // pixels, below which names of lines are in the legend only
const MOST_ZOOM = 16;

/** A stretch of the drawing along one axis, and where it is seen. */
class Stretch {
  constructor(begin, end) {
    Object.assign(this, { least: begin, most: end, begin, end });
    this.reset();
  }
  reset() {
    [this.from, this.to] = [this.least, this.most];
  }
  get scale() {
    return (this.end - this.begin) / (this.to - this.from);
  }
  get isWhole() {
    return this.to - this.from > (this.most - this.least) * 0.9999;
  }
  at(place) {
    return this.begin + (place - this.from) * this.scale;
  }
  has(place) {
    return place >= this.from - 1 && place <= this.to + 1;
  }
  cut(place) {
    return Math.min(Math.max(place, this.begin), this.end);
  }
  /** Shows what is seen between two places now, or more where that would be too close. */
  zoom(begin, end) {
    const middle = this.from + ((begin + end) / 2 - this.begin) / this.scale;
    const half = Math.max((end - begin) / this.scale, (this.most - this.least) / MOST_ZOOM) / 2;
    [this.from, this.to] = [Math.max(middle - half, this.least), Math.min(middle + half, this.most)];
  }
}

const write = ({ names, form }, value) => (names ? (names[Math.round(value)] ?? String(value)) : FORMS[form](value));
/** JSON has no infinite number: an interval without an end. */
const open = (range) => range && [range[0], range[1] ?? Infinity];
const numbers = (text) => text.split(/[ ,]/).map(Number);

class Chart {
  constructor(element) {
    this.element = element;
    this.title = element.querySelector("h3").textContent;
    this.plot = element.querySelector(".plot");
    this.root = this.plot.firstElementChild;
    this.hidden = new Set();
    [this.left, this.top, this.width, this.height] = numbers(this.root.getAttribute("viewBox"));
    const [begin, , end] = numbers(this.root.querySelector(".panel").dataset.area);
    this.x = new Stretch(begin, end);
    this.panels = [...this.root.querySelectorAll(".panel")].map((panel) => this.panel(panel));
    this.axis = this.ticks(this.root.querySelector(":scope > .ticks"));
    this.name = this.root.lastElementChild;
    this.margin = this.left + this.width - this.x.most;
    this.spots = this.panels.flatMap((panel) => panel.series.flatMap((series) => JSON.parse(series.dataset.points).map(([x, y, px, py, across, down, label, setting, approximate = ""]) => ({ panel, series, name: series.dataset.series, x, y, px, py, across: open(across), down: open(down), approximate, label, setting: setting ?? null }))));
    this.build();
    this.listen();
    this.draw();
    new ResizeObserver(() => this.plot.clientWidth !== this.room && this.draw()).observe(this.plot);
  }

  /** A panel and what moves in it. */
  panel(element) {
    const [left, top, , bottom] = numbers(element.dataset.area);
    const plane = element.querySelector(".plane");
    const window = svg("rect", { x: left - 6, y: top - 6, height: bottom - top + 12 });
    const id = `window-${document.querySelectorAll("clipPath").length}`;
    element.prepend(svg("clipPath", { id }, window));
    plane.setAttribute("clip-path", `url(#${id})`);
    const shapes = [...plane.querySelectorAll(":scope > *, .series > *")].filter((one) => one.hasAttribute("points"));
    return {
      window,
      y: new Stretch(top, bottom),
      axis: this.ticks(element.querySelector(".ticks")),
      grids: [...plane.querySelectorAll(".grid")].filter((grid) => grid.firstElementChild).map((grid) => ({ grid, model: grid.firstElementChild })),
      shapes: shapes.map((shape) => [shape, shape.getAttribute("points").split(" ").map(numbers)]),
      marks: [...plane.querySelectorAll("use")].map((mark) => [mark, Number(mark.getAttribute("x")), Number(mark.getAttribute("y"))]),
      series: [...plane.querySelectorAll(".series")],
      labels: [...element.querySelectorAll(".label")],
    };
  }

  ticks(group) {
    return { ...JSON.parse(group.dataset.axis), group, model: group.firstElementChild };
  }

  build() {
    const button = (text, label, act) => el("button", { type: "button", class: "small", "aria-label": `${label}: ${this.title}`, title: label, onclick: act }, text);
    this.resetButton = button("Reset", "Reset the zoom", () => this.reset());
    this.tip = el("div", { class: "tip", role: "presentation", hidden: true });
    this.cross = svg("g", { class: "cross" });
    this.rings = svg("g", {});
    this.rubber = svg("rect", { class: "rubber", visibility: "hidden" });
    this.root.append(this.rings, this.cross, this.rubber);
    this.plot.append(this.tip);
    fill(this.root, { tabindex: 0, role: "img", "aria-label": `${this.title}. Use the arrow keys to move between points, plus and minus to zoom, and 0 to reset.` }, []);
    this.plot.before(el("div", { class: "tools" }, button("+", "Zoom in", () => this.zoomBy(0.5)), button(MINUS, "Zoom out", () => this.zoomBy(2)), this.resetButton), this.legend());
    this.element.append(this.valuesTable());
  }

  legend() {
    const first = new Map(this.panels.flatMap((panel) => panel.series).reverse().map((series) => [series.dataset.series, series]));
    const names = [...first.keys()].filter((name) => name !== "").reverse();
    const legend = el("div", { class: "legend", role: "group", "aria-label": "Series shown", hidden: first.size < 2 || names.length === 0 });
    const entries = names.map((name) => el("button", { type: "button", class: "entry", "data-series": name, onclick: () => { if (!this.hidden.delete(name)) this.hidden.add(name); this.draw(); } }, this.swatch(first.get(name)), el("span", {}, name)));
    const all = (text, hidden) => el("button", { type: "button", class: "small", onclick: () => { this.hidden = new Set(hidden); this.draw(); } }, text);
    this.entries = entries;
    return fill(legend, {}, [entries, names.length > 3 ? [all("All", []), all("None", names)] : []]);
  }

  /** Line and mark of a series, as they are in the drawing. */
  swatch(series) {
    const copy = (tag, attributes) => {
      const found = series.querySelector(tag);
      return found && fill(found.cloneNode(), attributes, []);
    };
    const isBar = series.dataset.mark === "bars";
    return svg("svg", { class: "swatch", width: 28, height: 14, "aria-hidden": "true" },
      series.dataset.mark !== "dots" && copy("polyline", { points: "1,7 27,7" }), isBar && copy("polygon", { points: "8,2 20,2 20,12 8,12" }), copy("use", { x: 14, y: 7 }));
  }

  reset() {
    for (const axis of [this.x, ...this.panels.map((panel) => panel.y)]) axis.reset();
    this.draw();
    announce("Showing the whole chart");
  }

  zoomBy(factor) {
    const { x } = this;
    const [middle, half] = [(x.begin + x.end) / 2, ((x.end - x.begin) / 2) * factor];
    x.zoom(middle - half, middle + half);
    this.draw();
    const seen = this.spots.filter((spot) => this.isSeen(spot)).map((spot) => spot.x);
    announce(seen.length ? `Showing ${write(this.axis, Math.min(...seen))} to ${write(this.axis, Math.max(...seen))}` : "No points in view");
  }

  isSeen({ name, panel, px, py }) {
    return px !== null && !this.hidden.has(name) && this.x.has(px) && panel.y.has(py);
  }

  /** Puts everything where width, zoom and choice want it. */
  draw() {
    const { x, root } = this;
    this.room = this.plot.clientWidth;
    const isNarrow = this.room < NARROW;
    const width = Math.max(this.room, x.least - this.left + 220);
    x.end = this.left + width - (isNarrow ? 16 : this.margin);
    fill(root, { viewBox: `${this.left} ${this.top} ${width} ${this.height}`, width, height: this.height }, []);
    for (const { y, window, axis, grids, shapes, marks, series } of this.panels) {
      window.setAttribute("width", x.end - x.begin + 12);
      for (const [shape, points] of shapes) shape.setAttribute("points", points.map(([px, py]) => `${x.at(px).toFixed(1)},${y.at(py).toFixed(1)}`).join(" "));
      for (const [mark, px, py] of marks) fill(mark, { x: x.at(px), y: y.at(py) }, []);
      for (const one of series) one.setAttribute("display", this.hidden.has(one.dataset.series) ? "none" : "inline");
      for (const { grid, model } of grids) {
        const isDown = grid.dataset.of === "x";
        this.repeat(grid, model, isDown ? this.axis : axis, isDown ? x : y, (at, text) => ({ points: isDown ? `${at},${y.begin} ${at},${y.end}` : `${x.begin},${at} ${x.end},${at}`, "stroke-opacity": text ? 1 : 0.4 }));
      }
      this.repeat(axis.group, axis.model, axis, y, (at, text) => text && { y: at + 4.3 });
    }
    this.repeat(this.axis.group, this.axis.model, this.axis, x, (at, text) => text && { x: at });
    this.name.setAttribute("x", (x.begin + x.end) / 2);
    this.placeLabels(isNarrow);
    // A line that is all of one setting has one ring, at its end.
    const chosen = new Map(this.spots.filter((spot) => spot.setting !== null && spot.setting === this.chosen && this.isSeen(spot)).map((spot) => [spot.series, spot]));
    this.rings.replaceChildren(...[...chosen.values()].map((spot) =>
      svg("circle", { class: "chosen-ring", cx: x.at(spot.px), cy: spot.panel.y.at(spot.py), r: 9 })));
    for (const entry of this.entries) entry.setAttribute("aria-pressed", String(!this.hidden.has(entry.dataset.series)));
    this.resetButton.disabled = [x, ...this.panels.map((panel) => panel.y)].every((axis) => axis.isWhole);
    this.leave();
  }

  /** A copy of the model for each tick that is seen; of several lists of ticks, that which suits the scale. */
  repeat(group, model, { ticks, names }, stretch, attributes) {
    if (!model) return;
    const fitting = ticks[Math.min(Math.max(Math.floor(Math.log2(stretch.scale) + (names ? 0 : 0.4)) + 2, 0), ticks.length - 1)];
    const copies = fitting.filter(([at]) => stretch.has(at)).map(([at, text]) => {
      const wanted = attributes(stretch.at(at), text);
      return wanted && fill(model.cloneNode(), wanted, model.localName === "text" ? [text] : []);
    });
    group.replaceChildren(...copies.filter(Boolean));
  }

  /** Labels go with what they name. Where the drawing is pressed together, those that would hide others are left out. */
  placeLabels(isNarrow) {
    const { x } = this;
    const taken = [];
    for (const { y, labels } of this.panels) {
      for (const label of labels) {
        const [px, py] = [Number(label.dataset.x), Number(label.dataset.y || y.from)];
        const isSeen = x.has(px) && y.has(py) && !this.hidden.has(label.dataset.series) && !(isNarrow && label.classList.contains("end")) && !(x.scale < 1 && label.classList.contains("leader"));
        fill(label, { transform: `translate(${x.at(px) - px} ${label.dataset.y ? y.at(py) - py : 0})`, display: isSeen ? "inline" : "none" }, []);
        if (!isSeen || x.scale >= 1) continue;
        const box = label.lastElementChild.getBoundingClientRect();
        const hides = (other) => box.left < other.right && other.left < box.right && box.top + 3 < other.bottom && other.top + 3 < box.bottom;
        if (box.right > this.root.getBoundingClientRect().right || taken.some(hides)) label.setAttribute("display", "none");
        else taken.push(box);
      }
    }
  }

  listen() {
    const { root } = this;
    const place = (event) => {
      const box = root.getBoundingClientRect();
      return [event.clientX - box.left + this.left, event.clientY - box.top + this.top];
    };
    const nearest = (py) => this.panels.reduce((best, panel) => (Math.abs(panel.y.begin + panel.y.end - 2 * py) < Math.abs(best.y.begin + best.y.end - 2 * py) ? panel : best));
    const end = () => {
      const { drag, rubber } = this;
      this.drag = null;
      rubber.setAttribute("visibility", "hidden");
      return drag && drag.box;
    };
    root.addEventListener("pointerdown", (event) => {
      if (event.button !== 0) return;
      const [px, py] = place(event);
      this.drag = { px, py, panel: nearest(py) };
      if (event.isTrusted) root.setPointerCapture(event.pointerId);
    });
    root.addEventListener("pointermove", (event) => {
      const [px, py] = place(event);
      const { drag, x } = this;
      if (!drag) return this.pointAt(px, py, nearest(py));
      const { y } = drag.panel;
      // A rectangle, or a stretch of one axis if the pointer hardly moved along the other.
      const [wide, high] = [Math.abs(px - drag.px), Math.abs(py - drag.py)];
      const [left, right] = wide > 8 || high <= 8 ? [Math.min(px, drag.px), Math.max(px, drag.px)].map((one) => x.cut(one)) : [x.begin, x.end];
      const [top, bottom] = high > 12 ? [Math.min(py, drag.py), Math.max(py, drag.py)].map((one) => y.cut(one)) : [y.begin, y.end];
      drag.box = wide > 4 || high > 4 ? { left, right, top, bottom } : null;
      if (drag.box) fill(this.rubber, { x: left, y: top, width: right - left, height: bottom - top, visibility: "visible" }, []);
      this.leave();
    });
    root.addEventListener("pointerup", (event) => {
      const { drag } = this;
      const box = end();
      if (!drag) return;
      if (!box) {
        this.pointAt(...place(event), drag.panel);
        this.pick();
        return;
      }
      this.x.zoom(box.left, box.right);
      drag.panel.y.zoom(box.top, box.bottom);
      this.draw();
    });
    root.addEventListener("pointercancel", end);
    root.addEventListener("pointerleave", () => this.leave());
    root.addEventListener("blur", () => this.leave());
    root.addEventListener("dblclick", () => this.reset());
    root.addEventListener("keydown", (event) => this.key(event));
  }

  pointAt(px, py, panel) {
    const distance = (spot) => (this.x.at(spot.px) - px) ** 2 + (panel.y.at(spot.py) - py) ** 2;
    const spots = this.spots.filter((spot) => spot.panel === panel && this.isSeen(spot));
    if (spots.length) this.point(spots.reduce((best, spot) => (distance(spot) < distance(best) ? spot : best)));
  }

  /** Chooses the setting that the point shows. */
  pick() {
    if (this.hover && this.hover.setting !== null && this.onpick) this.onpick(this.hover.setting);
  }

  /** Marks the points of a setting. */
  choose(setting) {
    this.chosen = setting;
    this.draw();
  }

  /** Says what a point is, beside it and to people who listen. */
  point(spot) {
    this.hover = spot;
    const { x, plot, tip } = this;
    const { panel, name, label } = spot;
    const [px, py] = [x.at(spot.px), panel.y.at(spot.py)];
    this.cross.replaceChildren(
      svg("path", { class: "hair", d: `M${px} ${this.top}V${this.panels[this.panels.length - 1].y.end}M${x.begin} ${py}H${x.end}` }),
      svg("circle", { class: "ring", cx: px, cy: py, r: 8 }));
    const rows = [[panel.axis, spot.y, spot.down, "y"], [this.axis, spot.x, spot.across, "x"]].map(([axis, value, range, name]) => {
      const spread = range && range[0] !== range[1] ? ` ${spot.approximate.includes(name) ? "~" : ""}[${write(axis, range[0])}, ${write(axis, range[1])}]` : "";
      return [axis.label, write(axis, value) + spread];
    });
    tip.replaceChildren(
      el("div", { class: "who" }, this.swatch(spot.series), el("span", {}, name || panel.axis.label)),
      ...(label && label !== name ? [el("div", {}, label)] : []),
      ...rows.map(([what, value]) => el("div", {}, el("span", { class: "what" }, `${what}: `), el("b", {}, value))),
      ...(spot.setting !== null && this.onpick ? [el("div", { class: "what" }, "Click to select this setting")] : []));
    tip.hidden = false;
    const [right, above] = [px - this.left + 14, py - this.top - tip.offsetHeight - 10];
    tip.style.left = `${Math.max(0, right + tip.offsetWidth > plot.clientWidth ? right - 28 - tip.offsetWidth : right)}px`;
    tip.style.top = `${Math.max(0, Math.min(above < 0 ? py - this.top + 14 : above, plot.clientHeight - tip.offsetHeight))}px`;
    return [name, label !== name && label, ...rows.map((row) => row.join(" "))].filter(Boolean).join(", ");
  }

  leave() {
    this.hover = null;
    this.tip.hidden = true;
    this.cross.replaceChildren();
  }

  key(event) {
    const steps = { ArrowRight: 1, ArrowLeft: -1, ArrowDown: 1, ArrowUp: -1 };
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === "+" || event.key === "=") this.zoomBy(0.5);
    else if (event.key === "-") this.zoomBy(2);
    else if (event.key === "0") this.reset();
    else if (event.key === "Escape") this.leave();
    else if (event.key === "Enter") this.pick();
    else if (event.key in steps) this.step(event.key, steps[event.key]);
    else return;
    event.preventDefault();
  }

  /** Left and right go along a series, up and down to the nearest point of another. */
  step(key, by) {
    const spots = this.spots.filter((spot) => this.isSeen(spot));
    const now = this.hover;
    if (!spots.length) return;
    const all = [...new Set(spots.map((spot) => spot.series))];
    const isAlong = key === "ArrowLeft" || key === "ArrowRight";
    const series = now && all[(all.indexOf(now.series) + (isAlong ? 0 : by) + all.length) % all.length];
    const row = spots.filter((spot) => spot.series === series).sort((a, b) => a.px - b.px);
    if (!now) announce(this.point(spots[0]));
    else if (isAlong) announce(this.point(row[Math.min(Math.max(row.indexOf(now) + by, 0), row.length - 1)]));
    else announce(this.point(row.reduce((best, spot) => (Math.abs(spot.px - now.px) < Math.abs(best.px - now.px) ? spot : best))));
  }

  /** All values as a table, made when somebody asks for it. */
  valuesTable() {
    const holder = el("div", {});
    const exact = ({ names }, value) => (names ? write({ names }, value) : isNumber(value) ? String(value) : NOTHING);
    const make = () => {
      if (holder.firstChild) return;
      const rows = this.spots.map(({ panel, name, x, y, down, approximate, label }) => [name, panel.axis.label, exact(this.axis, x), exact(panel.axis, y), down ? `${approximate.includes("y") ? "~" : ""}${down.join(" to ")}` : "", label || ""]);
      const head = ["series", "of", this.axis.label, "value", "interval", "label"];
      const used = head.map((_, at) => at < 4 || rows.some((row) => row[at] !== ""));
      const kept = (row) => row.filter((_, at) => used[at]);
      holder.append(simpleTable(`Values of ${this.title}`, kept(head), rows.map((row) => el("tr", {}, kept(row).map((text) => el("td", {}, text))))));
    };
    return el("details", { class: "values", ontoggle: make }, el("summary", {}, "Values"), holder);
  }
}

/** A drawing without zoom: a click on a row, a cell or a mark chooses its setting. */
class Scorecard {
  constructor(element) {
    this.element = element;
    this.root = element.querySelector(".plot > svg");
    this.frames = svg("g", {});
    this.areas = [];
    for (const row of this.root.querySelectorAll("[data-area]")) {
      const [left, top, right, bottom] = numbers(row.dataset.area);
      const [setting, area] = [Number(row.dataset.setting), { x: left, y: top, width: right - left, height: bottom - top }];
      const pick = () => this.onpick && this.onpick(setting);
      row.prepend(svg("rect", { class: "row-back", ...area }));
      if (row.dataset.tip) row.prepend(svg("title", {}, row.dataset.tip));
      if (!row.dataset.setting) continue;
      this.areas.push({ setting, area });
      fill(row, { tabindex: 0, role: "button", onclick: pick, onkeydown: (event) => event.key === "Enter" && pick() }, []);
    }
    this.root.append(this.frames);
  }

  choose(setting) {
    this.frames.replaceChildren(...this.areas.filter((one) => one.setting === setting).map(({ area }) => svg("rect", { class: "chosen-ring", ...area })));
  }
}
