// Of a sweep: choose N, R and W (or whatever its axes are), and see what a client would then meet.

const OPERATIONS = ["get", "put", "update", "multi_get"];
const MOST_BUTTONS = 12; // values of an axis, above which it is a list
const QUANTILES = ["p50_ms", "p99_ms", "p999_ms"];

/** Which window the latencies of the page are of: one choice for all of it, so that no two of them disagree. */
const LATENCIES = { before: "before the first fault", during: "during the faults", after: "after the faults", all: "in the whole run" };
const latencyName = (kind) => LATENCIES[kind] || `during “${kind}”`;
const HARMS = { lost_writes: "Lost acknowledged writes", stale_reads: "Stale reads", failed_operations: "Failed operations" };
const GUARANTEED = "guaranteed by the configuration, given the faults in this scenario";

/** The name of an axis as its scenario has it. */
const axisName = (name) => DATA.axis_names[name] ?? name;

/** Looks up the rows of a setting. */
function bySetting(rows) {
  const groups = new Map(rows.map((row) => [Number(row.setting), []]));
  for (const row of rows) groups.get(Number(row.setting)).push(row);
  return (setting) => groups.get(setting.setting) || [];
}
const SWITCHED = /^(get|put|update|multi_get)\.latency\.p(50|99|999)_ms$/;

/** The settings of a sweep with their numbers, and what is known of two of them together. */
class Sweep {
  constructor() {
        const { summary } = DATA;
    [this.axes, this.settings, this.metrics, this.staleness] = [summary.axes, summary.settings, DATA.metrics, rowsOf(DATA.staleness)];
this.numbered = new Map(this.settings.map((setting) => [setting.setting, setting]));
    this.frontier = summary.frontier || null;
    this.answer = summary.answer || null;
    this.fits = new Map(this.answer ? this.answer.settings.map((fit) => [fit.setting, fit]) : []);
    [this.stalenessOf, this.harmsOf] = [this.staleness, summary.harms || []].map(bySetting);
    // A number that some seeds lack has an interval of another level: it is in the tables.
    const isEven = new Set(this.settings.map(({ runs }) => runs)).size < 2;
    this.spread = `${isEven && isNumber(summary.level) ? `${plain(Math.round(summary.level * 1000) / 10)} % ` : ""}confidence interval of the median`;
    const hasLatency = (window) => DATA.latency_windows.includes(window);
const bound = this.answer && this.answer.bounds.find(({ metric }) => SWITCHED.test(metric));
    // As the answer has it, or else the frontier.
    const window = (bound || this.frontier)?.window;
    this.latency = hasLatency(window) ? window : "all";
    this.latencies = [...new Set([...Object.keys(LATENCIES).filter(hasLatency), this.latency])];
    this.withFailures = Boolean(bound || DATA.seen?.grids);
    }

  /** What numbers and their intervals are. */
  inBrackets(where) {
    const percentiles = DATA.is_pooled ? ". Percentiles cover only successful operations unless marked “with failures”, in which case failures count as slowest" : "";
    return DATA.summary.seeds.length < 2 ? "One seed, so there are no intervals"
      : `Values are pooled across seeds unless marked; the range ${where} is the 95 % confidence interval (approximate if marked ~), the range around a mean, or the ${this.spread}${percentiles}`;
  }

  get(number) {
    return this.numbered.get(number);
  }

  name(setting) {
    const quorums = this.axes.length > 0 && this.axes.every(({ name }) => ["n", "r", "w"].includes(name));
    if (this.fits.has(setting.setting)) return this.fits.get(setting.setting).name;
    if (quorums) return ["n", "r", "w"].map((name) => `${name.toUpperCase()}=${setting.values[name] ?? written(setting, name)}`).join(" ");
    const values = this.axes.map(({ name }) => `${axisName(name)}=${setting.values[name]}`);
    return values.length ? values.join(" ") : "the only setting";
  }

    /** The cells of a metric; latencies are those that the page shows. */
  number(metric) {
    return DATA.numbers[SWITCHED.test(metric) ? `${metric} in ${this.latency}${this.withFailures ? " with failures" : ""}` : metric];
  }

