//! The sentences below a table of client outcomes: harms that have no column, and harms that were not observed.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_campaign::harms::HarmKindExt;
use dynamo_sim_campaign::harms::HeadlineHarm;
use dynamo_sim_campaign::harms::{CheckHarmKind, HarmKind, LOST_IS_NOT_STALE};
use dynamo_sim_core::measure::humanize::{pluralize, precise_percent};
use dynamo_sim_core::measure::{FailureReason, LossCause, Metric, MetricOp};
use dynamo_sim_results::outcomes::{Outcome, for_setting};
use dynamo_sim_results::summary::{SettingSummary, SingleRunSummary, SweepSummary};

use super::run_harms::{self, headline_harm, is_lower_bound};
use super::worst_step;
use crate::columns::Columns;
use crate::columns::metrics::has_custom_table;
use crate::columns::worst_clients::widest_gap;
use crate::harm_text::{
    AffectedRuns, count_per_run_phrase, describe_loss_causes, format_per_run, loss_cause_phrase, per_run_sentence,
};

/// The harms that have columns in a table of outcomes.
const TABLE_HARMS: [CheckHarmKind; 2] = [CheckHarmKind::StaleReads, CheckHarmKind::FailedOperations];

#[derive(Clone, Default)]
pub(crate) struct Findings {
    pub harms: Vec<String>,
    /// A sentence such as `No failures or lost writes.`
    pub unseen: Option<String>,
}

/// Metric totals over a number of runs.
struct MetricTotals<'a> {
    runs: usize,
    sum: &'a dyn Fn(&Metric) -> Option<f64>,
}

/// The harms that were measured in a set of runs, and those that occurred.
struct HarmEvidence<'a> {
    table: &'a [Outcome],
    measured: Vec<HarmKind>,
    occurred: Vec<CheckHarmKind>,
}

/// Returns the findings of a run. `has_table` is whether a table already shows the failures and stale reads.
pub(super) fn for_run(run: &SingleRunSummary, has_table: bool) -> Findings {
    let totals = MetricTotals { runs: 1, sum: &|metric| run.metric(metric) };
    let mut harms = Vec::new();
    if let Some(lost) = run.harm_count(CheckHarmKind::LostWrites) {
        harms.push(totals.describe_lost_writes(lost, run.metric(&Metric::LostFraction).unwrap_or(0.0), None));
    }
    for kind in CheckHarmKind::non_headline() {
        if let Some(events) = run.harm_count(kind) {
            let sentence = kind.sentence_with_keys(events, totals.sum);
            harms.push(count_sentence(&sentence, is_lower_bound(kind, &run.typed_notices())));
        }
    }

    let operations = run.metric(&Metric::Count(MetricOp::Ops)).unwrap_or(0.0);
    let is_fully_scripted = !run.script.is_empty() && operations <= run.script.len() as f64;
    if !is_fully_scripted {
        let has_early_fault = run.faults.iter().any(|fault| fault.in_warmup);
        harms.extend(worst_step::describe_for_run(run));
        harms.extend(totals.describe_failures(if has_early_fault { " after the warm-up" } else { "" }));
        if !has_table && let Some(stale) = run.harm_count(CheckHarmKind::StaleReads) {
            harms.push(CheckHarmKind::StaleReads.format_count(stale) + ".");
        }
    } else if !run.expect.is_empty() || run.steps.iter().any(|step| step.held.is_some()) {
        // This script may demonstrate a violation, which a sentence such as "No failures or lost writes" would seem to
        // contradict.
        return Findings { harms, unseen: None };
    }

    let is_measured = |kind: HarmKind| match kind.headline() {
        HeadlineHarm::LostWrites => run.metric(&Metric::LostWrites).is_some(),
        HeadlineHarm::StaleReads => run.metric(&Metric::StaleFraction).is_some(),
        HeadlineHarm::FailedOperations => operations > 0.0,
    };
    let mut evidence = HarmEvidence::new(&run.outcomes, is_measured, |kind| run.harm_count(kind).is_some());
    // The run's metrics exclude operations that began in the warm-up, but the failure count of a fault includes them.
    let failed_early =
        run.faults.iter().any(|fault| fault.failures_begun_before > 0 || fault.in_warmup && fault.failures > Some(0));
    if failed_early && run.harm_count(CheckHarmKind::FailedOperations).is_none() {
        harms.push("Only warm-up operations failed.".into());
        evidence.occurred.push(CheckHarmKind::FailedOperations);
    }
    let is_sampled = run.metric(&Metric::RunSample).is_some();
    Findings { harms, unseen: evidence.describe_unseen_harms(if is_sampled { " seen (sampled)" } else { "" }) }
}

