//! Builds the columns of a scorecard: read latency, write latency, staleness, failures, and any other metric that has a
//! bound or appears in the terminal output.

use super::availability::success_during_single_fault;
use super::common::{describe_window, metric_phrase, unfinished_estimate, uppercase_first};
use super::harms::{bar, format_rate};
use super::latency_criteria::LatencyColumns;
use super::settings::{Setting, Settings, window_query};
use crate::campaign::advice::answer::{Bound, BoundFit, Fit};
use crate::campaign::harms::HarmKind;
use crate::cell::{GUARANTEED, NO_DATA, ZERO_LABELS, are_close, cell_remarks, zero_label_index};
use crate::results::lookup::{Cell, MissingReason, Statistic, ZeroMeaning};

use crate::measure::Metric;
use crate::measure::humanize::{distinct_from_limit, duration_ms, exact_with_unit, pluralize, with_commas, with_unit};
use crate::measure::metrics::{MetricOp, OpClass, Unit};
use crate::metric_columns::has_custom_table;
use crate::percentile::Percentile;
use crate::plot::scorecard::{Cell as Bar, Column, Verdict};
use crate::results::outcomes::{self, ALL_CLIENTS, GETS, Outcome, PUTS, Window};
use crate::results::settings_table::{Average, Column as StoredColumn, ColumnScope};
use crate::results::tables::POOLED_PREFIX;
use crate::scope_labels::{describe_filters, describe_scope};

/// The maximum number of columns that stay legible in one column of a paper.
const NARROW_COLUMNS_MAX: usize = 4;

/// A latency or throughput during faults gets a column if it is at least this multiple of the same one before them, or
/// the reverse.
pub(super) const FAULT_RATIO: f64 = 1.25;

/// Failures after a fault get a column from this rate. Fewer are usual while the clients find the recovered nodes.
const LASTING_FAILURE_RATE: f64 = 0.01;

const THROUGHPUT: Metric = Metric::Throughput(MetricOp::Ops);

/// A quantity by which settings are compared, whether or not it has a bound.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Category {
    Latency(OpClass),
    Harm(HarmKind),
}

const CATEGORIES: [Category; 6] = [
    Category::Latency(OpClass::MultiGet),
    Category::Latency(GETS),
    Category::Latency(PUTS),
    Category::Harm(HarmKind::StaleReads),
    Category::Harm(HarmKind::FailedOperations),
    Category::Harm(HarmKind::LostWrites),
];

impl Category {
    fn from_column(column: &str) -> Option<Category> {
        match column.split('.').collect::<Vec<_>>()[..] {
            ["multi_get", "latency", _] => Some(Category::Latency(OpClass::MultiGet)),
            ["get", "latency", _] => Some(Category::Latency(GETS)),
            ["put" | "update", "latency", _] => Some(Category::Latency(PUTS)),
            [_, "success"] => Some(Category::Harm(HarmKind::FailedOperations)),
            _ => super::harms::harm_kind_for_column(column).map(Category::Harm),
        }
    }

    fn title(self) -> String {
        match self {
            Category::Latency(OpClass::MultiGet) => "Multi-get latency".into(),
            Category::Latency(GETS) => "Read latency".into(),
            Category::Latency(_) => "Write latency".into(),
            Category::Harm(kind) => uppercase_first(kind.words()),
        }
    }

    /// Returns the remark for a setting that violates a bound in this category.
    fn violation_label(self) -> &'static str {
        match self {
            Category::Latency(OpClass::MultiGet) => "slow multi-gets",
            Category::Latency(GETS) => "slow reads",
            Category::Latency(_) => "slow writes",
            Category::Harm(HarmKind::FailedOperations) => "failures",
            Category::Harm(kind) => kind.words(),
        }
    }
}

/// The origin of a column's values.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    Medians,
    Pooled,
    Harm(HarmKind),
    /// A mechanism's metric, or one that the user requested.
    Extra,
    /// The index of a bound in the sweep's recommendation.
    Bound(usize),
}

