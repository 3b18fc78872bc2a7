//! Explains why a read was stale or a write was lost: which replicas acknowledged the write, what happened to each
//! copy, and which replicas responded to the read.
//!
//! `tracker` observes the run, `causes` classifies missed writes, and `sentences` formats the text.

mod causes;
mod sentences;
mod tracker;

use crate::check::Property;
use crate::cluster::outcome::ViolationSite;
use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::sort;
use crate::kernel::time::SimTime;
use crate::protocol::operation::Outcome;
pub(crate) use causes::Cause;
pub(crate) use sentences::with_and;
use tracker::Operation;
pub(crate) use tracker::WriteTracker;

/// The events that led to a violation, and its cause.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Explanation {
    /// One sentence per event, in chronological order.
    pub events: Vec<String>,
    /// The mechanism, as the end of a sentence that begins with "because".
    pub cause: String,
}

/// The time of an event and a clause that describes it.
type Event = (SimTime, String);

impl Explanation {
    fn new(mut events: Vec<Event>, cause: String) -> Explanation {
        sort::by_key(&mut events, |(time, _)| *time);
        let sentence = |(time, clause): Event| format!("At {} {clause}.", crate::measure::humanize::timestamp(time));
        Explanation { events: events.into_iter().map(sentence).collect(), cause }
    }
}

