// Settings beside the editor. Each is a field of the scenario: what is chosen here is written there. `el` and `refill` are
// those of all pages.
import { applyEdits, findNodeAtLocation, getNodeValue, modify, parseTree } from "jsonc-parser";

const FORMAT = { formattingOptions: { insertSpaces: true, tabSize: 2 } };
const REPLICATION = ["cluster", "replication"];
/** The longest lists of nodes and options that the controls build. A text may have any number. */
const [NODES_MAX, OPTIONS_MAX] = [10_000, 100];

/** A scenario's text, to be asked and changed by paths. */
class Text {
  constructor(text) {
    this.text = text;
    this.tree = parseTree(text, [], { allowTrailingComma: true });
  }

  get(path) {
    const node = this.tree && findNodeAtLocation(this.tree, path);
    return node && getNodeValue(node);
  }

  with(path, value) {
    return new Text(applyEdits(this.text, modify(this.text, path, value, FORMAT)));
  }

  /** Whether a sweep gives this field values of its own. */
  isVaried(path) {
    const axes = this.get(["sweep", "axes"]) ?? [];
    const pathsOf = (axis) => [axis?.path, ...(axis?.points ?? []).flatMap((point) => Object.keys(point.set ?? {}))];
    const varied = (Array.isArray(axes) ? axes.flatMap(pathsOf) : Object.keys(axes))
      .map((other) => (/^[nrw]$/i.test(other) ? [...REPLICATION, other.toLowerCase()].join(".") : other));
    const isWithin = (inner, outer) => `${inner}.`.startsWith(`${outer}.`);
    return varied.some((other) => other && (isWithin(path.join("."), other) || isWithin(other, path.join("."))));
  }
}

/** Names of the nodes that hold data, if the scenario says them in a simple way. */
function nodes(text) {
  const said = text.get(["cluster", "nodes"]);
  if (typeof said === "number") return said > NODES_MAX ? [] : Array.from({ length: said }, (_, at) => `n${at + 1}`);
  if (!Array.isArray(said)) return [];
  const names = said.filter((node) => node.capacity !== 0).map((node) => (typeof node === "string" ? node : node.count === undefined ? node.name : undefined));
  return names.every(Boolean) ? names : [];
}

/** A choice among a few numbers or words. A store has other defaults than `fallback`. */
const choice = (name, path, fallback, options, title) => ({
  name, path, title, read: (text) => text.get(path) ?? (text.get(["store"]) ? undefined : fallback), options, write: (text, value) => text.with(path, value),
});

/** A delay by chance, as its mean. */
const delay = (name, path, options, title) => ({
  name, path, title, options: () => options, label: (value) => `${value} ms`,
  read: (text) => options.find((value) => (text.get([...path, "exponential", "mean"]) ?? text.get(path)) === `${value}ms`) ?? (text.get(path) && "as written"),
  write: (text, value) => text.with(path, { exponential: { mean: `${value}ms` } }),
});

/** Whether a string within `value` contains `word`. */
function mentions(value, word) {
  if (typeof value === "string") return value.split(/[^\w-]+/).includes(word);
  return Object.values(value ?? {}).some((part) => mentions(part, word));
}

/** A fault for a sixth of the run, from its third sixth on; all the time in a script that ends by itself. */
function fault(name, title, what) {
  const place = (text) => (text.get(["script"]) ?? []).findIndex((step) => step.name === name);
  // The scenario may have such faults of its own: in a step, drawn at random, or in the points of a sweep.
  const isWritten = (text) => ["chaos", "failures"].some((field) => text.get([field])) || new RegExp(`"${name}"\\s*:`).test(text.text);
  // Removing the step would break a field that refers to it or to its window, such as `show`.
  const isReferredTo = (text) => {
    const fields = Object.entries(text.with(["script", place(text)], undefined).get([]));
    return fields.some(([field, value]) => field !== "about" && field !== "name" && mentions(value, name));
  };
  return {
    name, title, needsDuration: true, path: ["script"], options: () => [false, true], label: (value) => (value ? "on" : "off"),
    read: (text) => place(text) >= 0 || (isWritten(text) && "as written"),
    isOpen: (text) => nodes(text).length > 1 && (place(text) >= 0 ? !isReferredTo(text) : !isWritten(text)),
    write(text, value, durationMs = 0) {
      if (!value) return text.with(text.get(["script"]).length > 1 ? ["script", place(text)] : ["script"], undefined);
      const sixth = Math.round(durationMs / 6);
      const when = sixth > 0 ? { at: `${2 * sixth}ms`, for: `${sixth}ms` } : { at: "0ms" };
      const step = { name, ...when, ...what(text) };
      return text.with(["script", (text.get(["script"]) ?? []).length], step);
    },
  };
}

/**
 * A scenario whose sweep varies what the settings choose, as one setting of it: without the sweep, the expectations and `show`,
 * which are about several settings, and the crash, which the setting `crash` brings back.
 */
export function single(source) {
  const text = new Text(source);
  if (!text.isVaried(REPLICATION)) return source;
  const at = (text.get(["script"]) ?? []).findIndex((step) => step.name === "crash");
  const gone = [["sweep"], ["expect"], ["show"], ["series"], ...(at < 0 ? [] : [["script", at]])];
  const about = `${text.get(["about"]) ?? ""} This is one setting of the example's sweep; the controls choose another.`.trim();
  return gone.reduce((rest, path) => rest.with(path, undefined), text).with(["about"], about).text;
}

