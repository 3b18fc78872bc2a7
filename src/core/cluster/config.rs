//! The configuration of a run as plain data: a function of scenario, setting and seed.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::sync::Arc;

use crate::cluster::precomputed::Precomputed;
use crate::kernel::dist::Dist;
use crate::kernel::ids::{GroupId, KeyId, NodeId, OpId, SessionId};
use crate::kernel::time::{SimTime, Span};
use crate::network::{CutSpec, Degrade, Leg};
use crate::node::geography::Location;
use crate::protocol::admin::{Admin, Task};
use crate::protocol::config::{AntiEntropy, Pairs, ProfileId};
use crate::protocol::disk::{DiskFate, FailingAccess};
use crate::protocol::operation::Outcome;
use crate::protocol::plugin::Plugin;
use crate::protocol::policy::Merge;
use crate::version::MergeRule;
use crate::workload::arrivals::expected;
use crate::workload::config::{Arrival, ContextRule, Data, GroupConfig, OperationKind};
use crate::{network, protocol, ring};

use super::known_keys::{KnownKeys, Literal};

/// When a step happens.
#[derive(Clone, PartialEq, Debug)]
pub enum When {
    At(SimTime),
    /// After the operation or fault of an earlier step has ended.
    After {
        step: u32,
        /// Additional delay in nanoseconds.
        plus: Dist,
    },
    /// After the cluster has recovered from another step.
    Recovered {
        step: u32,
        /// Additional delay in nanoseconds.
        plus: Dist,
    },
}

/// The fate of a message, given by a script.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LegFate {
    /// It takes exactly this time.
    Takes(Span),
    Lost,
}

/// The fates of an operation's messages.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Fates {
    /// Requests to all nodes except these are lost.
    pub reaches: Option<Vec<NodeId>>,
    /// Leg, replica (`None`: all), fate. The last match counts.
    pub legs: Vec<(Leg, Option<NodeId>, LegFate)>,
}

/// The context of a scripted write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ContextSource {
    Rule(ContextRule),
    /// The context of the answer to an earlier step.
    Step(u32),
}

/// An operation of a scripted client.
#[derive(Clone, PartialEq, Debug)]
pub struct ScriptedOp {
    pub session: SessionId,
    pub kind: ScriptedKind,
    pub key: KeyId,
    /// The node contacted; `None`: a load balancer picks one.
    pub via: Option<NodeId>,
    pub profile: ProfileId,
    /// The client's own timeout.
    pub timeout: Option<Span>,
    pub fates: Fates,
    /// The request whose random draws it uses; its own if `None`.
    pub draws: Option<OpId>,
}

/// The kind of a scripted operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ScriptedKind {
    Get,
    Put {
        value: Literal,
        context: ContextSource,
    },
    Delete {
        context: ContextSource,
    },
    /// Gets, merges, changes a set, puts.
    Update {
        add: Vec<u32>,
        remove: Vec<u32>,
        merge: MergeRule,
        /// Merges in place of the rule.
        policy: Option<Plugin<dyn Merge>>,
    },
}

/// The data that a running node loses.
#[derive(Clone, PartialEq, Debug)]
pub enum WipeWhat {
    Keys(Vec<KeyId>),
    /// A random share of its keys.
    Fraction(f64),
    All,
}

/// A change of what clients ask for.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Load {
    /// Multiplies the rates of open groups.
    pub factor: f64,
    /// The share of operations that go to one key.
    pub hot: f64,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Fault {
    /// Processes crash; they restart at the end.
    Crash {
        nodes: Vec<NodeId>,
        disk: DiskFate,
        /// Whether they shut down cleanly and tell their peers.
        announced: bool,
        /// Whether the machines lose power, so that nothing refuses a connection.
        silent: bool,
    },
    /// Running nodes lose data.
    Wipe {
        nodes: Vec<NodeId>,
        what: WipeWhat,
    },
    /// Processes pause, and resume at the end.
    Pause {
        nodes: Vec<NodeId>,
    },
    /// Nodes become slower.
    Slow {
        nodes: Vec<NodeId>,
        /// Factor on service times and delays.
        storage: f64,
        /// Factor on service times and delays.
        network: f64,
    },
    DiskError {
        nodes: Vec<NodeId>,
        on: FailingAccess,
        chance: f64,
    },
    Skew {
        nodes: Vec<NodeId>,
        clients: Vec<GroupId>,
        /// The offset in nanoseconds.
        by: i64,
    },
    Cut(Vec<CutSpec>),
    Link {
        ends: CutSpec,
        degrade: Degrade,
    },
    Load(Load),
}

