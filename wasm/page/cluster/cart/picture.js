// The cluster at one moment: nodes at their tokens with what they hold, the clients, faults, and messages in flight.
/* global svg, refill, hueOf */
import { capitalized } from "./recording.js";
import { CLIENTS, Faults, KEY_DEGREES, LANES, NODES, SKEW_SECONDS, tokenDegrees } from "./scenario.js";

const [WIDTH, HEIGHT, CENTRE, RADIUS, DISC] = [400, 400, [200, 184], 126, 23];
const CLIENT_PLACES = { alice: [366, 22], bob: [34, 376] };
const CHIP = { height: 19, most: 3, letter: 6.5 };

const polar = (degrees, radius) => [CENTRE[0] + radius * Math.sin((degrees * Math.PI) / 180), CENTRE[1] - radius * Math.cos((degrees * Math.PI) / 180)];
const placeOf = (name) => CLIENT_PLACES[name] ?? polar(tokenDegrees(name), RADIUS);
const line = ([x1, y1], [x2, y2], attributes) => svg("line", { x1, y1, x2, y2, ...attributes });
const moved = (place, attributes, ...children) => svg("g", { transform: `translate(${place})`, ...attributes }, ...children);

/** The ground of each side of a split, and a wall wherever two neighbours are on different sides. */
function split({ side }) {
  const reach = RADIUS + 46;
  return NODES.flatMap((node, index) => {
    const [from, to] = [-36, 36].map((offset) => polar(tokenDegrees(node) + offset, reach));
    const isFirst = side.includes(node);
    return [
      svg("path", { class: `ground ground-${isFirst ? 0 : 1}`, d: `M${CENTRE}L${from}A${reach} ${reach} 0 0 1 ${to}Z` }),
      isFirst !== side.includes(NODES.at(index - 1)) && line(CENTRE, from, { class: "wall" }),
    ];
  });
}

export class Picture {
  /** A click on a node makes `panel` choose it; the panel also knows which node each client contacts. */
  constructor(panel) {
    this.panel = panel;
    [this.ground, this.wires, this.members, this.dots] = Array.from({ length: 4 }, () => svg("g", {}));
    this.element = svg("svg", { class: "ring", viewBox: `0 0 ${WIDTH} ${HEIGHT}`, role: "img" }, this.ground, this.wires, this.members, this.dots);
  }

  draw(recording, at) {
    const past = recording.actionsBefore(at);
    const copies = recording.copies.filter(({ from, to }) => from <= at && (at < to || to === recording.run.end));
    const hints = recording.hints.filter(({ from, to, version }) => from <= at && at < to && version >= 0);
    const state = JSON.stringify([past.length, copies, hints, this.panel.node, this.panel.via]);
    if (recording !== this.recording || state !== this.state) {
      Object.assign(this, { recording, state });
      this.drawMembers(new Faults(past), copies, hints);
    }
    const flights = recording.messagesUnderWay(at, at).filter((message) => recording.run.messages.sent[message] < at).map((message) => this.flight(message, at));
    refill(this.wires, flights.map(([wire]) => wire));
    refill(this.dots, flights.map(([, dot]) => dot));
  }

