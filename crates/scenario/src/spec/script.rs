//! The `script` section: scheduled operations, faults and admin commands (see `docs/reference/script.md`).

use dynamo_sim_core::cluster::FaultFacts;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::protocol::{DiskFate, Quorum};
use dynamo_sim_core::workload::ContextRule;
use serde_json::{Value as Json, json};

use super::super::decode::{Decode, Definitions, Field, Fields, decoded, from_text, object, words};
use super::super::errors::Errors;
use super::cluster::ItemValue;
use super::distribution::DistSpec;
use super::faults::*;
use super::levels::{Level, PerRegion, QuorumSizeRepr, ReplicationFactorRepr};
use super::outcome::{StepExpect, check_expect};
use super::policy::{NamedPolicy, OrPolicy, Pluggable};
use super::recovery_timing::{AfterRepr, InTurn};
use crate::syntax::json::Node;
use crate::values::containers::{Map, OrNever};
use crate::values::names::{Name, Selector, parse_name};

object! {
    /// A scheduled operation, fault or admin command.
    pub struct Step {
        /// Lets `after`, `context`, windows and paths refer to the step.
        name: Option<Name>,
        /// When the step runs.
        at: Option<Span>,
        /// Runs this step when the named step's operation completes or times out, or when its fault ends. Use an object
        /// to wait until the cluster has recovered from it.
        after: Option<Name> as AfterRepr and awaits_recovery: bool,
        /// A delay added to `after`.
        plus: Option<DistSpec<Span>>,
        /// How long a fault lasts; not allowed for `wipe`. Default: until the end of the run or, for a crash, until
        /// `restart`.
        for_ "for": Option<Span>,
        /// Repeats a fault or a repair.
        repeat: Option<Repeat>,
        /// Applies a fault to its nodes or racks one after another.
        in_turn: Option<InTurn>,
        /// The name of a scripted client, which is created on first use. It cannot be a group in `clients`.
        client: Option<Name>,
        /// Reuses the random delays of another operation, such as `users/2#17`.
        draws: Option<String>,
        /// Fixes the outcomes of the coordinator's random choices.
        picks: Option<Picks>,
        /// Other dead members, without which ScyllaDB is to remove or replace a dead node.
        ignore_dead_nodes: Option<Vec<Name>>,
        /// The expected result of an operation, a command or an `inspect`.
        expect: Option<StepExpect>,
    }
    exactly_one ["at", "after"];
    at_most_one ["repeat", "in_turn"];
    one_form action: Action;
    check check_step;
}

object! {
    /// Fixed outcomes for choices that a coordinator would otherwise make at random.
    pub struct Picks {
        /// The replicas that a read prefers, in order, if `reads.order` is random or depends on their speed.
        asks: Vec<Name> = [],
        /// The nodes that a write is forwarded or relayed to, in order of preference.
        forwards_to: Vec<Name> = [],
        /// Whether a read triggers a repair, if `read_repair.chance` is between 0 and 1. Default: random.
        read_repair: Option<bool>,
    }
}

/// The category of an action.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum ActionKind {
    /// A client request.
    Operation,
    /// An injected fault.
    Fault(&'static FaultFacts),
    /// An admin command that changes the membership.
    Command,
    /// Any other action, such as an inspection, a restart or a round of background work.
    Other,
}

