//! Builds the columns of a scorecard: read latency, write latency, staleness, failures, and any other metric that has a
//! bound or appears in the terminal output.

use super::availability::success_during_single_fault;
use super::common::{capital, metric_words, tail, unfinished_estimate, window_words};
use super::harms::{bar, share_text};
use super::settings::{Setting, Settings};
use crate::campaign::advice::answer::{Bound, BoundFit, Fit};
use crate::campaign::harms::HarmKind;
use crate::results::numbers::{Cell, Zero};
use crate::view::cell::{NO_DATA, ZERO_LABELS, remarks, shelf};

use crate::measure::Metric;
use crate::measure::humanize::{distinct_from_limit, duration_ms, exact_with_unit, pluralize, with_commas, with_unit};
use crate::measure::metrics::Unit;
use crate::plot::scorecard::{Cell as Bar, Column, Verdict};
use crate::results::outcomes::{self, ALL_CLIENTS, Outcome, Window};
use crate::results::settings_table::{Average, Column as StoredColumn};
use crate::results::summary::SummaryOfSweep;
use crate::results::tables::POOLED;
use crate::view::percentile::Percentile;
use crate::view::place::{narrow_words, place_words};

/// The maximum number of columns that stay legible in one column of a paper.
const NARROW_COLUMNS_MAX: usize = 4;

/// A quantity by which settings are compared, whether or not it has a bound.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Concern {
    MultiGetLatency,
    ReadLatency,
    WriteLatency,
    Harm(HarmKind),
}

const CONCERNS: [Concern; 6] = [
    Concern::MultiGetLatency,
    Concern::ReadLatency,
    Concern::WriteLatency,
    Concern::Harm(HarmKind::StaleReads),
    Concern::Harm(HarmKind::FailedOperations),
    Concern::Harm(HarmKind::LostWrites),
];

impl Concern {
    fn from_column(column: &str) -> Option<Concern> {
        match column.split('.').collect::<Vec<_>>()[..] {
            ["multi_get", "latency", _] => Some(Concern::MultiGetLatency),
            ["get", "latency", _] => Some(Concern::ReadLatency),
            ["put" | "update", "latency", _] => Some(Concern::WriteLatency),
            [_, "success"] => Some(Concern::Harm(HarmKind::FailedOperations)),
            _ => super::harms::kind_of(column).map(Concern::Harm),
        }
    }

    fn title(self) -> String {
        match self {
            Concern::MultiGetLatency => "Multi-get latency".into(),
            Concern::ReadLatency => "Read latency".into(),
            Concern::WriteLatency => "Write latency".into(),
            Concern::Harm(kind) => capital(kind.words()),
        }
    }

    /// Returns the remark for a setting that violates a bound in this category.
    fn complaint(self) -> &'static str {
        match self {
            Concern::MultiGetLatency => "slow multi-gets",
            Concern::ReadLatency => "slow reads",
            Concern::WriteLatency => "slow writes",
            Concern::Harm(HarmKind::FailedOperations) => "failures",
            Concern::Harm(kind) => kind.words(),
        }
    }
}

/// The origin of a column's values.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Source {
    Medians,
    Pooled,
    Harm(HarmKind),
    /// A mechanism's metric, or one that the user requested.
    Named,
    /// The index of a bound in the sweep's recommendation.
    Bound(usize),
}

/// A scorecard column with its cells.
pub struct Criterion {
    pub column: Column,
    /// One cell per displayed setting.
    pub cells: Vec<Bar>,
    pub source: Source,
    pub is_latency: bool,
    /// The remark on a setting that violates this criterion's bound.
    pub complaint: String,
}

/// Builds the columns for the `visible` settings. A bound that no run came near is omitted as uninformative.
pub fn all(settings: &Settings, visible: &[&Setting]) -> Vec<Criterion> {
    let bounds = settings.answer.as_ref().map_or(&[][..], |answer| &answer.bounds);
    if bounds.is_empty() {
        return criteria_without_bounds(settings, visible);
    }

    // Bounds say which metrics matter to the user, so only fault recovery is added.
    let mut criteria = Vec::new();
    for category in CONCERNS {
        let bounded = bound_criteria(visible, bounds, Some(category));
        if bounded.is_empty() {
            criteria.extend(default_criteria(settings, visible, category));
        } else {
            criteria.extend(bounded);
        }
    }
    criteria.extend(bound_criteria(visible, bounds, None));
    if !settings.are_quorums {
        let bounded: Vec<_> = bounds.iter().filter_map(|bound| Metric::from_column(bound.metric.as_ref()?)).collect();
        for column in settings.files.values.mechanisms.iter().filter(|column| column.is_about_recovery()) {
            if bounded.iter().all(|metric| metric.to_string() != column.of) {
                criteria.extend(named_criterion(settings, visible, column));
            }
        }
    }
    criteria
}

