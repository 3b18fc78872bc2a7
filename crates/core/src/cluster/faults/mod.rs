//! Applies and reverts faults, and counts their hits. A hit is one occasion on which a fault took effect, such as a
//! dropped message or a failed disk access.

pub(super) mod processes;
pub(super) mod reachability;
pub(super) mod slow_disks;
pub(super) mod startup;

use std::collections::BTreeSet;

use super::config::{Action, Fault, Load, RunConfig, WipeScope};
use super::environment::Environment;
use super::event::Event;
use super::outcome::FaultResult;
use super::script::Script;
use crate::cluster::faults::processes::{DeferredInput, ProcessState};
use crate::cluster::notice::NoticeKind;
use crate::cluster::observation::{Observation, Reception};
use crate::kernel::ids::NodeId;
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::time::{SimTime, Span};
use crate::network::FaultId;
use crate::node::outputs::{BackgroundTimer, Input};
use crate::protocol::config::{CrashVisibility, Deletes, Flush};
use crate::protocol::disk::DiskFate;

/// The record of a fault that has begun, and may have ended.
#[derive(Debug)]
struct FaultRecord {
    step: u32,
    from: SimTime,
    to: Option<SimTime>,
    /// How often the fault took effect (its hits), excluding the hits that the network and the processes count
    /// themselves.
    hits: u64,
    /// Each target node's value of the affected counter (disk errors, for example) when the fault began. The counter's
    /// increase gives the hits. Cleared when the fault ends.
    node_baselines: Vec<(NodeId, u64)>,
    /// The value of `client_effect_count` when the fault began; `None` after the fault has ended.
    client_baseline: Option<u64>,
}

/// All faults of a run, numbered in order of their start.
#[derive(Default)]
pub(super) struct Faults {
    records: Vec<FaultRecord>,
    /// The numbers of the faults that have not ended.
    active: BTreeSet<u32>,
    /// The nodes that have shut down after a disk error, each with the fault's step.
    stopped_disks: BTreeSet<(u32, NodeId)>,
    /// When the starting nodes next look for a peer.
    next_shadow_round_at: SimTime,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Transition {
    Begin,
    End,
}

impl Faults {
    /// Begins a script step's fault, and schedules its end after `duration`, if given and if the fault lasts.
    pub(super) fn begin(&mut self, env: &mut Environment<'_>, script: &mut Script, step: u32, duration: Option<Span>) {
        let fault_index = self.records.len() as u32;
        self.records.push(FaultRecord {
            step,
            from: env.now,
            to: None,
            hits: 0,
            node_baselines: Vec::new(),
            client_baseline: None,
        });
        self.active.insert(fault_index);
        script.windows.on_disruption_start(env);
        script.windows.on_step_start(env, step);
        if env.interest.faults {
            env.observe(&Observation::FaultBegins { step });
        }
        self.transition(env, script, fault_index, Transition::Begin);
        let fault = step_fault(env.config, step);
        let nodes = monitored_nodes(env, fault).iter();
        self.records[fault_index as usize].node_baselines =
            nodes.map(|&node| (node, node_effect_count(env, fault, node))).collect();
        self.records[fault_index as usize].client_baseline = Some(client_effect_count(env, fault));
        env.on_connections_changed(script);
        script.fail_joins_with_crashed_source(env);
        if !fault.facts().lasts {
            self.end(env, script, fault_index);
        } else if let Some(duration) = duration {
            env.schedule(duration, Event::FaultEnds { fault: fault_index });
        }
    }

