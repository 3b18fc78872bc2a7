//! The sentences with which the screen, the page and the Markdown of a run or a sweep begin.

use super::cases;
use super::harm_words::loss_causes;
use super::percentile::Percentile;
use super::place::{narrow_words, place_words, window_words};
use crate::campaign::harms::total::Harm;
use crate::campaign::harms::{CheckHarmKind, HarmKind, LOST_IS_NOT_STALE};
use crate::check::expectation::Narrow;
use crate::measure::Metric;
use crate::measure::metrics::{FailureReason, MetricOp};
use crate::measure::wording::{brief, count, counted, quantity, share};
use crate::results::settings_table::Column;
use crate::results::summary::{SummaryOfRun, SummaryOfSweep};

/// Names the harms that the clients of a run saw, and then the harms that they did not. Empty if nothing was measured.
pub(super) fn of_run(run: &SummaryOfRun) -> String {
    let (mut sentences, mut absent) = harms_of_run(run);
    let has_expectations = !run.expect.is_empty() || run.steps.iter().any(|step| step.held.is_some());
    // A sentence that nothing went wrong would seem to contradict a counterexample below it.
    if has_expectations
        && !run.script.is_empty()
        && run.metric(&Metric::Count(MetricOp::Ops)) <= Some(run.script.len() as f64)
    {
        absent.clear();
    }
    sentences.extend(none_of(&absent, if run.metric(&Metric::RunSample).is_some() { " seen in a sample" } else { "" }));
    let misses_lost_writes =
        run.harm(CheckHarmKind::LostWrites).and(run.harm(CheckHarmKind::OwnWritesMissed)).is_some();
    if let Some(last) =
        sentences.last_mut().filter(|_| misses_lost_writes && run.metric(&Metric::StaleReads) == Some(0.0))
    {
        last.insert_str(last.len() - 1, &format!(" ({LOST_IS_NOT_STALE})"));
    }
    sentences.join(" ")
}

/// A sentence for each harm that occurred in a run, and the names of the harms that did not occur.
pub(super) fn harms_of_run(run: &SummaryOfRun) -> (Vec<String>, Vec<&'static str>) {
    let of = |metric: Metric| run.metric(&metric);
    let (mut sentences, mut absent) = (Vec::new(), Vec::new());
    let operations = of(Metric::Count(MetricOp::Ops)).unwrap_or(0.0);
    let of_all = |number: f64| format!("{} of {}", brief(number), counted(operations, "operation"));
    let was = |number: f64| if number == 1.0 { "was" } else { "were" };
    match of(Metric::LostWrites) {
        Some(0.0) if CheckHarmKind::COVERED_LOSSES.iter().any(|kind| run.harm(*kind).is_some()) => {}
        Some(0.0) => absent.push("lost writes"),
        Some(lost) => {
            let (writes, cause) = (counted(lost, "acknowledged write"), loss_causes(|metric| run.metric(metric)));
            sentences.push(format!("{writes}{} {} lost{cause}.", in_brackets(of(Metric::LostFraction)), was(lost)));
        }
        None => {}
    }
    let failures = FailureReason::ALL.iter().filter_map(|reason| of(Metric::Failures(MetricOp::Ops, *reason)));
    let (failed, unfinished) = (failures.sum::<f64>(), of(Metric::Unfinished(MetricOp::Ops)).unwrap_or(0.0));
    sentences.extend((failed > 0.0).then(|| format!("{} failed.", of_all(failed))));
    sentences.extend((unfinished > 0.0).then(|| format!("{} never finished.", of_all(unfinished))));
    if operations > 0.0 && failed + unfinished == 0.0 {
        // Metrics exclude operations that began in the warm-up, but the line about a fault counts them.
        match run.faults.iter().any(|one| one.failures_begun_before > 0 || one.in_warmup && one.failures > Some(0)) {
            true => sentences.push("Only operations of the warm-up failed.".into()),
            false => absent.push("failures"),
        }
    }
    match (of(Metric::StaleReads), in_brackets(of(Metric::StaleFraction))) {
        (Some(0.0), _) => absent.extend(of(Metric::StaleFraction).map(|_| "stale reads")),
        (Some(stale), share) => sentences.push(format!("{}{share} {} stale.", counted(stale, "read"), was(stale))),
        (None, _) => {}
    }
    sentences.extend(
        CheckHarmKind::others()
            .filter_map(|kind| Some(kind.sentence_with_keys(run.harm(kind)?, &|metric| run.metric(metric)) + ".")),
    );
    (sentences, absent)
}