fn criteria_without_bounds(settings: &Settings, visible: &[&Setting]) -> Vec<Criterion> {
    let mut extras = CONCERNS.map(|category| criterion_where_settings_differ(settings, visible, category));
    // If no window or client group stands out, there is room for read latency during faults.
    if settings.files.values.columns.iter().all(|column| column.apart.is_none()) {
        extras =
            CONCERNS.map(
                |category| if category == Concern::ReadLatency { reads_during_faults(settings, visible) } else { None },
            );
    }

    // A narrow figure has no room for two extra columns, so each then replaces its category's default column.
    let is_crowded = extras.iter().flatten().count() > 1;
    let mut criteria = Vec::new();
    for (category, extra) in CONCERNS.into_iter().zip(extras) {
        if extra.is_none() || !is_crowded {
            criteria.extend(default_criteria(settings, visible, category));
        }
        criteria.extend(extra);
    }

    let mut extra_stored = named_columns(&settings.files.values);
    // Quorum sizes don't configure repair, so drop the recovery columns to fit one column of a paper.
    if settings.are_quorums && criteria.len() >= NARROW_COLUMNS_MAX {
        extra_stored.retain(|column| column.asked || !column.is_about_recovery());
    }
    criteria.extend(extra_stored.into_iter().filter_map(|column| named_criterion(settings, visible, column)));
    criteria
}

fn default_criteria(settings: &Settings, visible: &[&Setting], category: Concern) -> Vec<Criterion> {
    Vec::from_iter(match category {
        Concern::MultiGetLatency => latency_criterion(settings, visible, "multi_get", category),
        Concern::ReadLatency => latency_criterion(settings, visible, "get", category),
        Concern::WriteLatency => latency_criterion(settings, visible, "put", category),
        Concern::Harm(HarmKind::FailedOperations) => return failure_criteria(settings, visible),
        Concern::Harm(kind) => harm_criterion(visible, kind, settings.harm_window()),
    })
}

/// Returns the outcome for all clients during a setting's fault, or `None` if the sweep has several faults.
fn single_fault_outcome<'a>(settings: &Settings<'a>, setting: &Setting) -> Option<&'a Outcome> {
    if !settings.numbers.has_single_fault() {
        return None;
    }
    outcomes::find(&settings.files.values.outcomes, setting.number, Window::During, ALL_CLIENTS)
}

/// Builds the failure columns for a single fault and for whole runs, omitting either if it would add nothing.
fn failure_criteria(settings: &Settings, visible: &[&Setting]) -> Vec<Criterion> {
    const KIND: HarmKind = HarmKind::FailedOperations;
    let mut cells = Vec::new();
    let mut needs_whole_runs = false;
    for setting in visible {
        if let Some(during) = single_fault_outcome(settings, setting) {
            needs_whole_runs |= setting.harm(KIND).is_some_and(|whole_run| whole_run.total > during.failed);
            let interval = success_during_single_fault(setting).and_then(|success| success.complement().interval);
            let cell = setting.stored.with_zero_of(KIND, Cell { interval, ..during.harm(KIND) });
            cells.push(bar(&cell, &share_text));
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
            title: Concern::Harm(KIND).title(),
            details: vec![window_words("during")],
            bounds: Vec::new(),
            bar_max: full_bar(&cells, None, Unit::Fraction),
        };
        criteria.push(Criterion { column, cells, source: Source::Pooled, is_latency: false, complaint: String::new() });
    }
    criteria
}

/// Builds a column for the window or clients in which the settings differ most.
fn criterion_where_settings_differ(settings: &Settings, visible: &[&Setting], category: Concern) -> Option<Criterion> {
    settings.files.values.columns.iter().find_map(|column| {
        let apart = column.apart.as_ref()?;
        // The default columns already cover a single fault's failures, including requests in flight when it began.
        let is_outage = category == Concern::Harm(HarmKind::FailedOperations) && apart.clients.is_none();
        if is_outage && visible.iter().any(|setting| single_fault_outcome(settings, setting).is_some()) {
            return None;
        }
        let scope = place_words(apart, "\"").join(" ");
        stored_column_criterion(settings, visible, column, category, &scope)
    })
}

