//! Applies and reverts faults, and counts their hits. A hit is one occasion on which a fault took effect, such as a
//! dropped message or a failed disk access.

pub(super) mod processes;
pub(super) mod reachability;
pub(super) mod slow_disks;

use std::collections::BTreeSet;

use crate::cluster::observation::{Observation, Reception};
use crate::kernel::ids::NodeId;
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::time::{SimTime, Span};
use crate::network::FaultId;
use crate::node::outputs::{BackgroundTimer, Input};
use crate::protocol::config::{CrashVisibility, Deletes, Flush};
use crate::protocol::disk::DiskFate;

use super::config::{Action, Fault, Load, RunConfig, WipeWhat};
use super::environment::Environment;
use super::event::Event;
use super::outcome::FaultResult;
use super::script::Script;
use crate::cluster::faults::processes::{DeferredInput, ProcessState};

/// The record of a fault that has begun, and may have ended.
#[derive(Debug)]
struct FaultRecord {
    step: u32,
    from: SimTime,
    to: Option<SimTime>,
    /// How often the fault took effect, apart from the effects that the network and the processes count themselves.
    hits: u64,
    /// For each target node, the value that the affected counter (of disk errors, for example) had when the fault
    /// began. The growth of the counter shows how often the fault took effect. The list is emptied when the fault ends.
    counters: Vec<(NodeId, u64)>,
    /// The value of `counter_of_clients` when the fault began, from which its effects on clients are counted; `None`
    /// after the fault has ended.
    client_counter: Option<u64>,
}

/// All faults of a run, numbered as they begin.
#[derive(Default)]
pub(super) struct Faults {
    begun: Vec<FaultRecord>,
    /// The numbers of the faults that have not ended.
    active: BTreeSet<u32>,
    /// The nodes that have shut down for a disk error, each with its step.
    stopped_disks: BTreeSet<(u32, NodeId)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Transition {
    Begins,
    Ends,
}

impl Faults {
    /// Begins the fault of a script step, and schedules its end after `lasts`. With `None`, no end is scheduled.
    pub fn begin(&mut self, env: &mut Environment<'_>, script: &mut Script, step: u32, lasts: Option<Span>) {
        let number = self.begun.len() as u32;
        self.begun.push(FaultRecord {
            step,
            from: env.now,
            to: None,
            hits: 0,
            counters: Vec::new(),
            client_counter: None,
        });
        self.active.insert(number);
        script.windows.on_disruption_start(env);
        script.windows.on_step_start(env, step);
        if env.interest.faults {
            env.observe(&Observation::FaultBegins { step });
        }
        self.transition(env, script, number, Transition::Begins);
        let fault = fault_of(env.config, step);
        let nodes = watched(env, fault).iter();
        self.begun[number as usize].counters = nodes.map(|&node| (node, counter(env, fault, node))).collect();
        self.begun[number as usize].client_counter = Some(counter_of_clients(env, fault));
        env.on_connections_changed(script);
        script.fail_joins_with_crashed_source(env);
        if matches!(fault, Fault::Wipe { .. }) {
            self.end(env, script, number);
        } else if let Some(lasts) = lasts {
            env.schedule(lasts, Event::FaultEnds { fault: number });
        }
    }

    /// Ends a fault, unless it has ended already.
    pub fn end(&mut self, env: &mut Environment<'_>, script: &mut Script, number: u32) {
        let grown = self.growth(env, number);
        let fault = &mut self.begun[number as usize];
        if fault.to.is_some() {
            return;
        }
        let step = fault.step;
        fault.to = Some(env.now);
        fault.hits += grown;
        fault.counters.clear();
        self.active.remove(&number);
        fault.client_counter = None;
        env.record_in_digest(u64::from(number), u64::from(step), 5 << 56);
        // Observers are notified first, so that they see the end of the fault before its consequences.
        if env.interest.faults {
            env.observe(&Observation::FaultEnds { step, had_effect: self.hits(env, number) > 0 });
        }
        self.transition(env, script, number, Transition::Ends);
        env.on_connections_changed(script);
        if env.config.steps[step as usize].turn.is_none_or(|turn| turn.is_last) {
            script.windows.on_step_end(env, env.config.first_turn(step));
        }
        script.windows.on_disruption_end(env);
        script.finish_step(env, step);
    }

