//! Finds the script step during which the most operations fail. The outcome table has only the phases.

use std::collections::BTreeSet;
use std::io;

use dynamo_sim_campaign::Results;
use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_campaign::statistics::EventCount;
use dynamo_sim_core::measure::{Metric, MetricOp};
use dynamo_sim_scenario::Loaded;
use dynamo_sim_scenario::show::FAULT_PHASES;

use super::named::in_window;
use super::{Average, Column, ColumnScope, StoredCell, new_column};

/// Returns the failure rates in the step that has the highest in any setting, if any operation failed.
pub(super) fn worst_step_column(loaded: &Loaded, results: &Results) -> io::Result<Option<Column>> {
    let settings = loaded.settings.len();
    let windows = (0..settings as u32).flat_map(|setting| results.folded.windows(setting));
    // A step may take the name of the built-in window `recovery`.
    let script = || loaded.settings.iter().flat_map(|setting| &setting.spec.script);
    let is_step = |name: &str| !FAULT_PHASES.contains(&name) || script().any(|step| step.name.as_deref() == Some(name));
    let mut steps: BTreeSet<_> = windows.map(|(name, _)| name).collect();
    steps.retain(|name| is_step(name));
    if steps.is_empty() || loaded.base.has_cases() {
        return Ok(None);
    }

    let mut sums = vec![vec![EventCount::default(); settings]; steps.len()];
    results.folded.for_each_run(|run, row| {
        for (step, sums) in steps.iter().zip(&mut sums) {
            let [count, success] = [Metric::Count, Metric::Success]
                .map(|metric| row.number_in(step, &metric(MetricOp::Ops)).unwrap_or(0.0));
            let failed = EventCount { count: (count * (1.0 - success)).round() as u64, operations: count as u64 };
            let sum = &mut sums[run.setting as usize];
            *sum = EventCount::sum(&[*sum, failed]);
        }
    })?;

    let worst = steps.iter().zip(&sums).max_by(|a, b| max_rate(a.1).total_cmp(&max_rate(b.1)));
    let Some((&step, sums)) = worst.filter(|(_, sums)| max_rate(sums) > 0.0) else { return Ok(None) };
    let rates = sums.iter().map(|events| (events.operations > 0).then(|| events.fraction()));
    let query = in_window(Metric::Count(MetricOp::Ops), step);
    Ok(Some(Column {
        of: HarmKind::FailedOperations.key().into(),
        apart: Some(ColumnScope { clients: None, window: step.into(), step: Some(step.into()) }),
        ..new_column(&query, Average::Pooled, rates.map(StoredCell::from_value).collect())
    }))
}

fn max_rate(by_setting: &[EventCount]) -> f64 {
    by_setting.iter().map(|events| events.fraction()).fold(0.0, f64::max)
}
