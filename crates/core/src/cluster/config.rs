//! The configuration of a run, as plain data. `scenario::build` derives it solely from a scenario, a setting and a
//! seed.

#![allow(missing_docs, reason = "self-explanatory fields and variants are not documented")]

mod clocks;
mod faults;

use std::sync::Arc;

pub use faults::{Fault, FaultFacts, Load, WipeScope};

use super::known_keys::{KnownKeys, Literal};
use crate::cluster::precomputed::Precomputed;
use crate::kernel::digest::ContextHash;
use crate::kernel::dist::Dist;
use crate::kernel::ids::{GroupId, KeyId, NodeId, OpId, SessionId};
use crate::kernel::time::{SimTime, Span};
use crate::network::Leg;
use crate::node::geography::Location;
use crate::protocol::admin::{Admin, Task};
use crate::protocol::config::{AntiEntropy, Pairs, QuorumSettingsId};
use crate::protocol::operation::Outcome;
use crate::protocol::plugin::Plugin;
use crate::protocol::policy::Merge;
use crate::protocol::scripted_choices::ScriptedChoices;
use crate::version::MergeRule;
use crate::workload::arrivals::expected_operations;
use crate::workload::config::{Arrival, ContextRule, Data, GroupConfig, OperationKind};
use crate::{network, protocol, ring};

/// The time at which a step of the script begins.
#[derive(Clone, PartialEq, Debug)]
pub enum StepTrigger {
    At(SimTime),
    /// The step begins after the operation or fault of an earlier step has ended.
    After {
        step: u32,
        /// Additional delay in nanoseconds.
        plus: Dist,
    },
    /// The step begins after the cluster has recovered from another step.
    Recovered {
        step: u32,
        /// Additional delay in nanoseconds.
        plus: Dist,
    },
}

/// A scripted delay or loss for a message, which overrides the network's random sample.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MessageOverride {
    /// The message arrives after exactly this delay.
    Takes(Span),
    Lost,
}

/// The scripted delays and losses for the messages of one operation.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct MessageOverrides {
    /// If set, the coordinator's requests reach only the listed replicas. Requests to other replicas are lost.
    pub reaches: Option<Vec<NodeId>>,
    /// Rules of the form (message type, replica, delay or loss), where a replica of `None` matches all. A rule that
    /// names the replica takes precedence; among equal rules the last applies.
    pub legs: Vec<(Leg, Option<NodeId>, MessageOverride)>,
}

/// The source of a scripted write's causal context, the versions that the write supersedes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ContextSource {
    Rule(ContextRule),
    /// The write uses the context that the earlier step with this index received.
    Step(u32),
}

/// An operation of a scripted client.
#[derive(Clone, PartialEq, Debug)]
pub struct ScriptedOp {
    pub session: SessionId,
    pub kind: ScriptedKind,
    pub key: KeyId,
    /// The node that the client contacts. With `None`, a load balancer picks the node.
    pub via: Option<NodeId>,
    pub profile: QuorumSettingsId,
    /// The client's own timeout.
    pub timeout: Option<Span>,
    pub fates: MessageOverrides,
    /// Another operation whose random samples, such as message delays, this operation reuses. With `None`, the samples
    /// are independent.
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
    /// A read-modify-write of a set: gets the key, merges the siblings, removes and adds items, and puts the result.
    Update {
        add: Vec<u32>,
        remove: Vec<u32>,
        merge: MergeRule,
        /// A user-supplied policy that merges the siblings instead of the rule `merge`.
        policy: Option<Plugin<dyn Merge>>,
    },
}

/// The state that an `inspect` step of the script examines.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Inspect {
    /// All copies of a key on any node, including hints.
    Key(KeyId),
    /// The membership view of a node, and the peers that the node suspects.
    Node(NodeId),
}

