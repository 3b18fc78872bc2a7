//! The conditions of a run: processes, faults and suspicions. Crashed nodes do nothing, and no message crosses a cut.

use std::collections::BTreeSet;

use super::Judge;
use super::ring_forks::RingForkDetector;
use crate::check::properties::Property;
use crate::cluster::config::{Action, Fates, Fault, RunConfig};
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{Header, Reception};
use crate::kernel::ids::{Endpoint, KeyId, NodeId, OpId, SessionId};
use crate::kernel::key_map::KeyMap;
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::measure::humanize::pluralize;
use crate::network::config::{EndpointSet, Site};
use crate::network::{CutSpec, MessageFate};
use crate::protocol::config::QuorumSettingsId;
use crate::protocol::operation::Outcome;
use crate::ring::Placement;
use crate::version::Version;

/// How long nodes may suspect each other after the last fault.
const GRACE: Span = Span::from_secs(3);

/// An upper bound of the messages that an operation sends one after the other.
const MESSAGES: u64 = 10;
/// The chance that a single access takes longer than [`is_prompt`] assumes.
const RARELY: f64 = 1e-12;

/// The processes and faults of a run.
#[derive(Default)]
pub(super) struct FaultState {
    /// Since when each node is down, if it is.
    down_since: Vec<Option<SimTime>>,
    pub crashed: Vec<bool>,
    /// Replaced nodes that no member listens to any more.
    pub banned: BTreeSet<NodeId>,
    /// The steps whose faults are active, and since when.
    faults: Vec<(u32, SimTime)>,
    last_fault: Option<SimTime>,
    /// Until when a cut that has healed may still stall connections.
    pub stalled_until: Option<SimTime>,
    /// Restarted nodes that do not answer reads until they have their hints: as good as down.
    waiting: BTreeSet<NodeId>,
    /// A fork of the rings counts as a fault.
    forks: RingForkDetector,
    /// When the last one ended.
    last_fork: Option<SimTime>,
    /// Whether only a fault can make an operation time out.
    is_prompt: bool,
    /// Whether a request has had to wait for admission, or was refused it.
    pub has_saturated_coordinator: bool,
    /// How long after a fault an operation may still fail by it.
    grace: Span,
    /// Whether messages are lost only by faults.
    lossless: bool,
    /// Scripted clients whose messages have fates given by the script.
    directed: BTreeSet<SessionId>,
    /// The last end of a fault that had an effect, change of a view, or write that was acknowledged.
    pub last_change: SimTime,
    pub last_heal: Option<SimTime>,
    /// Since when an observer suspects a peer.
    pub suspected_since: Map<(NodeId, NodeId), SimTime>,
    /// Messages that arrived at a paused process.
    paused: Map<(Endpoint, Endpoint, OpId, u16, usize, SimTime), u32>,
    /// Under last write wins: the greatest version of each key that any replica has stored.
    pub newest_versions: KeyMap<Version>,
}

impl FaultState {
    pub fn new(config: &RunConfig) -> FaultState {
        let nodes = config.node_names.len();
        let directed = config.steps.iter().filter_map(|step| match &step.action {
            Action::Operation(operation) if operation.fates != Fates::default() => Some(operation.session),
            _ => None,
        });
        FaultState {
            directed: directed.collect(),
            down_since: vec![None; nodes],
            crashed: vec![false; nodes],
            is_prompt: is_prompt(config),
            grace: GRACE
                + config.node.membership.admits_clients_after
                + config.node.detector.announces_within().unwrap_or_default(),
            lossless: config.network.loss == 0.0 && config.network.links.iter().all(|link| link.loss.is_none()),
            ..FaultState::default()
        }
    }

    /// Whether there has been no fault since shortly before `began`.
    pub fn was_fault_free_since(&self, began: SimTime) -> bool {
        self.lossless
            && self.faults.is_empty()
            && self.waiting.is_empty()
            && !self.forks.is_forked
            && self.last_fault.max(self.last_fork).max(self.stalled_until).is_none_or(|last| last + self.grace <= began)
    }

    /// Whether only a fault can explain this outcome. A timeout may also come from load.
    pub fn requires_fault(&self, outcome: Outcome) -> bool {
        match outcome {
            Outcome::TooFewReplicas => true,
            Outcome::NoCoordinator => !self.has_saturated_coordinator,
            Outcome::Timeout => self.is_prompt && !self.has_saturated_coordinator,
            Outcome::Ok | Outcome::Refused => false,
        }
    }

