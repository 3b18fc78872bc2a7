// Space and time: a lane for each client and node, messages between them, and what each node stores of the key.

const CROWD = 7000; // messages in view, above which there are rates instead of arrows
const SPARSE = 90;
const ANSWERS = /response|ack/;

class Space extends Lanes {
  constructor(run, words, player) {
    super(run, words, player);
    this.rates = new Rates(run);
    this.glass = new Sheet({ class: "glass", tabindex: 0, role: "img", "aria-describedby": "moment" });
    this.element = el("div", { class: "space" }, this.scene.element, this.glass.element);
    this.caption = el("p", { class: "hint" });
    this.isAnswer = run.legs.map(([name]) => ANSWERS.test(name));
    this.usualFlight = median(Array.from({ length: Math.min(run.count, 1001) }, (_, at) => run.messages.takes[Math.floor((at * run.count) / Math.min(run.count, 1001))]).filter((takes) => takes > 0));
  }

  /** Takes over what the key is. */
  choose(key) {
    const { run } = this;
    this.copies = run.copies(key);
    this.hints = run.hintsOf(key);
    this.lanesOfCopies = new Set(this.copies.map(({ lane }) => lane)).size;
    this.holders = new Set(this.copies.filter((copy) => copy.versions.length).map((copy) => copy.lane));
    this.own = [];
    this.longest = 0;
    for (let at = 0; at < run.operations.key.length; at += 1) {
      if (run.operations.key[at] !== key) continue;
      this.own.push(at);
      this.longest = Math.max(this.longest, run.endOf(at) - run.operations.begins[at]);
    }
    this.begins = Float64Array.from(this.own, (at) => run.operations.begins[at]);
    this.changes = Float64Array.from(this.copies, ({ from }) => from);
  }

  /** Copies that there are at some time of the view, and perhaps others: those that change in it, and before them back to the
   *  last one of each node. */
  copiesInView() {
    let first = lowerBound(this.changes, this.view.begins);
    const last = lowerBound(this.changes, this.view.ends);
    for (const lanes = new Set(); first > 0 && lanes.size < this.lanesOfCopies; first -= 1) lanes.add(this.copies[first - 1].lane);
    return this.copies.slice(first, last + 1);
  }

  draw(view) {
    const { run, scene } = this;
    this.ink = colours();
    this.view = view;
    this.taken = [];
    scene.clear();
    const { context } = scene;
    const inView = run.countBetween(view.begins, view.ends);
    const isCrowd = inView > CROWD || (run.count > SPARSE && !view.scale.folds.length && this.usualFlight * view.rate < 1.2);
    this.messages = [];
    if (!isCrowd) run.eachUnderWay(view.begins, view.ends, (at) => this.messages.push(at));
    this.drawAxis();
    context.save();
    context.beginPath();
    context.rect(view.left, 0, view.right - view.left, this.height);
    context.clip();
    this.drawSpans();
    for (let lane = 0; lane < run.lanes.length; lane += 1) this.line(view.left, this.y(lane), view.right, this.ink.rule);
    if (isCrowd) this.drawRates();
    const isDense = this.messages.length > 1500;
    if (isDense) this.drawMessages();
    this.drawCopies(isCrowd ? 7 : this.band);
    this.drawHints();
    if (!isCrowd && !isDense) this.drawMessages();
    this.drawOperations();
    if (this.hasTimers) this.drawTimers();
    context.restore();
    this.drawNames();
    this.say(inView, isCrowd);
  }

  say(inView, isCrowd) {
    const key = this.words.key(this.player.key);
    const left = this.run.left_out ? ` ${this.run.left_out}` : "";
    const count = this.messages.length;
    const text = isCrowd ? `${plain(inView)} messages in view: too dense for arrows. Each lane shows its message rate by type${key && `, and its copy of ${key}`}. Zoom in to see individual messages.`
      : `${plain(count)} ${count === 1 ? "message" : "messages"} in view, all drawn${count > SPARSE ? `; those about ${key} are highlighted` : ""}.`;
    this.caption.textContent = text + left;
  }

