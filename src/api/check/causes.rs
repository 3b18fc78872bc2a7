//! Repeats individual runs of a check with a write tracker, to explain their violations and stale reads.

use std::sync::Arc;

use crate::api::Host;
use crate::campaign::check::{Check, CheckHarm, CheckHarmKind, Seeds};
use crate::campaign::harms::ruled_out_by;
use crate::campaign::runs::result::Checks;
use crate::check::Property;
use crate::check::expectation::Subject;
use crate::measure::humanize::precise_percent;
use crate::trace::explain::{Explanation, WriteTracker};

/// Explains the first run with the most frequent violation.
pub(in crate::api) fn explain_first_violation(
    host: &dyn Host,
    check: &Check<'_>,
    seeds: &Seeds,
) -> Option<Explanation> {
    let violations = seeds.violations();
    let (description, runs) = violations.first()?;
    let mut matching = check
        .campaign
        .expectations
        .iter()
        .filter(|expectation| (0..expectation.settings.len()).any(|index| expectation.text(index) == *description));
    let metric_property = matching.find_map(|expectation| {
        if let Subject::Metric { query, .. } = &expectation.subject { ruled_out_by(&query.metric) } else { None }
    });
    let property =
        Property::from_name(description).or(metric_property).filter(|property| WriteTracker::can_explain(*property))?;
    let config = check.config(runs[0].0.seed, &runs[0].0.setting)?;
    let checks = Arc::new(Checks { properties: [property].into(), omits_notices: true, ..Checks::default() });
    let site = host.simulate(&config, 0, &checks, false, None).ok()?.end.violations.remove(property.name())?;
    let mut tracker = WriteTracker::new(&config, Some(*site.keys.first()?));
    host.simulate(&config, 0, &checks, false, Some(&mut tracker)).ok()?;
    tracker.explain(property, &site)
}

/// Finds the most common reason why reads missed a write, and stores it in the harm's `cause`. For each kind of harm,
/// this repeats the first affected run of the setting where that harm is worst.
pub(in crate::api) fn explain_stale_reads(host: &dyn Host, check: &Check<'_>, harms: &mut [CheckHarm]) {
    let mut tracked = None;
    for same_kind in harms.chunk_by_mut(|harm, other| harm.kind == other.kind) {
        let Some(harm) = same_kind.iter_mut().rev().max_by_key(|harm| harm.severity()) else { continue };
        let Some(kind_index) =
            [CheckHarmKind::StaleReads, CheckHarmKind::OwnWritesMissed].iter().position(|kind| *kind == harm.kind)
        else {
            continue;
        };
        let run = (harm.seed, harm.setting.clone());
        if tracked.as_ref().is_none_or(|(tracked_run, _)| *tracked_run != run) {
            let Some(config) = check.config(harm.seed, &harm.setting) else { continue };
            let mut tracker = WriteTracker::new(&config, None);
            let checks = Checks { omits_notices: true, ..Checks::default() };
            let _ = host.simulate(&config, 0, &Arc::new(checks), false, Some(&mut tracker));
            tracked = Some((run, [tracker.stale_reads, tracker.own_writes_missed]));
        }
        let Some(counts) = tracked.as_ref().map(|(_, counts)| &counts[kind_index]) else { continue };
        let Some((Some(cause), reads)) =
            counts.iter().filter(|(_, reads)| **reads > 0).max_by_key(|(_, reads)| **reads)
        else {
            continue;
        };
        let fraction = *reads as f64 / counts.values().sum::<u64>() as f64;
        let prefix = if fraction < 1.0 {
            format!("{} in seed {} because ", precise_percent(fraction), harm.seed)
        } else {
            String::new()
        };
        harm.cause = prefix + cause.description();
        harm.has_recorded_cause = true;
    }
}