    /// Updates which nodes still wait for their hints. The exact end of the wait is unknown, so it counts as now.
    pub fn update_nodes_awaiting_hints(&mut self, now: SimTime, nodes: Inspector<'_>) {
        let count = self.waiting.len();
        self.waiting.retain(|&node| nodes.node(node).waits_for_hints());
        if self.waiting.len() < count {
            self.last_fault = Some(now);
        }
    }

    /// Whether a restarted node may still wait for its hints.
    pub fn has_nodes_awaiting_hints(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Whether the script decides the fates of a client's messages.
    pub fn has_scripted_delivery(&self, session: SessionId) -> bool {
        self.directed.contains(&session)
    }

    /// Whether a fault is active.
    pub fn has_active_faults(&self) -> bool {
        !self.faults.is_empty()
    }

    /// Whether a fault has begun at any time.
    pub fn has_had_faults(&self) -> bool {
        self.last_fault.is_some()
    }

    pub fn is_up(&self, node: NodeId) -> bool {
        self.down_since.get(node.index()).is_none_or(Option::is_none)
    }

    /// Whether a node could answer another at some time since `since`: it was up, and no cut separated them throughout.
    fn could_answer(&self, config: &RunConfig, asker: Endpoint, node: NodeId, since: SimTime) -> bool {
        let end = Endpoint::node(node);
        if end == asker {
            return true;
        }
        let was_down = self.down_since.get(node.index()).copied().flatten().is_some_and(|down| down < since);
        let is_cut = |&&(step, from): &&(u32, SimTime)| {
            from < since && (is_cut_between(config, step, asker, end) || is_cut_between(config, step, end, asker))
        };
        !was_down && self.faults.iter().find(is_cut).is_none()
    }
}

impl Judge<'_> {
    /// Checks that a node that reports an event is running, since a crashed process cannot report any.
    #[inline(always)]
    pub(super) fn check_not_crashed(&mut self, node: NodeId) {
        if self.conditions.crashed.get(node.index()).copied().unwrap_or(false) {
            let node = self.node_name(node);
            self.violated(Property::CrashesHold, &[node], || format!("{node} is active although it has crashed"));
        }
    }

    pub(super) fn on_fault_started(&mut self, step: u32) {
        self.conditions.faults.push((step, self.now));
        self.conditions.last_fault = Some(self.now);
    }

    pub(super) fn on_fault_ended(&mut self, step: u32, had_effect: bool) {
        if let Some(place) = self.conditions.faults.iter().position(|&(on, _)| on == step) {
            self.conditions.faults.swap_remove(place);
            self.conditions.last_heal = Some(self.now);
            if had_effect {
                self.conditions.last_change = self.now;
            }
            self.conditions.stalled_until =
                self.conditions.stalled_until.max(Some(stalled_until(self.config, step, self.now)));
            self.start_fault_recovery(step, had_effect);
        }
        self.conditions.last_fault = Some(self.now);
    }

    /// A node has learnt of a membership change.
    pub(super) fn check_for_forks(&mut self, placement: &Placement, nodes: Inspector<'_>) {
        let FaultState { forks, down_since, last_fork, .. } = &mut self.conditions;
        forks.on_placement_changed(placement);
        if forks.try_resolve(placement, nodes, |node| down_since[node.index()].is_none()) {
            *last_fork = Some(self.now);
        }
    }

    pub(super) fn on_process_state_changed(&mut self, node: NodeId, (up, crashed): (bool, bool), nodes: Inspector<'_>) {
        self.conditions.down_since[node.index()] = if !up { Some(self.now) } else { None };
        let had_crashed = std::mem::replace(&mut self.conditions.crashed[node.index()], crashed);
        if up && nodes.node(node).waits_for_hints() {
            self.conditions.waiting.insert(node);
        }
        if !up && crashed {
            // A crashed node forgets its suspicions.
            self.conditions.suspected_since.retain(|(observer, _)| *observer != node);
        }
        if crashed != had_crashed {
            self.update_divergence_for_keys(&self.replicas.possibly_divergent_keys_at(node, nodes.keys), nodes);
        }
    }

