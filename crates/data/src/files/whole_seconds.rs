//! Detects and spreads out traces with one-second timestamps, such as Twitter's and Meta's. Replayed unchanged, each
//! second would be a single burst.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::workload::TraceRow;

const SECOND_NS: u64 = 1_000_000_000;

fn by_second(rows: &[TraceRow]) -> impl Iterator<Item = &[TraceRow]> {
    rows.chunk_by(|row, next| row.at.0 / SECOND_NS == next.at.0 / SECOND_NS)
}

/// Returns whether all times are whole seconds, and most rows share theirs with another row.
pub(super) fn has_truncated_times(rows: &[TraceRow]) -> bool {
    let singleton_count = || by_second(rows).filter(|rows| rows.len() == 1).count();
    rows.iter().all(|row| row.at.0.is_multiple_of(SECOND_NS)) && 2 * singleton_count() < rows.len()
}

/// Spreads the rows of each second evenly over that second, keeping their order.
pub(super) fn spread_evenly(rows: &[TraceRow]) -> Vec<TraceRow> {
    let mut spread = Vec::with_capacity(rows.len());
    for second in by_second(rows) {
        let start = second[0].at.0 / SECOND_NS * SECOND_NS;
        let count = second.len() as u64;
        let at = |index: u64| Span(start + index * SECOND_NS / count);
        spread.extend(second.iter().zip(0..).map(|(row, index)| TraceRow { at: at(index), ..*row }));
    }
    spread
}
