//! Builds the columns of a scorecard from those of the sweep's tables, and from its bounds.

use dynamo_sim_campaign::advice::BoundExt;
use dynamo_sim_campaign::advice::{Bound, BoundFit, Fit, SettingFit};
use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_campaign::statistics::{Cell, MissingReason, ZeroMeaning};
use dynamo_sim_core::measure::humanize::{
    distinct_from_limit, duration_ms, exact_with_unit, pluralize, with_commas, with_unit,
};
use dynamo_sim_core::measure::{Metric, OpClass, Stat, Unit};
use dynamo_sim_plot::scorecard::{Cell as Bar, Column, Verdict};
use dynamo_sim_results::outcomes::{ALL_CLIENTS, GETS, PERCENTILES, PUTS, PercentileBasis, Window, needs_maximum};
use dynamo_sim_results::{Average, Column as StoredColumn, ColumnScope};
use dynamo_sim_scenario::show::POOLED_PREFIX;

use super::common::{describe_window, metric_phrase, unfinished_estimate, uppercase_first};
use super::harms::{bar, format_rate};
use super::settings::{Setting, Settings};
use super::table_cells::{Latency, failure_mark, table_rows};
use crate::cell::{GUARANTEED, NO_DATA, ZERO_LABELS, are_close, cell_remarks, cell_text, zero_label_index};
use crate::columns::measures::{differs, differs_from_before};
use crate::columns::worst_clients::{Gap, widest_gap};
use crate::outcome_tables::labels::displayed_fit;
use crate::outcome_tables::measure::Measure;
use crate::percentile::Percentile;
use crate::scope_labels::{describe_filters, describe_scope};

/// Beyond this many columns, cells wrap, so only requested metrics are added.
const COLUMNS_MAX: usize = 8;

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

/// A scorecard column with its cells.
#[derive(Default)]
pub(super) struct Criterion {
    pub column: Column,
    /// One cell per displayed setting.
    pub cells: Vec<Bar>,
    /// The index of the column's bound in the sweep's recommendation.
    pub bound: Option<usize>,
    /// Whether a higher value is better, as for throughput.
    pub is_more_better: bool,
    pub is_about_recovery: bool,
    /// The remark on a setting that violates this criterion's bound.
    pub violation_label: String,
}

impl Criterion {
    fn new(title: String, details: Vec<String>, cells: Vec<Bar>) -> Criterion {
        let bar_max = bar_scale_max(&cells, None);
        Criterion { column: Column { title, details, bounds: Vec::new(), bar_max }, cells, ..Criterion::default() }
    }

    /// Returns whether `other` has the same values, within 5 %.
    fn repeats(&self, other: &Criterion) -> bool {
        self.cells.iter().zip(&other.cells).all(|(own, theirs)| match (own.value, theirs.value) {
            (Some(own), Some(theirs)) => are_close(&[own, theirs]),
            (own, theirs) => own == theirs,
        })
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
    let bounds = settings.answer.map_or(&[][..], |answer| &answer.bounds);
    // Bounds replace the clients that are worst off, since they say what matters.
    let has_gap = bounds.is_empty() && settings.files.window.is_none();
    let is_visible = |number| has_gap && visible.iter().any(|setting| setting.number == number);
    let builder = Builder { settings, visible, bounds, gap: widest_gap(&settings.files.values, is_visible) };
    let mut criteria = Vec::new();
    for category in CATEGORIES {
        let bounded = builder.bound_criteria(Some(category));
        let mut from_table = match category {
            Category::Latency(class) => builder.latency_criteria(class, !bounded.is_empty()),
            Category::Harm(kind) if bounded.is_empty() => builder.harm_criteria(kind),
            Category::Harm(_) => Vec::new(),
        };
        from_table.retain(|criterion| !bounded.iter().any(|other| criterion.repeats(other)));
        criteria.extend(bounded);
        criteria.extend(from_table);
    }
    criteria.extend(builder.bound_criteria(None));
    if !builder.has_bound_on(&Measure::Throughput.metric()) {
        criteria.extend(builder.throughput_criteria());
    }
    if settings.files.window.is_none() {
        builder.add_metrics(&mut criteria);
    }
    criteria
}

struct Builder<'a> {
    settings: &'a Settings<'a>,
    visible: &'a [&'a Setting<'a>],
    bounds: &'a [Bound],
    gap: Option<Gap<'a>>,
}

