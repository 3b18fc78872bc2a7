//! Words the cause of a violation, as the end of a sentence that begins with "because".

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::kernel::{NodeId, SimTime};
use dynamo_sim_core::measure::LossCause;
use dynamo_sim_core::protocol::Outcome;

use super::causes::Reason;
use super::failures::SilentNode;
use super::mechanism::Silence;
use super::tracker::{ClockSkew, TrackedOp, WriteTracker};
use super::{Mechanism, join_with_and};

impl WriteTracker<'_> {
    pub(super) fn describe_reason(&self, reason: &Reason<'_>) -> String {
        match reason {
            Reason::Miss { read, write } => self.describe_miss(read, write),
            Reason::Hiding { loser, winner } => self.describe_hiding(reason, loser, winner),
            Reason::Disagreement(miss) => format!(
                "{}; each of two reads returned a write that the other lacked, so neither can come first",
                self.describe_reason(miss)
            ),
            Reason::MissingInitialValue { read } => self.describe_missing_initial_value(read),
            Reason::Loss { write, cause, copies } => self.describe_loss(write, *cause, copies),
            Reason::Reapplied { write, successor: Some(successor) } => format!(
                "{} was applied a second time after a timeout, although {} had replaced it",
                self.distinct_subject(write, successor),
                self.distinct_subject(successor, write)
            ),
            Reason::Reapplied { write, successor: None } => {
                format!("{} was applied a second time after a timeout, which created a sibling", self.subject(write))
            }
            Reason::OutOfOrder { node, earlier, later } => format!(
                "{} lacked {} when it stored {}, which does not supersede it; replicas do not wait for earlier writes",
                self.node_name(*node),
                self.distinct_subject(earlier, later),
                self.distinct_subject(later, earlier)
            ),
            Reason::Unrepaired { node, is_lost: false, is_past_hint_window: true } => format!(
                "{} missed the write after its outage had outlasted the hint window, and no read repair or \
                 anti-entropy delivered it before the run ended",
                self.node_name(*node)
            ),
            Reason::Unrepaired { node, is_lost, .. } => format!(
                "{} {} the write, and no hint, read repair or anti-entropy delivered it before the run ended",
                self.node_name(*node),
                if *is_lost { "lost" } else { "missed" }
            ),
            Reason::Survival { node, mechanism, is_deleted, tombstones } => {
                self.describe_survival(*node, *mechanism, *is_deleted, tombstones.as_deref())
            }
            Reason::ForgottenAncestor { old, successor } => format!(
                "the vector clock of {} was truncated, so it no longer shows that it supersedes {}",
                self.distinct_subject(successor, old),
                self.distinct_subject(old, successor)
            ),
            Reason::Failure { request, silent } => self.describe_failure(request, silent),
            Reason::LossyMerge { read } => {
                format!("the client's merge of {} siblings drops items that only some of them have", read.read.len())
            }
            Reason::RestoredItem { removal, rival } => format!(
                "{} had not seen {} and still has the item, which survives when the two meet",
                self.distinct_subject(rival, removal),
                self.distinct_subject(removal, rival)
            ),
            Reason::Unreachable { holders } => {
                format!("the write reached no node that still runs, only {}", self.node_names(holders.clone()))
            }
            Reason::LostInitialValue { copies } if copies.is_empty() => "unknown".into(),
            Reason::LostInitialValue { copies } => {
                format!("{}, and no other copy was left", self.describe_lost_copies(copies, "the initial value"))
            }
        }
    }

    /// Says which nodes lost a write, which is called `it`, and how.
    fn describe_lost_copies(&self, copies: &[(NodeId, Mechanism)], it: &str) -> String {
        let mut by_mechanism: BTreeMap<Mechanism, Vec<NodeId>> = BTreeMap::new();
        for (node, mechanism) in copies {
            by_mechanism.entry(*mechanism).or_default().push(*node);
        }
        let clauses = by_mechanism.into_iter().map(|(mechanism, nodes)| {
            let nodes = self.node_names(nodes);
            match mechanism {
                Mechanism::Loss(LossCause::Unflushed) => format!("{nodes} went down before flushing {it}"),
                Mechanism::Loss(LossCause::DiskLoss) => format!("{nodes} lost {it} with a disk"),
                Mechanism::Loss(LossCause::StandInCrash) => format!("{nodes} lost {it}'s hint with a disk"),
                Mechanism::Loss(LossCause::HintExpired) => format!("{nodes} discarded {it}'s hint when it expired"),
                Mechanism::Loss(LossCause::Cleanup) => format!("{nodes} deleted {it} in a cleanup"),
                Mechanism::Loss(LossCause::Banned) => format!("{nodes} got banned from the cluster"),
                _ => format!("{nodes} discarded {it}"),
            }
        });
        join_with_and(clauses.collect())
    }

    fn describe_miss(&self, read: &TrackedOp, write: &TrackedOp) -> String {
        let mechanism = self.classify_miss(read, write);
        let summary = mechanism.stale_read_reason();
        let replicas = read.quorum_replicas.iter().copied();
        let overlap = Vec::from_iter(replicas.clone().filter(|node| write.quorum_replicas.contains(node)));
        let new_owners = Vec::from_iter(read.owners.iter().copied().filter(|node| !write.owners.contains(node)));
        let copies = replicas.filter_map(|node| Some((node, self.loss_cause(write, node, read.responded_at(node))?)));
        let copies = Vec::from_iter(copies);
        let losses = self.describe_lost_copies(&copies, "the write");
        let also = if copies.is_empty() { String::new() } else { format!("; also, {losses}") };
        let [r, w, n] = [read.quorum_size(), write.quorum_size(), write.owners.len()];

        match mechanism {
            Mechanism::Loss(_) | Mechanism::DiscardedCopy | Mechanism::LostOutsideOverlap => {
                format!("{losses}, so no replica that served the read had it")
            }
            Mechanism::OwnersChanged if new_owners.is_empty() => self.describe_earlier_rings([write, read]) + &also,
            Mechanism::OwnersChanged => format!("{summary}, to include {}{also}", self.node_names(new_owners)),
            Mechanism::NoOverlap if read.quorum_replicas.is_empty() => {
                "the read's level is local, and its region has no replicas".into()
            }
            Mechanism::NoOverlap if r + w <= n => format!("{summary} (R = {r}, W = {w}, N = {n})"),
            Mechanism::NoOverlap if overlap.is_empty() => {
                "the read and the write were served by different replicas".into()
            }
            Mechanism::NoOverlap => format!("{} did not have the write at that time", self.node_names(overlap)),
            Mechanism::PartialWrite => {
                let has_stored = |node: &NodeId| {
                    let mut events = write.replica_events.iter().filter(|(time, ..)| *time <= read.started_at);
                    events.any(|(_, replica, event)| replica == node && event.is_holding())
                };
                let holders = self.node_names(write.involved_nodes().filter(has_stored));
                format!("{summary}: {holders} had stored it, but the read was served by {}", self.describe_quorum(read))
            }
            _ => format!("{summary}{also}"),
        }
    }

    /// Names the coordinators that counted a former owner.
    fn describe_earlier_rings(&self, requests: [&TrackedOp; 2]) -> String {
        let clauses = requests.into_iter().filter_map(|request| {
            let former = request.quorum_replicas.iter().copied().filter(|node| request.former_owners.contains(node));
            let coordinator = self.node_name(request.coordinator.filter(|_| former.clone().next().is_some())?);
            Some(format!("{coordinator} still used an earlier ring and counted {}", self.node_names(former)))
        });
        format!("the key's owners had changed, but {}", join_with_and(clauses.collect()))
    }

    fn describe_hiding(&self, reason: &Reason<'_>, write: &TrackedOp, hiding_write: &TrackedOp) -> String {
        let winner = self.distinct_subject(hiding_write, write);
        let loser = self.distinct_subject(write, hiding_write);
        match self.mechanism(reason) {
            Mechanism::RepeatedWrite => {
                let why = if hiding_write.resends.is_empty() { "" } else { " because it was retried" };
                format!("{winner} was coordinated again{why}, and its new timestamp overwrote {loser}")
            }
            Mechanism::EqualTimestamps => format!("both writes have the same timestamp, and {winner} wins the tie"),
            Mechanism::TimestampsOutOfOrder => {
                let skew = self.skew_suffix(&self.responsible_skews(reason));
                format!("{winner} came first but has the higher timestamp{skew}, so it wins over {loser}")
            }
            Mechanism::Loss(LossCause::LastWriteWins) => {
                format!("{winner} had not seen {loser}, and only the higher timestamp is kept")
            }
            Mechanism::Loss(LossCause::Truncation) => {
                format!("a truncated vector clock makes {winner} appear to supersede {loser}")
            }
            Mechanism::Loss(LossCause::ClockCollision) if hiding_write.ended_at() <= write.started_at => {
                format!("{loser} came after {winner} but gets an equal or lower vector clock, so it looks outdated")
            }
            Mechanism::Loss(LossCause::ClockCollision) => format!(
                "{winner} had not seen {loser} but replaces it, because vector clocks have one counter per coordinator"
            ),
            Mechanism::ReusedVersionId => format!(
                "{winner} had not seen {loser} but appears to supersede it, because another write reused the same \
                 version ID (dot)"
            ),
            _ => "unknown".into(),
        }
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

    fn describe_missing_initial_value(&self, read: &TrackedOp) -> String {
        let mut by_action: BTreeMap<&str, BTreeSet<NodeId>> = BTreeMap::new();
        for &node in &read.quorum_replicas {
            let action = if read.only_stands_in(node) {
                "only stood in for an owner"
            } else if self.disk_lost_at(node, read.ended_at()).is_some() {
                "lost it with a disk"
            } else if self.names.config.ring.initial_members.contains(&node) {
                "did not store it"
            } else {
                "joined without receiving it"
            };
            by_action.entry(action).or_default().insert(node);
        }
        let clauses = by_action.into_iter().map(|(action, nodes)| format!("{} {action}", self.node_names(nodes)));
        format!("the read needed the key's initial value, but {}", join_with_and(clauses.collect()))
    }

    fn describe_loss(&self, write: &TrackedOp, cause: LossCause, copies: &[(NodeId, Mechanism)]) -> String {
        let wiped = copies.iter().filter(|(_, mechanism)| *mechanism == Mechanism::Loss(LossCause::DiskLoss));
        let wiped = Vec::from_iter(wiped.map(|(node, _)| *node));
        let holders = write.holders(SimTime::MAX);
        match cause {
            LossCause::DiskLoss if write.owners.iter().all(|owner| wiped.contains(owner)) => {
                format!("the faults destroyed every replica ({}), which no R or W survives", self.node_names(wiped))
            }
            LossCause::Stranded => {
                let holders = if holders.is_empty() { "non-owners".into() } else { self.node_names(holders) };
                format!("the write is left only on {holders}, and nothing delivers it to an owner")
            }
            LossCause::NeverStored => "the write was acknowledged although no replica had stored it".into(),
            LossCause::LastWriteWins => "replicas kept another write with a higher timestamp".into(),
            _ if copies.is_empty() => "unknown".into(),
            _ => format!("{}, and no other copy was left", self.describe_lost_copies(copies, "the write")),
        }
    }

    fn describe_survival(
        &self,
        node: NodeId,
        mechanism: Mechanism,
        is_deleted: bool,
        tombstones: Option<&[(NodeId, Mechanism)]>,
    ) -> String {
        let node = self.node_name(node);
        let it = if is_deleted { "the delete" } else { "the newer write" };
        let mut text = match mechanism {
            Mechanism::RestoredValue => {
                format!("{node} went down before flushing any write that replaced the old value, which restored it")
            }
            Mechanism::ValueInHint => format!("{node} still had the old value as a hint"),
            Mechanism::MissedReplacement => format!("{node} missed {it} and kept the old value"),
            _ => format!("the old value reached {node} after {it}"),
        };
        if let Some(tombstones) = tombstones {
            text += ", and no tombstone was left to remove it";
            // That tombstones expire goes without saying.
            let lost = Vec::from_iter(tombstones.iter().copied().filter(|(_, how)| *how != Mechanism::DiscardedCopy));
            if !lost.is_empty() && mechanism != Mechanism::RestoredValue {
                text += &format!("; {}", self.describe_lost_copies(&lost, it));
            }
        }
        text
    }

    fn describe_failure(&self, request: &TrackedOp, silent: &[SilentNode]) -> String {
        if let Some(&(_, node, refusal)) = request.refusals.last() {
            return format!("{} refused the request because {}", self.node_name(node), refusal.reason());
        }
        let text = match request.outcome() {
            Some(Outcome::Timeout) => "too few responses arrived before the timeout",
            Some(Outcome::TooFewReplicas) => "the coordinator considered too few replicas to be up",
            Some(Outcome::NoCoordinator) => "no node agreed to coordinate the request",
            Some(Outcome::Refused) => "the write would have created siblings, or replicas returned errors",
            Some(Outcome::Ok) | None => "the run ended before the request did",
        };

        let mut by_silence: BTreeMap<Silence, Vec<NodeId>> = BTreeMap::new();
        for node in silent {
            by_silence.entry(node.why).or_default().push(node.node);
        }
        let role = if silent.iter().any(|node| node.is_coordinator) { "the coordinator " } else { "" };
        let clauses = Vec::from_iter(by_silence.into_iter().map(|(why, nodes)| {
            let was = if nodes.len() == 1 { "was" } else { "were" };
            let nodes = format!("{role}{}", self.node_names(nodes));
            match why {
                Silence::Partition => format!("a network partition cut off {nodes}"),
                Silence::Down => format!("{nodes} {was} down"),
                Silence::Paused => format!("{nodes} {was} paused"),
                Silence::LostMessage => format!("a message to or from {nodes} was lost"),
                Silence::Suspected => format!("{nodes} {was} taken to be down"),
                Silence::Slow => format!("{nodes} {was} too slow"),
                Silence::Unserved => format!("the request was held up in the queues or storage of {nodes}"),
                Silence::NotReached => format!("the write never reached {nodes}"),
            }
        }));
        if clauses.is_empty() { text.into() } else { format!("{text}: {}", clauses.join("; ")) }
    }
}
