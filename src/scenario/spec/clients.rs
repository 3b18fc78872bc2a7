//! Groups of like sessions that work by chance (`docs/reference/clients.md`).

use serde_json::{Value as Json, json};

use super::super::containers::{OrNever, OrUnlimited};
use super::super::decode::{
    Decode, Definitions, Fields, choice, choice_schema, decode_word, decoded, form_schema, object, open_choice, words,
    wrong,
};
use super::super::errors::Errors;
use super::super::json::Node;
use super::super::names::{Name, Select, Selector, parse_select};
use super::super::numbers::Fraction;
use super::super::scalars::{Rate, SignedSpan, Size};
use super::distribution::DistSpec;
use crate::kernel::time::Span;
use crate::protocol::config::Quorum;
use crate::version::MergeRule;
pub use crate::workload::config::Data;
use crate::workload::config::{ContextRule, Failover, Pick, Spacing};

object! {
    /// A group of like sessions that work by chance.
    pub struct ClientGroup {
        /// Its name; sessions are `users/1 …` in results.
        name: Name,
        /// Sessions.
        count: u32 = 1,
        /// Where they are.
        location: Location = "spread",
        /// When they begin.
        start: Span = "0s",
        /// When they stop; default: `duration`.
        stop: Option<Span>,
        /// Operations per session, then it stops.
        operations: OrUnlimited<u64> = "unlimited",
        /// When operations begin.
        arrival: Arrival,
        /// Which keys they touch; 1000 keys alike unless `arrival` is a trace.
        keys: KeyChoice = {"uniform": {"count": 1000}},
        /// Groups with one prefix share their keys.
        key_prefix: Name = "k",
        /// Keys exist at the start; not for `new`.
        preload: bool = true,
        /// Weights of the operations.
        mix: Mix = {"get": 0.9, "update": 0.1},
        /// `write_then_read`: from the write's answer to the read.
        read_after: DistSpec<Span> = "0s",
        /// What a value is, and how siblings are merged.
        data: Data = "blob",
        /// Size of a value.
        value_size: DistSpec<Size> = "1kB",
        /// What a `put` carries.
        context: ContextRule = "last_seen",
        /// Which node an operation goes to.
        routing: Routing = "load_balancer",
        /// How far down the list operations go; default: the cluster's.
        n: Option<u32>,
        /// Answers a read waits for; default: the cluster's.
        r: Option<u32>,
        /// Acks a write waits for; default: the cluster's.
        w: Option<u32>,
        /// Whether stand-ins take part; default: the cluster's.
        quorum: Option<Quorum>,
        /// Until the client gives up.
        timeout: OrNever = "2s",
        /// How often it tries again; a retry is a new write.
        retries: u32 = 0,
        /// A perfect lock: one operation of the group at a time.
        one_at_a_time: bool = false,
    }
    check check_client;
}

impl ClientGroup {
    /// A group that says nothing else.
    pub fn new(name: Name, arrival: Arrival) -> ClientGroup {
        decoded(&json!({ "name": name.encode(), "arrival": arrival.encode() })).expect("all else has a default")
    }
}

fn check_client(client: &ClientGroup, node: &Node, cx: &mut Errors) {
    if !matches!(client.arrival, Arrival::Trace(_)) {
        return;
    }
    for name in ["keys", "mix"] {
        if let Some(field) = node.get(name).filter(|field| field.value != super::Value::Null) {
            cx.within(name, |cx| cx.error(&field.origin, "a trace says keys and operations itself"));
        }
    }
}

/// Where the sessions of a group are.
#[derive(Clone, Debug, PartialEq)]
pub enum Location {
    /// Dealt over the regions.
    Spread,
    /// `client` delay to every node.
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
            _ => wrong(node, cx, "not a location", "\"spread\", \"nowhere\", region:…, rack:…"),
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
        /// At a rate, whatever becomes of them.
        open => Open(OpenArrival),
        /// Each session after its last answer.
        closed => Closed(ClosedArrival),
        /// As a CSV file says: `at,op,key,size,client`.
        trace => Trace(TraceArrival),
    }
}