  /** What each node stores of the key: a band in the colour of its version, siblings as stripes. */
  drawCopies(height) {
    const { run, scene, view, ink, words } = this;
    const { context } = scene;
    scene.font(11, true);
    context.textBaseline = "middle";
    const last = new Map();
    for (const { lane, from, to, versions } of this.copiesInView()) {
      if (to < view.begins || from > view.ends || !versions.length) continue;
      const [left, right] = [Math.max(view.x(from), view.left - 2), Math.min(view.x(to), view.right + 2)];
      // Of many in one pixel the first is seen.
      if (right - (last.get(lane) ?? -1) < 0.7) continue;
      last.set(lane, right);
      const top = this.y(lane) - height / 2;
      versions.forEach((version, at) => {
        context.fillStyle = ink.areas[hueOf(run, version)];
        context.fillRect(left, top + (at * height) / versions.length, Math.max(right - left, 0.7), height / versions.length);
      });
      if (height < 12) continue;
      context.fillStyle = ink.edges[hueOf(run, versions[versions.length - 1])];
      if (view.x(from) > view.left) context.fillRect(left, top, 1.5, height);
      if (right - left > 34) scene.text(words.versions(versions), left + 5, top + height / 2 + 0.5, ink.ink, { most: right - left - 8, halo: versions.length > 1 ? ink.areas[hueOf(run, versions[0])] : null });
    }
  }

  drawHints() {
    const { run, scene, view, ink, words } = this;
    const { context } = scene;
    const height = this.lane >= 40 ? 11 : 6;
    scene.font(9.5, true);
    for (const { holder, owner, from, to, version } of this.hints) {
      if (to < view.begins || from > view.ends) continue;
      const [left, right] = [Math.max(view.x(from), view.left - 2), Math.min(view.x(Math.min(to, run.end)), view.right + 2)];
      const top = this.y(holder) + (this.holders.has(holder) ? this.band / 2 + 2 : -height / 2);
      context.fillStyle = version >= 0 ? ink.areas[hueOf(run, version)] : ink.tint;
      context.fillRect(left, top, right - left, height);
      context.setLineDash([3, 2]);
      [context.strokeStyle, context.lineWidth] = [ink.hint, 1.2];
      context.strokeRect(left, top, right - left, height);
      context.setLineDash([]);
      if (height > 9) scene.text(`hint for ${words.lane(owner)}`, left + 5, top + height / 2 + 0.5, ink.ink, { most: right - left - 8 });
    }
  }

  /** Where an arrow leaves or reaches a lane: at the edge of what is drawn there. */
  edge(lane, towards) {
    const isBand = this.isNode(lane) && this.holders.has(lane) && this.messages.length <= 1500;
    const half = this.isNode(lane) ? (isBand ? this.band / 2 + 0.5 : 1) : 4;
    return this.y(lane) + Math.sign(towards - lane) * half;
  }

  /** Both ends of a message on the screen; a lost one ends between two lanes, just before its receiver's. */
  arrow(at) {
    const { from, to, sent, arrives } = this.run.messages;
    const [x, y, toX, toY] = [this.view.x(sent[at]), this.edge(from[at], to[at]), this.view.x(Math.min(arrives[at], this.run.end)), this.edge(to[at], from[at])];
    if (!this.words.isLost(at) || from[at] === to[at]) return [x, y, toX, toY];
    const gap = this.y(to[at]) + (Math.sign(from[at] - to[at]) * this.lane) / 2;
    return [x, y, x + ((toX - x) * (gap - y)) / (toY - y || 1), gap];
  }

