//! Derives topic metrics for runs stored before format 15, from their windows and counters.

use dynamo_sim_core::measure::{HintCount, HintTotal, Metric, Topic};

use crate::summary::{SingleRunSummary, Value};

pub(super) fn add_topic_metrics(run: &mut SingleRunSummary) {
    for metric in Topic::ALL.iter().flat_map(|topic| topic.metrics()) {
        if let Some(number) = derive_metric(run, &metric) {
            run.metrics.0.push((metric.column(), Value::new(Some(number), metric.unit())));
        }
    }
}

/// Returns `None` for a metric that such runs store themselves, or lack the data for.
fn derive_metric(run: &SingleRunSummary, metric: &Metric) -> Option<f64> {
    let in_window = |window: &str, metric: &Metric| run.windows.get(window)?.get(&metric.column())?.as_f64();
    if let Some(count) = metric.summed_count() {
        if *metric == Metric::HintsTotal(HintTotal::PastWindow) {
            // Return `None` if hints were off. Runs store the `PastWindow` count even then, but not `Created`.
            run.metric(&Metric::Hints(HintCount::Created))?;
        }
        return Some(run.metric(&count)? + in_window("settle", &count).unwrap_or(0.0));
    }

    let per_window = metric.per_window();
    let overview = run.overview.as_ref();
    match metric {
        Metric::RequestImbalance | Metric::RequestImbalanceByCapacity => match run.metric(&Metric::MovementKeys) {
            Some(_) => in_window("before", &per_window),
            None => run.metric(&per_window),
        },
        Metric::HintsPendingEnd => in_window("settle", &per_window).or(run.metric(&per_window)),
        Metric::HintsFromWarmup => Some(overview?.hints.as_ref()?.from_warmup as f64),
        Metric::SiblingsWhenFound => Some(overview?.siblings.as_ref()?.mean),
        Metric::MovementTotalKeys => Some(overview?.moved.as_ref()?.copies as f64),
        Metric::MovementCopies => Some(overview?.moved.as_ref()?.reassigned? as f64),
        _ => None,
    }
}
