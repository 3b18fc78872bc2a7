//! Words the checker's account of a lost write.

use super::tracker::{ClockSkew, TrackedOp, WriteTracker};
use super::{Cause, EQUAL_TIMESTAMPS, Explanation, REPEATED_WRITE, TimedClause, join_with_and};
use crate::check::checker::{Incident, Loss, is_hidden_by_truncation};
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::measure::metrics::LossCause;
use crate::version::{Scheme, Version};
use dynamo_sim_data::narration::names::parent_op;

/// Returns a noun phrase for a cause of loss.
pub(super) const fn mechanism_of_loss(cause: LossCause) -> &'static str {
    match cause {
        LossCause::LastWriteWins => "concurrent updates under last-write-wins",
        LossCause::ClockCollision => "a vector clock that hides a concurrent write",
        LossCause::Truncation => "a truncated vector clock",
        LossCause::Tombstone => "a tombstone that hides a write",
        LossCause::StandInCrash => "a hint lost with a disk",
        LossCause::HintExpired => "an expired hint",
        LossCause::DiskLoss => "a lost disk",
        LossCause::Unflushed => "a crash before the flush",
        LossCause::Cleanup => "a cleanup",
        LossCause::Banned => "a banned node",
        LossCause::Stranded => "a write stranded on non-owners",
        LossCause::NeverStored => "an acknowledgement without a copy",
        LossCause::Unexplained => super::UNKNOWN_MECHANISM,
    }
}

/// Returns what a node does in an incident, as a step about `write` and as part of a cause.
fn incident_phrases(cause: LossCause, crashes: &str, write: &str) -> Option<(String, &'static str)> {
    Some(match cause {
        LossCause::Unflushed => (format!("{crashes} before flushing {write}"), "went down before flushing the write"),
        LossCause::DiskLoss => (format!("loses its disk, including {write}"), "lost the write with a disk"),
        LossCause::StandInCrash => {
            (format!("loses its disk, including the hint for {write}"), "lost the write's hint with a disk")
        }
        LossCause::HintExpired => {
            (format!("discards its expired hint for {write}"), "discarded the write's hint when it expired")
        }
        LossCause::Cleanup => (format!("deletes {write} in a cleanup"), "deleted the write in a cleanup"),
        LossCause::Banned => (format!("is banned while it stores {write}"), "got banned from the cluster"),
        LossCause::LastWriteWins
        | LossCause::ClockCollision
        | LossCause::Truncation
        | LossCause::Tombstone
        | LossCause::Stranded
        | LossCause::NeverStored
        | LossCause::Unexplained => return None,
    })
}

