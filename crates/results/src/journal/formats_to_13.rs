//! Decodes the facts in journals up to format 13. These had no `facts` field: each fact was encoded as a made-up metric
//! query, and its value was stored in `answers` with the values of the real queries.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_campaign::aggregate::Row;
use dynamo_sim_campaign::runs::{Checks, Fact, FactValue};
use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::MetricValue;

use super::fact_queries::{decode_fact, encode_legacy_fact, from_answer};
use super::layout::Layout;

pub(super) fn is_fact(stored: &Query) -> bool {
    decode_fact(stored).is_some()
}

/// Returns the stored values in the order of `checks`, or `None` if they do not fit this journal's schema.
pub(super) fn decode_answers_and_facts(
    layout: &Layout,
    checks: &Checks,
    stored: Vec<MetricValue>,
    row: &Row,
) -> Option<(Vec<MetricValue>, Vec<FactValue>)> {
    // The earliest formats do not name their answers and store no facts, so the values match by position.
    if layout.schema.answers.is_none() && stored.len() == checks.queries.len() {
        return Some((stored, vec![FactValue::NotStored; checks.facts.len()]));
    }
    let queries =
        BTreeSet::from_iter(checks.queries.iter().cloned().chain(checks.facts.iter().map(encode_legacy_fact)));
    let values = BTreeMap::from_iter(queries.iter().zip(layout.answers(&queries, stored, row)?));
    let fact = |fact: &Fact| from_answer(fact, values[&encode_legacy_fact(fact)]);
    Some((checks.queries.iter().map(|query| values[query]).collect(), checks.facts.iter().map(fact).collect()))
}
