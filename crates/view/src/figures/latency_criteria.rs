//! Builds a scorecard's latency columns. One percentile serves all phases, so that the columns can be compared.

use super::common::{describe_window, tail_percentile};
use super::criteria::{Criterion, FAULT_RATIO, Source, bar_scale_max, scope_label};
use super::harms::{bar, format_rate};
use super::settings::{Setting, Settings};
use crate::campaign::advice::answer::Bound;
use crate::cell::cell_text;
use crate::measure::Metric;
use crate::measure::humanize::with_unit;
use crate::measure::metrics::{OpClass, Stat, Unit};
use crate::percentile::{Percentile, stat_label};
use crate::plot::scorecard::{Cell as Bar, Column};
use crate::results::lookup::{Cell, MissingReason, Statistic};
use crate::results::outcomes::{ALL_CLIENTS, PERCENTILES, Window};
use crate::results::settings_table::{Column as StoredColumn, ColumnScope};

const BEFORE: &str = Window::Before.key();
const DURING: &str = Window::During.key();

/// The latencies of one class of operations in the displayed settings.
pub(super) struct LatencyColumns<'a> {
    pub settings: &'a Settings<'a>,
    pub visible: &'a [&'a Setting<'a>],
    pub class: OpClass,
    pub title: String,
}

/// The stored column for the window and clients in which the settings differ most.
struct LargestDifference<'a> {
    column: &'a StoredColumn,
    scope: &'a ColumnScope,
    stat: Stat,
}