/// The action that a step of the script performs.
#[derive(Clone, PartialEq, Debug)]
pub enum Action {
    Operation(ScriptedOp),
    Inspect(Inspect),
    Fault(Fault),
    /// Restarts crashed nodes.
    Restart(Vec<NodeId>),
    /// Makes nodes delete the keys that they store but do not own.
    Cleanup(Vec<NodeId>),
    /// Issues a join, leave or replace command at the node `via`.
    Admin {
        command: Admin,
        via: NodeId,
        options: AdminOptions,
    },
    /// Runs one round of a background task on `node`, with the peer `with` if one is given.
    Run {
        task: Task,
        node: NodeId,
        with: Option<NodeId>,
    },
    /// Repairs the ranges of `nodes`, one node at a time. Each node compares its data with the peers in `with`, or with
    /// all other replicas if `with` is `None`.
    Repair {
        nodes: Vec<NodeId>,
        with: Option<Vec<NodeId>>,
    },
    /// Changes the replication factor, overall or per region.
    Replicate {
        n: u8,
        per_region: Vec<u32>,
    },
}

/// The details of a membership command that only some stores have.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct AdminOptions {
    /// Whether the step names no `via` for a leave that runs on the leaver. If that node is dead, the first running
    /// member removes it instead.
    pub prefers_leaver: bool,
    /// Whether the step names no `via` for a replacement that runs on the new node. Any running member announces it.
    pub takes_any_member: bool,
    /// Whether a replacement must reach a seed. If the scenario names no seeds, any member serves as one.
    pub needs_seed: bool,
    /// Other dead members, which take no part in the change.
    pub ignored: Vec<NodeId>,
}

impl Action {
    /// Returns whether the action is a fault of which `fact` holds.
    pub fn is_fault_that(&self, fact: impl Fn(&FaultFacts) -> bool) -> bool {
        matches!(self, Action::Fault(fault) if fact(fault.facts()))
    }

    /// Returns whether the action is a fault or a membership change, after which the cluster has to recover.
    pub fn disturbs(&self) -> bool {
        matches!(self, Action::Fault(_) | Action::Admin { .. })
    }
}

/// A version that the response to a scripted operation is expected to contain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExpectedVersion {
    pub value: Literal,
    /// The expected vector clock, as (node, counter) pairs.
    pub clock: Option<Vec<(NodeId, u32)>>,
    /// The expected dot, as (node, counter).
    pub dot: Option<(NodeId, u32)>,
}

/// The expected result of a script step. Fields that are `None` are not checked, except that `outcome` defaults to
/// success.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct StepExpect {
    pub outcome: Option<Outcome>,
    /// The response must contain exactly these values, in any order.
    pub values: Option<Vec<Literal>>,
    /// The response must contain exactly these versions, in any order.
    pub versions: Option<Vec<ExpectedVersion>>,
    /// The expected vector clock of the returned context, as (node, counter) pairs.
    pub context: Option<Vec<(NodeId, u32)>>,
    /// The minimum and maximum latency that the operation may have.
    pub latency: Option<(Span, Span)>,
    pub coordinator: Option<NodeId>,
    /// Whether the read is expected to miss an acknowledged write.
    pub stale: Option<bool>,
    /// For each listed value, the number of nodes that must store it. Hints and crashed nodes do not count.
    pub copies: Option<Vec<(Literal, u32)>>,
    /// For each listed node, the values that it must store for the inspected key.
    pub holders: Option<Vec<(NodeId, Vec<Literal>)>>,
    /// All nodes that must hold hints for the inspected key, each with the replicas that its hints are meant for.
    pub hints: Option<Vec<(NodeId, Vec<NodeId>)>>,
    /// The nodes with which the preference list of the inspected key must begin.
    pub list: Option<Vec<NodeId>>,
    /// The exact set of members that the inspected node must have in its view.
    pub members: Option<Vec<NodeId>>,
    /// The exact set of peers that the inspected node must suspect.
    pub suspects: Option<Vec<NodeId>>,
}

