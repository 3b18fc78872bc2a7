//! Seed discovery: a node outside the ring has to reach a seed before it can announce a join.
//!
//! Without a seed, the node starts a separate ring in the paper (Dynamo §4.8.2), gives up in Cassandra
//! (`Gossiper.doShadowRound`), and keeps trying in ScyllaDB (`raft_group0::discover_group0`).

use crate::cluster::environment::Environment;
use crate::cluster::membership::commands::is_connected;
use crate::kernel::ids::{Endpoint, GroupId, NodeId};
use crate::kernel::time::Span;
use crate::protocol::membership_rules::{Announcer, Command, WithoutSeed};

/// Cassandra's ring delay. A seed waits this long for another seed, and any other node twice as long.
pub(crate) const RING_DELAY: Span = Span::from_secs(30);
pub(crate) const CASSANDRA_RETRY_INTERVAL: Span = Span::from_secs(5);
const SCYLLADB_RETRY_INTERVAL: Span = Span::from_secs(1);

/// The result of one attempt to find the ring.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Discovery {
    /// This node knows the ring, and announces the join.
    Found(NodeId),
    /// No seed could introduce the node, and the next attempt follows after this delay.
    RetryAfter(Span),
    /// No seed could introduce the node, so the join creates a separate ring.
    SeparateRing,
    /// No seed could introduce the node, so the join fails.
    Failed,
}

impl Discovery {
    /// Returns the time until the next attempt, or zero if there is none.
    pub(crate) fn delay(self) -> Span {
        match self {
            Discovery::RetryAfter(delay) => delay,
            Discovery::Found(_) | Discovery::SeparateRing | Discovery::Failed => Span::ZERO,
        }
    }
}

/// Returns the node that must find the ring when `joiner` joins through `via`. In the paper any member can announce a
/// join, but Cassandra and ScyllaDB join only by starting the new node.
pub(crate) fn seeker(env: &Environment<'_>, joiner: NodeId, via: NodeId) -> NodeId {
    let rules = env.config.node.membership.commands.rule_set().rules(Command::Join);
    if rules.announcer.rule == Announcer::NewNode { joiner } else { via }
}

/// Attempts to discover the ring for a join that was issued at `via`, `elapsed` ago.
pub(crate) fn discover(env: &Environment<'_>, joiner: NodeId, via: NodeId, elapsed: Span) -> Discovery {
    let seeker = seeker(env, joiner, via);
    match discover_from(env, seeker, elapsed) {
        Discovery::Found(_) if env.processes.is_up(seeker) && env.processes.is_up(via) && knows_ring(env, via) => {
            Discovery::Found(via)
        }
        discovery => discovery,
    }
}

fn discover_from(env: &Environment<'_>, via: NodeId, elapsed: Span) -> Discovery {
    // If the node is down when the command is issued, the caller reports that it was not received.
    let is_up = env.processes.is_up(via);
    if knows_ring(env, via) || !is_up && elapsed == Span::ZERO {
        return Discovery::Found(via);
    }
    let membership = &env.config.node.membership;
    let without_seed = membership.commands.safeguards().without_seed.rule;
    let is_last_attempt = match without_seed {
        WithoutSeed::StartsSeparateRing => true,
        WithoutSeed::GivesUp => elapsed >= RING_DELAY * 2,
        WithoutSeed::KeepsTrying => false,
    };
    for &seed in &membership.seeds {
        if is_up && can_introduce(env, seed, via) && (is_last_attempt || !has_outdated_suspicion(env, seed)) {
            return Discovery::Found(seed);
        }
    }

    // A node that is the only seed has nobody to wait for, so it starts a separate ring at once.
    let is_seed = membership.seeds.contains(&via);
    if is_seed && membership.seeds.iter().all(|&seed| seed == via) {
        return Discovery::SeparateRing;
    }
    match without_seed {
        WithoutSeed::StartsSeparateRing => Discovery::SeparateRing,
        WithoutSeed::KeepsTrying => Discovery::RetryAfter(SCYLLADB_RETRY_INTERVAL),
        WithoutSeed::GivesUp if is_seed && elapsed >= RING_DELAY => Discovery::SeparateRing,
        WithoutSeed::GivesUp if is_last_attempt => Discovery::Failed,
        WithoutSeed::GivesUp => Discovery::RetryAfter(CASSANDRA_RETRY_INTERVAL),
    }
}

/// Attempts to reach a seed for a replacement that started `elapsed` ago. A replacement never starts a separate ring:
/// where a join would do so at once, it needs no seed.
pub(crate) fn discover_for_replacement(env: &Environment<'_>, new: NodeId, elapsed: Span) -> Discovery {
    let membership = &env.config.node.membership;
    if knows_ring(env, new) || membership.seeds.iter().any(|&seed| can_introduce(env, seed, new)) {
        return Discovery::Found(new);
    }
    match membership.commands.safeguards().without_seed.rule {
        WithoutSeed::StartsSeparateRing => Discovery::Found(new),
        WithoutSeed::GivesUp if elapsed >= RING_DELAY * 2 => Discovery::Failed,
        WithoutSeed::GivesUp => Discovery::RetryAfter(CASSANDRA_RETRY_INTERVAL),
        WithoutSeed::KeepsTrying => Discovery::RetryAfter(SCYLLADB_RETRY_INTERVAL),
    }
}

/// Counts an unsuccessful attempt as a hit of the faults that stop `via` or separate it from the seeds.
pub(crate) fn record_failed_attempt(env: &mut Environment<'_>, via: NodeId) {
    env.processes.record_missed_message(via);
    for &seed in &env.config.node.membership.seeds {
        env.processes.record_missed_message(seed);
        env.transport.network.record_cut_hits(Endpoint::node(via), Endpoint::node(seed), GroupId(0));
    }
}

fn knows_ring(env: &Environment<'_>, node: NodeId) -> bool {
    env.nodes[node.index()].view().numbers().next().is_some()
}

/// Returns whether `seed` can currently tell `node` about the ring.
fn can_introduce(env: &Environment<'_>, seed: NodeId, node: NodeId) -> bool {
    let is_gossiping =
        env.serving[seed.index()] || env.config.node.membership.commands.safeguards().former_seeds_serve.rule;
    is_reachable(env, node, seed) && knows_ring(env, seed) && is_gossiping
}

/// Returns whether `seed` suspects a member that it can reach, as it does just after an outage of its own. The seed
/// would refuse the join, although the joining node would find that member alive.
fn has_outdated_suspicion(env: &Environment<'_>, seed: NodeId) -> bool {
    env.nodes[seed.index()].suspects().any(|peer| env.serving[peer.index()] && is_reachable(env, seed, peer))
}

fn is_reachable(env: &Environment<'_>, from: NodeId, to: NodeId) -> bool {
    env.processes.is_up(to) && is_connected(env, from, to)
}
