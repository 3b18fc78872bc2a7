//! The `clients` section: groups of identical sessions that issue random operations (see `docs/reference/clients.md`).

use std::sync::Arc;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{Hedge, Quorum};
use dynamo_sim_core::version::MergeRule;
pub use dynamo_sim_core::workload::Data;
use dynamo_sim_core::workload::{ContextRule, Failover, LoadBalancingStrategy, ReplicaOrder, Spacing};
use serde_json::{Value as Json, json};

use super::super::decode::{
    Decode, Definitions, Fields, choice, choice_schema, decode_word, decoded, field_schema, form_schema, object,
    open_choice, words, wrong,
};
use super::super::errors::Errors;
use super::distribution::DistSpec;
use super::driver::{FailuresKnown, Reach, RetriesRepr, RetryPolicy};
use super::level_choice::LevelChoice;
use super::levels::{Level, QuorumSizeRepr};
use super::policy::NamedPolicy;
use super::script::UpdateMerge;
use super::trace_contents::{ArrivalRepr, TraceContents};
use crate::syntax::json::Node;
use crate::values::containers::{OrNever, OrUnlimited};
use crate::values::names::{Name, Select, Selector, parse_select};
use crate::values::numbers::Fraction;
use crate::values::scalars::{Rate, SignedSpan, Size};

object! {
    /// A group of identical sessions that issue random operations.
    pub struct ClientGroup {
        /// The name of the group. In results, its sessions are named `users/1`, `users/2` and so on.
        name: Name,
        /// The number of sessions.
        count: u32 = 1,
        /// Where the sessions are: spread over the regions, in a region or rack, or equally far from all nodes.
        location: Location = "spread",
        /// When the group starts.
        start: Span = "0s",
        /// When the group stops. Default: `duration`.
        stop: Option<Span>,
        /// A session stops after this many operations.
        operations: OrUnlimited<u64> = "unlimited",
        /// When operations begin.
        arrival: Arrival as ArrivalRepr and trace_contents: Option<Arc<TraceContents>>,
        /// Whether the rows of a trace are spread evenly within their second. Default: only if all timestamps are whole
        /// seconds and most rows share a timestamp with another row.
        spread_trace: Option<bool>,
        /// Replays a trace evenly at this rate, ignoring its timestamps. Required if the trace has no timestamps.
        trace_rate: Option<Rate>,
        /// Whether the operations of one client in a trace may overlap, as when that client is an entire service.
        /// Default: each waits for the previous one.
        trace_overlaps: Option<bool>,
        /// Which keys the operations use; not allowed with a trace.
        keys: KeyChoice = {"uniform": {"count": 1000}},
        /// Makes `zipf` keys behave like YCSB's `zipfian`, which hashes a rank among ten billion onto the keys.
        scrambled: bool = false,
        /// Groups with the same prefix share their keys.
        key_prefix: Name = "k",
        /// Whether the keys exist at the start; does not apply to `new`.
        preload: bool = true,
        /// Weights of the operations.
        mix: Mix = {"get": 0.9, "update": 0.1},
        /// Makes each `get` of the mix a multi-get: this many keys are read in parallel, and the client waits for all.
        fan_out: Option<u32>,
        /// In `write_then_read`, the time from the write's response to the read.
        read_after: DistSpec<Span> = "0s",
        /// The type of values, and how siblings are merged.
        data: Data as DataRepr and merge_policy: Option<NamedPolicy> = "blob",
        /// The size of a value.
        value_size: DistSpec<Size> = "1kB",
        /// The context that a `put` carries: that of the last response, that of the last read, or none.
        context: ContextRule = "last_seen",
        /// Which node receives an operation.
        routing: Routing = "load_balancer",
        /// How many nodes of the preference list this group's operations use. Default: the cluster's value.
        n: Option<u32>,
        /// Responses that a read waits for. Default: the cluster's value.
        r: Option<u32> as QuorumSizeRepr<Option<u32>> and read_level: Option<Level>,
        /// Acknowledgements that a write waits for. Default: the cluster's value.
        w: Option<u32> as QuorumSizeRepr<Option<u32>> and write_level: Option<Level>,
        /// Consistency levels from which a policy chooses for each request, instead of `r` and `w`.
        levels: Option<LevelChoice>,
        /// Whether the quorum is sloppy or strict. Default: the cluster's value.
        quorum: Option<Quorum>,
        /// Time until the client gives up.
        timeout: OrNever = "2s",
        /// The number of retries after a failure; a retried write is a new write. An object also sets which failures
        /// are retried, where and when.
        retries: u32 as RetriesRepr and retry_rule: RetryPolicy = 0,
        /// When an unanswered get is also sent to a second node: never, always, after a fixed time, or after a
        /// percentile of the group's get latency, such as `"95p"`.
        hedge: Hedge = "never",
        /// How the clients learn that a node is down.
        failures_known: FailuresKnown = "at_once",
        /// Runs the group's operations one at a time, as if under a perfect lock.
        one_at_a_time: bool = false,
    }
    check check_client;
}