impl Builder<'_> {
    fn has_bound_on(&self, metric: &Metric) -> bool {
        self.bounds.iter().any(|bound| bound.metric == Some(metric.column()))
    }

    /// Builds the columns for the bounds in `category`, or for uncategorized bounds if it is `None`.
    fn bound_criteria(&self, category: Option<Category>) -> Vec<Criterion> {
        let mut criteria = Vec::new();
        for (index, bound) in self.bounds.iter().enumerate() {
            if bound.metric.as_deref().and_then(Category::from_column) == category {
                criteria.extend(bound_criterion(self.settings, self.visible, index, bound, category));
            }
        }
        criteria
    }

    /// Returns whether the faults change a measure in this phase, in any setting.
    fn is_changed(&self, measure: Measure, phase: Window) -> bool {
        self.settings.files.window.is_none()
            && table_rows(self.visible, phase.key())
                .iter()
                .any(|row| differs_from_before(&self.settings.files.values.outcomes, row, measure))
    }

    /// Returns whether the faults change a latency. Most settings must have enough samples for it, or else the few that
    /// do would look slower.
    fn is_latency_changed(&self, class: OpClass, stat: Stat) -> bool {
        let rows = table_rows(self.visible, Window::During.key());
        let lacking = rows.iter().filter(|row| row.latency(class, stat).value == Err(MissingReason::TooFewSamples));
        2 * lacking.count() < self.visible.len() && self.is_changed(Measure::Latency(class, stat), Window::During)
    }

    /// Returns the window and clients that are worst off, if that is by a measure that `is_match` accepts.
    fn worst_scope(&self, is_match: impl Fn(Measure) -> bool) -> Option<ColumnScope> {
        let worst = self.gap.as_ref().filter(|gap| is_match(gap.measure))?.worst;
        Some(ColumnScope { clients: Some(worst.clients.clone()), ..window_scope(worst.window.key()) })
    }

    /// Selects one percentile for all columns of these operations. It is the first that the faults change, and otherwise
    /// that of a bound or of the worst clients, or the highest in which the settings differ.
    fn select_latency(&self, class: OpClass) -> Option<Latency> {
        let window = self.settings.latency_window();
        let rows = table_rows(self.visible, window);
        let mut latency = Latency::select(self.settings, class, PercentileBasis::Successes, &rows, window)?;
        if latency.stored.is_some() || self.settings.request.percentile.is_some() {
            return Some(latency);
        }

        let bounded = self.bounds.iter().filter_map(|bound| Metric::from_column(bound.metric.as_ref()?));
        let bounded = bounded.filter_map(|metric| {
            let mut stats = PERCENTILES.into_iter().chain([Stat::P90]);
            stats.find(|&stat| [class.latency_metric(stat), Measure::Latency(class, stat).metric()].contains(&metric))
        });

        let worst = self.gap.as_ref().and_then(|gap| gap.measure.latency()).filter(|(of, _)| *of == class);
        let lower = PERCENTILES.into_iter().rev().skip_while(|stat| *stat != latency.stat);
        let differing = lower.filter(|stat| differs(Measure::Latency(class, *stat), &rows));
        let preferred = bounded.chain(worst.map(|(_, stat)| stat)).chain(differing).next();

        let mut stats = Vec::from_iter(preferred.into_iter().chain([Stat::P99, Stat::P999, Stat::P50]));
        // Only the maximum can show a fault that is too short for P99.
        let during = table_rows(self.visible, Window::During.key());
        if during.iter().any(|row| needs_maximum(&self.settings.files.values.outcomes, row, class)) {
            stats.push(Stat::Max);
        }
        let changed = stats.into_iter().find(|stat| self.is_latency_changed(class, *stat));
        latency.stat = changed.or(preferred).unwrap_or(latency.stat);
        Some(latency)
    }

    /// Builds the columns for the usual latency, the latency during faults if they change it, and that of the clients
    /// that are worst off. A bound replaces the first if it would be alone.
    fn latency_criteria(&self, class: OpClass, has_bound: bool) -> Vec<Criterion> {
        let Some(latency) = self.select_latency(class) else { return Vec::new() };
        let category = Category::Latency(class);
        let mut scopes = vec![window_scope(self.settings.latency_window())];
        if self.is_latency_changed(class, latency.stat) {
            scopes.push(window_scope(Window::During.key()));
        } else if has_bound {
            return Vec::new();
        }
        scopes.extend(self.worst_scope(|measure| measure.latency().is_some_and(|(of, _)| of == class)));

        let mut criteria = Vec::new();
        for scope in &scopes {
            let clients = scope.clients.as_deref().unwrap_or(ALL_CLIENTS);
            let cells = self.visible.iter().map(|setting| latency.cell(setting, &scope.window, clients));
            let bars = cells.map(|cell| with_mark(bar(&cell, &|ms| with_unit(ms, Unit::Ms)), failure_mark(&cell)));
            let detail = format!("{} {}", latency.name(), scope_label(scope));
            criteria.push(Criterion::new(category.title(), vec![detail], bars.collect()));
        }

        // On scales of their own, a slower phase could have the shorter bars.
        let longest = criteria.iter().filter_map(|criterion| criterion.column.bar_max).reduce(f64::max);
        for criterion in &mut criteria {
            criterion.column.bar_max = longest;
        }
        criteria
    }

    /// Builds a harm's columns: for whole runs, for the phases in which it rises, and for the worst clients.
    /// Lost writes get a column only if there are any.
    fn harm_criteria(&self, kind: HarmKind) -> Vec<Criterion> {
        let totals: Vec<_> = self.visible.iter().filter_map(|setting| Some(setting.harm(kind)?.total)).collect();
        let total: u64 = totals.iter().sum();
        if totals.is_empty() || total == 0 && kind == HarmKind::LostWrites {
            return Vec::new();
        }

        let is_stale = kind == HarmKind::StaleReads;
        let measure = if is_stale { Measure::Stale } else { Measure::FailedOperations };
        let mut scopes = Vec::new();
        let mut total_in_phases = 0;
        for phase in [Window::During, Window::After] {
            if kind != HarmKind::LostWrites && self.is_changed(measure, phase) {
                scopes.push(window_scope(phase.key()));
                for row in table_rows(self.visible, phase.key()) {
                    total_in_phases += if is_stale { row.stale } else { row.failed };
                }
            }
        }
        scopes.extend(self.worst_scope(|worst| kind != HarmKind::LostWrites && worst == measure));

        let title = Category::Harm(kind).title();
        let mut criteria = Vec::new();
        // If those phases have every occurrence, the whole run would only dilute their rates.
        if total == 0 || total > total_in_phases {
            let bars = self.visible.iter().map(|setting| harm_bar(kind, setting).unwrap_or_else(empty_cell));
            let detail = describe_window(self.settings.harm_window());
            criteria.push(Criterion::new(title.clone(), vec![detail], bars.collect()));
        }
        for scope in &scopes {
            let clients = scope.clients.as_deref().unwrap_or(ALL_CLIENTS);
            let cells = self.visible.iter().map(|setting| setting.harm_rate(kind, &scope.window, clients));
            let bars = cells.map(|cell| cell.map_or_else(empty_cell, |cell| bar(&cell, &format_rate)));
            criteria.push(Criterion::new(title.clone(), vec![scope_label(scope)], bars.collect()));
        }
        criteria
    }

    /// Builds the columns for the throughput of closed-loop clients: in whole runs, and during faults if they change it.
    fn throughput_criteria(&self) -> Vec<Criterion> {
        let is_closed_loop = table_rows(self.visible, "all").iter().any(|row| row.throughput_per_s.is_some());
        if !is_closed_loop || self.settings.files.window.is_some() {
            return Vec::new();
        }
        let mut windows = vec![Window::Whole.key()];
        if self.is_changed(Measure::Throughput, Window::During) {
            windows.push(Window::During.key());
        }

        let mut criteria = Vec::new();
        for window in windows {
            let cells = self.visible.iter().map(|setting| setting.table_cell(Measure::Throughput, window, ALL_CLIENTS));
            let bars = cells.map(|cell| metric_bar(&cell, Unit::PerSecond)).collect();
            let criterion = Criterion::new("Throughput".into(), vec![describe_window(window)], bars);
            criteria.push(Criterion { is_more_better: true, ..criterion });
        }
        criteria
    }

    /// Adds the named and other metrics that no category or bound covers.
    fn add_metrics(&self, criteria: &mut Vec<Criterion>) {
        for column in self.settings.columns.metrics() {
            let is_covered = column.query().is_none_or(|query| self.has_bound_on(&query.metric))
                || Category::from_column(&column.of).is_some()
                || Percentile::from_table_column(column).is_some();
            // R, W and N configure no mechanism, and bounds say what matters apart from the recovery.
            let is_relevant =
                !self.settings.only_quorums_vary && (self.bounds.is_empty() || column.is_about_recovery());
            if !is_covered && (column.asked || is_relevant && criteria.len() < COLUMNS_MAX) {
                criteria.extend(extra_criterion(self.settings, self.visible, column));
            }
        }
    }
}

