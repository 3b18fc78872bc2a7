//! Forecasts latencies at the consistency levels that were not measured, and advises which measurement would narrow the
//! forecasts most.

use dynamo_sim_campaign::runs::Abort;
use dynamo_sim_core::kernel::ln;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_scenario::NameTable;
use dynamo_sim_scenario::analysis::{QuorumOverride, ReplicationFactors};
use dynamo_sim_scenario::files::op_kind_name;
use dynamo_sim_scenario::spec::Spec;

use super::batch::{Batch, RequestFilter};
use super::problem::{Driver, FitError, Problem};
use super::result::{Forecast, min_max, spread_factor};
use super::search::{SearchResult, StopReason};

/// The quantiles that are forecast.
pub const FORECAST_QUANTILES: [f64; 3] = [0.5, 0.95, 0.99];

#[derive(Default)]
pub(super) struct Forecasts {
    pub quantiles: Vec<Forecast>,
    /// The consistency levels at which a node is over 95 % busy in some fits, each with the number of those fits.
    pub saturated: Vec<(&'static str, usize)>,
}

/// Simulates each fit at each of `levels`. Returns no forecasts if interrupted.
pub(super) fn simulate_forecasts(
    problem: &Problem<'_>,
    levels: &[(&'static str, Spec)],
    search_result: &mut SearchResult,
    driver: &dyn Driver,
) -> Result<Forecasts, FitError> {
    let mut forecasts = Forecasts::default();
    if search_result.fits.len() > 1 {
        for (level, spec) in levels {
            let selections = unmeasured_requests(problem, spec);
            let batch = |parameters: &Vec<f64>| {
                let spec = problem.with_delays(spec, &problem.output_delays(parameters));
                Batch { spec, files: problem.files, selections: &selections, seed_index: 1, size: problem.samples / 2 }
            };
            let batches: Vec<Batch<'_>> =
                if selections.is_empty() { Vec::new() } else { search_result.fits.iter().map(batch).collect() };
            let results = match driver.simulate(&batches) {
                Err(FitError::Aborted(Abort::Stopped)) => {
                    search_result.stop_reason = StopReason::Interrupted;
                    return Ok(Forecasts::default());
                }
                results => results?,
            };
            let saturated = results.iter().filter(|latencies| latencies.is_saturated()).count();
            if saturated > 0 {
                forecasts.saturated.push((*level, saturated));
            }
            for (selection_index, selection) in selections.iter().enumerate() {
                forecasts.quantiles.extend(FORECAST_QUANTILES.map(|fraction| {
                    let quantiles_ms: Vec<f64> =
                        results.iter().map(|latencies| latencies.quantile_ms(selection_index, fraction)).collect();
                    Forecast {
                        level,
                        operation: op_kind_name(selection.kind),
                        fraction,
                        best_ms: quantiles_ms[0],
                        range_ms: min_max(&quantiles_ms),
                    }
                }));
            }
        }
    }
    Ok(forecasts)
}

/// Returns the kinds of request to forecast in `level_spec`: each measured kind, unless it was already measured with
/// the same R and W.
fn unmeasured_requests(problem: &Problem<'_>, level_spec: &Spec) -> Vec<RequestFilter> {
    let measured_selections = || {
        problem
            .conditions
            .iter()
            .flat_map(|condition| condition.selections.iter().map(move |selection| (&condition.spec, selection)))
    };
    let mut selections: Vec<RequestFilter> = Vec::new();
    for (_, selection) in measured_selections() {
        let is_measured = measured_selections()
            .any(|(spec, measured)| measured.kind == selection.kind && has_same_quorums(level_spec, spec, measured));
        if !is_measured && selections.iter().all(|existing| existing.kind != selection.kind) {
            selections.push(RequestFilter { group: None, ..*selection });
        }
    }
    selections
}

/// Returns whether each selected client group waits for as many responses in `spec` as in `level_spec`.
fn has_same_quorums(level_spec: &Spec, spec: &Spec, selection: &RequestFilter) -> bool {
    let mut groups = (0..spec.clients.len()).filter(|group| selection.group.is_none_or(|selected| selected == *group));
    groups.all(|group| {
        required_responses(spec, group, selection.kind) == required_responses(level_spec, group, selection.kind)
    })
}

/// Returns the numbers of read and write responses that a group's requests of this kind wait for.
fn required_responses(spec: &Spec, group: usize, kind: OpKind) -> (u32, u32) {
    let [r, w] = ReplicationFactors::new(spec, &NameTable::of(spec))
        .required_responses(QuorumOverride::from_group(&spec.clients[group]));
    match kind {
        OpKind::Get => (r.count, 0),
        OpKind::Put | OpKind::Delete => (0, w.count),
        OpKind::Update => (r.count, w.count),
    }
}

/// Returns whether a forecast may be more than 20 % off.
pub(super) fn is_wide(forecast: &Forecast) -> bool {
    spread_factor(forecast.best_ms, forecast.range_ms) > 1.2
}

/// Suggests measuring at the level where the fits disagree most, since that distinguishes them best. The new
/// measurement is assumed to end at `max_quantile`, like the existing ones.
pub(super) fn suggest_measurement(forecasts: &[Forecast], max_quantile: f64) -> Option<String> {
    let disagreement = |level: &str| {
        let covered =
            forecasts.iter().filter(|forecast| forecast.level == level && forecast.fraction <= max_quantile.max(0.5));
        covered.map(|forecast| ln(forecast.range_ms.1 / forecast.range_ms.0)).map(|width| width * width).sum::<f64>()
    };
    let wide = forecasts.iter().filter(|forecast| is_wide(forecast)).map(|forecast| forecast.level);
    let level = wide.max_by(|left, right| disagreement(left).total_cmp(&disagreement(right)))?;
    Some(format!(
        "measure the same load at consistency level {}, where they are least certain, then fit again, adding \
         --measured level:{level}=FILE",
        level.to_uppercase()
    ))
}