impl ClientGroup {
    /// Creates a group with default values for all other fields.
    pub fn new(name: Name, arrival: Arrival) -> ClientGroup {
        decoded(&json!({ "name": name.encode(), "arrival": arrival.encode() })).expect("all else has a default")
    }

    /// Returns the `merge` field of a scripted update that is equivalent to this group's updates.
    pub fn scripted_merge(&self) -> Option<UpdateMerge> {
        match self.data {
            Data::Set(MergeRule::SetOrSet) => Some(UpdateMerge::OrSet),
            Data::Set(MergeRule::SetNewest) | Data::Counter(MergeRule::CounterNewest) => Some(UpdateMerge::Newest),
            _ => None,
        }
    }
}

fn check_client(client: &ClientGroup, node: &Node, cx: &mut Errors) {
    if !matches!(client.arrival, Arrival::Trace(_)) {
        return;
    }
    for name in ["keys", "mix", "fan_out"] {
        if let Some(field) = node.get(name).filter(|field| field.value != super::Value::Null) {
            cx.within(name, |cx| {
                cx.error(&field.origin, "cannot be used with a trace, which already defines the keys and operations")
            });
        }
    }
}

/// The location of a group's sessions.
#[derive(Clone, Debug, PartialEq)]
pub enum Location {
    /// Distributed across the regions.
    Spread,
    /// In no region, with the delay `network.client` to every node.
    Nowhere,
    /// In a region.
    Region(Name),
    /// In a rack.
    Rack(Name),
}

impl Decode for Location {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.as_text().map(|text| (text, parse_select(text))) {
            Some(("spread", _)) => Some(Location::Spread),
            Some(("nowhere", _)) => Some(Location::Nowhere),
            Some((_, Ok(Select::Region(name)))) => Some(Location::Region(name)),
            Some((_, Ok(Select::Rack(name)))) => Some(Location::Rack(name)),
            _ => wrong(node, cx, "invalid location", "\"spread\", \"nowhere\", \"region:…\" or \"rack:…\""),
        }
    }
    fn encode(&self) -> Json {
        match self {
            Location::Spread => json!("spread"),
            Location::Nowhere => json!("nowhere"),
            Location::Region(name) => json!(format!("region:{name}")),
            Location::Rack(name) => json!(format!("rack:{name}")),
        }
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "oneOf": [{ "enum": ["spread", "nowhere"] }, { "type": "string", "pattern": "^(region|rack):" }] })
    }
}

choice! {
    /// When operations begin.
    pub enum Arrival {
        /// Open loop: operations begin at a rate, regardless of responses, so those of one session may overlap.
        open => Open(OpenArrival),
        /// Closed loop: each session waits for its previous response.
        closed => Closed(ClosedArrival),
        /// Replays operations from a CSV file with the columns `at,op,key,size,client`.
        trace => Trace(TraceArrival),
    }
}

object! {
    /// A trace of recorded operations.
    pub struct TraceArrival {
        /// The CSV file, relative to the scenario.
        file: String,
        /// Added to all recorded times; a negative offset skips the start of the trace.
        offset: SignedSpan = "0s",
        /// The replay speed, as a multiple of the recorded speed.
        speed: f64 = 1,
        /// The trace restarts after this much recorded time.
        period "loop": Option<Span>,
    }
    check check_trace;
}

fn check_trace(trace: &TraceArrival, node: &Node, cx: &mut Errors) {
    if trace.speed <= 0.0 {
        let origin = node.get("speed").map_or(&node.origin, |speed| &speed.origin);
        cx.within("speed", |cx| cx.error(origin, "must be greater than 0, got 0"));
    }
}

object! {
    /// Open loop: operations begin at a rate, regardless of responses.
    pub struct OpenArrival {
        /// The rate of the whole group.
        rate: Rate,
        /// How arrivals are spaced.
        spacing: Spacing = "poisson",
        /// Periods in which the rate is multiplied; the factors of overlapping phases multiply.
        phases: Vec<Phase> = [],
    }
}

object! {
    /// A period in which the rate is multiplied.
    pub struct Phase {
        /// When the phase begins.
        from: Span,
        /// How long the phase lasts.
        for_ "for": Span,
        /// The interval at which the phase repeats.
        every: Option<Span>,
        /// Multiplies the rate.
        factor: f64,
    }
}