impl WriteTracker<'_> {
    pub(super) fn explain_loss(&self, write: &TrackedOp, loss: &Loss) -> Explanation {
        let mut events = self.write_events(write);
        let hiding = loss.hiding().and_then(|hiding| self.operation(hiding.write).zip(self.operation(hiding.winner?)));
        if let Some((loser, winner)) = hiding {
            events.extend(self.successor_events(write, loser));
            events.extend(self.unseen_by_update_events(loser, winner));
            events.extend(self.unseen_by_update_events(winner, loser));
            events.extend(self.write_events(winner));
            events.extend(self.displacement_event(loser, winner));
            return self.explanation(write, events, self.describe_hiding(loser, winner));
        }

        // A node may lose a copy, get it back and lose it again.
        let mut incidents: Vec<&Incident> = Vec::new();
        for incident in loss.incidents.iter().filter(|incident| incident.node.is_some()) {
            incidents.retain(|earlier| (earlier.node, earlier.cause) != (incident.node, incident.cause));
            incidents.push(incident);
        }
        for (index, incident) in incidents.iter().enumerate() {
            let Some((copy, node)) = self.operation(incident.write).zip(incident.node) else { continue };
            if incidents[..index].iter().all(|earlier| earlier.write != copy.id) {
                events.extend(self.successor_events(write, copy));
            }
            let object = if copy.id == write.id { "the write".into() } else { self.distinct_subject(copy, write) };
            let phrases = incident_phrases(incident.cause, self.crash_verb(node, incident.at), &object);
            events.extend(phrases.map(|(action, _)| (incident.at, format!("{} {action}", self.node_name(node)))));
        }
        let until = loss.completed_at().filter(|_| loss.cause != LossCause::Stranded).unwrap_or(SimTime::MAX);
        let others =
            write.involved_nodes().filter(|node| incidents.iter().all(|incident| incident.node != Some(*node)));
        events.extend(others.map(|node| self.absence_event(write, node, until)));
        if let Some(last) =
            incidents.last().and_then(|last| self.operation(last.write)).filter(|last| last.id != write.id)
        {
            let has_lost = |node: &NodeId| {
                incidents.iter().any(|incident| (incident.write, incident.node) == (last.id, Some(*node)))
            };
            let name = self.distinct_subject(last, write);
            let others = last.involved_nodes().filter(|node| !has_lost(node));
            events.extend(others.map(|node| self.named_absence_event((last, &name), node, until)));
        }
        let text = self.describe_loss(write, loss.cause, &incidents);
        self.explanation(write, events, Cause { mechanism: mechanism_of_loss(loss.cause), text })
    }

    /// Describes the get of `update` if it did not return the earlier or concurrent `write`, and why.
    fn unseen_by_update_events(&self, write: &TrackedOp, update: &TrackedOp) -> Vec<TimedClause> {
        let get = self.reads().find(|read| parent_op(read.id) == parent_op(update.id) && !read.returned(write));
        let Some(get) = get.filter(|_| update.ended_at() > write.started_at) else { return Vec::new() };
        let name = self.distinct_subject(write, update);
        let is_earlier = write.creations.first().is_some_and(|(time, ..)| *time < get.started_at);
        let mut events = if is_earlier { self.absences_from_read((write, &name), get) } else { Vec::new() };
        events.push(self.read_event(get, &format!("does not see {name}")));
        events
    }

    /// Describes a later write in which `write` had survived, unless it is `write` itself.
    pub(super) fn successor_events(&self, write: &TrackedOp, successor: &TrackedOp) -> Vec<TimedClause> {
        let mut events = if successor.id == write.id { Vec::new() } else { self.write_events(successor) };
        if let Some((_, clause)) = events.first_mut() {
            *clause += &format!("; it legitimately supersedes {}", self.distinct_subject(write, successor));
        }
        events
    }

    fn describe_loss(&self, write: &TrackedOp, cause: LossCause, incidents: &[&Incident]) -> String {
        let nodes_with = |cause: LossCause| -> Vec<NodeId> {
            incidents.iter().filter(|incident| incident.cause == cause).filter_map(|incident| incident.node).collect()
        };
        let wiped = nodes_with(LossCause::DiskLoss);
        let holders = Vec::from_iter(write.involved_nodes().filter(|node| write.is_held_by(*node, SimTime::MAX)));
        let mut clauses = Vec::new();
        for cause in LossCause::ALL.iter().copied().filter(|cause| !nodes_with(*cause).is_empty()) {
            let nodes = self.node_names(nodes_with(cause));
            clauses.extend(incident_phrases(cause, "", "").map(|(_, action)| format!("{nodes} {action}")));
        }
        match cause {
            LossCause::DiskLoss if write.owners.iter().all(|owner| wiped.contains(owner)) => {
                format!("the faults destroyed every replica ({}), which no R or W survives", self.node_names(wiped))
            }
            LossCause::Stranded if !holders.is_empty() => {
                format!("the write is left only on {}, and nothing delivers it to an owner", self.node_names(holders))
            }
            LossCause::Stranded => "the write is left only on non-owners, and nothing delivers it to an owner".into(),
            LossCause::NeverStored => "the write was acknowledged although no replica had stored it".into(),
            LossCause::LastWriteWins => "replicas kept another write with a higher timestamp".into(),
            _ if clauses.is_empty() => "unknown".into(),
            _ => format!("{}, and no other copy was left", join_with_and(clauses)),
        }
    }

    /// Describes why replicas prefer `hiding_write` although it was not entitled to replace `write`.
    pub(super) fn describe_hiding(&self, write: &TrackedOp, hiding_write: &TrackedOp) -> Cause {
        let winner = self.distinct_subject(hiding_write, write);
        let loser = self.distinct_subject(write, hiding_write);
        let versions = [write, hiding_write].map(|operation| operation.version.as_ref());
        let wins_only_when_repeated = match (&hiding_write.creations[..], versions[0]) {
            ([(.., first), _, ..], Some(version)) => !self.prevails(first, version),
            _ => false,
        };
        let came_first = hiding_write.ended_at() <= write.started_at;
        // Two updates conflict whatever their order.
        let is_older = !hiding_write.is_part && hiding_write.coordinated_at() < write.coordinated_at();
        let (mechanism, text) = match self.names.config.node.versioning.scheme {
            Scheme::LastWriteWins if wins_only_when_repeated => {
                let why = if hiding_write.resends.is_empty() { "" } else { " because it was retried" };
                let text = format!("{winner} was coordinated again{why}, and its new timestamp overwrote {loser}");
                (REPEATED_WRITE, text)
            }
            Scheme::LastWriteWins if versions[0].map(Version::stamp) == versions[1].map(Version::stamp) => {
                (EQUAL_TIMESTAMPS, format!("both writes have the same timestamp, and {winner} wins the tie"))
            }
            Scheme::LastWriteWins if came_first || is_older => {
                let skew = self.skew_suffix(write, hiding_write);
                let text = format!("{winner} came first but has the higher timestamp{skew}, so it wins over {loser}");
                ("timestamps out of order", text)
            }
            Scheme::LastWriteWins => (
                mechanism_of_loss(LossCause::LastWriteWins),
                format!("{winner} had not seen {loser}, and only the higher timestamp is kept"),
            ),
            _ if !self.has_prevailed(hiding_write.id, write.id) => (super::UNKNOWN_MECHANISM, "unknown".into()),
            Scheme::VectorClock { .. } if self.is_truncation(write, hiding_write) => (
                mechanism_of_loss(LossCause::Truncation),
                format!("a truncated vector clock makes {winner} appear to supersede {loser}"),
            ),
            Scheme::VectorClock { .. } if came_first => (
                mechanism_of_loss(LossCause::ClockCollision),
                format!("{loser} came after {winner} but gets an equal or lower vector clock, so it looks outdated"),
            ),
            Scheme::VectorClock { .. } => (
                mechanism_of_loss(LossCause::ClockCollision),
                format!(
                    "{winner} had not seen {loser} but replaces it, because vector clocks have one counter per \
                     coordinator"
                ),
            ),
            Scheme::Dotted => (
                "a reused version ID",
                format!(
                    "{winner} had not seen {loser} but appears to supersede it, because another write reused the \
                     same version ID (dot)"
                ),
            ),
        };
        Cause { mechanism, text }
    }

    /// Returns whether truncation is why the first version of `winner` that dominates one of `write` does so.
    fn is_truncation(&self, write: &TrackedOp, winner: &TrackedOp) -> bool {
        let mut pairs = winner.versions().flat_map(|newer| write.versions().map(move |older| (newer, older)));
        let pair = pairs.find(|(newer, older)| self.prevails(newer, older));
        pair.is_some_and(|(newer, older)| is_hidden_by_truncation(newer, older))
    }

    pub(super) fn describe_skew(&self, skew: &ClockSkew) -> String {
        self.names.action(&self.names.config.steps[skew.step as usize].action)
    }

    fn skew_suffix(&self, write: &TrackedOp, hiding_write: &TrackedOp) -> String {
        let ahead = hiding_write.skews.iter().filter(|skew| skew.is_ahead);
        let describe = |skew: &ClockSkew| self.describe_skew(skew);
        let mut active = Vec::new();
        for (operation, is_ahead) in [(hiding_write, true), (write, false)] {
            // The skews of one clock add up.
            let skews = operation.skews.iter().filter(|skew| !skew.has_ended);
            if skews.clone().any(|skew| skew.is_ahead == is_ahead) {
                active.extend(skews.map(describe));
            }
        }
        match ahead.map(describe).next_back() {
            _ if !active.is_empty() => format!(" ({})", active.join("; ")),
            Some(ended) => {
                format!(" ({ended} until just before that write; its timestamps never decrease, so they stay ahead)")
            }
            None => String::new(),
        }
    }
}
