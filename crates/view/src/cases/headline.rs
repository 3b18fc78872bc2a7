//! The headline above the table of cases, which describes the worst case and its harms.

use crate::columns::worst_clients::widest_gap;
use crate::outcome_tables::measure::Measure;
use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_core::measure::humanize::{pluralize, precise_percent};
use dynamo_sim_data::text::escape_control_chars;
use dynamo_sim_results::CaseRowExt;
use dynamo_sim_results::ColumnScope;
use dynamo_sim_results::summary::SweepSummary;
use dynamo_sim_results::{CaseRow, CaseTable, StaleReads};

use super::{MIN_RELIABLE_EVENTS, format_duration, format_rough_percent, format_two_digits, notes};
use crate::harm_text::per_run_sentence;
use crate::scope_labels::describe_scope;

/// The drill without a fault.
const BASELINE: &str = "none";
/// The smallest factor by which P99 must rise to be reported. A smaller rise may be noise.
const MIN_P99_INCREASE: f64 = 1.25;

/// Describes the worst case, followed by any permanent damage that the table of cases has no column for. Returns `None`
/// if there are no cases.
pub(crate) fn headline(sweep: &SweepSummary) -> Option<String> {
    let kinds = CheckHarmKind::non_headline().filter(|kind| kind.declaration().is_permanent && sweep.has_cases());
    let damage = kinds.filter_map(|kind| {
        let totals = sweep.settings.iter().filter_map(|setting| Some((setting, *setting.other_harms.get(kind.key())?)));
        let (worst, total) = totals.max_by_key(|(_, total)| *total)?;
        Some(format!("With {}, {}.", worst.name, per_run_sentence(worst, kind, total)))
    });
    describe_worst_case(sweep)
        .into_iter()
        .chain(describe_worst_scope(sweep))
        .chain(damage)
        .reduce(|text, next| format!("{text} {next}"))
}

/// Describes the window and clients with the highest failure rate. The table aggregates by region, which would hide a
/// group whose operations all fail.
fn describe_worst_scope(sweep: &SweepSummary) -> Option<String> {
    let gap = widest_gap(sweep, |_| sweep.has_cases()).filter(|gap| gap.measure == Measure::FailedOperations)?;
    let scope =
        ColumnScope { clients: Some(gap.worst.clients.clone()), window: gap.worst.window.key().into(), step: None };
    let max_rate = gap.measure.cell(gap.worst).value.ok()?;
    Some(format!(
        "Counting only operations {}, the highest failure rate of any case is {}.",
        describe_scope(&scope, "`").join(" and "),
        precise_percent(max_rate)
    ))
}

/// Describes the worst case, ranked by lost writes, then failures, stale reads and P99.
fn describe_worst_case(sweep: &SweepSummary) -> Option<String> {
    let rows: Vec<_> = sweep.cases.iter().flat_map(|table| table.rows.iter().map(move |row| (table, row))).collect();
    let has_faults = rows.iter().any(|(_, row)| row.name != BASELINE);
    // `max` returns the last of equal items, so the order is reversed to get the first.
    let faults = rows.iter().filter(|(_, row)| row.name != BASELINE || !has_faults).rev();
    let (table, worst) =
        faults.clone().max_by(|(_, a), (_, b)| a.lost_writes.cmp(&b.lost_writes).then(a.compare_harm(b)))?;
    let mut sentences = Vec::new();

    // Writes that got no hint need a repair before the tombstones expire, or deleted data can return. That damage is
    // permanent, so report the risk even if no run showed it.
    if let Some((table, row)) = rows.iter().find(|(_, row)| row.unhinted_writes > 0 && row.repair_within_s == Some(0.0))
    {
        sentences.push(format!("Risk: deleted data can reappear after {}.", case_name(sweep, table, row)));
    }

    if has_faults {
        sentences.push(format!("Worst observed: {}, where", case_name(sweep, table, worst)));
    } else {
        sentences.push("Only the baseline ran:".into());
    }
    sentences.push(describe_effects(table, worst));

    // The ranking puts a single lost write above any outage. If another case has more failures, report it too.
    if let Some((table, row)) = faults.clone().max_by_key(|(_, row)| failures_at_full_load(row))
        && failures_at_full_load(row) > failures_at_full_load(worst)
    {
        sentences.push(format!("Largest outage: {}, where {}.", case_name(sweep, table, row), describe_failures(row)));
    }

    // The ranking puts a single failure above any number of stale reads. If another case has a higher stale read rate,
    // report it too.
    let shown = faults.filter(|(_, row)| row.worst).filter_map(|(table, row)| Some((table, row, stalest_phase(row)?)));
    let significant = shown.filter(|(.., reads)| reads.stale >= MIN_RELIABLE_EVENTS);
    if let Some((table, row, reads)) = significant.max_by(|(.., a), (.., b)| a.fraction().total_cmp(&b.fraction()))
        && stalest_phase(worst).is_none_or(|in_worst| in_worst.fraction() < reads.fraction())
    {
        sentences.push(format!("In {}, {}.", case_name(sweep, table, row), describe_stale_reads(reads, row)));
    }
    Some(sentences.join(" "))
}

