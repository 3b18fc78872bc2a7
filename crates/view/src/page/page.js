// The page: sections from top to bottom.

const { summary, manifest } = DATA;
const isSweep = DATA.kind === "sweep";
const WORDS = { held: ["✓", "passed", "all expectations passed"], broken: ["✗", "violated", "an expectation was violated"], inconclusive: ["?", "inconclusive", "an expectation was inconclusive"] };

function mark(held) {
  const [sign, word] = held === true ? ["✓", "passed"] : held === false ? ["✗", "violated"] : ["?", "inconclusive"];
  return el("span", { class: `mark-${word}`, role: "img", "aria-label": word, title: word }, sign);
}

/** 1, 2, 3, 7 as `1 to 3, 7`. */
function ranges(numbers) {
  const parts = [];
  for (const number of numbers) {
    const last = parts[parts.length - 1];
    if (last && number === last[1] + 1) last[1] = number;
    else parts.push([number, number]);
  }
  return parts.map(([from, to]) => (from === to ? String(from) : `${from} to ${to}`)).join(", ");
}

/** Whether a verdict has passed only because no run could have violated its property. */
const isNotTested = (one) => one.decision === "not_tested";

/** The verdict whose mark an expectation gets. */
const marked = (one) => (isNotTested(one) ? null : one.held ?? null);

function header(sweep) {
  const isUntested = summary.status === "held" && !summary.expect.length && !DATA.has_step_expectations;
  const lacksTest = summary.status === "held" && summary.expect.some(isNotTested);
  const [sign, word, meaning] = lacksTest ? ["?", "not tested", "an expected property was not tested, because no run could have violated it"] : WORDS[summary.status] || ["?", String(summary.status), ""];
  const facts = [];
  const fact = (name, value) => value !== undefined && value !== null && value !== "" && facts.push(el("div", {}, el("dt", {}, name), el("dd", {}, value)));
  if (DATA.cases && sweep.axes.length === 1) {
    fact("seeds", ranges(summary.seeds));
    if (manifest.partial) fact("runs", `${plain(DATA.runs)} of ${plain(manifest.partial.of)} (partial)`);
  } else if (isSweep) {
    fact("settings (configurations)", plain(sweep.settings.length));
    if (sweep.axes.length) fact("axes", sweep.axes.map(({ name, values }) => `${axisName(name)}: ${values.length > MOST_BUTTONS ? `${values[0]} to ${values[values.length - 1]} (${plain(values.length)} values)` : values.join(", ")}`).join("; "));
    fact("seeds", ranges(summary.seeds));
    fact("runs", manifest.partial ? `${plain(DATA.runs)} of ${plain(manifest.partial.of)} (partial)` : plain(DATA.runs));
  } else {
    fact("seed", plain(summary.seed));
    for (const [axis, value] of Object.entries(summary.setting || {})) fact(axis, String(value));
    fact("simulated time", `${plain(summary.virtual_ms / 1000)} s`);
    fact("events", isNumber(summary.metrics["run.events"]) ? plain(summary.metrics["run.events"]) : null);
    fact("digest", el("code", {}, summary.digest));
  }
  if (!DATA.cases) fact("overrides", Object.entries(manifest.set || {}).map(([path, value]) => `${path}=${value.length > 60 ? "…" : value}`).join("; "));
  fact("program", DATA.build);
  // A claim is about the scenario as it was written, and a violation may have refuted it.
  const claimLeads = summary.has_show && DATA.about && summary.status === "held" && !Object.keys(manifest.set || {}).length;
  fill(document.getElementById("head"), {}, [
    el("p", { class: "kind" }, DATA.cases && sweep.axes.some((axis) => axis.cases && axis.name === "drill") ? "Drills" : isSweep ? "Sweep" : "Run", !isUntested && el("span", { class: `status ${word}`, title: meaning }, `${sign} ${word}${sweep && sweep.answer && word === "violated" && manifest.sampling?.rule !== "choice" ? " in individual runs" : ""}`)),
    el("h1", {}, DATA.name),
    claimLeads && el("p", { class: "statement" }, DATA.about),
    DATA.headline && el("p", { id: claimLeads ? "also" : "headline" }, withCode(DATA.headline)),
    !claimLeads && DATA.about && el("p", { class: "lead" }, DATA.about),
    el("div", { id: "ran" }, DATA.ran.map((text) => el("p", {}, withCode(text)))),
    DATA.named && seen(DATA.named, "named", "Requested metrics"),
    DATA.seen && seen(DATA.seen, "seen", "Client-visible results"),
    DATA.others && seen(DATA.others, "others", "Other metrics"),
    DATA.replicas && el("p", { id: "replicas" }, `${DATA.replicas}.`),
    DATA.topics?.length > 0 && el("dl", { id: "topics" }, DATA.topics.flatMap(([name, text]) => [el("dt", {}, name), el("dd", {}, text)])),
    DATA.notices.warnings.map((text) => el("p", { class: "warning" }, withCode(`Warning: ${text}.`))),
    DATA.assumed_delays && el("p", { class: "warning", id: "assumed-delays" }, `${DATA.assumed_delays}.`),
    DATA.one_worker && el("p", { class: "warning", id: "one-worker" }, DATA.one_worker),
    DATA.notices.weakening.length > 0 && el("ul", { class: "notices" }, DATA.notices.weakening.map((text) => el("li", {}, withCode(text)))),
    DATA.tail.length > 0 && el("div", { id: "tail" }, DATA.tail.map(tailTable)),
    el("dl", { class: "facts" }, facts),
    DATA.omissions && el("p", { class: "hint", id: "omissions" }, DATA.omissions),
  ]);
}