  label(metric) {
    return this.number(metric)?.label ?? [dotted(metric), this.number(metric)?.statistic];
  }

  metric(setting, metric) {
    return cellOf(this.number(metric), setting.setting);
  }

harm(setting, kind) {
    return this.harmsOf(setting).find((harm) => harm.kind === kind);
  }

  /** The total of a harm, and in how many runs it came. */
  total(setting, kind) {
    const harm = this.harm(setting, kind);
    if (!harm) return { value: null };
    return { value: harm.total, note: this.metric(setting, kind).isGuaranteed ? GUARANTEED : harm.text.slice(harm.text.indexOf("in ")) };
  }

  wrong(setting) {
    return wentWrong(DATA.counts[setting.setting] || {});
  }

  fresh(setting, after) {
    const row = this.stalenessOf(setting).find((one) => Number(one.after_ms) === after);
    // An interval says how little the runs prove, which does not matter where the configuration guarantees it.
    if ((!row || toNumber(row.fresh) === 1) && this.total(setting, "stale_reads").note === GUARANTEED) return { value: 1, note: GUARANTEED };
    return row ? { value: toNumber(row.fresh), ...(row.independent && { low: toNumber(row.low), high: toNumber(row.high) }), note: `${plain(toNumber(row.reads))} reads` } : { value: null };
  }

    /** The least success of an operation in a window of a fault. */
  worst(setting, operation) {
    const number = this.number(`worst.${operation}`);
    const window = number.windows[setting.setting];
    return { ...cellOf(number, setting.setting), note: window && `in ${window}${number.statistic}` };
  }

  /** How two settings differ, seed by seed, where that is known. */
  paired(setting, versus, metric) {
    const find = (a, b) => this.number(metric)?.paired?.find(([own, other]) => own === a.setting && other === b.setting)?.slice(2);
    const [there, back] = [find(setting, versus), find(versus, setting)?.map((end) => (end === null ? null : 0 - end))];
    const [value, low, high] = there ?? (back ? [back[0], back[2], back[1]] : [null]);
    return value === null ? null : { value, low, high, isPaired: true };
  }
}

/** N, R or W of a setting, by the name of its level if it has one. */
const written = (setting, name) => String(setting.levels?.[name] ?? setting[name]);

/** Whether a setting guarantees a property, as its results record it. */
const standing = (setting, property) => setting.guarantees.find((one) => one.property === property);

/** What a setting guarantees, in plain words, after what R + W against N means. */
function guarantee(setting) {
  const { n, r, w, quorum, levels, per_region: regions = [] } = setting;
  const each = regions.length > 1 && regions.every((copies) => copies === regions[0]) ? regions[0] : null;
  const needs = (count, level) => (level?.startsWith("local_") ? `${count} of a key's ${each ? `${each} ` : ""}local replicas` : level === "each_quorum" ? "a majority of a key's replicas in each region" : `${count} of a key's ${n} replicas`);
  const isRegional = levels && /local_|each_/.test(levels.r + levels.w);
  const [regular, kept] = ["regular", "no_lost_acknowledged_writes"].map((property) => standing(setting, property));
  const meets = levels ? levels.overlap !== "none" : r + w > n;
  const isSloppy = quorum === "sloppy";
  const sum = levels ? `Reads at ${levels.r} and writes at ${levels.w}, N = ${each ? `${each} per region` : n}` : `R + W = ${r + w} ${meets ? ">" : "≤"} N = ${n}`;
  const overlap = !meets ? "Read and write quorums need not overlap."
    : isSloppy ? "Read and write quorums overlap while all replicas are reachable."
    : levels?.overlap === "within_region" ? "Read and write quorums overlap within a region." : "Read and write quorums always overlap.";
  const reads = !regular ? "These results do not record what the setting guarantees."
    : regular.guaranteed ? `Given the faults in this scenario, reads are regular: a read that starts after a write was acknowledged returns that write or a newer one${kept?.guaranteed ? "" : ", unless the write was lost"}.`
    : `Reads are not guaranteed to return acknowledged writes, because ${regular.because}; the table below shows how often reads were stale.`;
  const copies = levels?.w === "any" ? "A write may be acknowledged with only a hint, before any replica has it." : `A write is acknowledged once ${w === 1 ? "one replica has" : `${w} replicas have`} it.`;
  const lost = !kept ? "" : kept.guaranteed ? "No fault in this scenario can lose an acknowledged write." : `Durability is not guaranteed, because ${kept.because}.`;
  const down = isSloppy
    ? "If stand-ins count towards the quorum, reads and writes stay available as long as enough nodes are reachable."
    : levels?.w === "any" ? `A read needs at least ${needs(r, levels.r)} up.`
      : `A read needs ${levels ? "at least " : ""}${needs(r, levels?.r)} up, and a write needs ${isRegional ? needs(w, levels.w) : w}.`;
  return { sum, kind: regular?.guaranteed ? "regular" : meets ? "weakened" : "eventual", words: [overlap, reads, down, copies, lost] };
}

