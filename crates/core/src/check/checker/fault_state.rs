//! Tracks process states, active faults and suspicions for the other checks. Also checks that crashed nodes stay silent
//! and that no message crosses a partition.

use std::collections::BTreeSet;

use super::Checker;
use super::backlog::CompletedOp;
use super::ring_forks::RingForkDetector;
use super::short_rings::ShortRings;
use crate::check::opportunities::Opportunity;
use crate::check::properties::Property;
use crate::cluster::config::{Action, Fault, MessageOverrides, RunConfig};
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{Header, Reception};
use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId, SessionId};
use crate::kernel::key_map::KeyMap;
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::pluralize;
use crate::network::config::{ClientSite, EndpointSet};
use crate::network::{MessageFate, PartitionSpec};
use crate::protocol::config::{QuorumSettingsId, RemoteWriteMode};
use crate::protocol::operation::Outcome;
use crate::ring::Placement;
use crate::version::Version;
use crate::workload::OpKind;

/// How long nodes may still suspect each other after the last fault.
const GRACE_PERIOD: Span = Span::from_secs(3);

/// Upper bound on the sequential messages of one operation.
const MAX_SEQUENTIAL_MESSAGES: u64 = 10;
/// Probability that one storage access is slower than [`timeouts_require_fault`] assumes.
const TAIL_PROBABILITY: f64 = 1e-12;

/// The current process and fault state of a run.
#[derive(Default)]
pub(super) struct FaultState {
    /// When each node went down, or `None` if it is up.
    down_since: Vec<Option<SimTime>>,
    pub crashed: Vec<bool>,
    /// Replaced nodes that all members now ignore.
    pub banned: BTreeSet<NodeId>,
    /// The step index and start time of each active fault.
    faults: Vec<(u32, SimTime)>,
    last_fault: Option<SimTime>,
    /// Until when a healed partition may still stall connections.
    pub stalled_until: Option<SimTime>,
    /// Restarted nodes that serve no reads until their hints arrive, so are effectively down.
    awaiting_hints: BTreeSet<NodeId>,
    /// A ring fork counts as a fault.
    forks: RingForkDetector,
    /// When the last ring fork ended.
    last_fork: Option<SimTime>,
    pub short_rings: ShortRings,
    /// Whether a join or leave has taken effect on any node.
    has_ring_changed: bool,
    /// Whether only a fault can make an operation time out.
    timeouts_require_fault: bool,
    /// How long after its end a fault may still fail operations.
    grace_period: Span,
    /// Whether only faults can drop messages.
    lossless: bool,
    /// Sessions whose message delivery is scripted.
    scripted_sessions: BTreeSet<SessionId>,
    /// Time of the latest view change, acknowledged write, or end of an effective fault.
    pub last_change: SimTime,
    pub last_heal: Option<SimTime>,
    /// When each suspicion began, by observer and peer.
    pub suspected_since: Map<(NodeId, NodeId), SimTime>,
    /// Counts of messages waiting at a paused process.
    paused_messages: Map<(Endpoint, Endpoint, OpId, u16, usize, SimTime), u32>,
    /// The greatest version of each key that any replica has stored. Last-write-wins only.
    pub newest_versions: KeyMap<Version>,
}

impl FaultState {
    pub(super) fn new(config: &RunConfig) -> FaultState {
        let nodes = config.node_names.len();
        let scripted_sessions = config.steps.iter().filter_map(|step| match &step.action {
            Action::Operation(operation) if operation.fates != MessageOverrides::default() => Some(operation.session),
            _ => None,
        });
        FaultState {
            scripted_sessions: scripted_sessions.collect(),
            down_since: vec![None; nodes],
            crashed: vec![false; nodes],
            timeouts_require_fault: timeouts_require_fault(config),
            grace_period: GRACE_PERIOD
                + config.node.membership.admits_clients_after
                + config.node.detector.announces_within().unwrap_or_default(),
            lossless: config.network.loss == 0.0 && config.network.links.iter().all(|link| link.loss.is_none()),
            ..FaultState::default()
        }
    }

