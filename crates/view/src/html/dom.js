// Making elements, and writing numbers. Texts from files become text nodes and attributes only, never markup.

const DATA = JSON.parse(document.getElementById("data").textContent);
const SVG = "http://www.w3.org/2000/svg";

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes || {})) {
    if (value === undefined || value === null || value === false) continue;
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else element.setAttribute(name, value === true ? "" : value);
  }
  for (const child of children.flat(3)) {
    if (child !== undefined && child !== null && child !== false) element.append(child);
  }
  return element;
}

const el = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);
const svg = (tag, attributes, ...children) => fill(document.createElementNS(SVG, tag), attributes, children);

/** Puts new children in the place of the old ones. */
function refill(element, ...children) {
  element.replaceChildren();
  return fill(element, {}, children);
}

/** Says something to people who listen to the page. */
function announce(text) {
  document.getElementById("said").textContent = text;
}

const MINUS = "\u2212";
const NOTHING = "–";
const isNumber = (value) => typeof value === "number" && Number.isFinite(value);

/** A number for people: four digits that count, thousands grouped. */
function plain(value) {
  if (value === Infinity) return "∞";
  if (!isNumber(value)) return NOTHING;
  const size = Math.abs(value);
  if (size === 0) return "0";
  const sign = value < 0 ? MINUS : "";
  if (size < 1e-4 || size >= 1e15) return sign + size.toPrecision(3).replace("e-", `e${MINUS}`).replace("e+", "e");
  if (size >= 1000 || Number.isInteger(value)) return sign + String(Math.round(size)).replace(/\B(?=(\d{3})+$)/g, ",");
  return sign + String(Number(size.toPrecision(4)));
}

/** A wide thing that scrolls in itself, also by keyboard. */
const scroller = (label, ...children) => el("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": label, onscroll: ({ target }) => pinLabels(target) }, ...children);

/** Keeps the labels of a table's rows in view while it scrolls, if they leave room for the values. */
function pinLabels(box) {
  const cells = [...box.querySelectorAll("tbody:last-child > tr:last-child > *")];
  const widths = cells.slice(0, cells.findLastIndex(({ scope }) => scope === "row") + 1).map((label) => label.getBoundingClientRect().width);
  const leftOf = (column) => widths.slice(0, column).reduce((sum, width) => sum + width, 0);
  const hasRoom = leftOf(widths.length) < box.clientWidth * 2 / 3;
  for (const row of box.querySelectorAll("tr")) {
    [...row.cells].slice(0, widths.length).forEach((cell, column) => {
      cell.classList.toggle("pinned", hasRoom);
      cell.style.left = `${leftOf(column)}px`;
    });
  }
}

function section(id, title, ...children) {
  return el("section", { id, "aria-labelledby": `${id}-title` }, el("h2", { id: `${id}-title` }, title), ...children);
}
