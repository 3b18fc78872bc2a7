//! Chooses the moment at which a playback page opens: the violation or the most relevant anomaly.

use dynamo_sim_core::check::Property;
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_trace::Violation;
use dynamo_sim_trace::recording::{Highlight, HighlightKind, Recording, SpanKind};

/// The kinds of anomaly, most severe first.
const ANOMALIES: [HighlightKind; 4] =
    [HighlightKind::LostWrite, HighlightKind::Conflict, HighlightKind::StaleRead, HighlightKind::Failure];

/// Returns the number of distinct kinds of anomaly in a run.
pub(super) fn anomaly_count(recording: &Recording) -> usize {
    ANOMALIES.iter().filter(|kind| recording.highlights.iter().any(|find| find.kind == **kind)).count()
}

/// Returns the index of the most severe anomaly at the time of a violation, on one of its keys. A write is found to be
/// lost only at the end of the run, so that violation is shown by the moment of the loss.
pub(super) fn anomaly_for_violation(recording: &Recording, violation: &Violation) -> Option<usize> {
    let is_loss = violation.subject == Property::NoLostAcknowledgedWrites.name() && violation.at == recording.end;
    let is_shown_by = |find: &Highlight| {
        violation.keys.contains(&find.key)
            && if is_loss { find.kind == HighlightKind::LostWrite } else { find.at == violation.at }
    };
    ANOMALIES
        .into_iter()
        .find_map(|kind| recording.highlights.iter().position(|find| find.kind == kind && is_shown_by(find)))
}

/// Returns the index in `Recording::highlights` at which to open if nothing is violated.
///
/// A kind of anomaly that first appears with a fault takes precedence over one that occurs anyway, such as conflicts on
/// a hot key. A run without anomalies opens at its slowest operation.
pub(super) fn default_highlight(recording: &Recording) -> Option<usize> {
    let faults = recording.spans.iter().filter(|span| !matches!(span.kind, SpanKind::Suspects(..)));
    let fault_at = faults.map(|span| span.from).min().unwrap_or(SimTime::ZERO);
    let finds = &recording.highlights;
    let first = |kind: HighlightKind, from: SimTime| finds.iter().position(|find| find.kind == kind && find.at >= from);
    let firsts = |from: SimTime| ANOMALIES.into_iter().filter_map(move |kind| first(kind, from));
    let caused_by_fault = firsts(SimTime::ZERO).find(|index| finds[*index].at >= fault_at);
    caused_by_fault
        .or_else(|| firsts(fault_at).next())
        .or_else(|| firsts(SimTime::ZERO).next())
        .or_else(|| first(HighlightKind::Slowest, SimTime::ZERO))
}