/// A scorecard column with its cells.
pub(super) struct Criterion {
    pub column: Column,
    /// One cell per displayed setting.
    pub cells: Vec<Bar>,
    pub source: Source,
    pub is_latency: bool,
    /// Whether a higher value is better, as for throughput.
    pub is_more_better: bool,
    pub is_about_recovery: bool,
    /// The remark on a setting that violates this criterion's bound.
    pub violation_label: String,
}

impl Criterion {
    pub(super) fn new(column: Column, cells: Vec<Bar>, source: Source) -> Criterion {
        Criterion {
            column,
            cells,
            source,
            is_latency: false,
            is_more_better: false,
            is_about_recovery: false,
            violation_label: String::new(),
        }
    }

    /// Returns whether the cell in `row` is over 5 % better than that in `other`. A guaranteed zero is better than one
    /// that was only observed, and any value is better than none.
    pub(super) fn is_better(&self, row: usize, other: usize) -> bool {
        let never = ZERO_LABELS[GUARANTEED];
        match (self.cells[row].value, self.cells[other].value) {
            _ if self.cells[row].text == never => self.cells[other].text != never,
            (Some(own), Some(theirs)) => !are_close(&[own, theirs]) && (own > theirs) == self.is_more_better,
            (Some(_), None) => true,
            (None, _) => false,
        }
    }
}

/// Builds the columns for the `visible` settings. An upper bound on lost writes or on an uncategorized metric is
/// omitted as uninformative if its value is zero in all of them.
pub(super) fn build(settings: &Settings, visible: &[&Setting]) -> Vec<Criterion> {
    let bounds = settings.answer.as_ref().map_or(&[][..], |answer| &answer.bounds);
    if bounds.is_empty() {
        return criteria_without_bounds(settings, visible);
    }

    // The user's bounds say which metrics matter. So apart from the standard categories and the bounds, only the
    // metrics of recovery from faults get columns.
    let mut criteria = Vec::new();
    for category in CATEGORIES {
        let mut columns = bound_criteria(visible, bounds, Some(category));
        match category {
            Category::Latency(class) => {
                LatencyColumns { settings, visible, class, title: category.title() }.add_to_bounds(&mut columns, bounds)
            }
            Category::Harm(kind) if columns.is_empty() => columns = harm_criteria(settings, visible, kind),
            Category::Harm(_) => {}
        }
        criteria.extend(columns);
    }
    criteria.extend(bound_criteria(visible, bounds, None));
    if bounds.iter().all(|bound| bound.metric != Some(THROUGHPUT.column())) {
        criteria.extend(throughput_criteria(settings, visible));
    }
    if !settings.only_quorums_vary {
        let bounded: Vec<_> = bounds.iter().filter_map(|bound| Metric::from_column(bound.metric.as_ref()?)).collect();
        for column in settings.files.values.mechanisms.iter().filter(|column| column.is_about_recovery()) {
            if bounded.iter().all(|metric| metric.to_string() != column.of) {
                criteria.extend(extra_criterion(settings, visible, column));
            }
        }
    }
    criteria
}

fn criteria_without_bounds(settings: &Settings, visible: &[&Setting]) -> Vec<Criterion> {
    let mut criteria = Vec::new();
    for category in CATEGORIES {
        match category {
            Category::Latency(class) => {
                criteria.extend(LatencyColumns { settings, visible, class, title: category.title() }.without_bounds())
            }
            Category::Harm(kind) => {
                criteria.extend(harm_criteria(settings, visible, kind));
                criteria.extend(largest_difference_criterion(settings, visible, kind));
            }
        }
    }

    let mut extra_stored = extra_columns(settings);
    let throughput = throughput_criteria(settings, visible);
    if !throughput.is_empty() {
        criteria.extend(throughput);
        extra_stored.retain(|column| column.query() != Some(window_query(THROUGHPUT, "all")));
    }
    // R, W and N do not configure repair. If only they vary, drop the recovery columns that the user did not request,
    // so that the figure fits in one column of a paper.
    if settings.only_quorums_vary && criteria.len() >= NARROW_COLUMNS_MAX {
        extra_stored.retain(|column| column.asked || !column.is_about_recovery());
    }
    criteria.extend(extra_stored.into_iter().filter_map(|column| extra_criterion(settings, visible, column)));
    criteria
}

