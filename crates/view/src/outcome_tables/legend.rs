//! Legend entries that explain how to read a table of client outcomes, and what is missing from it.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_campaign::harms::HarmKindExt;
use dynamo_sim_campaign::harms::{CheckHarmKind, Harm, HarmKind};
use dynamo_sim_campaign::statistics::MissingReason;
use dynamo_sim_core::measure::Stat;
use dynamo_sim_core::measure::humanize::{pluralize, with_commas};
use dynamo_sim_results::Setup;
use dynamo_sim_results::outcomes::{
    CLASSES, GETS, OperationOutcome, Outcome, PUTS, PercentileBasis, Window, sample_size,
};
use dynamo_sim_results::summary::{SingleRunSummary, SweepSummary};

use super::measure::Measure;
use super::{DetailLevel, SheetColumn, peer_timeouts};
use crate::cell::NO_DATA;
use crate::figures::quorums_overlap;
use crate::percentile::{WRITE_FAILS_WITH_READ, p999_hint};

pub(super) const FAILURES_RANK_LAST: &str = "percentiles rank failures as the slowest";

/// Returns notes on how to read `columns`, which contain `measures` of the `shown` outcomes.
pub(super) fn cell_notes(
    table: &[Outcome],
    columns: &[SheetColumn],
    measures: &[Measure],
    shown: &[&Outcome],
) -> Vec<String> {
    let mut notes = Vec::new();
    if measures.iter().any(|measure| measure.latency().is_some()) {
        let has_failures = shown.iter().any(|outcome| outcome.failed > 0);
        notes.push(match (has_failures, measures.iter().any(|measure| matches!(measure, Measure::Tail(..)))) {
            (false, _) => "latencies in ms".into(),
            (true, false) => "latencies in ms, successes only".into(),
            (true, true) => format!("latencies in ms; {FAILURES_RANK_LAST}"),
        });
        if columns.iter().flat_map(|column| &column.cells).any(|cell| cell == NO_DATA) {
            let mostly_fail =
                shown.iter().flat_map(|outcome| &outcome.operations).any(OperationOutcome::is_mostly_failing);
            notes.push(format!("\"–\" means too few samples{}", if mostly_fail { " or successes" } else { "" }));
        }
        notes.extend(missing_maximum_note(table, shown));
        notes.extend(peer_timeouts::note(table, shown, |class, stat| {
            measures.iter().any(|measure| measure.latency() == Some((class, stat)))
        }));
    }
    notes.extend(failing_updates_note(shown));
    notes
}

/// Returns a note if a phase has too few samples for P99 and the results also lack its maximum latency, as those before
/// format 14 may. The maximum may be the only number that shows a short fault.
pub(crate) fn missing_maximum_note(table: &[Outcome], shown: &[&Outcome]) -> Option<String> {
    for outcome in shown {
        for class in CLASSES {
            if sample_size::needs_maximum(table, outcome, class)
                && outcome.latency(class, Stat::Max).value == Err(MissingReason::NoData)
            {
                return Some("a phase has too few samples for P99, and its maximum was not recorded".into());
            }
        }
    }
    None
}

/// Returns a note if the latencies of some phases are missing, because early formats have no per-phase histograms.
pub(super) fn missing_latencies_note(sweep: &SweepSummary) -> Option<String> {
    let has_steps = sweep.setup.as_ref().is_some_and(|setup| !setup.steps.is_empty());
    let mut outcomes = sweep.outcomes.iter().filter(|outcome| outcome.covers_all_clients());
    let lacks_any = outcomes.any(|outcome| !outcome.operations.iter().any(OperationOutcome::has_latencies));
    if has_steps && lacks_any && !sweep.is_sampled {
        Some("latencies were not recorded for some phases".into())
    } else {
        None
    }
}

/// Returns a note if failed puts may include updates that never sent their put, because their get had failed.
pub(crate) fn failing_updates_note(outcomes: &[&Outcome]) -> Option<String> {
    for outcome in outcomes.iter().filter(|outcome| outcome.has_updates) {
        if let (Some(gets), Some(puts)) = (outcome.operation(GETS), outcome.operation(PUTS))
            && puts.failure_rate() >= 0.01
            && gets.failed > 0
        {
            return Some(WRITE_FAILS_WITH_READ.into());
        }
    }
    None
}