object! {
    /// Closed loop: each session waits for its previous response.
    pub struct ClosedArrival {
        /// The time between a response and the next operation.
        think: DistSpec<Span> = "0s",
    }
}

choice! {
    /// Which keys a group uses.
    pub enum KeyChoice {
        /// All keys are equally likely.
        uniform => Uniform(KeyCount),
        /// A power law that favours the first keys.
        zipf => Zipf(Zipf),
        /// A power law that favours the newest keys.
        latest => Latest(Zipf),
        /// A set of hot keys.
        hot => Hot(HotKeys),
        /// Keys are used in sequence.
        sequential => Sequential(KeyCount),
        /// Every write uses a new key.
        new => New,
        /// Only these keys.
        only => Only(Vec<String>),
    }
}

impl KeyChoice {
    /// Returns the number of keys, or `None` if the keys are listed by name or created during the run.
    pub fn count(&self) -> Option<u32> {
        match self {
            KeyChoice::Uniform(KeyCount { count }) | KeyChoice::Sequential(KeyCount { count }) => Some(*count),
            KeyChoice::Zipf(Zipf { count, .. }) | KeyChoice::Latest(Zipf { count, .. }) => Some(*count),
            KeyChoice::Hot(HotKeys { count, .. }) => Some(*count),
            KeyChoice::New | KeyChoice::Only(_) => None,
        }
    }

    /// Sets the number of keys, if the keys are given by a count.
    pub fn set_count(&mut self, new_count: u32) {
        match self {
            KeyChoice::Uniform(KeyCount { count }) | KeyChoice::Sequential(KeyCount { count }) => *count = new_count,
            KeyChoice::Zipf(Zipf { count, .. }) | KeyChoice::Latest(Zipf { count, .. }) => *count = new_count,
            KeyChoice::Hot(HotKeys { count, .. }) => *count = new_count,
            KeyChoice::New | KeyChoice::Only(_) => {}
        }
    }
}

object! {
    /// A number of keys.
    pub struct KeyCount {
        /// The number of keys.
        count: u32,
    }
}

object! {
    /// Keys whose popularity follows a power law.
    pub struct Zipf {
        /// The number of keys.
        count: u32,
        /// The exponent of the power law.
        exponent: f64 = 0.99,
    }
}

object! {
    /// A few hot keys that get a large fraction of the traffic.
    pub struct HotKeys {
        /// The total number of keys.
        count: u32,
        /// How many of them are hot.
        hot: u32,
        /// The fraction of the traffic that goes to the hot keys.
        share: Fraction,
    }
}

object! {
    /// Relative weights of the operations.
    pub struct Mix {
        /// Weight of reads.
        get: f64 = 0,
        /// Weight of read-modify-write cycles: get, merge, change, put.
        update: f64 = 0,
        /// Weight of updates that remove an item.
        remove: f64 = 0,
        /// Weight of writes that use the context that the session already has.
        put: f64 = 0,
        /// Weight of deletes.
        delete: f64 = 0,
        /// Weight of writes that are read back `read_after` later.
        write_then_read: f64 = 0,
    }
}

/// One variant of the `data` field: its keyword, its description, its constructor, and its rules for merging siblings,
/// each with a keyword. The first rule is the default.
type DataVariant = (&'static str, &'static str, fn(MergeRule) -> Data, &'static [(&'static str, MergeRule)]);

const SET: &str = "set";

const DATA_VARIANTS: [DataVariant; 3] = [
    ("blob", "Opaque bytes.", Data::Blob, &[("newest", MergeRule::BlobNewest), ("first", MergeRule::BlobFirst)]),
    (
        SET,
        "A set of items, such as a shopping cart.",
        Data::Set,
        &[("union", MergeRule::SetUnion), ("or_set", MergeRule::SetOrSet), ("newest", MergeRule::SetNewest)],
    ),
    ("counter", "A number.", Data::Counter, &[("sum", MergeRule::CounterSum), ("newest", MergeRule::CounterNewest)]),
];