fn harm_criteria(settings: &Settings, visible: &[&Setting], kind: HarmKind) -> Vec<Criterion> {
    if kind == HarmKind::FailedOperations {
        return failure_criteria(settings, visible);
    }
    Vec::from_iter(harm_criterion(visible, kind, settings.harm_window()))
}

/// Returns the outcome for all clients during a setting's fault, or `None` if the sweep has several faults.
fn single_fault_outcome<'a>(settings: &Settings<'a>, setting: &Setting) -> Option<&'a Outcome> {
    if !settings.numbers.has_single_fault() {
        return None;
    }
    outcomes::find(&settings.files.values.outcomes, setting.number, Window::During, ALL_CLIENTS)
}

/// Builds up to three columns of failure rates: for whole runs, for the sweep's only fault, and for the time after it. A
/// column is omitted if it would add nothing.
fn failure_criteria(settings: &Settings, visible: &[&Setting]) -> Vec<Criterion> {
    const KIND: HarmKind = HarmKind::FailedOperations;
    let mut cells = Vec::new();
    let mut needs_whole_runs = false;
    for setting in visible {
        if let Some(during) = single_fault_outcome(settings, setting) {
            needs_whole_runs |= setting.harm(KIND).is_some_and(|whole_run| whole_run.total > during.failed);
            let interval = success_during_single_fault(setting).and_then(|success| success.complement().interval);
            let cell = setting.stored.annotate_harm_zero(KIND, Cell { interval, ..during.harm(KIND) });
            cells.push(bar(&cell, &format_rate));
        } else {
            needs_whole_runs = true;
            cells.push(empty_cell());
        }
    }

    let fails_during_fault = cells.iter().any(|cell| cell.value > Some(0.0));
    let mut criteria = Vec::new();
    if needs_whole_runs || !fails_during_fault {
        criteria.extend(harm_criterion(visible, KIND, settings.harm_window()));
    }
    if fails_during_fault {
        let column = Column {
            title: Category::Harm(KIND).title(),
            details: vec![describe_window("during")],
            bounds: Vec::new(),
            bar_max: bar_scale_max(&cells, None, Unit::Fraction),
        };
        criteria.push(Criterion::new(column, cells, Source::Pooled));
    }
    criteria.extend(lasting_failures_criterion(settings, visible));
    criteria
}

/// Builds the column for failures after the sweep's only fault, if some setting still has many more than before it.
fn lasting_failures_criterion(settings: &Settings, visible: &[&Setting]) -> Option<Criterion> {
    const KIND: HarmKind = HarmKind::FailedOperations;
    let mut cells = Vec::new();
    let mut is_lasting = false;
    for setting in visible {
        let [before, after] = [Window::Before, Window::After]
            .map(|window| outcome_cell(settings, setting, window, &|outcome| outcome.harm(KIND)));
        let threshold = LASTING_FAILURE_RATE.max(2.0 * before.value.unwrap_or(0.0));
        is_lasting |= after.value.is_ok_and(|rate| rate >= threshold);
        cells.push(bar(&setting.stored.annotate_harm_zero(KIND, after), &format_rate));
    }
    if !is_lasting || !settings.numbers.has_single_fault() || settings.files.window.is_some() {
        return None;
    }

    let column = Column {
        title: Category::Harm(KIND).title(),
        details: vec![describe_window("after")],
        bounds: Vec::new(),
        bar_max: bar_scale_max(&cells, None, Unit::Fraction),
    };
    Some(Criterion::new(column, cells, Source::Pooled))
}

