// What stands around the messages: lanes with their names, the axis of time, and faults.

const NARROW = 600;
const MOST_HIGH = 900; // pixels for very many lanes
const TOP = 40;
const BOTTOM = 46;

class Lanes {
  constructor(run, words, player) {
    Object.assign(this, { run, words, player });
    this.scene = new Sheet({ class: "scene", "aria-hidden": "true" });
    this.regions = run.lanes.some((lane) => lane.region);
  }

  /** Sizes that follow from the room that there is. */
  measure() {
    const width = Math.floor(this.element.clientWidth);
    const count = this.run.lanes.length;
    const isNarrow = width < NARROW;
    const heights = isNarrow ? [[7, 48], [24, 26]] : [[7, innerHeight > 740 ? 62 : 46], [9, 46], [24, 32]];
    const [, height] = heights.find(([most]) => count <= most) || [0, Math.max(Math.floor(MOST_HIGH / count), 4)];
    this.lane = height;
    this.band = Math.max(Math.min(16, this.lane * 0.5), 6);
    const whole = TOP + this.lane * count + BOTTOM;
    this.scene.font(13, true);
    const widest = Math.max(...this.run.lanes.map(({ name }) => this.scene.context.measureText(name).width));
    this.gutter = Math.ceil(Math.min(widest, isNarrow ? 60 : 110)) + 28 + (this.regions ? 16 : 0);
    for (const sheet of [this.scene, this.glass]) sheet.resize(width, whole);
    Object.assign(this, { width, height: whole, isNarrow, foot: whole - BOTTOM });
  }

  y(lane) {
    return TOP + (lane + 0.5) * this.lane;
  }

  isNode(lane) {
    return this.run.lanes[lane].node !== undefined;
  }

  line(left, y, right, colour) {
    const { context } = this.scene;
    [context.strokeStyle, context.lineWidth] = [colour, 1];
    context.beginPath();
    context.moveTo(left, y);
    context.lineTo(right, y);
    context.stroke();
  }

  /** Grid, times, and how long the folded stretches are. */
  drawAxis() {
    const { scene, view, ink, run, words } = this;
    const { context } = scene;
    const span = view.ends - view.begins;
    const marks = [];
    scene.font(11);
    for (const [from, to] of view.scale.folds) {
      const [left, right] = [Math.max(view.x(from), view.left), Math.min(view.x(to), view.right)];
      if (right - left < 2) continue;
      context.fillStyle = ink.tint;
      context.fillRect(left, TOP - 10, right - left, this.foot - TOP + 10);
      const room = right - left - 4;
      const text = words.length(to - from);
      context.textBaseline = "middle";
      if (context.measureText(text).width <= room) {
        scene.text(text, (left + right) / 2, this.foot + 10, ink.soft, { align: "center" });
        this.widthArrow(left + 3, this.foot - 5, right - 3);
      }
      marks.push([to, right]);
    }
    if (!marks.length) {
      const ticks = roundNumbers(run.ms(view.begins), run.ms(view.ends), (view.right - view.left) / 110);
      for (const number of ticks.numbers) marks.push([(number * 1e6) / run.tick_ns, null]);
    } else marks.unshift([0, view.x(0)]);
    let free = view.left - 20;
    context.textBaseline = "middle";
    for (const [time] of marks) {
      const x = view.x(time);
      if (x < view.left - 1 || x > view.right + 1) continue;
      context.fillStyle = ink.rule;
      context.fillRect(Math.round(x), TOP - 10, 1, this.foot - TOP + 10);
      const text = this.tick(time, span);
      const half = context.measureText(text).width / 2;
      const at = Math.min(Math.max(x, view.left + half - 8), view.right - half);
      if (at - half < free) continue;
      scene.text(text, at, this.height - 12, ink.soft, { align: "center" });
      free = at + half + 12;
    }
  }

  /** How far a folded stretch reaches. */
  widthArrow(left, y, right) {
    const { context } = this.scene;
    this.line(left, y, right, this.ink.soft);
    context.beginPath();
    for (const [x, way] of [[left, 1], [right, -1]]) {
      context.moveTo(x + way * 4, y - 3);
      context.lineTo(x, y);
      context.lineTo(x + way * 4, y + 3);
    }
    context.stroke();
  }

