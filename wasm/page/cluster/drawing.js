// What the pictures of the ring, of gossip and of Merkle trees share.
/* global el, refill */

/** Clockwise from the top, around the origin. */
export const polar = (degrees, radius) => [radius * Math.sin((degrees * Math.PI) / 180), -radius * Math.cos((degrees * Math.PI) / 180)];

export const hue = (index) => `--area: var(--area-${index % 8}); --edge: var(--edge-${index % 8})`;

/** A picture that changes only at the events of a recording. A subclass has its `parts` at a time, after the actions `past`. */
export class StillPicture {
  constructor(panel) {
    Object.assign(this, { panel, element: el("div", { class: "still" }) });
  }

  draw(recording, cursor) {
    const at = recording.shownAt(cursor);
    const instant = recording.instants.findLast((time) => time <= at);
    if (recording === this.recording && instant === this.instant) return;
    Object.assign(this, { recording, instant });
    refill(this.element, this.parts(at, recording.actionsBefore(cursor)));
  }
}
