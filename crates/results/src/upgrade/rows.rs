//! Adds the values that older formats lack to the metrics of one run.

use dynamo_sim_campaign::aggregate::{OperationSubset, Row};
use dynamo_sim_core::check::{Query, QueryFilter, REGION_PREFIX};
use dynamo_sim_core::measure::{HintCount, Metric, MetricOp, MetricValue};

use crate::manifest::ManifestFile;

/// Returns a run's row as the current format would have stored it.
pub(crate) fn upgrade_row(row: Row, manifest: &ManifestFile) -> Row {
    // Results of any format may have been merged from old journals.
    let row = with_client_metrics(row);
    if manifest.format() < 12 { with_unfinished_times(row) } else { row }
}

/// Marks hint and gossip durations that were still in progress at the end of a run, which formats before 12 omit.
fn with_unfinished_times(mut row: Row) -> Row {
    let pending = Metric::Hints(HintCount::Pending);
    let settle = QueryFilter { window: Some("settle".into()), ..QueryFilter::default() };
    let hints = row.value(&pending, &settle).and_then(MetricValue::number).or(row.number(&pending));
    let has_split_rings = row.number(&Metric::GossipSplitRings) > Some(1.0);
    for (metric, is_unfinished) in [
        (Metric::HintsDrainTime, hints > Some(0.0)),
        (Metric::GossipConvergenceRounds, has_split_rings),
        (Metric::GossipConvergenceTime, has_split_rings),
    ] {
        if is_unfinished {
            row.replace(Query { metric, narrow: QueryFilter::default() }, MetricValue::Never);
        }
    }
    row
}

/// Derives the metrics of each client group and region from their raw counts. Journals before format 12 store only
/// those counts, which they kept for drills and tables.
fn with_client_metrics(mut row: Row) -> Row {
    let groups = row.groups.iter().map(|group| {
        (group.window.clone(), group.name.clone(), [group.operations, group.failed, group.reads, group.stale])
    });
    let regions =
        row.course.iter().flat_map(|timeline| &timeline.regions).filter(|region| !region.name.is_empty()).flat_map(
            |region| {
                region.windows.iter().map(|phase| {
                    let window = Some(phase.window.clone()).filter(|name| name != "all");
                    (
                        window,
                        format!("{REGION_PREFIX}{}", region.name),
                        [phase.operations, phase.failed, phase.reads, phase.stale],
                    )
                })
            },
        );
    let sample = row.sample_factor() as f64;
    for (window, clients, counts) in groups.chain(regions) {
        let [operations, failed, reads, stale] = counts.map(|count| count as f64 * sample);
        let numbers = [
            (Metric::Count(MetricOp::Ops), operations),
            (Metric::Success(MetricOp::Ops), (operations - failed) / operations),
            (Metric::StaleReads, if reads > 0.0 { stale } else { f64::NAN }),
            (Metric::StaleFraction, stale / reads),
        ];
        let values = numbers
            .into_iter()
            .filter(|entry| entry.1.is_finite())
            .map(|entry| (entry.0, MetricValue::Number(entry.1)));
        row.parts.push((OperationSubset { window, clients: Some(clients) }, values.collect()));
    }
    row
}