/// A step of the script.
#[derive(Clone, PartialEq, Debug)]
pub struct Step {
    pub name: Option<String>,
    pub when: StepTrigger,
    /// The duration of the fault; `None` if it lasts until the end of the run.
    pub lasts: Option<Dist>,
    /// The period of a repeated fault and the number of its occurrences.
    pub repeat: Option<(Span, u32)>,
    /// Set if the step is part of a rolling fault, which is expanded into one step per turn.
    pub turn: Option<RollingTurn>,
    pub action: Action,
    pub expect: Option<StepExpect>,
    /// Scripted outcomes for the random choices that the operation's coordinator makes.
    pub picks: Option<Box<ScriptedChoices>>,
}

/// The position of a step within a rolling fault, which affects its nodes one after another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RollingTurn {
    /// The index of the rolling fault's first step. Measurement windows and metrics report the whole fault under that
    /// step.
    pub first_step: u32,
    pub is_last: bool,
}

/// The location of the clients of a group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClientLocation(Location);

impl ClientLocation {
    pub(crate) fn is_in_region(self, target: u32) -> bool {
        match self.0 {
            Location::Fixed { region, .. } => region == target,
            Location::Spread { regions } => target < regions,
            Location::Unplaced => false,
        }
    }

    pub(crate) fn region_of(self, session: SessionId) -> Option<u32> {
        self.0.region_and_rack(session).map(|(region, _)| region)
    }
}

/// A named time interval over which metrics are measured.
#[derive(Clone, PartialEq, Debug)]
pub struct Window {
    pub name: String,
    pub span: WindowSpan,
}

/// The interval of time that a measurement window covers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WindowSpan {
    /// The window has a fixed start and end.
    Fixed(SimTime, SimTime),
    /// From `warmup` until clients stop or the last step finishes.
    All,
    /// From the end of `duration` to the end of the run.
    Settle,
    /// From `warmup` until the first fault or membership change begins.
    Before,
    /// From the start of the first fault or membership change to the end of the last, or to `duration`.
    During,
    /// From the end of the last fault or membership change to `duration`.
    After,
    /// From the end of the last fault or membership change until the cluster has recovered.
    Recovery,
    /// The duration of a step: a fault until it ends, or a membership change until all data has moved.
    Step(u32),
}

/// The measurement options of a run.
#[derive(Clone, PartialEq, Debug)]
pub struct MeasurementConfig {
    /// The width of one bucket of the metrics timeline.
    pub bucket: Span,
    /// The length of the intervals over which the nodes' loads are compared for the metric `imbalanced`.
    pub load_window: Span,
    /// The relative deviation from the mean load beyond which a node counts as imbalanced.
    pub load_tolerance: f64,
    /// The fraction of keys whose replicas must agree for the cluster to count as converged.
    pub converged_share: f64,
    /// The number of search states that the linearizability checker may visit for each operation.
    pub check_budget: u64,
    /// Whether the correctness checker observes the run.
    pub judge: bool,
    /// Whether the history of client operations is recorded.
    pub history: bool,
    /// Whether the cool-down (`settle`) ends early once the cluster has no work left.
    pub until_settled: bool,
}

/// The volume and speed of the real data that the simulated keys represent when ranges are streamed between nodes.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct StreamingConfig {
    /// The number of real bytes that each simulated byte represents.
    pub weight: f64,
    /// The maximum rate at which one node streams, in real bytes per second.
    pub rate: Option<f64>,
    /// The throughput of a disk, in bytes per second.
    pub disk: Option<f64>,
}

impl StreamingConfig {
    /// The maximum fraction of disk or link throughput that streaming may use.
    pub(crate) const MAX_THROUGHPUT_FRACTION: f64 = 0.9;

    /// Returns the maximum rate, in bytes per second, at which a node can send or receive streams, given its disk and
    /// its network `bandwidth`; `None` if neither is limited.
    pub fn max_rate(self, bandwidth: Option<f64>) -> Option<f64> {
        self.disk
            .into_iter()
            .chain(bandwidth)
            .reduce(f64::min)
            .map(|bottleneck| bottleneck * StreamingConfig::MAX_THROUGHPUT_FRACTION)
    }
}

