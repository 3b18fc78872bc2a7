//! When a process crashes, its machine closes the client connections, which aborts their in-flight requests.
//!
//! A clean shutdown also does this: Cassandra (`Server.close`) and ScyllaDB (`connection::shutdown`) close the sockets
//! without waiting. The close travels as a message, so a partition blocks it. A response already in flight still
//! arrives.

use crate::kernel::ids::{Endpoint, NodeId, OpId};
use crate::node::message::Message;

use crate::cluster::environment::Environment;
use crate::cluster::event::Delivery;

/// A client request, identified by operation and attempt.
type Attempt = (OpId, u16);

fn as_client_request(delivery: &Delivery) -> Option<Attempt> {
    let is_request = matches!(delivery.message, Message::Get { .. } | Message::Put { .. });
    if is_request && delivery.header.from.as_client().is_some() {
        Some((delivery.header.op, delivery.header.attempt))
    } else {
        None
    }
}

impl Environment<'_> {
    /// Returns the requests that a crash of `node` would abort: those received but unanswered, which their clients
    /// still await.
    pub(crate) fn requests_aborted_by_crash(&self, node: NodeId) -> Vec<Attempt> {
        if !self.config.network.closes_on_crash() {
            return Vec::new();
        }
        let unread = self
            .processes
            .held_messages(node)
            .chain(self.cpu_queues[node.index()].iter().map(|(_, delivery)| delivery));
        let unanswered = self.nodes[node.index()].unanswered_requests().chain(unread.filter_map(as_client_request));
        unanswered.filter(|&(op, attempt)| self.outstanding.contains(op, attempt)).collect()
    }

    /// Returns the request in a message that reaches a crashed node, if the crash closed its connection.
    pub(crate) fn request_aborted_in_flight(&self, node: NodeId, delivery: &Delivery) -> Option<Attempt> {
        let is_closed = self.config.network.closes_on_crash() && delivery.sent_at <= self.processes.crashed_at(node);
        if is_closed { as_client_request(delivery) } else { None }
    }

    /// Notifies a request's client that the connection has closed.
    pub(crate) fn close_connection(&mut self, node: NodeId, (op, attempt): Attempt) {
        self.send(Endpoint::node(node), Endpoint::client(op.session()), op, attempt, &mut Message::Closed);
    }
}