    /// Ends a fault, unless it has already ended.
    pub(super) fn end(&mut self, env: &mut Environment<'_>, script: &mut Script, fault_index: u32) {
        let increase = self.counter_increase(env, fault_index);
        let fault = &mut self.records[fault_index as usize];
        if fault.to.is_some() {
            return;
        }
        let step = fault.step;
        fault.to = Some(env.now);
        fault.hits += increase;
        fault.node_baselines.clear();
        self.active.remove(&fault_index);
        fault.client_baseline = None;
        env.record_in_digest(u64::from(fault_index), u64::from(step), 5 << 56);
        // Observers are notified first, so that they see the end of the fault before its consequences.
        if env.interest.faults {
            env.observe(&Observation::FaultEnds { step, had_effect: self.hits(env, fault_index) > 0 });
        }
        self.transition(env, script, fault_index, Transition::End);
        env.on_connections_changed(script);
        if env.config.steps[step as usize].turn.is_none_or(|turn| turn.is_last) {
            script.windows.on_step_end(env, env.config.first_turn(step));
        }
        script.windows.on_disruption_end(env);
        script.finish_step(env, step);
    }

    /// Returns whether no fault is active.
    pub(super) fn all_ended(&self) -> bool {
        self.active.is_empty()
    }

    /// Applies or reverts a fault, with the consequences that follow from its facts.
    fn transition(&mut self, env: &mut Environment<'_>, script: &mut Script, fault_index: u32, transition: Transition) {
        let fault = step_fault(env.config, self.records[fault_index as usize].step);
        let facts = fault.facts();
        let begins = transition == Transition::Begin;
        let is_local = facts.stops_nodes() || facts.delays_messages() && fault.links().is_empty();
        env.end_quiescence_for_fault(fault, begins);
        env.shared.quiescent_links.on_fault(env.now, is_local.then(|| fault.nodes()), begins);
        if facts.affects_messages() {
            match transition {
                Transition::Begin => env.transport.network.begin_fault(FaultId(fault_index)),
                Transition::End => env.transport.network.remove_fault(env.now, FaultId(fault_index)),
            }
        }
        self.apply_effect(env, script, fault_index, transition);
        if facts.fails_disk() {
            for &node in fault.nodes() {
                let has_fault = self.active_on_node(env.config, node).any(|fault| fault.facts().fails_disk());
                env.nodes[node.index()].hardware.has_disk_fault = has_fault;
                if !begins && env.config.node.storage.stops_on_error {
                    resume(env, script, node, fault_index);
                }
            }
        }
    }

