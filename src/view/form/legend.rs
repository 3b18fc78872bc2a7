//! The phrases that say how to read a table of what the clients saw, and what it lacks.

use super::measure::{Measure, class_word};
use super::{Contents, SheetColumn, peer_timeouts};
use crate::campaign::harms::{CheckHarmKind, HarmKind};
use crate::measure::humanize::{pluralize, with_commas};
use crate::measure::metrics::{OpClass, Stat};
use crate::results::numbers::Gap;
use crate::results::outcomes::evidence::Counted;
use crate::results::outcomes::{CLASSES, GETS, OperationOutcome, Outcome, PUTS, Window, evidence};
use crate::results::setup::Setup;
use crate::results::summary::{SummaryOfRun, SummaryOfSweep};
use crate::view::cell::NO_DATA;
use crate::view::figures::overlaps;
use crate::view::percentile::{WRITE_FAILS_WITH_READ, p999_hint};

/// Stands for the whole of `after`.
pub(in crate::view) const CALM: &str = "after: no harm seen, P50 and P99 within 10% of before";

/// Stands for the latencies of some operations in `after`.
pub(super) fn as_before(classes: &[OpClass]) -> String {
    let operations: Vec<_> = classes.iter().map(|class| class_word(*class) + "s").collect();
    format!("after: P50 and P99 of {} within 10% of before", operations.join(" and "))
}

/// How to read the `columns` of some `measures` of the `shown` outcomes.
pub(super) fn cell_notes(
    table: &[Outcome],
    columns: &[SheetColumn],
    measures: &[Measure],
    shown: &[&Outcome],
) -> Vec<String> {
    let mut notes = Vec::new();
    if measures.iter().any(|measure| matches!(measure, Measure::Latency(..))) {
        let has_failures = shown.iter().any(|outcome| outcome.failed > 0);
        notes.push(if has_failures { "latencies in ms, of successes" } else { "latencies in ms" }.into());
        if columns.iter().flat_map(|column| &column.cells).any(|cell| cell == NO_DATA) {
            let mostly_fail = shown.iter().flat_map(|outcome| &outcome.operations).any(OperationOutcome::mostly_fail);
            notes.push(if mostly_fail { "– too few samples or successes" } else { "– too few samples" }.into());
        }
        notes.extend(missing_maximum(table, shown));
        notes
            .extend(peer_timeouts::note(table, shown, |class, stat| measures.contains(&Measure::Latency(class, stat))));
    }
    notes.extend(failing_updates(shown));
    notes
}

/// Results before format 14 may lack the only number that shows a short fault.
pub(in crate::view) fn missing_maximum(table: &[Outcome], shown: &[&Outcome]) -> Option<String> {
    for outcome in shown {
        for class in CLASSES {
            if evidence::needs_maximum(table, outcome, class)
                && outcome.latency(class, Stat::Max).value == Err(Gap::NoData)
            {
                return Some("a phase has too few samples for P99, and these results lack its maximum".into());
            }
        }
    }
    None
}

/// Early formats have no histograms of the phases.
pub(super) fn missing_latencies(sweep: &SummaryOfSweep) -> Option<String> {
    let has_steps = sweep.setup.as_ref().is_some_and(|setup| !setup.steps.is_empty());
    let mut outcomes = sweep.outcomes.iter().filter(|outcome| outcome.is_of_all_clients());
    let lacks_any = outcomes.any(|outcome| !outcome.operations.iter().any(OperationOutcome::has_latencies));
    if has_steps && lacks_any && !sweep.is_sampled {
        Some("these results lack the latencies of some phases".into())
    } else {
        None
    }
}

/// Explains puts that fail although no operation fails but by its get.
pub(in crate::view) fn failing_updates(outcomes: &[&Outcome]) -> Option<String> {
    for outcome in outcomes.iter().filter(|outcome| outcome.has_updates) {
        if let (Some(gets), Some(puts)) = (outcome.of(GETS), outcome.of(PUTS))
            && puts.failed_share() >= 0.01
            && outcome.failed <= gets.failed
        {
            return Some(WRITE_FAILS_WITH_READ.into());
        }
    }
    None
}

/// Says what `during` is, if its name does not, or why it is missing.
pub(in crate::view) fn during_note(windows: &[Window], setup: Option<&Setup>) -> Option<String> {
    if windows.contains(&Window::During) {
        setup?.has_several_faults.then(|| "during: first fault to end of last".into())
    } else {
        windows.contains(&Window::After).then(|| "no operation began during the fault".into())
    }
}

/// Says why reads were stale where their replicas overlap with those of the writes, which nobody who varies R or W expects.
pub(in crate::view) fn despite_overlap(sweep: &SummaryOfSweep) -> Option<String> {
    if sweep.settings.windows(2).all(|pair| (pair[0].r, pair[0].w) == (pair[1].r, pair[1].w)) {
        return None;
    }
    let property = CheckHarmKind::StaleReads.declaration().ruled_out_by?.name();
    let stale = sweep.harms.iter().filter(|harm| harm.kind == HarmKind::StaleReads && harm.total > 0);
    let overlapping = stale.filter_map(|harm| sweep.settings.get(harm.setting)).filter(|setting| overlaps(setting));
    let mut guarantees = overlapping.flat_map(|setting| &setting.guarantees);
    let lacking = guarantees.find(|guarantee| guarantee.property == property && !guarantee.guaranteed)?;

    // The runs do not tell which of the reasons was at work.
    let mut reasons: Vec<_> = lacking.reasons.iter().map(|reason| reason.text.as_str()).collect();
    if reasons.is_empty() {
        reasons.push(&lacking.because);
    }
    Some(format!("R+W>N is no guarantee here: {}", reasons.join(", and ")))
}

pub(super) fn sample_note(run: &SummaryOfRun) -> Option<String> {
    let sample = run.overview.as_ref()?.sample;
    if sample <= 1 {
        return None;
    }
    Some(format!(
        "1 in {} keys and operations is simulated: counts are multiplied, and latency is unknown",
        with_commas(sample)
    ))
}

pub(super) fn seeds_note(sweep: &SummaryOfSweep, runs: usize) -> Option<String> {
    let sampled = if sweep.is_sampled { "; a sample has no latencies" } else { "" };
    if runs <= 1 {
        return None;
    }
    Some(format!("{} combined{sampled}", pluralize(runs, "seed")))
}

/// Says why a run has no column for P99.9. How to get more gets depends on its clients and its script.
pub(super) fn p999_in_run(table: &[Outcome]) -> Option<String> {
    let outcomes = table.iter().filter(|outcome| outcome.is_of_all_clients());
    let values: Vec<_> = outcomes.map(|outcome| outcome.latency(GETS, Stat::P999).value).collect();
    let is_missing = values.contains(&Err(Gap::TooFewSamples)) && values.iter().all(Result::is_err);
    is_missing.then(|| "P99.9 needs 10,000 gets".into())
}

/// Puts are mostly so few that the seeds for their P99.9 would put off whoever wants that of gets.
pub(super) fn p999_of_gets(sweep: &SummaryOfSweep, table: &[Outcome], contents: Contents) -> Option<String> {
    let has_p999 = table.iter().any(|outcome| outcome.latency(GETS, Stat::P999).value.is_ok());
    if has_p999 && contents != Contents::All {
        return None;
    }
    p999_hint(sweep, table, &[GETS], Counted::Successes)
}
