//! Words the checker's account of a lost write.

use super::steps::{Change, Finding, Mention, Step};
use super::tracker::{ClockSkew, TrackedOp, WriteTracker};
use super::{Cause, Explanation, Mechanism, join_with_and};
use crate::check::checker::{Incident, Loss, is_hidden_by_truncation};
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;
use crate::measure::metrics::LossCause;
use crate::version::{Scheme, Version};
use dynamo_sim_data::narration::names::parent_op;

/// Returns what a node does in an incident, as a step about `write` and as part of a cause.
pub(super) fn incident_phrases(cause: LossCause, crashes: &str, write: &str) -> Option<(String, &'static str)> {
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
        let mut steps = self.write_steps(write);
        let hiding = loss.hiding().and_then(|hiding| self.operation(hiding.write).zip(self.operation(hiding.winner?)));
        if let Some((loser, winner)) = hiding {
            steps.extend(self.successor_steps(write, loser));
            steps.extend(self.unseen_by_update_steps(loser, winner));
            steps.extend(self.unseen_by_update_steps(winner, loser));
            steps.extend(self.write_steps(winner));
            steps.extend(self.displacement_step(loser, winner));
            return self.explanation(write, steps, self.describe_hiding(loser, winner));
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
                steps.extend(self.successor_steps(write, copy));
            }
            let it = if copy.id == write.id { Mention::TheWrite } else { Mention::Distinct(copy.id, write.id) };
            if incident_phrases(incident.cause, "", "").is_some() {
                steps.push(Step::at_replica(incident.at, node, Change::Loses(it, incident.cause)));
            }
        }
        let until = loss.completed_at().filter(|_| loss.cause != LossCause::Stranded).unwrap_or(SimTime::MAX);
        let others =
            write.involved_nodes().filter(|node| incidents.iter().all(|incident| incident.node != Some(*node)));
        steps.extend(others.map(|node| self.absence_step(write, node, until)));
        if let Some(last) =
            incidents.last().and_then(|last| self.operation(last.write)).filter(|last| last.id != write.id)
        {
            let has_lost = |node: &NodeId| {
                incidents.iter().any(|incident| (incident.write, incident.node) == (last.id, Some(*node)))
            };
            let name = Mention::Distinct(last.id, write.id);
            let others = last.involved_nodes().filter(|node| !has_lost(node));
            steps.extend(others.map(|node| self.named_absence_step((last, name), node, until)));
        }
        let text = self.describe_loss(write, loss.cause, &incidents);
        self.explanation(write, steps, Cause::new(Mechanism::Loss(loss.cause), text))
    }

    /// Describes the get of `update` if it did not return the earlier or concurrent `write`, and why.
    fn unseen_by_update_steps(&self, write: &TrackedOp, update: &TrackedOp) -> Vec<Step> {
        let get = self.reads().find(|read| parent_op(read.id) == parent_op(update.id) && !read.returned(write));
        let Some(get) = get.filter(|_| update.ended_at() > write.started_at) else { return Vec::new() };
        let name = Mention::Distinct(write.id, update.id);
        let is_earlier = write.creations.first().is_some_and(|(time, ..)| *time < get.started_at);
        let mut steps = if is_earlier { self.absences_from_read((write, name), get) } else { Vec::new() };
        steps.push(Step::of_read(get, Finding::DoesNotSee(name)));
        steps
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
                (Mechanism::RepeatedWrite, text)
            }
            Scheme::LastWriteWins if versions[0].map(Version::stamp) == versions[1].map(Version::stamp) => {
                (Mechanism::EqualTimestamps, format!("both writes have the same timestamp, and {winner} wins the tie"))
            }
            Scheme::LastWriteWins if came_first || is_older => {
                let skews = responsible_skews(write, hiding_write);
                let skew = self.skew_suffix(&skews);
                let text = format!("{winner} came first but has the higher timestamp{skew}, so it wins over {loser}");
                return Cause { mechanism: Mechanism::TimestampsOutOfOrder, text, skews };
            }
            Scheme::LastWriteWins => (
                Mechanism::Loss(LossCause::LastWriteWins),
                format!("{winner} had not seen {loser}, and only the higher timestamp is kept"),
            ),
            _ if !self.has_prevailed(hiding_write.id, write.id) => (Mechanism::UNKNOWN, "unknown".into()),
            Scheme::VectorClock { .. } if self.is_truncation(write, hiding_write) => (
                Mechanism::Loss(LossCause::Truncation),
                format!("a truncated vector clock makes {winner} appear to supersede {loser}"),
            ),
            Scheme::VectorClock { .. } if came_first => (
                Mechanism::Loss(LossCause::ClockCollision),
                format!("{loser} came after {winner} but gets an equal or lower vector clock, so it looks outdated"),
            ),
            Scheme::VectorClock { .. } => (
                Mechanism::Loss(LossCause::ClockCollision),
                format!(
                    "{winner} had not seen {loser} but replaces it, because vector clocks have one counter per \
                     coordinator"
                ),
            ),
            Scheme::Dotted => (
                Mechanism::ReusedVersionId,
                format!(
                    "{winner} had not seen {loser} but appears to supersede it, because another write reused the \
                     same version ID (dot)"
                ),
            ),
        };
        Cause::new(mechanism, text)
    }

    /// Returns whether truncation is why the first version of `winner` that dominates one of `write` does so.
    fn is_truncation(&self, write: &TrackedOp, winner: &TrackedOp) -> bool {
        let mut pairs = winner.versions().flat_map(|newer| write.versions().map(move |older| (newer, older)));
        let pair = pairs.find(|(newer, older)| self.prevails(newer, older));
        pair.is_some_and(|(newer, older)| is_hidden_by_truncation(newer, older))
    }

    fn skew_suffix(&self, skews: &[ClockSkew]) -> String {
        let actions = skews.iter().map(|skew| self.names.action(&self.names.config.steps[skew.step as usize].action));
        let list = Vec::from_iter(actions).join("; ");
        match skews {
            [] => String::new(),
            [ClockSkew { has_ended: true, .. }] => {
                format!(" ({list} until just before that write; its timestamps never decrease, so they stay ahead)")
            }
            _ => format!(" ({list})"),
        }
    }
}

/// Returns the active skews that put the timestamps of two writes out of order, or else the last that has ended.
fn responsible_skews(write: &TrackedOp, hiding_write: &TrackedOp) -> Vec<ClockSkew> {
    let mut responsible = Vec::new();
    for (operation, is_ahead) in [(hiding_write, true), (write, false)] {
        // The skews of one clock add up.
        let active = operation.skews.iter().filter(|skew| !skew.has_ended);
        if active.clone().any(|skew| skew.is_ahead == is_ahead) {
            responsible.extend(active.copied());
        }
    }
    if responsible.is_empty() {
        responsible.extend(hiding_write.skews.iter().rfind(|skew| skew.is_ahead).copied());
    }
    responsible
}
