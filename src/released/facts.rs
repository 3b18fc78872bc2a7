//! Carries the facts of a run through `Checks`, `RunResult`, `RunSummary` and journals, which hold only metrics.
//!
//! There a fact is the answer to a query about a step that no scenario can have. Journals store these queries and numbers,
//! so they never change.

use std::collections::BTreeMap;

use crate::campaign::aggregate::Distributions;
use crate::campaign::runs::backlog::Backlog;
use crate::campaign::runs::facts::{Fact, Facts, JudgedRun, SummarizedRun};
use crate::campaign::runs::for_bound::with_failures_last;
use crate::campaign::runs::late_writes::LateWrite;
use crate::campaign::statistics::latencies::Percentile;
use crate::campaign::{Checks, RunResult, RunSummary};
use crate::check::expectation::{Narrow, Query};
use crate::check::opportunities::Opportunities;
use crate::measure::metrics::MetricOp;
use crate::measure::{Metric, MetricValue};

/// Names have no colon, so these clash with no real step or node.
const STEP: &str = "for:bound";
const ROUGH_NODE: &str = "is:rough";
const READS_NODE: &str = "its:reads";

/// The facts about a whole run, each with the metric that carries it.
const CARRIERS: [(Fact, Metric); 3] = [
    (Fact::Opportunities, Metric::SiblingsFalse),
    (Fact::LateWrite, Metric::PhantomWrites),
    (Fact::Backlog, Metric::Unfinished(MetricOp::Ops)),
];

const LATE_WRITES: [(LateWrite, f64); 3] =
    [(LateWrite::None, 0.0), (LateWrite::Some, 1.0), (LateWrite::WithVectorClocks, 2.0)];

impl Fact {
    fn into_query(self) -> Query {
        let Query { metric, narrow } = match self {
            Fact::ForBound(query) => query,
            Fact::IsRough(query) => {
                Query { narrow: Narrow { nodes: Some(vec![ROUGH_NODE.into()]), ..query.narrow }, ..query }
            }
            Fact::Reads(query) => {
                Query { narrow: Narrow { nodes: Some(vec![READS_NODE.into()]), ..query.narrow }, ..query }
            }
            Fact::Opportunities | Fact::LateWrite | Fact::Backlog => {
                let (_, metric) = CARRIERS.into_iter().find(|(fact, _)| *fact == self).expect("it has a carrier");
                Query { metric, narrow: Narrow::default() }
            }
        };
        Query { metric, narrow: Narrow { step: Some(STEP.into()), ..narrow } }
    }

    /// The fact that a query of `Checks` stands for; `None` if it asks for a metric.
    pub(crate) fn carried_by(query: &Query) -> Option<Fact> {
        query.narrow.step.as_ref().filter(|step| *step == STEP)?;
        let mut plain = Query { metric: query.metric.clone(), narrow: Narrow { step: None, ..query.narrow.clone() } };
        if plain.narrow.nodes.take_if(|nodes| *nodes == [ROUGH_NODE]).is_some() {
            return Some(Fact::IsRough(plain));
        }
        if plain.narrow.nodes.take_if(|nodes| *nodes == [READS_NODE]).is_some() {
            return Some(Fact::Reads(plain));
        }
        let of_run = CARRIERS.into_iter().find(|(_, metric)| *metric == plain.metric);
        Some(of_run.map_or(Fact::ForBound(plain), |(fact, _)| fact))
    }
}

impl Checks {
    /// Makes each run keep these facts.
    pub(crate) fn ask(&mut self, facts: impl IntoIterator<Item = Fact>) {
        self.queries.extend(facts.into_iter().map(Fact::into_query));
    }

