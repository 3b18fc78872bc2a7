//! Tracks outstanding client requests by operation and attempt. Timeouts and responses for any other attempt are
//! ignored.

use std::collections::{BTreeMap, VecDeque};

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::session_map::SessionMap;
use crate::kernel::time::SimTime;

#[derive(Clone, Copy, Debug)]
struct RequestEntry {
    slot: u32,
    /// The id of the connection on which the request counts as outstanding, or 0 if it is not counted.
    connection: u32,
    /// Whether the request or its response has been lost, so that no response will come.
    is_lost: bool,
}

/// A request that the driver has abandoned but still counts as in flight until its response arrives.
#[derive(Clone, Copy, Debug)]
struct Orphan {
    connection: u32,
    node: NodeId,
}

/// The per-connection statistics used for load-aware replica selection.
#[derive(Clone, Copy, Default, Debug)]
struct ConnectionLoad {
    outstanding: u32,
    /// The arrival times of the last two responses, oldest first.
    last_responses_at: [Option<SimTime>; 2],
}

#[derive(Default, Debug)]
pub(crate) struct OutstandingRequests {
    requests: SessionMap<(OpId, u16), RequestEntry>,
    connection_loads: Vec<ConnectionLoad>,
    orphans: BTreeMap<(OpId, u16), Orphan>,
    /// The time at which each unanswered orphan expires, in order of abandonment.
    expiries: VecDeque<(SimTime, (OpId, u16))>,
}

impl OutstandingRequests {
    /// Records a request as outstanding. `slot` is the index of its operation among the pending operations.
    pub(crate) fn insert(&mut self, op: OpId, attempt: u16, slot: u32) {
        self.requests.insert(op.session(), (op, attempt), RequestEntry { slot, connection: 0, is_lost: false });
    }

    /// Counts a request towards the load of a connection until the request ends.
    pub(crate) fn assign_connection(&mut self, (op, attempt): (OpId, u16), connection: u32) {
        if self.connection_loads.len() <= connection as usize {
            self.connection_loads.resize(connection as usize + 1, ConnectionLoad::default());
        }
        self.connection_loads[connection as usize].outstanding += 1;
        self.requests.get_mut(op.session(), (op, attempt)).expect("the request is outstanding").connection = connection;
    }

    pub(crate) fn in_flight_count(&self, connection: u32) -> u32 {
        self.connection_loads.get(connection as usize).map_or(0, |load| load.outstanding)
    }

    /// Returns the arrival time of the second most recent response on a connection.
    pub(crate) fn second_last_response_at(&self, connection: u32) -> Option<SimTime> {
        self.connection_loads.get(connection as usize)?.last_responses_at[0]
    }

    #[inline]
    pub(crate) fn contains(&self, op: OpId, attempt: u16) -> bool {
        self.slot(op, attempt).is_some()
    }

    /// Returns the index of the pending operation, if this attempt is still outstanding.
    #[inline]
    pub(crate) fn slot(&self, op: OpId, attempt: u16) -> Option<u32> {
        self.requests.get(op.session(), (op, attempt)).map(|entry| entry.slot)
    }

    /// Ends an outstanding attempt, and returns the index of its operation; `None` if the attempt has already ended.
    #[inline(always)]
    pub(crate) fn remove(&mut self, op: OpId, attempt: u16) -> Option<u32> {
        let RequestEntry { slot, connection, .. } = self.requests.remove(op.session(), (op, attempt))?;
        if connection > 0 {
            self.connection_loads[connection as usize].outstanding -= 1;
        }
        Some(slot)
    }

    /// Like [`OutstandingRequests::remove`], but for an attempt that received a response, including an error response.
    #[inline(always)]
    pub(crate) fn remove_on_response(&mut self, now: SimTime, op: OpId, attempt: u16) -> Option<u32> {
        let Some(RequestEntry { slot, connection, .. }) = self.requests.remove(op.session(), (op, attempt)) else {
            self.forget_orphan((op, attempt));
            return None;
        };
        if connection > 0 {
            let load = &mut self.connection_loads[connection as usize];
            *load = ConnectionLoad {
                outstanding: load.outstanding - 1,
                last_responses_at: [load.last_responses_at[1], Some(now)],
            };
        }
        Some(slot)
    }

    /// Keeps counting an abandoned request towards the load of its connection to `node`, until its response arrives or
    /// `expires_at` passes.
    pub(crate) fn mark_orphaned(&mut self, request: (OpId, u16), node: NodeId, expires_at: SimTime) {
        if let Some(&RequestEntry { connection, is_lost: false, .. }) = self.requests.get(request.0.session(), request)
            && connection > 0
        {
            self.connection_loads[connection as usize].outstanding += 1;
            self.orphans.insert(request, Orphan { connection, node });
            self.expiries.push_back((expires_at, request));
        }
    }

    /// Records that a request or its response was lost. A real connection would retransmit it, so it must not count
    /// against the node for long.
    #[cold]
    pub(crate) fn on_lost(&mut self, request: (OpId, u16)) {
        match self.requests.get_mut(request.0.session(), request) {
            Some(entry) => entry.is_lost = true,
            None => self.forget_orphan(request),
        }
    }

    #[cold]
    fn forget_orphan(&mut self, request: (OpId, u16)) {
        if let Some(Orphan { connection, .. }) = self.orphans.remove(&request) {
            self.connection_loads[connection as usize].outstanding -= 1;
        }
    }

    /// Removes the orphans of a node whose process has exited.
    pub(crate) fn remove_node_orphans(&mut self, node: NodeId) {
        let requests = self.orphans.iter().filter(|(_, orphan)| orphan.node == node).map(|(request, _)| *request);
        for request in Vec::from_iter(requests) {
            self.forget_orphan(request);
        }
    }

    #[inline]
    pub(crate) fn remove_expired_orphans(&mut self, now: SimTime) {
        while let Some(&(_, request)) = self.expiries.front().filter(|(at, _)| *at <= now) {
            self.expiries.pop_front();
            self.forget_orphan(request);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::SessionId;

    #[test]
    fn a_response_ends_only_its_own_attempt_and_only_once() {
        let mut requests = OutstandingRequests::default();
        let op = |number| OpId::of_session(SessionId(3), number);
        requests.insert(op(0), 0, 7);
        requests.insert(op(2), 1, 8);
        assert!(requests.contains(op(0), 0) && !requests.contains(op(0), 1) && !requests.contains(op(1), 0));
        assert_eq!(requests.remove(op(2), 0), None, "the first attempt is not outstanding");
        assert_eq!(requests.remove(op(2), 1), Some(8));
        assert_eq!(requests.remove(op(2), 1), None, "a duplicate response is ignored");
        assert!(requests.contains(op(0), 0));
    }
}