    /// Returns whether the run has been fault-free since one grace period before `started_at`. Always false on a lossy
    /// network.
    pub(super) fn was_fault_free_since(&self, started_at: SimTime) -> bool {
        self.lossless
            && self.faults.is_empty()
            && self.awaiting_hints.is_empty()
            // A ban partitions the node from the others, while clients still reach it.
            && self.banned.is_empty()
            && !self.forks.is_forked
            && self
                .last_fault
                .max(self.last_fork)
                .max(self.stalled_until)
                .is_none_or(|last| last + self.grace_period <= started_at)
    }

    /// Returns whether only a fault can explain `outcome`. Load can also cause timeouts.
    pub(super) fn requires_fault(&self, outcome: Outcome) -> bool {
        match outcome {
            Outcome::TooFewReplicas | Outcome::NoCoordinator | Outcome::Refused => true,
            Outcome::Timeout => self.timeouts_require_fault,
            Outcome::Ok => false,
        }
    }

    /// Counts a shutdown as a fault from the time that the node refuses requests, before its process stops.
    pub(super) fn on_refused_while_stopping(&mut self, now: SimTime) {
        self.last_fault = Some(now);
    }

    /// Removes nodes that no longer await hints. Their wait counts as ending `now`, since the exact time is unknown.
    pub(super) fn update_nodes_awaiting_hints(&mut self, now: SimTime, nodes: Inspector<'_>) {
        let count = self.awaiting_hints.len();
        self.awaiting_hints.retain(|&node| nodes.node(node).waits_for_hints());
        if self.awaiting_hints.len() < count {
            self.last_fault = Some(now);
        }
    }

    /// Returns whether a restarted node may still be waiting for its hints.
    pub(super) fn has_nodes_awaiting_hints(&self) -> bool {
        !self.awaiting_hints.is_empty()
    }

    /// Returns whether the script controls delivery of the session's messages.
    pub(super) fn has_scripted_delivery(&self, session: SessionId) -> bool {
        self.scripted_sessions.contains(&session)
    }

    /// Returns whether any fault is active.
    pub(super) fn has_active_faults(&self) -> bool {
        !self.faults.is_empty()
    }

    /// Returns whether any fault has ever started.
    pub(super) fn has_had_faults(&self) -> bool {
        self.last_fault.is_some()
    }

    pub(super) fn is_up(&self, node: NodeId) -> bool {
        self.down_since.get(node.index()).is_none_or(Option::is_none)
    }

    /// Returns false if `node` was down, or partitioned from `requester`, for the whole time since `since`.
    fn could_respond(&self, config: &RunConfig, requester: Endpoint, node: NodeId, since: SimTime) -> bool {
        self.could_respond_via(config, requester, (node, node), since)
    }

    /// Like [`could_respond`](Self::could_respond), for a request that reaches `node` through `relay`. The response goes
    /// directly to `requester`.
    fn could_respond_via(
        &self,
        config: &RunConfig,
        requester: Endpoint,
        (relay, node): (NodeId, NodeId),
        since: SimTime,
    ) -> bool {
        if Endpoint::node(node) == requester {
            return true;
        }
        let was_down =
            |node: NodeId| self.down_since.get(node.index()).copied().flatten().is_some_and(|down| down < since);
        let was_cut = |from: Endpoint, to: Endpoint| {
            from != to
                && self
                    .faults
                    .iter()
                    .any(|&(step, began_at)| began_at < since && is_cut_between(config, step, from, to))
        };
        let path = [requester, Endpoint::node(relay), Endpoint::node(node), requester];
        !was_down(relay) && !was_down(node) && !path.array_windows().any(|&[from, to]| was_cut(from, to))
    }

