//! Latency samples for speculative retries, taken as in ScyllaDB. The sample of a get is the longest round trip to a
//! replica that answered, timed from when that replica was asked. The sample excludes the wait before a retry, so a
//! long retry delay cannot lengthen itself.

use std::collections::VecDeque;

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::protocol::operation::RequestId;

#[derive(Debug, Default)]
struct Trips {
    /// The replicas that have not answered, each with the time at which it was asked.
    open: SmallVec<[(NodeId, SimTime); 3]>,
    longest: Option<Span>,
    has_outcome: bool,
}

/// Tracks the round trips of gets. A get yields its sample when it has its outcome and all answers, or at its timeout.
#[derive(Debug)]
pub(super) struct RoundTrips {
    timeout: Span,
    reads: Map<u64, Trips>,
    /// The start time and id of each get, in order, beginning with the oldest get that has not yielded its sample.
    begun: VecDeque<(SimTime, u64)>,
}

impl RoundTrips {
    pub fn new(timeout: Span) -> RoundTrips {
        RoundTrips { timeout, reads: Map::default(), begun: VecDeque::new() }
    }

    pub fn sent(&mut self, now: SimTime, read: RequestId, to: NodeId) {
        if self.reads.get(&read.0).is_none() {
            self.begun.push_back((now, read.0));
        }
        self.reads.entry(read.0).or_default().open.push((to, now));
    }

    /// Records a replica's answer. Returns the get's sample if the get is now complete.
    pub fn answered(&mut self, now: SimTime, read: RequestId, from: NodeId, is_error: bool) -> Option<Span> {
        // The get may have yielded its sample already, and the answer may be a duplicate.
        let trips = self.reads.get_mut(&read.0)?;
        let (_, asked_at) = trips.open.remove(trips.open.iter().position(|(node, _)| *node == from)?);
        trips.longest = trips.longest.max((!is_error).then(|| now.since(asked_at)));
        self.take_if_complete(read)
    }

    /// Records that the client has its reply. Returns the get's sample if no answer is outstanding.
    pub fn has_outcome(&mut self, read: RequestId) -> Option<Span> {
        // An overdue get has yielded its sample already.
        self.reads.get_mut(&read.0)?.has_outcome = true;
        self.take_if_complete(read)
    }

    fn take_if_complete(&mut self, read: RequestId) -> Option<Span> {
        let trips = self.reads.get(&read.0).expect("the caller found it");
        if !trips.has_outcome || !trips.open.is_empty() {
            return None;
        }
        self.reads.remove(&read.0).expect("it was there just now").longest
    }

    /// Removes and returns the sample of the next get whose timeout has passed, if there is such a get.
    pub fn next_overdue(&mut self, now: SimTime) -> Option<Span> {
        while let Some(&(began_at, read)) = self.begun.front()
            && (now.since(began_at) > self.timeout || self.reads.get(&read).is_none())
        {
            self.begun.pop_front();
            if let Some(sample) = self.reads.remove(&read).and_then(|trips| trips.longest) {
                return Some(sample);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_is_the_longest_trip_and_never_the_wait_before_a_hedge() {
        let at = |ms| SimTime::ZERO + Span::from_ms(ms);
        let (mut trips, [a, b, c]) = (RoundTrips::new(Span::from_ms(100)), [0, 1, 2].map(NodeId));
        for read in [1, 2].map(RequestId) {
            trips.sent(at(0), read, a);
            trips.sent(at(0), read, b);
            assert_eq!(trips.answered(at(2), read, a, false), None);
            trips.sent(at(10), read, c);
            assert_eq!(trips.answered(at(13), read, c, false), None);
            assert_eq!(trips.has_outcome(read), None);
        }
        assert_eq!(trips.answered(at(40), RequestId(1), b, false), Some(Span::from_ms(40)), "a late reply counts");
        assert_eq!(trips.next_overdue(at(100)), None);
        assert_eq!(trips.next_overdue(at(101)), Some(Span::from_ms(3)), "one that never comes does not");
        assert_eq!(trips.next_overdue(at(101)), None);
    }
}