    /// A coordinator has answered `ok`: since the operation began, enough nodes must have been reachable.
    pub(super) fn check_quorum_was_reachable(
        &mut self,
        began: SimTime,
        (coordinator, op): (NodeId, OpId),
        key: KeyId,
        (profile, is_write): (QuorumSettingsId, bool),
    ) {
        let config = self.config;
        let is_hidden = coordinator.index() >= config.node_names.len();
        let asker = if is_hidden { Endpoint::client(op.session()) } else { Endpoint::node(coordinator) };
        let only_owners = self.only_owners_count(profile);
        let profile = config.node.profiles[usize::from(profile.0)];
        let could_answer = |&id: &NodeId| {
            (!only_owners || self.replicas.owners(key).contains(&id))
                && self.conditions.could_answer(config, asker, id, began)
        };
        let needed = if is_write { profile.copies_at_ack() } else { profile.r };
        let needed = if config.ring.has_vnodes() { needed.min(1) } else { needed };
        let count = (0..config.node_names.len() as u32).map(NodeId).filter(could_answer).take(needed.into()).count();
        if count < usize::from(needed) {
            let node = self.node_name(coordinator);
            let key = self.key_name(key);
            self.violated(Property::AvailableWhenReachable, &[node, key], || {
                let needed = pluralize(needed, "node");
                format!("{node} completed an operation on {key} that needs {needed}, but could reach only {count}")
            });
        }
    }

    /// A message was sent: its sender must be running, and no cut may separate it from the receiver.
    pub(super) fn on_sent(&mut self, header: Header, fate: MessageFate, is_from_machine: bool) {
        let may_be_held =
            self.config.network.connections.is_some() && header.from.as_node().and(header.to.as_node()).is_some();
        if !matches!(fate, MessageFate::Lost(_)) && !may_be_held {
            self.crosses_no_cut(header);
        }
        // A connection is refused or closed by the machine, not by the process.
        if let Some(node) = header.from.as_node()
            && !is_from_machine
            && self.conditions.crashed.get(node.index()).copied().unwrap_or(false)
        {
            let node = self.node_name(node);
            self.violated(Property::CrashesHold, &[node], || format!("{node} sends a message although it has crashed"));
        }
    }

    /// A message has arrived: no cut may separate its endpoints.
    pub(super) fn on_arrived(&mut self, header: Header, sent_at: SimTime, end: Reception) {
        if header.from == header.to || !matches!(end, Reception::Taken | Reception::ReceiverPaused) {
            return;
        }
        // A message to a paused process was judged when it arrived.
        let name = (header.from, header.to, header.op, header.attempt, header.leg.index(), sent_at);
        if end == Reception::ReceiverPaused {
            *self.conditions.paused.entry(name).or_insert(0u32) += 1;
        } else if let Some(waiting) = self.conditions.paused.get_mut(&name) {
            *waiting -= 1;
            if *waiting == 0 {
                self.conditions.paused.remove(&name);
            }
            return;
        }
        self.crosses_no_cut(header);
    }

    fn crosses_no_cut(&mut self, header: Header) {
        let config = self.config;
        if header.from == header.to {
            return;
        }
        let cut = self.conditions.faults.iter().find(|(step, _)| is_cut_between(config, *step, header.from, header.to));
        if let Some(&(step, _)) = cut {
            let name = config.steps[step as usize].name.clone().unwrap_or_else(|| format!("step {step}"));
            let from = self.endpoint_name(header.from);
            let to = self.endpoint_name(header.to);
            let leg = header.leg.name();
            self.violated(Property::CutsHold, &[from, to], || {
                format!("a message from {from} to {to} ({leg}) crossed the cut {name}")
            });
        }
    }
}

/// Until when a fault that ends at some time may keep messages back.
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
            let stalled_at_most = end.since(SimTime::ZERO);
            end + rules.max_recovery_delay(stalled_at_most).max(config.network.reconnect_every.unwrap_or_default())
        }
        _ => end,
    }
}

/// Whether a step is a cut that drops messages from `from` to `to`.
pub(in crate::check) fn is_cut_between(config: &RunConfig, step: u32, from: Endpoint, to: Endpoint) -> bool {
    let stops = |cut: &CutSpec| cut.affects(|set| is_in(config, set, from), |set| is_in(config, set, to));
    matches!(&config.steps[step as usize].action, Action::Fault(Fault::Cut(cuts)) if cuts.iter().any(stops))
}