    /// Applies or reverts what is particular to a kind of fault.
    fn apply_effect(
        &mut self,
        env: &mut Environment<'_>,
        script: &mut Script,
        fault_index: u32,
        transition: Transition,
    ) {
        let id = FaultId(fault_index);
        let fault = step_fault(env.config, self.records[fault_index as usize].step);
        match (fault, transition) {
            (Fault::Crash { nodes, disk, announced, silent }, Transition::Begin) => {
                if !silent {
                    notify_peers(env, script, nodes, *announced);
                }
                for &node in nodes {
                    if !*announced && *disk != DiskFate::Lost {
                        count_unflushed_hints(env, node);
                    }
                    self.records[fault_index as usize].hits +=
                        crash_and_disconnect(env, node, *disk, fault_index, *silent);
                    script.repairs.on_crash(env, node);
                }
            }
            (Fault::Pause { nodes }, Transition::Begin) => nodes.iter().for_each(|&node| pause(env, node, fault_index)),
            (Fault::Crash { nodes, .. } | Fault::Pause { nodes }, Transition::End) => {
                for &node in nodes {
                    resume(env, script, node, fault_index);
                }
            }

            (Fault::Wipe { nodes, what }, Transition::Begin) => {
                let lost: u64 = nodes.iter().map(|&node| wipe(env, node, what, fault_index)).sum();
                self.records[fault_index as usize].hits += lost;
            }
            // Lost data does not return.
            (Fault::Wipe { .. }, Transition::End) => {}

            (Fault::Slow { nodes, network, .. }, transition) => {
                // The slowdown is recomputed from all active faults, because dividing by a factor would not restore
                // exactly 1.
                for &node in nodes {
                    let factors = self.active_on_node(env.config, node).filter_map(|fault| match fault {
                        Fault::Slow { storage, .. } => Some(*storage),
                        _ => None,
                    });
                    let affected = slow_disks::set_slowdown(env, node, factors.product());
                    self.records[fault_index as usize].hits +=
                        if transition == Transition::Begin { affected } else { 0 };
                }
                if transition == Transition::Begin {
                    env.transport.network.set_slow(id, nodes, *network);
                }
            }

            // A disk's most recent active fault applies; when it ends, an earlier one may still be active.
            (Fault::DiskError { nodes, .. }, Transition::Begin | Transition::End) => {
                for &node in nodes {
                    let errors = self.active_on_node(env.config, node).filter_map(|fault| match fault {
                        Fault::DiskError { on, chance, .. } => Some((*on, *chance)),
                        _ => None,
                    });
                    env.nodes[node.index()].hardware.disk_error = errors.last();
                }
            }

            (Fault::Skew { nodes, clients, by: offset }, transition) => {
                let offset = if transition == Transition::Begin { *offset } else { -offset };
                for group in clients {
                    env.client_clocks[group.index()].offset_ns += offset;
                    if let Some(coordinator) = env.transport.client_coordinator(*group) {
                        env.nodes[coordinator.index()].hardware.skew += offset;
                    }
                }
                for &node in nodes {
                    shift_clock(env, script, node, offset);
                }
            }

            (Fault::Cut(cuts), Transition::Begin) => cuts.iter().for_each(|cut| env.transport.network.add_cut(id, cut)),
            (Fault::Link { ends, degrade }, Transition::Begin) => {
                env.transport.network.add_link_fault(id, ends, degrade.clone());
            }
            // The network has already removed them.
            (Fault::Cut(_) | Fault::Link { .. }, Transition::End) => {}

            // The event loop passes load changes to the clients.
            (Fault::Load(_), Transition::Begin | Transition::End) => {}
        }
    }

    /// Shuts a node down like Cassandra's `disk_failure_policy: stop`: the node notifies its peers, closes client
    /// connections and loses no data. It stays down until the disk fault ends.
    #[cold]
    pub(super) fn stop_on_disk_error(&mut self, env: &mut Environment<'_>, script: &mut Script, node: NodeId) {
        let is_node_disk_error = |fault_index: &&u32| {
            let fault = step_fault(env.config, self.records[**fault_index as usize].step);
            fault.facts().fails_disk() && fault.nodes().contains(&node)
        };
        if !env.processes.is_up(node) {
            return;
        }
        let Some(&fault_index) = self.active.iter().rfind(is_node_disk_error) else { return };
        let step = self.records[fault_index as usize].step;
        let name = &env.config.node_names[node.index()];
        if self.stopped_disks.insert((step, node)) {
            let seconds = env.now.since(SimTime::ZERO).as_secs();
            let notice = format!(
                "{name} shut down at {seconds:.3} s because of a disk error (`cluster.storage.stops_on_error`)"
            );
            script.add_notice(env.config, NoticeKind::StepEvent, step, &notice);
        }
        env.end_quiescence();
        notify_peers(env, script, &[node], true);
        crash_and_disconnect(env, node, DiskFate::Kept, fault_index, false);
        script.repairs.on_crash(env, node);
        env.on_connections_changed(script);
        script.fail_joins_with_crashed_source(env);
    }

    pub(super) fn is_load(&self, config: &RunConfig, fault_index: u32) -> bool {
        matches!(step_fault(config, self.records[fault_index as usize].step), Fault::Load(_))
    }

    /// Combines the active `load` steps: their rate factors multiply, and the largest hot-key fraction applies.
    pub(super) fn combined_load(&self, config: &RunConfig) -> Option<Load> {
        let loads = self.active.iter().filter_map(|fault_index| {
            match step_fault(config, self.records[*fault_index as usize].step) {
                Fault::Load(load) => Some(*load),
                _ => None,
            }
        });
        loads.reduce(|left, right| Load {
            factor: left.factor * right.factor,
            hot_key_fraction: left.hot_key_fraction.max(right.hot_key_fraction),
        })
    }

