//! Latencies at the levels that were not measured, and the measurement that would narrow them most.

use super::result::{Forecast, range, reach};
use super::sample::{Batch, Selection};
use super::search::{Ending, Found};
use super::{Driver, FitError, Problem};
use crate::campaign::abort::Abort;
use crate::kernel::math::ln;
use crate::scenario::files::latencies::word;
use crate::scenario::spec::Spec;
use crate::workload::OpKind;

/// The quantiles of a forecast.
pub const FORECAST: [f64; 3] = [0.5, 0.95, 0.99];

/// Simulates each fit at each of these levels. An interruption leaves no forecasts.
pub(super) fn forecasts(
    problem: &Problem<'_>,
    levels: &[(&'static str, Spec)],
    found: &mut Found,
    driver: &dyn Driver,
) -> Result<Vec<Forecast>, FitError> {
    let mut forecasts = Vec::new();
    for (level, spec) in levels.iter().filter(|_| found.fits.len() > 1) {
        let selections = unmeasured(problem, spec);
        let batch = |parameters: &Vec<f64>| {
            let spec = problem.with_delays(spec, &problem.results(parameters));
            Batch { spec, files: problem.files, selections: &selections, number: 1, size: problem.samples / 2 }
        };
        let batches: Vec<Batch<'_>> = found.fits.iter().filter(|_| !selections.is_empty()).map(batch).collect();
        let results = match driver.simulate(&batches) {
            Err(FitError::Aborted(Abort::Stopped)) => {
                found.ending = Ending::Interrupted;
                return Ok(Vec::new());
            }
            results => results?,
        };
        for (place, selection) in selections.iter().enumerate() {
            forecasts.extend(FORECAST.map(|fraction| {
                let all: Vec<f64> = results.iter().map(|latencies| latencies.quantile_ms(place, fraction)).collect();
                Forecast { level, operation: word(selection.kind), fraction, best_ms: all[0], range_ms: range(&all) }
            }));
        }
    }
    Ok(forecasts)
}

/// The measured kinds of request, of all clients, but not those that were measured with as many answers as here.
fn unmeasured(problem: &Problem<'_>, level: &Spec) -> Vec<Selection> {
    let answers = |spec: &Spec, selection: &Selection| {
        let (group, cluster) = (&spec.clients[selection.group.unwrap_or(0)], &spec.cluster.replication);
        let (r, w) = (group.r.unwrap_or(cluster.r), group.w.unwrap_or(cluster.w));
        match selection.kind {
            OpKind::Get => (r, 0),
            OpKind::Put | OpKind::Delete => (0, w),
            OpKind::Update => (r, w),
        }
    };
    let all = || problem.conditions.iter().flat_map(|own| own.selections.iter().map(move |one| (&own.spec, one)));
    let mut selections: Vec<Selection> = Vec::new();
    for (_, selection) in all() {
        let is_measured =
            all().any(|(spec, own)| own.kind == selection.kind && answers(spec, own) == answers(level, own));
        if !is_measured && selections.iter().all(|own| own.kind != selection.kind) {
            selections.push(Selection { group: None, ..*selection });
        }
    }
    selections
}

/// Whether a forecast may be more than 20 % off.
pub(super) fn is_wide(forecast: &Forecast) -> bool {
    reach(forecast.best_ms, forecast.range_ms) > 1.2
}

/// A measurement tells the fits apart best where they disagree most. It is taken to end at the same quantile as the others.
pub(super) fn advice(forecasts: &[Forecast], last: f64) -> Option<String> {
    let disagreement = |level: &str| {
        let shown = forecasts.iter().filter(|own| own.level == level && own.fraction <= last.max(0.5));
        shown.map(|own| ln(own.range_ms.1 / own.range_ms.0)).map(|width| width * width).sum::<f64>()
    };
    let wide = forecasts.iter().filter(|forecast| is_wide(forecast)).map(|forecast| forecast.level);
    let level = wide.max_by(|one, other| disagreement(one).total_cmp(&disagreement(other)))?;
    Some(format!(
        "run the same load at {}, and fit again with --measured level:{level}=FILE added",
        level.to_uppercase()
    ))
}