object! {
    /// Recorded operations.
    pub struct TraceArrival {
        /// A CSV file of them, relative to the scenario.
        file: String,
        /// Added to the time of each row; with a minus sign the beginning of the trace is left out.
        offset: SignedSpan = "0s",
        /// How many times faster than recorded.
        speed: f64 = 1,
        /// The trace begins again so long after it began, as recorded.
        period "loop": Option<Span>,
    }
    check check_trace;
}

fn check_trace(trace: &TraceArrival, node: &Node, cx: &mut Errors) {
    if trace.speed <= 0.0 {
        let origin = node.get("speed").map_or(&node.origin, |speed| &speed.origin);
        cx.within("speed", |cx| cx.error(origin, "must be more than 0 (got 0)"));
    }
}

object! {
    /// At a rate, whatever becomes of the operations.
    pub struct OpenArrival {
        /// Of the group.
        rate: Rate,
        /// How they are spaced.
        spacing: Spacing = "poisson",
        /// Times at which the rate is multiplied; phases that overlap multiply.
        phases: Vec<Phase> = [],
    }
}

object! {
    /// A time at which the rate is multiplied.
    pub struct Phase {
        /// Its beginning.
        from: Span,
        /// How long it lasts.
        for_ "for": Span,
        /// And again so often.
        every: Option<Span>,
        /// By how much.
        factor: f64,
    }
}

object! {
    /// Each session after its last answer.
    pub struct ClosedArrival {
        /// Time between an answer and the next operation.
        think: DistSpec<Span> = "0s",
    }
}

choice! {
    /// Which keys a group touches.
    pub enum KeyChoice {
        /// All alike.
        uniform => Uniform(KeyCount),
        /// The first most, by a power law.
        zipf => Zipf(Zipf),
        /// The newest most, by a power law.
        latest => Latest(Zipf),
        /// Some much, the others little.
        hot => Hot(HotKeys),
        /// One after the other.
        sequential => Sequential(KeyCount),
        /// Every write a new key.
        new => New,
        /// These.
        only => Only(Vec<String>),
    }
}

impl KeyChoice {
    /// How many keys it counts; none if it names or makes them.
    pub fn count(&self) -> Option<u32> {
        match self {
            KeyChoice::Uniform(KeyCount { count }) | KeyChoice::Sequential(KeyCount { count }) => Some(*count),
            KeyChoice::Zipf(Zipf { count, .. }) | KeyChoice::Latest(Zipf { count, .. }) => Some(*count),
            KeyChoice::Hot(HotKeys { count, .. }) => Some(*count),
            KeyChoice::New | KeyChoice::Only(_) => None,
        }
    }

    /// Counts so many, if it counts them.
    pub fn set_count(&mut self, to: u32) {
        match self {
            KeyChoice::Uniform(KeyCount { count }) | KeyChoice::Sequential(KeyCount { count }) => *count = to,
            KeyChoice::Zipf(Zipf { count, .. }) | KeyChoice::Latest(Zipf { count, .. }) => *count = to,
            KeyChoice::Hot(HotKeys { count, .. }) => *count = to,
            KeyChoice::New | KeyChoice::Only(_) => {}
        }
    }
}

object! {
    /// How many keys.
    pub struct KeyCount {
        /// How many.
        count: u32,
    }
}

object! {
    /// Keys by a power law.
    pub struct Zipf {
        /// How many.
        count: u32,
        /// Of the power law.
        exponent: f64 = 0.99,
    }
}

object! {
    /// Some keys are touched much.
    pub struct HotKeys {
        /// All keys.
        count: u32,
        /// How many of them are hot.
        hot: u32,
        /// The hot keys' share of the traffic.
        share: Fraction,
    }
}