    fn is_crash(&self, config: &RunConfig, fault_index: u32) -> bool {
        step_fault(config, self.records[fault_index as usize].step).facts().crashes()
    }

    /// Returns whether a fault is a pause, after which the process handles its deferred inputs.
    pub(super) fn is_pause(&self, config: &RunConfig, fault_index: u32) -> bool {
        step_fault(config, self.records[fault_index as usize].step).facts().pauses()
    }

    /// Returns the active faults of a node, oldest first.
    fn active_on_node<'c>(&self, config: &'c RunConfig, node: NodeId) -> impl Iterator<Item = &'c Fault> {
        let active = self.active.iter().map(|fault_index| &self.records[*fault_index as usize]);
        active.map(|fault| step_fault(config, fault.step)).filter(move |fault| fault.nodes().contains(&node))
    }

    /// Restarts crashed nodes on an administrator's command. Paused processes resume only when their pause ends.
    pub(super) fn restart(&mut self, env: &mut Environment<'_>, script: &mut Script, nodes: &[NodeId]) {
        for &node in nodes {
            if !env.processes.is_down(node) {
                continue;
            }
            let stopping: Vec<u32> = env.processes.stopping_faults(node).collect();
            for &fault in stopping.iter().rev() {
                if startup::has_shadow_rounds(env) && self.is_crash(env.config, fault) {
                    self.launch(env, script, node, fault);
                } else {
                    self.release(env, script, node, fault);
                }
            }
        }
        self.run_shadow_rounds(env, script);
        env.on_connections_changed(script);
    }

    /// Returns how much the node and client counters that a fault affects have grown since the fault began.
    fn counter_increase(&self, env: &Environment<'_>, fault_index: u32) -> u64 {
        let record = &self.records[fault_index as usize];
        let fault = step_fault(env.config, record.step);
        let client_hits = record.client_baseline.map_or(0, |baseline| client_effect_count(env, fault) - baseline);
        client_hits
            + record
                .node_baselines
                .iter()
                .map(|&(node, baseline)| node_effect_count(env, fault, node) - baseline)
                .sum::<u64>()
    }

    /// Returns how often a fault has taken effect so far.
    fn hits(&self, env: &Environment<'_>, fault_index: u32) -> u64 {
        // A disk fault's hits are its errors, even if it has stopped the node.
        let is_disk = step_fault(env.config, self.records[fault_index as usize].step).facts().fails_disk();
        let missed =
            if is_disk { 0 } else { env.processes.fault_hits(fault_index, |node| env.skipped_request_count(node)) };
        let hits = self.records[fault_index as usize].hits + self.counter_increase(env, fault_index);
        hits + missed + env.transport.network.hits(FaultId(fault_index))
    }

    /// Returns, for each fault, when it began and ended and how often it took effect.
    pub(super) fn results(&self, env: &Environment<'_>) -> Vec<FaultResult> {
        let result = |(fault_index, fault): (usize, &FaultRecord)| FaultResult {
            step: fault.step,
            from: fault.from,
            to: fault.to,
            hits: self.hits(env, fault_index as u32),
        };
        self.records.iter().enumerate().map(result).collect()
    }
}

fn step_fault(config: &RunConfig, step: u32) -> &Fault {
    match &config.steps[step as usize].action {
        Action::Fault(fault) => fault,
        _ => unreachable!("the step's action is a fault"),
    }
}

/// Returns the nodes whose counters show how often a fault took effect.
fn monitored_nodes<'c>(env: &Environment<'c>, fault: &'c Fault) -> &'c [NodeId] {
    let slows_accesses = matches!(fault, Fault::Slow { storage, .. } if *storage != 1.0) && !env.shared.instant_storage;
    if slows_accesses || fault.facts().fails_disk() || fault.facts().skews_clocks { fault.nodes() } else { &[] }
}