impl Fault {
    /// The nodes that it befalls; none for those of the network.
    pub fn nodes(&self) -> &[NodeId] {
        match self {
            Fault::Crash { nodes, .. }
            | Fault::Wipe { nodes, .. }
            | Fault::Pause { nodes }
            | Fault::Slow { nodes, .. }
            | Fault::DiskError { nodes, .. }
            | Fault::Skew { nodes, .. } => nodes,
            Fault::Cut(_) | Fault::Link { .. } | Fault::Load(_) => &[],
        }
    }

    /// The same fault of other nodes.
    pub fn of_nodes(&self, others: Vec<NodeId>) -> Fault {
        let mut fault = self.clone();
        match &mut fault {
            Fault::Crash { nodes, .. }
            | Fault::Wipe { nodes, .. }
            | Fault::Pause { nodes }
            | Fault::Slow { nodes, .. }
            | Fault::DiskError { nodes, .. }
            | Fault::Skew { nodes, .. } => *nodes = others,
            Fault::Cut(_) | Fault::Link { .. } | Fault::Load(_) => {}
        }
        fault
    }

    /// The name in scenarios and results.
    pub const fn name(&self) -> &'static str {
        match self {
            Fault::Crash { .. } => "crash",
            Fault::Wipe { .. } => "wipe",
            Fault::Pause { .. } => "pause",
            Fault::Slow { .. } => "slow",
            Fault::DiskError { .. } => "disk_error",
            Fault::Skew { .. } => "skew",
            Fault::Cut(_) => "cut",
            Fault::Link { .. } => "link",
            Fault::Load(_) => "load",
        }
    }
}

/// The subject of an inspection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Inspect {
    /// All copies of a key.
    Key(KeyId),
    /// The views and suspicions of a node.
    Node(NodeId),
}

/// The action of a step.
#[derive(Clone, PartialEq, Debug)]
pub enum Action {
    Operation(ScriptedOp),
    Inspect(Inspect),
    Fault(Fault),
    /// Crashed nodes start again.
    Restart(Vec<NodeId>),
    /// Nodes delete the keys that they hold and do not own.
    Cleanup(Vec<NodeId>),
    /// A command of an administrator at a node.
    Admin {
        command: Admin,
        via: NodeId,
    },
    /// A round of a background task.
    Run {
        task: Task,
        node: NodeId,
        with: Option<NodeId>,
    },
    /// These nodes repair their ranges, one after another, with all other owners or with these.
    Repair {
        nodes: Vec<NodeId>,
        with: Option<Vec<NodeId>>,
    },
    /// Keys get another number of copies.
    Replicate {
        n: u8,
        per_region: Vec<u32>,
    },
}

impl Action {
    /// Whether it is a fault or a change of the members: what a cluster recovers from.
    pub fn disturbs(&self) -> bool {
        matches!(self, Action::Fault(_) | Action::Admin { .. })
    }
}

/// An expected version.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExpectedVersion {
    pub value: Literal,
    /// Its clock: node, counter.
    pub clock: Option<Vec<(NodeId, u32)>>,
    /// Its dot: node, counter.
    pub dot: Option<(NodeId, u32)>,
}