/// Builds a harm's column for the window or clients in which the settings differ most.
fn largest_difference_criterion(settings: &Settings, visible: &[&Setting], kind: HarmKind) -> Option<Criterion> {
    let sweep = &settings.files.values;
    let stored = sweep.columns.iter().find(|column| column.apart.is_some() && column.of == kind.key())?;
    let scope = stored.apart.as_ref()?;
    // The default columns already cover a single fault's failures, including requests in flight when it began.
    let is_outage = kind == HarmKind::FailedOperations && scope.clients.is_none();
    if is_outage && visible.iter().any(|setting| single_fault_outcome(settings, setting).is_some()) {
        return None;
    }
    let cells: Vec<_> = visible.iter().map(|setting| bar(&sweep.cell(stored, setting.number), &format_rate)).collect();
    let column = Column {
        title: Category::Harm(kind).title(),
        details: vec![scope_label(settings, scope)],
        bounds: Vec::new(),
        bar_max: bar_scale_max(&cells, None, Unit::Fraction),
    };
    Some(Criterion::new(column, cells, Source::Pooled))
}

/// Names the window and clients of a column.
pub(super) fn scope_label(settings: &Settings, scope: &ColumnScope) -> String {
    let label = describe_scope(scope, "\"").join(" ");
    // Beside columns for a fault, one without a window would seem to cover that fault too.
    if scope.step.is_none() && scope.window == "all" && outcomes::windows(&settings.files.values.outcomes).len() > 1 {
        return format!("{label} {}", describe_window("all")).trim().into();
    }
    label
}

fn outcome_cell(settings: &Settings, setting: &Setting, window: Window, read: &dyn Fn(&Outcome) -> Cell) -> Cell {
    let outcome = outcomes::find(&settings.files.values.outcomes, setting.number, window, ALL_CLIENTS);
    outcome.map_or(Cell::missing(MissingReason::NoData, Statistic::Pooled), read)
}

/// Builds the columns for the throughput of closed-loop clients: in whole runs, and during faults if they change it.
fn throughput_criteria(settings: &Settings, visible: &[&Setting]) -> Vec<Criterion> {
    let throughput = |setting, window| outcome_cell(settings, setting, window, &Outcome::throughput);
    let mut windows = vec![Window::Whole];
    for setting in visible {
        if let [Ok(before), Ok(during)] =
            [Window::Before, Window::During].map(|window| throughput(setting, window).value)
            && before.max(during) > FAULT_RATIO * before.min(during)
        {
            windows.push(Window::During);
            break;
        }
    }

    let mut criteria = Vec::new();
    for window in windows {
        let cells: Vec<_> =
            visible.iter().map(|setting| metric_bar(&throughput(setting, window), Unit::PerSecond)).collect();
        let bar_max = bar_scale_max(&cells, None, Unit::PerSecond);
        if bar_max.is_some() && settings.files.window.is_none() {
            let details = vec![describe_window(window.key())];
            let column = Column { title: "Throughput".into(), details, bounds: Vec::new(), bar_max };
            criteria.push(Criterion { is_more_better: true, ..Criterion::new(column, cells, Source::Extra) });
        }
    }
    criteria
}

/// Builds the columns for the bounds in `category`, or for uncategorized bounds if it is `None`.
fn bound_criteria(visible: &[&Setting], bounds: &[Bound], category: Option<Category>) -> Vec<Criterion> {
    let mut criteria = Vec::new();
    for (index, bound) in bounds.iter().enumerate() {
        if bound.metric.as_deref().and_then(Category::from_column) == category {
            criteria.extend(bound_criterion(visible, index, bound, category));
        }
    }
    criteria
}

/// Returns the terminal output's columns other than client outcomes: requested metrics and mechanism metrics.
fn extra_columns<'a>(settings: &Settings<'a>) -> Vec<&'a StoredColumn> {
    let sweep = &settings.files.values;
    let mut columns: Vec<_> = sweep.columns.iter().filter(|column| column.asked && !column.is_hidden).collect();
    if !has_custom_table(sweep) {
        // Without mechanisms, the other metrics may be all that differs.
        let has_varying = sweep.mechanisms.is_empty() && !settings.only_quorums_vary;
        for column in if has_varying { &sweep.varying } else { &sweep.mechanisms } {
            if columns.iter().all(|known| known.query() != column.query()) {
                columns.push(column);
            }
        }
    }
    columns.retain(|column| {
        Category::from_column(&column.of).is_none() && Percentile::from_table_column(column).is_none()
    });
    columns
}

