// Numbers of results: how they are read from files, and written for people.

/** A cell of a CSV file as a number, or null. `inf` is the time of what never came about. */
function toNumber(text) {
  if (text === "" || text === undefined) return null;
  const number = Number(text.replace("inf", "Infinity"));
  return Number.isNaN(number) ? null : number;
}

/** A fraction as a percentage; close to one it has as many nines as it takes. */
function percent(value) {
  if (!isNumber(value)) return NOTHING;
  const missing = 1 - value;
  if (missing > 0 && missing < 0.01) {
    return `${String(Number((value * 100).toFixed(Math.min(6, Math.ceil(-Math.log10(missing))))))}%`;
  }
  return `${plain(Number((value * 100).toPrecision(4)))}%`;
}

const withUnit = (unit) => (value) => (isNumber(value) || value === Infinity ? `${plain(value)}${unit}` : NOTHING);
const FORMS = { plain, percent, ms: withUnit(" ms"), bytes: withUnit(" B"), per_s: withUnit("/s") };

/** How the values of a metric are written. */
function formOf(metric) {
  if (metric.endsWith("_ms")) return "ms";
  if (/(\.|_)(success|success_worst|fraction|share|utilization)$/.test(metric) || /\.success\./.test(metric)) return "percent";
  return "plain";
}

/** A number with its exact value within reach: of programs in `value`, of people in the tooltip. */
function shown(value, form) {
  if (!isNumber(value) && value !== Infinity) return el("span", { class: "none", title: "no data, or too few samples" }, NOTHING);
  return el("data", { value: String(value), title: String(value) }, FORMS[form](value));
}

function interval({ low, high, isApproximate }, form) {
  if (!isNumber(low) || (!isNumber(high) && high !== Infinity)) return null;
  // One event in a few runs gives a lower end with a dozen zeros.
  const least = low > 0 && low < high / 1e4 && high !== Infinity ? "≈0" : FORMS[form](low).replace(/ ms$|%$/, "");
  return el("span", { class: "interval", title: `${isApproximate ? "approximately " : ""}${low} to ${high}` }, ` ${isApproximate ? "~" : ""}[${least}, ${FORMS[form](high)}]`);
}

/** What a count is made of, the greatest part first: `3 disk loss, 1 timeout`. */
function partsOf(numbers, prefix) {
  const parts = Object.entries(numbers).filter(([name, count]) => name.startsWith(prefix) && name !== "lost.writes" && name !== "lost.fraction" && count > 0);
  return parts.sort((a, b) => b[1] - a[1]).map(([name, count]) => `${plain(count)} ${name.slice(prefix.length).replace(/_/g, " ")}`).join(", ");
}

/** How many acknowledged writes were lost and operations failed, with causes and reasons; null where nobody counted. */
function wentWrong(numbers) {
  const failures = Object.keys(numbers).filter((name) => name.startsWith("ops.failures.") && isNumber(numbers[name]));
  return {
    lost: { value: numbers["lost.writes"] ?? null, note: partsOf(numbers, "lost.") },
    failed: { value: failures.length ? failures.reduce((sum, name) => sum + numbers[name], 0) : null, note: partsOf(numbers, "ops.failures.") },
  };
}

/** A dotted name that may break after its dots. */
function dotted(name) {
  const parts = name.split(/(?<=[._])/);
  return parts.flatMap((part, at) => (at === 0 ? [part] : [el("wbr"), part]));
}

/** The rows of a CSV file: cells under their names. */
const rowsOf = ({ header, rows }) => rows.map((cells) => Object.fromEntries(header.map((name, at) => [name, cells[at]])));

/** A cell of DATA.numbers or DATA.asked: its value with the ends of its interval, and the text that stands in its place. */
function cellOf(number, setting) {
  const cell = number?.cells[setting];
  if (!cell) return { value: null };
  const [value, ends] = Array.isArray(cell) ? [cell[0], cell.length > 1 && cell.slice(1)] : [cell.is_beyond ? Infinity : cell.value, cell.ends];
  return { value, ...(ends && { low: ends[0], high: ends[1] ?? Infinity, isApproximate: cell.is_approximate }), text: cell.text ?? undefined, remarks: cell.remarks, isGuaranteed: cell.is_guaranteed };
}

/** The text of a cell, or its value. */
const shownCell = ({ value, text }, form) => (text === undefined ? shown(value, form) : isNumber(value) ? el("data", { value: String(value) }, text) : text);

/** A metric of a run in a window: its cell if there is one, or else the number of the summary. */
const cellOfRun = (stored, column, window) => (DATA.numbers[`${column} in ${window}`] ? cellOf(DATA.numbers[`${column} in ${window}`], 0) : { value: stored });
const shownOfRun = (stored, column, window) => shownCell(cellOfRun(stored, column, window), formOf(column));
