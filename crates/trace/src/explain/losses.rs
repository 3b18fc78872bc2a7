//! Turns the checker's account of a lost write into steps.

use dynamo_sim_core::check::{Incident, Loss};
use dynamo_sim_core::kernel::{NodeId, SimTime};
use dynamo_sim_core::measure::LossCause;
use dynamo_sim_data::narration::parent_op;

use super::causes::Reason;
use super::steps::{Absence, Change, Event, Finding, Mention, Step};
use super::tracker::{ReplicaEvent, TrackedOp, WriteTracker};
use super::{Explanation, Mechanism};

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
            return self.explanation(write, steps, Reason::Hiding { loser, winner });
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
            let reason = Absence::Fate(ReplicaEvent::Lost(incident.cause), None);
            steps.push(Step::at_replica(
                incident.at,
                node,
                Change::Lacks { write: copy.id, it, reason, replaced: None },
            ));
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
        let copies = incidents.iter().filter_map(|incident| Some((incident.node?, Mechanism::Loss(incident.cause))));
        self.explanation(write, steps, Reason::Loss { write, cause: loss.cause, copies: copies.collect() })
    }

    /// Explains why no running node has `write` at the end, which is at `time`.
    pub(super) fn explain_unreachable(&self, write: &TrackedOp, time: SimTime) -> Explanation {
        let keeps_it = |node: &NodeId| self.last_fate(write, *node, time).is_some_and(|(.., fate)| fate.is_holding());
        let (holders, others): (Vec<_>, Vec<_>) = write.involved_nodes().partition(keeps_it);
        let mut steps = self.write_steps(write);
        steps.extend(others.into_iter().map(|node| self.absence_step(write, node, time)));
        for &node in &holders {
            let outage = self.outages.iter().rfind(|(_, other, _)| *other == node);
            steps.extend(outage.map(|(at, ..)| Step::at_replica(*at, node, Change::StaysDown)));
        }
        let event = Event::RunEnds { value: write.mention(), holders: holders.clone(), lacking: None };
        steps.push(Step { at: time, event });
        self.explanation(write, steps, Reason::Unreachable { holders })
    }

    /// Explains why no node has the initial value of the tracked key at the end, which is at `time`.
    pub(super) fn explain_lost_initial_value(&self, time: SimTime) -> Option<Explanation> {
        let initial = self.initial_value()?;
        let mut steps = Vec::from_iter(
            initial
                .involved_nodes()
                .map(|node| self.named_absence_step((initial, Mention::Subject(initial.id)), node, time)),
        );
        steps.retain(|step| step.at > SimTime::ZERO);
        let copies = initial.involved_nodes().filter_map(|node| Some((node, self.loss_cause(initial, node, time)?)));
        Some(self.explanation(initial, steps, Reason::LostInitialValue { copies: copies.collect() }))
    }

    /// Describes the get of `update` if it did not return the earlier or concurrent `write`, and why.
    pub(super) fn unseen_by_update_steps(&self, write: &TrackedOp, update: &TrackedOp) -> Vec<Step> {
        let get = self.reads().find(|read| parent_op(read.id) == parent_op(update.id) && !read.returned(write));
        let Some(get) = get.filter(|_| update.ended_at() > write.started_at) else { return Vec::new() };
        let name = Mention::Distinct(write.id, update.id);
        let is_earlier = write.creations.first().is_some_and(|(time, ..)| *time < get.started_at);
        let mut steps = if is_earlier { self.absences_from_read((write, name), get) } else { Vec::new() };
        steps.push(Step::of_read(get, Finding::DoesNotSee(name)));
        steps
    }
}
