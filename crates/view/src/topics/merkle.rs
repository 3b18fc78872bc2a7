//! Describes what anti-entropy exchanges compared and sent.

use dynamo_sim_core::measure::AntiEntropyTotal::{Hashes, Keys, Rounds, Skipped, Unneeded};
use dynamo_sim_core::measure::humanize::{pluralize, with_commas, with_unit};
use dynamo_sim_core::measure::{Metric, Unit};

use super::{Clause, TopicMetrics, format_count};

pub(super) fn clauses(run: &TopicMetrics) -> Vec<Clause> {
    let mut clauses = Vec::from_iter(exchanges_clause(run).map(Clause::Always));
    let skipped = run.count(Metric::AntiEntropyTotal(Skipped));
    if skipped > 0 {
        let rounds = format_count(skipped, "round was", "rounds were");
        clauses
            .push(Clause::IfRoom(format!("{rounds} skipped because exchanges were in flight or peers were suspected")));
    }
    clauses
}

fn exchanges_clause(run: &TopicMetrics) -> Option<String> {
    let total = |kind| run.count(Metric::AntiEntropyTotal(kind));
    // If the exchanges found no differences, mention them only if the run had a fault.
    let found_differences = total(Hashes) > 0 || total(Keys) > 0;
    if !found_differences && (total(Rounds) == 0 || run.summary.faults.is_empty()) {
        return None;
    }

    let mut text = pluralize(total(Rounds), run.terms.exchange);
    if total(Hashes) > 0 && !run.is_brief {
        text += &format!(" compared {} and", format_count(total(Hashes), "hash", "hashes"));
    }
    text += &format!(" {} {}", run.terms.sent, pluralize(total(Keys), "key"));
    if total(Unneeded) > 0 {
        text += &format!(" ({} not needed)", with_commas(total(Unneeded)));
    }
    if let Some(bytes) = run.number(Metric::AntiEntropyTotalBytes) {
        text += &format!(", with {} of traffic", with_unit(bytes, Unit::Bytes));
    }
    Some(text)
}