/** What is chosen by: N, R and W where they tell settings apart, and the axes that say something else. */
function dimensions(sweep) {
  const { settings, axes } = sweep;
  const ofAxis = ({ name, values }) => ({ name, label: axisName(name), values: values.map(String), of: (one) => String(one.values[name]), isQuorum: false });
  const hasQuorums = settings.every(({ n, r, w }) => isNumber(n) && isNumber(r) && isNumber(w));
  const triple = (one) => ["n", "r", "w"].map((name) => written(one, name)).join(" ");
  if (!hasQuorums || new Set(settings.map(triple)).size < 2) return axes.map(ofAxis);
  const quorums = ["n", "r", "w"].map((name) => ({
    name, label: name.toUpperCase(), isQuorum: true, of: (one) => written(one, name),
    // What was skipped is shown too: its axis may have values that no setting has.
    values: [...new Map([
      ...settings.map((one) => [written(one, name), one[name]]),
      ...axes.filter((axis) => axis.name === name).flatMap((axis) => axis.values.map(Number).filter(isNumber)).map((count) => [String(count), count]),
    ])].sort((a, b) => a[1] - b[1]).map(([label]) => label),
  }));
  const others = axes.filter((axis) => {
    const known = new Map();
    return settings.some((one) => {
      const value = String(one.values[axis.name]);
      if (!known.has(triple(one))) known.set(triple(one), value);
      return known.get(triple(one)) !== value;
    });
  }).map(ofAxis);
  // An axis that names every setting, as presets do, comes first.
  const names = others.filter(({ values }) => values.length === settings.length);
  for (const one of names) one.isName = true;
  const all = [...names, ...quorums, ...others.filter((one) => !one.isName)];
  const places = new Set(settings.map((one) => all.map((dimension) => dimension.of(one)).join("\n")));
  return places.size === settings.length ? all : axes.map(ofAxis);
}

class Chooser {
  constructor(sweep) {
    this.sweep = sweep;
    this.dimensions = dimensions(sweep);
    // The answer, or else where most readers begin: as Dynamo was run (§6), on the frontier if one of these is there.
    const isUsual = ({ n, r, w }) => n === 3 && r === 2 && w === 2;
    const best = sweep.frontier ? sweep.frontier.best.map((number) => sweep.get(number)) : [];
    this.chosen = (sweep.answer && sweep.get(sweep.answer.best[0])) || best.find(isUsual) || sweep.settings.find(isUsual) || best[0] || sweep.settings[0];
    this.before = null;
    this.pinned = null;
    this.charts = [];
    // Other times lie wherever one setting has stale reads, so the other settings lack them. A point between gaps is a fixed delay.
    const isShared = (row) => /^(0|(0\.0*)?[125]0*(\.0)?)$/.test(row.after_ms) || (row.follows_gap === "1" && Number(row.reads) >= 100);
    this.times = [...new Set(sweep.staleness.filter(isShared).map((row) => Number(row.after_ms)))].filter(Number.isFinite).sort((a, b) => a - b);
    const later = this.times.findIndex((time) => time >= 10);
    this.after = later < 0 ? this.times.length - 1 : later;
    this.controls = el("div", { class: "controls" });
    this.hint = el("p", { class: "hint" }, "Selecting a value with a dashed outline also changes other axes, because no setting combines it with the current values.");
    this.verdict = el("div", { class: "verdict", "aria-live": "polite" });
    this.results = el("div", {});
    // Where no client reads or writes there is only the setting to choose, for the charts.
    this.hasClients = this.rows().length > 0;
    this.element = el("div", { class: "chooser" }, this.controls, this.hint, this.verdict, this.hasClients && [this.slider(), this.latencySwitch(), this.results]);
    this.draw();
  }