  drawMembers(faults, copies, hints) {
    const { run, words } = this.recording;
    const owners = run.preference(0, 0).owners.map((lane) => LANES[lane]);
    const [keyX, keyY] = polar(KEY_DEGREES, RADIUS);
    const cut = faults.get("split");
    refill(this.ground, cut && split(cut),
      svg("circle", { class: "track", cx: CENTRE[0], cy: CENTRE[1], r: RADIUS }),
      svg("path", { class: "walk", d: `M${keyX} ${keyY}A${RADIUS} ${RADIUS} 0 ${tokenDegrees(owners.at(-1)) - KEY_DEGREES > 180 ? 1 : 0} 1 ${placeOf(owners.at(-1))}` }),
      moved([keyX, keyY], { class: "key" }, svg("path", { d: "M0 -8l7 8l-7 8l-7 -8Z" }), svg("text", { x: -4, y: 22 }, "cart")),
      svg("text", { class: "caption", x: WIDTH - 2, y: HEIGHT - 6 }, "numbered: replicas"),
      CLIENTS.map((client) => line(placeOf(client), placeOf(this.panel.via[client]), { class: "contact" })));
    const holdings = NODES.map((node) => {
      const lane = LANES.indexOf(node);
      const stored = copies.find((copy) => copy.lane === lane)?.versions ?? [];
      // The clocks show why siblings are siblings. "{A: 1, C: 2}" would be too wide, and becomes "A1 C2".
      const clock = (version) => (stored.length > 1 ? ` ${words.clock(version).replaceAll(/[{},]|: /g, "")}` : "");
      const chip = (version, owner) => ({ version, isHint: Boolean(owner), text: owner ? `for ${owner}: ${words.value(version)}` : words.value(version) + clock(version) });
      return [...stored.map((version) => chip(version)), ...hints.filter(({ holder }) => holder === lane).map(({ version, owner }) => chip(version, LANES[owner]))];
    });
    refill(this.members,
      NODES.map((node, index) => this.node(node, owners.indexOf(node) + 1, faults, holdings[index])),
      CLIENTS.map((client) => moved(placeOf(client), { class: "person" }, svg("rect", { x: -30, y: -14, width: 60, height: 28, rx: 14 }), svg("text", { y: 5 }, capitalized(client)))));
    const said = NODES.map((node, index) => `${node} holds ${holdings[index].map(({ text }) => text).join(" and ") || "nothing"}`);
    this.element.setAttribute("aria-label", `The ring. ${said.join(". ")}.`);
  }

  /** `rank` is the node's place among the replicas, or 0. */
  node(name, rank, faults, chips) {
    const state = faults.get("crash", name) ? "down" : faults.get("pause", name) ? "paused" : faults.get("slow", name) ? "slow" : "";
    const classes = ["node", state, rank > 0 && "replica", name === this.panel.node && "chosen"].filter(Boolean).join(" ");
    const shown = chips.length > CHIP.most ? [...chips.slice(0, CHIP.most - 1), { text: `${chips.length - CHIP.most + 1} more` }] : chips;
    return moved(placeOf(name), { class: classes, "data-node": name, onclick: () => this.panel.choose(name) },
      svg("title", {}, `${name} is ${rank ? `replica ${rank} of the cart` : "not a replica of the cart, but can stand in for one"}`),
      svg("circle", { class: "halo", r: DISC + 5 }), svg("circle", { class: "disc", r: DISC }),
      svg("text", { class: "name", y: state ? 1 : 6 }, name), state && svg("text", { class: "state", y: 13 }, state),
      rank > 0 && moved([DISC - 3, 5 - DISC], { class: "rank" }, svg("circle", { r: 8.5 }), svg("text", { y: 4 }, String(rank))),
      faults.get("skew", name) && svg("text", { class: "ahead", y: -DISC - 9 }, `clock +${SKEW_SECONDS} s`),
      shown.map((chip, index) => this.chip(name, chip, index)));
  }

  chip(node, { version, text, isHint }, index) {
    const width = text.length * CHIP.letter + 10;
    const [x] = placeOf(node);
    const inside = Math.min(Math.max(x, width / 2 + 1), WIDTH - width / 2 - 1) - x;
    const hue = version === undefined ? undefined : hueOf(this.recording.run, version);
    return moved([inside, DISC + 7 + index * (CHIP.height + 2)], { class: isHint ? "chip owed" : "chip", style: hue >= 0 && `--area: var(--area-${hue}); --edge: var(--edge-${hue})` },
      svg("rect", { x: -width / 2, width, height: CHIP.height, rx: 5 }), svg("text", { y: 13.5 }, text));
  }

  /** A message's way so far, and the dot at its head. A lost one gets half way. */
  flight(message, at) {
    const { run, words } = this.recording;
    const { from, to, sent, arrives, leg } = run.messages;
    const [start, end] = [from, to].map((column) => placeOf(LANES[column[message]]));
    const share = (at - sent[message]) / (arrives[message] - sent[message]);
    const isGone = words.isLost(message) && share > 0.5;
    const head = start.map((coordinate, axis) => coordinate + (end[axis] - coordinate) * (isGone ? 0.5 : share));
    const style = `color: var(--${isGone ? "lost" : run.legs[leg[message]][1].replace("background", "repair")})`;
    return [line(start, head, { class: "wire", style }), moved(head, { class: "dot", style }, isGone ? svg("path", { d: "M-5 -5L5 5M5 -5L-5 5" }) : svg("circle", { r: 5.5 }))];
  }
}
