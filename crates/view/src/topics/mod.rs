//! Builds a summary line for each mechanism that was active in a run. Clauses without data are omitted.
//!
//! A line only formats the metrics that its [`Topic`] declares and computes nothing, so it agrees with all other views.

mod clocks;
mod gossip;
mod hints;
mod merkle;
mod quorum;
mod ring;

use dynamo_sim_core::measure::humanize::with_commas;
use dynamo_sim_core::measure::{Metric, MetricOp, Topic};
use dynamo_sim_results::outcomes::OPERATIONS_MIN;
use dynamo_sim_results::summary::{SingleRunSummary, Value};
use dynamo_sim_scenario::spec::Store;

use crate::outcome_tables::DetailLevel;

/// The room for the text of a line in the short output: 100 columns, less the topic's name.
const LINE_WIDTH: usize = 90;

/// A part of a line.
enum Clause {
    /// A harm, or something that did not finish.
    Always(String),
    /// Omitted from the short output unless it fits on the line.
    IfRoom(String),
}

fn join_clauses(clauses: &[Clause], mut room: usize) -> String {
    let length = |text: &String| text.chars().count() + "; ".len();
    for clause in clauses {
        if let Clause::Always(text) = clause {
            room = room.saturating_sub(length(text));
        }
    }
    let mut shown = Vec::new();
    for clause in clauses {
        match clause {
            Clause::Always(text) => shown.push(text.as_str()),
            // The first clause says what the others are about.
            Clause::IfRoom(text) if length(text) <= room || shown.is_empty() => {
                room = room.saturating_sub(length(text));
                shown.push(text);
            }
            Clause::IfRoom(_) => {}
        }
    }
    shown.join("; ")
}

/// Returns the name and text of each line.
pub(super) fn lines(summary: &SingleRunSummary, contents: DetailLevel) -> Vec<(String, String)> {
    // A short script's steps already show what happened to its keys.
    let is_script_shown = !summary.script.is_empty() && !has_load(summary) && contents != DetailLevel::Full;

    let is_brief = contents != DetailLevel::Full;
    let room = if is_brief { LINE_WIDTH + "; ".len() } else { usize::MAX };
    let mut lines = Vec::new();
    for &topic in Topic::ALL {
        let run = TopicMetrics { summary, topic, is_brief, terms: StoreTerms::for_run(summary) };
        let clauses = match topic {
            Topic::Ring => ring::clauses(&run),
            _ if is_script_shown => continue,
            Topic::Quorum => quorum::clauses(&run),
            Topic::Clocks => clocks::clauses(&run),
            Topic::Hints => hints::clauses(&run),
            Topic::Merkle => merkle::clauses(&run),
            Topic::Gossip => gossip::clauses(&run),
            Topic::Staleness => continue,
        };
        if !clauses.is_empty() {
            lines.push((topic.name().into(), join_clauses(&clauses, room)));
        }
    }
    lines
}

/// The words that the simulated store's own manual uses, such as Riak's "fallback vnodes" for stand-ins.
struct StoreTerms {
    stand_ins: &'static str,
    delivered: &'static str,
    exchange: &'static str,
    sent: &'static str,
}

impl StoreTerms {
    fn for_run(run: &SingleRunSummary) -> StoreTerms {
        let dynamo = StoreTerms { stand_ins: "stand-ins", delivered: "delivered", exchange: "exchange", sent: "sent" };
        match run.setup.as_ref().and_then(|setup| setup.store()) {
            None => dynamo,
            Some(Store::Riak3) => {
                StoreTerms { stand_ins: "fallback vnodes", delivered: "handed off", exchange: "AAE exchange", ..dynamo }
            }
            Some(Store::Cassandra41 | Store::Cassandra50 | Store::ScyllaDb6) => {
                StoreTerms { delivered: "replayed", exchange: "repair exchange", sent: "streamed", ..dynamo }
            }
        }
    }
}

/// The values of one topic's metrics in a run.
struct TopicMetrics<'a> {
    topic: Topic,
    summary: &'a SingleRunSummary,
    is_brief: bool,
    terms: StoreTerms,
}

enum DurationValue {
    NotMeasured,
    Unfinished,
    Ms(f64),
}

impl TopicMetrics<'_> {
    fn column(&self, metric: &Metric) -> String {
        debug_assert!(self.topic.metrics().contains(metric), "{:?} does not declare {metric}", self.topic);
        metric.column()
    }

    fn value(&self, metric: &Metric) -> Option<&Value> {
        self.summary.metrics.get(&self.column(metric))
    }

    fn number(&self, metric: Metric) -> Option<f64> {
        self.value(&metric)?.as_f64()
    }

    fn number_during_faults(&self, metric: Metric) -> Option<f64> {
        self.summary.windows.get("during")?.get(&self.column(&metric))?.as_f64()
    }

    /// Returns the count, or 0 if the run did not measure it. A 0 is therefore ambiguous, and callers must not print
    /// it.
    fn count(&self, metric: Metric) -> u64 {
        self.number(metric).unwrap_or(0.0) as u64
    }

    fn time(&self, metric: Metric) -> DurationValue {
        match self.value(&metric) {
            None => DurationValue::NotMeasured,
            Some(value) => value.as_f64().map_or(DurationValue::Unfinished, DurationValue::Ms),
        }
    }
}

fn has_load(run: &SingleRunSummary) -> bool {
    run.metric(&Metric::Count(MetricOp::Ops)) >= Some(OPERATIONS_MIN as f64)
}

/// Joins the non-zero counts with their labels. Returns `None` if all are zero.
pub(super) fn format_nonzero_counts(counts: &[(u64, &str)]) -> Option<String> {
    let mut phrases = Vec::new();
    for &(count, label) in counts {
        if count > 0 {
            phrases.push(format!("{} {label}", with_commas(count)));
        }
    }
    (!phrases.is_empty()).then(|| phrases.join(", "))
}

/// Formats a count with its noun: `1 copy`, `2 copies`.
fn format_count(count: u64, singular: &str, plural: &str) -> String {
    format!("{} {}", with_commas(count), if count == 1 { singular } else { plural })
}