impl Decode for Data {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let (form, fields) = open_choice(node, &DATA_VARIANTS.map(|(form, ..)| form), cx)?;
        let (_, _, constructor, rules) = DATA_VARIANTS.into_iter().find(|(keyword, ..)| *keyword == form)?;
        cx.within(form, |cx| {
            Fields::open(&fields, &["merge"], cx)?;
            let merge = fields.get("merge").filter(|merge| merge.value != super::Value::Null);
            let rule = merge.map_or(Some(rules[0].1), |merge| cx.within("merge", |cx| decode_word(merge, rules, cx)));
            rule.map(constructor)
        })
    }
    fn encode(&self) -> Json {
        let rule_index =
            |(_, _, constructor, rules): &DataVariant| rules.iter().position(|(_, rule)| constructor(*rule) == *self);
        let found = DATA_VARIANTS.iter().find_map(|kind| Some((kind.0, kind.3, rule_index(kind)?)));
        match found.expect("every kind is in the table") {
            (form, _, 0) => json!(form),
            (form, rules, rule) => json!({ form: { "merge": rules[rule].0 } }),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        let policy = NamedPolicy::schema(defs);
        defs.define("Data", &|_| {
            let kinds = DATA_VARIANTS.map(|(form, doc, _, rules)| {
                let words: Vec<&str> = rules.iter().map(|(word, _)| *word).collect();
                let rules = json!({ "enum": words });
                let rules = if form == SET { json!({ "oneOf": [rules, policy] }) } else { rules };
                let merge = field_schema(rules, &["How a client merges siblings."], Some(&json!(words[0])));
                let fields =
                    json!({ "type": "object", "additionalProperties": false, "properties": { "merge": merge } });
                form_schema(form, fields, &[doc])
            });
            let doc = "The type of values, and how a client merges siblings.";
            choice_schema(&[doc], kinds.into(), DATA_VARIANTS.map(|(form, ..)| form).into())
        })
    }
}

/// The file representation of `data`: the data type, and the custom merge policy for sets, if any.
#[derive(Clone, Debug, PartialEq)]
pub struct DataRepr(pub Data, pub Option<NamedPolicy>);

impl Decode for DataRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let set = node.get(SET).and_then(|set| Some((set, set.get("merge")?)));
        let Some((set, merge)) = set.filter(|(_, merge)| NamedPolicy::split_reference(merge).is_some()) else {
            return Data::decode(node, cx).map(|data| DataRepr(data, None));
        };
        open_choice(node, &DATA_VARIANTS.map(|(form, ..)| form), cx)?;
        let policy = cx.within(SET, |cx| {
            Fields::open(set, &["merge"], cx)?;
            cx.within("merge", |cx| NamedPolicy::decode(merge, cx))
        })?;
        Some(DataRepr(Data::Set(MergeRule::SetUnion), Some(policy)))
    }
    fn encode(&self) -> Json {
        self.1.as_ref().map_or_else(|| self.0.encode(), |policy| json!({ SET: { "merge": policy.encode() } }))
    }
    fn schema(defs: &mut Definitions) -> Json {
        Data::schema(defs)
    }
}

choice! {
    /// Which node an operation goes to.
    pub enum Routing {
        /// Sends to any node, which forwards if necessary.
        load_balancer => LoadBalancer(LoadBalancer),
        /// Sends to a replica of the key.
        ring_aware => RingAware(Polling),
        /// The client acts as the coordinator (Dynamo §6.4). All sessions of a group share one coordinator.
        client_driven => ClientDriven(Polling),
    }
}

object! {
    /// Requests go to any node, which forwards them if necessary.
    pub struct LoadBalancer {
        /// The candidate nodes. `"near"` is the session's region, or all nodes for `"nowhere"`.
        among: Among = "near",
        /// How a node is picked: at random, round robin, or always the same for a session.
        pick: LoadBalancingStrategy = "random",
        /// Only with `"near"`: where requests go while no node of the region is reachable. With `"never"` they fail as
        /// `no_coordinator`.
        failover: Failover = "nearest",
    }
}

/// The nodes that a load balancer picks from.
#[derive(Clone, Debug, PartialEq)]
pub enum Among {
    /// The nodes in the session's region, or all nodes if its location is `"nowhere"`.
    Near,
    /// The selected nodes.
    Of(Selector),
}

impl Decode for Among {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.as_text() {
            Some("near") => Some(Among::Near),
            _ => Selector::decode(node, cx).map(Among::Of),
        }
    }
    fn encode(&self) -> Json {
        match self {
            Among::Near => json!("near"),
            Among::Of(selector) => selector.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        Selector::schema(defs)
    }
}

object! {
    /// A client that knows the ring.
    pub struct Polling {
        /// How often the client fetches the ring.
        poll: Span = "10s",
        /// With `"near"`, the client contacts replicas in its own region, then other nodes there, and never another
        /// region.
        among: Reach = "all",
        /// Which replica the client contacts: a random one; the first in the preference list; the nearest (same rack,
        /// then same region, then nearest region); or, given three or more, whichever of two random ones has fewer of
        /// this group's requests in flight.
        order: ReplicaOrder = "random",
    }
}

words! {
    Spacing { Poisson = "poisson", Even = "even" }
    ContextRule { LastSeen = "last_seen", LastRead = "last_read", None = "none" }
    LoadBalancingStrategy { Random = "random", RoundRobin = "in_turn", Sticky = "sticky" }
    Failover { Nearest = "nearest", Never = "never" }
}