/** One table of the latency breakdown, with the sentences around it. */
function tailTable({ above, sheet: { labels, rows, columns }, below }) {
  const head = el("tr", {},
    labels.map((text) => el(text ? "th" : "td", { scope: text && "col" }, text)),
    columns.map(({ name }) => el("th", { scope: "col", class: "number" }, name.replace("- ", "-"))));
  const row = (names, index) => el("tr", {},
    names.map((text) => el("th", { scope: "row" }, text)),
    columns.map(({ cells }) => el("td", { class: "number" }, cells[index])));
  return el("div", {},
    above.map((text) => el("p", {}, text)),
    columns.length > 0 && scroller(above.at(-1) ?? labels[0], el("table", {}, el("thead", {}, head), el("tbody", {}, rows.map(row)))),
    below.map((text) => el("p", { class: "hint" }, text)));
}

/** The grids of R and W for one combination of the other axes. */
function gridTable(grids) {
  const row = ([label, ...cells], at) => el("tr", { class: at ? null : "grid-head" }, el("th", { scope: at ? "row" : "col" }, label),
    cells.map((text) => el(at ? "td" : "th", { class: "number", scope: at ? null : "col" }, text)));
  return scroller(grids[0][0][0], el("table", {}, grids.map((rows) => el("tbody", {}, rows.map(row)))));
}

/** A table or the grids, as the terminal has them. */
function seen({ labels, rows, columns, grids, common, findings, unseen, legend }, id, title) {
  const head = el("tr", {}, labels.map((text) => el(text ? "th" : "td", { scope: text && "col" }, text)), columns.map(({ name }) => el("th", { scope: "col", class: "number" }, name)));
  const row = (names, at) => columns.some(({ cells }) => cells[at]) && el("tr", {}, names.map((text) => el("th", { scope: "row" }, text)), columns.map(({ cells, harmed }) => el("td", { class: harmed.includes(at) ? "number harm" : "number" }, cells[at])));
  return el("div", { id, class: "sheet" },
    grids?.map(gridTable),
    columns.length > 0 && scroller(title, el("table", {}, el("thead", {}, head), el("tbody", {}, rows.map(row)))),
    common && el("p", { id: id === "seen" ? "common" : null }, common),
    (columns.length > 0 || common || grids) && legend && el("p", { class: "hint" }, legend),
    (findings || unseen) && el("p", { id: "findings" }, findings && el("span", { class: "harm" }, withCode(findings)), findings && unseen && " ", unseen));
}

function tileOf(label, value, form, note, metric) {
  return isNumber(value) && el("div", { class: "tile", "data-metric": metric }, el("dt", {}, label), el("dd", {}, shown(value, form), note && el("span", { class: "note" }, note)));
}

