//! The parameters of scripted faults and admin commands (see `docs/reference/script.md`).

use dynamo_sim_core::cluster::MessageOverride as Fate;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{DiskFate, FailingAccess, Task};
use serde_json::{Value as Json, json};

use super::super::decode::{Decode, Definitions, object, words};
use super::super::errors::Errors;
use crate::syntax::json::Node;
use crate::values::containers::Map;
use crate::values::names::{Name, Selector};
use crate::values::numbers::Fraction;
use crate::values::scalars::SignedSpan;

object! {
    /// Processes crash; with `for` they restart.
    pub struct Crash {
        /// The nodes.
        nodes: Selector,
        /// Whether the disk keeps everything, loses what was not flushed, or loses everything. Default:
        /// `"tail_lost"` if `silent`, and otherwise `"kept"`.
        written_disk "disk": Option<DiskFate>,
        /// Whether the processes shut down cleanly, flushing their buffers and notifying their peers.
        announced: bool = false,
        /// Whether the machines lose power. Connections are then not refused, so requests wait until they time out.
        silent: bool = false,
    }
    check check_crash;
}

impl Crash {
    /// Creates a crash that is neither announced nor silent.
    pub fn new(nodes: Selector, disk: DiskFate) -> Crash {
        Crash { nodes, written_disk: None, announced: false, silent: false }.with_disk(disk)
    }

    /// Sets what happens to the disk, and omits the field if that is the default.
    #[must_use]
    pub fn with_disk(self, disk: DiskFate) -> Crash {
        let default = Crash { written_disk: None, ..self };
        if default.disk() == disk { default } else { Crash { written_disk: Some(disk), ..default } }
    }

    /// Returns what happens to the disk. A machine that loses power loses the writes that it had not flushed.
    pub fn disk(&self) -> DiskFate {
        self.written_disk.unwrap_or(if self.silent { DiskFate::TailLost } else { DiskFate::Kept })
    }
}

fn check_crash(crash: &Crash, node: &Node, cx: &mut Errors) {
    if crash.announced && crash.silent {
        let origin = node.get("silent").map_or(&node.origin, |silent| &silent.origin);
        cx.within("silent", |cx| {
            cx.error(origin, "a crash cannot be both `announced` and silent; remove one of the two")
        });
    }
}

object! {
    /// The nodes that an action applies to.
    pub struct NodesOnly {
        /// The nodes.
        nodes: Selector,
    }
}

object! {
    /// Running nodes lose data: all of it, unless `keys` or `fraction` is given.
    pub struct Wipe {
        /// The nodes.
        nodes: Selector,
        /// Only these keys; excludes `fraction`.
        keys: Option<Vec<String>>,
        /// Only this fraction of the data.
        fraction: Option<Fraction>,
    }
    at_most_one ["keys", "fraction"];
}

object! {
    /// Changes the request rate of clients, or concentrates their requests on one key.
    pub struct LoadChange {
        /// Multiplies the rates of open-loop clients.
        factor: f64 = 1,
        /// The fraction of each group's operations that go to its first key.
        hot: Fraction = 0,
    }
}

object! {
    /// Nodes slow down.
    pub struct Slow {
        /// The nodes.
        nodes: Selector,
        /// Multiplies their service times.
        storage: f64 = 1,
        /// Multiplies the delays of their messages.
        network: f64 = 1,
    }
}

object! {
    /// Disks return errors.
    pub struct DiskError {
        /// The nodes.
        nodes: Selector,
        /// The accesses that fail.
        on: FailingAccess,
        /// The probability that an access fails.
        chance: Fraction = 1,
    }
}

object! {
    /// Clocks are offset.
    pub struct Skew {
        /// The nodes, or clients such as `client:ann`.
        nodes: Selector,
        /// The offset; may be negative.
        by: SignedSpan,
    }
}

object! {
    /// A network partition.
    pub struct Cut {
        /// No message passes between these groups. A node or client that is in no group can reach all of them.
        between: Option<Vec<Selector>>,
        /// The senders of a one-way cut.
        from: Option<Selector>,
        /// The receivers of a one-way cut.
        to: Option<Selector>,
    }
    exactly_one ["between", "from"];
    check check_cut;
}