fn reads_during_faults(settings: &Settings, visible: &[&Setting]) -> Option<Criterion> {
    let columns = settings.files.values.columns.iter();
    let mut during = columns.filter(|column| column.narrowed == "in during" && !column.is_hidden && !column.asked);
    during.find_map(|column| {
        stored_column_criterion(settings, visible, column, Concern::ReadLatency, &window_words("during"))
    })
}

/// Builds the columns for the bounds in `category`, or for uncategorized bounds if it is `None`.
fn bound_criteria(visible: &[&Setting], bounds: &[Bound], category: Option<Concern>) -> Vec<Criterion> {
    let mut criteria = Vec::new();
    for (index, bound) in bounds.iter().enumerate() {
        if bound.metric.as_deref().and_then(Concern::from_column) == category {
            criteria.extend(bound_criterion(visible, index, bound, category));
        }
    }
    criteria
}

/// Returns the terminal output's columns other than client outcomes: requested metrics and mechanism metrics.
fn named_columns(sweep: &SummaryOfSweep) -> Vec<&StoredColumn> {
    let mut columns: Vec<_> = sweep.columns.iter().filter(|column| column.asked && !column.is_hidden).collect();
    if !sweep.has_show || columns.is_empty() {
        for column in &sweep.mechanisms {
            if columns.iter().all(|known| known.query() != column.query()) {
                columns.push(column);
            }
        }
    }
    columns.retain(|column| Concern::from_column(&column.of).is_none() && Percentile::in_table(column).is_none());
    columns
}

fn named_criterion(settings: &Settings, visible: &[&Setting], stored: &StoredColumn) -> Option<Criterion> {
    let query = stored.query()?;
    let unit = query.metric.unit();
    let sweep = &settings.files.values;
    let mut cells = Vec::new();
    let mut lower_bounds = Vec::new();
    for setting in visible {
        let mut cell = sweep.cell(stored, setting.number);
        // Stored columns have no intervals.
        if settings.numbers.has_mean_intervals {
            let from_runs = settings.numbers.cell(&query, setting.number);
            if from_runs.statistic == cell.statistic {
                cell.interval = from_runs.interval;
            }
        }
        cells.push(metric_bar(&cell, unit));
        if let Some((_, Some((low, _)))) = unfinished_estimate(&cell) {
            lower_bounds.push(low);
        }
    }
    // Scale to unfinished durations too, or a quick recovery would get as long a bar as they do.
    let bar_max = lower_bounds.into_iter().chain(full_bar(&cells, None, unit)).reduce(f64::max);

    let label = query.metric.label();
    let (title, explanation) = label.split_once(": ").unwrap_or((&label, ""));
    let statistic = match stored.average {
        _ if settings.seeds.1 < 2 => "",
        Average::Median => "median of the runs",
        Average::Mean => "per run",
        Average::Verdict | Average::Precise | Average::Pooled => "in all runs",
    };
    let mut details = [vec![explanation.into()], narrow_words(&query.narrow), vec![statistic.into()]].concat();
    details.retain(|line| !line.is_empty());
    let column = Column { title: capital(title), details, bounds: Vec::new(), bar_max };
    Some(Criterion { column, cells, source: Source::Named, is_latency: false, complaint: String::new() })
}

/// Builds the bar for any metric. Durations may range from milliseconds to hours.
pub(super) fn metric_bar(cell: &Cell, unit: Unit) -> Bar {
    let format_value = |value: f64| if unit == Unit::Ms { duration_ms(value) } else { with_unit(value, unit) };
    Bar { note: remarks(cell, &format_value).join("; "), ..bar(cell, &format_value) }
}

/// Names the statistic in a latency column, such as `P99.9 with failures` or `mean`.
fn statistic(column: &str, suffix: &str) -> String {
    let name = column.rsplit('.').next().unwrap_or(column).trim_end_matches("_ms");
    Percentile::of_metric(column).map_or_else(|| format!("{name}{suffix}"), |percentile| percentile.label(suffix))
}