    /// Returns whether a write could have reached `node` through a relay in its region, and been acknowledged.
    fn could_ack_relayed_write(&self, config: &RunConfig, requester: Endpoint, node: NodeId, since: SimTime) -> bool {
        let region = region_of(config, Endpoint::node(node));
        if config.node.coordination.remote_writes != RemoteWriteMode::Relayed || region == region_of(config, requester)
        {
            return false;
        }
        let nodes = (0..config.node_names.len() as u32).map(NodeId);
        let mut relays = nodes.filter(|&relay| region_of(config, Endpoint::node(relay)) == region);
        relays.any(|relay| self.could_respond_via(config, requester, (relay, node), since))
    }
}

impl Checker<'_> {
    /// Checks that a node that reports an event is running, since a crashed process cannot report any.
    #[inline(always)]
    pub(super) fn check_not_crashed(&mut self, node: NodeId) {
        if self.fault_state.crashed.get(node.index()).copied().unwrap_or(false) {
            let node = self.node_name(node);
            self.violated(Property::CrashesHold, &[node], || format!("{node} is active although it has crashed"));
        }
    }

    pub(super) fn on_fault_started(&mut self, step: u32) {
        if let Action::Fault(fault) = &self.config.steps[step as usize].action {
            self.opportunities.record_if(Opportunity::Partition, fault.facts().blocks_messages());
        }
        self.fault_state.faults.push((step, self.now));
        self.fault_state.last_fault = Some(self.now);
    }

    pub(super) fn on_fault_ended(&mut self, step: u32, had_effect: bool) {
        if let Some(index) = self.fault_state.faults.iter().position(|&(active_step, _)| active_step == step) {
            self.fault_state.faults.swap_remove(index);
            self.fault_state.last_heal = Some(self.now);
            if had_effect {
                self.fault_state.last_change = self.now;
                self.divergence.fault_ended_at.get_or_insert(self.now);
            }
            self.fault_state.stalled_until =
                self.fault_state.stalled_until.max(Some(stalled_until(self.config, step, self.now)));
            self.start_fault_recovery(step, had_effect);
        }
        self.fault_state.last_fault = Some(self.now);
    }

    /// Returns whether membership changes may have left too few replicas for an operation. `short_ring` is the size of
    /// its coordinator's ring, if that has fewer than N members.
    pub(super) fn may_lack_replicas(&self, completed: &CompletedOp, kind: OpKind, short_ring: Option<usize>) -> bool {
        let RunConfig { node, groups, steps, .. } = self.config;
        let may_lack = |profile: QuorumSettingsId| {
            let settings = &node.profiles[usize::from(profile.0)];
            // Changes provide only for the cluster's N, so the ring may be too short for a larger one, and a former
            // owner refuses to serve.
            let needs_extra_replica = settings.n > node.n && self.fault_state.has_ring_changed;
            let quorum = if kind == OpKind::Get { settings.r } else { settings.w };
            needs_extra_replica || short_ring.is_some_and(|size| size < usize::from(quorum))
        };
        if !completed.op.is_scripted() {
            return may_lack(groups[completed.group.index()].profile);
        }
        steps.iter().any(|step| match &step.action {
            Action::Operation(operation) => operation.session == completed.op.session() && may_lack(operation.profile),
            _ => false,
        })
    }

    /// Notes whether the ring that `node` has adopted has changed, is too short or is forked.
    pub(super) fn check_ring_health(&mut self, node: NodeId, placement: &Placement, nodes: Inspector<'_>) {
        self.fault_state.short_rings.on_ring_adopted(self.now, node, &placement.ring);
        self.fault_state.has_ring_changed |= !placement.in_force.is_empty();
        let FaultState { forks, down_since, last_fork, .. } = &mut self.fault_state;
        if let Some(node) = nodes.get(node) {
            forks.on_placement_changed(placement, node.view(), self.config.node.transfer.joins);
        }
        if forks.try_resolve(placement, nodes, |node| down_since[node.index()].is_none()) {
            *last_fork = Some(self.now);
        }
    }

    pub(super) fn on_process_state_changed(&mut self, node: NodeId, (up, crashed): (bool, bool), nodes: Inspector<'_>) {
        self.fault_state.down_since[node.index()] = if !up { Some(self.now) } else { None };
        let had_crashed = std::mem::replace(&mut self.fault_state.crashed[node.index()], crashed);
        if up && nodes.node(node).waits_for_hints() {
            self.fault_state.awaiting_hints.insert(node);
        }
        if !up && crashed {
            // A crashed node forgets its suspicions.
            self.fault_state.suspected_since.retain(|(observer, _)| *observer != node);
        }
        if crashed != had_crashed {
            self.update_divergence_for_keys(&self.replicas.possibly_divergent_keys_at(node, nodes.keys), nodes);
        }
    }

    /// Checks that enough nodes were reachable during an operation that succeeded.
    pub(super) fn check_quorum_was_reachable(
        &mut self,
        started_at: SimTime,
        (coordinator, op): (NodeId, OpId),
        key: KeyId,
        (profile, is_write): (QuorumSettingsId, bool),
    ) {
        let config = self.config;
        let is_client_coordinator = coordinator.index() >= config.node_names.len();
        let requester =
            if is_client_coordinator { Endpoint::client(op.session()) } else { Endpoint::node(coordinator) };
        let only_owners = self.only_owners_count(profile);
        let profile = config.node.profiles[usize::from(profile.0)];
        let could_respond = |&id: &NodeId| {
            (!only_owners || self.replicas.owners(key).contains(&id))
                && (self.fault_state.could_respond(config, requester, id, started_at)
                    || is_write && self.fault_state.could_ack_relayed_write(config, requester, id, started_at))
        };
        let needed = if is_write { profile.copies_at_ack() } else { profile.r };
        let needed = if config.ring.has_vnodes() { needed.min(1) } else { needed };
        let count = (0..config.node_names.len() as u32).map(NodeId).filter(could_respond).take(needed.into()).count();
        if count < usize::from(needed) {
            let node = self.node_name(coordinator);
            let key = self.key_name(key);
            self.violated(Property::AvailableWhenReachable, &[node, key], || {
                let needed = pluralize(needed, "node");
                format!(
                    "{node} completed an operation on {key} that requires {needed}, although it could reach only \
                     {count}"
                )
            });
        }
    }

    /// Checks that a message's sender is running and not partitioned from the receiver.
    pub(super) fn on_sent(&mut self, header: Header, fate: MessageFate, is_sent_by_host: bool) {
        let may_be_buffered =
            self.config.network.connections.is_some() && header.from.as_node().and(header.to.as_node()).is_some();
        if !matches!(fate, MessageFate::Lost(_)) && !may_be_buffered {
            self.check_no_partition_crossed(header);
        }
        // The host, not the process, refuses or closes connections.
        if let Some(node) = header.from.as_node()
            && !is_sent_by_host
            && self.fault_state.crashed.get(node.index()).copied().unwrap_or(false)
        {
            let node = self.node_name(node);
            self.violated(Property::CrashesHold, &[node], || format!("{node} sent a message although it had crashed"));
        }
    }

    /// Checks that an arriving message has not crossed a partition.
    pub(super) fn on_arrived(&mut self, header: Header, sent_at: SimTime, reception: Reception) {
        if header.from == header.to || !matches!(reception, Reception::Taken | Reception::ReceiverPaused) {
            return;
        }
        // A message to a paused process was already checked on arrival.
        let message_id = (header.from, header.to, header.op, header.attempt, header.leg.index(), sent_at);
        if reception == Reception::ReceiverPaused {
            *self.fault_state.paused_messages.entry(message_id).or_insert(0u32) += 1;
        } else if let Some(count) = self.fault_state.paused_messages.get_mut(&message_id) {
            *count -= 1;
            if *count == 0 {
                self.fault_state.paused_messages.remove(&message_id);
            }
            return;
        }
        self.check_no_partition_crossed(header);
    }

    fn check_no_partition_crossed(&mut self, header: Header) {
        let config = self.config;
        if header.from == header.to {
            return;
        }
        let cut =
            self.fault_state.faults.iter().find(|(step, _)| is_cut_between(config, *step, header.from, header.to));
        if let Some(&(step, _)) = cut {
            let name = config.steps[step as usize].name.clone().unwrap_or_else(|| step.to_string());
            let from = self.endpoint_name(header.from);
            let to = self.endpoint_name(header.to);
            let leg = header.leg.name();
            self.violated(Property::CutsHold, &[from, to], || {
                format!("a message from {from} to {to} ({leg}) crossed the network partition started by step {name}")
            });
        }
    }
}