  drawMessages() {
    const { run, ink, messages } = this;
    const { leg, from, to, key } = run.messages;
    const count = messages.length;
    const isFew = count <= SPARSE;
    const [pale, strong, alpha] = isFew ? [1.3, 1.9, 1] : count <= 1500 ? [1, 1.5, 0.4] : [0.7, 1.3, 0.15];
    const groups = new Map();
    for (const at of messages) {
      if (from[at] === to[at]) continue;
      const isOwn = isFew || key[at] === this.player.key;
      const isLost = this.words.isLost(at);
      // While the window is dragged a few of the pale ones do.
      if (this.player.isDragged && count > 1500 && !isOwn && !isLost && at % 4) continue;
      const kind = run.legs[leg[at]][1];
      const name = `${isOwn ? 1 : 0}${isLost ? "lost" : kind}${this.isAnswer[leg[at]] ? "<" : ""}`;
      if (!groups.has(name)) groups.set(name, { isOwn, isLost, isAnswer: this.isAnswer[leg[at]], colour: ink[isLost ? "lost" : kind], all: [] });
      groups.get(name).all.push(at);
    }
    // What is about the key lies above the rest, and what was lost above all.
    for (const group of [...groups.values()].sort((a, b) => a.isOwn - b.isOwn || a.isLost - b.isLost)) {
      const width = group.isOwn ? (group.isAnswer ? Math.min(strong, 1.3) : strong) : pale;
      this.strokeArrows(group, width, group.isOwn ? 0.95 : alpha, count <= 1500 && group.isOwn);
    }
    if (isFew && this.lane >= 40) this.label();
  }

  /** Dials where a node sent something without having been sent anything. */
  drawTimers() {
    const { run, scene, view, ink } = this;
    const { context } = scene;
    const { from, sent } = run.messages;
    const places = new Map();
    for (const at of this.messages) if (run.isOfTimer(at)) places.set(`${from[at]} ${Math.round(view.x(sent[at]))}`, [view.x(sent[at]), this.y(from[at])]);
    [context.fillStyle, context.strokeStyle, context.lineWidth] = [ink.paper, ink.ink, 1.3];
    for (const [x, y] of places.values()) {
      context.beginPath();
      context.arc(x, y, 5, 0, 7);
      context.fill();
      context.moveTo(x, y - 3);
      context.lineTo(x, y);
      context.lineTo(x + 2.5, y);
      context.stroke();
    }
  }

  strokeArrows({ all, colour, isLost }, width, alpha, hasHeads) {
    const { context } = this.scene;
    const heads = new Path2D();
    context.beginPath();
    for (const at of all) {
      const [x, y, toX, toY] = this.arrow(at);
      context.moveTo(x, y);
      context.lineTo(toX, toY);
      if (isLost) {
        const size = hasHeads ? 4 : 2.5;
        for (const way of [1, -1]) {
          context.moveTo(toX - size, toY - way * size);
          context.lineTo(toX + size, toY + way * size);
        }
      } else if (hasHeads) {
        const length = Math.hypot(toX - x, toY - y) || 1;
        const [alongX, alongY] = [((toX - x) / length) * 7, ((toY - y) / length) * 7];
        heads.moveTo(toX, toY);
        heads.lineTo(toX - alongX - alongY * 0.38, toY - alongY + alongX * 0.38);
        heads.lineTo(toX - alongX + alongY * 0.38, toY - alongY - alongX * 0.38);
        heads.closePath();
      }
    }
    [context.strokeStyle, context.fillStyle, context.lineWidth, context.globalAlpha] = [colour, colour, width, alpha];
    context.stroke();
    context.fill(heads);
    context.globalAlpha = 1;
  }

  /** Takes room for a text, if nobody else has it. */
  take(left, top, width, height) {
    const box = [left - 2, top, left + width + 2, top + height];
    if (this.taken.some((other) => box[0] < other[2] && other[0] < box[2] && box[1] < other[3] && other[1] < box[3])) return false;
    this.taken.push(box);
    return true;
  }