/// The complete input of one simulation run.
#[derive(Clone, PartialEq, Debug)]
pub struct RunConfig {
    /// The seed from which all randomness in the run is derived.
    pub seed: u64,
    /// The end of the warm-up, at which the default measurement window starts.
    pub warmup: SimTime,
    /// The time at which clients stop. With `None`, they stop when the last step of the script finishes.
    pub duration: Option<SimTime>,
    /// If set, clients stop this long after all steps have finished and the cluster has recovered, but no later than
    /// `duration`.
    pub after_recovery: Option<Span>,
    /// The cool-down: how long the cluster keeps running after the clients have stopped.
    pub settle: Span,
    pub node: protocol::config::Config,
    /// Describes the ring only together with `placement`; see [`RunConfig::layout`].
    pub ring: ring::Config,
    pub placement: Option<ring::CustomPlacement>,
    pub network: network::Config,
    pub node_names: Vec<String>,
    pub region_names: Vec<String>,
    /// The name of each node's rack; empty if racks have no names.
    pub rack_names: Vec<String>,
    /// The interned strings of the script's values, which refer to them by index.
    pub texts: Vec<String>,
    /// The keys that are known at the start, in the order of their ids.
    pub keys: KnownKeys,
    /// The client groups. In [`network::Config::groups`], each scripted client follows them as a group of its own.
    pub groups: Vec<GroupConfig>,
    /// The names of the scripted clients, whose session ids follow those of the groups.
    pub scripted: Vec<String>,
    /// The steps of the script, followed by the randomly generated faults.
    pub steps: Vec<Step>,
    /// The measurement windows. The first is `all`, and the second is `settle`.
    pub windows: Vec<Window>,
    pub measure: MeasurementConfig,
    /// Whether client metrics are also reported for each region separately.
    pub by_region: bool,
    /// Whether per-region totals are recorded for each window. This is far cheaper than per-region timelines.
    pub region_totals: bool,
    /// The names of the metrics that are recorded as time series, with one value per bucket.
    pub series: Vec<String>,
    /// The names of the metrics that are stored in the results in addition to the default set.
    pub numbers: Vec<String>,
    /// Whether results store the latency breakdown along the critical path.
    pub records_tail: bool,
    /// The most old events of one kind that the checkers remember, unless a requested check needs more.
    pub remembered_events: u32,
    /// The sampling factor: each simulated operation represents this number of real ones, and rates are already
    /// divided by it. Keys have [their own weights](KnownKeys::weight).
    pub sample: u32,
    pub bulk: Option<StreamingConfig>,
    /// The number of steps that the user wrote. They come first, before the later turns of rolling faults and all
    /// random steps.
    pub written_steps: u32,
    /// The name of the real store whose defaults the scenario uses. It affects only notices, not the simulation.
    pub store: Option<String>,
    pub context_hash: ContextHash,
    /// Key hashes and delay tables that similar runs share to save time. They have no effect on results.
    pub precomputed: Arc<Precomputed>,
}

/// Returns the probability of exceeding a percentile, clamped away from 0 and 1, where a quantile may be infinite.
pub(super) fn tail_probability(percentile: f64) -> f64 {
    (1.0 - percentile).clamp(1e-9, 1.0 - 1e-9)
}

impl RunConfig {
    /// Returns the bit of a built-in window in an operation's window mask, or 0 if the run has no such window.
    pub fn window_mask(&self, span: WindowSpan) -> u64 {
        self.windows.iter().position(|window| window.span == span).map_or(0, |index| 1 << index)
    }