object! {
    /// Weights of operations.
    pub struct Mix {
        /// A read.
        get: f64 = 0,
        /// Get, merge, change, put.
        update: f64 = 0,
        /// An update that takes an item out.
        remove: f64 = 0,
        /// A write with the context at hand.
        put: f64 = 0,
        /// A delete.
        delete: f64 = 0,
        /// A write, and then a read of it.
        write_then_read: f64 = 0,
    }
}

/// A type of values: its word, a description, and the merge rules for siblings by word, the default first.
type DataForm = (&'static str, &'static str, fn(MergeRule) -> Data, &'static [(&'static str, MergeRule)]);

const DATA: [DataForm; 3] = [
    (
        "blob",
        "Bytes that mean nothing.",
        Data::Blob,
        &[("newest", MergeRule::BlobNewest), ("first", MergeRule::BlobFirst)],
    ),
    (
        "set",
        "A set of items: the cart.",
        Data::Set,
        &[("union", MergeRule::SetUnion), ("or_set", MergeRule::SetOrSet), ("newest", MergeRule::SetNewest)],
    ),
    ("counter", "A number.", Data::Counter, &[("sum", MergeRule::CounterSum), ("newest", MergeRule::CounterNewest)]),
];

impl Decode for Data {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let (form, fields) = open_choice(node, &DATA.map(|(form, ..)| form), cx)?;
        let (_, _, data, rules) = DATA.into_iter().find(|(known, ..)| *known == form)?;
        cx.within(form, |cx| {
            Fields::open(&fields, &["merge"], cx)?;
            let merge = fields.get("merge").filter(|merge| merge.value != super::Value::Null);
            let rule = merge.map_or(Some(rules[0].1), |merge| cx.within("merge", |cx| decode_word(merge, rules, cx)));
            rule.map(data)
        })
    }
    fn encode(&self) -> Json {
        let of = |(_, _, data, rules): &DataForm| rules.iter().position(|(_, rule)| data(*rule) == *self);
        let found = DATA.iter().find_map(|kind| Some((kind.0, kind.3, of(kind)?)));
        match found.expect("every kind is in the table") {
            (form, _, 0) => json!(form),
            (form, rules, rule) => json!({ form: { "merge": rules[rule].0 } }),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        defs.define("Data", &|_| {
            let kinds = DATA.map(|(form, doc, _, rules)| {
                let words: Vec<&str> = rules.iter().map(|(word, _)| *word).collect();
                let merge = json!({ "enum": words, "default": words[0], "description": "How siblings become one." });
                let fields =
                    json!({ "type": "object", "additionalProperties": false, "properties": { "merge": merge } });
                form_schema(form, fields, &[doc])
            });
            let doc = "What a value is, and how a client merges siblings.";
            choice_schema(&[doc], kinds.into(), DATA.map(|(form, ..)| form).into())
        })
    }
}

choice! {
    /// Which node an operation goes to.
    pub enum Routing {
        /// Any, forwards where it must.
        load_balancer => LoadBalancer(LoadBalancer),
        /// A replica.
        ring_aware => RingAware(Polling),
        /// The client coordinates by itself (Dynamo §6.4).
        client_driven => ClientDriven(Polling),
    }
}

object! {
    /// Any node, forwards where it must.
    pub struct LoadBalancer {
        /// Among these.
        among: Among = "near",
        /// Which of them.
        pick: Pick = "random",
        /// Where requests go while none of the region's nodes can be reached.
        failover: Failover = "nearest",
    }
}

/// Among which nodes a load balancer picks.
#[derive(Clone, Debug, PartialEq)]
pub enum Among {
    /// Those of the session's region; all for a session that is nowhere.
    Near,
    /// These.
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
        /// How often it asks for the ring.
        poll: Span = "10s",
    }
}

words! {
    Spacing { Poisson = "poisson", Even = "even" }
    ContextRule { LastSeen = "last_seen", LastRead = "last_read", None = "none" }
    Pick { Random = "random", InTurn = "in_turn", Sticky = "sticky" }
    Failover { Nearest = "nearest", Never = "never" }
}
