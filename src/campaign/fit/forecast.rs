//! Forecasts latencies at the consistency levels that were not measured, and advises which measurement would narrow the
//! forecasts most.

use super::problem::{Driver, FitError, Problem};
use super::result::{Forecast, range, spread_factor};
use super::sample::{Batch, Selection};
use super::search::{Ending, SearchResult};
use crate::campaign::runs::abort::Abort;
use crate::kernel::math::ln;
use crate::scenario::files::latencies::op_kind_name;
use crate::scenario::levels::{QuorumOverride, Replicas};
use crate::scenario::name_table::NameTable;
use crate::scenario::spec::Spec;
use crate::workload::OpKind;

/// The quantiles of a forecast.
pub const FORECAST: [f64; 3] = [0.5, 0.95, 0.99];

#[derive(Default)]
pub(super) struct Forecasts {
    pub all: Vec<Forecast>,
    /// The levels at which some fits saturate a node, each with the number of those fits.
    pub saturated: Vec<(&'static str, usize)>,
}

/// Simulates each fit at each of these levels. An interruption leaves no forecasts.
pub(super) fn forecasts(
    problem: &Problem<'_>,
    levels: &[(&'static str, Spec)],
    found: &mut SearchResult,
    driver: &dyn Driver,
) -> Result<Forecasts, FitError> {
    let mut forecasts = Forecasts::default();
    if found.fits.len() > 1 {
        for (level, spec) in levels {
            let selections = unmeasured(problem, spec);
            let batch = |parameters: &Vec<f64>| {
                let spec = problem.with_delays(spec, &problem.results(parameters));
                Batch { spec, files: problem.files, selections: &selections, number: 1, size: problem.samples / 2 }
            };
            let batches: Vec<Batch<'_>> =
                if selections.is_empty() { Vec::new() } else { found.fits.iter().map(batch).collect() };
            let results = match driver.simulate(&batches) {
                Err(FitError::Aborted(Abort::Stopped)) => {
                    found.ending = Ending::Interrupted;
                    return Ok(Forecasts::default());
                }
                results => results?,
            };
            let saturated = results.iter().filter(|latencies| latencies.is_saturated()).count();
            if saturated > 0 {
                forecasts.saturated.push((*level, saturated));
            }
            for (selection_index, selection) in selections.iter().enumerate() {
                forecasts.all.extend(FORECAST.map(|fraction| {
                    let all: Vec<f64> =
                        results.iter().map(|latencies| latencies.quantile_ms(selection_index, fraction)).collect();
                    Forecast {
                        level,
                        operation: op_kind_name(selection.kind),
                        fraction,
                        best_ms: all[0],
                        range_ms: range(&all),
                    }
                }));
            }
        }
    }
    Ok(forecasts)
}

/// The kinds of request to forecast in the scenario `level`: each measured kind, unless it was already measured with
/// the same R and W.
fn unmeasured(problem: &Problem<'_>, level: &Spec) -> Vec<Selection> {
    let all = || {
        problem
            .conditions
            .iter()
            .flat_map(|condition| condition.selections.iter().map(move |selection| (&condition.spec, selection)))
    };
    let mut selections: Vec<Selection> = Vec::new();
    for (_, selection) in all() {
        let is_measured =
            all().any(|(spec, measured)| measured.kind == selection.kind && is_at_level(level, spec, measured));
        if !is_measured && selections.iter().all(|known| known.kind != selection.kind) {
            selections.push(Selection { group: None, ..*selection });
        }
    }
    selections
}

/// Whether each selected client group waits for as many responses in `spec` as in `level`.
fn is_at_level(level: &Spec, spec: &Spec, selection: &Selection) -> bool {
    let mut groups = (0..spec.clients.len()).filter(|group| selection.group.is_none_or(|selected| selected == *group));
    groups.all(|group| answers(spec, group, selection.kind) == answers(level, group, selection.kind))
}

/// The numbers of read and write responses that a group's requests of this kind wait for.
fn answers(spec: &Spec, group: usize, kind: OpKind) -> (u32, u32) {
    let [r, w] = Replicas::of(spec, &NameTable::of(spec)).answers(QuorumOverride::of_group(&spec.clients[group]));
    match kind {
        OpKind::Get => (r.count, 0),
        OpKind::Put | OpKind::Delete => (0, w.count),
        OpKind::Update => (r.count, w.count),
    }
}

/// Whether a forecast may be more than 20 % off.
pub(super) fn is_wide(forecast: &Forecast) -> bool {
    spread_factor(forecast.best_ms, forecast.range_ms) > 1.2
}

/// Advises measuring at the level where the fits disagree most, since that distinguishes them best. The new measurement
/// is assumed to end at the quantile `last`, like the existing ones.
pub(super) fn advice(forecasts: &[Forecast], last: f64) -> Option<String> {
    let disagreement = |level: &str| {
        let shown = forecasts.iter().filter(|forecast| forecast.level == level && forecast.fraction <= last.max(0.5));
        shown.map(|forecast| ln(forecast.range_ms.1 / forecast.range_ms.0)).map(|width| width * width).sum::<f64>()
    };
    let wide = forecasts.iter().filter(|forecast| is_wide(forecast)).map(|forecast| forecast.level);
    let level = wide.max_by(|left, right| disagreement(left).total_cmp(&disagreement(right)))?;
    Some(format!(
        "run the same load at {}, and fit again with --measured level:{level}=FILE added",
        level.to_uppercase()
    ))
}
