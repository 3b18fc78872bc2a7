//! Builds the columns of a scorecard: read latency, write latency, staleness, failures, and any other metric that has a
//! bound or appears in the terminal output.

use super::availability::success_during_single_fault;
use super::common::{describe_window, metric_phrase, tail_percentile, unfinished_estimate, uppercase_first};
use super::harms::{bar, format_rate};
use super::settings::{Setting, Settings, window_query};
use crate::campaign::advice::answer::{Bound, BoundFit, Fit};
use crate::campaign::harms::HarmKind;
use crate::cell::{GUARANTEED, NO_DATA, ZERO_LABELS, are_close, cell_remarks, cell_text, zero_label_index};
use crate::results::lookup::{Cell, MIN_REPORTED_FAILURE_RATE, MissingReason, Statistic, ZeroMeaning};

use crate::measure::Metric;
use crate::measure::humanize::{distinct_from_limit, duration_ms, exact_with_unit, pluralize, with_commas, with_unit};
use crate::measure::metrics::{MetricOp, OpClass, Stat, Unit};
use crate::metric_columns::has_custom_table;
use crate::percentile::{Percentile, stat_label};
use crate::plot::scorecard::{Cell as Bar, Column, Verdict};
use crate::results::outcomes::{self, ALL_CLIENTS, GETS, Outcome, PERCENTILES, PUTS, Window};
use crate::results::settings_table::{Average, Column as StoredColumn};
use crate::results::tables::POOLED_PREFIX;
use crate::scope_labels::{describe_filters, describe_scope};

/// The maximum number of columns that stay legible in one column of a paper.
const NARROW_COLUMNS_MAX: usize = 4;

/// A latency or throughput during faults gets a column if it is at least this multiple of the same one before them, or
/// the reverse.
const FAULT_RATIO: f64 = 1.25;

/// Failures after a fault get a column from this rate. Fewer are usual while the clients find the recovered nodes.
const LASTING_FAILURE_RATE: f64 = 0.01;

const THROUGHPUT: Metric = Metric::Throughput(MetricOp::Ops);

/// A quantity by which settings are compared, whether or not it has a bound.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Category {
    MultiGetLatency,
    ReadLatency,
    WriteLatency,
    Harm(HarmKind),
}

const CATEGORIES: [Category; 6] = [
    Category::MultiGetLatency,
    Category::ReadLatency,
    Category::WriteLatency,
    Category::Harm(HarmKind::StaleReads),
    Category::Harm(HarmKind::FailedOperations),
    Category::Harm(HarmKind::LostWrites),
];

impl Category {
    fn from_column(column: &str) -> Option<Category> {
        match column.split('.').collect::<Vec<_>>()[..] {
            ["multi_get", "latency", _] => Some(Category::MultiGetLatency),
            ["get", "latency", _] => Some(Category::ReadLatency),
            ["put" | "update", "latency", _] => Some(Category::WriteLatency),
            [_, "success"] => Some(Category::Harm(HarmKind::FailedOperations)),
            _ => super::harms::harm_kind_for_column(column).map(Category::Harm),
        }
    }

    fn title(self) -> String {
        match self {
            Category::MultiGetLatency => "Multi-get latency".into(),
            Category::ReadLatency => "Read latency".into(),
            Category::WriteLatency => "Write latency".into(),
            Category::Harm(kind) => uppercase_first(kind.words()),
        }
    }

