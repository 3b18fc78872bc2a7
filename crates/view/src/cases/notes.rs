//! The notes below the table of cases: lost writes, repairs still needed, the legend and the assumptions.

use dynamo_sim_core::measure::humanize::{precise_percent, truncated_list, with_commas};
use dynamo_sim_data::text::escape_control_chars;
use dynamo_sim_results::{CaseAssumptions, CaseRow, CaseTable};

use super::{NamedRow, format_duration, format_rough_percent, format_two_digits};

/// The maximum number of rows listed in one sentence.
const MAX_LISTED_ROWS: usize = 6;

/// Formats a count that is already scaled to the cluster's real size. If the run simulated only a sample of the load,
/// the count is an estimate, so it is rounded and marked with `≈`.
pub(super) fn format_count(number: u64, row: &CaseRow) -> String {
    if row.sample > 1 { format!("≈{}", format_two_digits(number as f64)) } else { with_commas(number) }
}

fn list_sentence(prefix: &str, items: &[String]) -> Option<String> {
    if items.is_empty() {
        return None;
    }
    Some(format!("{prefix}: {}", truncated_list(items.iter().map(String::as_str), MAX_LISTED_ROWS)))
}

pub(super) fn lost_writes_note(tables: &[&CaseTable], causes: &str) -> Option<String> {
    let mut items = Vec::new();
    for table in tables {
        for row in table.rows.iter().filter(|row| row.lost_writes > 0) {
            let candidate = if tables.len() > 1 { &table.candidate[..] } else { "" };
            let name = format!("{candidate} {} {}", row.name, if row.tried > 1 { &row.target[..] } else { "" });
            items.push(format!("{} in {}", format_count(row.lost_writes, row), escape_control_chars(name.trim())));
        }
    }
    list_sentence(&format!("Acknowledged writes lost{causes}"), &items)
}

pub(super) fn finding_notes(rows: &[NamedRow<'_>], is_brief: bool) -> Vec<String> {
    let differing = rows.iter().filter(|named| named.row.divergent_keys > 0);
    let is_recovering =
        differing.clone().any(|named| named.row.may_converge || named.row.not_recovered || named.row.still_moving);
    let subject =
        if is_recovering { "Divergent keys at the end of the run" } else { "Keys that stay divergent until repaired" };
    let differing: Vec<String> = differing
        .map(|named| format!("{} in {}", format_count(named.row.divergent_keys, named.row), unique_name(named, rows)))
        .collect();
    let differing = list_sentence(subject, &differing);
    rows.iter().filter_map(|row| repair_note(row, is_brief)).chain(differing).chain(remote_writes_note(rows)).collect()
}

/// Returns the name of a row, followed by its target if other rows have the same name.
fn unique_name(named: &NamedRow<'_>, rows: &[NamedRow<'_>]) -> String {
    let same_name_count = rows.iter().filter(|other| other.name == named.name).count();
    if same_name_count > 1 {
        format!("{} {}", named.name, escape_control_chars(&named.row.target))
    } else {
        named.name.clone()
    }
}

fn repair_note(NamedRow { name, row }: &NamedRow<'_>, is_brief: bool) -> Option<String> {
    let deadline = match row.repair_within_s.zip(row.tombstones_last_s.map(format_duration)) {
        None => String::new(),
        Some((0.0, grace_period)) => format!("; tombstones expire after {grace_period}, so deleted data can reappear"),
        Some((remaining, _)) if is_brief => format!(" within {}", format_duration(remaining)),
        Some((remaining, grace_period)) => {
            format!(" within {} (tombstones expire after {grace_period})", format_duration(remaining))
        }
    };
    let writes = match row.unhinted_writes {
        count @ ..10 => count.to_string(),
        count => format_two_digits(count as f64),
    };
    if row.unhinted_writes > 0 {
        let noun = if row.unhinted_writes == 1 { "write" } else { "writes" };
        Some(format!("{name}: {writes} {noun} had no hint stored, so a repair is needed{deadline}"))
    } else {
        None
    }
}