    /// Whether no fault is active.
    pub fn all_ended(&self) -> bool {
        self.active.is_empty()
    }

    /// Applies or reverts a fault.
    fn transition(&mut self, env: &mut Environment<'_>, script: &mut Script, number: u32, transition: Transition) {
        let id = FaultId(number);
        let fault = fault_of(env.config, self.begun[number as usize].step);
        let touched = match fault {
            Fault::Crash { nodes, .. } | Fault::Pause { nodes } | Fault::Slow { nodes, .. } => Some(&nodes[..]),
            Fault::Wipe { .. }
            | Fault::DiskError { .. }
            | Fault::Skew { .. }
            | Fault::Cut(_)
            | Fault::Link { .. }
            | Fault::Load(_) => None,
        };
        env.end_quiescence_for_fault(fault, transition == Transition::Begins);
        env.shared.quiescent_links.on_fault(env.now, touched, transition == Transition::Begins);
        match (fault, transition) {
            (Fault::Crash { nodes, disk, announced, silent }, Transition::Begins) => {
                if !silent {
                    notify_peers(env, script, nodes, *announced);
                }
                for &node in nodes {
                    if !*announced && *disk != DiskFate::Lost {
                        count_unflushed_hints(env, node);
                    }
                    self.begun[number as usize].hits += crash_and_disconnect(env, node, *disk, number, *silent);
                    script.repairs.on_crash(env, node);
                }
            }
            (Fault::Pause { nodes }, Transition::Begins) => nodes.iter().for_each(|&node| pause(env, node, number)),
            (Fault::Crash { nodes, .. } | Fault::Pause { nodes }, Transition::Ends) => {
                for &node in nodes {
                    resume(env, script, node, number);
                }
            }

            (Fault::Wipe { nodes, what }, Transition::Begins) => {
                let lost: u64 = nodes.iter().map(|&node| wipe(env, node, what, number)).sum();
                self.begun[number as usize].hits += lost;
            }
            // Lost data does not return.
            (Fault::Wipe { .. }, Transition::Ends) => {}

            (Fault::Slow { nodes, network, .. }, transition) => {
                // The slowdown is recomputed from all active faults, because dividing by a factor would not restore
                // exactly 1.
                for &node in nodes {
                    let factors = self.active_at(env.config, node).filter_map(|fault| match fault {
                        Fault::Slow { storage, .. } => Some(*storage),
                        _ => None,
                    });
                    let affected = slow_disks::set_slowdown(env, node, factors.product());
                    self.begun[number as usize].hits += if transition == Transition::Begins { affected } else { 0 };
                }
                match transition {
                    Transition::Begins => env.transport.network.set_slow(id, nodes, *network),
                    Transition::Ends => env.transport.network.remove_fault(env.now, id),
                }
            }

            // The last active fault of a disk applies; when it ends, an earlier one may still be active.
            (Fault::DiskError { nodes, .. }, Transition::Begins | Transition::Ends) => {
                for &node in nodes {
                    let errors = self.active_at(env.config, node).filter_map(|fault| match fault {
                        Fault::DiskError { on, chance, .. } => Some((*on, *chance)),
                        _ => None,
                    });
                    env.nodes[node.index()].hardware.disk_error = errors.last();
                    if transition == Transition::Ends && env.config.node.storage.stops_on_error {
                        resume(env, script, node, number);
                    }
                }
            }

            (Fault::Skew { nodes, clients, by }, transition) => {
                let by = if transition == Transition::Begins { *by } else { -by };
                for group in clients {
                    env.client_clocks[group.index()].offset_ns += by;
                }
                for &node in nodes {
                    move_clock(env, script, node, by);
                }
            }

            (Fault::Cut(cuts), Transition::Begins) => {
                cuts.iter().for_each(|cut| env.transport.network.add_cut(id, cut))
            }
            (Fault::Link { ends, degrade }, Transition::Begins) => {
                env.transport.network.add_link_fault(id, ends, degrade.clone());
            }
            (Fault::Cut(_) | Fault::Link { .. }, Transition::Ends) => env.transport.network.remove_fault(env.now, id),

            // The event loop passes load changes to the clients.
            (Fault::Load(_), Transition::Begins | Transition::Ends) => {}
        }
    }