/** Of a sweep, what went wrong in the setting to take, or else in the worst one: a sum over settings is nobody's number. */
function wrongTiles(sweep) {
  const choice = sweep.answer && sweep.answer.best.length === 1 && sweep.get(sweep.answer.best[0]);
  const tile = (kind, metric) => {
    const all = (choice ? [choice] : sweep.settings).map((setting) => ({ ...sweep.harm(setting, kind), setting })).filter((one) => one.kind);
    if (!all.length) return null;
    const bad = all.filter((one) => one.total > 0).sort((a, b) => b.fraction - a.fraction);
    const one = bad[0] || all.reduce((least, other) => (other.runs < least.runs ? other : least));
    const whose = sweep.settings.length < 2 ? "" : choice || bad.length ? `with ${sweep.name(one.setting)}` : "with every setting";
    const runs = one.runs < 2 ? "" : bad.length ? `in ${plain(one.runs_with)} of ${plain(one.runs)} runs` : `in ${plain(one.runs)} runs`;
    const more = bad.length > 1 ? `; ${plain(bad.length - 1)} other ${bad.length > 2 ? "settings" : "setting"} also affected` : "";
    const share = bad.length ? percent(Number(one.fraction.toPrecision(3))) : "";
    return tileOf(HARMS[kind].toLowerCase(), one.total, "plain", [`${share} ${whose}`.trim(), runs].filter(Boolean).join(", ") + more, metric);
  };
  return el("dl", { class: "tiles wide" }, tile("lost_writes", "lost.writes"), tile("failed_operations", "failed"), tile("stale_reads", "stale.reads"));
}

/** The first of these figures that the page has, which moves to the top. */
const leading = (...names) => names.map((name) => document.getElementById(`figure-${name}`)).find(Boolean);

/** An expectation with its baseline and its target. */
const worded = (one) => (one.words ? `${one.words.measure}: expected ${one.words.target}` : one.text);

/** The expectations that did not pass. */
function violations(sweep) {
  const all = summary.expect.filter((one) => marked(one) !== true);
  return all.length > 0 && el("ul", { class: "violations" }, all.slice(0, 5).map((one) => el("li", {}, mark(marked(one)), " ", el("strong", {}, worded(one)), sweep && ` with ${sweep.name(sweep.get(one.setting))}`, one.because ? `: ${one.because}` : "")),
    all.length > 5 && el("li", {}, el("a", { href: "#verdicts" }, `and ${all.length - 5} more`)));
}

function answerDetails(sweep, chip) {
  const { bounds, order, settings, notes } = sweep.answer;
  const group = (fit, title) => {
    const own = settings.filter((one) => one.fit === fit);
    return own.length > 0 && el("details", { id: `fit-${fit}` }, el("summary", {}, `${title}: ${plain(own.length)} of ${plain(settings.length)} settings`),
      el("ul", { class: "statements" }, own.map((one) => el("li", {}, chip(one.setting), one.text ? `: ${one.text}` : ""))));
  };
  return [el("p", { class: "hint" }, `Bounds: ${bounds.map(({ text }) => text).join("; ")}. ${order ? `Order: ${order}. ` : ""}Note: ${notes.join("; ")}.`),
    group("meets", "Within bounds"), group("undecided", "Undecided"), group("fails", "Outside bounds")];
}

function frontierDetails(sweep, chip) {
  const { best, dominated, conclusive, statements = [], notes = [] } = sweep.frontier;
  const how = notes.length > 0 && el("p", { class: "hint" }, `Comparison: ${notes.join("; ")}.`);
  if (conclusive === false) return [statements.map((text) => el("p", {}, `${text}.`)), how];
  return [
    el("details", { class: "frontier-list", open: !sweep.answer && best.length <= 2 * MOST_BUTTONS }, el("summary", {}, `Pareto-optimal: ${plain(best.length)} of ${plain(sweep.settings.length)} settings`),
      el("ul", { class: "chips" }, best.map((number) => el("li", {}, chip(number)))), how),
    dominated.length > 0 && el("details", { id: "beaten" }, el("summary", {}, `Dominated: ${plain(dominated.length)} of ${plain(sweep.settings.length)} settings`), el("ul", { class: "statements" }, dominated.map(({ text }) => el("li", {}, text))))];
}

