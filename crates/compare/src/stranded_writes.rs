//! Makes lost writes comparable with results from before version 0.14, which did not count stranded writes as lost. A
//! write is stranded if only non-owners hold it, and no mechanism will deliver it to an owner.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use std::rc::Rc;

use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_core::check::Property;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::measure::{Metric, MetricValue};

use super::run::StoredRun;

/// If only one side counted stranded writes, removes them from its lost writes. Returns a note if there were any.
pub(super) fn exclude_if_one_sided(runs: &mut [Vec<StoredRun>; 2]) -> Option<String> {
    let predates_metric =
        |run: &StoredRun| run.stranded.is_none() && run.harms.contains_key(&CheckHarmKind::LostWrites);
    if !runs.iter().flatten().any(predates_metric) {
        return None;
    }
    let excluded: u64 = runs.iter_mut().flatten().map(exclude_stranded_writes).sum();
    if excluded == 0 {
        return None;
    }
    Some(format!(
        "not compared: {} (`lost.stranded`), which versions before 0.14 did not count; rerun the baseline",
        pluralize(excluded, "lost write")
    ))
}

/// Removes the stranded writes from a run's lost writes, and returns their number.
fn exclude_stranded_writes(run: &mut StoredRun) -> u64 {
    let Some(stranded @ 1..) = run.stranded else { return 0 };
    if let Some(lost) = run.harms.get_mut(&CheckHarmKind::LostWrites) {
        let remaining = lost.count.saturating_sub(stranded);
        // The displayed values are pooled from the stored row.
        let (row, _) = Rc::make_mut(&mut run.record);
        for (metric, value) in &mut row.columns {
            if let (Metric::LostWrites | Metric::LostFraction, MetricValue::Number(number)) = (metric, value) {
                *number = *number * remaining as f64 / lost.count.max(1) as f64;
            }
        }
        lost.count = remaining;
    }
    let property = Property::NoLostAcknowledgedWrites;
    let mut harms = run.harms.iter().filter(|(kind, _)| kind.declaration().ruled_out_by == Some(property));
    if harms.all(|(_, events)| events.count == 0) {
        run.violated.retain(|violated| *violated != property);
    }
    stranded
}
