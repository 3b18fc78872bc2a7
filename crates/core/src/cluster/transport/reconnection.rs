//! Queues requests until reconnection when a partition has outlasted the old connection (`network.reconnect_every`),
//! like Cassandra's `OutboundConnection`.

use std::collections::BTreeMap;

use crate::cluster::environment::{Environment, NodeListener};
use crate::cluster::event::{Delivery, Event};
use crate::cluster::transport::connections::Direction;
use crate::kernel::time::SimTime;

struct ReconnectQueue {
    /// When the sender next tries to connect.
    next_attempt_at: SimTime,
    /// The incarnations of sender and receiver. The requests are lost if either crashes.
    incarnations: [u32; 2],
    requests: Vec<Delivery>,
}

#[derive(Default)]
pub(crate) struct Reconnections(BTreeMap<Direction, ReconnectQueue>);

impl Reconnections {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn held_messages(&self) -> impl Iterator<Item = &Delivery> {
        self.0.values().flat_map(|queue| &queue.requests)
    }

    pub(crate) fn pending_directions(&self) -> impl Iterator<Item = Direction> {
        self.0.keys().copied()
    }
}

impl Environment<'_> {
    /// Queues a message that must wait for a new connection, and returns whether it did. Called when no stalled
    /// connection holds it.
    pub(crate) fn hold_until_reconnected(
        &mut self,
        direction: Direction,
        delivery: &mut Delivery,
        is_cut: bool,
    ) -> bool {
        let Some(interval) = self.config.network.reconnect_every else { return false };
        let is_first = !self.stalled_connections.reconnections.0.contains_key(&direction);
        let has_crashed_end = [direction.0, direction.1].iter().any(|node| self.processes.is_down(*node));
        if is_first && !is_cut || has_crashed_end || delivery.message.timeout(&self.shared.config).is_none() {
            return false;
        }
        if is_first {
            self.event_queue.schedule(self.now + interval, Event::Retransmit(direction));
        }
        let incarnations = self.incarnations(direction);
        let empty_queue = ReconnectQueue { next_attempt_at: self.now + interval, incarnations, requests: Vec::new() };
        let queue = self.stalled_connections.reconnections.0.entry(direction).or_insert(empty_queue);
        let is_queued = queue.incarnations == incarnations;
        if is_queued {
            queue.requests.push(Delivery { message: delivery.message.take(), ..*delivery });
        }
        is_queued
    }

    /// Drops timed-out requests, and delivers the rest if the partition has healed.
    pub(crate) fn connect_if_due(&mut self, listener: &mut impl NodeListener, direction: Direction) {
        let queues = &mut self.stalled_connections.reconnections.0;
        let is_due = queues.get(&direction).is_some_and(|queue| queue.next_attempt_at == self.now);
        let Some(interval) = self.config.network.reconnect_every else { return };
        if !is_due {
            return;
        }
        let mut queue = queues.remove(&direction).expect("a due queue exists");
        for mut request in std::mem::take(&mut queue.requests) {
            let has_timed_out = Some(self.now.since(request.sent_at)) > request.message.timeout(&self.shared.config);
            if has_timed_out || queue.incarnations != self.incarnations(direction) {
                self.drop_in_flight(&request);
            } else if self.is_cut(direction) {
                queue.requests.push(request);
            } else {
                self.arrived_count += 1;
                self.deliver_to_node(listener, direction.1, &mut request);
            }
        }
        if !queue.requests.is_empty() {
            self.event_queue.schedule(self.now + interval, Event::Retransmit(direction));
            self.stalled_connections
                .reconnections
                .0
                .insert(direction, ReconnectQueue { next_attempt_at: self.now + interval, ..queue });
        }
    }
}
