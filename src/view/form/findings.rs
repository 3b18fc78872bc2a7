//! The sentences below a table of what the clients saw: the harms that have no column, those that did not occur, and the
//! legend.

use super::measure::Measure;
use super::{SheetColumn, windows};
use crate::campaign::harms::{CheckHarmKind, HarmKind, LOST_IS_NOT_STALE};
use crate::measure::Metric;
use crate::measure::metrics::{FailureReason, LossCause, MetricOp, OpClass, Stat};
use crate::measure::wording::{brief, capitalized, count, counted, list, share};
use crate::results::outcomes::{Outcome, PHASES, find, of_setting};
use crate::results::summary::{SummaryOfRun, SummaryOfSweep};
use crate::view::cell::NO_DATA;
use crate::view::figures::overlaps;
use crate::view::harm_words::{loss_causes, lost_to};
use crate::view::percentile::{WRITE_FAILS_WITH_READ, seeds_for_p999};

/// The most settings that a sentence names.
const NAMED_MAX: usize = 3;
/// If their names have more letters, it names only the worst.
const NAMES_LETTERS_MAX: usize = 75;

/// `has_table` says that a table has the failures and the stale reads.
pub(super) fn of_run(run: &SummaryOfRun, has_table: bool) -> Vec<String> {
    let of = |metric: &Metric| run.metric(metric);
    let is_transcribed = !run.script.is_empty() && of(&Metric::Count(MetricOp::Ops)) <= Some(run.script.len() as f64);
    let mut all = Vec::from_iter(
        run.harm(CheckHarmKind::LostWrites).map(|lost| lost_writes(lost, of(&Metric::LostFraction), "", &of)),
    );
    all.extend(CheckHarmKind::others().filter_map(|kind| Some(kind.sentence_with_keys(run.harm(kind)?, &of) + ".")));
    if !is_transcribed {
        all.extend(worst_step_of_run(run));
        all.extend(failure_reasons(
            &of,
            if run.faults.iter().any(|one| one.in_warmup) { " after the warm-up" } else { "" },
        ));
        let stale = run.harm(CheckHarmKind::StaleReads).filter(|_| !has_table);
        all.extend(stale.map(|stale| CheckHarmKind::StaleReads.counted(stale) + "."));
    }
    // A sentence that nothing went wrong would seem to contradict a counterexample.
    if is_transcribed && (!run.expect.is_empty() || run.steps.iter().any(|step| step.held.is_some())) {
        return all;
    }
    let measured = |kind: HarmKind| match kind {
        HarmKind::LostWrites => of(&Metric::LostWrites).is_some(),
        HarmKind::StaleReads => of(&Metric::StaleFraction).is_some(),
        HarmKind::FailedOperations => of(&Metric::Count(MetricOp::Ops)) > Some(0.0),
    };
    // Metrics exclude the operations that began in the warm-up, but a fault counts them.
    let failed_early =
        run.faults.iter().any(|one| one.failures_begun_before > 0 || one.in_warmup && one.failures > Some(0));
    let has = |kind: CheckHarmKind| run.harm(kind).is_some() || kind == CheckHarmKind::FailedOperations && failed_early;
    if failed_early && run.harm(CheckHarmKind::FailedOperations).is_none() {
        all.push("Only operations of the warm-up failed.".into());
    }
    all.extend(absent(
        &run.outcomes,
        &measured,
        &has,
        if of(&Metric::RunSample).is_some() { " seen in a sample" } else { "" },
    ));
    all
}