/// Returns the latest time until which a fault ending at `end` may delay messages.
pub(in crate::check) fn stalled_until(config: &RunConfig, step: u32, end: SimTime) -> SimTime {
    let Action::Fault(fault) = &config.steps[step as usize].action else { return end };
    let stalls = match fault {
        Fault::Cut(_) => true,
        Fault::Link { degrade, .. } => degrade.loss > 0.0 && config.network.recovers_losses(),
        Fault::Crash { .. }
        | Fault::Wipe { .. }
        | Fault::Pause { .. }
        | Fault::Slow { .. }
        | Fault::DiskError { .. }
        | Fault::Skew { .. }
        | Fault::Load(_) => false,
    };
    match config.network.connections {
        Some(rules) if stalls => {
            let max_stall = end.since(SimTime::ZERO);
            end + rules.max_recovery_delay(max_stall).max(config.network.reconnect_every.unwrap_or_default())
        }
        _ => end,
    }
}

/// Returns whether `step` is a partition that drops messages from `from` to `to`.
pub fn is_cut_between(config: &RunConfig, step: u32, from: Endpoint, to: Endpoint) -> bool {
    let blocks =
        |cut: &PartitionSpec| cut.affects(|set| set_contains(config, set, from), |set| set_contains(config, set, to));
    matches!(&config.steps[step as usize].action, Action::Fault(Fault::Cut(cuts)) if cuts.iter().any(blocks))
}