    /// Returns an upper estimate of a read latency percentile for `groups`, without faults or queueing, if a read takes
    /// `messages` sequential network hops. The estimate is capped at half of the shortest timeout, so that a request
    /// hedged after this delay can still succeed.
    pub fn slow_read_of(&self, groups: &[GroupConfig], percentile: f64, messages: u32) -> Span {
        let timeouts =
            groups.iter().map(|group| group.timeout).chain(self.node.profiles.iter().map(|profile| profile.timeout));
        let max_delay = timeouts.flatten().min().map_or(Span::MAX, |timeout| Span(timeout.0 / 2));
        let tail = tail_probability(percentile);
        let storage = &self.node.storage;
        let read = f64::from(messages) * self.network.delay_exceeded(tail) + storage.read.upper_quantile(tail);
        let transfer = storage.throughput.map_or(0.0, |_| {
            storage.transfer_ns(groups.iter().map(|group| group.value_size.upper_quantile(tail)).fold(0.0, f64::max))
        });
        Span((read + transfer) as u64).min(max_delay)
    }

    /// Builds the layout of the ring, the part that does not depend on the current membership.
    pub fn layout(&self) -> ring::Layout {
        ring::Layout::new(self.ring.clone())
            .with_copies_per_region(&self.node.per_region)
            .with_custom_placement(self.placement.clone())
    }

    /// Returns the average number of storage workers of a node in the initial ring; `None` if workers are unlimited.
    pub fn workers_of_a_node(&self) -> Option<u32> {
        let storage = &self.node.storage;
        let members = &self.ring.initial_members;
        let partitions = || self.layout().initial_ring(members).range_ends().len().div_ceil(members.len()) as u32;
        storage
            .workers
            .map(|workers| workers.saturating_mul(if storage.workers_per_partition { partitions() } else { 1 }))
    }

    /// Returns whether a script step, or the end of the client load, waits for the cluster to recover.
    pub fn awaits_recovery(&self) -> bool {
        self.after_recovery.is_some()
            || self.steps.iter().any(|step| matches!(step.when, StepTrigger::Recovered { .. }))
    }

    /// Returns whether the run has any fault, scripted or random.
    pub fn has_faults(&self) -> bool {
        self.steps.iter().any(|step| matches!(step.action, Action::Fault(_)))
    }

    /// Returns the step under which windows and metrics report `step`: the first step of its rolling fault, or else
    /// `step` itself.
    pub fn first_turn(&self, step: u32) -> u32 {
        self.steps[step as usize].turn.map_or(step, |turn| turn.first_step)
    }

    pub(crate) fn client_location(&self, group: usize) -> ClientLocation {
        ClientLocation(super::environment::group_location(self, group))
    }

    /// Returns the index of a session's region, or `None` if its clients have no location.
    pub fn session_region(&self, session: SessionId) -> Option<u32> {
        self.client_location(self.session_group(session).index()).region_of(session)
    }

    /// Returns the group of a session. Each scripted client counts as its own group, numbered after the regular groups.
    pub(crate) fn session_group(&self, session: SessionId) -> GroupId {
        let sessions = |group: &GroupConfig| group.first_session.0..group.first_session.0 + group.sessions;
        let group_index = self.groups.iter().position(|group| sessions(group).contains(&session.0));
        let first_scripted_session = self.groups.last().map_or(0, |group| group.first_session.0 + group.sessions);
        GroupId(
            group_index.unwrap_or_else(|| self.groups.len() + session.0.saturating_sub(first_scripted_session) as usize)
                as u16,
        )
    }

    /// Returns the end of the last time series bucket; `None` if the run has no series or no `duration`.
    pub fn series_until(&self) -> Option<SimTime> {
        if self.series.is_empty() {
            return None;
        }
        self.duration.map(|duration| duration + self.settle)
    }

    /// Returns whether the nodes span several racks or regions.
    pub(crate) fn spans_racks(&self) -> bool {
        self.network.regions > 1 || self.network.nodes.windows(2).any(|pair| pair[0].rack != pair[1].rack)
    }

    /// Returns whether every key keeps its replicas for the whole run, because no step changes the membership or the
    /// replication factor.
    pub(crate) fn has_static_placement(&self) -> bool {
        !self.steps.iter().any(|step| matches!(step.action, Action::Admin { .. } | Action::Replicate { .. }))
    }