impl WriteTracker<'_> {
    /// Returns whether violations of `property` come down to a missing write, and can therefore be explained.
    pub const fn explains(property: Property) -> bool {
        use Property::*;
        matches!(
            property,
            Regular | ReadYourWrites | MonotonicReads | Linearizable | MonotonicWrites | WritesFollowReads
        ) || matches!(property, NoLostAcknowledgedWrites | RecreatedKeysSurvive | PruningIsSafe)
            || matches!(property, Convergence | NewestWriteWins | NoResurrectedDeletes)
    }

    /// Explains a violation on the tracked key. Returns `None` if no missing write is found.
    pub fn explain(&self, property: Property, site: &ViolationSite) -> Option<Explanation> {
        use Property::*;
        let write = site.write.and_then(|write| self.operation(write));
        let time = site.at.unwrap_or(SimTime::MAX);
        match property {
            Regular | ReadYourWrites | MonotonicReads => {
                self.reads().filter(|read| read.ended_at() == time).find_map(|read| self.explain_read(read, property))
            }
            Linearizable => {
                let missed = self.reads().find_map(|read| self.explain_read(read, property));
                missed.or_else(|| self.reads().find_map(|read| self.explain_return(read)))
            }
            NoLostAcknowledgedWrites | RecreatedKeysSurvive | PruningIsSafe => Some(self.explain_loss(write?)),
            MonotonicWrites | WritesFollowReads => self.explain_order(write?, property, (*site.nodes.first()?, time)),
            Convergence | NewestWriteWins => self.explain_divergence(&site.nodes, time),
            NoResurrectedDeletes => self.explain_resurrection(time),
            _ => None,
        }
    }

    /// Explains divergence by the latest write that some node holds but one of `replicas` lacks.
    fn explain_divergence(&self, replicas: &[NodeId], time: SimTime) -> Option<Explanation> {
        for write in self.writes().rev() {
            let is_held = write.nodes().any(|node| write.is_on(node, time));
            if is_held && let Some(node) = replicas.iter().find(|node| !write.is_on(**node, time)) {
                let events = vec![self.write_event(write), self.absence(write, *node, time)];
                let cause = "no hint, read repair or anti-entropy has brought the write to that replica by the end";
                return Some(Explanation::new(events, cause.into()));
            }
        }
        None
    }

    fn explain_resurrection(&self, time: SimTime) -> Option<Explanation> {
        let delete = self.writes().rfind(|write| write.is_delete() && write.is_acknowledged_by(time))?;
        if self.rival_of(delete).is_some_and(|replacement| replacement.began < delete.began) {
            return Some(self.explain_loss(delete));
        }
        let mut events: Vec<_> = delete.nodes().map(|node| self.absence(delete, node, time)).collect();
        events.push(self.write_event(delete));
        let cause = "the tombstones were discarded while a replica still had the old value, which then spreads again";
        Some(Explanation::new(events, cause.into()))
    }

    /// Returns a one-line explanation of why a read that has just finished is stale.
    pub fn why_stale(&self, read: OpId) -> Option<String> {
        let read = self.operation(read)?;
        let (write, _) = self.missed_by(read, Property::Regular)?;
        let write_quorum = self.quorum(write);
        let read_quorum = self.quorum(read);
        Some(format!("{write_quorum} acknowledged it and {read_quorum} answered; {}", self.cause_in_words(read, write)))
    }

    fn explain_read(&self, read: &Operation, property: Property) -> Option<Explanation> {
        let Some((write, earlier)) = self.missed_by(read, property) else {
            return if property == Property::Linearizable { None } else { self.explain_missing_initial_value(read) };
        };
        let mut events = vec![self.write_event(write)];
        events.extend(self.hider(read, write).map(|hiding_write| self.write_event(hiding_write)));
        events.extend(
            earlier.map(|earlier| (earlier.ended_at(), format!("{}, and returns the write", self.clause(earlier)))),
        );
        let lacking = read.counted.iter().filter(|node| !write.is_on(**node, read.answered_at(**node)));
        events.extend(lacking.map(|node| self.absence(write, *node, read.answered_at(*node))));
        events.push((read.ended_at(), format!("{}, and misses the write", self.clause(read))));
        Some(Explanation::new(events, self.cause_in_words(read, write)))
    }

    /// Explains a read that returns an already replaced write, because a second version of that write was created.
    fn explain_return(&self, read: &Operation) -> Option<Explanation> {
        let mut repeated = self.writes().filter(|write| write.made.len() > 1 && read.returns(write));
        let (write, successor) = repeated.find_map(|write| {
            let is_successor =
                |successor: &&Operation| successor.began > write.began && self.replaces(successor, write);
            let mut successors = self.writes().filter(is_successor);
            let successor =
                successors.find(|successor| successor.is_acknowledged_by(read.began) || read.returns(successor))?;
            Some((write, successor))
        })?;

        let mut events = vec![self.write_event(write)];
        for (time, node) in &write.made[1..] {
            events.push((*time, format!("{} coordinates the write again", self.name(*node))));
        }
        events.push((
            successor.began,
            format!("{}; it replaces the first version of the write", self.write_event(successor).1),
        ));
        events.push((read.ended_at(), format!("{}, and returns the write again", self.clause(read))));
        let cause = "one write was coordinated twice after a timeout, and its second version brings the value back";
        Some(Explanation::new(events, cause.into()))
    }

    fn explain_missing_initial_value(&self, read: &Operation) -> Option<Explanation> {
        let losses = read.counted.iter().filter_map(|node| Some((self.disk_lost_at(*node, read.ended_at())?, *node)));
        let mut events: Vec<_> =
            losses.map(|(time, node)| (time, format!("{} loses its disk", self.name(node)))).collect();
        events.push((read.ended_at(), format!("{}, and misses the initial value", self.clause(read))));
        let cause = "each replica that answered has lost the key's initial value, or has never held it";
        read.read.iter().all(|version| !version.is_initial()).then(|| Explanation::new(events, cause.into()))
    }

    fn explain_loss(&self, write: &Operation) -> Explanation {
        let mut events = vec![self.write_event(write)];
        // A write survives in the writes that legitimately replaced it, so it is lost together with the last of them.
        let mut last = write;
        while let Some(next) = self.rival_of(last).filter(|next| next.began > last.began && self.replaces(next, last)) {
            last = next;
        }
        if last.id != write.id {
            events.push((last.began, format!("{}; it has the right to replace the first", self.write_event(last).1)));
        }
        let Some(replacement) = self.rival_of(last) else {
            events.extend(last.nodes().map(|node| self.absence(last, node, SimTime::MAX)));
            return Explanation::new(events, self.loss_in_words(last));
        };
        events.push(self.write_event(replacement));
        events.extend(self.displacement(last, replacement));
        Explanation::new(events, self.why_hidden(last, replacement))
    }

    /// Explains why a node stored a write without an earlier one that the same session had written or read.
    fn explain_order(
        &self,
        later: &Operation,
        property: Property,
        (node, time): (NodeId, SimTime),
    ) -> Option<Explanation> {
        let is_earlier_in_session = |operation: &&Operation| {
            operation.id.session() == later.id.session() && operation.ended_at() <= later.began
        };
        let read =
            if property == Property::WritesFollowReads { self.reads().rfind(is_earlier_in_session) } else { None };
        let earlier = match read {
            Some(read) => self.writes().rfind(|write| read.returns(write) && !write.is_on(node, time))?,
            None => self.writes().filter(is_earlier_in_session).rfind(|write| write.outcome() == Some(Outcome::Ok))?,
        };
        let mut events = vec![self.write_event(earlier), self.absence(earlier, node, time)];
        events.extend(read.map(|read| (read.ended_at(), format!("{}, and returns the write", self.clause(read)))));
        events.push((time, format!("{} stores {}", self.name(node), self.subject(later))));
        Some(Explanation::new(
            events,
            format!("{} stores the later write without the earlier one, which it does not replace", self.name(node)),
        ))
    }
}