pub(super) fn setting_findings(sweep: &SweepSummary, setting: &SettingSummary, has_table: bool) -> Findings {
    // Totals by cause are summed over all settings, so they apply only if there is just one.
    let is_only_setting = sweep.settings.len() == 1;
    let totals =
        MetricTotals { runs: setting.runs, sum: &|metric| if is_only_setting { sweep.total(metric) } else { None } };
    let observed = |kind| headline_harm(sweep, setting.setting, kind).filter(|harm| harm.total > 0);

    let mut harms = Vec::new();
    if let Some(lost) = observed(CheckHarmKind::LostWrites) {
        harms.push(totals.describe_lost_writes(
            lost.total,
            lost.fraction,
            AffectedRuns::new(lost.runs_with, setting.runs),
        ));
        if !is_only_setting {
            harms.extend(loss_causes_sentence(sweep));
        }
    }
    for (kind, events) in setting.other_harm_totals() {
        let sentence = match setting.runs {
            1 => kind.sentence_with_keys(events, totals.sum),
            _ => per_run_sentence(setting, kind, events),
        };
        harms.push(count_sentence(&sentence, is_lower_bound(kind, &sweep.notice_kinds.notices(&setting.notices))));
    }
    harms.extend(worst_step::describe_for_sweep(sweep, Some(setting.setting)));
    harms.extend(totals.describe_failures(if setting.runs > 1 { " per run" } else { "" }));
    if !has_table {
        for harm in TABLE_HARMS.into_iter().filter_map(observed) {
            let events =
                count_per_run_phrase(harm.total, setting.runs, harm.kind.to_check_kind().declaration().noun[0]);
            let runs = affected_runs_suffix(AffectedRuns::new(harm.runs_with, setting.runs));
            harms.push(format!("{events} ({}){runs}.", precise_percent(harm.fraction)));
        }
    }

    let evidence = HarmEvidence::new(
        for_setting(&sweep.outcomes, setting.setting),
        |kind| headline_harm(sweep, setting.setting, kind.to_check_kind()).is_some(),
        |kind| observed(kind).is_some() || setting.other_harms.get(kind.key()).is_some(),
    );
    Findings { harms, unseen: evidence.describe_unseen_harms(seen_suffix(sweep)) }
}

/// Returns the findings for a table with a column for each harm that occurred. If `has_outcomes` is false, failures and
/// stale reads have no columns.
pub(super) fn for_sweep_table(sweep: &SweepSummary, has_outcomes: bool) -> Findings {
    let mut harms = Vec::from_iter(loss_causes_sentence(sweep));
    if sweep.is_script() && (sweep.has_step_expectations || !sweep.expect.is_empty()) {
        return Findings { harms, unseen: None };
    }
    harms.extend(worst_step::describe_for_sweep(sweep, None));
    harms.extend(widest_gap(sweep, |_| true).map(|gap| gap.describe(sweep)));
    if !has_outcomes && !sweep.is_script() {
        harms.extend(TABLE_HARMS.into_iter().filter_map(|kind| run_harms::harm_sentence(sweep, kind)));
    }
    let is_measured = |kind| sweep.harms.iter().any(|harm| harm.kind == kind);
    let evidence =
        HarmEvidence::new(&sweep.outcomes, is_measured, |kind| run_harms::has_occurred_in_sweep(sweep, kind));
    Findings { harms, unseen: evidence.describe_unseen_harms(seen_suffix(sweep)) }
}

/// Returns the findings to print below R×W grids, which have no room for the rarer harms.
pub(super) fn for_grids(sweep: &SweepSummary, has_all_settings: bool) -> Findings {
    let mut findings = for_sweep_table(sweep, has_all_settings);
    findings.harms.splice(..0, CheckHarmKind::non_headline().filter_map(|kind| run_harms::harm_sentence(sweep, kind)));
    findings
}

/// Says in how many settings the replicas were still out of sync when the runs ended, unless a column or `show` replaces
/// that.
pub(super) fn unsynced_sentence(sweep: &SweepSummary, chosen: &Columns<'_>) -> Option<String> {
    if has_custom_table(sweep) || chosen.metrics().any(|column| column.is_recovery_time()) {
        return None;
    }
    let column = sweep.mechanisms.iter().find(|column| column.is_recovery_time())?;
    let unfinished = column.cells.iter().filter(|cell| cell.never || cell.runs_unfinished.is_some()).count();
    if unfinished == 0 || crate::replicas::load_ends_in_fault(&sweep.outcomes, sweep.setup.as_ref()) {
        return None;
    }
    let settings = pluralize(column.cells.len(), "setting");
    let remedy = if column.cells.iter().any(|cell| cell.is_stalled) {
        ". The sync is stalled: the enabled background repairs cannot complete it"
    } else {
        "; raise `settle` to measure when"
    };
    Some(format!("In {unfinished} of {settings}, runs ended before the acknowledged writes were in sync{remedy}."))
}

fn count_sentence(sentence: &str, is_lower_bound: bool) -> String {
    if is_lower_bound { format!("At least {sentence}.") } else { format!("{sentence}.") }
}

fn affected_runs_suffix(runs: Option<AffectedRuns>) -> String {
    runs.map_or(String::new(), |runs| format!(", {}", runs.phrase()))
}

fn seen_suffix(sweep: &SweepSummary) -> &'static str {
    if sweep.is_sampled { " seen (sampled)" } else { " seen" }
}