  /** Texts beside arrows, in the first gap beside the sender or the ✕: lost ones first, then requests, then answers. */
  label() {
    const { scene, ink, run, words, view } = this;
    const { leg, from, to } = run.messages;
    const weight = (at) => (words.isLost(at) ? 0 : this.isAnswer[leg[at]] ? 2 : 1);
    for (const at of this.messages.filter((one) => from[one] !== to[one]).sort((a, b) => weight(a) - weight(b) || a - b)) {
      const [x, y, toX, toY] = this.arrow(at);
      const isLost = words.isLost(at);
      const way = Math.sign(to[at] - from[at]);
      scene.font(10.5, isLost);
      const text = scene.cut(words.brief(at), 170);
      if (!text) continue;
      const width = scene.context.measureText(text).width;
      for (let gap = 0; gap < Math.abs(to[at] - from[at]); gap += 1) {
        const middle = isLost ? toY - way * gap * this.lane : this.y(from[at]) + way * (gap + 0.5) * this.lane;
        const left = x + ((toX - x) * (middle - y)) / (toY - y || 1) + (isLost ? 9 : 5);
        if (left < view.left || left + width > view.right || !this.take(left, middle - 7, width, 14)) continue;
        scene.text(text, left, middle, ink[isLost ? "lost" : run.legs[leg[at]][1]], { halo: ink.paper });
        break;
      }
    }
  }

  /** Clients' operations as bars on their lanes, named on the far side of the nodes. */
  drawOperations() {
    const { run, scene, view, ink, words } = this;
    const { lane, begins, part, outcome } = run.operations;
    const { context } = scene;
    const isSmall = run.operations.begins.length <= 300;
    const all = isSmall ? Array.from(begins, (_, at) => at) : this.own.slice(lowerBound(this.begins, view.begins - this.longest), lowerBound(this.begins, view.ends));
    const firstNode = run.lanes.findIndex((one) => one.node !== undefined);
    const ends = new Map();
    const drawn = new Map();
    context.textBaseline = "middle";
    for (const at of all) {
      const end = run.endOf(at);
      if (part[at] || end < view.begins || begins[at] > view.ends || run.hidden.has(at)) continue;
      const isBad = run.isStale(at) || outcome[at] > 1;
      const isCrowd = run.lanes[lane[at]].count > 1;
      const [left, right] = [view.x(begins[at]), view.x(end)];
      const [y, height] = [this.y(lane[at]) + (isCrowd ? 2 : 0), isCrowd ? 7 : 8];
      // Of a crowd's short ones that share a pixel one is drawn.
      const place = 2 * lane[at] + Number(isBad);
      if (isCrowd && right - (drawn.get(place) ?? -1) < 0.7) continue;
      drawn.set(place, right);
      context.fillStyle = isBad ? ink.lost : ink.client;
      context.globalAlpha = isCrowd ? (isBad ? 0.8 : 0.25) : 1;
      context.fillRect(left, y - height / 2, Math.max(right - left, 1.2), height);
      context.globalAlpha = 1;
      if (isCrowd || this.lane < 32) continue;
      scene.font(11.5, true);
      const text = words.title(at);
      const begin = Math.max(left, view.left + 1);
      if (begin < (ends.get(lane[at]) ?? 0) || right < view.left) continue;
      const below = lane[at] > firstNode;
      const width = scene.text(text, begin, y + (below ? 15 : -14), isBad ? ink.lost : ink.ink, { most: 150, halo: ink.paper });
      ends.set(lane[at], begin + width + 8);
    }
  }

  /** Rates of the window, from a picture that reaches a window further on both sides: dragging moves it. */
  drawRates() {
    const { view, scene, ink } = this;
    const width = view.to - view.from;
    const { picture } = this;
    const fits = picture && picture.ink === ink && picture.lane === this.lane && Math.abs(picture.width / width - 1) < 1e-9 && picture.from <= Math.max(view.begins, 0) && picture.to >= Math.min(view.ends, this.run.end);
    if (!fits) this.picture = this.pictured(Math.max(view.begins - width, 0), Math.min(view.ends + width, this.run.end), width);
    const { from, image, rate } = this.picture;
    scene.context.imageSmoothingEnabled = false;
    scene.context.drawImage(image, view.x(0) + from * view.rate, TOP, image.width / rate * view.rate, image.height);
  }