/// Reports stale reads that missed writes from another region, which no region-local consistency level prevents.
fn remote_writes_note(rows: &[NamedRow<'_>]) -> Option<String> {
    const REMOTE_ONLY: &str = "missed only writes from another region";
    const NEARLY_ALL: f64 = 0.9;
    let stale = rows.iter().filter(|named| named.row.stale_total > 0);
    let fractions: Vec<(&str, f64)> = stale.map(|named| (&named.name[..], named.row.remote_fraction())).collect();
    match fractions.iter().map(|(_, fraction)| *fraction).reduce(f64::min)? {
        1.0 => Some(format!("All stale reads {REMOTE_ONLY}")),
        only if fractions.len() == 1 && only > 0.0 => {
            Some(format!("In {}, {} of the stale reads {REMOTE_ONLY}", fractions[0].0, precise_percent(only)))
        }
        min @ NEARLY_ALL.. => {
            Some(format!("In each row, at least {}% of the stale reads {REMOTE_ONLY}", (100.0 * min).floor()))
        }
        _ => {
            let list_rows = |predicate: fn(f64) -> bool| -> Vec<String> {
                let matching = fractions.iter().filter(|(_, fraction)| predicate(*fraction));
                matching.map(|(name, fraction)| format!("{} in {name}", format_rough_percent(*fraction))).collect()
            };
            let exceptions = list_rows(|fraction| fraction < NEARLY_ALL);
            if 2 * exceptions.len() < fractions.len() {
                list_sentence(&format!("Nearly all stale reads {REMOTE_ONLY}. Exceptions"), &exceptions)
            } else {
                list_sentence(&format!("Stale reads that {REMOTE_ONLY}"), &list_rows(|fraction| fraction > 0.0))
            }
        }
    }
}

/// Formats the legend. `noun` is the term for a row, such as `drill`.
pub(super) fn legend(rows: &[NamedRow<'_>], noun: &str, is_brief: bool) -> String {
    const SAMPLE_CAVEAT: &str = "counts are approximate, latencies are unknown, and brief failures are missed";
    let seeds = rows.iter().map(|named| named.row.seeds).max().unwrap_or(0);
    let seeds = if seeds > 1 { format!(" and the worst of {seeds} seeds") } else { " in a single run".into() };
    let sampled = rows.iter().filter(|named| named.row.sample > 1).count();
    let sampled_are_last = rows.iter().rev().take(sampled).all(|named| named.row.sample > 1);
    let subject = match sampled {
        1 if sampled_are_last => format!("The last {noun} is"),
        _ if sampled_are_last => format!("The last {sampled} {noun}s are"),
        _ => "Rows without P99 are".into(),
    };
    let (rates, caveat) = if is_brief {
        (format!("Worst region{seeds}."), "brief failures are missed")
    } else {
        let latency = "P99 is for successful operations in the drill's worst phase.";
        (format!("Rates and outage durations are for the worst region{seeds}. {latency}"), SAMPLE_CAVEAT)
    };
    if sampled > 0 { format!("{rates} {subject} sampled: {caveat}.") } else { rates }
}

pub(super) fn assumptions_note(assumptions: &CaseAssumptions, is_brief: bool) -> String {
    let keys = truncated_list(assumptions.keys.iter().map(String::as_str), 2);
    let mut parts = vec![format!("{keys} (affects stale reads and divergent keys)")];
    parts.push(match assumptions.utilization {
        Some(0.0) => "requests take no disk or CPU time".into(),
        Some(utilization) => format!("busiest node at {} utilization (affects P99)", format_rough_percent(utilization)),
        None => "the scenario's service times (affect P99)".into(),
    });
    if assumptions.failures_known_at_once {
        parts.push("clients detect unreachable nodes immediately (`failures_known`, affects failures)".into());
    }
    if assumptions.loses_unflushed_writes {
        parts.push("a crash loses unflushed writes (affects divergent keys)".into());
    }
    if assumptions.closed_clients {
        parts.push("closed-loop clients send nothing while waiting, which hides stalls".into());
    }
    if assumptions.free_streams {
        parts.push("streaming uses no disk time".into());
    }
    for part in parts.iter_mut().filter(|_| is_brief) {
        part.truncate(part.find(" (affect").unwrap_or(part.len()));
    }
    format!("Assumed: {}; warm caches, no compaction, no full disk.", parts.join("; "))
}