    /// Shuts a node down as Cassandra's `disk_failure_policy: stop` does: it tells its peers, closes the connections of
    /// its clients, and loses nothing. It stays down until the fault of its disk ends.
    #[cold]
    pub fn stop_on_disk_error(&mut self, env: &mut Environment<'_>, script: &mut Script, node: NodeId) {
        let is_its_error = |number: &&u32| {
            let fault = fault_of(env.config, self.begun[**number as usize].step);
            matches!(fault, Fault::DiskError { nodes, .. } if nodes.contains(&node))
        };
        if !env.processes.is_up(node) {
            return;
        }
        let Some(&number) = self.active.iter().rfind(is_its_error) else { return };
        let step = self.begun[number as usize].step;
        let name = &env.config.node_names[node.index()];
        if self.stopped_disks.insert((step, node)) {
            let at = env.now.since(SimTime::ZERO).as_secs();
            let why = format!("{name} shut down at {at:.3} s for a disk error (`cluster.storage.stops_on_error`)");
            script.add_notice(env.config, step, &why);
        }
        env.end_quiescence();
        notify_peers(env, script, &[node], true);
        crash_and_disconnect(env, node, DiskFate::Kept, number, false);
        script.repairs.on_crash(env, node);
        env.on_connections_changed(script);
        script.fail_joins_with_crashed_source(env);
    }

    pub fn is_load(&self, config: &RunConfig, number: u32) -> bool {
        matches!(fault_of(config, self.begun[number as usize].step), Fault::Load(_))
    }

    /// Combines the active `load` steps: their rate factors multiply, and the largest hot-key share applies.
    pub fn combined_load(&self, config: &RunConfig) -> Option<Load> {
        let loads = self.active.iter().filter_map(|number| match fault_of(config, self.begun[*number as usize].step) {
            Fault::Load(load) => Some(*load),
            _ => None,
        });
        loads.reduce(|left, right| Load {
            factor: left.factor * right.factor,
            hot_key_fraction: left.hot_key_fraction.max(right.hot_key_fraction),
        })
    }

    /// Whether a fault that has begun is a pause, at whose end a process handles what has arrived meanwhile.
    pub fn is_pause(&self, config: &RunConfig, number: u32) -> bool {
        matches!(fault_of(config, self.begun[number as usize].step), Fault::Pause { .. })
    }