fn extra_criterion(settings: &Settings, visible: &[&Setting], stored: &StoredColumn) -> Option<Criterion> {
    let query = stored.query()?;
    let unit = query.metric.unit();
    let sweep = &settings.files.values;
    let mut cells = Vec::new();
    let mut lower_bounds = Vec::new();
    for setting in visible {
        let mut cell = sweep.cell(stored, setting.number);
        // The stored column has no confidence intervals, so compute them from the values of the runs.
        if settings.numbers.has_mean_intervals {
            let from_runs = settings.numbers.cell(&query, setting.number);
            if from_runs.statistic == cell.statistic {
                cell = cell.with_interval_of(&from_runs);
            }
        }
        let mut bar = metric_bar(&cell, unit);
        if let Some((_, interval @ Some((low, _)))) = unfinished_estimate(&cell) {
            lower_bounds.push(low);
            // A stalled recovery would never end, so its bar has the full length.
            bar.interval = interval.filter(|_| cell.unfinished.is_none_or(|time| !time.is_stalled));
        }
        cells.push(bar);
    }
    // The bar of an unfinished duration reaches its lower bound, so the scale must include that.
    let bar_max = lower_bounds.into_iter().chain(bar_scale_max(&cells, None, unit)).reduce(f64::max);

    let label = query.metric.label();
    let (title, explanation) = label.split_once(": ").unwrap_or((&label, ""));
    let statistic = match stored.average {
        _ if settings.seed_count_range.1 < 2 => "",
        Average::Median => "median across runs",
        Average::Mean => "per run",
        Average::Verdict | Average::Precise | Average::Pooled => "pooled across runs",
    };
    let mut details = [vec![explanation.into()], describe_filters(&query.narrow), vec![statistic.into()]].concat();
    details.retain(|line| !line.is_empty());
    let column = Column { title: uppercase_first(title), details, bounds: Vec::new(), bar_max };
    Some(Criterion {
        is_more_better: query.metric.is_more_better(),
        is_about_recovery: stored.is_about_recovery(),
        ..Criterion::new(column, cells, Source::Extra)
    })
}

/// Builds the bar for any metric. Durations may range from milliseconds to hours.
pub(super) fn metric_bar(cell: &Cell, unit: Unit) -> Bar {
    let format_value = |value: f64| if unit == Unit::Ms { duration_ms(value) } else { with_unit(value, unit) };
    Bar { note: cell_remarks(cell, &format_value).join("; "), ..bar(cell, &format_value) }
}

/// Names the statistic in a latency column, such as `P99.9 with failures` or `mean`.
fn statistic_label(column: &str, suffix: &str) -> String {
    let name = column.rsplit('.').next().unwrap_or(column).trim_end_matches("_ms");
    Percentile::from_metric_path(column)
        .map_or_else(|| format!("{name}{suffix}"), |percentile| percentile.label(suffix))
}

/// Returns the value of a full-length bar. The scale extends to cover the confidence intervals, but only to about twice
/// the largest value, so that the bars do not become too short. Bars far beyond a bound are clipped to keep the bound
/// visible.
pub(super) fn bar_scale_max(cells: &[Bar], bound: Option<f64>, unit: Unit) -> Option<f64> {
    let values: Vec<f64> = cells.iter().filter_map(|cell| cell.value).filter(|value| value.is_finite()).collect();
    let max = values.iter().copied().chain(bound).reduce(f64::max)?;
    if let Some(bound) = bound.filter(|bound| unit == Unit::Ms && *bound > 0.0 && max > 8.0 * bound) {
        return Some(3.0 * bound);
    }
    let highest_end = cells.iter().filter_map(|cell| cell.interval).map(|(_, high)| high).fold(max, f64::max);
    Some(1.05 * highest_end.min(2.0 * max))
}

fn empty_cell() -> Bar {
    Bar { text: NO_DATA.into(), ..Bar::default() }
}