/// The expected result of a step.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct StepExpect {
    pub outcome: Option<Outcome>,
    /// Exactly these values, in any order.
    pub values: Option<Vec<Literal>>,
    /// Exactly these versions, in any order.
    pub versions: Option<Vec<ExpectedVersion>>,
    /// The clock of the returned context: node, counter.
    pub context: Option<Vec<(NodeId, u32)>>,
    /// Minimum and maximum latency.
    pub latency: Option<(Span, Span)>,
    pub coordinator: Option<NodeId>,
    /// Whether the read is stale.
    pub stale: Option<bool>,
    /// Value and the number of its replicas, without stand-ins.
    pub copies: Option<Vec<(Literal, u32)>>,
    /// Node, values it holds.
    pub holders: Option<Vec<(NodeId, Vec<Literal>)>>,
    /// Stand-in, owners it holds a hint for; complete.
    pub hints: Option<Vec<(NodeId, Vec<NodeId>)>>,
    /// The beginning of the preference list.
    pub list: Option<Vec<NodeId>>,
    /// Members in its view; complete.
    pub members: Option<Vec<NodeId>>,
    /// Its suspects; complete.
    pub suspects: Option<Vec<NodeId>>,
}

/// A step of the script.
#[derive(Clone, PartialEq, Debug)]
pub struct Step {
    pub name: Option<String>,
    pub when: When,
    /// How long a fault lasts; `None`: to the end of the run.
    pub lasts: Option<Dist>,
    /// The period of a repeated fault and the number of its occurrences.
    pub repeat: Option<(Span, u32)>,
    /// If it is one of the steps in which a fault hits its nodes one after another.
    pub turn: Option<Turn>,
    pub action: Action,
    pub expect: Option<StepExpect>,
}

/// The place of a step among the turns of a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Turn {
    /// The step of the first turn, which stands for all in windows and metrics.
    pub first: u32,
    pub is_last: bool,
}

/// Where the clients of a group are.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClientPlace(Location);

impl ClientPlace {
    pub fn region_of(self, session: SessionId) -> Option<u32> {
        self.0.of(session).map(|(region, _)| region)
    }
}

/// A named interval for measurements.
#[derive(Clone, PartialEq, Debug)]
pub struct Window {
    pub name: String,
    pub span: WindowSpan,
}

/// The interval of a window.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WindowSpan {
    /// From one time to another.
    Fixed(SimTime, SimTime),
    /// From `warmup` until clients stop, or the last step is over.
    All,
    /// From the end of `duration` to the end of the run.
    Settle,
    /// From `warmup` to the beginning of the first fault or change of the members.
    Before,
    /// From then to the end of the last one, or to `duration`.
    During,
    /// From then to `duration`.
    After,
    /// The first part of `After`, until the cluster has recovered.
    Recovery,
    /// The duration of a step: a fault with an end, or a membership change until all copies are moved.
    Step(u32),
}

/// The settings of measurements.
#[derive(Clone, PartialEq, Debug)]
pub struct Measure {
    /// Bucket of the timeline.
    pub bucket: Span,
    /// Window of `imbalanced`.
    pub load_window: Span,
    /// The deviation from the mean that counts as imbalanced.
    pub load_tolerance: f64,
    /// Share of keys that must be equal for the cluster to count as converged.
    pub converged_share: f64,
    /// Configurations that the linearizability checker may visit for each key.
    pub check_budget: u64,
    /// Whether the judge observes the run.
    pub judge: bool,
    /// Whether the history is kept.
    pub history: bool,
    /// Whether `settle` ends once nothing is left to settle.
    pub until_settled: bool,
}

/// The real data that the simulated keys stand for when ranges move.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Bulk {
    /// Real bytes for each simulated one.
    pub weight: f64,
    /// Real bytes a second that one node sends at most.
    pub rate: Option<f64>,
    /// Bytes a second that a disk reads or writes.
    pub disk: Option<f64>,
}

impl Bulk {
    /// The share of a disk or a link that streams take at most.
    pub const SHARE_MAX: f64 = 0.9;

    /// The bytes a second that a node with this bandwidth streams at most, in or out.
    pub fn limit(self, bandwidth: Option<f64>) -> Option<f64> {
        self.disk.into_iter().chain(bandwidth).reduce(f64::min).map(|least| least * Bulk::SHARE_MAX)
    }
}

