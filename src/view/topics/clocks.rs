//! What became of concurrent writes: siblings under vector clocks, and losers under timestamps.

use super::{RunNumbers, counted_as};
use crate::measure::Metric;
use crate::measure::metrics::{LossCause, Stat};
use crate::measure::wording::{brief, count, counted};

pub(super) fn clauses(run: &RunNumbers) -> Vec<String> {
    let mut clauses = Vec::from_iter(siblings(run));
    let entries = run.count(Metric::ClockEntries(Stat::Max));
    if entries > 0 {
        if run.number(Metric::Siblings(Stat::Max)) == Some(1.0) {
            clauses.push("no read had siblings".into());
        }
        clauses.push(format!("at most {} in a clock", counted_as(entries, "entry", "entries")));
    }
    let truncated = run.count(Metric::ClockTruncated);
    if truncated > 0 {
        clauses.push(format!("{} truncated", counted_as(truncated, "entry", "entries")));
    }

    // As in the sentences on harms, a write that is both shadowed and lost counts as lost.
    let shadowed = run.count(Metric::ShadowedWrites).saturating_sub(run.count(Metric::ShadowedLost));
    let losers = [
        (run.count(Metric::Lost(LossCause::LastWriteWins)), "lost to a higher timestamp"),
        (shadowed, "shadowed by the timestamp of an earlier one"),
        (run.count(Metric::OverwrittenWrites), "overwritten by a concurrent one, counted at the end"),
    ];
    for (writes, fate) in losers {
        if writes > 0 {
            clauses.push(format!("{} {fate}", counted(writes, "write")));
        }
    }
    clauses
}

fn siblings(run: &RunNumbers) -> Option<String> {
    let siblings = run.summary.overview.as_ref()?.siblings.as_ref()?;
    let read = if siblings.some_not_found { "read that found its key" } else { "read" };
    // Two decimals would round rare siblings away.
    let mean = if siblings.mean < 1.005 { "under 1.01".into() } else { brief(siblings.mean) };
    Some(format!("{mean} siblings per {read}, at most {}", count(siblings.max)))
}