pub(super) fn of_one_setting(sweep: &SummaryOfSweep, number: usize, has_table: bool) -> Vec<String> {
    let Some(setting) = sweep.settings.get(number) else { return Vec::new() };
    let harm = |kind: HarmKind| sweep.harms.iter().find(|harm| (harm.setting, harm.kind) == (number, kind));
    let seen = |kind: HarmKind| harm(kind).filter(|harm| harm.total > 0);
    let runs = |with: usize| format!(" in {} of {}", count(with as u64), counted(setting.runs, "run"));
    // The totals by cause are those of all settings.
    let is_alone = sweep.settings.len() == 1;
    let total = |metric: &Metric| sweep.total(metric).filter(|_| is_alone);
    let mut all = Vec::from_iter(
        seen(HarmKind::LostWrites)
            .map(|lost| lost_writes(lost.total, Some(lost.fraction), &runs(lost.runs_with), &total)),
    );
    all.extend(seen(HarmKind::LostWrites).filter(|_| !is_alone).and_then(|_| causes_of_losses(sweep)));
    let others = setting.other_damage().map(|(kind, sum)| kind.sentence_with_keys(sum, &total));
    all.extend(others.map(|sentence| format!("In {}, {sentence}.", counted(setting.runs, "run"))));
    all.extend(worst_step_of_sweep(sweep, Some(number)));
    all.extend(failure_reasons(&total, ""));
    let untabled =
        [HarmKind::StaleReads, HarmKind::FailedOperations].into_iter().filter(|_| !has_table).filter_map(seen);
    all.extend(
        untabled.map(|harm| {
            format!("{} ({}){}.", harm.kind.counted(harm.total), share(harm.fraction), runs(harm.runs_with))
        }),
    );
    let has = |kind: CheckHarmKind| {
        HarmKind::ALL.into_iter().filter_map(seen).any(|harm| harm.kind.in_catalogue() == kind)
            || setting.other_harms.get(kind.key()).is_some()
    };
    let outcomes = of_setting(&sweep.outcomes, number);
    all.extend(absent(outcomes, &|kind| harm(kind).is_some(), &has, seen_words(sweep)));
    all
}

/// The findings below a table with a column for each harm that occurred. Without `has_outcomes`, failures and stale reads
/// have none.
pub(super) fn of_table(sweep: &SummaryOfSweep, has_outcomes: bool) -> Vec<String> {
    let mut all = Vec::from_iter(causes_of_losses(sweep));
    if sweep.is_script() && (sweep.has_step_expectations || !sweep.expect.is_empty()) {
        return all;
    }
    all.extend(worst_step_of_sweep(sweep, None));
    let untabled = [CheckHarmKind::StaleReads, CheckHarmKind::FailedOperations]
        .into_iter()
        .filter(|_| !has_outcomes && !sweep.is_script());
    all.extend(untabled.filter_map(|kind| by_name(sweep, kind)));
    let has = |kind: CheckHarmKind| {
        sweep.harms.iter().any(|harm| harm.kind.in_catalogue() == kind && harm.total > 0)
            || sweep.settings.iter().any(|one| one.other_harms.get(kind.key()).is_some())
    };
    all.extend(absent(
        &sweep.outcomes,
        &|kind| sweep.harms.iter().any(|harm| harm.kind == kind),
        &has,
        seen_words(sweep),
    ));
    all
}

/// The findings below grids, which have no room for the rarer harms.
#[cfg(feature = "cli")]
pub(in crate::view) fn of_grid(sweep: &SummaryOfSweep, has_all_settings: bool) -> Vec<String> {
    CheckHarmKind::others().filter_map(|kind| by_name(sweep, kind)).chain(of_table(sweep, has_all_settings)).collect()
}

/// `Stale reads in all runs: 12 with R=1, 3 with R=2.`, the greatest total first; `None` if no setting had the harm.
pub(super) fn by_name(sweep: &SummaryOfSweep, kind: CheckHarmKind) -> Option<String> {
    let common =
        sweep.harms.iter().filter(|harm| harm.kind.in_catalogue() == kind).map(|harm| (harm.setting, harm.total));
    let others = sweep.settings.iter().filter_map(|one| Some((one.setting, *one.other_harms.get(kind.key())?)));
    let mut totals = Vec::from_iter(common.chain(others).filter(|(_, total)| *total > 0));
    totals.sort_by_key(|(_, total)| std::cmp::Reverse(*total));
    let each =
        Vec::from_iter(totals.iter().map(|(at, total)| format!("{} with {}", count(*total), sweep.name_of(*at))));
    let runs = if sweep.settings.get(totals.first()?.0)?.runs > 1 { " in all runs" } else { "" };
    let named =
        if each.iter().take(NAMED_MAX).map(String::len).sum::<usize>() > NAMES_LETTERS_MAX { 1 } else { NAMED_MAX };
    Some(format!(
        "{}{runs}: {}.",
        capitalized(kind.declaration().noun[1]),
        list(each.iter().map(String::as_str), named)
    ))
}

