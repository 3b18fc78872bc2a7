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
use crate::version::{Order, order};
pub(crate) use causes::StaleReadCause;
pub(crate) use sentences::join_with_and;
use tracker::TrackedOp;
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
type TimedClause = (SimTime, String);

impl Explanation {
    fn new(mut events: Vec<TimedClause>, cause: String) -> Explanation {
        sort::by_key(&mut events, |(time, _)| *time);
        let sentence =
            |(time, clause): TimedClause| format!("At {} {clause}.", crate::measure::humanize::timestamp(time));
        Explanation { events: events.into_iter().map(sentence).collect(), cause }
    }
}

impl WriteTracker<'_> {
    /// Returns whether violations of `property` come down to a missing write, and can therefore be explained.
    pub const fn can_explain(property: Property) -> bool {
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
                missed.or_else(|| self.reads().find_map(|read| self.explain_reappearance(read)))
            }
            NoLostAcknowledgedWrites | RecreatedKeysSurvive | PruningIsSafe => Some(self.explain_loss(write?)),
            MonotonicWrites | WritesFollowReads => {
                self.explain_order(write?, property, (site.nodes.first().copied(), time))
            }
            Convergence | NewestWriteWins => self.explain_divergence(&site.nodes, time),
            NoResurrectedDeletes => self.explain_resurrection(time),
            _ => None,
        }
    }

    /// Explains divergence by the latest write that some node holds but one of `replicas` lacks.
    fn explain_divergence(&self, replicas: &[NodeId], time: SimTime) -> Option<Explanation> {
        for write in self.writes().rev() {
            let is_held = write.involved_nodes().any(|node| write.is_held_by(node, time));
            if is_held && let Some(node) = replicas.iter().find(|node| !write.is_held_by(**node, time)) {
                let events = vec![self.write_event(write), self.absence_event(write, *node, time)];
                let cause =
                    "no hint, read repair or anti-entropy delivered the write to that replica before the run ended";
                return Some(Explanation::new(events, cause.into()));
            }
        }
        None
    }

    fn explain_resurrection(&self, time: SimTime) -> Option<Explanation> {
        let delete = self.writes().rfind(|write| write.is_delete() && write.succeeded_by(time))?;
        if self.replacing_write(delete).is_some_and(|replacement| replacement.started_at < delete.started_at) {
            return Some(self.explain_loss(delete));
        }
        let mut events: Vec<_> = delete.involved_nodes().map(|node| self.absence_event(delete, node, time)).collect();
        events.push(self.write_event(delete));
        let cause = "the tombstones were discarded while a replica still had the old value, which then spread again";
        Some(Explanation::new(events, cause.into()))
    }

    /// Returns a one-line explanation of why a read that has just finished is stale.
    pub fn stale_read_summary(&self, read: OpId) -> Option<String> {
        let read = self.operation(read)?;
        let (write, _) = self.find_missed_write(read, Property::Regular)?;
        let write_quorum = self.describe_quorum(write);
        let read_quorum = self.describe_quorum(read);
        Some(format!(
            "{write_quorum} acknowledged the write and {read_quorum} served the read; {}",
            self.describe_cause(read, write)
        ))
    }

    fn explain_read(&self, read: &TrackedOp, property: Property) -> Option<Explanation> {
        let Some((write, earlier)) = self.find_missed_write(read, property) else {
            return if property == Property::Linearizable { None } else { self.explain_missing_initial_value(read) };
        };
        let mut events = vec![self.write_event(write)];
        events.extend(self.find_hiding_write(read, write).map(|hiding_write| self.write_event(hiding_write)));
        events.extend(earlier.map(|earlier| {
            (earlier.served_at(), format!("{}, and returns the write", self.describe_operation(earlier)))
        }));
        let lacking = read.quorum_replicas.iter().filter(|node| !write.is_held_by(**node, read.responded_at(**node)));
        events.extend(lacking.map(|node| self.absence_event(write, *node, read.responded_at(*node))));
        events.push((read.served_at(), format!("{}, and misses the write", self.describe_operation(read))));
        Some(Explanation::new(events, self.describe_cause(read, write)))
    }

    /// Explains a read that returns an already replaced write, because a second version of that write was created.
    fn explain_reappearance(&self, read: &TrackedOp) -> Option<Explanation> {
        let mut repeated = self.writes().filter(|write| write.creations.len() > 1 && read.returned(write));
        let (write, successor) = repeated.find_map(|write| {
            let is_successor =
                |successor: &&TrackedOp| successor.started_at > write.started_at && self.may_replace(successor, write);
            let mut successors = self.writes().filter(is_successor);
            let successor =
                successors.find(|successor| successor.succeeded_by(read.started_at) || read.returned(successor))?;
            Some((write, successor))
        })?;

        let mut events = vec![self.write_event(write)];
        for (time, node) in &write.creations[1..] {
            events.push((*time, format!("{} coordinates the write again", self.node_name(*node))));
        }
        events.push((
            successor.started_at,
            format!("{}; it replaces the earlier write, but not its retry", self.write_event(successor).1),
        ));
        events.push((read.served_at(), format!("{}, and returns the write again", self.describe_operation(read))));
        let cause = "a write was applied a second time after a timeout, which restored the old value";
        Some(Explanation::new(events, cause.into()))
    }

    fn explain_missing_initial_value(&self, read: &TrackedOp) -> Option<Explanation> {
        let losses =
            read.quorum_replicas.iter().filter_map(|node| Some((self.disk_lost_at(*node, read.ended_at())?, *node)));
        let mut events: Vec<_> =
            losses.map(|(time, node)| (time, format!("{} loses its disk", self.node_name(node)))).collect();
        events.push((read.served_at(), format!("{}, and misses the initial value", self.describe_operation(read))));
        let cause = "every replica that responded had lost the key's initial value or never stored it";
        read.read.iter().all(|version| !version.is_initial()).then(|| Explanation::new(events, cause.into()))
    }

    fn explain_loss(&self, write: &TrackedOp) -> Explanation {
        let mut events = vec![self.write_event(write)];
        // A write survives in the writes that legitimately replaced it, so it is lost together with the last of them.
        let mut last = write;
        while let Some(next) =
            self.replacing_write(last).filter(|next| next.started_at > last.started_at && self.may_replace(next, last))
        {
            last = next;
        }
        if last.id != write.id {
            events.push((
                last.started_at,
                format!("{}; it legitimately supersedes the first write", self.write_event(last).1),
            ));
        }
        let Some(replacement) = self.replacing_write(last) else {
            events.extend(last.involved_nodes().map(|node| self.absence_event(last, node, SimTime::MAX)));
            return Explanation::new(events, self.describe_loss(last));
        };
        events.push(self.write_event(replacement));
        events.extend(self.displacement_event(last, replacement));
        Explanation::new(events, self.describe_hiding(last, replacement))
    }

    /// Explains why a node stored a write without an earlier one that the same session had written or read, or preferred
    /// the earlier one.
    fn explain_order(
        &self,
        later: &TrackedOp,
        property: Property,
        (node, time): (Option<NodeId>, SimTime),
    ) -> Option<Explanation> {
        let is_earlier_in_session = |operation: &&TrackedOp| {
            operation.id.session() == later.id.session() && operation.ended_at() <= later.started_at
        };
        let read =
            if property == Property::WritesFollowReads { self.reads().rfind(is_earlier_in_session) } else { None };
        let wins = |write: &TrackedOp| {
            let versions = write.version.as_ref().zip(later.version.as_ref());
            let scheme = self.names.config.node.versioning.scheme;
            versions
                .is_some_and(|(earlier, later)| matches!(order(earlier, later, scheme), Order::Equal | Order::After))
        };
        let earlier = match read {
            Some(read) => self.writes().rfind(|write| {
                read.returned(write) && (wins(write) || node.is_some_and(|node| !write.is_held_by(node, time)))
            })?,
            None => self.writes().filter(is_earlier_in_session).rfind(|write| write.outcome() == Some(Outcome::Ok))?,
        };
        let mut events = vec![self.write_event(earlier)];
        events.extend(
            read.map(|read| (read.served_at(), format!("{}, and returns the write", self.describe_operation(read)))),
        );
        if wins(earlier) {
            events.push(self.write_event(later));
            return Some(Explanation::new(events, self.describe_hiding(later, earlier)));
        }
        let node = node?;
        events.push(self.absence_event(earlier, node, time));
        events.push((time, format!("{} stores {}", self.node_name(node), self.subject(later))));
        Some(Explanation::new(
            events,
            format!(
                "{} stores the later write without the earlier write, although the later write does not supersede it",
                self.node_name(node)
            ),
        ))
    }
}