/// Reads the node's counter that shows the effects of a fault: failed accesses for a disk fault, skewed timestamps for
/// clock skew, and the storage accesses that have begun for a slowdown.
fn node_effect_count(env: &Environment<'_>, fault: &Fault, node: NodeId) -> u64 {
    let node = &env.nodes[node.index()];
    if fault.facts().fails_disk() {
        node.hardware.disk_errors
    } else if fault.facts().skews_clocks {
        node.hardware.skewed_stamps
    } else {
        node.stats.queue_tasks
    }
}

/// Reads the clients' counter that shows the effects of a fault: writes with a skewed timestamp, or operations that
/// began under a changed load.
fn client_effect_count(env: &Environment<'_>, fault: &Fault) -> u64 {
    match fault {
        Fault::Skew { clients, .. } => {
            let coordinators = clients.iter().filter_map(|&group| env.transport.client_coordinator(group));
            let as_coordinators = coordinators.map(|node| env.nodes[node.index()].hardware.skewed_stamps);
            clients.iter().map(|group| env.client_clocks[group.index()].skewed_timestamps).chain(as_coordinators).sum()
        }
        Fault::Load(_) => env.load_step_operations,
        _ => 0,
    }
}

fn count_unflushed_hints(env: &mut Environment<'_>, node: NodeId) {
    let Flush::Every(period) = env.config.node.storage.flush else { return };
    let state = &mut env.nodes[node.index()];
    let unflushed = state.hints().iter().filter(|(_, hint)| env.now.since(hint.created_at) < period).count();
    state.stats.hints_unflushed_at_crash += unflushed as u64;
}

/// Crashes a node, and returns the number of hits. A silent crash is a power loss, which closes no connections.
fn crash_and_disconnect(env: &mut Environment<'_>, node: NodeId, disk: DiskFate, fault: u32, is_silent: bool) -> u64 {
    let in_flight = env.requests_aborted_by_crash(node);
    let hits = crash(env, node, disk, fault);
    if is_silent {
        env.processes.power_off(node);
    } else {
        for request in in_flight {
            env.close_connection(node, request);
        }
    }
    hits
}

/// Lets processes that are about to stop notify their peers, if they shut down cleanly or if crashes are configured to
/// be known immediately.
fn notify_peers(env: &mut Environment<'_>, script: &mut Script, nodes: &[NodeId], is_announced: bool) {
    let is_known = env.config.node.coordination.crashed_peers == CrashVisibility::Known;
    for &node in nodes {
        if (is_announced || is_known) && env.processes.is_up(node) {
            env.dispatch(script, node, if is_announced { Input::Stop } else { Input::Killed });
        }
    }
}

/// Crashes a node's process, or extends its outage if already down. Returns the number of keys, hints and requests
/// lost.
fn crash(env: &mut Environment<'_>, node: NodeId, disk: DiskFate, fault: u32) -> u64 {
    if env.processes.is_down(node) {
        env.processes.extend_outage(node, fault, env.skipped_request_count(node));
        if disk != DiskFate::Lost {
            return 0;
        }
        let state = &mut env.nodes[node.index()];
        state.record_hint_age(env.now);
        let lost = u64::from(state.table().len()) + state.wipe(&mut env.shared);
        notify_data_lost(env, node, Some(disk));
        return lost;
    }
    for deferred in env.processes.take_inbox(node) {
        if let DeferredInput::Message(delivery) = deferred
            && env.interest.messages
        {
            env.notify_arrived(&delivery, Reception::ReceiverDown);
        }
    }
    let queued = env.cpu_queues[node.index()].drain(..).count();
    let state = &mut env.nodes[node.index()];
    let requests = queued + state.requests_open() + state.operations_in_storage().count();
    let keys = u64::from(state.table().len());
    let undone_before = state.stats.keys_undone;
    // The crash ends work in progress, so account for it now.
    state.stats = state.stats_at(env.now);
    let hints = state.crash(&mut env.shared, disk);
    let keys = if disk == DiskFate::Lost { keys } else { state.stats.keys_undone - undone_before };
    env.processes.crash(env.now, node, fault, env.skipped_request_count(node));
    env.outstanding.remove_node_orphans(node);
    env.on_process_changed(node);
    notify_data_lost(env, node, Some(disk));
    keys + hints + requests as u64
}

