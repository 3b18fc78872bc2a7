//! Describes why hints were stored and what happened to them.

use dynamo_sim_core::measure::humanize::duration_ms;
use dynamo_sim_core::measure::{HintTotal, Metric};

use super::{Clause, DurationValue, TopicMetrics, format_nonzero_counts};

pub(super) fn clauses(run: &TopicMetrics) -> Vec<Clause> {
    let total = |kind| run.count(Metric::HintsTotal(kind));
    let for_writes = total(HintTotal::ForWrites);
    let origins = format_nonzero_counts(&[
        (for_writes, "stored for writes"),
        (total(HintTotal::ByReadRepair), if for_writes > 0 { "by read repair" } else { "stored by read repair" }),
        (run.count(Metric::HintsFromWarmup), "left over from the warm-up"),
    ]);
    let outcomes = format_nonzero_counts(&[
        (total(HintTotal::Delivered), run.terms.delivered),
        (total(HintTotal::Replaced), if run.is_brief { "replaced" } else { "replaced by newer ones" }),
        (total(HintTotal::Expired), "expired"),
        (total(HintTotal::Lost), "lost"),
        (run.count(Metric::HintsPendingEnd), "pending at the end"),
    ]);
    let not_stored = format_nonzero_counts(&[
        (total(HintTotal::PastWindow), "not stored because the hint window had passed"),
        (total(HintTotal::Dropped), "not stored because a hint store was full"),
    ]);

    let mut clauses: Vec<_> = [origins, outcomes, not_stored].into_iter().flatten().map(Clause::Always).collect();
    // Hints that expire or are lost also end a backlog, but do not drain it.
    if let DurationValue::Ms(ms) = run.time(Metric::HintsDrainTime)
        && total(HintTotal::Expired) + total(HintTotal::Lost) == 0
    {
        clauses.push(Clause::IfRoom(format!("the fault's backlog drained in {}", duration_ms(ms))));
    }
    clauses
}