  /** Rates as pixels, since so many rectangles would take too long. */
  pictured(from, to, width) {
    const { run, view, ink, rates, lane: high } = this;
    const lanes = run.lanes.length;
    const rate = view.rate / 2;
    const count = Math.max(Math.ceil((to - from) * rate), 1);
    const columns = rates.columns({ begins: from, ends: from + count / rate }, count);
    const sums = new Float64Array(count * lanes);
    for (let at = 0, cell = 0; at < sums.length; at += 1) for (let kind = 0; kind < KINDS.length; kind += 1, cell += 1) sums[at] += columns[cell];
    // Clients and nodes have scales of their own.
    const most = [1, 1];
    const group = run.lanes.map((_, lane) => Number(this.isNode(lane)));
    for (let at = 0; at < sums.length; at += 1) most[group[at % lanes]] = Math.max(most[group[at % lanes]], sums[at]);
    const room = Math.floor(high * 0.42);
    const pixels = new Uint32Array(count * lanes * high);
    const colour = KINDS.map((kind) => pixel(ink[kind], 150));
    for (let at = 0; at < sums.length; at += 1) {
      if (!sums[at]) continue;
      const lane = at % lanes;
      let place = ((lane + 1) * high - 3) * count + (at - lane) / lanes;
      let height = 0;
      let sum = 0;
      // The background is at the bottom, clients' own messages on top.
      for (let kind = KINDS.length - 1; kind >= 0; kind -= 1) {
        sum += columns[at * KINDS.length + kind];
        for (const top = (sum / most[group[lane]]) * room; height < top; height += 1, place -= count) pixels[place] = colour[kind];
      }
    }
    const image = new OffscreenCanvas(count, lanes * high);
    image.getContext("2d").putImageData(new ImageData(new Uint8ClampedArray(pixels.buffer), count), 0, 0);
    return { from, to, width, ink, rate, image, lane: high };
  }

  /** The cursor, and a veil over what is still to come. */
  drawGlass(at) {
    const { glass, view, ink, words } = this;
    const { context } = glass;
    glass.clear();
    const x = Math.min(Math.max(view.x(at), view.left), view.right);
    [context.fillStyle, context.globalAlpha] = [ink.paper, 0.55];
    context.fillRect(x, TOP - 12, view.right - x, this.foot - TOP + 12);
    context.globalAlpha = 1;
    const arrow = this.player.message;
    if (arrow !== null && this.messages.includes(arrow)) {
      const [fromX, fromY, toX, toY] = this.arrow(arrow);
      [context.strokeStyle, context.lineWidth] = [ink.ink, 3];
      context.beginPath();
      context.moveTo(fromX, fromY);
      context.lineTo(toX, toY);
      context.stroke();
    }
    if (view.x(at) < view.left - 1 || view.x(at) > view.right + 1) return;
    context.fillStyle = ink.ink;
    context.fillRect(x - 0.75, 28, 1.5, this.height - 22 - 28);
    glass.font(11.5, true);
    const text = words.time(at, view.ends - view.begins);
    const width = context.measureText(text).width + 14;
    const left = Math.min(Math.max(x - width / 2, 0), this.width - width);
    context.beginPath();
    context.roundRect(left, this.height - 22, width, 20, 4);
    context.fill();
    context.textBaseline = "middle";
    glass.text(text, left + 7, this.height - 11.5, ink.paper);
  }

  /** The message whose arrow is nearest to a point, if one is near. */
  messageNear(px, py) {
    let [best, found] = [8, null];
    for (const at of this.messages) {
      const [x, y, toX, toY] = this.arrow(at);
      const along = Math.min(Math.max(((px - x) * (toX - x) + (py - y) * (toY - y)) / ((toX - x) ** 2 + (toY - y) ** 2 || 1), 0), 1);
      const distance = Math.hypot(px - x - along * (toX - x), py - y - along * (toY - y));
      if (distance < best) [best, found] = [distance, at];
    }
    return found;
  }
}
