//! The client requests that are outstanding, by operation and attempt. A timeout or response for any other attempt is
//! ignored.

use std::collections::{BTreeMap, VecDeque};

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::session_map::SessionMap;
use crate::kernel::time::SimTime;

#[derive(Clone, Copy, Debug)]
struct Wait {
    slot: u32,
    /// The id of the connection on which the request counts as outstanding, or 0 if it is not counted.
    connection: u32,
    /// Whether the request or its response has been lost, so that no response will come.
    is_lost: bool,
}

/// A request that its driver has given up, but counts as in flight until the response comes.
#[derive(Clone, Copy, Debug)]
struct Orphan {
    connection: u32,
    node: NodeId,
}

/// What a driver that chooses replicas by load knows of a connection.
#[derive(Clone, Copy, Default, Debug)]
struct Load {
    outstanding: u32,
    /// When the last two responses came, the earlier one first.
    answered_at: [Option<SimTime>; 2],
}

#[derive(Default, Debug)]
pub(crate) struct OutstandingRequests {
    waits: SessionMap<(OpId, u16), Wait>,
    on_connection: Vec<Load>,
    orphans: BTreeMap<(OpId, u16), Orphan>,
    /// When each orphan is forgotten if no response has come, in the order in which they were given up.
    expiries: VecDeque<(SimTime, (OpId, u16))>,
}

impl OutstandingRequests {
    /// Records a request as outstanding. `slot` is the index of its operation among the pending operations.
    pub fn insert(&mut self, op: OpId, attempt: u16, slot: u32) {
        self.waits.insert(op.session(), (op, attempt), Wait { slot, connection: 0, is_lost: false });
    }

    /// Counts a request towards the load of a connection until the request ends.
    pub fn assign_connection(&mut self, (op, attempt): (OpId, u16), connection: u32) {
        if self.on_connection.len() <= connection as usize {
            self.on_connection.resize(connection as usize + 1, Load::default());
        }
        self.on_connection[connection as usize].outstanding += 1;
        self.waits.get_mut(op.session(), (op, attempt)).expect("its wait has begun").connection = connection;
    }

    pub fn in_flight_count(&self, connection: u32) -> u32 {
        self.on_connection.get(connection as usize).map_or(0, |load| load.outstanding)
    }

    /// When the response before the last one came on a connection.
    pub fn second_last_response_at(&self, connection: u32) -> Option<SimTime> {
        self.on_connection.get(connection as usize)?.answered_at[0]
    }

    #[inline]
    pub fn contains(&self, op: OpId, attempt: u16) -> bool {
        self.slot(op, attempt).is_some()
    }

    /// Returns the index of the pending operation, if this attempt is still outstanding.
    #[inline]
    pub fn slot(&self, op: OpId, attempt: u16) -> Option<u32> {
        self.waits.get(op.session(), (op, attempt)).map(|wait| wait.slot)
    }

    /// Ends an outstanding attempt, and returns the index of its operation; `None` if the attempt has ended already.
    #[inline(always)]
    pub fn remove(&mut self, op: OpId, attempt: u16) -> Option<u32> {
        let Wait { slot, connection, .. } = self.waits.remove(op.session(), (op, attempt))?;
        if connection > 0 {
            self.on_connection[connection as usize].outstanding -= 1;
        }
        Some(slot)
    }

    /// As [`OutstandingRequests::remove`], for an attempt that the node has answered, be it with an error.
    #[inline(always)]
    pub fn remove_on_response(&mut self, now: SimTime, op: OpId, attempt: u16) -> Option<u32> {
        let Some(Wait { slot, connection, .. }) = self.waits.remove(op.session(), (op, attempt)) else {
            self.forget_orphan((op, attempt));
            return None;
        };
        if connection > 0 {
            let load = &mut self.on_connection[connection as usize];
            *load = Load { outstanding: load.outstanding - 1, answered_at: [load.answered_at[1], Some(now)] };
        }
        Some(slot)
    }

    /// Keeps a request in the load of its connection to `node` after it has ended: until its response comes, and at
    /// most until `expires_at`.
    pub fn mark_orphaned(&mut self, request: (OpId, u16), node: NodeId, expires_at: SimTime) {
        if let Some(&Wait { connection, is_lost: false, .. }) = self.waits.get(request.0.session(), request)
            && connection > 0
        {
            self.on_connection[connection as usize].outstanding += 1;
            self.orphans.insert(request, Orphan { connection, node });
            self.expiries.push_back((expires_at, request));
        }
    }

    /// Records that a request or its response was lost. A real connection would send it again, so it must not count
    /// against the node for long.
    #[cold]
    pub fn on_lost(&mut self, request: (OpId, u16)) {
        match self.waits.get_mut(request.0.session(), request) {
            Some(wait) => wait.is_lost = true,
            None => self.forget_orphan(request),
        }
    }

    #[cold]
    fn forget_orphan(&mut self, request: (OpId, u16)) {
        if let Some(Orphan { connection, .. }) = self.orphans.remove(&request) {
            self.on_connection[connection as usize].outstanding -= 1;
        }
    }

    /// Forgets the orphans of a node whose process has ended.
    pub fn remove_node_orphans(&mut self, node: NodeId) {
        let requests = self.orphans.iter().filter(|(_, orphan)| orphan.node == node).map(|(request, _)| *request);
        for request in Vec::from_iter(requests) {
            self.forget_orphan(request);
        }
    }

    #[inline]
    pub fn remove_expired_orphans(&mut self, now: SimTime) {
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
        let mut waits = OutstandingRequests::default();
        let op = |number| OpId::of_session(SessionId(3), number);
        waits.insert(op(0), 0, 7);
        waits.insert(op(2), 1, 8);
        assert!(waits.contains(op(0), 0) && !waits.contains(op(0), 1) && !waits.contains(op(1), 0));
        assert_eq!(waits.remove(op(2), 0), None, "the first try of it was given up");
        assert_eq!(waits.remove(op(2), 1), Some(8));
        assert_eq!(waits.remove(op(2), 1), None, "the message came twice");
        assert!(waits.contains(op(0), 0));
    }
}