/** What to take away: of a sweep its answer, of a run what went wrong and when. */
function takeAway(sweep, chooser) {
  if (isSweep) {
    const chip = (number) => el("button", { type: "button", class: "link", onclick: () => { chooser.choose(number); document.getElementById("chooser").scrollIntoView(); } }, sweep.name(sweep.get(number) || { values: {} }));
    // The scorecard shows a recommendation. Without one, the figures are in the order in which to read them.
    const first = sweep.answer ? leading("throughput-latency", "scorecard") : document.querySelector("#figure-overview, #figure-throughput-latency, #figure-scorecard");
    const figure = !DATA.figures_lead && first;
    // The header has said it already.
    if (figure && DATA.about) figure.querySelector(".about").textContent = figure.querySelector(".about").textContent.replace(DATA.about, "");
    const isSaid = sweep.answer && figure && figure.querySelector("h3").textContent === sweep.answer.statement;
    if (!figure && !sweep.answer && !sweep.frontier && !(summary.harms || []).length) return null;
    return section("summary", sweep.answer ? "Recommendation" : "Summary", sweep.answer && !isSaid && el("p", { class: "statement" }, sweep.answer.statement),
      figure,
      wrongTiles(sweep), sweep.answer && answerDetails(sweep, chip), sweep.frontier && frontierDetails(sweep, chip));
  }
  const { metrics } = summary;
  const { lost, failed } = wentWrong(metrics);
  const tiles = [
    tileOf("lost acknowledged writes", lost.value, "plain", lost.note, "lost.writes"),
    tileOf("failed operations", failed.value, "plain", failed.note || `of ${plain(metrics["ops.count"])}${summary.faults.some((one) => one.failures > 0) ? " after the warm-up" : ""}`, "failed"),
    tileOf("stale reads", metrics["stale.reads"], "plain", metrics["stale.reads"] > 0 && `${percent(metrics["stale.fraction"])} of reads`, "stale.reads"),
  ];
  const parts = [violations(), tiles.some(Boolean) && el("dl", { class: "tiles wide" }, tiles), leading("timeline")].filter(Boolean);
  return parts.length > 0 && section("summary", "Summary", parts);
}

function keyNumbers() {
  const metrics = summary.metrics;
  const tiles = [];
  const tile = (label, metric, note) => {
    const own = cellOfRun(metrics[metric], metric, "all");
    tiles.push(own.text ? el("div", { class: "tile", "data-metric": metric }, el("dt", {}, label), el("dd", {}, own.text)) : tileOf(label, own.value, formOf(metric), note, metric));
  };
  for (const operation of OPERATIONS.filter((name) => metrics[`${name}.count`] > 0 && !(name === "put" && metrics["put.count"] === metrics["update.count"]))) {
    tile(`${operation} success rate`, `${operation}.success`, `of ${plain(metrics[`${operation}.count`])}`);
    for (const { label, column } of DATA.percentiles[operation]) tile(label, column);
  }
  tile("hints delivered", "hints.total.delivered");
  tile("read repairs", "read_repair.total.writes");
  tile("siblings per non-empty read", "siblings.when_found");
  tile("recovered after", "recovered.after_ms", "nodes are considered up and have received their hints");
  tile("acknowledged writes in sync after", "sync.time_ms");
  if (metrics["sync.keys_behind"] > 0) tile("keys out of sync at the end", "sync.keys_behind", "an owner lacks an acknowledged write");
  const asked = DATA.asked.map((column) => el("tr", {}, el("th", { scope: "row" }, askedLabel(column)), askedCell(column, 0)));
  return (asked.length > 0 || tiles.some(Boolean)) && section("key-numbers", "Key metrics", asked.length > 0 && simpleTable("Requested metrics", ["metric", "value"], asked), el("dl", { class: "tiles" }, tiles), phases());
}

/** The key numbers before, during and after the faults. */
function phases() {
  const names = ["before", "during", "after"].filter((name) => summary.windows[name]?.["ops.count"] > 0);
  const metrics = [...OPERATIONS.flatMap((name) => [[`${name}.success`, `${name} success rate`], ...DATA.percentiles[name].map(({ column, label }) => [column, label])]), ["stale.fraction", "stale reads"]];
  const rows = metrics.filter(([metric]) => names.some((name) => isNumber(summary.windows[name][metric]))).map(([metric, label]) =>
    el("tr", { "data-phases": metric }, el("th", { scope: "row" }, label), names.map((name) => el("td", { class: "number" }, shownOfRun(summary.windows[name][metric], metric, name)))));
  return names.length > 1 && [simpleTable("Before, during and after the faults", ["faults", ...names], rows),
    el("p", { class: "hint" }, "Operations are counted in the phase in which they started. Percentiles cover only successful operations unless marked.")];
}

function simpleTable(label, head, rows) {
  return scroller(label, el("table", {}, el("thead", {}, el("tr", {}, head.map((text) => el("th", { scope: "col" }, text)))), el("tbody", {}, rows)));
}

