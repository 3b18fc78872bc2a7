// Colours of the page for its canvases, and what is drawn again and again.

const KINDS = ["client", "read", "write", "hint", "repair", "background"];
const HUES = 8;
const SIDES = 3; // colours for sides of a cut

let palette = null;

/** The colours as the style sheet has them, which knows whether the page is dark; `isNew` if that has changed. */
function colours(isNew = false) {
  if (palette && !isNew) return palette;
  const style = getComputedStyle(document.documentElement);
  const get = (name) => style.getPropertyValue(`--${name}`).trim();
  const named = ["paper", "ink", "soft", "rule", "tint", "lost", "side-0", "side-1", "side-2", ...KINDS];
  palette = {
    ...Object.fromEntries(named.map((name) => [name, get(name)])),
    areas: Array.from({ length: HUES }, (_, at) => get(`area-${at}`)),
    edges: Array.from({ length: HUES }, (_, at) => get(`edge-${at}`)),
  };
  return palette;
}

/** `#rrggbb` as a pixel of an image, with an opacity from 0 to 255. */
const pixel = (colour, opacity) => ((opacity << 24) | (parseInt(colour.slice(5, 7), 16) << 16) | (parseInt(colour.slice(3, 5), 16) << 8) | parseInt(colour.slice(1, 3), 16)) >>> 0;

/** Which of the colours a version of a key has. */
const hueOf = (run, version) => (version - run.starts.versions[run.versions.key[version]]) % HUES;

const FONT = 'system-ui, -apple-system, "Segoe UI", Roboto, "DejaVu Sans", Arial, sans-serif';

/** A canvas that is sharp on its screen. */
class Sheet {
  constructor(attributes) {
    this.element = el("canvas", attributes);
    this.context = this.element.getContext("2d");
  }

  resize(width, height) {
    const ratio = Math.min(devicePixelRatio || 1, 2);
    Object.assign(this, { width, height });
    [this.element.width, this.element.height] = [Math.round(width * ratio), Math.round(height * ratio)];
    [this.element.style.width, this.element.style.height] = [`${width}px`, `${height}px`];
    this.context.setTransform(ratio, 0, 0, ratio, 0, 0);
  }

  clear() {
    this.context.clearRect(0, 0, this.width, this.height);
  }

  font(size, isBold = false) {
    this.context.font = `${isBold ? "600 " : ""}${size}px ${FONT}`;
  }

  /** A text, cut to a width; with a halo where it stands on lines. Gives back how wide it is. */
  text(text, x, y, colour, { most = Infinity, halo = null, align = "left" } = {}) {
    const { context } = this;
    const width = context.measureText(text).width;
    const shown = this.cut(text, most, width);
    if (!shown) return 0;
    context.textAlign = align;
    if (halo) {
      [context.strokeStyle, context.lineWidth, context.lineJoin] = [halo, 3.5, "round"];
      context.strokeText(shown, x, y);
    }
    context.fillStyle = colour;
    context.fillText(shown, x, y);
    return Math.min(width, most);
  }

  cut(text, most, width = this.context.measureText(text).width) {
    if (width <= most) return text;
    const length = Math.floor((text.length * (most - 8)) / width);
    return length < 3 ? "" : `${text.slice(0, length).trimEnd()}…`;
  }

  /** Slanted lines over a rectangle. */
  hatch(x, y, width, height, colour) {
    const { context } = this;
    context.save();
    context.beginPath();
    context.rect(x, y, width, height);
    context.clip();
    context.beginPath();
    for (let at = x - height - ((x - height) % 6); at < x + width; at += 6) {
      context.moveTo(at, y + height);
      context.lineTo(at + height, y);
    }
    [context.strokeStyle, context.lineWidth] = [colour, 1];
    context.stroke();
    context.restore();
  }
}
