//! Finds sweep axes that have no effect. Their identical rows would suggest that the parameter makes no difference,
//! when the scenario may simply not use it.

use std::collections::BTreeMap;
use std::io;

use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_core::cluster::{Notice, NoticeKind};
use dynamo_sim_scenario::Loaded;

use super::summary::SettingSummary;

/// Returns a notice for each axis whose values all produce the same runs.
///
/// # Errors
/// Fails if the run data cannot be read.
pub(super) fn ineffective_axis_notices(
    loaded: &Loaded,
    aggregate: &Aggregate,
    settings: &[SettingSummary],
) -> io::Result<Vec<Notice>> {
    let mut notices = Vec::new();
    // The axes of a failure model change its risks, which no run measures.
    if loaded.base.failures.is_some() {
        return Ok(notices);
    }
    for (index, axis) in loaded.base.sweep.axes.iter().enumerate() {
        if is_ineffective(loaded, aggregate, settings, index)? {
            notices.push(Notice::new(
                NoticeKind::IdleAxis,
                format!("all values of axis `{}` produced identical runs for the seeds tested", axis.name.0),
            ));
        }
    }
    Ok(notices)
}

/// Returns whether some runs differ only on this axis, and all such runs are identical.
fn is_ineffective(
    loaded: &Loaded,
    aggregate: &Aggregate,
    settings: &[SettingSummary],
    axis: usize,
) -> io::Result<bool> {
    let mut first_runs = BTreeMap::new();
    let mut pairs = Vec::new();
    for setting in &loaded.settings {
        let others = setting.values.iter().enumerate().filter(|(index, _)| *index != axis);
        let others: Vec<_> = others.map(|(_, value)| value.value.label()).collect();
        for run in aggregate.setting_runs(setting.number) {
            let first = *first_runs.entry((others.clone(), run.seed)).or_insert(run);
            if first.digest != run.digest || run.failed.is_some() {
                return Ok(false);
            }
            if first.setting != run.setting {
                pairs.push([first, run]);
            }
        }
    }

    // Equal digests are not enough: they cover events, but not the ring, inspections or step expectations.
    for pair @ [first, other] in &pairs {
        let indices = pair.map(|run| run.setting as usize);
        let [first_steps, other_steps] = indices.map(|setting_index| &settings[setting_index].script);
        let [first_expected, other_expected] =
            indices.map(|setting_index| loaded.settings[setting_index].spec.script.iter().map(|step| &step.expect));
        let steps_differ = first_steps != other_steps
            || first.violated_step != other.violated_step
            || first_expected.ne(other_expected);
        if steps_differ || aggregate.whole_row(first)? != aggregate.whole_row(other)? {
            return Ok(false);
        }
    }
    Ok(!pairs.is_empty())
}