function expectations(sweep) {
  const groups = new Map();
  for (const one of summary.expect) (groups.get(worded(one)) || groups.set(worded(one), []).get(worded(one))).push(one);
  if (!groups.size) return el("p", {}, DATA.has_step_expectations ? "Only script steps have expectations." : "The scenario has no expectations, so nothing was tested.");
  const setting = (one) => {
    const its = sweep && isNumber(one.setting) && sweep.get(one.setting);
    return its ? sweep.name(its) : "";
  };
  const found = (one) => (isNumber(one.value) ? [one.seeds_range ? one.seeds_range.filter(({ words }, at, all) => !at || words !== all[0].words).map(({ value, words }, at) => [at ? " to " : "", el("data", { value }, words)]) : one.words?.measured ? el("data", { value: one.value }, one.words.measured) : shown(one.value, one.unit in FORMS ? one.unit : "plain"), sweep && summary.seeds.length > 1 && el("div", { class: "interval" }, whose(one))] : "");
  const whose = (one) => (one.seeds_range ? " min–max across seeds" : isNumber(one.seed) ? ` in seed ${one.seed}` : one.subject?.is_of_mean ? " mean of runs" : " median of runs");
  const why = (one) => [one.because && el("div", {}, one.because), one.claim && el("div", { class: "claim" }, typeof one.claim === "string" ? one.claim : JSON.stringify(one.claim))];
  const hasWhy = summary.expect.some((one) => one.because || one.claim);
  const rows = [];
  for (const [text, all] of groups) {
    if (all.length === 1) {
      const [one] = all;
      rows.push(el("tr", {}, el("td", {}, mark(marked(one))), el("th", { scope: "row" }, text), el("td", {}, found(one)), sweep && el("td", {}, setting(one)), hasWhy && el("td", {}, why(one))));
      continue;
    }
    const count = (held) => all.filter((one) => marked(one) === held).length;
    const worst = count(false) ? false : count(null) ? null : true;
    const said = [[count(true), "passed"], [count(false), "violated"], [count(null), "inconclusive"]].filter(([number]) => number).map(([number, word]) => `${word} in ${plain(number)}`).join(", ");
    const isOpen = worst !== true && all.length <= 2 * MOST_BUTTONS;
    const inner = all.map((one) => el("tr", { class: "of-setting", hidden: !isOpen }, el("td", {}, mark(marked(one))), el("td", {}), el("td", {}, found(one)), sweep && el("td", {}, setting(one)), hasWhy && el("td", {}, one.because || "")));
    const toggle = el("button", { type: "button", class: "link", "aria-expanded": String(isOpen), onclick: () => {
      for (const row of inner) row.hidden = !row.hidden;
      toggle.setAttribute("aria-expanded", String(!inner[0].hidden));
    } }, `${said} of ${plain(all.length)}`);
    rows.push(el("tr", {}, el("td", {}, mark(worst)), el("th", { scope: "row" }, text), sweep && el("td", {}), el("td", {}, toggle), hasWhy && el("td", {}, why({ claim: all[0].claim }))), ...inner);
  }
  return simpleTable("Expectations", ["", "expectation (assertion)", "value", ...(sweep ? ["setting"] : []), ...(hasWhy ? ["reason"] : [])], rows);
}

