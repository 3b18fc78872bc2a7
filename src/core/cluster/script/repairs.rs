//! Runs the script's `repair` steps. The listed nodes repair one after another, and the step ends when the last node
//! has finished.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::node::anti_entropy::RepairRequest;
use crate::node::outputs::Input;
use crate::protocol::config::AdminCommandPolicy;

use crate::cluster::config::{Action, RunConfig};
use crate::cluster::environment::Environment;
use crate::cluster::event::Event;
use crate::cluster::membership::incomplete_changes::format_node_list;
use crate::cluster::script::{Script, step_name};

/// One pass of a `repair` step over its nodes. A repeated step has several rounds.
struct Round {
    step: u32,
    began_at: SimTime,
    /// The number of the step's nodes that have started their repair or were skipped.
    turns: usize,
    /// The node that is repairing.
    at: Option<NodeId>,
    /// Nodes that were down, or crashed during their repair.
    down: BTreeSet<NodeId>,
    /// The nodes whose repair had to leave out a peer. `missed` holds the peers that were left out.
    incomplete: BTreeSet<NodeId>,
    missed: BTreeSet<NodeId>,
}

/// The repair rounds in progress, keyed by a sequence number that nodes report back when they finish.
#[derive(Default)]
pub(crate) struct Repairs {
    rounds: BTreeMap<u32, Round>,
    begun: u32,
}

impl Repairs {
    /// Records that a node has finished its part of the rolling repair with the id `order`, and schedules the next
    /// node. `missed` has the peers that it could not repair with.
    pub fn on_node_finished(&mut self, env: &mut Environment<'_>, order: u32, missed: &[NodeId]) {
        let Some(round) = self.rounds.get_mut(&order) else { return };
        let node = round.at.take();
        if !missed.is_empty() {
            round.incomplete.extend(node);
        }
        round.missed.extend(missed);
        env.schedule(Span::ZERO, Event::ContinueRepair(order));
    }

    /// Moves each round in which `node` was repairing on to its next node, because a crashed node forgets its repair.
    pub fn on_crash(&mut self, env: &mut Environment<'_>, node: NodeId) {
        for (&order, round) in self.rounds.iter_mut().filter(|(_, round)| round.at == Some(node)) {
            round.down.extend(round.at.take());
            env.schedule(Span::ZERO, Event::ContinueRepair(order));
        }
    }

    pub fn unfinished_notices<'a>(&'a self, config: &'a RunConfig) -> impl Iterator<Item = String> + 'a {
        let steps: BTreeSet<u32> = self.rounds.values().map(|round| round.step).collect();
        steps
            .into_iter()
            .map(|step| format!("{}: the repair was not complete when the run ended", step_name(config, step)))
    }
}

impl Script {
    pub fn begin_repair(&mut self, env: &mut Environment<'_>, step: u32) {
        let order = self.repairs.begun;
        let (down, incomplete, missed) = Default::default();
        self.repairs.begun += 1;
        self.repairs
            .rounds
            .insert(order, Round { step, began_at: env.now, turns: 0, at: None, down, incomplete, missed });
        self.windows.on_step_start(env, step);
        self.continue_repair(env, order);
    }

    /// Starts the repair at the round's next node that has not crashed, or ends the round if no node is left.
    pub fn continue_repair(&mut self, env: &mut Environment<'_>, order: u32) {
        let round = self.repairs.rounds.get_mut(&order).expect("a round has one event at a time");
        let Action::Repair { nodes, with } = &env.config.steps[round.step as usize].action else {
            unreachable!("a round comes from a repair")
        };
        while let Some(&node) = nodes.get(round.turns) {
            round.turns += 1;
            if !env.processes.is_down(node) {
                round.at = Some(node);
                let order = RepairRequest { script_id: Some(order), peer_filter: with.as_deref().map(Rc::from) };
                return env.dispatch_when_running(self, node, Input::Repair(Box::new(order)));
            }
            if env.serving[node.index()] {
                round.down.insert(node);
            }
        }
        let round = self.repairs.rounds.remove(&order).expect("it was there just now");
        self.report_repair(env, &round);
        self.windows.on_step_end(env, round.step);
        self.finish_step(env, round.step);
    }

    fn report_repair(&mut self, env: &Environment<'_>, round: &Round) {
        let at = Span(round.began_at.0);
        if !round.down.is_empty() {
            let why = format!(
                "in the round of {at} there was no repair at {}, which had crashed",
                format_node_list(env, &round.down)
            );
            self.add_notice(env.config, round.step, &why);
        }
        if !round.incomplete.is_empty() {
            let is_checked = env.config.node.membership.commands == AdminCommandPolicy::Checked;
            let what = if is_checked { "has failed" } else { "has left out ranges" };
            let nodes = format_node_list(env, &round.incomplete);
            let missed = format_node_list(env, &round.missed);
            let why = format!("in the round of {at} the repair at {nodes} {what} for lack of an answer from {missed}");
            self.add_notice(env.config, round.step, &why);
        }
    }
}
