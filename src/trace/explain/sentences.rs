//! Formats the clauses and sentences that make up an explanation.

use super::tracker::{ReplicaEvent, TrackedOp, WriteTracker};
use super::{StaleReadCause, TimedClause};
use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::time::SimTime;
use crate::measure::humanize::timestamp;
use crate::network::DropReason;
use crate::protocol::disk::DiskFate;
use crate::protocol::operation::Outcome;
use crate::trace::op_kind_name;
use crate::version::{Scheme, Version};
use crate::workload::OpKind;
use dynamo_sim_data::narration::names::parent_op;

/// Joins items as `a`, `a and b` or `a, b and c`. An empty list yields `no replica`.
pub(crate) fn join_with_and(mut items: Vec<String>) -> String {
    let last = items.pop().unwrap_or_else(|| "no replica".into());
    if items.is_empty() { last } else { format!("{} and {last}", items.join(", ")) }
}

impl WriteTracker<'_> {
    pub(super) fn node_name(&self, node: NodeId) -> String {
        self.names.node(node)
    }

    /// Describes each operation on the tracked key, including its values, in start order.
    pub fn describe_operations(&self) -> Vec<String> {
        let descriptions =
            self.tracked_operations().filter(|operation| operation.id == parent_op(operation.id)).map(|first| {
                let values: Vec<_> = first.read.iter().map(|version| self.names.value(version.value())).collect();
                let values = if values.is_empty() { "nothing".into() } else { join_with_and(values) };
                let Some(put) =
                    self.tracked_operations().find(|other| other.id != first.id && parent_op(other.id) == first.id)
                else {
                    let is_read = first.kind == OpKind::Get && first.outcome() == Some(Outcome::Ok);
                    let result = if is_read { format!(", and returns {values}") } else { String::new() };
                    return self.describe_operation(first) + &result + &self.suspicion_clause(first);
                };
                let client = self.names.session(first.id.session());
                let key = self.names.key(first.key);
                let quorum = self.describe_quorum(first);
                let value = self.value_suffix(put);
                let outcome = self.describe_outcome(put);
                format!(
                    "{client}'s update reads {key} = {values} from {quorum}, and its write of {key}{value}{outcome}{}",
                    self.suspicion_clause(put)
                )
            });
        descriptions.collect()
    }

    /// Returns a clause such as `; n1 suspects n2` if the coordinator used stand-ins for owners that it suspected, and
    /// an empty string otherwise.
    fn suspicion_clause(&self, operation: &TrackedOp) -> String {
        let suspects: Vec<_> = operation.suspected.iter().map(|node| self.node_name(*node)).collect();
        match operation.coordinator {
            Some(node) if !suspects.is_empty() && operation.has_stand_in() => {
                format!("; {} suspects {}", self.node_name(node), join_with_and(suspects))
            }
            _ => String::new(),
        }
    }

    /// Returns ` = value` for a scripted put. The values of client groups are meaningless numbers, so they are omitted.
    fn value_suffix(&self, operation: &TrackedOp) -> String {
        let version =
            operation.version.as_ref().filter(|version| operation.id.is_scripted() && !version.is_tombstone());
        version.map_or(String::new(), |version| format!(" = {}", self.names.value(version.value())))
    }

    /// Returns a noun phrase for an operation, such as `ann's put of K = v1`.
    pub(super) fn subject(&self, operation: &TrackedOp) -> String {
        let client = self.names.session(operation.id.session());
        let key = self.names.key(operation.key);
        let value = self.value_suffix(operation);
        match operation.kind {
            OpKind::Get if operation.is_part => format!("the read in {client}'s update of {key}"),
            _ if operation.is_part => format!("{client}'s update of {key}{value}"),
            kind => format!("{client}'s {} of {key}{value}", op_kind_name(kind)),
        }
    }

    /// Returns the subject, with the send time appended if it would otherwise equal that of `other`.
    fn distinct_subject(&self, operation: &TrackedOp, other: &TrackedOp) -> String {
        let subject = self.subject(operation);
        if subject == self.subject(other) {
            format!("{subject} (sent at {})", timestamp(operation.started_at))
        } else {
            subject
        }
    }

    /// Lists the replicas that counted towards an operation's quorum, with stand-ins last.
    pub(super) fn describe_quorum(&self, operation: &TrackedOp) -> String {
        let name = |(position, node): (usize, &NodeId)| {
            let name = self.node_name(*node);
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
            operation.quorum_replicas.iter().enumerate().partition(|(position, _)| operation.is_stand_in(*position));
        join_with_and(owners.into_iter().chain(stand_ins).map(name).collect())
    }

    pub(super) fn describe_operation(&self, operation: &TrackedOp) -> String {
        self.subject(operation) + &self.describe_outcome(operation)
    }

    /// Describes how an operation ended, and through which coordinator and replicas.
    fn describe_outcome(&self, operation: &TrackedOp) -> String {
        let (through, result) = self.outcome_phrases(operation);
        format!("{through} {result}")
    }

    /// Returns the phrase that names an operation's coordinator, and the phrase that says how the operation ended.
    fn outcome_phrases(&self, operation: &TrackedOp) -> (String, String) {
        let through = operation.coordinator.map_or(String::new(), |node| format!(" via {}", self.node_name(node)));
        let result = match (operation.outcome(), operation.kind) {
            (Some(Outcome::Ok), OpKind::Get) => format!("is served by {}", self.describe_quorum(operation)),
            (Some(Outcome::Ok), _) => format!("is acknowledged by {}", self.describe_quorum(operation)),
            (Some(Outcome::Timeout), _) => "times out".into(),
            (Some(outcome), _) => format!("fails with `{}`", outcome.word()),
            (None, _) => "is still in flight".into(),
        };
        (through, result)
    }

    pub(super) fn write_event(&self, write: &TrackedOp) -> TimedClause {
        let (through, result) = self.outcome_phrases(write);
        (write.started_at, format!("{} is sent{through} and {result}", self.subject(write)))
    }

    /// Describes why `node` lacks a write at time `until`.
    pub(super) fn absence_event(&self, write: &TrackedOp, node: NodeId, until: SimTime) -> TimedClause {
        let name = self.node_name(node);
        let Some((time, fate)) = write.last_event(node, until) else {
            let reason = match write.coordinator {
                Some(coordinator) if write.suspected.contains(&node) => {
                    format!("{} suspects that it is down", self.node_name(coordinator))
                }
                _ if !write.owners.contains(&node) => "it does not own the key at that time".into(),
                _ => "no message is sent to it".into(),
            };
            return (write.started_at, format!("{name} does not receive the write because {reason}"));
        };
        let later = write
            .replica_events
            .iter()
            .find(|(time, replica, fate)| *replica == node && *time > until && *fate == ReplicaEvent::Stored);
        let later = later
            .map_or(String::new(), |(time, ..)| format!("; the write is not stored there until {}", timestamp(*time)));
        let clause = match fate {
            ReplicaEvent::Sent => format!("the write to {name} is still in flight"),
            ReplicaEvent::Dropped(DropReason::Cut) => format!("a network partition blocks the write to {name}"),
            ReplicaEvent::Dropped(_) => format!("the write to {name} is lost in the network"),
            ReplicaEvent::ReceiverDown => format!("{name} is down and misses the write"),
            ReplicaEvent::ReceiverPaused => format!("{name} is paused and has not processed the write yet"),
            ReplicaEvent::Received => format!("{name} has received the write but not stored it"),
            ReplicaEvent::Shed => format!("{name} drops the write due to overload or an expired deadline"),
            ReplicaEvent::Stored => format!("{name} stores the write"),
            ReplicaEvent::Hinted(owner) => format!("{name} keeps the write as a hint for {}", self.node_name(owner)),
            ReplicaEvent::Displaced(winner) => {
                let kept = self.describe_replacement(winner, write);
                format!("{name} treats {} as superseded and keeps {kept}", self.subject(write))
            }
            ReplicaEvent::Destroyed(DiskFate::Lost) => format!("{name} loses its disk, including the write"),
            ReplicaEvent::Destroyed(DiskFate::TailLost) => {
                format!("{name} loses power before flushing the write")
            }
            ReplicaEvent::Destroyed(DiskFate::Kept) => format!("{name} crashes while the write is only in memory"),
            ReplicaEvent::Discarded if write.is_delete() => format!("{name} discards the tombstone"),
            ReplicaEvent::Discarded => format!("{name} discards the write"),
            ReplicaEvent::HintDropped => format!("the hint for the write expires on {name}"),
            ReplicaEvent::HandedOff => format!("{name} hands the write off to an owner and deletes its own copy"),
            ReplicaEvent::CleanedUp => format!("a cleanup on {name} deletes the write"),
        };
        let is_pending = matches!(fate, ReplicaEvent::Sent | ReplicaEvent::Received) && until != SimTime::MAX;
        (if is_pending { until } else { time }, clause + &later)
    }

    fn describe_replacement(&self, winner: OpId, write: &TrackedOp) -> String {
        self.operation(winner).map_or("an older version".into(), |winner| self.distinct_subject(winner, write))
    }

    /// Describes the event in which the last replica drops `write` in favour of `winner`.
    pub(super) fn displacement_event(&self, write: &TrackedOp, winner: &TrackedOp) -> Option<TimedClause> {
        let (time, node, _) =
            write.replica_events.iter().rfind(|(.., fate)| matches!(fate, ReplicaEvent::Displaced(_)))?;
        let kept = self.distinct_subject(winner, write);
        let dropped = self.distinct_subject(write, winner);
        Some((*time, format!("{} is the last replica to drop {dropped}; it keeps {kept}", self.node_name(*node))))
    }

    pub(super) fn describe_cause(&self, read: &TrackedOp, write: &TrackedOp) -> String {
        let cause = self.classify_miss(read, write);
        let r = read.quorum_replicas.len();
        let w = write.quorum_replicas.len();
        let n = write.owners.len();
        match self.find_hiding_write(read, write) {
            Some(hiding_write) => self.describe_hiding(write, hiding_write),
            None if cause == StaleReadCause::OwnersChanged
                && read.owners.iter().all(|node| write.owners.contains(node)) =>
            {
                "the key's owners are changing, and only one of the two coordinators has seen the latest membership \
                 change"
                    .into()
            }
            None if cause == StaleReadCause::NoOverlap && r + w <= n => {
                format!("{} (R = {r}, W = {w}, N = {n})", cause.description())
            }
            None if cause == StaleReadCause::NoOverlap
                && read.quorum_replicas.iter().all(|node| !write.quorum_replicas.contains(node)) =>
            {
                "the read and the write were served by different replicas".into()
            }
            None if cause == StaleReadCause::NoOverlap => {
                "none of the replicas that responded had the write at that time".into()
            }
            None => cause.description().into(),
        }
    }

    /// Describes why replicas prefer `hiding_write` although it was not entitled to replace `write`.
    pub(super) fn describe_hiding(&self, write: &TrackedOp, hiding_write: &TrackedOp) -> String {
        let winner = self.distinct_subject(hiding_write, write);
        let loser = self.distinct_subject(write, hiding_write);
        let stamps = [write, hiding_write].map(|operation| operation.version.as_ref().map(Version::stamp));
        let skews = [write.skew.filter(|skew| !skew.has_ended), hiding_write.skew];
        let skew = skews.into_iter().flatten().max_by_key(|skew| !skew.has_ended).map(|skew| {
            let description = self.names.action(&self.names.config.steps[skew.step as usize].action);
            if skew.has_ended {
                format!("{description} until just before that write; its timestamps never decrease, so they stay ahead")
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
            Scheme::LastWriteWins if hiding_write.ended_at() <= write.started_at => {
                let skew_suffix = skew.map_or(String::new(), |skew| format!(" ({skew})"));
                format!("{winner} came first but has the higher timestamp{skew_suffix}, so it wins over {loser}")
            }
            Scheme::LastWriteWins => format!("{winner} had not seen {loser}, and only the higher timestamp is kept"),
            _ if is_truncated => format!("a truncated vector clock makes {winner} appear to supersede {loser}"),
            Scheme::VectorClock { .. } if hiding_write.ended_at() <= write.started_at => {
                format!(
                    "{loser} came after {winner} but gets an equal or lower vector clock, so replicas ignore it as \
                     outdated"
                )
            }
            Scheme::VectorClock { .. } => {
                format!(
                    "{winner} had not seen {loser} but replaces it, because vector clocks have one counter per \
                     coordinator"
                )
            }
            Scheme::Dotted => {
                format!(
                    "{winner} had not seen {loser} but appears to supersede it, because another write reused the \
                     same version ID (dot)"
                )
            }
        }
    }

    /// Describes what happened to the copies of a write that no other write replaced.
    pub(super) fn describe_loss(&self, write: &TrackedOp) -> String {
        let reasons = write.involved_nodes().filter_map(|node| match write.last_event(node, SimTime::MAX)?.1 {
            ReplicaEvent::Destroyed(DiskFate::Lost) => Some("lost with a disk"),
            ReplicaEvent::Destroyed(_) => Some("acknowledged but not yet flushed when its node went down"),
            ReplicaEvent::Discarded | ReplicaEvent::CleanedUp => Some("discarded"),
            ReplicaEvent::HintDropped => Some("held as a hint that expired before delivery"),
            ReplicaEvent::Stored => Some("left on a non-owner that never handed it off"),
            ReplicaEvent::Hinted(_) => Some("held as a hint that never reached an owner"),
            _ => None,
        });
        match Vec::from_iter(std::collections::BTreeSet::from_iter(reasons)) {
            reasons if reasons.is_empty() => "the write was acknowledged although no replica had stored it".into(),
            reasons => format!("each copy of the write was {}", reasons.join(", or ")),
        }
    }
}
