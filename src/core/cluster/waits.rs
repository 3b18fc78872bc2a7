//! The client requests that are outstanding, by operation and attempt. A timeout or response for any other attempt is
//! ignored.

use crate::kernel::by_session::BySession;
use crate::kernel::ids::OpId;
use crate::kernel::time::SimTime;

#[derive(Clone, Copy, Debug)]
struct Wait {
    slot: u32,
    /// The id of the connection on which the request counts as outstanding, or 0 if it is not counted.
    connection: u32,
}

/// What a driver that chooses replicas by load knows of a connection.
#[derive(Clone, Copy, Default, Debug)]
struct Load {
    outstanding: u32,
    /// When the last two responses came, the earlier one first.
    answered_at: [Option<SimTime>; 2],
}

#[derive(Default, Debug)]
pub(super) struct Waits {
    waits: BySession<(OpId, u16), Wait>,
    on_connection: Vec<Load>,
}

impl Waits {
    /// Records a request as outstanding. `slot` is the index of its operation among the pending operations.
    pub fn begin(&mut self, op: OpId, attempt: u16, slot: u32) {
        self.waits.insert(op.session(), (op, attempt), Wait { slot, connection: 0 });
    }

    /// Counts a request towards the load of a connection until the request ends.
    pub fn count_on(&mut self, (op, attempt): (OpId, u16), connection: u32) {
        if self.on_connection.len() <= connection as usize {
            self.on_connection.resize(connection as usize + 1, Load::default());
        }
        self.on_connection[connection as usize].outstanding += 1;
        self.waits.get_mut(op.session(), (op, attempt)).expect("its wait has begun").connection = connection;
    }

    pub fn open_on(&self, connection: u32) -> u32 {
        self.on_connection.get(connection as usize).map_or(0, |load| load.outstanding)
    }

    /// When the response before the last one came on a connection.
    pub fn second_last_response(&self, connection: u32) -> Option<SimTime> {
        self.on_connection.get(connection as usize)?.answered_at[0]
    }

    #[inline]
    pub fn has(&self, op: OpId, attempt: u16) -> bool {
        self.slot(op, attempt).is_some()
    }

    /// Returns the index of the pending operation, if this attempt is still outstanding.
    #[inline]
    pub fn slot(&self, op: OpId, attempt: u16) -> Option<u32> {
        self.waits.get(op.session(), (op, attempt)).map(|wait| wait.slot)
    }

    /// Ends an outstanding attempt, and returns the index of its operation; `None` if the attempt has ended already.
    #[inline(always)]
    pub fn end(&mut self, op: OpId, attempt: u16) -> Option<u32> {
        let Wait { slot, connection } = self.waits.remove(op.session(), (op, attempt))?;
        if connection > 0 {
            self.on_connection[connection as usize].outstanding -= 1;
        }
        Some(slot)
    }

    /// As [`Waits::end`], for an attempt that the node has answered, be it with an error.
    #[inline(always)]
    pub fn end_by_response(&mut self, now: SimTime, op: OpId, attempt: u16) -> Option<u32> {
        let Wait { slot, connection } = self.waits.remove(op.session(), (op, attempt))?;
        if connection > 0 {
            let load = &mut self.on_connection[connection as usize];
            *load = Load { outstanding: load.outstanding - 1, answered_at: [load.answered_at[1], Some(now)] };
        }
        Some(slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::SessionId;

    #[test]
    fn a_response_ends_only_its_own_attempt_and_only_once() {
        let mut waits = Waits::default();
        let op = |number| OpId::of_session(SessionId(3), number);
        waits.begin(op(0), 0, 7);
        waits.begin(op(2), 1, 8);
        assert!(waits.has(op(0), 0) && !waits.has(op(0), 1) && !waits.has(op(1), 0));
        assert_eq!(waits.end(op(2), 0), None, "the first try of it was given up");
        assert_eq!(waits.end(op(2), 1), Some(8));
        assert_eq!(waits.end(op(2), 1), None, "the message came twice");
        assert!(waits.has(op(0), 0));
    }
}
