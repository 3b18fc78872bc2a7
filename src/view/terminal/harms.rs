//! The harms of a sweep: for each kind the settings that had any, and what the zeros of the others are worth.

use super::numbers::by_reason;
use super::{DIM, align, brief, count, paragraph, table};
use crate::campaign::advice::Advice;
use crate::campaign::advice::harms::{Harm, HarmKind};
use crate::campaign::advice::wording::share;
use crate::campaign::fold::{Aggregate, Numbers};
use crate::measure::Metric;
use crate::measure::metrics::{FailureReason, LossCause, MetricOp};

/// Writes the harms, then their causes.
pub(super) fn harms(out: &mut String, advice: &Advice, folded: &Aggregate, width: usize) -> Result<(), String> {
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
        out.push('\n');
        out.push_str(&of_kind(kind, &some, advice));
        let rough =
            some.iter().any(|harm| harm.is_rough() && harm.runs > 1).then(|| "~ rough: few runs had any".into());
        let others = weakest.map(|harm| format!("others: {}", zero(harm, advice)));
        let notes: Vec<String> = others.into_iter().chain(rough).collect();
        if !notes.is_empty() {
            paragraph(out, "  ", 2, &notes.join("; "), width, DIM);
        }
    }
    let causes = causes(folded)?;
    if !unseen.is_empty() || !causes.is_empty() {
        out.push('\n');
    }
    if let Some(weakest) = unseen.iter().min_by_key(|harm| harm.runs) {
        let kinds: Vec<&str> = unseen.iter().map(|harm| harm.kind.words()).collect();
        paragraph(out, "  ", 2, &format!("{}: {}", kinds.join(", "), zero(weakest, advice)), width, "");
    }
    causes.iter().for_each(|line| paragraph(out, "  ", 2, line, width, ""));
    Ok(())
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
        // One event in a few runs gives a lower end with a dozen zeros.
        let low = if harm.low < harm.fraction / 1e3 { "≈0%".into() } else { share(harm.low) };
        rows.add_row([
            format!("#{} {}", harm.setting, advice.contenders[harm.setting].name),
            count(harm.total),
            format!("{} of {}", count(harm.runs_with as u64), count(harm.runs as u64)),
            share(harm.fraction),
            if harm.runs > 1 { format!("{rough}[{low}, {}]", share(harm.high)) } else { "–".into() },
        ]);
    }
    align(&mut rows, 1)
}

/// What went wrong in all runs of all settings together, by reason.
fn causes(folded: &Aggregate) -> Result<Vec<String>, String> {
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
    folded.columns(&metrics, |row, metric| row.number(metric), |_, numbers| sums.push(sum(numbers)))?;
    let (failures, losses) = sums.split_at(FailureReason::ALL.len());
    let (losses, of_others) = losses.split_at(LossCause::ALL.len());
    let others = others.iter().zip(of_others).map(|((what, _), sum)| (*what, sum.map_or("0".into(), brief)));
    let failures = FailureReason::ALL.iter().map(|reason| reason.word()).zip(failures.iter().copied());
    let losses = LossCause::ALL.iter().map(|cause| cause.word()).zip(losses.iter().copied());
    let all = [("failed", by_reason(failures)), ("lost writes", by_reason(losses))].into_iter().chain(others);
    Ok(all
        .filter(|(_, reasons)| reasons != "0")
        .map(|(what, reasons)| format!("{what} in all runs: {reasons}"))
        .collect())
}
