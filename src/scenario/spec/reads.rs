//! Whom reads ask, and for what (`docs/stores.md`).

use serde_json::{Value as Json, json};

use super::super::containers::OrUnlimited;
use super::super::decode::{Decode, Definitions, choice, decode_word, defaults, object, words, words_schema};
use super::super::errors::Errors;
use super::super::json::{Node, Value};
use super::super::numbers::Fraction;
use super::policy::{NamedPolicy, OrPolicy, Pluggable};
use crate::kernel::time::Span;
pub use crate::protocol::config::{
    Fanout, Hedge, HedgePercentile, HedgeSamples, NotFoundPolicy, ReadConfig, ReadErrorPolicy, ReadOrder,
};

mod written {
    use super::*;

    object! {
        /// Which replicas a read asks, and for what.
        pub struct Reads {
            /// How many replicas are asked at first: all, as many as R needs, or at least this many. Another is asked in the
            /// place of one that fails or exceeds `peer_timeout`.
            ask: Fanout = "all",
            /// Which replicas are preferred.
            order: ReadOrder as OrPolicy<ReadOrder> and policy: Option<NamedPolicy> = "list",
            /// When one replica more is asked (speculative retry): never, always, after a fixed time, or after a percentile of
            /// the coordinator's reads, such as `"99p"`.
            hedge: Hedge = "never",
            /// Whether one replica sends the value and the others its hash. If they differ, all send the value in a second round.
            digests: bool = false,
            /// Whether the response "not found" counts towards R; or the read waits for values; or it waits until a majority has
            /// not found the key (Riak's `notfound_ok` and `basic_quorum`).
            not_found: NotFoundPolicy = "counts",
            /// Whether another replica is asked for one that responds with an error, or a read that is left with too few of
            /// those asked ends as `refused`.
            on_error: ReadErrorPolicy = "another",
        }
    }
}

/// Reads as a file has them, with the policy of their order if it names one.
#[derive(Clone, Debug, PartialEq)]
pub struct WrittenReads(pub ReadConfig, pub Option<NamedPolicy>);

impl Decode for WrittenReads {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let written::Reads { ask, order, policy, hedge, digests, not_found, on_error } = Decode::decode(node, cx)?;
        Some(WrittenReads(ReadConfig { ask, order, hedge, digests, not_found, on_error }, policy))
    }
    fn encode(&self) -> Json {
        let WrittenReads(ReadConfig { ask, order, hedge, digests, not_found, on_error }, policy) = self.clone();
        written::Reads { ask, order, policy, hedge, digests, not_found, on_error }.encode()
    }
    fn schema(defs: &mut Definitions) -> Json {
        written::Reads::schema(defs)
    }
}

impl Pluggable for ReadOrder {
    const WITH_POLICY: ReadOrder = ReadOrder::Policy;
}

const FANOUTS: [(&str, Fanout); 2] = [("all", Fanout::All), ("needed", Fanout::Needed)];

impl Decode for Fanout {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Number(_) => u8::decode(node, cx).map(Fanout::AtLeast),
            _ => decode_word(node, &FANOUTS, cx),
        }
    }
    fn encode(&self) -> Json {
        match self {
            Fanout::All => json!("all"),
            Fanout::Needed => json!("needed"),
            Fanout::AtLeast(count) => count.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [words_schema(&FANOUTS.map(|(word, _)| word)), u8::schema(defs)] })
    }
}

choice! {
    /// The order in which reads prefer replicas. Suspected ones are always last.
    spells ReadOrder {
        /// That of the preference list.
        list => List {},
        /// The coordinator itself, its rack, its region, then other regions by their round trip.
        nearest => Nearest {},
        /// Random, for each read.
        random => Random {},
        /// Like `nearest`, unless the median latencies of recent reads speak against it: Cassandra's dynamic snitch.
        latency => Latency {
            /// Replicas are sorted by latency when one is slower by this share than the one that could have its place.
            badness: f64 = 1,
            /// How often the medians are computed.
            every: Span = "100ms",
            /// How often all samples are cleared.
            reset: Span = "10min",
            /// Samples are rounded down to this.
            tick: Span = "1ms",
            /// Whether a replica is timed from the start of the read, so that the wait before a speculative retry counts against it.
            from_start: bool = false,
        },
        /// The replicas with the fewest unanswered reads of this coordinator first; ties at random.
        least_outstanding => LeastOutstanding {},
        /// For each place the better of two random replicas, by the same count.
        two_choices => TwoChoices {},
    }
    apart Policy;
}

object! {
    /// A delay that follows a percentile of the sender's reads. It is half of the timeout until there are samples.
    spells HedgePercentile {
        /// The percentile, as a share.
        percentile: f64 as Fraction = 0.99,
        /// The shortest delay.
        at_least: Span = "0s",
        /// The longest delay.
        at_most: Option<Span> as OrUnlimited<Span> = "unlimited",
        /// How often the delay is computed.
        every: Span = "5s",
        /// The weight of a sample halves in this time.
        half_life: Span = "60s",
        /// Whether a sample is a whole read, or its longest round trip to a replica; then the delay begins at `at_least`.
        of: HedgeSamples = "reads",
        /// Whether the run begins with the delay of a slow read, as in a cluster that has been running. A restarted node never does.
        warm: bool = false,
    }
}

const HEDGES: [(&str, Hedge); 2] = [("never", Hedge::Never), ("always", Hedge::Always)];

/// The share of `99p` or `99.9p`, as Cassandra's tables have it.
fn percentile_of(text: &str) -> Option<f64> {
    let percent = text.strip_suffix(['p', 'P'])?;
    format!("{percent}e-2").parse().ok().filter(|share| (0.0..=1.0).contains(share))
}

impl Decode for Hedge {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        if let Some(percentile) = node.as_text().and_then(percentile_of) {
            return Some(Hedge::Percentile(HedgePercentile { percentile, ..defaults() }));
        }
        match &node.value {
            Value::Map(_) => HedgePercentile::decode(node, cx).map(Hedge::Percentile),
            Value::Text(text) if text.starts_with(|first: char| first.is_alphabetic()) => {
                decode_word(node, &HEDGES, cx)
            }
            _ => Span::decode(node, cx).map(Hedge::After),
        }
    }
    fn encode(&self) -> Json {
        match self {
            Hedge::Never => json!("never"),
            Hedge::Always => json!("always"),
            Hedge::After(delay) => delay.encode(),
            Hedge::Percentile(rules) => rules.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        let short = defs.text("Percentile", "^[0-9]+(\\.[0-9]+)?[pP]$", "A percentile, such as 99p.");
        let words = words_schema(&HEDGES.map(|(word, _)| word));
        json!({ "oneOf": [words, Span::schema(defs), short, HedgePercentile::schema(defs)] })
    }
}

words! {
    NotFoundPolicy { Counts = "counts", Waits = "waits", Majority = "majority" }
    ReadErrorPolicy { Another = "another", Fail = "fail" }
    HedgeSamples { Reads = "reads", Replies = "replies" }
}
