//! The synthetic metric queries under which journals up to format 13 store facts. Each names a step that no scenario
//! can have.

use dynamo_sim_campaign::runs::{Backlog, Fact, FactValue, LateWrite};
use dynamo_sim_core::check::{Opportunities, Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, MetricOp, MetricValue};

/// Real names contain no colon, so these cannot clash with a step or node.
const STEP: &str = "for:bound";
const ROUGH_NODE: &str = "is:rough";
const READS_NODE: &str = "its:reads";

/// The whole-run facts, each with the metric that encodes it.
const FACT_METRICS: [(Fact, Metric); 3] = [
    (Fact::Opportunities, Metric::SiblingsFalse),
    (Fact::LateWrite, Metric::PhantomWrites),
    (Fact::Backlog, Metric::Unfinished(MetricOp::Ops)),
];

const LATE_WRITES: [LateWrite; 3] = [LateWrite::None, LateWrite::Some, LateWrite::WithVectorClocks];

/// Returns the query that encodes a fact. The step and nodes of the fact's own query follow the synthetic ones.
fn encode_fact(fact: &Fact) -> Query {
    let (mut query, node) = match fact {
        Fact::ValueForBound(query) => (query.clone(), None),
        Fact::IsImprecise(query) => (query.clone(), Some(ROUGH_NODE)),
        Fact::Reads(query) => (query.clone(), Some(READS_NODE)),
        // No such journal has these facts, so their query must match none.
        Fact::LimitOpportunity(_) | Fact::Doubts(_) | Fact::Ceiling(_) => {
            return Query {
                narrow: QueryFilter { step: Some(STEP.into()), window: Some(STEP.into()), ..QueryFilter::default() },
                metric: Metric::RunEvents,
            };
        }
        Fact::Opportunities | Fact::LateWrite | Fact::Backlog => {
            let (_, metric) =
                FACT_METRICS.into_iter().find(|(candidate, _)| candidate == fact).expect("it has a carrier");
            (Query { metric, narrow: QueryFilter::default() }, None)
        }
    };
    query.narrow.step = Some(format!("{STEP}{}", query.narrow.step.unwrap_or_default()));
    if let Some(node) = node {
        query.narrow.nodes.get_or_insert_default().insert(0, node.into());
    }
    query
}

/// Returns the query as stored in journals up to format 13, without the fact's own step and nodes.
pub(super) fn encode_legacy_fact(fact: &Fact) -> Query {
    let mut query = encode_fact(fact);
    query.narrow.step = Some(STEP.into());
    if let (Fact::IsImprecise(_) | Fact::Reads(_), Some(nodes)) = (fact, &mut query.narrow.nodes) {
        nodes.truncate(1);
    }
    query
}

/// Returns the fact that a query encodes, or `None` for an ordinary metric query.
pub(super) fn decode_fact(query: &Query) -> Option<Fact> {
    let step = Some(query.narrow.step.as_ref()?.strip_prefix(STEP)?).filter(|step| !step.is_empty()).map(String::from);
    let with_nodes =
        |nodes| Query { metric: query.metric.clone(), narrow: QueryFilter { step, nodes, ..query.narrow.clone() } };
    let non_empty = |nodes: &[String]| (!nodes.is_empty()).then(|| nodes.to_vec());
    Some(match query.narrow.nodes.as_deref() {
        Some([node, nodes @ ..]) if node == ROUGH_NODE => Fact::IsImprecise(with_nodes(non_empty(nodes))),
        Some([node, nodes @ ..]) if node == READS_NODE => Fact::Reads(with_nodes(non_empty(nodes))),
        _ => match FACT_METRICS.into_iter().find(|(_, metric)| *metric == query.metric) {
            Some((fact, _)) => fact,
            None => Fact::ValueForBound(with_nodes(query.narrow.nodes.clone())),
        },
    })
}

pub(super) fn from_answer(fact: &Fact, answer: MetricValue) -> FactValue {
    match (fact, answer) {
        (_, MetricValue::NotJudged) => FactValue::NotStored,
        (Fact::ValueForBound(_), value) => FactValue::ValueForBound(value),
        (Fact::Backlog, MetricValue::Number(requests)) => FactValue::Backlog(Backlog::Grew(requests)),
        (Fact::Backlog, MetricValue::NothingToMeasure) => FactValue::Backlog(Backlog::ClosedLoop),
        (Fact::Backlog, _) => FactValue::Backlog(Backlog::Unknown),
        (Fact::Opportunities, MetricValue::Number(bits)) => {
            FactValue::Opportunities(Opportunities::from_bits(bits as u32))
        }
        (Fact::LateWrite, MetricValue::Number(code)) => {
            FactValue::LateWrite(LATE_WRITES.get(code as usize).copied().unwrap_or(LateWrite::None))
        }
        (Fact::IsImprecise(_), MetricValue::Number(flag)) => FactValue::IsImprecise(flag == 1.0),
        (Fact::Reads(_), MetricValue::Number(reads)) => FactValue::Reads(reads as u64),
        _ => FactValue::Absent,
    }
}