/// Builds the criterion for a harm. Lost writes get a column only if there are any.
fn harm_criterion(visible: &[&Setting], kind: HarmKind, window: &str) -> Option<Criterion> {
    visible
        .iter()
        .filter_map(|setting| setting.harm(kind))
        .find(|harm| harm.total > 0 || kind != HarmKind::LostWrites)?;
    let cells: Vec<Bar> = visible.iter().map(|setting| harm_bar(kind, setting).unwrap_or_else(empty_cell)).collect();
    let title = Category::Harm(kind).title();
    let details = vec![describe_window(window)];
    let column = Column { title, details, bounds: Vec::new(), bar_max: bar_scale_max(&cells, None, Unit::Fraction) };
    Some(Criterion::new(column, cells, Source::Harm(kind)))
}

fn harm_bar(kind: HarmKind, setting: &Setting) -> Option<Bar> {
    let harm = setting.harm(kind)?;
    let is_rare = (1..harm.runs).contains(&harm.runs_with);
    let note = format!(
        "{} in {} of {}",
        with_commas(harm.total),
        with_commas(harm.runs_with as u64),
        pluralize(harm.runs, "run")
    );
    let note = if is_rare { note } else { String::new() };
    Some(Bar { note, ..bar(&setting.stored.harm_cell(harm), &format_rate) })
}

/// Formats the values of a bound.
#[derive(Clone, Copy)]
struct BoundFormat {
    unit: Unit,
    /// Whether a success rate is shown as a failure rate, so that a longer bar is worse in every column.
    is_inverted: bool,
    limit: Option<f64>,
}

impl BoundFormat {
    fn value(self, value: f64) -> f64 {
        // Rounding removes the floating-point error of the subtraction.
        if self.is_inverted { ((1.0 - value) * 1e12).round() / 1e12 } else { value }
    }

    fn cell(self, setting: &Setting, fit: &BoundFit, bound: &Bound) -> Bar {
        let seeds = setting.fit.as_ref().map_or(0, |fit| fit.seeds);
        let runs = format!("in {} of {}", with_commas(fit.violated_runs as u64), pluralize(seeds, "run"));
        let exceeds_limit = |(value, limit): (f64, f64)| value != limit && (value > limit) == bound.is_upper;
        let has_failed = setting.fit.as_ref().is_some_and(|fit| fit.fit == Fit::Fails);
        let verdict = match fit.fit {
            Fit::Meets => Verdict::Passed,
            Fit::Fails => Verdict::Violated,
            // A setting that violates one bound gets no more seeds, so its other bounds may stay undecided.
            Fit::Undecided
                if has_failed && fit.failed.is_none() && !fit.value.zip(bound.limit).is_some_and(exceeds_limit) =>
            {
                Verdict::None
            }
            Fit::Undecided => Verdict::Undecided,
        };
        if let Some(failed) = fit.failed {
            return Bar { verdict, ..bar(&Cell::from_failure_rate(failed), &format_rate) };
        }
        let Some(value) = fit.value.map(|value| self.value(value)) else {
            // A bound on a property fails without a value if the configuration cannot provide that property, in which
            // case no run checks it. The cell then says that a violation is "possible".
            let is_ruled_out = self.limit.is_none() && fit.fit == Fit::Fails;
            return Bar { verdict, text: if is_ruled_out { "possible" } else { "–" }.into(), ..Bar::default() };
        };
        let interval = fit.low.map(|low| (self.value(low), self.value(fit.high.unwrap_or(f64::INFINITY))));
        let text = match self.limit {
            None if fit.violated_runs > 0 => runs.clone(),
            None => "none".into(),
            Some(limit) if self.unit == Unit::Fraction && (value - limit).abs() > 0.1 * limit => format_rate(value),
            Some(limit) => distinct_from_limit(value, limit, self.unit),
        };
        let passes_on_average = fit.fit == Fit::Meets && fit.violated_runs > 0 && !has_failed;
        Bar {
            value: Some(value),
            interval: if self.limit.is_some() { interval.map(|(a, b)| (a.min(b), a.max(b))) } else { None },
            is_approximate: false,
            text,
            note: if passes_on_average { format!("violated {runs}") } else { String::new() },
            verdict,
        }
    }
}