impl LatencyColumns<'_> {
    /// Builds the columns of a sweep without bounds: the usual latency, the latency during faults if they change it,
    /// and the latency where the settings differ most.
    pub(super) fn without_bounds(&self) -> Vec<Criterion> {
        let largest = self.largest_difference();
        let preferred = largest.as_ref().map(|largest| largest.stat);
        let changed = self.changed_by_faults(preferred);
        let Some(stat) = changed.or(self.requested()).or(preferred).or_else(|| self.best_measured()) else {
            return Vec::new();
        };

        let mut windows = vec![self.settings.latency_window()];
        if changed.is_some() {
            windows.push(DURING);
        }
        let mut criteria: Vec<_> = windows.iter().map(|window| self.criterion(stat, window)).collect();
        if let Some(largest) = largest
            && (largest.scope.clients.is_some() || !windows.contains(&largest.scope.window.as_str()))
        {
            criteria.extend(self.subset_criterion(&largest, stat));
        }

        // On scales of their own, a slower phase could have the shorter bars.
        let longest = criteria.iter().filter_map(|criterion| criterion.column.bar_max).reduce(f64::max);
        for criterion in &mut criteria {
            criterion.column.bar_max = longest;
        }
        criteria
    }

    /// Adds the latency during faults to the columns of `bounds`, if the faults change it. If no bound has that
    /// percentile, the fault-free latency is added too.
    pub(super) fn add_to_bounds(&self, criteria: &mut Vec<Criterion>, bounds: &[Bound]) {
        let mut bounded = Vec::new();
        for criterion in criteria.iter_mut() {
            let Source::Bound(index) = criterion.source else { continue };
            let bound = &bounds[index];
            let metric = bound.metric.as_deref().and_then(Metric::from_column);
            if let Some((class, stat)) = metric.as_ref().and_then(OpClass::from_latency_metric)
                && bound.scope.is_none()
            {
                let window = bound.window.as_deref().unwrap_or("all");
                mark_failures(&mut criterion.cells, self.visible, class, (window, ALL_CLIENTS));
                bounded.push((stat, window));
            }
        }

        let changed = self.changed_by_faults(bounded.first().map(|(stat, _)| *stat));
        let usual = if criteria.is_empty() { changed.or_else(|| self.best_measured()) } else { changed };
        if let Some(stat) = usual
            && bounded.iter().all(|(other, _)| *other != stat)
        {
            criteria.push(self.criterion(stat, self.settings.latency_window()));
        }
        if let Some(stat) = changed {
            let during = self.criterion(stat, DURING);
            let texts = || during.cells.iter().map(|cell| &cell.text);
            let is_repeated = criteria.iter().any(|other| other.cells.iter().map(|cell| &cell.text).eq(texts()));
            if !is_repeated && !bounded.contains(&(stat, DURING)) {
                criteria.push(during);
            }
        }
    }

    fn requested(&self) -> Option<Stat> {
        PERCENTILES.into_iter().find(|stat| Some(stat.word()) == self.settings.request.percentile)
    }

    /// Returns the stored percentile for which most settings have enough samples. Early formats have no others.
    fn stored_percentile(&self) -> Option<Percentile<'static>> {
        tail_percentile(self.settings, self.class.as_str(), self.settings.latency_window(), false)
    }

    fn best_measured(&self) -> Option<Stat> {
        let digits = self.stored_percentile()?.digits;
        PERCENTILES.into_iter().find(|stat| stat.word().ends_with(&format!("p{digits}")))
    }

    fn largest_difference(&self) -> Option<LargestDifference<'_>> {
        self.settings.files.values.columns.iter().find_map(|column| {
            let scope = column.apart.as_ref()?;
            let (Metric::Latency(op, stat) | Metric::LatencyOk(op, stat)) = column.query()?.metric else { return None };
            (self.class.single_op() == Some(op)).then_some(LargestDifference { column, scope, stat })
        })
    }

    fn table_cells(&self, stat: Stat, window: &str) -> Vec<Cell> {
        let missing = Cell::missing(MissingReason::NoData, Statistic::Pooled);
        self.visible.iter().map(|setting| setting.table_latency(self.class, stat, window).unwrap_or(missing)).collect()
    }

    /// Returns whether most settings have enough samples during faults. Otherwise the few that do would look slower.
    fn is_measured_during_faults(&self, stat: Stat) -> bool {
        let cells = self.table_cells(stat, DURING);
        2 * cells.iter().filter(|cell| cell.value == Err(MissingReason::TooFewSamples)).count() < cells.len()
    }

    /// Returns the first statistic that the faults change in some setting.
    fn changed_by_faults(&self, preferred: Option<Stat>) -> Option<Stat> {
        if self.settings.files.window.is_some() {
            return None;
        }
        if let Some(requested) = self.requested() {
            return self.is_changed(requested).then_some(requested);
        }
        let mut stats = Vec::from_iter(preferred.into_iter().chain([Stat::P99, Stat::P999, Stat::P50]));
        stats.retain(|stat| self.is_measured_during_faults(*stat));
        // Only the maximum can show a fault that is too short for P99.
        if !stats.contains(&Stat::P99) {
            stats.push(Stat::Max);
        }
        stats.into_iter().find(|stat| self.is_changed(*stat))
    }

    fn is_changed(&self, stat: Stat) -> bool {
        let before = self.table_cells(stat, BEFORE);
        let maxima_before = self.table_cells(Stat::Max, BEFORE);
        let during = self.table_cells(stat, DURING);
        (0..during.len()).any(|row| match (before[row].value, maxima_before[row].value, during[row].value) {
            // Chance moves a maximum much further, and a shorter phase tends to have a lower one.
            (Ok(before), _, Ok(during)) if stat == Stat::Max => during > 2.0 * before,
            (Ok(before), _, Ok(during)) => before.max(during) > FAULT_RATIO * before.min(during),
            // The time before the fault may be too short for this percentile, which cannot exceed the maximum.
            (Err(_), Ok(maximum), Ok(during)) => during > FAULT_RATIO * maximum,
            (Err(_), Err(_), _) | (_, _, Err(_)) => false,
        })
    }

    /// Builds the column for all clients in one window.
    fn criterion(&self, stat: Stat, window: &str) -> Criterion {
        let scope = (window, ALL_CLIENTS);
        let is_in_table = self.visible.iter().any(|setting| setting.table_latency(self.class, stat, window).is_some());
        let (false, Some(stored), Some(digits)) =
            (is_in_table, self.stored_percentile(), stat.word().strip_prefix('p'))
        else {
            let detail = format!("{} {}", stat_label(stat), describe_window(window));
            return self.assemble(&self.table_cells(stat, window), detail, scope);
        };
        let percentile = Percentile { digits, ..stored };
        let cells = Vec::from_iter(self.visible.iter().map(|row| row.column_cell(&percentile.column_name(), window)));
        let detail = format!("{} {}", percentile.label(""), describe_window(window));
        let source = if percentile.is_median_of_runs { Source::Medians } else { Source::Pooled };
        Criterion { source, ..self.assemble(&cells, detail, scope) }
    }

    /// Builds the column for the window and clients of `largest`, with the percentile of the other columns.
    fn subset_criterion(&self, largest: &LargestDifference, stat: Stat) -> Option<Criterion> {
        let LargestDifference { column, scope, .. } = *largest;
        let clients = scope.clients.as_deref().unwrap_or(ALL_CLIENTS);
        let mut query = column.query()?;
        query.metric = Metric::LatencyOk(self.class.single_op()?, stat);
        let mut cells = Vec::new();
        for setting in self.visible {
            cells.push(match setting.outcome(&scope.window, clients) {
                _ if stat == largest.stat => self.settings.files.values.cell(column, setting.number),
                Some(outcome) => outcome.latency(self.class, stat),
                None => self.settings.numbers.cell(&query, setting.number),
            });
        }
        let label = match Percentile::from_table_column(column) {
            Some(percentile) if stat == largest.stat => percentile.label(""),
            Some(_) | None => stat_label(stat),
        };
        Some(self.assemble(&cells, format!("{label} {}", scope_label(self.settings, scope)), (&scope.window, clients)))
    }

    fn assemble(&self, cells: &[Cell], detail: String, scope: (&str, &str)) -> Criterion {
        let mut bars: Vec<_> = cells.iter().map(|cell| bar(cell, &|ms| with_unit(ms, Unit::Ms))).collect();
        mark_failures(&mut bars, self.visible, self.class, scope);
        let bar_max = bar_scale_max(&bars, None, Unit::Ms);
        let column = Column { title: self.title.clone(), details: vec![detail], bounds: Vec::new(), bar_max };
        Criterion { is_latency: true, ..Criterion::new(column, bars, Source::Pooled) }
    }
}

/// Writes the failure rate below each latency that needs it.
fn mark_failures(bars: &mut [Bar], visible: &[&Setting], class: OpClass, (window, clients): (&str, &str)) {
    for (bar, setting) in bars.iter_mut().zip(visible) {
        if bar.value.is_some_and(f64::is_finite)
            && let Some(failed) = setting.marked_failure_rate(class, window, clients)
        {
            let separator = if bar.note.is_empty() { "" } else { "; " };
            bar.note = format!("{}{separator}{}", bar.note, cell_text(&Cell::from_failure_rate(failed), &format_rate));
        }
    }
}