/// `during` blends several faults with the calm between them, so the outage of the worst one is said.
fn worst_step_of_run(run: &SummaryOfRun) -> Option<String> {
    let failed =
        |window: &str| Some(1.0 - run.windows.get(window)?.get(&Metric::Success(MetricOp::Ops).column())?.number()?);
    let named = run.faults.iter().filter(|_| run.setup.as_ref().is_some_and(|setup| setup.has_several_faults));
    let (most, step) =
        named.filter_map(|one| Some((failed(&one.step)?, &one.step))).max_by(|a, b| a.0.total_cmp(&b.0))?;
    is_blended(most, failed(PHASES[1])?).then(|| format!("During `{step}`, {} of operations failed.", share(most)))
}

/// Likewise for one setting of a sweep, or else for the worst.
fn worst_step_of_sweep(sweep: &SummaryOfSweep, only: Option<usize>) -> Option<String> {
    sweep.setup.as_ref().filter(|setup| setup.has_several_faults)?;
    let mut columns = sweep.columns.iter().filter(|column| column.of == HarmKind::FailedOperations.key());
    let (step, column) = columns.find_map(|column| Some((column.apart.as_ref()?.step.as_ref()?, column)))?;
    let cells = column.cells.iter().enumerate().filter(|(at, _)| only.is_none_or(|only| only == *at));
    let (at, most) = cells.filter_map(|(at, cell)| Some((at, cell.value?))).max_by(|a, b| a.1.total_cmp(&b.1))?;
    let during = find(&sweep.outcomes, at, PHASES[1], "")?;
    let with = if only.is_none() { format!(" with {}", sweep.name_of(at)) } else { String::new() };
    is_blended(most, during.failed as f64 / during.count as f64)
        .then(|| format!("During `{step}`, {} of operations failed{with}.", share(most)))
}

fn is_blended(of_a_step: f64, of_all: f64) -> bool {
    of_a_step > f64::max(0.05, 1.25 * of_all)
}

/// Says why reads were stale where their replicas overlap with those of the writes, which nobody who varies R or W expects.
pub(in crate::view) fn despite_overlap(sweep: &SummaryOfSweep) -> Option<String> {
    sweep.settings.windows(2).find(|two| (two[0].r, two[0].w) != (two[1].r, two[1].w))?;
    let stale = sweep.harms.iter().filter(|harm| harm.kind == HarmKind::StaleReads && harm.total > 0);
    let mut overlapping = stale.filter_map(|harm| sweep.settings.get(harm.setting)).filter(|one| overlaps(one));
    let property = HarmKind::StaleReads.in_catalogue().declaration().ruled_out_by?.name();
    let lacking =
        overlapping.find_map(|one| one.guarantees.iter().find(|it| it.property == property && !it.guaranteed))?;
    // The runs do not tell which of the reasons was at work.
    let reasons =
        lacking.reasons.iter().map(|reason| reason.text.clone()).reduce(|all, next| format!("{all}, and {next}"));
    Some(format!("R+W>N is no guarantee here: {}", reasons.unwrap_or_else(|| lacking.because.clone())))
}

fn seen_words(sweep: &SummaryOfSweep) -> &'static str {
    if sweep.is_sampled { " seen in a sample" } else { " seen" }
}

