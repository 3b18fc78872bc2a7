//! Notices about all runs of a sweep: overload, and changes of membership that did not complete.

use super::load::{QUEUEING, RESOURCES, STRAINED, percent};
use crate::campaign::aggregate::{Aggregate, Numbers};
use crate::measure::Metric;
use crate::scenario::sweep::describe;
use crate::scenario::{Loaded, Setting};

/// A notice about overload names the setting where it was worst.
///
/// # Errors
/// Numbers that lie outside of memory cannot be read.
pub(crate) fn of_settings(loaded: &Loaded, aggregate: &Aggregate) -> Result<Vec<String>, String> {
    let shares = aggregate.some_columns(&RESOURCES, |row, (metric, _)| row.number(metric))?;
    let notice = |(shares, (_, what)): (Numbers, (Metric, &str))| {
        let most = shares.iter().map(|of_setting| of_setting.iter().flatten().copied().fold(0.0, f64::max));
        let strained: Vec<(f64, &Setting)> =
            most.zip(&loaded.settings).filter(|(share, _)| *share >= STRAINED).collect();
        let (share, worst) = strained.iter().max_by(|a, b| a.0.total_cmp(&b.0))?;
        let setting =
            if worst.values.is_empty() { String::new() } else { format!(" with {}", describe(&worst.values)) };
        let others = match strained.len() {
            1 => String::new(),
            all => format!(", and at least {} in {all} settings", percent(STRAINED)),
        };
        Some(format!("the busiest {what} was in use {} of the time{setting}{others}: {QUEUEING}", percent(*share)))
    };
    // The table of cases says it of each.
    let incomplete = if loaded.base.has_cases() { None } else { incomplete_changes(aggregate)? };
    Ok(shares.into_iter().zip(RESOURCES).filter_map(notice).chain(incomplete).collect())
}

fn incomplete_changes(aggregate: &Aggregate) -> Result<Option<String>, String> {
    let times = aggregate.some_columns(&[Metric::MovementTime], |row, metric| row.number(metric))?;
    let runs = times.iter().flatten().flatten().filter(|time| **time == Some(f64::INFINITY)).count();
    Ok((runs > 0).then(|| {
        format!(
            "a join, leave or replace was not complete at the end of {runs} of {} runs (`movement.time` is inf)",
            aggregate.count()
        )
    }))
}
