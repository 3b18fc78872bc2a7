//! Finds the axes of a sweep that change nothing. Their equal rows would read as "this makes no difference", where the
//! scenario may simply not use the field.

use std::collections::BTreeMap;
use std::io;

use super::summary::SettingOfSweep;
use crate::campaign::aggregate::Aggregate;
use crate::campaign::runs::notices::kind::Notice;
use crate::scenario::Loaded;

/// A notice for each axis whose values all give the same runs.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub(super) fn notices(loaded: &Loaded, aggregate: &Aggregate, settings: &[SettingOfSweep]) -> io::Result<Vec<Notice>> {
    let mut all = Vec::new();
    // The axes of a model of failures change its risks, which no run measures.
    if loaded.base.failures.is_some() {
        return Ok(all);
    }
    for (at, axis) in loaded.base.sweep.axes.iter().enumerate() {
        if is_idle(loaded, aggregate, settings, at)? {
            all.push(format!("the axis {} changes no run with the seeds that ran", axis.name.0).into());
        }
    }
    Ok(all)
}

/// Whether some runs differ only on this axis, and all such runs are equal.
fn is_idle(loaded: &Loaded, aggregate: &Aggregate, settings: &[SettingOfSweep], axis: usize) -> io::Result<bool> {
    let mut first_runs = BTreeMap::new();
    let mut pairs = Vec::new();
    for setting in &loaded.settings {
        let others = setting.values.iter().enumerate().filter(|(at, _)| *at != axis);
        let others: Vec<_> = others.map(|(_, value)| value.value.label()).collect();
        for run in aggregate.runs_of(setting.number) {
            let first = *first_runs.entry((others.clone(), run.seed)).or_insert(run);
            if first.digest != run.digest || run.failed.is_some() {
                return Ok(false);
            }
            if first.setting != run.setting {
                pairs.push([first, run]);
            }
        }
    }

    // Equal digests are not enough. They cover only events, and not the ring, inspections or what a step expects.
    for pair @ [first, other] in &pairs {
        let numbers = pair.map(|run| run.setting as usize);
        let [first_steps, other_steps] = numbers.map(|number| &settings[number].script);
        let [first_expected, other_expected] =
            numbers.map(|number| loaded.settings[number].spec.script.iter().map(|step| &step.expect));
        let do_steps_differ =
            first_steps != other_steps || first.broken_step != other.broken_step || first_expected.ne(other_expected);
        if do_steps_differ || aggregate.whole_row(first)? != aggregate.whole_row(other)? {
            return Ok(false);
        }
    }
    Ok(!pairs.is_empty())
}
