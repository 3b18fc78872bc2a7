// The whole run in a strip: how it went, where the window is, and the way to anywhere else.

const STRIP = 54;

class Strip {
  constructor(run, words, player) {
    Object.assign(this, { run, words, player });
    this.back = new Sheet({ "aria-hidden": "true" });
    this.front = new Sheet({ class: "glass", tabindex: 0, role: "slider", "aria-label": "Time", "aria-valuemin": 0, "aria-valuemax": run.ms(run.end) });
    this.element = el("div", { class: "overview" }, this.back.element, this.front.element);
    this.isSmall = run.count <= 20000;
    this.caption = el("p", { class: "hint" }, this.isSmall ? "Grey: messages" : "Blue: P99 latency · amber: pending hints · purple: divergent keys", " · red, upper row: stale reads and failures; lower row: lost messages · shaded: faults. Drag to seek.");
    const move = (event) => player.jump(((event.clientX - this.front.element.getBoundingClientRect().left) / this.width) * run.end);
    this.front.element.addEventListener("pointerdown", (event) => {
      if (event.isTrusted) this.front.element.setPointerCapture(event.pointerId);
      this.isDragged = true;
      move(event);
    });
    this.front.element.addEventListener("pointermove", (event) => this.isDragged && move(event));
    for (const type of ["pointerup", "pointercancel"]) this.front.element.addEventListener(type, () => { this.isDragged = false; });
  }

  measure() {
    this.width = Math.floor(this.element.clientWidth);
    for (const sheet of [this.back, this.front]) sheet.resize(this.width, STRIP);
    this.drawBack();
  }

  x(time) {
    return (time / (this.run.end || 1)) * this.width;
  }

  drawBack() {
    const { back, run } = this;
    const { context } = back;
    const ink = colours();
    const { messages, lost, stale, failed, p99, hints, divergent } = run.overview;
    back.clear();
    for (const { from, to, name } of run.spans) {
      if (name === undefined) continue;
      [context.fillStyle, context.globalAlpha] = [ink.lost, 0.13];
      context.fillRect(this.x(from), 0, Math.max(this.x(to) - this.x(from), 1), STRIP);
      context.globalAlpha = 1;
    }
    if (this.isSmall) this.bars(messages, ink.soft, 0.55);
    else {
      this.area(hints, ink.hint);
      this.area(divergent, ink.repair);
      this.curve(p99, ink.read);
    }
    this.ticks(stale.map((count, at) => count + failed[at]), 1, ink.lost, 8);
    this.ticks(lost, 11, ink.lost, 3);
  }

  /** Calls `draw` with place, width and height of each bucket that is not empty. */
  each(numbers, draw) {
    const most = Math.max(...numbers, 1e-9);
    const width = this.width / numbers.length;
    numbers.forEach((number, at) => number > 0 && draw(at * width, width, (number / most) * (STRIP - 18)));
  }

  bars(numbers, colour, alpha) {
    const { context } = this.back;
    [context.fillStyle, context.globalAlpha] = [colour, alpha];
    this.each(numbers, (x, width, height) => context.fillRect(x, STRIP - height, Math.max(width - 0.5, 1), height));
    context.globalAlpha = 1;
  }

  area(numbers, colour) {
    this.bars(numbers, colour, 0.45);
  }

  curve(numbers, colour) {
    const { context } = this.back;
    const sorted = numbers.filter(isNumber).sort((a, b) => a - b);
    // One slow moment must not press all others to the floor.
    const most = Math.min(sorted[sorted.length - 1] || 1, 8 * (sorted[sorted.length >> 1] || 1));
    context.beginPath();
    numbers.forEach((number, at) => isNumber(number) && context.lineTo(((at + 0.5) * this.width) / numbers.length, STRIP - 2 - Math.min(number / most, 1) * (STRIP - 18)));
    [context.strokeStyle, context.lineWidth] = [colour, 1.3];
    context.stroke();
  }

  ticks(numbers, top, colour, height) {
    const { context } = this.back;
    const most = Math.max(...numbers);
    context.fillStyle = colour;
    numbers.forEach((number, at) => {
      if (!number) return;
      context.globalAlpha = 0.4 + (0.6 * number) / most;
      context.fillRect((at * this.width) / numbers.length, top, Math.max(this.width / numbers.length, 2), height);
    });
    context.globalAlpha = 1;
  }

  draw(view, at) {
    const { front, run } = this;
    const { context } = front;
    const ink = colours();
    front.clear();
    const [left, right] = [Math.max(this.x(view.begins), 0), Math.min(this.x(view.ends), this.width)];
    [context.fillStyle, context.globalAlpha] = [ink.paper, 0.5];
    context.fillRect(0, 0, left, STRIP);
    context.fillRect(right, 0, this.width - right, STRIP);
    context.globalAlpha = 1;
    [context.strokeStyle, context.lineWidth] = [ink.ink, 2];
    context.beginPath();
    context.roundRect(left + 1, 1, Math.max(right - left - 2, 3), STRIP - 2, 4);
    context.stroke();
    context.fillStyle = ink.ink;
    context.fillRect(this.x(at) - 0.75, 0, 1.5, STRIP);
    fill(front.element, { "aria-valuenow": run.ms(at), "aria-valuetext": this.words.time(at) }, []);
  }
}