/// Whether operations of a cluster without faults are always faster than any timeout: disk latency is not modelled, no queue
/// for bandwidth delays messages, and messages take far less than the shortest timeout.
fn is_prompt(config: &RunConfig) -> bool {
    let network = &config.network;
    let storage = &config.node.storage;
    let is_instant = [&storage.read, &storage.write].into_iter().all(|time| time.upper_quantile(RARELY) == 0.0);
    let queues =
        storage.throughput.or(network.bandwidth).is_some() || network.links.iter().any(|link| link.bandwidth.is_some());
    let header = network.delay_exceeded(1e-12);
    let of_steps = config.steps.iter().filter_map(|step| match &step.action {
        Action::Operation(operation) => operation.timeout,
        _ => None,
    });
    let timeouts = config.node.profiles.iter().flat_map(|profile| [profile.timeout, profile.put_timeout]).flatten();
    let timeouts = timeouts.chain(config.node.coordination.admission.timeout);
    let timeouts = timeouts.chain(config.groups.iter().filter_map(|group| group.timeout)).chain(of_steps);
    is_instant && !queues && timeouts.min().is_none_or(|least| header * (MESSAGES as f64) < least.0 as f64)
}

/// Whether a node or client is in a set.
fn is_in(config: &RunConfig, set: &EndpointSet, end: Endpoint) -> bool {
    let network = &config.network;
    match (end.as_node(), end.as_client()) {
        (Some(node), _) => set.contains_node(node, network.nodes[node.index()].region),
        (None, Some(session)) => {
            let group = config.session_group(session);
            let region = match network.groups.get(group.index()) {
                Some(Site::Region(region)) => Some(*region),
                Some(Site::Rack(place)) => Some(place.region),
                Some(Site::Spread) => Some(session.0 % network.regions),
                Some(Site::Nowhere) | None => None,
            };
            set.groups.contains(&group) || region.is_some_and(|region| set.regions.contains(&region))
        }
        (None, None) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::config::{Step, When};
    use crate::kernel::dist::Dist;
    use crate::network::config::Delay;

    #[test]
    fn a_timeout_takes_a_fault_where_nothing_else_can_last_so_long() {
        let blamed = |change: fn(&mut RunConfig)| {
            let mut config = RunConfig::simple(3);
            change(&mut config);
            FaultState::new(&config).requires_fault(Outcome::Timeout)
        };
        assert!(blamed(|_| {}));
        assert!(
            !blamed(|config| config.node.storage.write = Dist::Constant(1_000_000)),
            "it may have waited for storage"
        );
        assert!(!blamed(|config| config.node.profiles[0].timeout = Some(Span::from_ms(2))), "messages take as long");
        assert!(!blamed(|config| config.network.bandwidth = Some(1e-3)), "it may have waited for the link");
        assert!(
            !blamed(|config| config.network.within_region = Delay::same(Dist::Constant(120_000_000))),
            "ten messages take more than a second"
        );
        let conditions = FaultState::new(&RunConfig::simple(3));
        assert!(conditions.requires_fault(Outcome::TooFewReplicas) && !conditions.requires_fault(Outcome::Refused));
    }

    #[test]
    fn who_was_down_or_cut_off_all_the_time_could_not_answer() {
        let mut config = RunConfig::simple(3);
        let cut = CutSpec::OneWay { from: EndpointSet::of_nodes([0]), to: EndpointSet::of_nodes([1]) };
        config.steps.push(Step {
            turn: None,
            picks: None,
            name: None,
            when: When::At(SimTime(1)),
            lasts: None,
            repeat: None,
            action: Action::Fault(Fault::Cut(vec![cut])),
            expect: None,
        });
        let mut conditions = FaultState::new(&config);
        let (n1, n2, n3) = (NodeId(0), NodeId(1), NodeId(2));
        let could = |conditions: &FaultState, asker, node, since| {
            conditions.could_answer(&config, Endpoint::node(asker), node, SimTime(since))
        };
        conditions.faults.push((0, SimTime(10)));
        conditions.down_since[2] = Some(SimTime(20));
        assert!(
            !could(&conditions, n1, n2, 11) && !could(&conditions, n2, n1, 11),
            "the question or the answer is cut off"
        );
        assert!(could(&conditions, n1, n2, 10), "it may have been sent before");
        assert!(could(&conditions, n1, n3, 20) && !could(&conditions, n1, n3, 21));
        assert!(could(&conditions, n1, n1, 30), "a node is not cut off from itself");
    }

    #[test]
    fn a_run_is_not_quiet_while_a_node_waits_for_its_hints() {
        let mut conditions = FaultState::new(&RunConfig::simple(3));
        assert!(conditions.was_fault_free_since(SimTime::ZERO));
        conditions.waiting.insert(NodeId(1));
        assert!(!conditions.was_fault_free_since(SimTime::ZERO));
    }
}