fn check_cut(cut: &Cut, node: &Node, cx: &mut Errors) {
    check_endpoints(cut.between.as_deref(), cut.from.is_some() == cut.to.is_some(), node, cx);
}

fn check_endpoints(between: Option<&[Selector]>, ends_are_paired: bool, node: &Node, cx: &mut Errors) {
    if !ends_are_paired {
        cx.error(&node.origin, "`from` and `to` must be set together");
    }
    if between.is_some_and(|groups| groups.len() < 2) {
        let origin = node.get("between").map_or(&node.origin, |between| &between.origin);
        cx.within("between", |cx| cx.error(origin, "expected at least two groups"));
    }
}

object! {
    /// Links lose, duplicate or delay messages.
    pub struct LinkFault {
        /// The links between these groups.
        between: Option<Vec<Selector>>,
        /// The senders, in one direction.
        from: Option<Selector>,
        /// The receivers.
        to: Option<Selector>,
        /// The probability that a message is lost.
        loss: Option<Fraction>,
        /// The probability that a message arrives twice.
        duplicate: Option<Fraction>,
        /// Multiplies delays.
        slower: Option<f64>,
        /// Added to delays.
        extra: Option<super::distribution::DistSpec<Span>>,
    }
    exactly_one ["between", "from"];
    check check_link_fault;
}

fn check_link_fault(link: &LinkFault, node: &Node, cx: &mut Errors) {
    check_endpoints(link.between.as_deref(), link.from.is_some() == link.to.is_some(), node, cx);
    if link.loss.is_none() && link.duplicate.is_none() && link.slower.is_none() && link.extra.is_none() {
        cx.error(&node.origin, "this link fault has no effect; set at least one of loss, duplicate, slower or extra");
    }
}

object! {
    /// An admin command that makes a node join or leave.
    pub struct Admin {
        /// The node.
        node: Name,
        /// The node that receives the command. Default: a gossip seed.
        via: Option<Name>,
    }
}

object! {
    /// A node takes the place of a member.
    pub struct Replace {
        /// The member that leaves.
        node: Name,
        /// Its replacement.
        with: Name,
        /// The node that receives the command. Default: a gossip seed.
        via: Option<Name>,
    }
}

object! {
    /// Runs one round of a background task now.
    pub struct RunTask {
        /// The task.
        task: Task,
        /// The node that runs it.
        node: Name,
        /// The peer. Default: chosen by the task.
        with: Option<Name>,
    }
}

/// The `legs` field of an operation: fixed delays or losses for its messages, keyed by leg (message type).
pub type Legs = Map<LegFates>;

/// The fixed delay or loss of the messages of one leg.
#[derive(Clone, Debug, PartialEq)]
pub enum LegFates {
    /// Applies to all messages of the leg.
    All(Fate),
    /// Keyed by the node on the replica side of the message.
    ByNode(Map<Fate>),
}

impl Decode for Fate {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.as_text() {
            Some("lost") => Some(Fate::Lost),
            _ => Span::decode(node, cx).map(Fate::Takes),
        }
    }
    fn encode(&self) -> Json {
        match self {
            Fate::Takes(span) => span.encode(),
            Fate::Lost => json!("lost"),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        json!({ "oneOf": [{ "const": "lost" }, Span::schema(defs)] })
    }
}

impl Decode for LegFates {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        match node.value {
            super::Value::Map(_) => Map::decode(node, cx).map(LegFates::ByNode),
            _ => Fate::decode(node, cx).map(LegFates::All),
        }
    }
    fn encode(&self) -> Json {
        match self {
            LegFates::All(fate) => fate.encode(),
            LegFates::ByNode(fates) => fates.encode(),
        }
    }
    fn schema(defs: &mut Definitions) -> Json {
        let fate = Fate::schema(defs);
        json!({ "oneOf": [fate, { "type": "object", "additionalProperties": fate }] })
    }
}

words! {
    DiskFate { Kept = "kept", TailLost = "tail_lost", Lost = "lost" }
    FailingAccess { Read = "read", Write = "write", Both = "both" }
    Task { Gossip = "gossip", AntiEntropy = "anti_entropy", Hints = "hints" }
}