/// Formats a share in brackets. A share of 0 is left out, since the file may have rounded a small share down.
fn in_brackets(fraction: Option<f64>) -> String {
    fraction.filter(|fraction| *fraction > 0.0).map_or(String::new(), |fraction| format!(" ({})", share(fraction)))
}

/// A sentence such as `No lost writes, failures or stale reads.`
fn none_of(harms: &[&str], ending: &str) -> Option<String> {
    Some(match harms.split_last()? {
        (only, []) => format!("No {only}{ending}."),
        (last, others) => format!("No {} or {last}{ending}.", others.join(", ")),
    })
}

/// The headline of a sweep: its worst drill, or its harms, or else how much its settings differ.
pub(super) fn of_sweep(sweep: &SummaryOfSweep) -> String {
    if sweep.has_cases() {
        // Only permanent damage is added, since the table of drills shows the temporary harms.
        let damage = CheckHarmKind::others().filter(|kind| kind.declaration().is_permanent).filter_map(|kind| {
            let totals =
                sweep.settings.iter().filter_map(|one| Some((one, one.other_damage().find(|it| it.0 == kind)?.1)));
            let (worst, total) = totals.max_by_key(|(_, total)| *total)?;
            Some(format!("In {} with {}, {}.", counted(worst.runs, "run"), worst.name, kind.sentence(total)))
        });
        return Vec::from_iter(cases::worst(sweep).into_iter().chain(outage(sweep)).chain(damage)).join(" ");
    }
    let (mut seen, mut absent) = (Vec::new(), Vec::new());
    let was_seen = |kind: &CheckHarmKind| kind.total(&|metric| sweep.total(metric)).is_some_and(|total| total > 0.0);
    for kind in HarmKind::ALL {
        let harms = || sweep.harms.iter().filter(|harm| harm.kind == kind);
        let some: Vec<&Harm> = harms().filter(|harm| harm.total > 0).collect();
        let name = if kind == HarmKind::FailedOperations { "failures" } else { kind.words() };
        let most = share(some.iter().map(|harm| harm.fraction).fold(0.0, f64::max));
        match (&some[..], sweep.settings.len()) {
            ([], _) if kind == HarmKind::LostWrites && CheckHarmKind::COVERED_LOSSES.iter().any(was_seen) => {}
            ([], _) => absent.extend(harms().next().map(|_| name)),
            ([only], 1) => {
                let (with, runs) = (count(only.runs_with as u64), counted(only.runs, "run"));
                seen.push(format!("{} ({most}) in {with} of {runs}", kind.counted(only.total)));
            }
            ([_], _) => seen.push(format!("{name} in 1 setting ({most})")),
            _ => seen.push(format!("{name} in {} (up to {most})", counted(some.len(), "setting"))),
        }
        if let Some(last) = seen.last_mut().filter(|_| kind == HarmKind::LostWrites && !some.is_empty()) {
            *last += &loss_causes(|metric| sweep.total(metric));
        }
    }
    seen.extend(CheckHarmKind::others().filter(was_seen).map(|kind| kind.words().to_string()));
    // The grids have the phases, whose shares are higher.
    let whole = if sweep.phases.is_empty() || seen.is_empty() { "" } else { "in whole runs, " };
    let harms = [without_effect(sweep), sentence(&(whole.to_string() + &seen.join(", ")))]
        .into_iter()
        .flatten()
        .reduce(|a, b| a + " " + &b);
    if sweep.is_script() && (sweep.has_step_expectations || !sweep.expect.is_empty()) {
        return harms.unwrap_or_default();
    }
    let range = |column| range(column, sweep.has_failures());
    let apart = sweep.columns.iter().filter(|column| column.apart.is_some()).find_map(range);
    // Harms that all settings share do not say what the sweep has changed.
    let do_harms_differ = HarmKind::ALL.into_iter().any(|kind| {
        let mut shares = sweep.harms.iter().filter(|harm| harm.kind == kind).map(|harm| share(harm.fraction));
        shares.next().is_some_and(|first| shares.any(|other| other != first))
    });
    let shown = || sweep.columns.iter().filter(|one| !one.is_hidden);
    let apart = apart.or_else(|| shown().filter(|one| one.leads && !do_harms_differ).find_map(range));
    let apart = apart.or_else(|| shown().filter(|_| harms.is_none()).find_map(range));
    let seems_contradicted = absent.contains(&HarmKind::StaleReads.words())
        && [CheckHarmKind::LostWrites, CheckHarmKind::OwnWritesMissed].iter().all(|kind| {
            was_seen(kind) || sweep.harms.iter().any(|harm| harm.kind.in_catalogue() == *kind && harm.total > 0)
        });
    let why = if seems_contradicted { format!(" ({LOST_IS_NOT_STALE})") } else { String::new() };
    let absent = none_of(&absent, &format!(" seen{}{why}", if sweep.is_sampled { " in a sample" } else { "" }));
    Vec::from_iter([harms, outage(sweep), apart, absent].into_iter().flatten()).join(" ")
}

