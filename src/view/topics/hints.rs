//! Where hints came from, and what became of them. Many are delivered or expire after the load, so `settle` counts too.

use super::{RunNumbers, Time, listed_counts};
use crate::measure::Metric;
use crate::measure::metrics::HintCount;
use crate::measure::wording::{count, duration};
use crate::results::overview::HintAccount;

pub(super) fn clauses(run: &RunNumbers) -> Vec<String> {
    let mut clauses = Vec::from_iter(origins(run));
    clauses.extend(fates(run));
    clauses.extend(listed_counts(&[
        (run.count_to_the_end(Metric::HintsPastWindow), "never made, as the hint window had passed"),
        (run.count_to_the_end(Metric::Hints(HintCount::Dropped)), "never made, as a hint store was full"),
    ]));
    if let Time::Ms(ms) = run.time(Metric::HintsDrainTime) {
        clauses.push(format!("none left {} after their owner was back", duration(ms)));
    }
    clauses
}

fn account<'a>(run: &RunNumbers<'a>) -> Option<&'a HintAccount> {
    run.summary.overview.as_ref()?.hints.as_ref()
}

fn origins(run: &RunNumbers) -> Option<String> {
    let stored = run.count_to_the_end(Metric::Hints(HintCount::Created));
    let from_warmup = account(run).map_or(0, |hints| hints.from_warmup);
    if stored + from_warmup == 0 {
        return None;
    }
    let by_read_repair = run.count_to_the_end(Metric::HintsByReadRepair);
    let mut text = format!("{} stored", count(stored.saturating_sub(by_read_repair)));
    if run.number(Metric::HintsForWrites).is_some() {
        text += " for writes";
    }
    if by_read_repair > 0 {
        text += &format!(" and {} by read repair", count(by_read_repair));
    }
    if from_warmup > 0 {
        text += &format!(", {} left from the warm-up", count(from_warmup));
    }
    Some(text)
}

fn fates(run: &RunNumbers) -> Option<String> {
    let pending = match account(run) {
        Some(hints) => hints.pending_at_end,
        None => run.count_in_settle(Metric::Hints(HintCount::Pending)),
    };
    listed_counts(&[
        (run.count_to_the_end(Metric::Hints(HintCount::Delivered)), run.terms.delivered),
        (run.count_to_the_end(Metric::HintsReplaced), "replaced by newer ones"),
        (run.count_to_the_end(Metric::Hints(HintCount::Expired)), "expired"),
        (run.count_to_the_end(Metric::Hints(HintCount::Lost)), "lost"),
        (pending, "pending at the end"),
    ])
}
