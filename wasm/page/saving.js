// The menus that save a part of a result: what, and in which format.
/* global el, refill */

const ENDINGS = { HTML: "html", Markdown: "md", LaTeX: "tex", CSV: "csv", SVG: "svg", PNG: "png" };
/** As in the program, a PNG has twice the resolution of its SVG. */
const PNG_SCALE = 2;

/** Offers `parts`, each with a `label` and `formats`. Returns a function that gives the chosen part with its `ending`. */
export function offer(parts, what, format) {
  const showFormats = () => {
    const { value } = format;
    refill(format, parts[what.selectedIndex].formats.map((name) => el("option", { selected: name === value }, name)));
  };
  refill(what, parts.map(({ label }) => el("option", {}, label))).onchange = showFormats;
  showFormats();
  return () => ({ ...parts[what.selectedIndex], ending: ENDINGS[format.value] });
}

/** The module has no painter of pixels, since the browser has one. */
export async function pngOf(svg) {
  const image = Object.assign(new Image(), { src: `data:image/svg+xml,${encodeURIComponent(svg)}` });
  await image.decode();
  const canvas = el("canvas", { width: PNG_SCALE * image.width, height: PNG_SCALE * image.height });
  canvas.getContext("2d").drawImage(image, 0, 0, canvas.width, canvas.height);
  return new Promise((resolve) => { canvas.toBlob(resolve); });
}
