//! Formats the clauses and sentences that make up an explanation.

use super::tracker::{Fate, Operation, WriteTracker};
use super::{Cause, Event};
use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::time::SimTime;
use crate::measure::humanize::timestamp;
use crate::network::DropReason;
use crate::protocol::disk::DiskFate;
use crate::protocol::operation::Outcome;
use crate::trace::verb;
use crate::version::{Scheme, Version};
use crate::workload::OpKind;
use dynamo_sim_data::narration::names::parent_op;

/// Joins items as `a`, `a and b` or `a, b and c`. An empty list yields `no replica`.
pub(crate) fn with_and(mut items: Vec<String>) -> String {
    let last = items.pop().unwrap_or_else(|| "no replica".into());
    if items.is_empty() { last } else { format!("{} and {last}", items.join(", ")) }
}

impl WriteTracker<'_> {
    pub(super) fn name(&self, node: NodeId) -> String {
        self.names.node(node)
    }

    /// Describes each operation on the tracked key, including its values, in start order.
    pub fn told(&self) -> Vec<String> {
        let descriptions = self.all().filter(|operation| operation.id == parent_op(operation.id)).map(|first| {
            let values: Vec<_> = first.read.iter().map(|version| self.names.value(version.value())).collect();
            let values = if values.is_empty() { "nothing".into() } else { with_and(values) };
            let Some(put) = self.all().find(|other| other.id != first.id && parent_op(other.id) == first.id) else {
                let is_read = first.kind == OpKind::Get && first.outcome() == Some(Outcome::Ok);
                let result = if is_read { format!(", and returns {values}") } else { String::new() };
                return self.clause(first) + &result + &self.suspicions(first);
            };
            let client = self.names.session(first.id.session());
            let key = self.names.key(first.key);
            let quorum = self.quorum(first);
            let value = self.value(put);
            let outcome = self.end(put);
            format!(
                "{client}'s update reads {key} = {values} from {quorum}, and its write of {key}{value}{outcome}{}",
                self.suspicions(put)
            )
        });
        descriptions.collect()
    }

    /// Returns a clause naming the suspected owners if stand-ins counted in their place, or an empty string.
    fn suspicions(&self, operation: &Operation) -> String {
        let suspects: Vec<_> = operation.suspected.iter().map(|node| self.name(*node)).collect();
        match operation.coordinator {
            Some(node) if !suspects.is_empty() && operation.has_stand_in() => {
                format!("; {} suspects {}", self.name(node), with_and(suspects))
            }
            _ => String::new(),
        }
    }

    /// Returns ` = value` for a scripted put. The values of client groups are meaningless numbers, so they are omitted.
    fn value(&self, operation: &Operation) -> String {
        let version =
            operation.version.as_ref().filter(|version| operation.id.is_scripted() && !version.is_tombstone());
        version.map_or(String::new(), |version| format!(" = {}", self.names.value(version.value())))
    }

    /// Returns a noun phrase for an operation, such as `ann's put of K = v1`.
    pub(super) fn subject(&self, operation: &Operation) -> String {
        let client = self.names.session(operation.id.session());
        let key = self.names.key(operation.key);
        let value = self.value(operation);
        match operation.kind {
            OpKind::Get if operation.is_part => format!("the read in {client}'s update of {key}"),
            _ if operation.is_part => format!("{client}'s update of {key}{value}"),
            kind => format!("{client}'s {} of {key}{value}", verb(kind)),
        }
    }

    /// Returns the subject, with the send time appended if it would otherwise equal that of `other`.
    fn distinct_subject(&self, operation: &Operation, other: &Operation) -> String {
        let subject = self.subject(operation);
        if subject == self.subject(other) {
            format!("{subject} (sent at {})", timestamp(operation.began))
        } else {
            subject
        }
    }

    /// Lists the replicas that counted towards an operation's quorum, with stand-ins last.
    pub(super) fn quorum(&self, operation: &Operation) -> String {
        let name = |(position, node): (usize, &NodeId)| {
            let name = self.name(*node);
            if operation.is_stand_in(position) && operation.owners.contains(node) {
                format!("a stand-in on {name}")
            } else if operation.is_stand_in(position) {
                format!("the stand-in {name}")
            } else if operation.pending.contains(node) {
                format!("the pending replica {name}")
            } else {
                name
            }
        };
        let (stand_ins, owners): (Vec<_>, Vec<_>) =
            operation.counted.iter().enumerate().partition(|(position, _)| operation.is_stand_in(*position));
        with_and(owners.into_iter().chain(stand_ins).map(name).collect())
    }

    pub(super) fn clause(&self, operation: &Operation) -> String {
        self.subject(operation) + &self.end(operation)
    }

    /// Describes how an operation ended, and through which coordinator and replicas.
    fn end(&self, operation: &Operation) -> String {
        let through = operation.coordinator.map_or(String::new(), |node| format!(" through {}", self.name(node)));
        let result = match (operation.outcome(), operation.kind) {
            (Some(Outcome::Ok), OpKind::Get) => format!("is answered by {}", self.quorum(operation)),
            (Some(Outcome::Ok), _) => format!("is acknowledged by {}", self.quorum(operation)),
            (Some(Outcome::Timeout), _) => "times out".into(),
            (Some(outcome), _) => format!("fails as `{}`", outcome.word()),
            (None, _) => "is under way".into(),
        };
        format!("{through} {result}")
    }

    pub(super) fn write_event(&self, write: &Operation) -> Event {
        (write.began, format!("{} is sent, and{}", self.subject(write), self.end(write)))
    }

    /// Describes why `node` lacks a write at time `until`.
    pub(super) fn absence(&self, write: &Operation, node: NodeId, until: SimTime) -> Event {
        let name = self.name(node);
        let Some((time, fate)) = write.fate_at(node, until) else {
            let reason = match write.coordinator {
                Some(coordinator) if write.suspected.contains(&node) => {
                    format!("{} suspects it of being down", self.name(coordinator))
                }
                _ if !write.owners.contains(&node) => "it does not own the key at that time".into(),
                _ => "no message to it gets under way".into(),
            };
            return (write.began, format!("{name} does not get the write, since {reason}"));
        };
        let later =
            write.fates.iter().find(|(time, replica, fate)| *replica == node && *time > until && *fate == Fate::Stored);
        let later = later.map_or(String::new(), |(time, ..)| format!("; it has it only at {}", timestamp(*time)));
        let clause = match fate {
            Fate::Sent => format!("the write to {name} is still on its way"),
            Fate::Dropped(DropReason::Cut) => format!("a network cut keeps the write from {name}"),
            Fate::Dropped(_) => format!("the write to {name} is lost in the network"),
            Fate::FindsItDown => format!("{name} is down, and misses the write"),
            Fate::FindsItPaused => format!("{name} is paused, and does not handle the write yet"),
            Fate::Arrives => format!("{name} has received the write, but has not stored it"),
            Fate::Shed => format!("{name} is overloaded or too late, and drops the write"),
            Fate::Stored => format!("{name} stores the write"),
            Fate::Hinted(owner) => format!("{name} keeps the write as a hint for {}", self.name(owner)),
            Fate::Displaced(winner) => {
                format!("{name} keeps {} in the place of the write", self.replacement(winner, write))
            }
            Fate::Destroyed(DiskFate::Lost) => format!("{name} loses its disk, and the write with it"),
            Fate::Destroyed(DiskFate::TailLost) => format!("{name} loses power before it has flushed the write"),
            Fate::Destroyed(DiskFate::Kept) => format!("{name} crashes while the write is only in its memory"),
            Fate::Discarded if write.is_delete() => format!("{name} discards the tombstone"),
            Fate::Discarded => format!("{name} discards the write"),
            Fate::HintDropped => format!("the hint in which {name} has kept the write expires"),
            Fate::HandedOver => format!("{name} hands the write over to an owner, and deletes its own copy"),
            Fate::CleanedUp => format!("a cleanup of {name} deletes the write"),
        };
        let is_pending = matches!(fate, Fate::Sent | Fate::Arrives) && until != SimTime::MAX;
        (if is_pending { until } else { time }, clause + &later)
    }

    fn replacement(&self, winner: OpId, write: &Operation) -> String {
        self.operation(winner).map_or("an older version".into(), |winner| self.distinct_subject(winner, write))
    }

    /// Describes the event in which the last replica drops `write` in favour of `winner`.
    pub(super) fn displacement(&self, write: &Operation, winner: &Operation) -> Option<Event> {
        let (time, ..) = write.fates.iter().rfind(|(.., fate)| matches!(fate, Fate::Displaced(_)))?;
        let kept = self.distinct_subject(winner, write);
        let dropped = self.distinct_subject(write, winner);
        Some((*time, format!("the last replica keeps {kept}, and drops {dropped}")))
    }

    pub(super) fn cause_in_words(&self, read: &Operation, write: &Operation) -> String {
        let cause = self.cause(read, write);
        let r = read.counted.len();
        let w = write.counted.len();
        let n = write.owners.len();
        match self.hider(read, write) {
            Some(hiding_write) => self.why_hidden(write, hiding_write),
            None if cause == Cause::OwnersChanged && read.owners.iter().all(|node| write.owners.contains(node)) => {
                "the owners of the key are changing, and only one of the two coordinators knows of the latest step"
                    .into()
            }
            None if cause == Cause::NoOverlap && r + w <= n => format!("{} (R = {r}, W = {w}, N = {n})", cause.words()),
            None if cause == Cause::NoOverlap && read.counted.iter().all(|node| !write.counted.contains(node)) => {
                "the read and the write were answered by different replicas".into()
            }
            None if cause == Cause::NoOverlap => "no replica that answered had the write at that moment".into(),
            None => cause.words().into(),
        }
    }

    /// Describes why replicas prefer `hiding_write` although it was not entitled to replace `write`.
    pub(super) fn why_hidden(&self, write: &Operation, hiding_write: &Operation) -> String {
        let winner = self.distinct_subject(hiding_write, write);
        let loser = self.distinct_subject(write, hiding_write);
        let stamps = [write, hiding_write].map(|operation| operation.version.as_ref().map(Version::stamp));
        let skews = [write.skew.filter(|skew| !skew.has_ended), hiding_write.skew];
        let skew = skews.into_iter().flatten().max_by_key(|skew| !skew.has_ended).map(|skew| {
            let description = self.names.action(&self.names.config.steps[skew.step as usize].action);
            if skew.has_ended {
                format!("{description} until shortly before, and its timestamps never go back")
            } else {
                description
            }
        });
        let is_truncated =
            [write, hiding_write].iter().any(|operation| operation.version.as_ref().is_some_and(Version::is_truncated));
        match self.names.config.node.versioning.scheme {
            Scheme::LastWriteWins if stamps[0] == stamps[1] => {
                format!("both writes have the same timestamp, and {winner} wins the tie")
            }
            Scheme::LastWriteWins if hiding_write.ended_at() <= write.began => {
                let skew_suffix = skew.map_or(String::new(), |skew| format!(" ({skew})"));
                format!("{winner} came first but has the higher timestamp{skew_suffix}, so it wins over {loser}")
            }
            Scheme::LastWriteWins => format!("{winner} had not seen {loser}, and only the higher timestamp is kept"),
            _ if is_truncated => format!("a truncated vector clock makes {winner} seem to have seen {loser}"),
            Scheme::VectorClock { .. } if hiding_write.ended_at() <= write.began => {
                format!(
                    "{loser} gets a vector clock that is not above that of {winner}, which came first, so replicas ignore it"
                )
            }
            Scheme::VectorClock { .. } => {
                format!("{winner} had not seen {loser}, but replaces it, since a vector clock counts per coordinator")
            }
            Scheme::Dotted => format!("{winner} had not seen {loser}, but its clock has that dot from another write"),
        }
    }

    /// Describes what happened to the copies of a write that no other write replaced.
    pub(super) fn loss_in_words(&self, write: &Operation) -> String {
        let reasons = write.nodes().filter_map(|node| match write.fate_at(node, SimTime::MAX)?.1 {
            Fate::Destroyed(DiskFate::Lost) => Some("lost with a disk"),
            Fate::Destroyed(_) => Some("acknowledged but not yet flushed when its node went down"),
            Fate::Discarded | Fate::CleanedUp => Some("discarded"),
            Fate::HintDropped => Some("a hint that expired before it was delivered"),
            Fate::Stored => Some("left on a non-owner that never hands it off"),
            Fate::Hinted(_) => Some("a hint that never reaches an owner"),
            _ => None,
        });
        match Vec::from_iter(std::collections::BTreeSet::from_iter(reasons)) {
            reasons if reasons.is_empty() => "the write was acknowledged although no replica had stored it".into(),
            reasons => format!("each copy of the write was {}", reasons.join(", or ")),
        }
    }
}