    /// Returns the remark for a setting that violates a bound in this category.
    fn violation_label(self) -> &'static str {
        match self {
            Category::MultiGetLatency => "slow multi-gets",
            Category::ReadLatency => "slow reads",
            Category::WriteLatency => "slow writes",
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
    fn new(column: Column, cells: Vec<Bar>, source: Source) -> Criterion {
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
        let bounded = bound_criteria(visible, bounds, Some(category));
        if bounded.is_empty() {
            criteria.extend(default_criteria(settings, visible, category));
        } else {
            criteria.extend(bounded);
        }
        add_fault_latency(&mut criteria, settings, visible, category);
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
    let extras = CATEGORIES.map(|category| largest_difference_criterion(settings, visible, category));

    // A narrow figure has no room for two extra columns, so each then replaces its category's default column.
    let is_crowded = extras.iter().flatten().count() > 1;
    let mut criteria = Vec::new();
    for (category, extra) in CATEGORIES.into_iter().zip(extras) {
        if extra.is_none() || !is_crowded {
            criteria.extend(default_criteria(settings, visible, category));
        }
        criteria.extend(extra);
        add_fault_latency(&mut criteria, settings, visible, category);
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

fn default_criteria(settings: &Settings, visible: &[&Setting], category: Category) -> Vec<Criterion> {
    Vec::from_iter(match category {
        Category::MultiGetLatency => latency_criterion(settings, visible, "multi_get", category),
        Category::ReadLatency => latency_criterion(settings, visible, "get", category),
        Category::WriteLatency => latency_criterion(settings, visible, "put", category),
        Category::Harm(HarmKind::FailedOperations) => return failure_criteria(settings, visible),
        Category::Harm(kind) => harm_criterion(visible, kind, settings.harm_window()),
    })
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

/// Builds a column for the window or clients in which the settings differ most.
fn largest_difference_criterion(settings: &Settings, visible: &[&Setting], category: Category) -> Option<Criterion> {
    settings.files.values.columns.iter().find_map(|column| {
        let apart = column.apart.as_ref()?;
        // The default columns already cover a single fault's failures, including requests in flight when it began.
        let is_outage = category == Category::Harm(HarmKind::FailedOperations) && apart.clients.is_none();
        if is_outage && visible.iter().any(|setting| single_fault_outcome(settings, setting).is_some()) {
            return None;
        }
        let mut scope = describe_scope(apart, "\"").join(" ");
        // Beside columns for a fault, one without a window would seem to cover that fault too.
        if apart.step.is_none() && apart.window == "all" && outcomes::windows(&settings.files.values.outcomes).len() > 1
        {
            scope = format!("{scope} {}", describe_window("all")).trim().into();
        }
        stored_column_criterion(settings, visible, column, category, &scope)
    })
}

fn outcome_cell(settings: &Settings, setting: &Setting, window: Window, read: &dyn Fn(&Outcome) -> Cell) -> Cell {
    let outcome = outcomes::find(&settings.files.values.outcomes, setting.number, window, ALL_CLIENTS);
    outcome.map_or(Cell::missing(MissingReason::NoData, Statistic::Pooled), read)
}

/// The latencies of one class of operations in the phases of a fault.
struct PhaseLatencies<'a> {
    settings: &'a Settings<'a>,
    visible: &'a [&'a Setting<'a>],
    class: OpClass,
}

impl PhaseLatencies<'_> {
    fn cells(&self, window: Window, stat: Stat) -> Vec<Cell> {
        let read = |outcome: &Outcome| outcome.latency(self.class, stat);
        self.visible.iter().map(|setting| outcome_cell(self.settings, setting, window, &read)).collect()
    }

    /// Returns the bars for `stat`. If a failure rate replaces some latency, the other rows state their rates too, or they
    /// would seem to have no failures.
    fn bars_during_faults(&self, stat: Stat) -> Vec<Bar> {
        let cells = self.cells(Window::During, stat);
        let has_rates = cells.iter().any(|cell| cell.value == Err(MissingReason::TooManyFailures));
        let mut bars = Vec::new();
        for (cell, setting) in cells.iter().zip(self.visible) {
            let mut latency = bar(cell, &|ms| with_unit(ms, Unit::Ms));
            let failed =
                outcome_cell(self.settings, setting, Window::During, &|outcome| outcome.failure_rate(self.class));
            if let Ok(rate @ MIN_REPORTED_FAILURE_RATE..) = failed.value
                && has_rates
                && cell.value.is_ok()
            {
                latency.note = cell_text(&Cell::from_failure_rate(rate), &format_rate);
            }
            bars.push(latency);
        }
        bars
    }

    /// Returns the statistics that may represent the time during faults, in order of preference. Most settings must have
    /// enough samples, or the few that do would look slower than the rest.
    fn candidates(&self) -> Vec<Stat> {
        if let Some(requested) = self.settings.request.percentile {
            return PERCENTILES.into_iter().filter(|stat| stat.word() == requested).collect();
        }
        let mut stats = Vec::new();
        for stat in [Stat::P99, Stat::P999, Stat::P50] {
            let cells = self.cells(Window::During, stat);
            let lacking = cells.iter().filter(|cell| cell.value == Err(MissingReason::TooFewSamples)).count();
            if 2 * lacking < cells.len() {
                stats.push(stat);
            }
        }
        // Only the maximum can show a fault that is too short for P99.
        if !stats.contains(&Stat::P99) {
            stats.push(Stat::Max);
        }
        stats
    }

    /// Returns whether the faults change `stat` in some setting.
    fn is_changed(&self, stat: Stat) -> bool {
        let before = self.cells(Window::Before, stat);
        let maxima_before = self.cells(Window::Before, Stat::Max);
        let during = self.cells(Window::During, stat);
        (0..during.len()).any(|row| match (before[row].value, maxima_before[row].value, during[row].value) {
            // Chance moves a maximum much further, and a shorter phase tends to have a lower one.
            (Ok(before), _, Ok(during)) if stat == Stat::Max => during > 2.0 * before,
            (Ok(before), _, Ok(during)) => before.max(during) > FAULT_RATIO * before.min(during),
            // The time before the fault may be too short for this percentile, which cannot exceed the maximum.
            (Err(_), Ok(maximum), Ok(during)) => during > FAULT_RATIO * maximum,
            (Err(_), Err(_), _) | (_, _, Err(_)) => false,
        })
    }
}

/// Adds the latency of reads or writes during faults, if it differs from that before them and has no column yet.
fn add_fault_latency(criteria: &mut Vec<Criterion>, settings: &Settings, visible: &[&Setting], category: Category) {
    let class = match category {
        _ if settings.files.window.is_some() => return,
        Category::MultiGetLatency => OpClass::MultiGet,
        Category::ReadLatency => GETS,
        Category::WriteLatency => PUTS,
        Category::Harm(_) => return,
    };
    let latencies = PhaseLatencies { settings, visible, class };
    let Some(stat) = latencies.candidates().into_iter().find(|stat| latencies.is_changed(*stat)) else { return };

    let cells = latencies.bars_during_faults(stat);
    let detail = format!("{} {}", stat_label(stat), describe_window("during"));
    let is_duplicate = |criterion: &Criterion| {
        let texts = criterion.cells.iter().map(|cell| &cell.text);
        criterion.column.title == category.title()
            && (criterion.column.details[0] == detail || texts.eq(cells.iter().map(|cell| &cell.text)))
    };
    if !criteria.iter().any(is_duplicate) {
        let bar_max = bar_scale_max(&cells, None, Unit::Ms);
        let column = Column { title: category.title(), details: vec![detail], bounds: Vec::new(), bar_max };
        let after = describe_window("after");
        let is_later = |other: &Column| other.title == column.title && other.details[0].ends_with(&after);
        let position = criteria.iter().position(|criterion| is_later(&criterion.column)).unwrap_or(criteria.len());
        criteria.insert(position, Criterion { is_latency: true, ..Criterion::new(column, cells, Source::Pooled) });
    }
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

fn latency_criterion(settings: &Settings, visible: &[&Setting], op: &str, category: Category) -> Option<Criterion> {
    let window = settings.latency_window();
    let percentile = tail_percentile(settings, op, window, false)?;
    let metric = percentile.column_name();
    let cells: Vec<_> = visible
        .iter()
        .map(|setting| bar(&setting.column_cell(&metric, window), &|ms| with_unit(ms, Unit::Ms)))
        .collect();
    let details = vec![format!("{} {}", percentile.label(""), describe_window(window))];
    let column =
        Column { title: category.title(), details, bounds: Vec::new(), bar_max: bar_scale_max(&cells, None, Unit::Ms) };
    let source = if percentile.is_median_of_runs { Source::Medians } else { Source::Pooled };
    Some(Criterion { is_latency: true, ..Criterion::new(column, cells, source) })
}

/// Builds a criterion from a column of the terminal table, if it is in `category`. `scope` names its window or clients.
fn stored_column_criterion(
    settings: &Settings,
    visible: &[&Setting],
    stored: &StoredColumn,
    category: Category,
    scope: &str,
) -> Option<Criterion> {
    let (detail, unit) = match (category, Percentile::from_table_column(stored)) {
        (Category::ReadLatency, Some(percentile @ Percentile { op: "get", .. }))
        | (Category::WriteLatency, Some(percentile @ Percentile { op: "put", .. })) => {
            (format!("{} {scope}", percentile.label("")), Unit::Ms)
        }
        (Category::Harm(kind), _) if kind.key() == stored.of => (scope.into(), Unit::Fraction),
        _ => return None,
    };
    let format_value = |value: f64| if unit == Unit::Fraction { format_rate(value) } else { with_unit(value, unit) };
    let cells: Vec<_> =
        visible.iter().map(|setting| bar(&settings.files.values.cell(stored, setting.number), &format_value)).collect();
    let bar_max = bar_scale_max(&cells, None, unit);
    let column = Column { title: category.title(), details: vec![detail], bounds: Vec::new(), bar_max };
    Some(Criterion { is_latency: unit == Unit::Ms, ..Criterion::new(column, cells, Source::Pooled) })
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
        Some(category @ Category::WriteLatency) if op != "put" => {
            (category.title(), format!("{} {scope}", statistic_label(metric, &format!(" of {op}s"))))
        }
        Some(category @ (Category::MultiGetLatency | Category::ReadLatency | Category::WriteLatency)) => {
            (category.title(), format!("{} {scope}", statistic_label(metric, "")))
        }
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