fn pause(env: &mut Environment<'_>, node: NodeId, fault: u32) {
    // A crashed process cannot be paused.
    if !env.processes.is_down(node) {
        env.processes.pause(node, fault, env.skipped_request_count(node));
        env.on_process_changed(node);
    }
}

/// Ends a crash or a pause of a node. A crashed process restarts, and a paused process handles everything that has
/// queued up. The process stays stopped if another fault still stops it.
fn resume(env: &mut Environment<'_>, script: &mut Script, node: NodeId, fault: u32) {
    let Some(previous_state) = env.processes.remove_fault(node, fault, env.skipped_request_count(node)) else { return };
    if previous_state == ProcessState::Down {
        env.reset_reachability(node);
        env.processes.admit_clients_at(node, env.now, env.now + env.config.node.membership.admits_clients_after);
    }
    env.on_process_changed(node);
    if previous_state == ProcessState::Down {
        return env.dispatch(script, node, Input::Start);
    }
    for deferred in env.processes.take_inbox(node) {
        match deferred {
            DeferredInput::Message(mut delivery) => env.deliver_to_node(script, node, &mut delivery),
            DeferredInput::Timer(timer) if env.nodes[node.index()].timer_is_live(timer) => {
                env.dispatch_timer(script, node, timer);
            }
            DeferredInput::Timer(_) => {}
            DeferredInput::Cpu => env.on_cpu_free(script, node, env.processes.incarnation(node)),
            DeferredInput::Command(input) => env.dispatch(script, node, input),
            DeferredInput::BackgroundTimer { incarnation, timer } => {
                env.event_count += 1;
                env.fire_timer(script, node, incarnation, timer);
            }
        }
    }
}

/// Shifts a node's clock by `offset_ns`. Tombstones expire by that clock, so the node checks them again.
fn shift_clock(env: &mut Environment<'_>, script: &mut Script, node: NodeId, offset_ns: i64) {
    env.nodes[node.index()].hardware.skew += offset_ns;
    if let Deletes::Tombstone { keep: Some(_), .. } = env.config.node.deletes {
        env.fire_timer(script, node, env.processes.incarnation(node), BackgroundTimer::Reap);
    }
}

/// Deletes data of a running node. Returns the number of keys that the node loses.
fn wipe(env: &mut Environment<'_>, node: NodeId, scope: &WipeScope, fault: u32) -> u64 {
    let state = &mut env.nodes[node.index()];
    let mut keys = match scope {
        WipeScope::Keys(keys) => keys.iter().copied().filter(|&key| !state.versions(key).is_empty()).collect(),
        WipeScope::Fraction(_) | WipeScope::All => state.table().keys_sorted(),
    };
    if let WipeScope::Fraction(fraction) = scope {
        let mut stream = Stream::new(env.config.seed, Purpose::Wipe, u64::from(fault) << 32 | u64::from(node.0));
        keys.retain(|_| stream.chance(*fraction));
    }
    if *scope == WipeScope::All {
        state.record_hint_age(env.now);
        state.wipe(&mut env.shared);
    } else {
        state.wipe_keys(&mut env.shared, &keys);
    }
    notify_data_lost(env, node, None);
    keys.len() as u64
}

fn notify_data_lost(env: &mut Environment<'_>, node: NodeId, crash: Option<DiskFate>) {
    if env.interest.faults {
        env.observe_nodes(|nodes| Observation::DataLost { node, crash, nodes });
    }
}