#[derive(Clone, PartialEq, Debug)]
pub struct RunConfig {
    /// Seed of everything.
    pub seed: u64,
    /// The default window starts here.
    pub warmup: SimTime,
    /// Clients stop here. `None`: when the last step is over.
    pub duration: Option<SimTime>,
    /// Clients stop earlier: this long after all steps are over and the cluster has recovered from them.
    pub after_recovery: Option<Span>,
    /// How long the cluster continues after that.
    pub settle: Span,
    pub node: protocol::config::Config,
    pub ring: ring::Config,
    pub network: network::Config,
    pub node_names: Vec<String>,
    pub region_names: Vec<String>,
    /// Texts that scripts write.
    pub texts: Vec<String>,
    /// Keys known at the start, in the order of their numbers.
    pub keys: KnownKeys,
    /// Client groups; scripted clients follow them in [`network::Config::groups`], one group each.
    pub groups: Vec<GroupConfig>,
    /// Names of scripted clients; their sessions follow those of the groups.
    pub scripted: Vec<String>,
    /// Steps of the script, then those that chaos drew.
    pub steps: Vec<Step>,
    /// Windows, `all` first, then `settle`.
    pub windows: Vec<Window>,
    pub measure: Measure,
    /// Whether the clients of each region are measured apart as well.
    pub by_region: bool,
    /// How many real keys and operations a simulated one stands for. Rates, keys and throttles are divided already.
    pub sample: u32,
    pub bulk: Option<Bulk>,
    /// The store whose defaults the scenario has taken. Only notices go by it.
    pub store: Option<String>,
    /// Saves time where many runs are alike, and has no effect on results.
    pub precomputed: Arc<Precomputed>,
}

impl RunConfig {
    /// An upper estimate of a percentile of reads that take so many messages in a row, without faults and queues. It is at most
    /// half of the shortest timeout, so that a hedge after it comes in time.
    pub fn slow_read(&self, percentile: f64, messages: u32) -> Span {
        let timeouts =
            self.groups.iter().map(|group| group.timeout).chain(self.node.profiles.iter().map(|it| it.timeout));
        let latest = timeouts.flatten().min().map_or(Span::MAX, |timeout| Span(timeout.0 / 2));
        let tail = (1.0 - percentile).clamp(1e-9, 1.0 - 1e-9);
        let read =
            f64::from(messages) * self.network.delay_exceeded(tail) + self.node.storage.read.upper_quantile(tail);
        Span(read as u64).min(latest)
    }

    /// The fixed part of its ring.
    pub fn layout(&self) -> ring::Layout {
        ring::Layout::new(self.ring.clone()).with_copies_per_region(&self.node.per_region)
    }

    /// The workers of a node of the first ring, on average; `None` for any number.
    pub fn workers_of_a_node(&self) -> Option<u32> {
        let (storage, members) = (&self.node.storage, &self.ring.initial_members);
        let partitions = || self.layout().initial_ring(members).range_ends().len().div_ceil(members.len()) as u32;
        storage
            .workers
            .map(|workers| workers.saturating_mul(if storage.workers_per_partition { partitions() } else { 1 }))
    }

    /// Whether a step or the end of the load waits for a recovery.
    pub fn awaits_recovery(&self) -> bool {
        self.after_recovery.is_some() || self.steps.iter().any(|step| matches!(step.when, When::Recovered { .. }))
    }

    /// Whether a step, also one of chaos, is a fault.
    pub fn has_faults(&self) -> bool {
        self.steps.iter().any(|step| matches!(step.action, Action::Fault(_)))
    }

    /// The step that stands for this one in windows and metrics.
    pub fn first_turn(&self, step: u32) -> u32 {
        self.steps[step as usize].turn.map_or(step, |turn| turn.first)
    }

    pub(crate) fn place_of(&self, group: usize) -> ClientPlace {
        ClientPlace(super::environment::location_of(self, group))
    }