fn loss_causes_sentence(sweep: &SweepSummary) -> Option<String> {
    let causes = describe_loss_causes(|metric| sweep.total(metric));
    (!causes.is_empty()).then(|| format!("Writes were lost{causes}."))
}

impl MetricTotals<'_> {
    /// Formats the count of `metric` per run, or returns `None` if it is zero or unknown.
    fn format_count(&self, metric: &Metric) -> Option<String> {
        let sum = (self.sum)(metric)?;
        (sum > 0.0).then(|| format_per_run(sum, self.runs))
    }

    /// Formats a sentence such as `168 acknowledged writes (20.7%) were lost due to disk loss.` If there are several
    /// causes, each is listed with its count.
    fn describe_lost_writes(&self, lost: u64, fraction: f64, affected_runs: Option<AffectedRuns>) -> String {
        let mut sentence = count_per_run_phrase(lost, self.runs, "acknowledged write");
        // A result file may have rounded a small fraction down to 0.
        if fraction > 0.0 {
            sentence += &format!(" ({})", precise_percent(fraction));
        }
        sentence += if lost == self.runs as u64 { " was lost" } else { " were lost" };

        let mut causes = Vec::new();
        for &cause in LossCause::ALL {
            if let Some(count) = self.format_count(&cause.metric()) {
                causes.push((count, loss_cause_phrase(cause)));
            }
        }
        let runs = affected_runs_suffix(affected_runs);
        match &causes[..] {
            [] => format!("{sentence}{runs}."),
            [(_, cause)] => format!("{sentence}{cause}{runs}."),
            _ => {
                let phrases: Vec<_> = causes.iter().map(|(count, cause)| format!("{count}{cause}")).collect();
                format!("{sentence}{runs}: {}.", phrases.join(", "))
            }
        }
    }

    /// Formats a sentence such as `Failures: 12 timeout, 3 unavailable; 2 failed writes took effect.` `qualifier`
    /// follows the first word.
    fn describe_failures(&self, qualifier: &str) -> Option<String> {
        let mut phrases = Vec::new();
        for reason in FailureReason::ALL {
            if let Some(count) = self.format_count(&Metric::Failures(MetricOp::Ops, *reason)) {
                phrases.push(format!("{count} {}", reason.word().replace('_', " ")));
            }
        }
        if let Some(count) = self.format_count(&Metric::Unfinished(MetricOp::Ops)) {
            phrases.push(format!("{count} unfinished"));
        }
        if phrases.is_empty() {
            return None;
        }
        let mut sentence = format!("Failures{qualifier}: {}", phrases.join(", "));
        if let Some(writes) = (self.sum)(&Metric::PhantomWrites).filter(|writes| *writes > 0.0) {
            sentence += &format!("; {} took effect", pluralize(writes, "failed write"));
        }
        Some(sentence + ".")
    }
}

impl<'a> HarmEvidence<'a> {
    fn new(
        table: &'a [Outcome],
        is_measured: impl Fn(HarmKind) -> bool,
        has_occurred: impl Fn(CheckHarmKind) -> bool,
    ) -> HarmEvidence<'a> {
        let mut measured = vec![HarmKind::FailedOperations, HarmKind::StaleReads, HarmKind::LostWrites];
        measured.retain(|kind| is_measured(*kind));
        let occurred = CheckHarmKind::ALL.into_iter().filter(|kind| has_occurred(*kind)).collect();
        HarmEvidence { table, measured, occurred }
    }

    fn has_seen(&self, kind: HarmKind) -> bool {
        if self.occurred.contains(&kind.to_check_kind()) {
            return true;
        }
        match kind.headline() {
            HeadlineHarm::LostWrites => CheckHarmKind::HIDDEN_LOSSES.iter().any(|loss| self.occurred.contains(loss)),
            // The window of a fault in the warm-up includes operations that the totals exclude.
            HeadlineHarm::StaleReads => self.table.iter().any(|outcome| outcome.stale > 0),
            HeadlineHarm::FailedOperations => self.table.iter().any(|outcome| outcome.failed > 0),
        }
    }

    /// Formats a sentence such as `No failures, stale reads or lost writes.` Harms that were not measured are omitted.
    fn describe_unseen_harms(&self, suffix: &str) -> Option<String> {
        let mut unseen = self.measured.clone();
        unseen.retain(|kind| !self.has_seen(*kind));
        let seems_contradicted = unseen.contains(&HarmKind::StaleReads)
            && self.occurred.contains(&CheckHarmKind::LostWrites)
            && self.occurred.contains(&CheckHarmKind::OwnWritesMissed);
        let reason = if seems_contradicted { format!(" ({LOST_IS_NOT_STALE})") } else { String::new() };

        let noun = |kind: HarmKind| if kind == HarmKind::FailedOperations { "failures" } else { kind.words() };
        let nouns: Vec<_> = unseen.into_iter().map(noun).collect();
        Some(match nouns.split_last()? {
            (only, []) => format!("No {only}{suffix}{reason}."),
            (last, others) => format!("No {} or {last}{suffix}{reason}.", others.join(", ")),
        })
    }
}
