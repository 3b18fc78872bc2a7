//! Runs the script's `repair` steps. The listed nodes repair one after another, and the step ends when the last node
//! has finished.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::step_outcomes::StepReport;
use crate::cluster::config::{Action, RunConfig};
use crate::cluster::environment::Environment;
use crate::cluster::event::Event;
use crate::cluster::membership::incomplete_changes::format_node_list;
use crate::cluster::notice::NoticeKind;
use crate::cluster::script::{Script, step_name};
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::node::anti_entropy::RepairRequest;
use crate::node::outputs::Input;

/// One pass of a `repair` step over its nodes. A repeated step has several rounds.
struct RepairRound {
    step: u32,
    started_at: SimTime,
    /// The number of the step's nodes that have started their repair or were skipped.
    visited_count: usize,
    /// The node that is currently repairing.
    current_node: Option<NodeId>,
    /// Nodes that were down, or crashed during their repair.
    down: BTreeSet<NodeId>,
    /// The nodes whose repair had to skip a peer. `missed_peers` holds the skipped peers.
    incomplete: BTreeSet<NodeId>,
    missed_peers: BTreeSet<NodeId>,
}

/// The repair rounds in progress, keyed by a sequence number that nodes report back when they finish.
#[derive(Default)]
pub(crate) struct Repairs {
    rounds: BTreeMap<u32, RepairRound>,
    next_id: u32,
}

impl Repairs {
    /// Records that a node has finished its part of the rolling repair `repair_id`, and schedules the next node.
    /// `missed` lists the peers that it could not repair with.
    pub(crate) fn on_node_finished(&mut self, env: &mut Environment<'_>, repair_id: u32, missed: &[NodeId]) {
        let Some(round) = self.rounds.get_mut(&repair_id) else { return };
        let node = round.current_node.take();
        if !missed.is_empty() {
            round.incomplete.extend(node);
        }
        round.missed_peers.extend(missed);
        env.schedule(Span::ZERO, Event::ContinueRepair(repair_id));
    }

    /// Moves each round in which `node` was repairing on to its next node, because a crashed node forgets its repair.
    pub(crate) fn on_crash(&mut self, env: &mut Environment<'_>, node: NodeId) {
        for (&repair_id, round) in self.rounds.iter_mut().filter(|(_, round)| round.current_node == Some(node)) {
            round.down.extend(round.current_node.take());
            env.schedule(Span::ZERO, Event::ContinueRepair(repair_id));
        }
    }

    pub(crate) fn unfinished_notices<'a>(&'a self, config: &'a RunConfig) -> impl Iterator<Item = StepReport> + 'a {
        let steps: BTreeSet<u32> = self.rounds.values().map(|round| round.step).collect();
        steps.into_iter().map(|step| StepReport {
            kind: NoticeKind::StepUnfinished,
            step,
            text: format!("{}: the repair was not complete when the run ended", step_name(config, step)),
        })
    }
}

impl Script {
    pub(crate) fn begin_repair(&mut self, env: &mut Environment<'_>, step: u32) {
        let repair_id = self.repairs.next_id;
        let (down, incomplete, missed_peers) = Default::default();
        self.repairs.next_id += 1;
        self.repairs.rounds.insert(
            repair_id,
            RepairRound {
                step,
                started_at: env.now,
                visited_count: 0,
                current_node: None,
                down,
                incomplete,
                missed_peers,
            },
        );
        self.windows.on_step_start(env, step);
        self.continue_repair(env, repair_id);
    }

    /// Starts the repair at the round's next node that has not crashed, or ends the round if no node is left.
    pub(crate) fn continue_repair(&mut self, env: &mut Environment<'_>, repair_id: u32) {
        let round = self.repairs.rounds.get_mut(&repair_id).expect("a repair round has at most one pending event");
        let Action::Repair { nodes, with } = &env.config.steps[round.step as usize].action else {
            unreachable!("repair rounds originate from repair steps")
        };
        while let Some(&node) = nodes.get(round.visited_count) {
            round.visited_count += 1;
            if !env.processes.is_down(node) {
                round.current_node = Some(node);
                let request = RepairRequest { script_id: Some(repair_id), peer_filter: with.as_deref().map(Rc::from) };
                return env.dispatch_when_running(self, node, Input::Repair(Box::new(request)));
            }
            if env.serving[node.index()] {
                round.down.insert(node);
            }
        }
        let round = self.repairs.rounds.remove(&repair_id).expect("the round was looked up above");
        self.report_repair(env, &round);
        self.windows.on_step_end(env, round.step);
        self.finish_step(env, round.step);
    }

    fn report_repair(&mut self, env: &Environment<'_>, round: &RepairRound) {
        let start_time = Span(round.started_at.0);
        if !round.down.is_empty() {
            let reason = format!(
                "the repair round that started at {start_time} skipped nodes that had crashed: {}",
                format_node_list(env, &round.down)
            );
            self.add_notice(env.config, NoticeKind::StepEvent, round.step, &reason);
        }
        if !round.incomplete.is_empty() {
            let has_failed = env.config.node.membership.commands.safeguards().repair_needs_all_replicas.rule;
            let verdict = if has_failed { "failed" } else { "skipped some ranges" };
            let nodes = format_node_list(env, &round.incomplete);
            let missed = format_node_list(env, &round.missed_peers);
            let reason = format!(
                "in the round that started at {start_time}, the repair on {nodes} {verdict} because {missed} did \
                 not respond"
            );
            self.add_notice(env.config, NoticeKind::StepEvent, round.step, &reason);
        }
    }
}
