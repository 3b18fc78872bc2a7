//! Describes the outcome of concurrent writes: siblings under vector clocks, and losing writes under timestamps.

use dynamo_sim_core::measure::humanize::{compact_number, pluralize, with_commas};
use dynamo_sim_core::measure::{LossCause, Metric, Stat};

use super::{Clause, TopicMetrics, format_count};

pub(super) fn clauses(run: &TopicMetrics) -> Vec<Clause> {
    let mut clauses = Vec::from_iter(siblings_clause(run).map(Clause::IfRoom));
    let entries = run.count(Metric::ClockEntries(Stat::Max));
    if entries > 0 {
        if run.number(Metric::Siblings(Stat::Max)) == Some(1.0) {
            clauses.push(Clause::IfRoom("no read had siblings".into()));
        }
        clauses.push(Clause::IfRoom(format!("at most {} per clock", format_count(entries, "entry", "entries"))));
    }
    let truncated = run.count(Metric::ClockTruncated);
    if truncated > 0 {
        clauses.push(Clause::Always(format!("{} truncated", format_count(truncated, "entry", "entries"))));
    }

    let shadowed = match run.count(Metric::ShadowedLost) {
        0 => "hidden by an earlier write with a higher timestamp".into(),
        lost => format!("hidden by an earlier write with a higher timestamp ({} counted as lost)", with_commas(lost)),
    };
    let losers = [
        (run.count(Metric::Lost(LossCause::LastWriteWins)), "lost to a higher timestamp"),
        (run.count(Metric::ShadowedWrites), &shadowed),
        (run.count(Metric::OverwrittenWrites), "overwritten by a concurrent write (not counted as lost)"),
    ];
    for (writes, outcome) in losers {
        if writes > 0 {
            clauses.push(Clause::Always(format!("{} {outcome}", pluralize(writes, "write"))));
        }
    }
    clauses
}

fn siblings_clause(run: &TopicMetrics) -> Option<String> {
    let mean = run.number(Metric::SiblingsWhenFound)?;
    let max = run.count(Metric::Siblings(Stat::Max));
    if max <= 1 {
        return None;
    }
    // Two decimals would round rare siblings away.
    let mean = if mean < 1.005 { "under 1.01".into() } else { compact_number(mean) };
    Some(format!("{mean} siblings per non-empty read on average (max {})", with_commas(max)))
}