fn causes_of_losses(sweep: &SummaryOfSweep) -> Option<String> {
    let causes = loss_causes(|metric| sweep.total(metric));
    (!causes.is_empty()).then(|| format!("Writes were lost{causes}."))
}

/// `168 acknowledged writes (20.7%) were lost with a disk.` Several causes get their counts.
fn lost_writes(total: u64, fraction: Option<f64>, runs: &str, of: &dyn Fn(&Metric) -> Option<f64>) -> String {
    // A file may have rounded a small share down to 0.
    let part = fraction.filter(|fraction| *fraction > 0.0).map_or(String::new(), |it| format!(" ({})", share(it)));
    let causes =
        LossCause::EACH.into_iter().filter_map(|cause| Some((of(&cause.metric()).filter(|it| *it > 0.0)?, cause)));
    let causes = match &Vec::from_iter(causes)[..] {
        [] => runs.into(),
        [(_, cause)] => format!("{}{runs}", lost_to(*cause)),
        all => {
            let each = Vec::from_iter(all.iter().map(|(lost, cause)| format!("{}{}", brief(*lost), lost_to(*cause))));
            format!("{runs}: {}", each.join(", "))
        }
    };
    format!("{}{part} {} lost{causes}.", counted(total, "acknowledged write"), if total == 1 { "was" } else { "were" })
}

/// `Failures: 12 timeout, 3 unavailable; 2 failed writes took effect.`
fn failure_reasons(of: &dyn Fn(&Metric) -> Option<f64>, when: &str) -> Option<String> {
    let reasons = FailureReason::ALL.iter().map(|reason| (Metric::Failures(MetricOp::Ops, *reason), reason.word()));
    let reasons = reasons.chain([(Metric::Unfinished(MetricOp::Ops), "never finished")]);
    let some = |metric: &Metric| of(metric).filter(|count| *count > 0.0);
    let each = Vec::from_iter(
        reasons.filter_map(|(metric, word)| Some(format!("{} {}", brief(some(&metric)?), word.replace('_', " ")))),
    );
    let applied =
        some(&Metric::PhantomWrites).map(|writes| format!("; {} took effect", counted(writes, "failed write")));
    each.first().map(|_| format!("Failures{when}: {}{}.", each.join(", "), applied.unwrap_or_default()))
}

/// `No lost writes, failures or stale reads.` A harm that was not `measured` is not named.
fn absent(
    outcomes: &[Outcome],
    measured: &dyn Fn(HarmKind) -> bool,
    has: &dyn Fn(CheckHarmKind) -> bool,
    ending: &str,
) -> Option<String> {
    // The window of a fault in the warm-up has operations that the totals lack.
    let occurred = |kind: HarmKind| {
        has(kind.in_catalogue())
            || match kind {
                HarmKind::LostWrites => CheckHarmKind::COVERED_LOSSES.into_iter().any(has),
                HarmKind::StaleReads => outcomes.iter().any(|one| one.stale > 0),
                HarmKind::FailedOperations => outcomes.iter().any(|one| one.failed > 0),
            }
    };
    let kinds = [HarmKind::FailedOperations, HarmKind::StaleReads, HarmKind::LostWrites];
    let kinds = Vec::from_iter(kinds.into_iter().filter(|kind| measured(*kind) && !occurred(*kind)));
    let seems_contradicted =
        kinds.contains(&HarmKind::StaleReads) && has(CheckHarmKind::LostWrites) && has(CheckHarmKind::OwnWritesMissed);
    let why = if seems_contradicted { format!(" ({LOST_IS_NOT_STALE})") } else { String::new() };
    let words = Vec::from_iter(
        kinds.iter().map(|kind| if *kind == HarmKind::FailedOperations { "failures" } else { kind.words() }),
    );
    Some(match words.split_last()? {
        (only, []) => format!("No {only}{ending}{why}."),
        (last, others) => format!("No {} or {last}{ending}{why}.", others.join(", ")),
    })
}

