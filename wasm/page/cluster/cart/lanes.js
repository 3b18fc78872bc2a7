// The playback's lanes at a fixed scale, in a window that follows the cursor.
/* global Space, View, TOP, BOTTOM */
import { LANES } from "./scenario.js";

const PIXELS_PER_MS = 2.2;
const GUTTER = 42;
/** The shares of the window's width between which the cursor stays. */
const CURSOR_RANGE = [0.15, 0.86];

class ClusterSpace extends Space {
  constructor(recording) {
    // The lanes ask a run for its messages and spans, and get those that concern the cart.
    const { run } = recording;
    const faults = run.spans.map((span) => (span.sides ? { ...span, name: "split", text: span.sides.map((side) => side.map((lane) => LANES[lane]).join(" ")).join(" | ") } : span));
    const shown = Object.assign(Object.create(run), {
      spans: faults.filter((span) => span.sides || !span.name),
      eachUnderWay: (from, to, visit) => recording.messagesUnderWay(from, to).forEach((message) => visit(message)),
      legs: run.legs.map(([name, kind]) => [name, kind.replace("background", "repair")]),
    });
    super(shown, recording.words, { key: 0, at: 0, message: null });
    this.glass.element.removeAttribute("tabindex");
    this.glass.element.removeAttribute("aria-describedby");
    this.element.setAttribute("aria-hidden", "true");
    this.choose(0);
  }

  resize(width, height) {
    for (const sheet of [this.scene, this.glass]) sheet.resize(width, height);
    Object.assign(this, { width, height, foot: height - BOTTOM, lane: (height - TOP - BOTTOM) / LANES.length, band: 16, gutter: GUTTER });
  }

  /** A name may take the whole gutter: no client has a badge. */
  drawNames() {
    const { view } = this;
    this.view = { left: view.left + 22 };
    super.drawNames();
    this.view = view;
  }
}

export class LiveLanes {
  /** A click or a drag makes `cluster` rewind. */
  constructor(element, cluster) {
    Object.assign(this, { element, from: 0 });
    const drag = (event) => {
      if (event.buttons !== 1 || !this.space) return;
      const x = event.clientX - element.getBoundingClientRect().left;
      cluster.rewind(this.space.view.time(Math.min(Math.max(x, GUTTER), this.space.width)));
    };
    // A finger that lands here may only want to scroll the page.
    element.addEventListener("pointerdown", (event) => {
      this.isHeld = event.pointerType === "mouse";
      if (!this.isHeld) return;
      element.setPointerCapture(event.pointerId);
      drag(event);
    });
    element.addEventListener("pointermove", (event) => this.isHeld && drag(event));
    element.addEventListener("lostpointercapture", () => { this.isHeld = false; });
  }

  open(recording) {
    this.recording = recording;
    this.space = new ClusterSpace(recording);
    this.element.replaceChildren(this.space.element);
  }

  /** `isWhole`: draw the scene too, even if the window has not moved. */
  draw(at, isWhole) {
    const { space, recording } = this;
    const { clientWidth: width, clientHeight: height } = this.element;
    if (width <= GUTTER) return;
    const isResized = width !== space.width || height !== space.height;
    if (isResized) space.resize(width, height);
    const rate = PIXELS_PER_MS / recording.ticks(1);
    const span = (width - GUTTER) / rate;
    const place = recording.scale.place(at);
    const latest = recording.scale.place(recording.rest) - span * CURSOR_RANGE[1];
    const following = Math.min(Math.max(this.from, place - span * CURSOR_RANGE[1]), place - span * CURSOR_RANGE[0], latest);
    const from = this.isHeld ? this.from : Math.max(following, 0);
    if (isWhole || isResized || from !== this.from) {
      this.from = from;
      space.draw(Object.assign(new View(recording.scale, from, from + span, GUTTER, width), { from, to: from + span, rate }));
    }
    space.drawGlass(at);
  }
}
