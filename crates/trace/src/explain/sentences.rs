//! Words the steps of an explanation, and the requests that they mention.

use std::collections::BTreeSet;

use dynamo_sim_core::kernel::{NodeId, OpId, SimTime};
use dynamo_sim_core::measure::LossCause;
use dynamo_sim_core::measure::humanize::timestamp;
use dynamo_sim_core::network::DropReason;
use dynamo_sim_core::protocol::{Deletes, DiskFate, Outcome};
use dynamo_sim_core::workload::OpKind;

use super::failures::SilentNode;
use super::mechanism::Silence;
use super::steps::{Absence, Change, Event, Finding, Mention, Stage, Step};
use super::tracker::{ReplicaEvent, TrackedOp, WriteTracker};
use crate::node_events::applied_by_labels;
use crate::op_kind_name;

/// Joins items as `a`, `a and b` or `a, b and c`. An empty list yields `no replica`.
pub fn join_with_and(mut items: Vec<String>) -> String {
    let last = items.pop().unwrap_or_else(|| "no replica".into());
    if items.is_empty() { last } else { format!("{} and {last}", items.join(", ")) }
}

impl WriteTracker<'_> {
    pub(super) fn node_name(&self, node: NodeId) -> String {
        self.names.node(node)
    }

    pub(super) fn node_names(&self, nodes: impl IntoIterator<Item = NodeId>) -> String {
        let mut listed = BTreeSet::new();
        join_with_and(nodes.into_iter().filter(|node| listed.insert(*node)).map(|node| self.node_name(node)).collect())
    }

    /// Returns the verb for the crash of `node` at `time`.
    fn crash_verb(&self, node: NodeId, time: SimTime) -> &'static str {
        if self.data_losses.contains(&(time, node, DiskFate::TailLost)) { "loses power" } else { "crashes" }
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
        let key = self.names.key(operation.key);
        if operation.is_initial() {
            return format!("the initial value of {key}");
        }
        let client = self.names.session(operation.id.session());
        let value = self.value_suffix(operation);
        match operation.kind {
            OpKind::Get if operation.is_part => format!("the read in {client}'s update of {key}"),
            _ if operation.is_part => format!("{client}'s update of {key}{value}"),
            kind => format!("{client}'s {} of {key}{value}", op_kind_name(kind)),
        }
    }

    /// Returns the subject, with the send time appended if it would otherwise equal that of `other`.
    pub(super) fn distinct_subject(&self, operation: &TrackedOp, other: &TrackedOp) -> String {
        let subject = self.subject(operation);
        if subject == self.subject(other) { self.dated_subject(operation) } else { subject }
    }

    pub(super) fn dated_subject(&self, operation: &TrackedOp) -> String {
        format!("{} (sent at {})", self.subject(operation), timestamp(operation.started_at))
    }

    /// Lists the replicas that counted towards an operation's quorum, with stand-ins last.
    pub(super) fn describe_quorum(&self, operation: &TrackedOp) -> String {
        let name = |(position, node): (usize, &NodeId)| {
            let name = self.node_name(*node);
            if operation.is_stand_in(position) && operation.owners.contains(node) {
                format!("a stand-in on {name}")
            } else if operation.is_stand_in(position) {
                format!("the stand-in {name}")
            } else if operation.quorum_replicas[..position].contains(node) {
                format!("another vnode on {name}")
            } else if operation.pending.contains(node) {
                format!("the pending replica {name}")
            } else {
                name
            }
        };
        if operation.quorum_replicas.is_empty() {
            // A read at a local level in a region without replicas, or a write at the level `any`.
            return if operation.kind == OpKind::Get { "no replica" } else { "one replica or hint" }.into();
        }
        let (stand_ins, owners): (Vec<_>, Vec<_>) =
            operation.quorum_replicas.iter().enumerate().partition(|(position, _)| operation.is_stand_in(*position));
        join_with_and(owners.into_iter().chain(stand_ins).map(name).collect())
    }

    /// Returns the phrase that names an operation's coordinator, and the phrase that says how the operation ended.
    fn outcome_phrases(&self, operation: &TrackedOp) -> (String, String) {
        let through = match operation.coordinator {
            // A client that coordinates its own requests has an ID after those of the nodes.
            Some(node) if node.index() < self.names.config.node_names.len() => format!(" via {}", self.node_name(node)),
            _ => String::new(),
        };
        let result = match (operation.outcome(), operation.kind) {
            (Some(Outcome::Ok), OpKind::Get) => format!("is served by {}", self.describe_quorum(operation)),
            (Some(Outcome::Ok), _) => format!("is acknowledged by {}", self.describe_quorum(operation)),
            (Some(Outcome::Timeout), _) => "times out".into(),
            (Some(outcome), _) => format!("fails with `{}`", outcome.word()),
            (None, _) => "is still in flight".into(),
        };
        (through, result)
    }

    /// Turns a step into a clause.
    pub(super) fn clause(&self, step: &Step) -> String {
        match &step.event {
            Event::Request(op, stage) => self.stage_clause(self.tracked(*op), *stage),
            Event::Read(read, finding) => self.read_clause(self.tracked(*read), *finding),
            Event::Replica(node, change) => self.change_clause(step.at, *node, *change),
            Event::RunEnds { value, holders, lacking } => {
                let lacking = lacking.map_or(String::new(), |node| format!(", but not on {}", self.node_name(node)));
                format!("the run ends with {} on {}{lacking}", self.noun(*value), self.node_names(holders.clone()))
            }
        }
    }

    fn tracked(&self, op: OpId) -> &TrackedOp {
        self.operation(op).expect("a step refers to operations on the tracked key")
    }

    fn noun(&self, mention: Mention) -> String {
        match mention {
            Mention::TheWrite => "the write".into(),
            Mention::TheDelete => "the delete".into(),
            Mention::TheNewerWrite => "the newer write".into(),
            Mention::TheInitialValue => "the initial value".into(),
            Mention::Subject(op) => self.subject(self.tracked(op)),
            Mention::Distinct(op, other) => self.distinct_subject(self.tracked(op), self.tracked(other)),
            Mention::Dated(op) => self.dated_subject(self.tracked(op)),
            Mention::ValueOf(op, other) => format!("the value of {}", self.noun(Mention::Distinct(op, other))),
            Mention::RemovedItem(op, other) => {
                format!("the item that {} had removed", self.noun(Mention::Distinct(op, other)))
            }
        }
    }

    fn stage_clause(&self, request: &TrackedOp, stage: Stage) -> String {
        let plain = self.subject(request);
        let is_namesake = |other: &TrackedOp| {
            let last_stage = request.ended_at().max(request.coordinated_at());
            let overlaps = other.started_at <= last_stage && request.started_at <= other.ended_at();
            other.id != request.id && overlaps && self.subject(other) == plain
        };
        let subject = if self.writes().any(is_namesake) { self.dated_subject(request) } else { plain.clone() };
        let (through, result) = self.outcome_phrases(request);
        let suspicions = self.suspicion_clause(request);
        match stage {
            Stage::Sent { is_whole, supersedes } => {
                let course = if is_whole { format!("{through} and {result}{suspicions}") } else { String::new() };
                let earlier = supersedes.map(|earlier| self.noun(Mention::Distinct(earlier, request.id)));
                let remark = earlier.map_or(String::new(), |earlier| format!("; it legitimately supersedes {earlier}"));
                format!("{plain} is sent{course}{remark}")
            }
            Stage::Retried => format!("{subject} is retried"),
            Stage::HeldUp(node) => format!("{} is paused when it receives {subject}", self.node_name(node)),
            Stage::Forwarded { from, to } => {
                format!("{} forwards {subject} to {}", self.node_name(from), self.node_name(to))
            }
            Stage::Coordinated(index) => {
                let (_, node, version) = &request.creations[index];
                let again = match request.creations[..index].last() {
                    None => "",
                    Some((.., earlier)) if !self.uses_timestamps() || earlier.stamp() == version.stamp() => " again",
                    Some(_) => " again, with a new timestamp",
                };
                format!("{} coordinates {subject}{again}", self.node_name(*node))
            }
            Stage::Ended => format!("{subject} {result}{suspicions}"),
        }
    }

    fn read_clause(&self, read: &TrackedOp, finding: Finding) -> String {
        let result = match finding {
            Finding::ReturnsValues if read.read.is_empty() => "returns nothing".into(),
            Finding::ReturnsValues => {
                let values = read.read.iter().map(|version| self.names.value(version.value()));
                format!("returns {}", join_with_and(values.collect()))
            }
            Finding::Returns(it) => format!("returns {}", self.noun(it)),
            Finding::ReturnsAgain(it) => format!("returns {} again", self.noun(it)),
            Finding::ReturnsOnly { returned, missed } => {
                format!("returns {}, but not {}", self.noun(returned), self.noun(missed))
            }
            Finding::ReturnsTwoVersions => "returns two versions of the write".into(),
            Finding::ReturnsSiblings => format!("returns {} siblings, which the client merges", read.read.len()),
            Finding::Misses(it) => format!("misses {}", self.noun(it)),
            Finding::DoesNotSee(it) => format!("does not see {}", self.noun(it)),
        };
        let retries = Vec::from_iter(read.resends.iter().map(|time| timestamp(*time)));
        let history = match retries[..] {
            [] => String::new(),
            _ => format!("; it was sent at {}, and retried at {}", timestamp(read.started_at), join_with_and(retries)),
        };
        let (through, outcome) = self.outcome_phrases(read);
        format!("{}{through} {outcome}, and {result}{}{history}", self.subject(read), self.suspicion_clause(read))
    }

    fn change_clause(&self, at: SimTime, node: NodeId, change: Change) -> String {
        let name = self.node_name(node);
        match change {
            Change::Lacks { write, it, reason, replaced } => {
                let mut clause = self.absence_clause((self.tracked(write), &self.noun(it)), (at, node), reason);
                if self.past_hint_window.contains(&(write, node)) {
                    clause += "; no hint is stored, because the outage has outlasted the hint window";
                }
                match replaced {
                    Some(earlier) => format!("{clause}; on {name}, it had replaced {}", self.noun(earlier)),
                    None => clause,
                }
            }
            Change::Refuses(it, refusal) => format!("{name} refuses {} because {}", self.noun(it), refusal.reason()),
            Change::LosesDisk => format!("{name} loses its disk"),
            Change::StaysDown => format!("{name} stops for the rest of the run"),
            Change::IsSilent(request, silent) => self.silence_clause(self.tracked(request), silent),
            Change::HasReplicas { count, of } => {
                format!("{name} has {count} of the {of} replicas of the key, on different vnodes")
            }
            Change::Drops { dropped, kept } => {
                format!("{name} drops {} in favour of {}", self.noun(dropped), self.noun(kept))
            }
            Change::Restores { undone, value } => {
                let crashes = self.crash_verb(node, at);
                format!("{name} {crashes} before flushing {}, and has {} again", self.noun(undone), self.noun(value))
            }
            Change::Obtains { write, it, event } => {
                let write = self.tracked(write);
                let it = self.noun(it);
                let repair = write.repairs.iter().find(|(time, replica, _)| (*time, *replica) == (at, node));
                let how = repair.map_or("", |(.., by)| applied_by_labels(*by).1);
                let before = write.last_event(node, SimTime(at.0.saturating_sub(1)));
                let was_stored = matches!(before, Some((_, ReplicaEvent::Stored | ReplicaEvent::Restored)));
                match event {
                    ReplicaEvent::Hinted(owner) if was_stored => {
                        format!("{name} no longer stores {it}, but has it as a hint for {}", self.node_name(owner))
                    }
                    ReplicaEvent::Hinted(owner) => {
                        format!("{name} keeps {it} as a hint for {}{how}", self.node_name(owner))
                    }
                    _ => format!("{name} stores {it}{how}"),
                }
            }
        }
    }

    fn silence_clause(&self, request: &TrackedOp, silent: SilentNode) -> String {
        let name = self.node_name(silent.node);
        let message =
            if silent.has_responded { format!("the response of {name}") } else { format!("the request to {name}") };
        match silent.why {
            Silence::Partition => format!("a network partition blocks {message}"),
            Silence::LostMessage => format!("{message} is lost in the network"),
            Silence::Down => format!("{name} is down, and does not respond"),
            Silence::Paused => format!("{name} is paused, and does not respond"),
            Silence::Suspected => {
                let coordinator = request.coordinator.map_or("the coordinator".into(), |node| self.node_name(node));
                format!("{coordinator} suspects that {name} is down, and does not ask it")
            }
            Silence::Slow if silent.has_responded => format!("{message} is still in flight"),
            Silence::Slow => format!("{name} has not responded yet"),
            Silence::Unserved => format!("{name} has received the request, but has not served it yet"),
            Silence::NotReached => format!("the write has not been passed on to {name}"),
        }
    }

    /// Describes why a node lacks a write, which is called `it`.
    fn absence_clause(&self, (write, it): (&TrackedOp, &str), site: (SimTime, NodeId), reason: Absence) -> String {
        let name = self.node_name(site.1);
        let unsent = |reason: &str| format!("{name} does not receive {it} because {reason}");
        match reason {
            Absence::CoordinatedOnly => format!("{name} has coordinated {it} but not stored it"),
            Absence::SentLater(time) => format!("{it} is not sent to {name} until {}", timestamp(time)),
            Absence::ForwardedOnly => format!("{name} only forwards {it}, because it does not own the key"),
            Absence::SuspectedBy(node) => unsent(&format!("{} suspects that it is down", self.node_name(node))),
            Absence::NotOwner if self.has_ring_changed() => unsent("it does not own the key at that time"),
            Absence::NotOwner => unsent("it does not own the key"),
            Absence::EarlierRing(node) => unsent(&format!("{} still uses an earlier ring", self.node_name(node))),
            Absence::NotSent => unsent("the coordinator sends it no message of its own"),
            Absence::NeverStored => format!("{name} receives {it}, but never stores it"),
            Absence::Fate(fate, None) => self.fate_clause((write, it), site, fate),
            Absence::Fate(fate, Some(stored_at)) => {
                let again = if fate.is_message_event() { "" } else { " again" };
                let clause = self.fate_clause((write, it), site, fate);
                format!("{clause}; {it} is not stored there{again} until {}", timestamp(stored_at))
            }
        }
    }

    fn fate_clause(
        &self,
        (write, it): (&TrackedOp, &str),
        (at, node): (SimTime, NodeId),
        fate: ReplicaEvent,
    ) -> String {
        let name = self.node_name(node);
        let keeps_tombstones = self.names.config.node.deletes != Deletes::Remove;
        match fate {
            ReplicaEvent::Sent => format!("{it} to {name} is still in flight"),
            ReplicaEvent::Dropped(DropReason::Cut) => format!("a network partition blocks {it} to {name}"),
            ReplicaEvent::Dropped(_) => format!("{it} to {name} is lost in the network"),
            ReplicaEvent::ReceiverDown => format!("{name} is down and misses {it}"),
            ReplicaEvent::ReceiverPaused => format!("{name} is paused and has not processed {it} yet"),
            ReplicaEvent::Received => format!("{name} has received {it} but not stored it"),
            ReplicaEvent::Shed => format!("{name} drops {it} due to overload or an expired deadline"),
            ReplicaEvent::Stored => format!("{name} stores {it}"),
            ReplicaEvent::Restored => format!("{name} has {it} again after a crash"),
            ReplicaEvent::Hinted(owner) => format!("{name} keeps {it} as a hint for {}", self.node_name(owner)),
            ReplicaEvent::Displaced(winner) => {
                let kept = self
                    .operation(winner)
                    .map_or("an older version".into(), |winner| self.distinct_subject(winner, write));
                format!("{name} treats {} as superseded and keeps {kept}", self.subject(write))
            }
            ReplicaEvent::Lost(LossCause::Unflushed) => {
                format!("{name} {} before flushing {it}", self.crash_verb(node, at))
            }
            ReplicaEvent::Lost(LossCause::DiskLoss) => format!("{name} loses its disk, including {it}"),
            ReplicaEvent::Lost(LossCause::StandInCrash) => {
                format!("{name} loses its disk, including the hint for {it}")
            }
            ReplicaEvent::Lost(LossCause::HintExpired) => format!("{name} discards its expired hint for {it}"),
            ReplicaEvent::Lost(LossCause::Cleanup) => format!("{name} deletes {it} in a cleanup"),
            ReplicaEvent::Lost(LossCause::Banned) => format!("{name} is banned while it stores {it}"),
            ReplicaEvent::Lost(_) => format!("{name} loses {it}"),
            ReplicaEvent::Discarded if write.is_delete() && !keeps_tombstones => {
                format!("{name} applies {it}, and keeps no tombstone")
            }
            ReplicaEvent::Discarded if write.is_delete() => format!("{name} discards the expired tombstone of {it}"),
            ReplicaEvent::Discarded => format!("{name} discards {it}"),
            ReplicaEvent::HandedOff => format!("{name} hands {it} off to an owner and deletes its own copy"),
        }
    }
}