fn bound_criterion(
    visible: &[&Setting],
    bound_index: usize,
    bound: &Bound,
    category: Option<Category>,
) -> Option<Criterion> {
    let fits: Vec<_> = visible.iter().map(|setting| setting.fit.as_ref()?.bounds.get(bound_index)).collect();
    let is_zero_everywhere =
        fits.iter().all(|fit| fit.is_some_and(|fit| fit.fit != Fit::Fails && fit.value == Some(0.0)));
    if matches!(category, None | Some(Category::Harm(HarmKind::LostWrites))) && bound.is_upper && is_zero_everywhere {
        return None;
    }

    let metric = bound.metric.as_deref().unwrap_or_default();
    let parsed_metric = Metric::from_column(metric);
    let unit = parsed_metric.as_ref().map_or(Unit::Ratio, Metric::unit);
    let display =
        BoundFormat { unit, is_inverted: category == Some(Category::Harm(HarmKind::FailedOperations)), limit: None };
    let display = BoundFormat { limit: bound.limit.map(|limit| display.value(limit)), ..display };
    let mut cells = Vec::new();
    for (setting, fit) in visible.iter().zip(fits) {
        let mut cell = fit.map_or_else(empty_cell, |fit| display.cell(setting, fit, bound));
        if let Some(Category::Harm(kind)) = category
            && cell.value == Some(0.0)
        {
            let zero = setting
                .harm_cell(kind)
                .and_then(|whole| whole.zero_meaning())
                .unwrap_or(ZeroMeaning::NotObserved { runs: 0 });
            cell.text = ZERO_LABELS[zero_label_index(zero)].into();
        }
        cells.push(cell);
    }

    let name = parsed_metric.as_ref().map_or_else(|| bound.text.clone(), Metric::to_string);
    let scope = match (&bound.window, &bound.scope) {
        _ if unit == Unit::Risk => "from the failure rates".into(),
        (window, None) => describe_window(window.as_deref().unwrap_or("all")),
        (Some(window), Some(scope)) => format!("in {window} {scope}"),
        (None, Some(scope)) => scope.clone(),
    };
    let op = metric.split('.').next().unwrap_or_default();
    let (title, detail) = match category {
        Some(category @ Category::Latency(PUTS)) if op != "put" => {
            (category.title(), format!("{} {scope}", statistic_label(metric, &format!(" of {op}s"))))
        }
        Some(category @ Category::Latency(_)) => (category.title(), format!("{} {scope}", statistic_label(metric, ""))),
        Some(_) if display.is_inverted && op != "ops" => (format!("Failed {op}s"), scope),
        Some(category) if unit == Unit::Count => (category.title(), format!("mean per run, {scope}")),
        Some(category) => (category.title(), scope),
        None if bound.metric.is_none() => (name.replace('_', " "), "violations".into()),
        None => (metric_phrase(&format!("{POOLED_PREFIX}{metric}")), scope),
    };

    let sign = bound.symbol(display.is_inverted).unwrap_or_default();
    let limit_label =
        display.limit.map(|value| format!("bound {sign}\u{a0}{}", exact_with_unit(value, unit).replace(' ', "\u{a0}")));
    let column = Column {
        title: if category.is_none() && title.contains('.') { title } else { uppercase_first(&title) },
        details: std::iter::once(detail).chain(limit_label).collect(),
        bounds: display.limit.into_iter().collect(),
        bar_max: if bound.limit.is_some() { bar_scale_max(&cells, display.limit, unit) } else { Some(1.0) },
    };
    let violation_label =
        category.map_or_else(|| format!("violates {name}"), |category| category.violation_label().into());
    Some(Criterion {
        is_latency: unit == Unit::Ms,
        violation_label,
        ..Criterion::new(column, cells, Source::Bound(bound_index))
    })
}