  /** Charts show which setting is chosen, and a click on a point chooses another. The trade-off stands beside the buttons. */
  show(charts) {
    this.charts = charts;
    for (const chart of charts) {
      chart.onpick = (number) => this.choose(number);
      chart.choose(this.chosen.setting);
    }
    const tradeOff = charts.find((chart) => /^(fault-)?(trade-off|quorums)/.test(chart.element.dataset.figure));
    if (tradeOff) this.verdict.after(tradeOff.element);
  }

  slider() {
    if (this.times.length < 2) return null;
    this.afterText = el("output", { for: "after" });
    const input = el("input", {
      type: "range", id: "after", min: 0, max: this.times.length - 1, step: 1, value: this.after,
      oninput: (event) => {
        this.after = Number(event.target.value);
        this.drawAfter();
        this.drawResults();
      },
    });
    this.afterInput = input;
    this.drawAfter();
    return el("p", { class: "after" }, el("label", { for: "after" }, "Time since the write was acknowledged: "), input, " ", this.afterText);
  }

  /** One latency for the whole page. */
  latencySwitch() {
    const { sweep } = this;
    const choose = (kind) => {
      sweep.latency = kind;
      for (const one of document.querySelectorAll(".latency-kind")) one.textContent = latencyName(kind);
      this.drawResults();
      if (this.onchoose) this.onchoose(this.chosen);
    };
    return el("fieldset", { class: "axis", id: "latency" }, el("legend", {}, "Latency"), sweep.latencies.map((kind) =>
      el("label", { class: "option" }, el("input", { type: "radio", name: "latency", value: kind, checked: kind === sweep.latency, onchange: () => choose(kind) }), el("span", {}, latencyName(kind)))),
    el("label", {}, el("input", { type: "checkbox", id: "with-failures", checked: sweep.withFailures, onchange: (event) => { sweep.withFailures = event.target.checked; choose(sweep.latency); } }), " with failures"));
  }

  drawAfter() {
    const text = `${plain(this.times[this.after])} ms`;
    this.afterText.textContent = text;
    this.afterInput.setAttribute("aria-valuetext", text);
  }

  /** Of the settings with a value that with the fewest other changes, and what those are. So every setting can be reached. */
  with(dimension, value) {
    const others = this.dimensions.filter((other) => other !== dimension);
    const near = this.sweep.settings.filter((one) => dimension.of(one) === value).map((setting) => {
      const changed = others.filter((other) => other.of(setting) !== other.of(this.chosen));
      const steps = changed.map((other) => Math.abs(other.values.indexOf(other.of(setting)) - other.values.indexOf(other.of(this.chosen))));
      const isSaid = (other) => !dimension.isName && !other.isName;
      return { setting, also: changed.filter(isSaid).map((other) => `${other.label} = ${other.of(setting)}`), cost: steps.reduce((sum, step) => sum + step, changed.length * 1000) };
    });
    return near.reduce((best, one) => (one.cost < best.cost ? one : best), near[0] || { also: [] });
  }

  choose(number) {
    const setting = this.sweep.get(number);
    if (!setting || setting === this.chosen) return;
    this.before = this.chosen;
    this.chosen = setting;
    this.draw();
    for (const chart of this.charts) chart.choose(number);
    if (this.onchoose) this.onchoose(setting);
  }

