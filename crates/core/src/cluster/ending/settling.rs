//! Ends the cool-down of a run early. Once the cluster has no work left, more time would only repeat periodic rounds.

use std::rc::Rc;

use crate::kernel::event_queue::Due;
use crate::kernel::ids::{KeyId, NodeId};
use crate::kernel::time::{SimTime, Span};
use crate::network::Leg;
use crate::protocol::config::GOSSIP_ROUNDS;
use crate::ring::Ring;
use crate::store::InitialValues;

use crate::cluster::environment::Environment;
use crate::cluster::event::{Delivery, Event, MeasurementEvent, RequestTimeout};
use crate::cluster::observation::BacklogKind;

/// The delay before the first check of whether the cluster has settled, and the minimum time between checks.
const MIN_POLL_INTERVAL: Span = Span::from_secs(5);

/// Schedules the first check of whether the cluster has settled, if the cool-down may end early.
pub(crate) fn schedule_first_poll(env: &mut Environment<'_>) {
    if let Some(duration) = env.config.duration
        && env.config.measure.until_settled
    {
        env.event_queue.schedule(duration + MIN_POLL_INTERVAL, Event::Measure(MeasurementEvent::SettlePoll));
    }
}

/// Schedules the next check of whether the cluster has settled. Each check scans all written keys, so the interval
/// grows over time.
pub(crate) fn schedule_next_poll(env: &mut Environment<'_>) {
    let elapsed = env.now.since(env.config.duration.unwrap_or(env.now));
    env.schedule(MIN_POLL_INTERVAL.max(Span(elapsed.0 / 4)), Event::Measure(MeasurementEvent::SettlePoll));
}

/// Returns whether the nodes have no work left before the planned `end`.
pub(crate) fn is_settled(env: &mut Environment<'_>, initial_values: &Rc<InitialValues>, end: SimTime) -> bool {
    let Some(placement) = env.newest_placement() else { return false };
    let nodes = &env.nodes[..env.node_count];
    let ring = &placement.ring;
    let is_idle = |id: NodeId| env.processes.is_up(id) && env.nodes[id.index()].is_quiescent(ring, end);
    let has_periodic_repair = env.config.node.anti_entropy.is_some_and(|config| config.every.is_some());
    let tables = nodes.iter().map(|node| (node.id(), node.table()));
    placement.pending.is_empty()
        && env.stalled_connections.is_empty()
        && env.loss_recovery.held_messages().next().is_none()
        && env.views.all_agree()
        && (0..env.node_count as u32).map(NodeId).all(is_idle)
        && !has_pending_work(env)
        && (!has_periodic_repair
            || initial_values
                .possibly_divergent_keys(tables, ring, &env.shared.keys)
                .into_iter()
                .all(|key| owners_agree(env, ring, key)))
}

pub(crate) fn owners_agree(env: &Environment<'_>, ring: &Ring, key: KeyId) -> bool {
    let owners = ring.replicas_of(env.shared.keys.segment(key), ring.replicas());
    owners
        .windows(2)
        .all(|pair| env.nodes[pair[0].index()].table().hash(key) == env.nodes[pair[1].index()].table().hash(key))
}

/// Returns whether work is in flight, waits for a CPU or is on a disk. Periodic traffic never ends, so it is ignored.
pub(crate) fn has_pending_work(env: &Environment<'_>) -> bool {
    let running = env.nodes.iter().filter(|node| env.processes.is_up(node.id()));
    env.event_queue.earliest(blocks_settling).is_some()
        || env.cpu_queues.iter().flatten().any(|(_, delivery)| !is_periodic(delivery))
        || running.flat_map(|node| node.operations_in_storage()).any(|(op, _)| !op.is_background())
}

fn blocks_settling(due: Due<&Event, &RequestTimeout>) -> bool {
    match due {
        Due::Event(Event::Deliver(delivery)) => !is_periodic(delivery),
        Due::Event(Event::ResumeStep { .. }) => true,
        _ => false,
    }
}

fn is_periodic(delivery: &Delivery) -> bool {
    matches!(delivery.header.leg, Leg::Gossip | Leg::Probe | Leg::AntiEntropy)
}

/// The time for which even an idle cluster may have a write in progress or a message in flight.
const BACKLOG_THRESHOLD: Span = Span::from_secs(1);

/// Returns the kind of work that is still queued after the cool-down, if any.
pub(crate) fn remaining_backlog(env: &Environment<'_>) -> Option<BacklogKind> {
    if env.config.settle < BACKLOG_THRESHOLD {
        return None;
    }
    let running = || (0..env.node_count).filter(|&node| env.processes.is_up(NodeId(node as u32)));
    let network = &env.config.network;
    let has_bandwidth = network.bandwidth.is_some() || network.links.iter().any(|link| link.bandwidth.is_some());
    let is_repair_limited = has_bandwidth
        || env.config.node.anti_entropy.is_some_and(|repair| repair.throttle.is_some())
        || running().any(|node| env.nodes[node].has_exchange_in_storage());
    let is_handoff_limited = has_bandwidth || env.config.node.hints.is_some_and(|hints| hints.throttle.is_some());
    let is_sending_hints =
        |node: usize| (0..env.node_count as u32).any(|owner| env.nodes[node].is_sending_hints(NodeId(owner)));
    let changed_at = Some(env.views.last_new_view_at).filter(|time| env.config.duration.is_some_and(|end| *time > end));
    let gossip = changed_at.zip(env.config.node.membership.gossip_every);
    if gossip.is_some_and(|(changed_at, interval)| env.now.since(changed_at).0 / interval.0.max(1) < GOSSIP_ROUNDS) {
        Some(BacklogKind::MembershipChanges)
    } else if !env.views.all_agree() && env.event_queue.earliest(|due| is_delayed_gossip(env, due)).is_some() {
        Some(BacklogKind::Gossip)
    } else if running().any(|node| env.nodes[node].operations_in_storage().next().is_some()) {
        Some(BacklogKind::Storage)
    } else if running().any(|node| has_cpu_backlog(env, node)) {
        Some(BacklogKind::Cpu)
    } else if is_repair_limited && running().any(|node| env.nodes[node].exchanges_open() > 0) {
        Some(BacklogKind::Repair)
    } else if env.event_queue.earliest(|due| is_backlogged_message(env, due)).is_some() {
        Some(BacklogKind::Network)
    } else {
        (is_handoff_limited && running().any(is_sending_hints)).then_some(BacklogKind::Handoff)
    }
}

/// Returns whether an event delivers a backlogged message. Periodic work always has messages in flight, so background
/// messages count only if they are delayed. Gossip and probes never count as delayed here.
fn is_backlogged_message(env: &Environment<'_>, due: Due<&Event, &RequestTimeout>) -> bool {
    match due {
        Due::Event(Event::Deliver(Delivery { header, sent_at, .. })) => {
            let is_delayed = env.now > *sent_at + BACKLOG_THRESHOLD && !matches!(header.leg, Leg::Gossip | Leg::Probe);
            is_delayed || !header.op.is_background()
        }
        _ => false,
    }
}

fn is_delayed_gossip(env: &Environment<'_>, due: Due<&Event, &RequestTimeout>) -> bool {
    match due {
        Due::Event(Event::Deliver(delivery)) => {
            delivery.header.leg == Leg::Gossip && env.now > delivery.sent_at + BACKLOG_THRESHOLD
        }
        _ => false,
    }
}

fn has_cpu_backlog(env: &Environment<'_>, node: usize) -> bool {
    env.cpu_queues.get(node).is_some_and(|queue| queue.iter().any(|(_, delivery)| !delivery.header.op.is_background()))
}