macro_rules! actions {
    ($( $(#[doc = $doc:literal])+ $field:ident => $variant:ident($ty:ty), $kind:ident $(($facts:ident))?; )+) => {
        /// The action of a step. In a file, each variant is a field of the step.
        #[derive(Clone, Debug, PartialEq)]
        pub enum Action { $( $(#[doc = $doc])+ $variant($ty), )+ }

        impl Action {
            /// The field names of all actions. A step has exactly one of them.
            pub const NAMES: &[&str] = &[$( stringify!($field) ),+];

            fn decode_form(fields: &Fields<'_>, cx: &mut Errors) -> Option<Action> {
                let mut action = None;
                $( if let Some(Some(fields)) = fields.get::<Option<$ty>>(stringify!($field), None, cx) {
                    action = action.or(Some(Action::$variant(fields)));
                } )+
                action
            }

            fn encode_form(&self, fields: &mut serde_json::Map<String, Json>) {
                let value = match self { $( Action::$variant(fields) => fields.encode(), )+ };
                fields.insert(self.name().to_string(), value);
            }

            const FIELDS: &[Field] = &[$( Field::of::<Option<$ty>>(stringify!($field), &[$($doc),+], None) ),+];

            /// Returns the action's field name in a scenario file.
            pub fn name(&self) -> &'static str {
                match self { $( Action::$variant(_) => stringify!($field), )+ }
            }

            fn kind(&self) -> ActionKind {
                match self { $( Action::$variant(_) => ActionKind::$kind $((&FaultFacts::$facts))?, )+ }
            }
        }
    };
}

actions! {
    /// A read.
    get => Get(Get), Operation;
    /// A write.
    put => Put(Put), Operation;
    /// A delete.
    delete => Delete(Delete), Operation;
    /// Get, merge, put; takes either `add` or `remove`.
    update => Update(Update), Operation;
    /// Reads internal state; needs no client and changes nothing. Takes either `key` or `node`.
    inspect => Inspect(Inspect), Other;
    /// Processes stop and lose their memory; with `for` they restart.
    crash => Crash(Crash), Fault(CRASH);
    /// Crashed processes start again.
    restart => Restart(NodesOnly), Other;
    /// Running nodes lose data: all of it, unless `keys` or `fraction` is given.
    wipe => Wipe(Wipe), Fault(WIPE);
    /// Processes stop, then resume.
    pause => Pause(NodesOnly), Fault(PAUSE);
    /// Nodes slow down.
    slow => Slow(Slow), Fault(SLOW);
    /// Disks return errors.
    disk_error => DiskError(DiskError), Fault(DISK_ERROR);
    /// Clocks are offset.
    skew => Skew(Skew), Fault(SKEW);
    /// A network partition, which also drops messages in flight. Takes `between`, or `from` and `to`.
    cut => Cut(Cut), Fault(CUT);
    /// Links lose, duplicate or delay messages.
    link => Link(LinkFault), Fault(LINK);
    /// A node becomes a member.
    join => Join(Admin), Command;
    /// A member leaves the ring.
    leave => Leave(Admin), Command;
    /// A node takes the place of a member.
    replace => Replace(Replace), Command;
    /// Runs one round of a background task now.
    run => Run(RunTask), Other;
    /// Nodes delete the keys that they hold but do not own, whether or not the owners have them.
    cleanup => Cleanup(NodesOnly), Other;
    /// Nodes run a repair one after another, which synchronizes all owners of their ranges, like `nodetool repair
    /// --full`.
    repair => Repair(RepairRanges), Other;
    /// The replication factor changes on all nodes; no data moves.
    replicate => Replicate(Replicate), Other;
    /// Changes the request rate of clients, or concentrates their requests on one key.
    load => Load(LoadChange), Fault(LOAD);
}

/// A pattern for all faults. It keeps a `match` over the other actions exhaustive.
#[macro_export]
macro_rules! any_fault {
    () => {
        Action::Crash(_)
            | Action::Wipe(_)
            | Action::Pause(_)
            | Action::Slow(_)
            | Action::DiskError(_)
            | Action::Skew(_)
            | Action::Cut(_)
            | Action::Link(_)
            | Action::Load(_)
    };
}
pub use any_fault;

/// The selectors of an action, by shared or mutable reference.
pub enum Targets<Nodes, Between, End> {
    /// The action has no selector, but may name single nodes.
    None,
    Nodes(Nodes),
    Links {
        between: Between,
        from: End,
        to: End,
    },
}

/// Expands to the `Targets` of an action, with the mutability of the reference to it.
macro_rules! targets {
    ($action:expr) => {
        match $action {
            Action::Crash(Crash { nodes, .. })
            | Action::Wipe(Wipe { nodes, .. })
            | Action::Slow(Slow { nodes, .. })
            | Action::DiskError(DiskError { nodes, .. })
            | Action::Skew(Skew { nodes, .. })
            | Action::Repair(RepairRanges { nodes, .. })
            | Action::Pause(NodesOnly { nodes })
            | Action::Restart(NodesOnly { nodes })
            | Action::Cleanup(NodesOnly { nodes }) => Targets::Nodes(nodes),
            Action::Cut(Cut { between, from, to }) | Action::Link(LinkFault { between, from, to, .. }) => {
                Targets::Links { between, from, to }
            }
            Action::Get(_) | Action::Put(_) | Action::Delete(_) | Action::Update(_) => Targets::None,
            Action::Join(_) | Action::Leave(_) | Action::Replace(_) | Action::Replicate(_) => Targets::None,
            Action::Inspect(_) | Action::Run(_) | Action::Load(_) => Targets::None,
        }
    };
}

impl Step {
    /// Creates an unnamed step that runs `action` at time `at`.
    pub fn at(at: Span, action: Action) -> Step {
        Step {
            name: None,
            at: Some(at),
            after: None,
            awaits_recovery: false,
            in_turn: None,
            plus: None,
            for_: None,
            repeat: None,
            client: None,
            draws: None,
            picks: None,
            ignore_dead_nodes: None,
            expect: None,
            action,
        }
    }
}

/// A borrowed view of the fields that all scripted operations share.
pub struct Operation<'a> {
    /// The key to read or write.
    pub key: &'a String,
    /// The node that the client contacts.
    pub via: &'a Option<Name>,
    /// How many nodes of the preference list the operation uses.
    pub n: &'a Option<u32>,
    /// The number of responses that a read waits for.
    pub r: &'a Option<u32>,
    /// The number of acknowledgements that a write waits for.
    pub w: &'a Option<u32>,
    /// The read consistency level, which replaces `r`.
    pub read_level: Option<Level>,
    /// The write consistency level, which replaces `w`.
    pub write_level: Option<Level>,
    /// Whether the quorum is sloppy or strict.
    pub quorum: &'a Option<Quorum>,
    /// The client's timeout.
    pub timeout: &'a Option<OrNever>,
    /// The nodes that its requests reach. Requests to all other nodes are lost.
    pub reaches: &'a Option<Vec<Name>>,
    /// Fixed delays or losses for the operation's messages.
    pub legs: &'a Option<Legs>,
    /// The causal context to send. Only puts and deletes have one.
    pub context: Option<&'a PutContext>,
}

impl Action {
    /// Returns the common fields if the action is a client operation.
    pub fn operation(&self) -> Option<Operation<'_>> {
        Some(match self {
            Action::Get(Get { key, via, r, read_level, n, quorum, timeout, reaches, legs }) => {
                let w = &None;
                let read_level = *read_level;
                let write_level = None;
                Operation { key, via, n, r, w, read_level, write_level, quorum, timeout, reaches, legs, context: None }
            }
            Action::Put(Put { key, via, w, write_level, n, quorum, timeout, reaches, legs, context, .. })
            | Action::Delete(Delete { key, via, w, write_level, n, quorum, timeout, reaches, legs, context }) => {
                let r = &None;
                let read_level = None;
                let write_level = *write_level;
                let context = Some(context);
                Operation { key, via, n, r, w, read_level, write_level, quorum, timeout, reaches, legs, context }
            }
            Action::Update(Update { key, via, r, w, read_level, write_level, timeout, n, quorum, legs, .. }) => {
                let reaches = &None;
                let read_level = *read_level;
                let write_level = *write_level;
                Operation { key, via, n, r, w, read_level, write_level, quorum, timeout, reaches, legs, context: None }
            }
            _ => return None,
        })
    }

    /// Returns the keys that the action names, excluding keys in selectors.
    pub fn keys(&self) -> &[String] {
        match self {
            Action::Inspect(inspect) => inspect.key.as_slice(),
            Action::Wipe(wipe) => wipe.keys.as_deref().unwrap_or_default(),
            _ => self.operation().map_or(&[], |operation| std::slice::from_ref(operation.key)),
        }
    }

    /// Returns whether the action is a client operation.
    pub fn is_operation(&self) -> bool {
        self.kind() == ActionKind::Operation
    }

    pub fn targets(&self) -> Targets<&Selector, &Option<Vec<Selector>>, &Option<Selector>> {
        targets!(self)
    }

    pub fn targets_mut(&mut self) -> Targets<&mut Selector, &mut Option<Vec<Selector>>, &mut Option<Selector>> {
        targets!(self)
    }

    /// Returns the action's `nodes` field, if it has one.
    pub fn nodes(&self) -> Option<&Selector> {
        match self.targets() {
            Targets::Nodes(nodes) => Some(nodes),
            Targets::Links { .. } | Targets::None => None,
        }
    }

    /// Returns `None` unless the action is a fault.
    pub fn facts(&self) -> Option<&'static FaultFacts> {
        match self.kind() {
            ActionKind::Fault(facts) => Some(facts),
            ActionKind::Operation | ActionKind::Command | ActionKind::Other => None,
        }
    }

    /// Returns whether the action is a fault of which `fact` holds.
    pub fn is_fault_that(&self, fact: impl Fn(&FaultFacts) -> bool) -> bool {
        self.facts().is_some_and(fact)
    }

    /// Returns whether the action is a fault.
    pub fn is_fault(&self) -> bool {
        self.facts().is_some()
    }

    /// Returns whether the action is a fault or a membership command, which disrupts a cluster as a fault does.
    pub fn disturbs(&self) -> bool {
        matches!(self.kind(), ActionKind::Fault(_) | ActionKind::Command)
    }

    /// Returns whether the action makes some nodes completely unresponsive to others while it lasts.
    pub fn is_outage(&self) -> bool {
        self.is_fault_that(FaultFacts::is_outage)
    }

    /// Returns whether the action is a fault that can have a duration.
    pub fn may_last(&self) -> bool {
        self.is_fault_that(|facts| facts.lasts)
    }

    /// Returns whether the action destroys data that has been flushed to disk.
    pub(crate) fn destroys_data(&self) -> bool {
        self.is_fault_that(|facts| facts.loses_data)
            || matches!(self, Action::Crash(Crash { written_disk: Some(DiskFate::Lost), .. }))
    }
}

fn check_step(step: &Step, node: &Node, cx: &mut Errors) {
    let action = &step.action;
    let origin = |name: &str| node.get(name).map_or(&node.origin, |field| &field.origin);
    let mut reject_if = |name: &str, is_invalid: bool, reason: &str| {
        if is_invalid {
            cx.within(name, |cx| {
                cx.error(origin(name), format!("{reason} (this step's action is `{}`)", action.name()))
            });
        }
    };
    reject_if(
        "for",
        step.for_.is_some() && !action.may_last(),
        "`for` applies only to faults that can have a duration",
    );
    let may_repeat = action.is_fault() || matches!(action, Action::Repair(_));
    reject_if("repeat", step.repeat.is_some() && !may_repeat, "only faults and repairs can be repeated");
    let takes_turns = action.is_fault_that(|facts| facts.takes_turns);
    let is_rolling = step.in_turn.is_some();
    let unsupported =
        "applies only to faults that stop, slow or damage nodes, such as crash, pause, slow, disk_error and wipe";
    reject_if("in_turn", is_rolling && !takes_turns, unsupported);
    reject_if(
        "in_turn",
        is_rolling && takes_turns && action.may_last() && step.for_.is_none(),
        "requires `for`, the duration of each turn",
    );
    reject_if("client", step.client.is_some() && !action.is_operation(), "applies only to client operations");
    reject_if("draws", step.draws.is_some() && !action.is_operation(), "applies only to client operations");
    reject_if("picks", step.picks.is_some() && !action.is_operation(), "applies only to client operations");
    let removes_node = matches!(action, Action::Leave(_) | Action::Replace(_));
    let ignores_nodes = step.ignore_dead_nodes.is_some();
    reject_if("ignore_dead_nodes", ignores_nodes && !removes_node, "applies only to `leave` and `replace`");
    let may_expect = action.is_operation() || action.is_command() || matches!(action, Action::Inspect(_));
    reject_if(
        "expect",
        step.expect.is_some() && !may_expect,
        "applies only to client operations, commands such as `join`, and inspect steps",
    );
    if step.plus.is_some() && step.after.is_none() {
        cx.within("plus", |cx| cx.error(origin("plus"), "requires `after`"));
    }
    if action.is_operation() && step.client.is_none() {
        cx.error(
            &node.origin,
            format!(
                "field `client` is required because `{}` is a client operation; add `\"client\": \"ann\"`",
                action.name()
            ),
        );
    }
    if let Some(expect) = &step.expect {
        check_expect(expect, action, node, cx);
    }
}

object! {
    /// Repeats a fault or a repair.
    pub struct Repeat {
        /// The time from one start to the next.
        every: Span,
        /// The total number of occurrences.
        times: u32,
    }
}

object! {
    /// A repair.
    pub struct RepairRanges {
        /// The nodes that repair their ranges.
        nodes: Selector,
        /// Only these peers take part, such as `"region:east"`. Default: all owners.
        with: Option<Selector>,
    }
}

object! {
    /// A new replication factor.
    pub struct Replicate {
        /// The new number of replicas of a key, in the format of `cluster.replication.n`.
        n: u32 as ReplicationFactorRepr and per_region: Option<PerRegion>,
    }
}

impl Replicate {
    /// Returns N and the replica count for each of `regions`. The list is empty without per-region replication.
    pub fn replica_counts(&self, regions: &[String]) -> (u32, Vec<u32>) {
        match &self.per_region {
            None => (self.n, Vec::new()),
            Some(per_region) => (
                per_region.counts_for(regions).into_iter().fold(0, u32::saturating_add),
                per_region.counts_for(regions),
            ),
        }
    }
}

object! {
    /// A read.
    pub struct Get {
        /// The key.
        key: String,
        /// The node that the client contacts. Default: picked by a load balancer.
        via: Option<Name>,
        /// Responses that the read waits for. Default: the cluster's value.
        r: Option<u32> as QuorumSizeRepr<Option<u32>> and read_level: Option<Level>,
        /// How many nodes of the preference list the operation uses. Default: the cluster's value.
        n: Option<u32>,
        /// Whether the quorum is sloppy or strict. Default: the cluster's value.
        quorum: Option<Quorum>,
        /// Time until the client gives up.
        timeout: Option<OrNever>,
        /// The nodes that its requests reach; requests to all others are lost.
        reaches: Option<Vec<Name>>,
        /// The delay of its messages, or `"lost"`, by leg (message type) and optionally by replica.
        legs: Option<Legs>,
    }
    check check_legs, of legs;
}

object! {
    /// A write.
    pub struct Put {
        /// The key.
        key: String,
        /// The value to write.
        value: ItemValue,
        /// The node that the client contacts. Default: picked by a load balancer.
        via: Option<Name>,
        /// Acknowledgements that the write waits for. Default: the cluster's value.
        w: Option<u32> as QuorumSizeRepr<Option<u32>> and write_level: Option<Level>,
        /// How many nodes of the preference list the operation uses. Default: the cluster's value.
        n: Option<u32>,
        /// Whether the quorum is sloppy or strict. Default: the cluster's value.
        quorum: Option<Quorum>,
        /// Time until the client gives up.
        timeout: Option<OrNever>,
        /// The nodes that its requests reach; requests to all others are lost.
        reaches: Option<Vec<Name>>,
        /// The delay of its messages, or `"lost"`, by leg (message type) and optionally by replica.
        legs: Option<Legs>,
        /// The causal context to send: `"last_seen"`, `"last_read"`, `"none"`, or the name of a step whose context is
        /// used.
        context: PutContext = "last_seen",
    }
    check check_legs, of legs;
}

object! {
    /// A delete.
    pub struct Delete {
        /// The key.
        key: String,
        /// The node that the client contacts. Default: picked by a load balancer.
        via: Option<Name>,
        /// Acknowledgements that the write waits for. Default: the cluster's value.
        w: Option<u32> as QuorumSizeRepr<Option<u32>> and write_level: Option<Level>,
        /// How many nodes of the preference list the operation uses. Default: the cluster's value.
        n: Option<u32>,
        /// Whether the quorum is sloppy or strict. Default: the cluster's value.
        quorum: Option<Quorum>,
        /// Time until the client gives up.
        timeout: Option<OrNever>,
        /// The nodes that its requests reach; requests to all others are lost.
        reaches: Option<Vec<Name>>,
        /// The delay of its messages, or `"lost"`, by leg (message type) and optionally by replica.
        legs: Option<Legs>,
        /// The causal context to send: `"last_seen"`, `"last_read"`, `"none"`, or the name of a step whose context is
        /// used.
        context: PutContext = "last_seen",
    }
    check check_legs, of legs;
}

fn check_legs(legs: &Option<Legs>, node: &Node, cx: &mut Errors) {
    for name in legs.iter().flat_map(Map::names) {
        if Leg::named(name).is_none() {
            let field = node.get("legs").unwrap_or(node);
            let hint = dynamo_sim_data::suggestion(name, Leg::ALL.iter().map(|leg| leg.name()));
            cx.within("legs", |cx| cx.within(name, |cx| cx.error(&field.origin, format!("unknown leg{hint}"))));
        }
    }
}

object! {
    /// A read-modify-write cycle: get, merge, put.
    pub struct Update {
        /// The key.
        key: String,
        /// Items that an `update` adds to a set.
        add: Option<ItemValue>,
        /// Items that an `update` removes from a set.
        remove: Option<ItemValue>,
        /// How siblings are merged.
        merge: Option<UpdateMerge> as OrPolicy<Option<UpdateMerge>> and merge_policy: Option<NamedPolicy>,
        /// The node that the client contacts. Default: picked by a load balancer.
        via: Option<Name>,
        /// Responses that the read waits for. Default: the cluster's value.
        r: Option<u32> as QuorumSizeRepr<Option<u32>> and read_level: Option<Level>,
        /// Acknowledgements that the write waits for. Default: the cluster's value.
        w: Option<u32> as QuorumSizeRepr<Option<u32>> and write_level: Option<Level>,
        /// Time until the client gives up.
        timeout: Option<OrNever>,
        /// How many nodes of the preference list the operation uses. Default: the cluster's value.
        n: Option<u32>,
        /// Whether the quorum is sloppy or strict. Default: the cluster's value.
        quorum: Option<Quorum>,
        /// The delay of its messages, or `"lost"`, by leg (message type) and optionally by replica.
        legs: Option<Legs>,
    }
    exactly_one ["add", "remove"];
    check check_legs, of legs;
}

words! {
    /// How an update merges siblings.
    pub enum UpdateMerge {
        /// All items.
        Union = "union",
        /// All items except those whose removal was observed.
        OrSet = "or_set",
        /// The newest sibling.
        Newest = "newest",
        /// The first sibling.
        First = "first",
        /// The sum of what each sibling added.
        Sum = "sum",
    }
}

impl Pluggable for Option<UpdateMerge> {
    const POLICY_PLACEHOLDER: Self = None;
}

/// The causal context that a scripted write sends.
#[derive(Clone, Debug, PartialEq)]
pub enum PutContext {
    /// The context is chosen by a rule, as for client groups.
    Rule(ContextRule),
    /// The context returned by the named step.
    Step(Name),
}

impl Decode for PutContext {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        const ALLOWED: &str = "\"last_seen\", \"last_read\", \"none\" or the name of a step";
        from_text(node, cx, "invalid context", ALLOWED, |text| match decoded(&json!(text)) {
            Some(rule) => Ok(PutContext::Rule(rule)),
            None => parse_name(text).map(PutContext::Step),
        })
    }
    fn encode(&self) -> Json {
        match self {
            PutContext::Rule(rule) => rule.encode(),
            PutContext::Step(name) => name.encode(),
        }
    }
    fn schema(_: &mut Definitions) -> Json {
        json!({ "type": "string" })
    }
}

object! {
    /// Reads internal state without changing it.
    pub struct Inspect {
        /// The key to inspect.
        key: Option<String>,
        /// The node to inspect.
        node: Option<Name>,
    }
    exactly_one ["key", "node"];
}

impl Action {
    /// Returns whether the action is a command that the cluster may refuse.
    pub(super) fn is_command(&self) -> bool {
        matches!(self, Action::Join(_) | Action::Leave(_) | Action::Replace(_) | Action::Replicate(_))
    }
}