/** A scenario with these seeds, so that its file gives the same runs. `own` are those that it has now. */
export function withSeeds(source, [first, last], own) {
  // JavaScript's numbers do not hold all seeds, so a word stands in for the digits.
  const STAND_IN = "the first seed";
  const count = BigInt(last) - BigInt(first) + 1n;
  let text = new Text(source).with(["seed"], STAND_IN);
  if (count > 1n || own[0] !== own[1] || text.get(["sweep", "seeds"]) !== undefined) text = text.with(["sweep", "seeds"], Number(count));
  const { offset, length } = findNodeAtLocation(text.tree, ["seed"]);
  return text.text.slice(0, offset) + first + text.text.slice(offset + length);
}

const upTo = (most) => Array.from({ length: Math.min(Math.max(most, 1), OPTIONS_MAX) }, (_, at) => at + 1);
const copies = (text) => text.get([...REPLICATION, "n"]) ?? 3;

const CONTROLS = [
  { ...choice("N", [...REPLICATION, "n"], 3, (text) => upTo(Math.min(5, nodes(text).length || 5)), "replicas of each key"),
    // Nobody waits for more answers than there are copies.
    write: (text, n) => ["r", "w"].map((name) => [...REPLICATION, name]).reduce(
      (rest, path) => ((rest.get(path) ?? 2) > n ? rest.with(path, n) : rest), text.with([...REPLICATION, "n"], n)) },
  choice("R", [...REPLICATION, "r"], 2, (text) => upTo(copies(text)), "responses that a read waits for"),
  choice("W", [...REPLICATION, "w"], 2, (text) => upTo(copies(text)), "acknowledgements that a write waits for"),
  choice("quorum", [...REPLICATION, "quorum"], "sloppy", () => ["sloppy", "strict"], "sloppy: stand-ins (fallback nodes) replace unreachable replicas"),
  { ...choice("nodes", ["cluster", "nodes"], 5, (text) => [3, 5, 8, 12, 20, 50].filter((count) => count >= copies(text))),
    isOpen: (text) => typeof text.get(["cluster", "nodes"]) === "number" },
  delay("delay", ["network", "within_region"], [0.1, 0.5, 1, 5, 20], "mean one-way delay within a region, exponentially distributed"),
  { ...delay("between regions", ["network", "between_regions"], [5, 20, 50, 100], "mean one-way delay between regions, exponentially distributed"),
    isOpen: (text) => (text.get(["cluster", "regions"]) ?? []).length > 1 },
  fault("cut", "a network partition between the two halves of the cluster", (text) => {
    const names = nodes(text);
    const half = Math.ceil(names.length / 2);
    return { cut: [names.slice(0, half), names.slice(half)] };
  }),
  fault("crash", "one node is down", (text) => ({ crash: nodes(text)[0] })),
];

/** What a control shows for a text. It is disabled if a field that it reads or writes has the wrong shape. */
function stateOf(control, text) {
  try {
    const now = control.read(text);
    const isVaried = text.isVaried(control.path) && control.path[0] !== "script";
    const options = [...control.options(text)];
    const isOpen = !isVaried && (!control.isOpen || control.isOpen(text));
    if (isOpen) control.write(text, options.find((value) => value !== now) ?? now);
    return { now, isVaried, options, isOpen };
  } catch {
    return { now: undefined, isVaried: false, options: [], isOpen: false };
  }
}

/** The text as an object, or nothing if it is none. */
function objectText(source) {
  try {
    const text = new Text(source);
    return text.tree?.type === "object" ? text : undefined;
  } catch {
    // Its nesting has overflowed the parser's stack.
    return undefined;
  }
}

/** Shows the settings of a text. `change` gets a function that makes the text of a choice, given one that has the program parse a duration. */
export function showControls(place, source, change) {
  const text = objectText(source);
  // The controls still belong to an earlier text, which a choice would bring back.
  place.inert = !text;
  if (!text) return;
  // They could not tell what the base says.
  place.hidden = findNodeAtLocation(text.tree, ["extends"]) !== undefined;
  // All of them are made anew, and who chooses by keyboard goes on.
  const focused = [...place.querySelectorAll("select")].indexOf(document.activeElement);
  refill(place, CONTROLS.map((control) => {
    const { now, isVaried, options, isOpen } = stateOf(control, text);
    const known = options.includes(now);
    const label = control.label ?? String;
    const select = el("select", {
      disabled: !isOpen,
      onchange: () => change(async (milliseconds) => {
        const value = options[select.selectedIndex - (known ? 0 : 1)];
        return control.write(text, value, control.needsDuration ? await milliseconds(text.get(["duration"])) : undefined).text;
      }),
    }, !known && el("option", { selected: true, disabled: true }, isVaried ? "varied" : now === undefined ? "–" : "as written"),
    options.map((value) => el("option", { selected: value === now }, label(value))));
    const title = isVaried ? "varied by the scenario's sweep" : control.title;
    return el("label", { class: "control", title }, el("span", {}, control.name), select);
  }));
  if (focused >= 0) place.querySelectorAll("select")[focused].focus();
}