function verdicts(sweep) {
  const { properties = [], faults = [], steps = [], skipped = [] } = summary;
  const block = (title, head, rows) => rows.length > 0 && [el("h3", {}, title), simpleTable(title, head, rows)];
  const seconds = (ms) => (isNumber(ms) ? `${plain(ms / 1000)} s` : NOTHING);
  const text = (value) => (value === undefined || value === null ? "" : typeof value === "object" ? JSON.stringify(value) : String(value));
  const columns = ["step", "outcome", "values", "latency_ms", "coordinator", "stale", "broken"].filter((name) => steps.some((step) => step[name] !== undefined));
  const told = DATA.cases ? [] : DATA.notices.informing;
  const isAwaited = faults.some((one) => one.recovered_ms !== undefined);
  return section("verdicts", "Verdicts", expectations(sweep),
    DATA.repeats?.length > 0 && [el("p", {}, "These commands replay the first runs with violations. DIR is the results directory."), el("pre", {}, DATA.repeats.join("\n"))],
    block("Properties", ["", "property", "violations", "asserted", "remark"], properties.map((one) =>
      el("tr", {}, el("td", {}, mark(one.violations === null ? null : one.violations === 0)), el("th", { scope: "row" }, one.name), el("td", { class: "number" }, shown(one.violations, "plain")), el("td", {}, one.asserted ? "yes" : "no"), el("td", {}, one.because || "")))),
    block("Faults", ["step", "kind", "from", "to", "effects", "failed operations", ...(isAwaited ? ["recovered after"] : []), "acknowledged writes in sync after", "on disk after"], faults.map((one) =>
      el("tr", {}, el("th", { scope: "row" }, one.step), el("td", {}, one.kind), el("td", { class: "number" }, seconds(one.from_ms)), el("td", { class: "number" }, isNumber(one.to_ms) ? seconds(one.to_ms) : "the end"),
        el("td", { class: "number" }, shown(one.hits, "plain"), one.hits === 0 ? " (no effect)" : ""), el("td", { class: "number" }, shown(one.failures, "plain")),
        isAwaited && el("td", { class: "number" }, one.recovered_ms === null ? "not recovered when the run ended" : shown(one.recovered_ms, "ms")),
        [one.sync_ms, one.recovery_ms].map((ms) => el("td", { class: "number" }, ms === null ? "not before the run ended" : shown(ms, "ms")))))),
    (sweep ? summary.settings : [summary]).map(({ name, script = [] }) => block(name ? `Script with ${name}` : "Script", ["", "at", "step", "result"], script.map((line) =>
      el("tr", {}, el("td", {}, line.held === undefined ? "" : mark(line.held)), el("td", { class: "number" }, shown(line.at_ms, "ms")), el("td", {}, line.action), el("td", {}, line.result || ""))))),
    (!summary.script || steps.some((step) => step.held === false)) && block("Scripted operations", ["", ...columns.map((name) => (name === "broken" ? "violated" : name))], steps.map((step) =>
      el("tr", {}, el("td", {}, step.held === undefined ? "" : mark(step.held)), columns.map((name) => el("td", {}, text(step[name])))))),
    told.length > 0 && [el("h3", {}, "Notices"), el("ul", { class: "notices" }, told.map((notice) => el("li", {}, notice)))],
    skipped.length > 0 && el("details", { class: "skipped" }, el("summary", {}, `${skipped.length} ${skipped.length === 1 ? "combination" : "combinations"} skipped`),
      el("ul", {}, skipped.map(({ values, because }) => el("li", {}, `${Object.entries(values).map(([name, value]) => `${name}=${value}`).join(" ")}: ${because}`)))));
}

/** The figures that the page has, made to answer to pointer and keyboard. */
function figures(chooser) {
  const element = document.getElementById("figures");
  const charts = [...element.querySelectorAll("figure")].map((figure) => (figure.classList.contains("scorecard") ? new Scorecard(figure) : new Chart(figure)));
  if (chooser) chooser.show(charts);
  element.firstElementChild.after(el("p", { class: "hint" }, "Hover over a point for its values. In a chart with buttons, drag to zoom, double-click to reset. Click a series name to hide it. Keyboard: arrows, +, − and 0."));
  return element;
}

/** A table that is sorted by a click on a heading. Columns: label, number or text of a row, cell of a row. */
function sortable(label, columns, items, options) {
  let by = -1;
  let isDown = false;
  const body = el("tbody", {});
  const head = el("tr", {});
  const element = scroller(label, el("table", { class: "numbers" }, el("thead", {}, head), body));
  const draw = () => {
    const sorted = [...items];
    if (by >= 0) {
      const value = columns[by].value;
      sorted.sort((a, b) => {
        const [x, y] = [value(a), value(b)];
        // What has no value comes last either way.
        if (x === null || y === null) return (x === null) - (y === null);
        const order = x < y ? -1 : x > y ? 1 : 0;
        return isDown ? -order : order;
      });
    }
    head.replaceChildren(...columns.map((column, at) => el("th", { scope: "col", "aria-sort": at === by ? (isDown ? "descending" : "ascending") : null },
      el("button", { type: "button", class: "sort", onclick: () => { isDown = at === by && !isDown; by = at; draw(); head.children[at].firstChild.focus(); } }, column.label, el("span", { "aria-hidden": "true" }, at === by ? (isDown ? " ▼" : " ▲") : "")))));
    body.replaceChildren(...sorted.map((item) => fill(el("tr", {}), options.row ? options.row(item) : {}, columns.map((column) => column.cell(item)))));
    if (element.scrollLeft > 0) pinLabels(element);
  };
  draw();
  return { element, draw, columns };
}

/** The numbers that `show` or `--show` names, as the terminal has them. */
const askedLabel = (number) => [dotted(number.name), number.statistic];

function askedCell(number, setting) {
  const cell = cellOf(number, setting);
  return el("td", { class: "number", "data-asked": number.name }, shownCell(cell, formOf(number.column)), (cell.remarks ?? []).map((remark) => el("span", { class: "note" }, remark)));
}