    /// Whether nodes are in several racks or regions.
    pub(crate) fn has_racks(&self) -> bool {
        self.network.regions > 1 || self.network.nodes.windows(2).any(|pair| pair[0].rack != pair[1].rack)
    }

    /// Whether the owners of keys stay the same throughout.
    pub(crate) fn keeps_owners(&self) -> bool {
        !self.steps.iter().any(|step| matches!(step.action, Action::Admin { .. } | Action::Replicate { .. }))
    }

    /// Whether anti-entropy runs at all, by itself or by a step.
    pub fn has_anti_entropy(&self) -> bool {
        let starts =
            |step: &Step| matches!(step.action, Action::Repair { .. } | Action::Run { task: Task::AntiEntropy, .. });
        // Without rounds, `pairs: "all"` only says what a step would do.
        let is_dormant = |config: &AntiEntropy| config.every.is_none() && config.pairs == Pairs::All;
        self.node.anti_entropy.as_ref().is_some_and(|config| !is_dormant(config) || self.steps.iter().any(starts))
    }

    /// The expected number of operations that clients begin before a time, without retries; `None` if a group is
    /// closed, since its number depends on latency.
    pub fn operations_before(&self, until: SimTime) -> Option<f64> {
        self.groups.iter().map(|group| expected(group, until)).sum()
    }

    /// Whether a client merges siblings by their stamps into what it writes.
    pub(super) fn merges_by_age(&self) -> bool {
        let updates = |group: &&GroupConfig| {
            matches!(group.arrival, Arrival::Trace(_))
                || group.mix.iter().any(|(kind, _)| matches!(kind, OperationKind::Update | OperationKind::Remove))
        };
        let of_groups = self.groups.iter().filter(updates).filter_map(|group| match group.data {
            // A policy gets the siblings by age.
            _ if group.merge.is_some() => Some(MergeRule::SetNewest),
            Data::Set(rule) | Data::Counter(rule) => Some(rule),
            // A new blob does not depend on the old one.
            Data::Blob(_) => None,
        });
        let of_steps = self.steps.iter().filter_map(|step| match &step.action {
            Action::Operation(ScriptedOp { kind: ScriptedKind::Update { merge, policy, .. }, .. }) => {
                Some(if policy.is_some() { MergeRule::SetNewest } else { *merge })
            }
            _ => None,
        });
        of_groups
            .chain(of_steps)
            .any(|rule| !matches!(rule, MergeRule::SetUnion | MergeRule::SetOrSet | MergeRule::CounterSum))
    }

    /// A cluster for tests: one region, messages take a millisecond, storage takes no time, and nobody asks for anything.
    #[cfg(test)]
    pub fn simple(nodes: u32) -> RunConfig {
        use crate::node::testing;
        use crate::ring::{Assignment, PartitionCount, RingKind};

        let (by, assignment) = (PartitionCount::PerNode(1), Assignment::Striped);
        let members = (0..nodes).map(NodeId).collect();
        RunConfig {
            seed: 1,
            store: None,
            precomputed: Arc::default(),
            warmup: SimTime::ZERO,
            duration: Some(SimTime::ZERO + Span::from_secs(10)),
            after_recovery: None,
            by_region: false,
            sample: 1,
            bulk: None,
            settle: Span::ZERO,
            node: testing::config(3),
            ring: testing::ring(1, 3, RingKind::EqualPartitions { by, assignment }, nodes, members),
            network: network::Config::simple(nodes, Dist::Constant(1_000_000)),
            node_names: (0..nodes).map(|node| format!("n{}", node + 1)).collect(),
            region_names: vec!["region".into()],
            texts: Vec::new(),
            keys: KnownKeys::default(),
            groups: Vec::new(),
            scripted: Vec::new(),
            steps: Vec::new(),
            windows: Vec::new(),
            measure: Measure {
                bucket: Span::from_secs(1),
                load_window: Span::from_secs(1),
                load_tolerance: 0.15,
                converged_share: 1.0,
                check_budget: 1,
                judge: true,
                history: false,
                until_settled: false,
            },
        }
    }
}
