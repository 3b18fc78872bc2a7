//! Chooses what the views of a sweep show. The terminal, the report, the figures and the tidy table all start from
//! [`Columns`], and only lay it out.
//!
//! The named metrics come first. Failures, stale reads and latencies follow, and then up to three other metrics that
//! differ. The rows cover all clients, and one sentence names the clients that are worst off.

mod grid_layout;
pub(crate) mod measures;
pub(crate) mod metrics;
pub(crate) mod worst_clients;

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_core::check::Query;
use dynamo_sim_results::Column;
use dynamo_sim_results::outcomes::{OPERATIONS_MIN, Outcome, Window, windows};
use dynamo_sim_results::summary::SweepSummary;
pub(crate) use grid_layout::GridLayout;

use crate::outcome_tables::measure::Measure;
use crate::outcome_tables::{run_harms, whole_run};

pub(crate) struct Columns<'a> {
    /// The metrics that the scenario or the command names.
    pub named: Vec<&'a Column>,
    /// What the clients saw in each of `windows`.
    pub measures: Vec<Measure>,
    /// Up to three other metrics in which the settings differ.
    pub others: Vec<&'a Column>,
    /// The mechanisms that an axis sets, but that are the same in all settings.
    pub unchanged: Vec<&'a Column>,
    /// The phases, followed by the whole run if it has values that they lack.
    pub windows: Vec<Window>,
    /// The outcomes of all clients in these windows. A script has none, because its operations are too few for rates.
    pub rows: Vec<&'a Outcome>,
    /// Present in a sweep over R and W.
    pub grids: Option<GridLayout<'a>>,
}

impl<'a> Columns<'a> {
    pub(crate) fn choose(sweep: &'a SweepSummary) -> Columns<'a> {
        let table = loaded_outcomes(sweep);
        let mut windows = windows(table);
        let has_whole_run_values =
            !whole_run::extra_percentiles(table).is_empty() || !run_harms::seen(sweep).is_empty();
        if has_whole_run_values && windows != [Window::Whole] {
            windows.push(Window::Whole);
        }
        let is_row = |outcome: &&Outcome| outcome.covers_all_clients() && windows.contains(&outcome.window);
        let rows: Vec<_> = table.iter().filter(is_row).collect();

        let grids = if rows.is_empty() { None } else { GridLayout::new(sweep) };
        let measures = match grids {
            Some(_) => measures::for_grids(table, &rows, &windows),
            None => measures::for_table(sweep, &rows),
        };
        let displayed: Vec<Query> = measures.iter().flat_map(|measure| measure.queries(&rows)).collect();
        let named = metrics::named(sweep, &displayed);

        // N, R and W configure no mechanism.
        let has_mechanisms = grids.as_ref().is_none_or(GridLayout::has_other_axes);
        let mut unnamed = if has_mechanisms { metrics::unnamed(sweep) } else { Vec::new() };
        let has_throughput = measures.contains(&Measure::Throughput);
        let harms = run_harms::seen(sweep);
        unnamed.retain(|column| {
            column.query().is_some_and(|query| {
                !displayed.contains(&query)
                    && harms.iter().all(|harm| harm.declaration().metric != query.metric)
                    && named.iter().all(|named| named.query().as_ref() != Some(&query))
                    && (!has_throughput || query.metric != Measure::Throughput.metric())
            })
        });
        let others = metrics::most_different(sweep, &unnamed);
        let is_set_by_axis = |column: &Column| column.leads && sweep.mechanisms.contains(column);
        unnamed.retain(|column| is_set_by_axis(column) && !metrics::differs(sweep, column));
        Columns { named, measures, others, unchanged: unnamed, windows, rows, grids }
    }

    /// Returns the named metrics, followed by the others.
    pub(crate) fn metrics(&self) -> impl Iterator<Item = &'a Column> {
        self.named.iter().chain(&self.others).copied()
    }
}

/// Returns the outcomes of a sweep, if it has enough operations for rates, or varies R and W.
pub(crate) fn loaded_outcomes(sweep: &SweepSummary) -> &[Outcome] {
    let has_load = sweep.outcomes.iter().any(|outcome| outcome.count >= OPERATIONS_MIN);
    if !sweep.is_script() && (has_load || GridLayout::new(sweep).is_some()) { &sweep.outcomes } else { &[] }
}
