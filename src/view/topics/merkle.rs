//! What the exchanges of anti-entropy compared and sent.

use super::{RunNumbers, counted_as};
use crate::measure::Metric;
use crate::measure::metrics::AntiEntropyCount::{Hashes, Keys, Rounds};
use crate::measure::wording::{counted, share};

pub(super) fn clauses(run: &RunNumbers) -> Vec<String> {
    let mut clauses = Vec::from_iter(under_load(run));
    let skipped = run.count(Metric::AntiEntropySkipped);
    if skipped > 0 {
        let rounds = counted_as(skipped, "round was", "rounds were");
        clauses.push(format!("{rounds} skipped, as exchanges were still open or peers suspected"));
    }
    let later_keys = run.count_in_settle(Metric::AntiEntropy(Keys));
    if later_keys > 0 {
        clauses.push(format!("{} {} after the load", counted(later_keys, "key"), run.terms.sent));
    }
    clauses
}

fn under_load(run: &RunNumbers) -> Option<String> {
    let exchanges = run.count(Metric::AntiEntropy(Rounds));
    let keys = run.count(Metric::AntiEntropy(Keys));
    // That the replicas were equal is news only after a fault.
    let hashes = run.count(Metric::AntiEntropy(Hashes));
    if hashes + keys == 0 && (exchanges == 0 || run.summary.faults.is_empty()) {
        return None;
    }
    let mut text = counted(exchanges, run.terms.exchange);
    if hashes > 0 {
        text += &format!(" compared {} and", counted_as(hashes, "hash", "hashes"));
    }
    text += &format!(" {} {}", run.terms.sent, counted(keys, "key"));
    if let Some(equal) = run.number(Metric::AntiEntropyWasted) {
        text += &format!(" ({} were equal already)", share(equal));
    }
    Some(text)
}