/// Returns whether fault-free operations always beat every timeout: storage is instantaneous, bandwidth is unlimited,
/// and message delays are far below the shortest timeout.
fn timeouts_require_fault(config: &RunConfig) -> bool {
    let network = &config.network;
    let storage = &config.node.storage;
    let is_instant =
        [&storage.read, &storage.write].into_iter().all(|time| time.upper_quantile(TAIL_PROBABILITY) == 0.0);
    let has_bandwidth_limit =
        storage.throughput.or(network.bandwidth).is_some() || network.links.iter().any(|link| link.bandwidth.is_some());
    let max_delay = network.delay_exceeded(1e-12);
    let step_timeouts = config.steps.iter().filter_map(|step| match &step.action {
        Action::Operation(operation) => operation.timeout,
        _ => None,
    });
    let timeouts = config.node.profiles.iter().flat_map(|profile| [profile.timeout, profile.put_timeout]).flatten();
    let timeouts = timeouts.chain(config.node.coordination.admission.timeout);
    let timeouts = timeouts.chain(config.groups.iter().filter_map(|group| group.timeout)).chain(step_timeouts);
    is_instant
        && !has_bandwidth_limit
        && timeouts.min().is_none_or(|shortest| max_delay * (MAX_SEQUENTIAL_MESSAGES as f64) < shortest.0 as f64)
}

fn set_contains(config: &RunConfig, set: &EndpointSet, endpoint: Endpoint) -> bool {
    match (endpoint.as_node(), endpoint.as_client()) {
        (Some(node), _) => set.contains_node(node, config.network.nodes[node.index()].region),
        (None, Some(session)) => {
            set.groups.contains(&config.session_group(session))
                || region_of(config, endpoint).is_some_and(|region| set.regions.contains(&region))
        }
        (None, None) => false,
    }
}