    /// The answers of a `RunResult`.
    pub(crate) fn answers(&self, run: &dyn Facts) -> BTreeMap<Query, MetricValue> {
        let answer = |query: &Query| match Fact::carried_by(query) {
            None => run.value(query),
            Some(Fact::ForBound(query)) => run.for_bound(&query.metric, &query.narrow),
            Some(Fact::IsRough(query)) => Some(MetricValue::Number(run.is_rough(&query).into())),
            Some(Fact::Reads(query)) => run.reads(&query).map(|reads| MetricValue::Number(reads as f64)),
            Some(Fact::Opportunities) => Some(MetricValue::Number(run.opportunities().to_bits().into())),
            Some(Fact::LateWrite) => LATE_WRITES
                .iter()
                .find(|(late, _)| *late == run.late_write())
                .map(|(_, code)| MetricValue::Number(*code)),
            Some(Fact::Backlog) => Some(match run.backlog() {
                Backlog::Grew(requests) => MetricValue::Number(requests),
                Backlog::ClosedClients => MetricValue::NothingToMeasure,
                Backlog::Unknown => MetricValue::TooFewSamples,
            }),
        };
        self.queries
            .iter()
            .map(|query| (query.clone(), answer(query).unwrap_or(MetricValue::NothingToMeasure)))
            .collect()
    }
}

/// A released type that has the answers of a run.
trait Answers {
    fn answer(&self, query: &Query) -> Option<MetricValue>;
}

impl Answers for RunResult {
    fn answer(&self, query: &Query) -> Option<MetricValue> {
        self.answers.get(query).copied()
    }
}

impl Answers for SummarizedRun<'_> {
    fn answer(&self, query: &Query) -> Option<MetricValue> {
        self.0.queries.iter().zip(&self.1.answers).find(|(asked, _)| *asked == query).map(|(_, value)| *value)
    }
}

impl Answers for JudgedRun<'_> {
    fn answer(&self, query: &Query) -> Option<MetricValue> {
        Some(self.runs.value(self.setting, self.seed, query))
    }
}

impl<T: Answers> Facts for T {
    fn value(&self, query: &Query) -> Option<MetricValue> {
        self.answer(query)
    }

    fn for_bound(&self, metric: &Metric, narrow: &Narrow) -> Option<MetricValue> {
        self.answer(&Fact::ForBound(Query { metric: metric.clone(), narrow: narrow.clone() }).into_query())
    }

    fn is_rough(&self, query: &Query) -> bool {
        self.answer(&Fact::IsRough(query.clone()).into_query()) == Some(MetricValue::Number(1.0))
    }

    fn reads(&self, query: &Query) -> Option<u64> {
        self.answer(&Fact::Reads(query.clone()).into_query())?.number().map(|reads| reads as u64)
    }

    /// Runs of earlier builds have no answer, and count as having tested everything.
    fn opportunities(&self) -> Opportunities {
        let bits = self.answer(&Fact::Opportunities.into_query()).and_then(MetricValue::number);
        bits.map_or(Opportunities::ALL, |bits| Opportunities::from_bits(bits as u32))
    }

    fn late_write(&self) -> LateWrite {
        let stored = self.answer(&Fact::LateWrite.into_query()).and_then(MetricValue::number);
        LATE_WRITES.iter().find(|(_, code)| Some(*code) == stored).map_or(LateWrite::None, |(late, _)| *late)
    }

    fn backlog(&self) -> Backlog {
        match self.answer(&Fact::Backlog.into_query()) {
            Some(MetricValue::Number(requests)) => Backlog::Grew(requests),
            Some(MetricValue::NothingToMeasure) => Backlog::ClosedClients,
            _ => Backlog::Unknown,
        }
    }
}

impl SummarizedRun<'_> {
    /// Whether the run lacks facts, as those of earlier formats do.
    pub(crate) fn is_incomplete(&self) -> bool {
        let mut answers = self.0.queries.iter().zip(&self.1.answers);
        answers.any(|(query, value)| *value == MetricValue::NotJudged && Fact::carried_by(query).is_some())
    }

    /// The summary with the values for bounds that follow from its metrics and its stored latencies.
    pub(crate) fn completed(&self, latencies: &Distributions) -> RunSummary {
        let complete = |(query, value): (&Query, &MetricValue)| match Fact::carried_by(query) {
            Some(Fact::ForBound(plain)) if *value == MetricValue::NotJudged => {
                let ranked =
                    Percentile::from_query(&plain).and_then(|one| with_failures_last(&one, latencies.times(&one)?));
                ranked.or_else(|| self.answer(&plain)).unwrap_or(*value)
            }
            _ => *value,
        };
        RunSummary { answers: self.0.queries.iter().zip(&self.1.answers).map(complete).collect(), ..self.1.clone() }
    }
}