function settingsTable(sweep, chooser) {
  const metricColumn = (metric) => ({
    get label() {
      return sweep.label(metric);
    },
    value: (setting) => sweep.metric(setting, metric).value,
    cell: (setting) => {
      const cell = sweep.metric(setting, metric);
      return el("td", { class: "number", "data-metric": metric }, shownCell(cell, formOf(metric)), interval(cell, formOf(metric)));
    },
  });
  const harmColumn = (kind) => ({
    label: HARMS[kind].toLowerCase(),
    value: (setting) => sweep.total(setting, kind).value,
    cell: (setting) => {
      const harm = sweep.harm(setting, kind);
      const noun = { lost_writes: "write", stale_reads: "read", failed_operations: "failure" }[kind];
      const note = harm && `${noun}${harm.total === 1 ? "" : "s"}, in ${plain(harm.runs_with)} of ${plain(harm.runs)} runs${sweep.total(setting, kind).note === GUARANTEED ? " (never)" : harm.total === 0 ? ` (≤ ${percent(Number(harm.high.toPrecision(3)))})` : ""}`;
      return el("td", { class: "number", "data-harm": kind }, shown(harm && harm.total, "plain"), harm && el("span", { class: "note", title: harm.text }, note));
    },
  });
  const harms = Object.keys(HARMS).filter((kind) => sweep.settings.some((setting) => sweep.harm(setting, kind)));
  const headline = ["stale.fraction", ...OPERATIONS.filter((name) => name !== "put" || !sweep.metrics.includes("update.count")).flatMap((name) => [`${name}.success`, `${name}.latency.p50_ms`, `${name}.latency.p99_ms`, `${name}.latency.p999_ms`])];
  const first = [...new Set([...(sweep.frontier ? sweep.frontier.of : []), ...headline])].filter((metric) => sweep.metrics.includes(metric) && sweep.settings.some((setting) => sweep.metric(setting, metric).value !== null));
  const best = new Set(sweep.frontier && sweep.frontier.conclusive !== false ? sweep.frontier.best : []);
  const columns = [
    { label: "setting", value: (one) => one.setting, cell: (one) => el("td", { class: "number" }, el("button", { type: "button", class: "link", title: "Select this setting above", onclick: () => chooser.choose(one.setting) }, String(one.setting)), best.has(one.setting) ? el("span", { class: "star", title: "Pareto-optimal", role: "img", "aria-label": "Pareto-optimal" }, " ★") : "") },
    ...sweep.axes.map(({ name, values }) => ({ label: axisName(name), value: (one) => { const at = values.map(String).indexOf(String(one.values[name])); return at < 0 ? null : at; }, cell: (one) => el("th", { scope: "row" }, String(one.values[name])) })),
    ...(sweep.answer ? [{ label: "bounds", value: (one) => ["meets", "undecided", "fails"].indexOf(sweep.fits.get(one.setting).fit), cell: (one) => el("td", { title: sweep.fits.get(one.setting).text }, mark({ meets: true, fails: false }[sweep.fits.get(one.setting).fit])) }] : []),
    ...DATA.asked.map((column) => ({ label: askedLabel(column), value: (one) => cellOf(column, one.setting).value, cell: (one) => askedCell(column, one.setting) })),
    ...harms.map(harmColumn),
    ...first.map(metricColumn),
  ];
  const table = sortable("Settings", columns, sweep.settings, { row: (one) => ({ "data-setting": one.setting, class: one === chooser.chosen ? "is-chosen" : null }) });
  const rest = sweep.metrics.filter((metric) => !first.includes(metric));
  const add = el("select", { id: "add-metric", onchange: (event) => { if (event.target.value) { columns.push(metricColumn(event.target.value)); event.target.selectedOptions[0].remove(); event.target.value = ""; table.draw(); } } }, el("option", { value: "" }, "choose…"), rest.map((metric) => el("option", { value: metric }, metric)));
  chooser.onchoose = () => table.draw();
  return section("settings", "Settings", el("p", { class: "hint" }, `${harms.length ? "Lost writes, stale reads and failures are totals; after a zero, the value in brackets is an upper limit on the fraction of runs that could still be affected. " : ""}${sweep.inBrackets("below")}. P50, P99 and P99.9: `, el("span", { class: "latency-kind" }, latencyName(sweep.latency)), ". Click a heading to sort", best.size ? "; ★ is Pareto-optimal" : "", ". ", el("label", {}, "Add a column: ", add)), table.element);
}