/// Explains the `during` phase if its name is not enough, or explains why it is missing.
pub(crate) fn during_note(windows: &[Window], setup: Option<&Setup>) -> Option<String> {
    if windows.contains(&Window::During) {
        setup?
            .has_several_faults
            .then(|| "\"during\" runs from the start of the first fault to the end of the last".into())
    } else {
        windows.contains(&Window::After).then(|| "no operation began during the fault".into())
    }
}

/// Says that a load spike has no rows of its own, as a fault does.
pub(crate) fn varying_load_note(sweep: &SweepSummary) -> Option<String> {
    let has_phases = sweep.outcomes.iter().any(|outcome| outcome.window != Window::Whole);
    (!has_phases && sweep.setup.as_ref()?.has_varying_load())
        .then(|| "values cover the whole run, not only its peak load".into())
}

/// Explains stale reads despite overlapping read and write quorums, which surprise users who vary R or W.
pub(crate) fn quorum_overlap_note(sweep: &SweepSummary) -> Option<String> {
    if sweep.settings.windows(2).all(|pair| (pair[0].r, pair[0].w) == (pair[1].r, pair[1].w)) {
        return None;
    }
    let property = CheckHarmKind::StaleReads.declaration().ruled_out_by?.name();
    let stale = sweep.harms.iter().filter(|harm| harm.kind == HarmKind::StaleReads && harm.total > 0);
    let overlapping =
        stale.filter_map(|harm| sweep.settings.get(harm.setting)).filter(|setting| quorums_overlap(setting));
    let mut guarantees = overlapping.flat_map(|setting| &setting.guarantees);
    let lacking = guarantees.find(|guarantee| guarantee.property == property && !guarantee.guaranteed)?;

    // The runs do not show which of the reasons caused the stale reads.
    let mut reasons: Vec<_> = lacking.reasons.iter().map(|reason| reason.text.as_str()).collect();
    if reasons.is_empty() {
        reasons.push(&lacking.because);
    }
    Some(format!("R+W>N does not guarantee fresh reads here: {}", reasons.join(", and ")))
}

/// Returns the number of real operations that each simulated one stands for.
pub(super) fn sample_factor(run: &SingleRunSummary) -> u64 {
    run.overview.as_ref().map_or(1, |overview| overview.sample)
}

pub(super) fn sample_note(run: &SingleRunSummary) -> Option<String> {
    let sample = sample_factor(run);
    if sample <= 1 {
        return None;
    }
    Some(format!(
        "keys and operations are simulated at 1/{} scale, so counts are estimates (~) and latency is unknown",
        with_commas(sample)
    ))
}

pub(super) fn seeds_note(sweep: &SweepSummary, runs: usize) -> Option<String> {
    let sampled = if sweep.is_sampled { "; sampled runs have estimated counts (~) and no latencies" } else { "" };
    if runs <= 1 {
        return None;
    }
    Some(format!("{} combined{sampled}", pluralize(runs, "seed")))
}

/// Explains why a run has no P99.9 column. It gives no advice, because how to get more gets depends on the clients and
/// the script.
pub(super) fn run_p999_note(table: &[Outcome]) -> Option<String> {
    let outcomes = table.iter().filter(|outcome| outcome.covers_all_clients());
    let values: Vec<_> = outcomes.map(|outcome| outcome.latency(GETS, Stat::P999).value).collect();
    let is_missing = values.contains(&Err(MissingReason::TooFewSamples)) && values.iter().all(Result::is_err);
    is_missing.then(|| "P99.9 needs 10,000 gets".into())
}

/// Returns a hint on how many seeds the P99.9 of gets needs. Puts are ignored: they are usually so rare that their
/// P99.9 needs far more seeds, which would discourage users who only want that of gets.
pub(super) fn sweep_p999_note(sweep: &SweepSummary, table: &[Outcome], level: DetailLevel) -> Option<String> {
    let has_p999 = table.iter().any(|outcome| outcome.latency(GETS, Stat::P999).value.is_ok());
    if has_p999 && level != DetailLevel::Full {
        return None;
    }
    p999_hint(sweep, table, &[GETS], PercentileBasis::Successes)
}

/// Returns whether the configuration rules out this harm.
pub(crate) fn is_ruled_out(harm: &Harm, sweep: &SweepSummary) -> bool {
    sweep.settings.get(harm.setting).is_some_and(|setting| setting.rules_out(harm.kind.to_check_kind()))
}

/// Returns a note on what the guarantees behind the zeros do not cover.
pub(crate) fn guarantee_caveat(sweep: &SweepSummary) -> Option<String> {
    sweep.harms.iter().find_map(|harm| sweep.settings.get(harm.setting)?.caveat(harm.kind.to_check_kind()))
}
