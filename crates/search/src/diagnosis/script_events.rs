//! Lists the faults and administrative steps of a run.

use dynamo_sim_core::cluster::{Action, Header, Interest, Observation, Observer, RunConfig, RunOutcome};
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::measure::humanize;
use dynamo_sim_core::network::{DropReason, MessageFate};
use dynamo_sim_data::narration::TraceFormatter;
use dynamo_sim_trace::explain::{TimedClause, Told};

/// A step of a run that acts on the cluster.
#[derive(Clone, Debug)]
pub(super) struct ScriptEvent {
    pub from: SimTime,
    /// When a fault ended; `None` if it lasted, and for other steps.
    pub to: Option<SimTime>,
    pub action: Action,
    /// The action with the names of its own run, since a script numbers its clients differently.
    description: String,
}

impl ScriptEvent {
    pub(super) fn new(config: &RunConfig, step: u32, from: SimTime, to: Option<SimTime>) -> ScriptEvent {
        let action = config.steps[step as usize].action.clone();
        ScriptEvent { from, to, description: TraceFormatter { config }.action(&action), action }
    }

    /// Returns whether `other` is this step in another run. A script may end before a fault does, so ends may differ.
    pub(super) fn is_same(&self, other: &ScriptEvent) -> bool {
        let is_same_action = match (&self.action, &other.action) {
            (Action::Admin { command, .. }, Action::Admin { command: other, .. }) => command == other,
            (action, other) => action == other,
        };
        self.from == other.from && is_same_action
    }

    pub(super) fn clause(&self) -> TimedClause {
        let kind = match self.action {
            Action::Fault(_) => "a fault begins",
            Action::Admin { .. } => "the membership changes",
            _ => "a step of the script runs",
        };
        let length = match self.to {
            Some(to) if to > self.from => format!(" (for {})", humanize::span(to.since(self.from))),
            _ => String::new(),
        };
        (self.from, format!("{kind}: {}{length}", self.description))
    }
}

/// An observer that records when each step begins, and which messages the script drops.
#[derive(Default)]
pub(super) struct StepLog {
    starts: Vec<(u32, SimTime)>,
    lost_messages: Vec<(SimTime, Header)>,
}

impl Observer for StepLog {
    fn interest(&self) -> Interest {
        Interest { faults: true, messages: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::StepBegins { step } => self.starts.push((step, now)),
            Observation::Sent { header, fate: MessageFate::Lost(DropReason::Script), .. } => {
                self.lost_messages.push((now, header));
            }
            _ => {}
        }
    }
}

impl StepLog {
    /// Describes the messages that the script dropped, except the missed writes among the `told` facts.
    pub(super) fn untold_lost_messages(&self, config: &RunConfig, told: Option<&Told>) -> Vec<TimedClause> {
        let names = TraceFormatter { config };
        let mut clauses = Vec::new();
        for &(at, header) in &self.lost_messages {
            let mut misses = told.iter().flat_map(|told| &told.misses);
            if !misses.any(|(time, node, _)| *time == at && header.to.as_node() == Some(*node)) {
                let message = header.leg.name().replace('_', " ");
                let [from, to] = [header.from, header.to].map(|end| names.endpoint(end));
                clauses.push((at, format!("the {message} from {from} to {to} is lost in the network")));
            }
        }
        clauses
    }

    /// Returns an event for every step that began, other than requests and inspections.
    pub(super) fn events(&self, config: &RunConfig, end: &RunOutcome) -> Vec<ScriptEvent> {
        let faults = end.faults.iter().map(|fault| (fault.step, fault.from, fault.to));
        let moves = end.moves.iter().map(|change| (change.step, change.from, None));
        let mut events = Vec::from_iter(faults.chain(moves));
        for &(step, at) in &self.starts {
            let is_missing = match config.steps[step as usize].action {
                Action::Operation(_) | Action::Inspect(_) | Action::Fault(_) => false,
                // A command that is refused changes no membership.
                Action::Admin { .. } => end.moves.iter().all(|change| change.step != step),
                Action::Restart(_)
                | Action::Cleanup(_)
                | Action::Run { .. }
                | Action::Repair { .. }
                | Action::Replicate { .. } => true,
            };
            if is_missing {
                events.push((step, at, None));
            }
        }
        events.into_iter().map(|(step, from, to)| ScriptEvent::new(config, step, from, to)).collect()
    }
}