/// Returns the value of a full-length bar. Bars far beyond a bound are clipped to keep the bound visible.
fn full_bar(cells: &[Bar], bound: Option<f64>, unit: Unit) -> Option<f64> {
    let values: Vec<f64> = cells.iter().filter_map(|cell| cell.value).filter(|value| value.is_finite()).collect();
    let max = values.iter().copied().chain(bound).reduce(f64::max)?;
    Some(
        bound
            .filter(|bound| unit == Unit::Ms && *bound > 0.0 && max > 8.0 * bound)
            .map_or(1.1 * max, |bound| 3.0 * bound),
    )
}

fn empty_cell() -> Bar {
    Bar { text: NO_DATA.into(), ..Bar::default() }
}

fn latency_criterion(settings: &Settings, visible: &[&Setting], op: &str, category: Concern) -> Option<Criterion> {
    let window = settings.latency_window();
    let percentile = tail(settings, op, window, false)?;
    let metric = percentile.column();
    let cells: Vec<_> =
        visible.iter().map(|setting| bar(&setting.column(&metric, window), &|ms| with_unit(ms, Unit::Ms))).collect();
    let details = vec![format!("{} {}", percentile.label(""), window_words(window))];
    let column =
        Column { title: category.title(), details, bounds: Vec::new(), bar_max: full_bar(&cells, None, Unit::Ms) };
    let source = if percentile.is_median_of_runs { Source::Medians } else { Source::Pooled };
    Some(Criterion { column, cells, source, is_latency: true, complaint: String::new() })
}

/// Builds a criterion from a column of the terminal table, if it is in `category`. `scope` names its window or clients.
fn stored_column_criterion(
    settings: &Settings,
    visible: &[&Setting],
    stored: &StoredColumn,
    category: Concern,
    scope: &str,
) -> Option<Criterion> {
    let (detail, unit) = match (category, Percentile::in_table(stored)) {
        (Concern::ReadLatency, Some(percentile @ Percentile { op: "get", .. }))
        | (Concern::WriteLatency, Some(percentile @ Percentile { op: "put", .. })) => {
            (format!("{} {scope}", percentile.label("")), Unit::Ms)
        }
        (Concern::Harm(kind), _) if kind.key() == stored.of => (scope.into(), Unit::Fraction),
        _ => return None,
    };
    let format_value = |value: f64| if unit == Unit::Fraction { share_text(value) } else { with_unit(value, unit) };
    let cells: Vec<_> =
        visible.iter().map(|setting| bar(&settings.files.values.cell(stored, setting.number), &format_value)).collect();
    let bar_max = full_bar(&cells, None, unit);
    let column = Column { title: category.title(), details: vec![detail], bounds: Vec::new(), bar_max };
    Some(Criterion { column, cells, source: Source::Pooled, is_latency: unit == Unit::Ms, complaint: String::new() })
}

/// Builds the criterion for a harm. Lost writes get a column only if there are any.
fn harm_criterion(visible: &[&Setting], kind: HarmKind, window: &str) -> Option<Criterion> {
    visible
        .iter()
        .filter_map(|setting| setting.harm(kind))
        .find(|harm| harm.total > 0 || kind != HarmKind::LostWrites)?;
    let cells: Vec<Bar> = visible.iter().map(|setting| harm_bar(kind, setting).unwrap_or_else(empty_cell)).collect();
    let title = Concern::Harm(kind).title();
    let details = vec![window_words(window)];
    let column = Column { title, details, bounds: Vec::new(), bar_max: full_bar(&cells, None, Unit::Fraction) };
    Some(Criterion { column, cells, source: Source::Harm(kind), is_latency: false, complaint: String::new() })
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
    Some(Bar { note, ..bar(&setting.stored.harm_cell(harm), &share_text) })
}

/// Formats the values of a bound.
#[derive(Clone, Copy)]
struct Display {
    unit: Unit,
    /// Whether a success rate is shown as a failure rate, so that a longer bar is worse in every column.
    is_inverted: bool,
    limit: Option<f64>,
}