  tick(time, span) {
    const { run } = this;
    const [value, width, unit] = this.words.isLong ? [run.ms(time) / 1000, run.ms(span) / 1000, "s"] : [run.ms(time), run.ms(span), "ms"];
    const digits = Math.max(0, Math.min(6, 1 - Math.floor(Math.log10(Math.max(width / 5, 1e-6)))));
    return `${Number(value.toFixed(digits))} ${unit}`;
  }

  /** Faults: whom a cut keeps apart, who does not run, and their names on top. */
  drawSpans() {
    const { scene, view, ink } = this;
    const { context } = scene;
    let free = view.left;
    for (const span of this.run.spans) {
      const [left, right] = [Math.max(view.x(span.from), view.left), Math.min(view.x(span.to), view.right)];
      if (right < view.left || left > view.right || right <= left) continue;
      const stopped = span.down ?? span.paused;
      if (stopped !== undefined) {
        scene.hatch(left, this.y(stopped) - this.lane / 2 + 2, right - left, this.lane - 4, span.down === undefined ? ink.soft : ink.lost);
        continue;
      }
      (span.sides || []).forEach((side, at) => {
        context.fillStyle = ink[`side-${at % SIDES}`];
        for (const lane of side) {
          context.globalAlpha = 0.09;
          context.fillRect(left, this.y(lane) - this.lane / 2, right - left, this.lane);
          context.globalAlpha = 1;
          if (view.x(span.from) >= view.left) context.fillRect(left, this.y(lane) - this.lane / 2 + 3, 2, this.lane - 6);
        }
      });
      context.setLineDash([3, 2]);
      [context.strokeStyle, context.lineWidth] = [ink.lost, 1];
      context.beginPath();
      for (const at of [span.from, span.to]) {
        const x = Math.round(view.x(at)) + 0.5;
        context.moveTo(x, 12);
        context.lineTo(x, this.foot);
      }
      context.stroke();
      context.setLineDash([]);
      const begin = Math.max(left, free);
      if (right - begin < 24) continue;
      scene.font(11.5, true);
      const text = `${span.sides ? "✂ " : ""}${span.name}: ${span.text}`;
      const width = scene.text(text, begin + 6, 18, ink.lost, { most: right - begin - 8 });
      if (right - begin - width > 20) scene.hatch(begin + width + 12, 12, right - begin - width - 12, 12, ink.lost);
      free = Math.min(right, begin + width + 20);
    }
  }

  /** Names of lanes, their places on the preference list, and regions in brackets. */
  drawNames() {
    const { run, scene, ink, view } = this;
    const { context } = scene;
    const { owners } = run.preference(this.player.key, this.player.at);
    context.textBaseline = "middle";
    const left = this.regions ? 18 : 2;
    run.lanes.forEach(({ name, count, node }, lane) => {
      // Of very many lanes those are named that the key is on.
      if (this.lane < 13 && !owners.includes(lane) && node !== undefined) return;
      const y = this.y(lane);
      scene.font(13, node !== undefined);
      const width = scene.text(name, left, count > 1 ? y - 5 : y, node === undefined ? ink.soft : ink.ink, { most: view.left - left - 22 });
      if (count > 1) {
        scene.font(10);
        scene.text(`× ${plain(count)}`, left, y + 8, ink.soft);
      }
      const place = owners.indexOf(lane);
      if (place >= 0) badge(context, left + width + 12, y, place + 1, ink);
    });
    for (const [region, first, last] of this.brackets()) {
      const [top, bottom] = [this.y(first) - this.lane / 2 + 4, this.y(last) + this.lane / 2 - 4];
      context.fillStyle = ink.soft;
      context.fillRect(13, top, 1, bottom - top);
      context.save();
      context.translate(6, (top + bottom) / 2);
      context.rotate(-Math.PI / 2);
      scene.font(10);
      scene.text(region, 0, 0, ink.soft, { align: "center", most: bottom - top });
      context.restore();
    }
  }

  brackets() {
    const found = [];
    this.run.lanes.forEach(({ region }, lane) => {
      const last = found[found.length - 1];
      if (region && last && last[0] === region && last[2] === lane - 1) last[2] = lane;
      else if (region) found.push([region, lane, lane]);
    });
    return found;
  }
}

/** A white number on a black disc: the place on a preference list. */
function badge(context, x, y, number, ink) {
  context.fillStyle = ink.ink;
  context.beginPath();
  context.arc(x, y, 8, 0, 7);
  context.fill();
  [context.fillStyle, context.textAlign, context.font] = [ink.paper, "center", `600 10.5px ${FONT}`];
  context.fillText(String(number), x, y + 0.5);
}
