//! When a process crashes, its machine closes the connections of its clients, and their requests in flight end.
//!
//! A clean stop does the same: Cassandra (`Server.close`) and ScyllaDB (`connection::shutdown`) close the sockets
//! without waiting. The news travels as a message, so a cut stops it. A response that is already on its way still
//! arrives.

use crate::kernel::ids::{Endpoint, NodeId, OpId};
use crate::node::message::Message;

use crate::cluster::environment::Environment;
use crate::cluster::event::Delivery;

/// A client's request: its operation and attempt.
type Attempt = (OpId, u16);

fn request_of_client(delivery: &Delivery) -> Option<Attempt> {
    let is_request = matches!(delivery.message, Message::Get { .. } | Message::Put { .. });
    if is_request && delivery.header.from.as_client().is_some() {
        Some((delivery.header.op, delivery.header.attempt))
    } else {
        None
    }
}

impl Environment<'_> {
    /// The requests that would end if a node's process crashed now: those that it has received and not answered, and
    /// that their client still awaits.
    pub fn requests_aborted_by_crash(&self, node: NodeId) -> Vec<Attempt> {
        if !self.config.network.closes_on_crash() {
            return Vec::new();
        }
        let unread = self
            .processes
            .held_messages(node)
            .chain(self.cpu_queues[node.index()].iter().map(|(_, delivery)| delivery));
        let held = self.nodes[node.index()].unanswered_requests().chain(unread.filter_map(request_of_client));
        held.filter(|&(op, attempt)| self.outstanding.contains(op, attempt)).collect()
    }

    /// The request of a message that finds its node crashed, if it was sent on a connection that the crash has closed.
    pub fn request_aborted_in_flight(&self, node: NodeId, delivery: &Delivery) -> Option<Attempt> {
        let is_closed = self.config.network.closes_on_crash() && delivery.sent_at <= self.processes.crashed_at(node);
        if is_closed { request_of_client(delivery) } else { None }
    }

    /// Tells the client of a request that its connection has closed.
    pub fn close_connection(&mut self, node: NodeId, (op, attempt): Attempt) {
        self.send(Endpoint::node(node), Endpoint::client(op.session()), op, attempt, &mut Message::Closed);
    }
}