/// How to read the columns of these measures.
pub(super) fn legend(columns: &[SheetColumn], measures: &[Measure], outcomes: &[&Outcome]) -> Vec<String> {
    let has_latencies = measures.iter().any(|measure| matches!(measure, Measure::Latency(..)));
    let has_failures = outcomes.iter().any(|one| one.failed > 0);
    let has_gaps = has_latencies && columns.iter().any(|column| column.cells.iter().any(|cell| cell == NO_DATA));
    let mostly_fail = outcomes.iter().flat_map(|one| &one.operations).any(|one| one.failed_share() > 0.5);
    let all = [
        (has_latencies, if has_failures { "latencies in ms, of successes" } else { "latencies in ms" }),
        (has_gaps, if mostly_fail { "– too few samples or successes" } else { "– too few samples" }),
    ];
    let all = all.into_iter().filter(|(applies, _)| *applies).map(|(_, words)| words.into());
    all.chain(failing_updates(outcomes.iter().copied())).collect()
}

/// Explains puts that fail although no operation fails but by its get.
pub(in crate::view) fn failing_updates<'a>(all: impl IntoIterator<Item = &'a Outcome>) -> Option<String> {
    let fails_by_its_gets = |one: &Outcome| {
        let (gets, puts) = (one.of(MetricOp::Get.into())?, one.of(MetricOp::Put.into())?);
        Some(one.has_updates && puts.failed_share() >= 0.01 && one.failed <= gets.failed)
    };
    all.into_iter().any(|one| fails_by_its_gets(one) == Some(true)).then(|| WRITE_FAILS_WITH_READ.into())
}

pub(super) fn sample_note(sample: u64) -> String {
    format!("1 in {} keys and operations is simulated: counts are multiplied, and latency is unknown", count(sample))
}

pub(super) fn seeds_note(sweep: &SummaryOfSweep, runs: usize) -> Option<String> {
    let sampled = if sweep.is_sampled { "; a sample has no latencies" } else { "" };
    (runs > 1).then(|| format!("{} combined{sampled}", counted(runs, "seed")))
}

/// How many times as many operations of a kind P99.9 takes, if some setting has it in no phase.
fn short_of_p999(all: &[Outcome], op: MetricOp) -> Option<f64> {
    let (windows, needed) = (windows(all), Metric::LatencyOk(op, Stat::P999).samples_needed());
    let most_of = |setting: &[Outcome]| {
        let own = setting.iter().filter(|one| one.clients.is_empty() && windows.contains(&&one.window[..]));
        let own = own.filter_map(|one| one.of(OpClass::from(op))).filter(|one| !one.latencies_ms.is_empty());
        own.map(|one| one.count).max()
    };
    let least = all.chunk_by(|a, b| a.setting == b.setting).filter_map(most_of).min()?;
    (least < needed).then(|| needed as f64 / least as f64)
}

/// How much longer a run must be for the P99.9 of its gets.
pub(super) fn longer_for_p999(all: &[Outcome]) -> Option<String> {
    let factor = short_of_p999(all, MetricOp::Get)?.ceil() as u64;
    Some(format!(
        "P99.9 needs {}",
        if windows(all).len() == 1 { format!("{} × `duration`", count(factor)) } else { "10,000 gets".into() }
    ))
}

/// The seeds that the P99.9 of gets takes, and with `of_puts_too` that of puts.
pub(in crate::view) fn p999_hint(all: &[Outcome], runs: usize, of_puts_too: bool) -> Option<String> {
    // Other seeds have a few operations more or less.
    const MARGIN: f64 = 1.05;
    let [gets, puts] = [short_of_p999(all, MetricOp::Get), short_of_p999(all, MetricOp::Put).filter(|_| of_puts_too)];
    let seeds = (MARGIN * gets.into_iter().chain(puts).reduce(f64::max)? * runs as f64).ceil() as u64;
    Some(seeds_for_p999(seeds, if gets.is_none() { "P99.9" } else { "" }))
}
