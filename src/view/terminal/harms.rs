//! The harms of a sweep: for each kind the settings that had any, and what the zeros of the others are worth.

use std::io;

use super::numbers::by_reason;
use super::{DIM, Extent, align, paragraph, table};
use crate::campaign::advice::Advice;
use crate::campaign::advice::harms::{Harm, HarmKind};
use crate::campaign::fold::{Aggregate, Numbers};
use crate::measure::Metric;
use crate::measure::metrics::{FailureReason, LossCause, MetricOp};
use crate::measure::wording::{brief, count, counted, interval, share};

/// Writes the harms, then their causes. On a screen each kind has a line.
pub(super) fn harms(
    out: &mut String,
    advice: &Advice,
    folded: &Aggregate,
    extent: Extent,
    width: usize,
) -> io::Result<()> {
    let mut lines: Vec<String> = Vec::new();
    let mut unseen: Vec<&Harm> = Vec::new();
    for kind in HarmKind::ALL {
        let (some, none): (Vec<&Harm>, Vec<&Harm>) =
            advice.harms.iter().filter(|harm| harm.kind == kind).partition(|harm| harm.total > 0);
        // The fewest runs give the bound that holds for all.
        let weakest = none.into_iter().min_by_key(|harm| harm.runs);
        if some.is_empty() {
            unseen.extend(weakest);
            continue;
        }
        if extent == Extent::Answer {
            lines.push(worst(&some, advice));
            continue;
        }
        out.push('\n');
        out.push_str(&of_kind(kind, &some, advice));
        let rough = some
            .iter()
            .any(|harm| harm.is_rough() && harm.runs > 1)
            .then(|| "~ rough: it rests on fewer than 10 runs".into());
        let others = weakest.map(|harm| format!("others: {}", zero(harm, advice)));
        let notes: Vec<String> = others.into_iter().chain(rough).collect();
        if !notes.is_empty() {
            paragraph(out, "  ", 2, &notes.join("; "), width, DIM);
        }
    }
    if let Some(weakest) = unseen.iter().min_by_key(|harm| harm.runs) {
        let kinds: Vec<&str> = unseen.iter().map(|harm| harm.kind.words()).collect();
        lines.push(format!("{}: {}", kinds.join(", "), zero(weakest, advice)));
    }
    // Sums over settings that compete would be nobody's numbers.
    let of_all = if advice.contenders.len() > 1 { "all runs of all settings" } else { "all runs" };
    lines.extend(causes(folded, of_all, extent == Extent::Details || advice.contenders.len() == 1)?);
    out.push_str(if lines.is_empty() { "" } else { "\n" });
    lines.iter().for_each(|line| paragraph(out, "  ", 2, line, width, ""));
    Ok(())
}

/// How many settings had a harm, and the one with the greatest share.
fn worst(harms: &[&Harm], advice: &Advice) -> String {
    let harm = harms.iter().max_by(|a, b| a.fraction.total_cmp(&b.fraction)).expect("some setting has it");
    let (total, runs) = (harm.kind.counted(harm.total), counted(harm.runs, "run"));
    let own = format!("{total} ({}) in {} of {runs}", share(harm.fraction), count(harm.runs_with as u64));
    match (advice.contenders.len(), &advice.contenders[harm.setting].name) {
        (1, _) => own,
        (all, name) => {
            let (some, all) = (count(harms.len() as u64), counted(all, "setting"));
            format!("{} in {some} of {all}; worst is {name} with {own}", harm.kind.words())
        }
    }
}

/// What a zero says, of the setting with the fewest runs.
fn zero(harm: &Harm, advice: &Advice) -> String {
    let have_more =
        advice.harms.iter().any(|other| other.kind == harm.kind && other.total == 0 && other.runs > harm.runs);
    match (advice.contenders.len(), have_more) {
        (1, _) => harm.text(),
        (_, false) => harm.text().replacen(';', " each;", 1),
        (_, true) => harm.text().replacen(';', " or more;", 1),
    }
}

fn of_kind(kind: HarmKind, harms: &[&Harm], advice: &Advice) -> String {
    let mut rows = table(&[kind.words(), "total", "in runs", "share", "95 % interval"].map(String::from));
    for harm in harms {
        let rough = if harm.is_rough() { "~" } else { "" };
        rows.add_row([
            format!("#{} {}", harm.setting, advice.contenders[harm.setting].name),
            count(harm.total),
            format!("{} of {}", count(harm.runs_with as u64), count(harm.runs as u64)),
            share(harm.fraction),
            if harm.runs > 1 {
                format!("{rough}{}", interval(harm.fraction, (harm.low, harm.high), &share))
            } else {
                "–".into()
            },
        ]);
    }
    align(&mut rows, 1)
}

/// What went wrong in all runs of all settings together, and `by_cause` what the harms were due to.
fn causes(folded: &Aggregate, of_all: &str, by_cause: bool) -> io::Result<Vec<String>> {
    let failures = FailureReason::ALL.iter().map(|reason| Metric::Failures(MetricOp::Ops, *reason));
    let mut metrics: Vec<Metric> = failures.chain(LossCause::ALL.iter().map(|cause| Metric::Lost(*cause))).collect();
    let others = [
        ("unfinished operations", Metric::Unfinished(MetricOp::Ops)),
        ("lost initial values", Metric::LostInitialValues),
        ("unreachable writes", Metric::UnreachableWrites),
    ];
    metrics.extend(others.iter().map(|(_, metric)| metric.clone()));
    let mut sums = Vec::new();
    let sum = |numbers: Numbers| numbers.into_iter().flatten().flatten().reduce(|sum, number| sum + number);
    folded
        .columns(&metrics, |row, metric| row.number(metric), |_, numbers| sums.push(sum(numbers)))
        .map_err(io::Error::other)?;
    let (failures, losses) = sums.split_at(FailureReason::ALL.len());
    let (losses, of_others) = losses.split_at(LossCause::ALL.len());
    let others = others.iter().zip(of_others).map(|((what, _), sum)| (*what, sum.map_or("0".into(), brief)));
    let failures = FailureReason::ALL.iter().map(|reason| reason.word()).zip(failures.iter().copied());
    let losses = LossCause::ALL.iter().map(|cause| cause.word()).zip(losses.iter().copied());
    let all = [("failed", by_reason(failures)), ("lost writes", by_reason(losses))]
        .into_iter()
        .filter(|_| by_cause)
        .chain(others);
    Ok(all
        .filter(|(_, reasons)| reasons != "0")
        .map(|(what, reasons)| format!("{what} in {of_all}: {reasons}"))
        .collect())
}