fn case_name(sweep: &SweepSummary, table: &CaseTable, row: &CaseRow) -> String {
    let name = if sweep.cases.len() == 1 { row.name.clone() } else { format!("{} with {}", row.name, table.candidate) };
    escape_control_chars(&name).into_owned()
}

fn failures_at_full_load(row: &CaseRow) -> u64 {
    row.total_failures().saturating_mul(row.sample)
}

fn describe_effects(table: &CaseTable, row: &CaseRow) -> String {
    let mut effects = vec![describe_failures(row)];
    match row.lost_writes {
        0 => {}
        1 => effects.push("1 acknowledged write is lost".into()),
        lost => effects.push(format!("{} acknowledged writes are lost", notes::format_count(lost, row))),
    }
    if let Some(reads) = stalest_phase(row) {
        effects.push(describe_stale_reads(reads, row));
    }
    effects.extend(describe_slowdown(table, row));

    if let [_, .., last] = &mut effects[..] {
        last.insert_str(0, "and ");
    }
    effects.join(", ") + "."
}

fn describe_failures(row: &CaseRow) -> String {
    match (row.total_failures(), row.sample) {
        (0, 1) => "no operations fail".into(),
        (0, _) => "no operations fail in a simulated sample of the load".into(),
        (1, 1) => "1 operation fails in total".into(),
        (failed @ 2..MIN_RELIABLE_EVENTS, 1) => format!("{failed} operations fail in total"),
        (failed @ 1..MIN_RELIABLE_EVENTS, _) => {
            format!("a simulated sample of the load has {}", pluralize(failed, "failed operation"))
        }
        _ => {
            let rate = format_rough_percent(row.failed_fraction);
            format!("up to {rate} of {}operations fail for {}", region_qualifier(row), format_duration(row.outage_s))
        }
    }
}

/// Returns the qualifier for a rate. With several regions, rates are those of the worst region.
fn region_qualifier(row: &CaseRow) -> &'static str {
    if row.regions > 1 { "a region's " } else { "" }
}

/// Returns the reads of the phase with the highest stale read rate, or `None` if no read was stale.
fn stalest_phase(row: &CaseRow) -> Option<StaleReads> {
    let phases = [row.stale_during, row.stale_in_recovery].into_iter().flatten();
    phases.filter(|reads| reads.stale > 0).max_by(|a, b| a.fraction().total_cmp(&b.fraction()))
}

fn describe_stale_reads(reads: StaleReads, row: &CaseRow) -> String {
    match reads.stale {
        ..MIN_RELIABLE_EVENTS => "some reads are stale".into(),
        _ => format!("{} of {}reads are stale", format_rough_percent(reads.fraction()), region_qualifier(row)),
    }
}

/// Describes the P99 latency that rises most relative to the baseline drill.
fn describe_slowdown(table: &CaseTable, row: &CaseRow) -> Option<String> {
    let baseline = table.rows.iter().find(|row| row.name == BASELINE)?;
    let latencies =
        [("write", baseline.write_p99_ms, row.write_p99_ms), ("read", baseline.read_p99_ms, row.read_p99_ms)];
    let measured = latencies.into_iter().filter_map(|(kind, from, to)| Some((kind, from?, to?)));
    let (kind, from, to) = measured.max_by(|a, b| (a.2 / a.1).total_cmp(&(b.2 / b.1)))?;
    if to > MIN_P99_INCREASE * from {
        Some(format!("{kind} P99 rises from {} to {} ms", format_two_digits(from), format_two_digits(to)))
    } else {
        None
    }
}