  draw() {
    const focused = document.activeElement && document.activeElement.id;
    const groups = this.dimensions.map((dimension, at) => {
      const now = dimension.of(this.chosen);
      const options = dimension.values.map((value) => ({ value, ...this.with(dimension, value) }));
      const pick = (value) => this.choose(options.find((option) => option.value === value).setting.setting);
      if (options.length > MOST_BUTTONS) {
        return el("label", { class: "axis" }, el("span", {}, dimension.label),
          el("select", { id: `axis-${at}`, "data-axis": dimension.name, onchange: (event) => pick(event.target.value) }, options.map(({ value, setting }) =>
            el("option", { value, selected: value === now, disabled: !setting }, value))));
      }
      return el("fieldset", { class: "axis" }, el("legend", {}, dimension.label), options.map(({ value, setting, also }, place) =>
        el("label", { class: also.length || !setting ? "option other" : "option", title: !setting ? "all combinations with this value were skipped" : also.length ? `also changes to ${also.join(", ")}` : null },
          el("input", { type: "radio", id: `axis-${at}-${place}`, name: `axis-${at}`, "data-axis": dimension.name, value, checked: value === now, disabled: !setting, onchange: () => pick(value) }),
          el("span", {}, value))));
    });
    this.controls.replaceChildren(...groups);
    this.hint.hidden = !this.controls.querySelector(".other");
    const back = focused && document.getElementById(focused);
    if (back && this.controls.contains(back)) back.focus();
    this.drawVerdict();
    this.drawResults();
  }

  jump(number) {
    const setting = this.sweep.get(number);
    return el("button", { type: "button", class: "link", onclick: () => this.choose(number) }, setting ? this.sweep.name(setting) : `setting ${number}`);
  }

  drawVerdict() {
    const { sweep, chosen } = this;
    const parts = [el("p", { class: "chosen" }, "Setting ", el("data", { value: chosen.setting, id: "chosen" }, String(chosen.setting)), ": ", el("strong", {}, sweep.name(chosen)),
      chosen.quorum && isNumber(chosen.n) ? `, ${chosen.quorum} quorum` : "", isNumber(chosen.nodes) ? `, ${chosen.nodes} nodes` : "")];
    if (this.hasClients && isNumber(chosen.n) && isNumber(chosen.r) && isNumber(chosen.w)) {
      const { sum, kind, words } = guarantee(chosen);
      parts.push(el("p", { id: "guarantee", class: `guarantee ${kind}` }, el("strong", {}, `${sum}. `), words.join(" ")));
    }
    const fit = sweep.fits.get(chosen.setting);
    if (fit) {
      const [name, said] = { meets: ["meets-all", "Meets the bounds"], undecided: ["undecided", "Undecided"], fails: ["fails", "Violates a bound"] }[fit.fit];
      const caveat = fit.bounds.find(({ note }) => note);
      parts.splice(1, 0, el("p", { id: "fit", class: `fit ${name}` }, el("strong", {}, said), fit.text ? `: ${fit.text}.` : ".", fit.fit === "meets" && caveat && ` ${caveat.note[0].toUpperCase()}${caveat.note.slice(1)}.`));
    }
    if (sweep.frontier && sweep.frontier.conclusive !== false) {
      const { best, dominated, trade_offs = [] } = sweep.frontier;
      const under = dominated.find((one) => one.setting === chosen.setting);
      const tradeOff = trade_offs.find((one) => one.setting === chosen.setting);
      if (best.includes(chosen.setting)) parts.push(el("p", { id: "frontier", class: "best" }, el("strong", {}, "Pareto-optimal: "), "no other setting is shown to dominate it.", tradeOff && ` ${tradeOff.text}.`));
      else if (under) parts.push(el("p", { id: "frontier", class: "dominated" }, el("strong", {}, "Dominated "), "by ", under.by.map((number, at) => [at > 0 ? ", " : "", this.jump(number)]), under.text ? `. ${under.text}.` : "."));
      else parts.push(el("p", { id: "frontier" }, "Not compared with any other setting."));
    }
    this.verdict.replaceChildren(...parts);
  }