impl Display {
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
            return Bar { verdict, ..bar(&Cell::failing(failed), &share_text) };
        }
        let Some(value) = fit.value.map(|value| self.value(value)) else {
            // The configuration cannot provide the property, so no run checks it.
            let is_ruled_out = self.limit.is_none() && fit.fit == Fit::Fails;
            return Bar { verdict, text: if is_ruled_out { "possible" } else { "–" }.into(), ..Bar::default() };
        };
        let interval = fit.low.map(|low| (self.value(low), self.value(fit.high.unwrap_or(f64::INFINITY))));
        let text = match self.limit {
            None if fit.violated_runs > 0 => runs.clone(),
            None => "none".into(),
            Some(limit) if self.unit == Unit::Fraction && (value - limit).abs() > 0.1 * limit => share_text(value),
            Some(limit) => distinct_from_limit(value, limit, self.unit),
        };
        let passes_on_average = fit.fit == Fit::Meets && fit.violated_runs > 0 && !has_failed;
        Bar {
            value: Some(value),
            interval: if self.limit.is_some() { interval.map(|(a, b)| (a.min(b), a.max(b))) } else { None },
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
    category: Option<Concern>,
) -> Option<Criterion> {
    let fits: Vec<_> = visible.iter().map(|setting| setting.fit.as_ref()?.bounds.get(bound_index)).collect();
    let is_zero_everywhere =
        fits.iter().all(|fit| fit.is_some_and(|fit| fit.fit != Fit::Fails && fit.value == Some(0.0)));
    if matches!(category, None | Some(Concern::Harm(HarmKind::LostWrites))) && bound.is_upper && is_zero_everywhere {
        return None;
    }

    let metric = bound.metric.as_deref().unwrap_or_default();
    let parsed_metric = Metric::from_column(metric);
    let unit = parsed_metric.as_ref().map_or(Unit::Ratio, Metric::unit);
    let display =
        Display { unit, is_inverted: category == Some(Concern::Harm(HarmKind::FailedOperations)), limit: None };
    let display = Display { limit: bound.limit.map(|limit| display.value(limit)), ..display };
    let mut cells = Vec::new();
    for (setting, fit) in visible.iter().zip(fits) {
        let mut cell = fit.map_or_else(empty_cell, |fit| display.cell(setting, fit, bound));
        if let Some(Concern::Harm(kind)) = category
            && cell.value == Some(0.0)
        {
            let zero = setting.harm_cell(kind).and_then(|whole| whole.zero()).unwrap_or(Zero::Unseen { runs: 0 });
            cell.text = ZERO_LABELS[shelf(zero)].into();
        }
        cells.push(cell);
    }

    let name = parsed_metric.as_ref().map_or_else(|| bound.text.clone(), Metric::to_string);
    let scope = match (&bound.window, &bound.scope) {
        _ if unit == Unit::Risk => "from the failure rates".into(),
        (window, None) => window_words(window.as_deref().unwrap_or("all")),
        (Some(window), Some(scope)) => format!("in {window} {scope}"),
        (None, Some(scope)) => scope.clone(),
    };
    let op = metric.split('.').next().unwrap_or_default();
    let (title, detail) = match category {
        Some(category @ Concern::WriteLatency) if op != "put" => {
            (category.title(), format!("{} {scope}", statistic(metric, &format!(" of {op}s"))))
        }
        Some(category @ (Concern::MultiGetLatency | Concern::ReadLatency | Concern::WriteLatency)) => {
            (category.title(), format!("{} {scope}", statistic(metric, "")))
        }
        Some(_) if display.is_inverted && op != "ops" => (format!("Failed {op}s"), scope),
        Some(category) if unit == Unit::Count => (category.title(), format!("mean per run, {scope}")),
        Some(category) => (category.title(), scope),
        None if bound.metric.is_none() => (name.replace('_', " "), "violations".into()),
        None => (metric_words(&format!("{POOLED}{metric}")), scope),
    };

    let sign = bound.sign(display.is_inverted).unwrap_or_default();
    let limit_label =
        display.limit.map(|value| format!("bound {sign}\u{a0}{}", exact_with_unit(value, unit).replace(' ', "\u{a0}")));
    let column = Column {
        title: if category.is_none() && title.contains('.') { title } else { capital(&title) },
        details: std::iter::once(detail).chain(limit_label).collect(),
        bounds: display.limit.into_iter().collect(),
        bar_max: if bound.limit.is_some() { full_bar(&cells, display.limit, unit) } else { Some(1.0) },
    };
    let violation_label = category.map_or_else(|| format!("violates {name}"), |category| category.complaint().into());
    Some(Criterion {
        column,
        cells,
        source: Source::Bound(bound_index),
        is_latency: unit == Unit::Ms,
        complaint: violation_label,
    })
}