    /// Returns the active slowdowns and disk faults of a node, oldest first.
    fn active_at<'c>(&self, config: &'c RunConfig, node: NodeId) -> impl Iterator<Item = &'c Fault> {
        let active = self.active.iter().map(|number| &self.begun[*number as usize]);
        active.map(|fault| fault_of(config, fault.step)).filter(move |fault| match fault {
            Fault::Slow { nodes, .. } | Fault::DiskError { nodes, .. } => nodes.contains(&node),
            Fault::Crash { .. }
            | Fault::Wipe { .. }
            | Fault::Pause { .. }
            | Fault::Skew { .. }
            | Fault::Cut(_)
            | Fault::Link { .. }
            | Fault::Load(_) => false,
        })
    }

    /// An administrator restarts crashed nodes. A paused process resumes only at the end of its pause.
    pub fn restart(&mut self, env: &mut Environment<'_>, script: &mut Script, nodes: &[NodeId]) {
        for &node in nodes {
            while env.processes.is_down(node)
                && let Some(fault) = env.processes.stopping_fault(node)
            {
                resume(env, script, node, fault);
                // The crash is over when all its nodes have restarted. A restart mends no disk.
                let is_crash = matches!(fault_of(env.config, self.begun[fault as usize].step), Fault::Crash { .. });
                if is_crash && !env.processes.any_stopped_by(fault) {
                    self.end(env, script, fault);
                }
            }
        }
        env.on_connections_changed(script);
    }

    /// Returns how much the node and client counters that a fault affects have grown since the fault began.
    fn growth(&self, env: &Environment<'_>, number: u32) -> u64 {
        let begun = &self.begun[number as usize];
        let fault = fault_of(env.config, begun.step);
        let client_counter = begun.client_counter.map_or(0, |before| counter_of_clients(env, fault) - before);
        client_counter + begun.counters.iter().map(|&(node, before)| counter(env, fault, node) - before).sum::<u64>()
    }

    /// Returns how often a fault has taken effect so far.
    fn hits(&self, env: &Environment<'_>, number: u32) -> u64 {
        // The hits of a disk are its errors, also if it has stopped its node.
        let is_disk = matches!(fault_of(env.config, self.begun[number as usize].step), Fault::DiskError { .. });
        let missed = if is_disk { 0 } else { env.processes.fault_hits(number, |node| env.skipped_request_count(node)) };
        let hits = self.begun[number as usize].hits + self.growth(env, number);
        hits + missed + env.transport.network.hits(FaultId(number))
    }

    /// Returns, for each fault, when it began and ended and how often it took effect.
    pub fn results(&self, env: &Environment<'_>) -> Vec<FaultResult> {
        let result = |(number, fault): (usize, &FaultRecord)| FaultResult {
            step: fault.step,
            from: fault.from,
            to: fault.to,
            hits: self.hits(env, number as u32),
        };
        self.begun.iter().enumerate().map(result).collect()
    }
}

fn fault_of(config: &RunConfig, step: u32) -> &Fault {
    match &config.steps[step as usize].action {
        Action::Fault(fault) => fault,
        _ => unreachable!("a fault comes from a fault's step"),
    }
}

/// Returns the nodes whose counters show how often a fault took effect.
fn watched<'c>(env: &Environment<'c>, fault: &'c Fault) -> &'c [NodeId] {
    match fault {
        Fault::Slow { nodes, storage, .. } if *storage != 1.0 && !env.shared.instant_storage => nodes,
        Fault::DiskError { nodes, .. } | Fault::Skew { nodes, .. } => nodes,
        Fault::Crash { .. }
        | Fault::Wipe { .. }
        | Fault::Pause { .. }
        | Fault::Slow { .. }
        | Fault::Cut(_)
        | Fault::Link { .. }
        | Fault::Load(_) => &[],
    }
}

/// Reads the node's counter that shows the effects of a fault: failed accesses for a disk fault, skewed timestamps for
/// clock skew, and the storage accesses that have begun for a slowdown.
fn counter(env: &Environment<'_>, fault: &Fault, node: NodeId) -> u64 {
    let node = &env.nodes[node.index()];
    match fault {
        Fault::DiskError { .. } => node.hardware.disk_errors,
        Fault::Skew { .. } => node.hardware.skewed_stamps,
        Fault::Crash { .. }
        | Fault::Wipe { .. }
        | Fault::Pause { .. }
        | Fault::Slow { .. }
        | Fault::Cut(_)
        | Fault::Link { .. }
        | Fault::Load(_) => node.stats.queue_tasks,
    }
}

/// Reads the clients' counter that shows the effects of a fault: writes with a skewed timestamp, or operations that
/// began under a changed load.
fn counter_of_clients(env: &Environment<'_>, fault: &Fault) -> u64 {
    match fault {
        Fault::Skew { clients, .. } => {
            clients.iter().map(|group| env.client_clocks[group.index()].skewed_timestamps).sum()
        }
        Fault::Load(_) => env.load_step_operations,
        Fault::Crash { .. }
        | Fault::Wipe { .. }
        | Fault::Pause { .. }
        | Fault::Slow { .. }
        | Fault::DiskError { .. }
        | Fault::Cut(_)
        | Fault::Link { .. } => 0,
    }
}

fn count_unflushed_hints(env: &mut Environment<'_>, node: NodeId) {
    let Flush::Every(period) = env.config.node.storage.flush else { return };
    let holder = &mut env.nodes[node.index()];
    let young = holder.hints().iter().filter(|(_, hint)| env.now.since(hint.created_at) < period).count();
    holder.stats.hints_unflushed_at_crash += young as u64;
}

