//! The writes of a key as their clients know them: those under way and the last that ended.

use smallvec::SmallVec;

use super::Fate;
use crate::check::judge::past::{Event, Past};
use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::prefetch::prefetch_entry;

/// Writes of a key that are remembered after their clients have heard how they ended: another coordinator may still be
/// asked for them.
pub(super) const ENDED: usize = 6;

/// A client's write of a key, whoever coordinates it and how often.
#[derive(Clone, Debug)]
pub(super) struct Request {
    op: OpId,
    /// What it is to replace, seen or not: under last write wins, all that was acknowledged when a put began.
    pub replaces: Option<Box<Past>>,
    /// Nothing until a coordinator has made a version.
    pub put: Option<Event>,
    pub fate: Fate,
    /// The coordinators that have answered `ok`, and which try.
    pub answered: SmallVec<[(NodeId, u16); 1]>,
}

/// The requests of one key.
#[derive(Clone, Default, Debug)]
pub(super) struct Requests {
    /// First those that ended, in a ring, then those under way.
    all: Vec<Request>,
    ended: u8,
    /// The place of the one that ended first, once there are [`ENDED`].
    oldest: u8,
}

impl Requests {
    pub fn begin(&mut self, op: OpId, replaces: Option<Box<Past>>) {
        self.all.push(Request { op, replaces, put: None, fate: Fate::Open, answered: SmallVec::new() });
    }

    /// Prefetches where the next request begins and where it ends.
    #[inline]
    pub fn prefetch(&self) {
        prefetch_entry(&self.all, self.all.len());
        prefetch_entry(&self.all, self.oldest.into());
    }

    pub fn find(&self, op: OpId) -> Option<&Request> {
        self.all.iter().rfind(|request| request.op == op)
    }

    pub fn find_mut(&mut self, op: OpId) -> Option<&mut Request> {
        self.all.iter_mut().rfind(|request| request.op == op)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Request> {
        self.all.iter()
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Request> {
        self.all.iter_mut()
    }

    /// The client of a request has heard how it ended. It takes the place of the one that ended first.
    pub fn end(&mut self, op: OpId, fate: Fate) {
        let ended = usize::from(self.ended);
        let Some(at) = self.all[ended..].iter().rposition(|request| request.op == op) else { return };
        let request = Request { fate, ..self.all.swap_remove(ended + at) };
        if ended < ENDED {
            self.all.insert(ended, request);
            self.ended += 1;
        } else {
            self.all[usize::from(self.oldest)] = request;
            self.oldest = (self.oldest + 1) % ENDED as u8;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::SessionId;

    #[test]
    fn the_last_that_ended_are_remembered_beside_those_under_way() {
        let op = |number| OpId::of_session(SessionId(1), number);
        let mut requests = Requests::default();
        let late = op(1_000);
        requests.begin(late, None);
        for number in 0..20 {
            requests.begin(op(number), None);
            requests.end(op(number), Fate::Unknown);
            let known = (0..20).filter(|&other| requests.find(op(other)).is_some());
            assert_eq!(known.collect::<Vec<_>>(), ((number + 1).saturating_sub(6)..=number).collect::<Vec<_>>());
            assert_eq!(requests.find(late).map(|request| request.fate), Some(Fate::Open));
        }
        requests.end(late, Fate::Refused);
        assert_eq!(requests.find(late).map(|request| request.fate), Some(Fate::Refused));
        assert!(requests.find(op(14)).is_none() && requests.find(op(15)).is_some());
    }
}
