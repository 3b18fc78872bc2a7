//! Latency samples for speculative retries, taken as in ScyllaDB. The sample of a get is the longest round trip to a
//! replica that answered before the get succeeded, timed from when that replica was asked (`storage_proxy.cc`). The
//! sample excludes the wait before a retry, so a long retry delay cannot lengthen itself.

use std::collections::VecDeque;

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::protocol::operation::RequestId;

#[derive(Debug, Default)]
struct Trips {
    /// The replicas that have not answered, each with the time at which it was asked.
    open: SmallVec<(NodeId, SimTime), 3>,
    longest: Option<Span>,
}

/// Tracks the round trips of gets.
#[derive(Debug)]
pub(super) struct RoundTrips {
    timeout: Span,
    reads: Map<u64, Trips>,
    /// The start time and id of each get, in order, beginning with the oldest get that is tracked.
    started: VecDeque<(SimTime, u64)>,
}

impl RoundTrips {
    pub(super) fn new(timeout: Span) -> RoundTrips {
        RoundTrips { timeout, reads: Map::default(), started: VecDeque::new() }
    }

    pub(super) fn on_sent(&mut self, now: SimTime, read: RequestId, to: NodeId) {
        if self.reads.get(&read.0).is_none() {
            self.evict_overdue(now);
            self.started.push_back((now, read.0));
        }
        self.reads.entry(read.0).or_default().open.push((to, now));
    }

    pub(super) fn on_response(&mut self, now: SimTime, read: RequestId, from: NodeId, is_error: bool) {
        // The get may have ended already, and the answer may be a duplicate.
        let Some(trips) = self.reads.get_mut(&read.0) else { return };
        let Some(index) = trips.open.iter().position(|(node, _)| *node == from) else { return };
        let (_, asked_at) = trips.open.remove(index);
        if !is_error {
            trips.longest = trips.longest.max(Some(now.since(asked_at)));
        }
    }

    /// Stops tracking a get, and returns its longest round trip so far.
    pub(super) fn finish(&mut self, read: RequestId) -> Option<Span> {
        self.reads.remove(&read.0)?.longest
    }

    /// Evicts gets older than the timeout. A get that contacts a replica after replying is tracked again, and would
    /// otherwise leak.
    fn evict_overdue(&mut self, now: SimTime) {
        while let Some(&(started_at, read)) = self.started.front()
            && (now.since(started_at) > self.timeout || self.reads.get(&read).is_none())
        {
            self.started.pop_front();
            self.reads.remove(&read);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sample_is_longest_round_trip_excluding_hedge_delay() {
        let at = |ms| SimTime::ZERO + Span::from_ms(ms);
        let (mut trips, [a, b, c]) = (RoundTrips::new(Span::from_ms(100)), [0, 1, 2].map(NodeId));
        let read = RequestId(1);
        trips.on_sent(at(0), read, a);
        trips.on_sent(at(0), read, b);
        trips.on_response(at(2), read, a, false);
        trips.on_sent(at(10), read, c);
        trips.on_response(at(13), read, c, false);
        assert_eq!(trips.finish(read), Some(Span::from_ms(3)));
        trips.on_response(at(40), read, b, false);
        assert_eq!(trips.finish(read), None, "a late reply does not count");
    }
}