/// Returns the region of a node or client; `None` for a client that has no location.
fn region_of(config: &RunConfig, endpoint: Endpoint) -> Option<u32> {
    let network = &config.network;
    if let Some(node) = endpoint.as_node() {
        return Some(network.nodes[node.index()].region);
    }
    let session = endpoint.as_client()?;
    match network.groups.get(config.session_group(session).index())? {
        ClientSite::Region(region) => Some(*region),
        ClientSite::Rack(rack) => Some(rack.region),
        ClientSite::Spread => Some(session.0 % network.regions),
        ClientSite::Nowhere => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::config::{Step, StepTrigger};
    use crate::kernel::dist::Dist;
    use crate::network::config::Delay;

    #[test]
    fn timeout_requires_fault_only_if_normal_delays_are_short() {
        let timeout_requires_fault = |change: fn(&mut RunConfig)| {
            let mut config = RunConfig::simple(3);
            change(&mut config);
            FaultState::new(&config).requires_fault(Outcome::Timeout)
        };
        assert!(timeout_requires_fault(|_| {}));
        assert!(
            !timeout_requires_fault(|config| config.node.storage.write = Dist::Constant(1_000_000)),
            "storage latency can explain the timeout"
        );
        assert!(
            !timeout_requires_fault(|config| config.node.profiles[0].timeout = Some(Span::from_ms(2))),
            "message delays can explain the timeout"
        );
        assert!(
            !timeout_requires_fault(|config| config.network.bandwidth = Some(1e-3)),
            "limited bandwidth can explain the timeout"
        );
        assert!(
            !timeout_requires_fault(|config| config.network.within_region = Delay::same(Dist::Constant(120_000_000))),
            "ten messages take more than a second"
        );
        let fault_state = FaultState::new(&RunConfig::simple(3));
        assert!(fault_state.requires_fault(Outcome::TooFewReplicas) && fault_state.requires_fault(Outcome::Refused));
    }

    #[test]
    fn node_down_or_partitioned_throughout_cannot_respond() {
        let mut config = RunConfig::simple(3);
        let cut = PartitionSpec::OneWay { from: EndpointSet::of_nodes([0]), to: EndpointSet::of_nodes([1]) };
        config.steps.push(Step {
            turn: None,
            picks: None,
            name: None,
            when: StepTrigger::At(SimTime(1)),
            lasts: None,
            repeat: None,
            action: Action::Fault(Fault::Cut(vec![cut])),
            expect: None,
        });
        let mut fault_state = FaultState::new(&config);
        let (n1, n2, n3) = (NodeId(0), NodeId(1), NodeId(2));
        let can_respond = |fault_state: &FaultState, requester, node, since| {
            fault_state.could_respond(&config, Endpoint::node(requester), node, SimTime(since))
        };
        fault_state.faults.push((0, SimTime(10)));
        fault_state.down_since[2] = Some(SimTime(20));
        assert!(
            !can_respond(&fault_state, n1, n2, 11) && !can_respond(&fault_state, n2, n1, 11),
            "the request or the response is dropped"
        );
        assert!(can_respond(&fault_state, n1, n2, 10), "the request may precede the partition");
        assert!(can_respond(&fault_state, n1, n3, 20) && !can_respond(&fault_state, n1, n3, 21));
        assert!(can_respond(&fault_state, n1, n1, 30), "a node is not cut off from itself");
    }

    #[test]
    fn run_is_not_fault_free_while_node_awaits_hints() {
        let mut fault_state = FaultState::new(&RunConfig::simple(3));
        assert!(fault_state.was_fault_free_since(SimTime::ZERO));
        fault_state.awaiting_hints.insert(NodeId(1));
        assert!(!fault_state.was_fault_free_since(SimTime::ZERO));
    }
}