    /// Returns whether anti-entropy ever runs, either periodically or from a script step.
    pub fn has_anti_entropy(&self) -> bool {
        let starts_exchange =
            |step: &Step| matches!(step.action, Action::Repair { .. } | Action::Run { task: Task::AntiEntropy, .. });
        // Without a period, `pairs: "all"` starts no exchange. It only configures the exchanges that a step starts.
        let is_dormant = |config: &AntiEntropy| config.every.is_none() && config.pairs == Pairs::All;
        self.node
            .anti_entropy
            .as_ref()
            .is_some_and(|config| !is_dormant(config) || self.steps.iter().any(starts_exchange))
    }

    /// Returns the expected number of operations that clients begin before `until`, without retries. Returns `None` if
    /// a group is closed-loop, because its rate depends on latency.
    pub fn operations_before(&self, until: SimTime) -> Option<f64> {
        self.groups.iter().map(|group| Some(expected_operations(group, until)? * group.operations_per_arrival())).sum()
    }

    /// Returns whether any client merges siblings in a way that depends on their timestamps, and writes the result
    /// back.
    pub(super) fn merges_by_timestamp(&self) -> bool {
        let group_rules = self.groups.iter().filter(|group| may_update(group)).filter_map(|group| match group.data {
            // A policy receives the siblings sorted by timestamp, so its result may depend on timestamps.
            _ if group.merge.is_some() => Some(MergeRule::SetNewest),
            Data::Set(rule) | Data::Counter(rule) => Some(rule),
            // A new blob does not depend on the old one.
            Data::Blob(_) => None,
        });
        let step_rules = self.steps.iter().filter_map(|step| match &step.action {
            Action::Operation(ScriptedOp { kind: ScriptedKind::Update { merge, policy, .. }, .. }) => {
                Some(if policy.is_some() { MergeRule::SetNewest } else { *merge })
            }
            _ => None,
        });
        group_rules
            .chain(step_rules)
            .any(|rule| !matches!(rule, MergeRule::SetUnion | MergeRule::SetOrSet | MergeRule::CounterSum))
    }

    /// Returns a configuration for tests: one region, messages that take a millisecond, instant storage and no clients.
    #[cfg(test)]
    pub fn simple(nodes: u32) -> RunConfig {
        use crate::node::testing;
        use crate::ring::{Assignment, PartitionCount, RingKind};

        let by = PartitionCount::PerNode(1);
        let assignment = Assignment::Striped;
        let members = (0..nodes).map(NodeId).collect();
        RunConfig {
            seed: 1,
            store: None,
            context_hash: ContextHash::default(),
            precomputed: Arc::default(),
            warmup: SimTime::ZERO,
            duration: Some(SimTime::ZERO + Span::from_secs(10)),
            after_recovery: None,
            by_region: false,
            region_totals: false,
            series: Vec::new(),
            numbers: Vec::new(),
            records_tail: false,
            remembered_events: crate::staleness::DEFAULT_CAPACITY,
            sample: 1,
            bulk: None,
            written_steps: 0,
            settle: Span::ZERO,
            node: testing::config(3),
            placement: None,
            ring: testing::ring(1, 3, RingKind::EqualPartitions { by, assignment }, nodes, members),
            network: network::Config::simple(nodes, Dist::Constant(1_000_000)),
            node_names: (0..nodes).map(|node| format!("n{}", node + 1)).collect(),
            region_names: vec!["region".into()],
            rack_names: Vec::new(),
            texts: Vec::new(),
            keys: KnownKeys::default(),
            groups: Vec::new(),
            scripted: Vec::new(),
            steps: Vec::new(),
            windows: Vec::new(),
            measure: MeasurementConfig {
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

fn may_update(group: &GroupConfig) -> bool {
    matches!(group.arrival, Arrival::Trace(_))
        || group.mix.iter().any(|(kind, _)| matches!(kind, OperationKind::Update | OperationKind::Remove))
}
