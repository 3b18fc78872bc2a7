//! Cassandra's shadow round, in which a restarted node must hear from a peer before it serves anything
//! (`Gossiper.doShadowRound`, `GossipDigestSynVerbHandler`).
//!
//! The duration of a crash includes the start of the process, and so a shadow round that finds a peer. A node that finds
//! none remains down, which extends its crash.

use std::collections::BTreeSet;

use super::{Faults, resume, step_fault};
use crate::cluster::config::Fault;
use crate::cluster::environment::Environment;
use crate::cluster::event::Event;
use crate::cluster::membership::seed_discovery::{CASSANDRA_RETRY_INTERVAL, RING_DELAY};
use crate::cluster::notice::NoticeKind;
use crate::cluster::script::Script;
use crate::kernel::ids::{Endpoint, GroupId, NodeId};
use crate::kernel::time::SimTime;

/// A node whose process has been started, but has not passed its shadow round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Startup {
    /// The crash that keeps the node down meanwhile.
    fault: u32,
    began_at: SimTime,
    has_exited: bool,
}

impl Faults {
    /// Ends a fault whose duration is over. A crash lasts until its nodes have started.
    pub(crate) fn end_when_due(&mut self, env: &mut Environment<'_>, script: &mut Script, fault: u32) {
        match step_fault(env.config, self.records[fault as usize].step) {
            Fault::Crash { nodes, .. } if has_shadow_rounds(env) && env.processes.any_stopped_by(fault) => {
                for &node in nodes {
                    self.launch(env, script, node, fault);
                }
                self.run_shadow_rounds(env, script);
            }
            _ => self.end(env, script, fault),
        }
    }

    /// Begins the shadow round of a node that `fault` has stopped, in place of any earlier attempt.
    pub(super) fn launch(&mut self, env: &mut Environment<'_>, script: &mut Script, node: NodeId, fault: u32) {
        if !env.processes.stopping_faults(node).any(|other| other == fault) {
            return;
        }
        let startup = Startup { fault, began_at: env.now, has_exited: false };
        if let Some(earlier) = env.startups.insert(node, startup).filter(|earlier| earlier.fault != fault) {
            self.release(env, script, node, earlier.fault);
        }
        // Another crash still holds the node, and launches it when it ends.
        if env.processes.stopping_faults(node).count() > 1 {
            env.startups.remove(&node);
            self.release(env, script, node, fault);
        }
    }

    /// Starts the nodes that pass their shadow round, and schedules the next attempt of the others.
    pub(crate) fn run_shadow_rounds(&mut self, env: &mut Environment<'_>, script: &mut Script) {
        let passing = passing_nodes(env);
        for &node in &passing {
            let Some(Startup { fault, began_at, .. }) = env.startups.remove(&node) else { continue };
            if began_at < env.now {
                let delay = env.now.since(began_at).as_secs();
                self.explain(env, script, node, fault, &format!("started {delay:.0} s late"));
            }
            // Observers must see the end of a crash before its consequences, so it ends for all nodes at once if it can.
            let stopped = (0..env.node_count as u32).map(NodeId);
            let mut stopped = stopped.filter(|&other| env.processes.stopping_faults(other).any(|held| held == fault));
            if stopped.all(|other| passing.contains(&other)) {
                self.end(env, script, fault);
            } else {
                self.release(env, script, node, fault);
            }
        }

        for node in in_shadow_round(env) {
            let startup = env.startups.get_mut(&node).expect("a node in its shadow round is starting");
            if env.now.since(startup.began_at) >= RING_DELAY * 2 {
                startup.has_exited = true;
                let fault = startup.fault;
                self.explain(env, script, node, fault, "exited after 60 s and stays down until a `restart` step");
            }
        }
        if !in_shadow_round(env).is_empty() && self.next_shadow_round_at <= env.now {
            self.next_shadow_round_at = env.now + CASSANDRA_RETRY_INTERVAL;
            env.schedule(CASSANDRA_RETRY_INTERVAL, Event::ShadowRound);
        }
        if !passing.is_empty() {
            env.on_connections_changed(script);
        }
    }

    /// Removes `fault` from one node. A crash ends once it stops no node, but a disk fault does not.
    pub(super) fn release(&mut self, env: &mut Environment<'_>, script: &mut Script, node: NodeId, fault: u32) {
        resume(env, script, node, fault);
        if self.is_crash(env.config, fault) && !env.processes.any_stopped_by(fault) {
            self.end(env, script, fault);
        }
    }

    /// Returns the steps of the crashes whose nodes have not passed their shadow round.
    pub(crate) fn failed_starts(&self, env: &Environment<'_>) -> Vec<u32> {
        env.startups.values().map(|startup| self.records[startup.fault as usize].step).collect()
    }

    fn explain(&self, env: &Environment<'_>, script: &mut Script, node: NodeId, fault: u32, outcome: &str) {
        let name = &env.config.node_names[node.index()];
        let notice =
            format!("{name} reached no peer when it restarted, so it {outcome} (`cluster.membership.commands`)");
        script.add_notice(env.config, NoticeKind::StepEvent, self.records[fault as usize].step, &notice);
    }
}

pub(super) fn has_shadow_rounds(env: &Environment<'_>) -> bool {
    env.config.node.membership.commands.safeguards().restart_needs_peer()
}

/// Returns the starting nodes that have neither exited nor crashed again.
fn in_shadow_round(env: &Environment<'_>) -> Vec<NodeId> {
    let is_running = |node, startup: &Startup| !startup.has_exited && env.processes.stopping_faults(node).count() == 1;
    env.startups.iter().filter(|(node, startup)| is_running(**node, startup)).map(|(node, _)| *node).collect()
}

/// Returns the nodes that pass their shadow round now. A node that passes can answer the others.
fn passing_nodes(env: &Environment<'_>) -> BTreeSet<NodeId> {
    let waiting = in_shadow_round(env);
    let mut passing = BTreeSet::new();
    while let Some(&node) =
        waiting.iter().find(|node| !passing.contains(*node) && passes(env, **node, &waiting, &passing))
    {
        passing.insert(node);
    }
    passing
}

fn passes(env: &Environment<'_>, node: NodeId, waiting: &[NodeId], passing: &BTreeSet<NodeId>) -> bool {
    let seeds = &env.config.node.membership.seeds;
    let members = env.shared.changes.members(env.nodes[node.index()].view());
    let peers: Vec<NodeId> = members.iter().chain(seeds).copied().filter(|&peer| peer != node).collect();
    // A spare has no process until it joins, which is when it looks for a seed.
    if peers.is_empty() || !members.contains(&node) {
        return true;
    }
    let is_reachable = |peer| env.transport.network.reachable(Endpoint::node(node), Endpoint::node(peer), GroupId(0));
    let is_gossiping = |peer: NodeId| env.processes.is_up(peer) && env.serving[peer.index()] || passing.contains(&peer);
    let is_waiting_too = |peer: NodeId| waiting.contains(&peer) && is_reachable(peer);
    let has_answer = peers.iter().any(|&peer| is_gossiping(peer) && is_reachable(peer));
    // After an outage of the whole cluster, a node goes on once all seeds are in their shadow rounds too.
    let are_all_seeds_waiting = peers.iter().any(|&peer| is_waiting_too(peer))
        && seeds.iter().all(|&seed| seed == node || is_waiting_too(seed));
    let has_waited_as_seed = seeds.contains(&node) && env.now.since(env.startups[&node].began_at) >= RING_DELAY;
    has_answer || are_all_seeds_waiting || has_waited_as_seed
}
