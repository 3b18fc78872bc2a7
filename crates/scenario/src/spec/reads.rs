//! The field `cluster.reads`: replica selection, hedging and digest reads (see `docs/stores.md`).

use dynamo_sim_core::kernel::Span;
pub use dynamo_sim_core::protocol::{
    Fanout, Hedge, HedgePercentile, HedgeSamples, NotFoundPolicy, ReadConfig, ReadErrorPolicy, ReadOrder,
};
use serde_json::{Value as Json, json};

use super::super::decode::{Decode, Definitions, choice, decode_word, defaults, object, words, words_schema};
use super::super::errors::Errors;
use super::policy::{NamedPolicy, OrPolicy, Pluggable};
use crate::syntax::json::{Node, Value};
use crate::values::containers::OrUnlimited;
use crate::values::numbers::Fraction;

mod written {
    use super::*;

    object! {
        /// Which replicas a read contacts, and what it requests from them.
        pub struct Reads {
            /// How many replicas are contacted initially: all, as many as R requires, or at least this many. If one
            /// fails or exceeds `peer_timeout`, another is contacted instead.
            ask: Fanout = "all",
            /// Which replicas are preferred.
            order: ReadOrder as OrPolicy<ReadOrder> and policy: Option<NamedPolicy> = "list",
            /// When one more replica is contacted (speculative retry): never, always, after a fixed time, or after a
            /// percentile of the coordinator's read latency, such as `"99p"`.
            hedge: Hedge = "never",
            /// Whether one replica sends the value and the others its hash. If they differ, all send the value in a
            /// second round.
            digests: bool = false,
            /// How a read treats a "not found" response: count it towards R, keep waiting for values, or wait until a
            /// majority has not found the key (Riak's `notfound_ok` and `basic_quorum`).
            not_found: NotFoundPolicy = "counts",
            /// Whether another replica is contacted when one responds with an error, or the read ends as `refused` once
            /// too few of the contacted replicas remain. With `"hedge"`, the pending speculative retry counts as one.
            on_error: ReadErrorPolicy = "another",
            /// Whether read repair also compares the digests that arrive after the reply, within `read_repair.wait`.
            compares_late_digests: bool = false,
            /// Whether a `local_quorum` read in a region without replicas succeeds and finds nothing, instead of failing.
            succeeds_without_replicas: bool = false,
        }
    }
}

/// The file representation of `cluster.reads`, including the custom ordering policy, if any.
#[derive(Clone, Debug, PartialEq)]
pub struct ReadsRepr(pub ReadConfig, pub Option<NamedPolicy>);

impl Decode for ReadsRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let written::Reads {
            ask,
            order,
            policy,
            hedge,
            digests,
            not_found,
            on_error,
            compares_late_digests,
            succeeds_without_replicas,
        } = Decode::decode(node, cx)?;
        Some(ReadsRepr(
            ReadConfig {
                ask,
                order,
                hedge,
                digests,
                not_found,
                on_error,
                compares_late_digests,
                succeeds_without_replicas,
            },
            policy,
        ))
    }
    fn encode(&self) -> Json {
        let ReadsRepr(
            ReadConfig {
                ask,
                order,
                hedge,
                digests,
                not_found,
                on_error,
                compares_late_digests,
                succeeds_without_replicas,
            },
            policy,
        ) = self.clone();
        written::Reads {
            ask,
            order,
            policy,
            hedge,
            digests,
            not_found,
            on_error,
            compares_late_digests,
            succeeds_without_replicas,
        }
        .encode()
    }
    fn schema(defs: &mut Definitions) -> Json {
        written::Reads::schema(defs)
    }
}

impl Pluggable for ReadOrder {
    const POLICY_PLACEHOLDER: ReadOrder = ReadOrder::Policy;
}

const FANOUT_KEYWORDS: [(&str, Fanout); 2] = [("all", Fanout::All), ("needed", Fanout::Needed)];

impl Decode for Fanout {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            Value::Number(_) => u8::decode(node, cx).map(Fanout::AtLeast),
            _ => decode_word(node, &FANOUT_KEYWORDS, cx),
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
        json!({ "oneOf": [words_schema(&FANOUT_KEYWORDS.map(|(word, _)| word)), u8::schema(defs)] })
    }
}

