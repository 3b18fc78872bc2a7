//! Requests that wait for a new connection after a cut has outlasted the old one (`network.reconnect_every`), as in the
//! queue of Cassandra's `OutboundConnection`.

use std::collections::BTreeMap;

use crate::cluster::environment::{Environment, NodeListener};
use crate::cluster::event::{Delivery, Event};
use crate::cluster::transport::connections::Direction;
use crate::kernel::time::SimTime;

struct Queue {
    /// When the sender next tries to connect.
    connects_at: SimTime,
    /// Those of sender and receiver. The requests are lost if either crashes.
    incarnations: [u32; 2],
    requests: Vec<Delivery>,
}

#[derive(Default)]
pub(crate) struct Reconnections(BTreeMap<Direction, Queue>);

impl Reconnections {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn held_messages(&self) -> impl Iterator<Item = &Delivery> {
        self.0.values().flat_map(|queue| &queue.requests)
    }

    pub fn pending_directions(&self) -> impl Iterator<Item = Direction> {
        self.0.keys().copied()
    }
}

impl Environment<'_> {
    /// Returns whether a message that no stalled connection holds has to wait for a new one.
    pub(crate) fn hold_until_reconnected(
        &mut self,
        direction: Direction,
        delivery: &mut Delivery,
        is_cut: bool,
    ) -> bool {
        let Some(every) = self.config.network.reconnect_every else { return false };
        let is_first = !self.stalled_connections.reconnections.0.contains_key(&direction);
        let is_dead = [direction.0, direction.1].iter().any(|node| self.processes.is_down(*node));
        if is_first && !is_cut || is_dead || delivery.message.timeout(&self.shared.config).is_none() {
            return false;
        }
        if is_first {
            self.event_queue.schedule(self.now + every, Event::Retransmit(direction));
        }
        let incarnations = self.incarnations(direction);
        let new = Queue { connects_at: self.now + every, incarnations, requests: Vec::new() };
        let queue = self.stalled_connections.reconnections.0.entry(direction).or_insert(new);
        let waits = queue.incarnations == incarnations;
        if waits {
            queue.requests.push(Delivery { message: delivery.message.take(), ..*delivery });
        }
        waits
    }

    /// Drops the requests that have timed out, and delivers the others if the cut has healed.
    pub(crate) fn connect_if_due(&mut self, listener: &mut impl NodeListener, direction: Direction) {
        let queues = &mut self.stalled_connections.reconnections.0;
        let is_due = queues.get(&direction).is_some_and(|queue| queue.connects_at == self.now);
        let Some(every) = self.config.network.reconnect_every else { return };
        if !is_due {
            return;
        }
        let mut queue = queues.remove(&direction).expect("it is due");
        for mut request in std::mem::take(&mut queue.requests) {
            let is_late = Some(self.now.since(request.sent_at)) > request.message.timeout(&self.shared.config);
            if is_late || queue.incarnations != self.incarnations(direction) {
                self.drop_in_flight(&request);
            } else if self.is_cut(direction) {
                queue.requests.push(request);
            } else {
                self.arrived_count += 1;
                self.deliver_to_node(listener, direction.1, &mut request);
            }
        }
        if !queue.requests.is_empty() {
            self.event_queue.schedule(self.now + every, Event::Retransmit(direction));
            self.stalled_connections
                .reconnections
                .0
                .insert(direction, Queue { connects_at: self.now + every, ..queue });
        }
    }
}
