//! Renders a sweep's harms for the detailed output: the settings that had each harm, and an upper bound for the others.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_campaign::harms::HarmExt;
use dynamo_sim_campaign::harms::{CheckHarmKind, Harm, HarmKind};
use dynamo_sim_core::measure::humanize::{
    confidence_interval, pluralize, precise_percent, truncated_list, with_commas,
};
use dynamo_sim_core::measure::{Metric, MetricOp};
use dynamo_sim_results::summary::SweepSummary;

use super::facts::{format_failures, format_lost_writes};
use super::{DIM, new_table, render_table, write_paragraph};
use crate::outcome_tables::legend::{guarantee_caveat, is_ruled_out};

/// Writes a table for each kind of harm, then their causes.
pub(super) fn write_details(out: &mut String, sweep: &SweepSummary, width: usize) {
    const GUARANTEED_ZERO: &str = "0, guaranteed by the configuration";
    let mut lines: Vec<String> = Vec::new();
    let mut unseen: Vec<&Harm> = Vec::new();
    for kind in HarmKind::ALL {
        let (nonzero, zeros): (Vec<&Harm>, Vec<&Harm>) =
            sweep.harms.iter().filter(|harm| harm.kind == kind).partition(|harm| harm.total > 0);
        // The setting with the fewest runs gives an upper bound that is valid for all. A guaranteed zero needs no
        // bound.
        let has_zeros = !zeros.is_empty();
        let weakest = zeros.into_iter().filter(|harm| !is_ruled_out(harm, sweep)).min_by_key(|harm| harm.runs);
        let are_zeros_guaranteed = has_zeros && weakest.is_none();
        if nonzero.is_empty() {
            if are_zeros_guaranteed {
                lines.push(format!("{}: {GUARANTEED_ZERO}", kind.words()));
            }
            unseen.extend(weakest);
            continue;
        }
        out.push('\n');
        out.push_str(&harm_table(kind, &nonzero, sweep));
        let mut notes = Vec::new();
        if let Some(harm) = weakest {
            notes.push(format!("other settings: {}", describe_unseen(harm, sweep)));
        } else if are_zeros_guaranteed {
            notes.push(format!("other settings: {GUARANTEED_ZERO}"));
        }
        if nonzero.iter().any(|harm| harm.is_rough() && harm.runs > 1) {
            notes.push("~ approximate: fewer than 10 runs were affected".into());
        }
        if !notes.is_empty() {
            write_paragraph(out, "  ", 2, &notes.join("; "), width, DIM);
        }
    }
    if let Some(weakest) = unseen.iter().min_by_key(|harm| harm.runs) {
        let kinds: Vec<&str> = unseen.iter().map(|harm| harm.kind.words()).collect();
        lines.push(format!("{}: {}", kinds.join(", "), describe_unseen(weakest, sweep)));
    }
    lines.extend(guarantee_caveat(sweep));
    lines.extend(describe_causes(sweep));
    if !lines.is_empty() {
        out.push('\n');
    }
    for line in &lines {
        write_paragraph(out, "  ", 2, line, width, "");
    }
}

/// Describes the upper bound for a harm that was not seen, based on the setting with the fewest runs.
fn describe_unseen(harm: &Harm, sweep: &SweepSummary) -> String {
    let have_more =
        sweep.harms.iter().any(|other| other.kind == harm.kind && other.total == 0 && other.runs > harm.runs);
    match (sweep.settings.len(), have_more) {
        (1, _) => harm.text(),
        (_, false) => harm.qualified_text(" per setting"),
        (_, true) => harm.qualified_text(" or more per setting"),
    }
}

fn harm_table(kind: HarmKind, harms: &[&Harm], sweep: &SweepSummary) -> String {
    let mut rows = new_table(&[kind.words(), "total", "runs affected", "rate", "95 % interval"].map(String::from));
    for harm in harms {
        let rough = if harm.is_rough() { "~" } else { "" };
        rows.add_row([
            format!("#{} {}", harm.setting, sweep.setting_name(harm.setting)),
            with_commas(harm.total),
            format!("{} of {}", with_commas(harm.runs_with as u64), with_commas(harm.runs as u64)),
            precise_percent(harm.fraction),
            if harm.runs > 1 {
                format!("{rough}{}", confidence_interval(harm.fraction, (harm.low, harm.high), &precise_percent))
            } else {
                "–".into()
            },
        ]);
    }
    render_table(&mut rows, 1)
}

/// Describes the rarer harms, and the causes of the others.
fn describe_causes(sweep: &SweepSummary) -> Vec<String> {
    let runs = pluralize(sweep.settings.iter().map(|setting| setting.runs).sum::<usize>(), "run");
    let total = |metric: Metric| sweep.total(&metric);
    let reasons = [("failed", format_failures(total)), ("lost writes", format_lost_writes(total))].into_iter();
    let reasons = reasons.filter(|(_, reasons)| reasons != "0");
    let unfinished = total(Metric::Unfinished(MetricOp::Ops));
    let unfinished = unfinished.map(|count| format!("{} unfinished across {runs}.", pluralize(count, "operation")));
    let others = CheckHarmKind::non_headline().filter_map(|kind| {
        // Earlier formats have only the sum over all settings.
        let sum = kind.total(&|metric| sweep.total(metric)).filter(|sum| *sum > 0.0)? as u64;
        Some(describe_worst_setting(sweep, kind).unwrap_or_else(|| {
            format!("{}, across {runs}.", kind.sentence_with_keys(sum, &|metric| sweep.total(metric)))
        }))
    });
    reasons
        .map(|(label, reasons)| format!("{label}, total across runs: {reasons}"))
        .chain(unfinished)
        .chain(others)
        .collect()
}

/// Describes the setting with the most of a harm, as in `1 removed item came back, across 5 runs with R=1.` Returns
/// `None` if there is only one setting or no per-setting count.
fn describe_worst_setting(sweep: &SweepSummary, kind: CheckHarmKind) -> Option<String> {
    if sweep.settings.len() < 2 {
        return None;
    }
    let harmed = sweep.settings.iter().filter_map(|setting| Some((setting, *setting.other_harms.get(kind.key())?)));
    let (worst, total) = harmed.clone().max_by_key(|(_, total)| *total)?;
    let tied: Vec<_> = harmed
        .clone()
        .filter(|(setting, count)| (*count, setting.runs) == (total, worst.runs))
        .map(|(setting, _)| setting.name.as_str())
        .collect();
    let others = if harmed.clone().count() > tied.len() {
        format!(" (worst of {})", pluralize(harmed.count(), "setting"))
    } else {
        String::new()
    };
    let each = if tied.len() > 1 { "each of " } else { "" };
    // Tables show the mean per run, so give it here too.
    let mean = Some(total as f64 / worst.runs as f64).filter(|mean| *mean >= 1.0);
    let mean = mean.map_or(String::new(), |mean| {
        format!(
            " ({} per run)",
            dynamo_sim_core::measure::humanize::with_unit(mean, dynamo_sim_core::measure::Unit::Count)
        )
    });
    let runs = if worst.runs > 1 { format!(" across {}{mean}", pluralize(worst.runs, "run")) } else { String::new() };
    Some(format!("{},{runs} with {each}{}{others}.", kind.sentence(total), truncated_list(tied, 2)))
}