choice! {
    /// The order in which reads prefer replicas. Suspected replicas are always last.
    spells ReadOrder {
        /// The order of the preference list.
        list => List {},
        /// The coordinator itself, its rack, its region, then other regions by round-trip time.
        nearest => Nearest {},
        /// A random order for each read.
        random => Random {},
        /// Like `nearest`, unless the median latencies of recent reads differ enough, as with Cassandra's dynamic
        /// snitch.
        latency => Latency {
            /// Replicas are sorted by latency when one is slower by this fraction than the replica that could take its
            /// position.
            badness: f64 = 1,
            /// How often the medians are computed.
            every: Span = "100ms",
            /// How often all samples are cleared.
            reset: Span = "10min",
            /// Samples are rounded down to a multiple of this.
            tick: Span = "1ms",
            /// Whether a replica is timed from the start of the read, so that the wait before a speculative retry
            /// counts against it.
            from_start: bool = false,
        },
        /// Replicas with the fewest outstanding reads from this coordinator come first; ties are broken at random.
        least_outstanding => LeastOutstanding {},
        /// Each position goes to whichever of two random replicas has fewer outstanding reads.
        two_choices => TwoChoices {},
    }
    apart Policy;
}

object! {
    /// A delay that tracks a percentile of the sender's read latency. It is half the timeout until there are samples.
    spells HedgePercentile {
        /// The percentile, as a fraction.
        percentile: f64 as Fraction = 0.99,
        /// The minimum delay.
        at_least: Span = "0s",
        /// The maximum delay.
        at_most: Option<Span> as OrUnlimited<Span> = "unlimited",
        /// How often the delay is computed.
        every: Span = "5s",
        /// The weight of a sample halves in this time.
        half_life: Span = "60s",
        /// Whether a sample is the latency of a whole read, or its longest round trip to a replica. In the latter case,
        /// the delay starts at `at_least`.
        of: HedgeSamples = "reads",
        /// Whether the run starts with the delay of a slow read, as in a warmed-up cluster. This never applies to a
        /// restarted node.
        warm: bool = false,
    }
}

const HEDGE_KEYWORDS: [(&str, Hedge); 2] = [("never", Hedge::Never), ("always", Hedge::Always)];

/// Parses a percentile in the notation of Cassandra's tables, such as `99p` or `99.9p`, into a fraction.
fn parse_percentile(text: &str) -> Option<f64> {
    let percent = text.strip_suffix(['p', 'P'])?;
    format!("{percent}e-2").parse().ok().filter(|fraction| (0.0..=1.0).contains(fraction))
}

impl Decode for Hedge {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        if let Some(percentile) = node.as_text().and_then(parse_percentile) {
            return Some(Hedge::Percentile(HedgePercentile { percentile, ..defaults() }));
        }
        match &node.value {
            Value::Map(_) => HedgePercentile::decode(node, cx).map(Hedge::Percentile),
            Value::Text(text) if text.starts_with(|first: char| first.is_alphabetic()) => {
                decode_word(node, &HEDGE_KEYWORDS, cx)
            }
            _ => Span::decode(node, cx).map(Hedge::After),
        }
    }
    fn encode(&self) -> Json {
        match self {
            Hedge::Never => json!("never"),
            Hedge::Always => json!("always"),
            Hedge::After(delay) => delay.encode(),
            Hedge::Percentile(config) => config.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        let short = defs.text("Percentile", "^[0-9]+(\\.[0-9]+)?[pP]$", "A percentile, such as 99p.");
        let words = words_schema(&HEDGE_KEYWORDS.map(|(word, _)| word));
        json!({ "oneOf": [words, Span::schema(defs), short, HedgePercentile::schema(defs)] })
    }
}

words! {
    NotFoundPolicy { Counts = "counts", Waits = "waits", Majority = "majority" }
    ReadErrorPolicy { Another = "another", Fail = "fail", Hedge = "hedge" }
    HedgeSamples { Reads = "reads", Replies = "replies" }
}