/// The greatest share of lost and shadowed writes together, if some were shadowed. The lost ones alone may be a small part.
fn without_effect(sweep: &SummaryOfSweep) -> Option<String> {
    let shares = sweep.harms.iter().filter(|harm| harm.kind == HarmKind::LostWrites).filter_map(|lost| {
        let shadowed = sweep.settings.get(lost.setting)?.other_harms.get(CheckHarmKind::ShadowedWrites.key())?;
        Some(((lost.total + shadowed) as f64 / lost.operations as f64).min(1.0))
    });
    let up_to = if sweep.settings.len() > 1 { "up to " } else { "" };
    sentence(&format!("{up_to}{} of acknowledged writes had no effect", share(shares.reduce(f64::max)?)))
}

/// Describes the greatest share of failures in any window or group that has a column in the table.
pub(super) fn outage(sweep: &SummaryOfSweep) -> Option<String> {
    let columns = sweep.columns.iter().filter(|column| column.of == HarmKind::FailedOperations.key());
    let shares =
        columns.flat_map(|column| column.cells.iter().filter_map(|cell| cell.value.zip(column.apart.as_ref())));
    let (most, place) = shares.max_by(|a, b| a.0.total_cmp(&b.0))?;
    let up_to = if sweep.settings.len() > 1 { "up to " } else { "" };
    sentence(&format!("{}, {up_to}{} of operations fail", place_words(place, "`").join(", "), share(most)))
}

fn sentence(words: &str) -> Option<String> {
    words.split_at_checked(1).map(|(initial, rest)| format!("{}{rest}.", initial.to_uppercase()))
}

/// The least and the greatest value of a column, if they differ and each setting has one that its seeds agree on.
fn range(column: &Column, has_failures: bool) -> Option<String> {
    let values: Vec<f64> =
        column.cells.iter().map(|cell| cell.value.filter(|_| cell.lowest_seed.is_none())).collect::<Option<_>>()?;
    let unit = Metric::from_path(&column.of)?.unit();
    let end = |pick: fn(f64, f64) -> f64| Some(quantity(values.iter().copied().reduce(pick)?, unit));
    let (least, most) = end(f64::min).zip(end(f64::max)).filter(|(least, most)| least != most)?;
    let Some(percentile) = Percentile::in_table(column) else {
        let query = column.query()?;
        let subject = [vec![query.metric.label()], narrow_words(&query.narrow)].concat().join(", ");
        return sentence(&format!("{subject}: {least} to {most}"));
    };
    let percentile = Percentile { has_failures: percentile.has_failures && has_failures, ..percentile };
    let place = match (&column.apart, column.query()?.narrow) {
        (Some(place), _) => place_words(place, "`").join(", "),
        (None, Narrow { window: Some(window), client: None, nodes: None, step: None }) => window_words(&window),
        _ => column.narrowed.clone(),
    };
    let noun = match percentile.op {
        "get" => "read",
        "put" => "write",
        "ops" => "operation",
        other => other,
    };
    let subject = match percentile {
        Percentile { digits: "50", has_failures: false, is_median_of_runs: false, .. } => {
            format!("median {noun} takes")
        }
        _ => format!("{} is", percentile.label(&format!(" of {noun}s"))),
    };
    let least = least.strip_suffix(" ms").filter(|_| most.ends_with(" ms")).unwrap_or(&least);
    sentence(format!("{place}, the {subject} {least} to {most}").trim_start_matches(", "))
}