  rows() {
    const { sweep } = this;
    const rows = [];
    const has = (metric) => sweep.settings.some((setting) => sweep.metric(setting, metric).value !== null);
    const metric = (name, label, group) => has(name) && rows.push({ key: name, label, group, form: formOf(name), metric: name, of: (setting) => sweep.metric(setting, name), isLog: name.endsWith("_ms") });
    const causes = { lost_writes: ({ lost }) => lost.note, failed_operations: ({ failed }) => failed.note };
    const total = (kind) => (setting) => {
      const { value, note } = sweep.total(setting, kind);
      const cause = causes[kind] && causes[kind](sweep.wrong(setting));
      return { value, note: cause ? `${note} (${cause})` : note };
    };
    for (const [kind, label] of Object.entries(HARMS)) {
      if (sweep.settings.some((setting) => sweep.harm(setting, kind))) rows.push({ key: kind, label, group: "Totals over all runs", form: "plain", of: total(kind) });
    }
    metric("stale.fraction", "Stale read rate", "Staleness");
    if (this.times.length > 0) {
      const fresh = (time, label, key) => rows.push({ key, label, group: "Staleness", form: "percent", of: (setting) => sweep.fresh(setting, time) });
      if (this.times[0] === 0) fresh(0, "P(fresh) right after the write", "fresh.0");
      if (this.times.length > 1) fresh(this.times[this.after], `P(fresh) after ${plain(this.times[this.after])} ms`, "fresh.after");
    }
    for (const operation of OPERATIONS) {
      for (const name of QUANTILES.map((suffix) => `${operation}.latency.${suffix}`)) metric(name, sweep.label(name), `Latency ${latencyName(sweep.latency)}`);
    }
    for (const operation of OPERATIONS) {
      if (sweep.settings.some((setting) => sweep.worst(setting, operation).value !== null)) {
        rows.push({ key: `worst.${operation}`, label: `${operation} success rate`, group: DATA.has_faults ? "During the worst fault" : "In the worst window", form: "percent", of: (setting) => sweep.worst(setting, operation) });
      }
    }
    const extra = sweep.frontier ? sweep.frontier.of.filter((name) => !rows.some((row) => row.metric === name)) : [];
    for (const name of extra) metric(name, sweep.label(name), "Other Pareto criteria");
    return rows;
  }

  difference(row, versus) {
    if (!versus || versus === this.chosen) return null;
    const paired = row.metric && this.sweep.paired(this.chosen, versus, row.metric);
    const [now, then] = [row.of(this.chosen).value, row.of(versus).value];
        if (paired) return paired;
return !isNumber(now) || !isNumber(then) ? null : { value: now - then, isPaired: false };
  }

  drawDifference(row, versus) {
    const difference = this.difference(row, versus);
    if (!difference) return NOTHING;
    const unit = row.form === "percent" ? "plain" : row.form;
    const scale = row.form === "percent" ? 100 : 1;
    const exact = Number((difference.value * scale).toPrecision(10));
    const sign = exact > 0 ? "+" : "";
    const points = row.form === "percent" ? " points" : "";
    const range = difference.isPaired && DATA.summary.seeds.length > 1 && isNumber(difference.low) && isNumber(difference.high)
      ? el("span", { class: "interval" }, ` [${FORMS.plain(difference.low * scale)}, ${FORMS.plain(difference.high * scale)}]`) : null;
    return [el("data", { value: String(difference.value), title: difference.isPaired ? `difference paired by seed. ${this.sweep.inBrackets("in brackets")}` : "simple difference of the two values; these settings were not paired by seed" }, sign + FORMS[unit](Number(exact.toPrecision(4))) + points), range, difference.isPaired ? "" : el("span", { class: "interval" }, " *")];
  }