/** Metrics down, places across: for windows, clients and nodes of a run. */
function matrix(title, places, id) {
  const names = Object.keys(places);
  if (!names.length) return null;
  const metrics = [...new Set(names.flatMap((name) => Object.keys(places[name])))].filter((metric) => names.some((name) => places[name][metric] !== null));
  const columns = [
    { label: "metric", value: (metric) => metric, cell: (metric) => el("th", { scope: "row" }, dotted(metric)) },
    ...names.map((name) => ({ label: name, value: (metric) => (isNumber(places[name][metric]) ? places[name][metric] : null), cell: (metric) => el("td", { class: "number" }, places[name][metric] === undefined ? "" : shownOfRun(places[name][metric], metric, id === "windows" ? name : "")) })),
  ];
  let wanted = "";
  const table = sortable(title, columns, metrics, { row: (metric) => ({ "data-metric": metric, hidden: !metric.includes(wanted) }) });
  const filter = el("input", { type: "search", id: `${id}-filter`, size: 24, placeholder: "latency, hints, …", oninput: (event) => { wanted = event.target.value.trim(); table.draw(); } });
  return el("details", { open: id === "windows" }, el("summary", {}, title), el("p", { class: "hint" }, el("label", {}, "Filter: ", filter)), table.element);
}

function runNumbers() {
  return section("numbers", "All metrics",
    matrix("By window", { all: summary.metrics, ...summary.windows }, "windows"),
    matrix("By client", summary.clients, "clients"),
    matrix("By client, during the faults", summary.overview?.clients_during || {}, "clients-during"),
    matrix("By node", summary.nodes, "nodes"));
}

function copyable(id, title, text) {
  const code = el("pre", { tabindex: 0, "aria-label": title }, text);
  const button = el("button", {
    type: "button", class: "small", onclick: async () => {
      try {
        await navigator.clipboard.writeText(text);
        announce("Copied");
        button.textContent = "Copied";
      } catch {
        // Without a clipboard the text is selected, ready to be copied by hand.
        getSelection().selectAllChildren(code);
        button.textContent = "Selected; press Ctrl+C";
      }
      setTimeout(() => { button.textContent = "Copy"; }, 2000);
    },
  }, "Copy");
  return el("details", { id }, el("summary", {}, title), el("div", { class: "copy" }, button), code);
}

function sources() {
  return section("sources", "Provenance",
    el("p", {}, "The same scenario, seed and build produce identical output. Hashes are XXH3-128; a digest is a hash of all events in a run."),
    copyable("scenario", "Scenario", DATA.scenario),
    copyable("manifest", "Manifest: program, seeds, digests and file hashes", `${JSON.stringify(manifest, null, 2)}\n`));
}

/** Whole runs of cases differ in their length, so the sections that compare settings would mislead. */
function ofCases(sweep) {
  const { answer } = sweep;
  const above = [answer && el("p", { class: "statement" }, answer.statement), !answer && violations(sweep)];
  const [results, assumptions] = caseSections(above, leading("drills"), DATA.notices.informing);
  const fits = answer && section("candidates", "Settings", answerDetails(sweep, (number) => sweep.name(sweep.get(number))));
  return [results, assumptions, fits, (summary.expect.length > 0 || summary.skipped.length > 0) && verdicts(sweep), sources()].filter(Boolean);
}

function start() {
  const sweep = isSweep ? new Sweep() : null;
  const chooser = isSweep && sweep.settings.length && !DATA.cases ? new Chooser(sweep) : null;
  header(sweep);
  const drawn = figures(chooser);
  const sections = DATA.cases ? ofCases(sweep) : [
    takeAway(sweep, chooser),
    !isSweep && keyNumbers(),
    chooser && sweep.settings.length > 1 && section("chooser", dimensions(sweep).some((one) => one.isQuorum) ? "Choose N, R and W" : "Choose a setting", chooser.element),
    verdicts(sweep),
    !DATA.figures_lead && drawn.querySelector("figure") && drawn,
    isSweep ? chooser && settingsTable(sweep, chooser) : runNumbers(),
    sources(),
  ].filter(Boolean);
  if (DATA.figures_lead) sections.unshift(drawn);
  document.getElementById("main").replaceChildren(...sections);
  if (DATA.playback) document.getElementById("nav").append(el("a", { href: encodeURIComponent(DATA.playback), class: "play" }, "▶ Play back this run"));
  document.getElementById("nav").append(...sections.map((one) => el("a", { href: `#${one.id}` }, one.firstChild.textContent)));
  document.getElementById("foot").textContent = `Generated by ${DATA.made_by} from the result files.`;
  addEventListener("beforeprint", () => document.querySelectorAll("details#scenario").forEach((one) => { one.open = true; }));
}

start();