fn window_scope(window: &str) -> ColumnScope {
    ColumnScope { window: window.into(), clients: None, step: None }
}

/// Names the window and clients of a column. Beside columns for a fault, one without a window would seem to cover that
/// fault too.
fn scope_label(scope: &ColumnScope) -> String {
    let mut parts = describe_scope(scope, "\"");
    if scope.step.is_none() && scope.window == "all" {
        parts.push(describe_window("all"));
    }
    parts.join(" ")
}

/// Writes the failure rate below a latency that needs it.
fn with_mark(mut bar: Bar, marked_failure_rate: Option<f64>) -> Bar {
    if let Some(failed) = marked_failure_rate
        && bar.value.is_some_and(f64::is_finite)
    {
        let separator = if bar.note.is_empty() { "" } else { "; " };
        bar.note = format!("{}{separator}{}", bar.note, cell_text(&Cell::from_failure_rate(failed), &format_rate));
    }
    Bar { marked_failure_rate, ..bar }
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
    let bar_max = lower_bounds.into_iter().chain(bar_scale_max(&cells, None)).reduce(f64::max);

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
        column,
        cells,
        is_more_better: query.metric.is_more_better(),
        is_about_recovery: stored.is_about_recovery(),
        ..Criterion::default()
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
/// the largest value, so that the bars do not become too short. Bars far beyond the `limit` of a time are clipped to keep
/// it visible.
pub(super) fn bar_scale_max(cells: &[Bar], limit: Option<(f64, Unit)>) -> Option<f64> {
    let values: Vec<f64> = cells.iter().filter_map(|cell| cell.value).filter(|value| value.is_finite()).collect();
    let max = values.iter().copied().chain(limit.map(|(limit, _)| limit)).reduce(f64::max)?;
    if let Some((limit, Unit::Ms)) = limit
        && limit > 0.0
        && max > 8.0 * limit
    {
        return Some(3.0 * limit);
    }
    let highest_end = cells.iter().filter_map(|cell| cell.interval).map(|(_, high)| high).fold(max, f64::max);
    Some(1.05 * highest_end.min(2.0 * max))
}

fn empty_cell() -> Bar {
    Bar { text: NO_DATA.into(), ..Bar::default() }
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

    fn cell(self, settings: &Settings, setting_fit: &SettingFit, fit: &BoundFit, bound: &Bound) -> Bar {
        let runs = format!("in {} of {}", with_commas(fit.violated_runs as u64), pluralize(setting_fit.seeds, "run"));
        let exceeds_limit = |(value, limit): (f64, f64)| value != limit && (value > limit) == bound.is_upper;
        let is_within_limit = fit.failed.is_none() && !fit.value.zip(bound.limit).is_some_and(exceeds_limit);
        let has_failed = setting_fit.fit == Fit::Fails;
        let verdict = match (fit.fit, displayed_fit(&settings.files.values, setting_fit)) {
            (Fit::Meets, _) | (Fit::Undecided, Fit::Meets) => Verdict::Passed,
            (Fit::Fails, _) => Verdict::Violated,
            // With too few seeds to decide a bound, the runs decide.
            (Fit::Undecided, Fit::Fails) if !has_failed && fit.violated_runs > 0 => Verdict::Violated,
            // A setting that violates one bound gets no more seeds, so its other bounds may stay undecided.
            (Fit::Undecided, Fit::Fails) if is_within_limit => Verdict::None,
            (Fit::Undecided, Fit::Fails | Fit::Undecided) => Verdict::Undecided,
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
        let is_decided = matches!(verdict, Verdict::Passed | Verdict::Violated) && !has_failed;
        let hides_violations = is_decided && self.limit.is_some() && is_within_limit && fit.violated_runs > 0;
        Bar {
            value: Some(value),
            interval: if self.limit.is_some() { interval.map(|(a, b)| (a.min(b), a.max(b))) } else { None },
            text,
            note: if hides_violations { format!("violated {runs}") } else { String::new() },
            verdict,
            ..Bar::default()
        }
    }
}

fn bound_criterion(
    settings: &Settings,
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
        let mut cell = match (&setting.fit, fit) {
            (Some(setting_fit), Some(fit)) => display.cell(settings, setting_fit, fit, bound),
            (None, _) | (_, None) => empty_cell(),
        };
        if let Some(Category::Harm(kind)) = category
            && cell.value == Some(0.0)
        {
            let zero = setting
                .harm_cell(kind)
                .and_then(|whole| whole.zero_meaning())
                .unwrap_or(ZeroMeaning::NotObserved { runs: 0 });
            cell.text = ZERO_LABELS[zero_label_index(zero)].into();
        }
        cells.push(with_mark(cell, setting.bound_mark(bound)));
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
        bar_max: display.limit.map_or(Some(1.0), |limit| bar_scale_max(&cells, Some((limit, unit)))),
    };
    let violation_label =
        category.map_or_else(|| format!("violates {name}"), |category| category.violation_label().into());
    Some(Criterion { column, cells, bound: Some(bound_index), violation_label, ..Criterion::default() })
}