  /** Where a number lies among those of all settings. */
  strip(row, versus) {
    const values = this.sweep.settings.map((setting) => ({ setting, ...row.of(setting) })).filter((one) => isNumber(one.value));
    if (values.length < 2) return null;
    const isLog = row.isLog && values.every((one) => one.value > 0);
    const turned = (value) => (isLog ? Math.log10(Math.max(value, 1e-9)) : value);
    const all = values.map((one) => turned(one.value));
    const [least, most] = [Math.min(...all), Math.max(...all)];
    const place = (value) => (most > least ? 6 + (Math.min(Math.max((turned(value) - least) / (most - least), 0), 1)) * 108 : 60);
    const now = values.find((one) => one.setting === this.chosen);
    const then = versus && values.find((one) => one.setting === versus);
    return svg("svg", { class: "strip", width: 120, height: 20, viewBox: "0 0 120 20", role: "img", "aria-label": `between ${FORMS[row.form](Math.min(...values.map((one) => one.value)))} and ${FORMS[row.form](Math.max(...values.map((one) => one.value)))} in all settings` },
      svg("path", { class: "rail", d: "M6 10H114" }),
      values.map((one) => svg("path", { class: "notch", d: `M${place(one.value)} 6v8` })),
      now && isNumber(now.low) && isNumber(now.high) && svg("path", { class: "reach", d: `M${place(now.low)} 10H${place(now.high)}` }),
      then && svg("use", { class: "then", href: "#m3", x: place(then.value), y: 10 }),
      now && svg("use", { class: "now", href: "#m0", x: place(now.value), y: 10 }));
  }

  drawResults() {
    const { sweep, chosen } = this;
    const versus = this.pinned || this.before;
    const rows = this.rows();
    const cell = (row, setting) => {
      const own = row.of(setting);
      return [shownCell(own, row.form), interval(own, row.form), own.note && el("span", { class: "interval" }, ` ${own.note}`)];
    };
    const body = [];
    let group = null;
    let hasUnpaired = false;
    for (const row of rows) {
      if (row.group !== group) {
        group = row.group;
        body.push(el("tr", { class: "group" }, el("th", { colspan: versus ? 5 : 3, scope: "colgroup" }, group)));
      }
      const difference = this.difference(row, versus);
      hasUnpaired = hasUnpaired || (difference && !difference.isPaired);
      body.push(el("tr", { "data-metric": row.key }, el("th", { scope: "row" }, row.label), el("td", { class: "now-cell" }, cell(row, chosen)),
        versus && el("td", { class: "then-cell" }, cell(row, versus)), versus && el("td", { class: "difference" }, this.drawDifference(row, versus)),
        el("td", { class: "strip-cell" }, this.strip(row, versus))));
    }
    const pin = el("p", { class: "pins" },
      el("button", { type: "button", id: "pin", disabled: this.pinned === chosen, onclick: () => { this.pinned = chosen; this.drawResults(); announce(`Pinned ${sweep.name(chosen)}`); } }, "Pin this setting for comparison"),
      this.pinned && el("button", { type: "button", id: "unpin", onclick: () => { this.pinned = null; this.drawResults(); } }, "Unpin"),
      versus && versus !== chosen && el("span", {}, this.pinned ? "Compared with the pinned setting, " : "Compared with the previous choice, ", this.jump(versus.setting), "."),
      !versus && el("span", {}, "Choose another setting to see the difference."));
    this.results.replaceChildren(pin, scroller("Client-visible results", el("table", { class: "meets" },
      el("thead", {}, el("tr", {}, el("th", { scope: "col" }, "Client-visible results"), el("th", { scope: "col" }, "● chosen"),
        versus && el("th", { scope: "col" }, this.pinned ? "◇ pinned" : "◇ previous"), versus && el("th", { scope: "col" }, "difference"), el("th", { scope: "col", class: "strip-cell" }, "among all settings"))),
      el("tbody", {}, body))),
    el("p", { class: "small-print" }, `${sweep.inBrackets("in brackets")}. The stale read rate and P(fresh) are pooled across seeds${DATA.staleness.header.includes("independent") ? ", with 95 % confidence intervals" : ""}. `, hasUnpaired ? "* Simple difference of the two values, not paired by seed." : ""));
  }
}
