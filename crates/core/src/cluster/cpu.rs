//! The CPU queues of the nodes, for runs in which requests cost CPU time. A node serves its requests first come, first
//! served, and each request occupies the CPU for `cluster.cpu`.
//!
//! This limits a node's throughput. A request's own CPU time is not added to its latency, because storage times and
//! measured latencies include it already.

use std::collections::VecDeque;

use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::node::message::Message;

use super::environment::{Environment, NodeListener};
use super::event::{Delivery, Event};
use crate::cluster::faults::processes::{DeferredInput, ProcessState};

/// The requests waiting for a node's CPU, each with its arrival time. A crash drops them.
pub(super) type CpuQueue = VecDeque<(SimTime, Delivery)>;

fn is_request(message: &Message) -> bool {
    use Message::{Get, Put, Read, Relay, Repair, Write};
    matches!(message, Get { .. } | Put { .. } | Read { .. } | Write { .. } | Relay(_) | Repair { .. })
}

impl Environment<'_> {
    /// Queues a request and returns true if the node's CPU is busy. Otherwise charges the request's CPU time and
    /// returns false. Messages other than requests never wait.
    #[inline(always)]
    pub(super) fn enqueue_if_cpu_busy(&mut self, node: NodeId, delivery: &mut Delivery) -> bool {
        if self.config.node.cpu == Span::ZERO || !is_request(&delivery.message) {
            return false;
        }
        let was_empty = self.cpu_queues[node.index()].is_empty();
        if was_empty && self.nodes[node.index()].hardware.cpu_free_at <= self.now {
            self.nodes[node.index()].charge_cpu(&self.shared, self.now);
            return false;
        }
        self.enqueue_for_cpu(node, delivery, was_empty);
        true
    }

    #[inline(never)]
    fn enqueue_for_cpu(&mut self, node: NodeId, delivery: &mut Delivery, was_empty: bool) {
        self.cpu_queues[node.index()].push_back((self.now, Delivery { message: delivery.message.take(), ..*delivery }));
        if was_empty {
            self.schedule_cpu_free(node);
        }
    }

    fn schedule_cpu_free(&mut self, node: NodeId) {
        let free_at = self.nodes[node.index()].hardware.cpu_free_at.max(self.now);
        self.event_queue.schedule(free_at, Event::CpuFree { node, incarnation: self.processes.incarnation(node) });
    }

    /// Serves a node's queued requests while its CPU is free, and drops the requests that have expired in the queue.
    pub(super) fn on_cpu_free(&mut self, listener: &mut impl NodeListener, node: NodeId, incarnation: u32) {
        match self.processes.state(node) {
            _ if self.processes.incarnation(node) != incarnation => return,
            ProcessState::Paused => return self.processes.defer(node, DeferredInput::Cpu),
            ProcessState::Up | ProcessState::Down => {}
        }
        while self.nodes[node.index()].hardware.cpu_free_at <= self.now
            && let Some((enqueued_at, mut delivery)) = self.cpu_queues[node.index()].pop_front()
        {
            if delivery.message.has_expired(&self.config.node, enqueued_at, self.now) {
                self.nodes[node.index()].stats.queue_expired += 1;
                continue;
            }
            self.nodes[node.index()].charge_cpu(&self.shared, self.now);
            self.handle_message(listener, node, &mut delivery);
        }
        if !self.cpu_queues[node.index()].is_empty() {
            self.schedule_cpu_free(node);
        }
    }
}