/// Crashes a node, and returns what that has hit. A silent crash is a loss of power, which closes no connection.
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

/// Crashes a node's process, or prolongs its outage if it is down. Returns how many keys, hints and requests it loses.
fn crash(env: &mut Environment<'_>, node: NodeId, disk: DiskFate, fault: u32) -> u64 {
    if env.processes.is_down(node) {
        env.processes.extend_outage(node, fault, env.skipped_request_count(node));
        if disk != DiskFate::Lost {
            return 0;
        }
        let holder = &mut env.nodes[node.index()];
        holder.record_hint_age(env.now);
        let lost = u64::from(holder.table().len()) + holder.wipe(&mut env.shared);
        notify_data_lost(env, node, Some(disk));
        return lost;
    }
    for waiting in env.processes.take_inbox(node) {
        if let DeferredInput::Message(delivery) = waiting
            && env.interest.messages
        {
            env.notify_arrived(&delivery, Reception::ReceiverDown);
        }
    }
    let queued = env.cpu_queues[node.index()].drain(..).count();
    let holder = &mut env.nodes[node.index()];
    let requests = queued + holder.requests_open() + holder.operations_in_storage().count();
    let keys = u64::from(holder.table().len());
    let undone_before = holder.stats.keys_undone;
    // Work in progress ends here.
    holder.stats = holder.stats_at(env.now);
    let hints = holder.crash(&mut env.shared, disk);
    let keys = if disk == DiskFate::Lost { keys } else { holder.stats.keys_undone - undone_before };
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
    let Some(was) = env.processes.remove_fault(node, fault, env.skipped_request_count(node)) else { return };
    if was == ProcessState::Down {
        env.reset_reachability(node);
        env.processes.admit_clients_at(node, env.now, env.now + env.config.node.membership.admits_clients_after);
    }
    env.on_process_changed(node);
    if was == ProcessState::Down {
        return env.dispatch(script, node, Input::Start);
    }
    for waiting in env.processes.take_inbox(node) {
        match waiting {
            DeferredInput::Message(mut delivery) => env.deliver_to_node(script, node, &mut delivery),
            DeferredInput::Timer(timer) if env.nodes[node.index()].timer_is_live(timer) => {
                env.dispatch(script, node, Input::Timer(timer));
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

/// Shifts a node's clock by `by` nanoseconds. Tombstones expire by that clock, so the node checks them again.
fn move_clock(env: &mut Environment<'_>, script: &mut Script, node: NodeId, by: i64) {
    env.nodes[node.index()].hardware.skew += by;
    if let Deletes::Tombstone { keep: Some(_), .. } = env.config.node.deletes {
        env.fire_timer(script, node, env.processes.incarnation(node), BackgroundTimer::Reap);
    }
}

/// Deletes data of a running node. Returns the number of keys that the node loses.
fn wipe(env: &mut Environment<'_>, node: NodeId, what: &WipeWhat, fault: u32) -> u64 {
    let holder = &mut env.nodes[node.index()];
    let mut keys = match what {
        WipeWhat::Keys(keys) => keys.iter().copied().filter(|&key| !holder.versions(key).is_empty()).collect(),
        WipeWhat::Fraction(_) | WipeWhat::All => holder.table().keys_sorted(),
    };
    if let WipeWhat::Fraction(fraction) = what {
        let mut stream = Stream::new(env.config.seed, Purpose::Wipe, u64::from(fault) << 32 | u64::from(node.0));
        keys.retain(|_| stream.chance(*fraction));
    }
    if *what == WipeWhat::All {
        holder.record_hint_age(env.now);
        holder.wipe(&mut env.shared);
    } else {
        holder.wipe_keys(&mut env.shared, &keys);
    }
    notify_data_lost(env, node, None);
    keys.len() as u64
}

fn notify_data_lost(env: &mut Environment<'_>, node: NodeId, crash: Option<DiskFate>) {
    if env.interest.faults {
        env.observe_nodes(|nodes| Observation::DataLost { node, crash, nodes });
    }
}
