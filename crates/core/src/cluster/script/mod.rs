//! Tracks the progress and the results of the script's steps. Only administrator commands are executed here; `clients`
//! runs the operations and `faults` applies the faults.

pub(super) mod deferred_steps;
pub(crate) mod recovery;
pub(super) mod repairs;
pub(super) mod replication;
pub(super) mod step_expectations;
pub(crate) mod step_outcomes;

use std::collections::{BTreeMap, BTreeSet};

use step_outcomes::StepReport;

use super::config::{Action, AdminOptions, RunConfig, Step, StepTrigger, WindowSpan};
use super::environment::{Environment, NodeListener};
use super::event::Event;
use super::outcome::{MembershipChangeResult, StepResult};
use super::transcript::Transcript;
use crate::cluster::intervals::windows::WindowTracker;
use crate::cluster::membership::commands::{Request, classify, running_members};
use crate::cluster::membership::seed_discovery::{Discovery, discover, record_failed_attempt, seeker};
use crate::cluster::membership::supervisor::Supervisor;
use crate::cluster::notice::NoticeKind;
use crate::cluster::observation::Observation;
use crate::cluster::script::deferred_steps::PendingStep;
use crate::cluster::script::recovery::RecoveryTracker;
use crate::cluster::script::repairs::Repairs;
use crate::cluster::script::step_expectations::check_operation_result;
use crate::kernel::dist::Dist;
use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::rng::{Purpose, Stream};
use crate::kernel::time::{SimTime, Span};
use crate::node::outputs::Input;
use crate::protocol::admin::{Admin, Task};
use crate::protocol::membership_rules::Command;
use crate::version::Siblings;

/// The progress of a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Progress {
    Pending,
    /// The step is in the event queue, because the step that it depends on has finished.
    Scheduled,
    Running,
    Finished,
}

/// The progress and results of the scripted steps of a run.
pub(super) struct Script {
    pub windows: WindowTracker,
    progress: Vec<Progress>,
    /// The number of steps that have not finished.
    unfinished_count: usize,
    /// The dependencies between steps, as (awaited step, waiting step).
    dependents: BTreeSet<(u32, u32)>,
    rounds_left: Vec<u32>,
    /// The steps that have started but not yet taken effect.
    pub deferred: Vec<PendingStep>,
    /// When the new node of each replacement found the ring, by the step and its start.
    found_ring_at: BTreeMap<(u32, SimTime), SimTime>,
    /// When the run ends, once that is known.
    pub end_at: Option<SimTime>,
    /// The time limit that applies while `end_at` is unknown.
    pub cutoff: SimTime,
    /// When clients stop, if known. A recovery may bring this time forward.
    pub load_ends_at: Option<SimTime>,
    pub recoveries: RecoveryTracker,
    /// The versions returned by each step's operation, for later steps that use them as their context.
    responses: Map<u32, Siblings>,
    /// The coordinator of each scripted write.
    coordinators: Map<OpId, NodeId>,
    pub results: Vec<StepResult>,
    pub transcript: Transcript,
    pub moves: Vec<MembershipChangeResult>,
    /// The steps whose membership changes have failed.
    pub failed_changes: Vec<u32>,
    /// The `leave` steps whose node counted as down.
    pub removals: Vec<u32>,
    pub supervisor: Supervisor,
    /// The nodes that have received or given up a range in any completed membership change.
    affected_nodes: BTreeSet<NodeId>,
    /// Maps the id of each membership change in progress to its index in `moves`.
    pub pending_changes: BTreeMap<u32, usize>,
    /// Maps the id of each membership change to its command, and to whether any node has completed the change.
    pub commands: BTreeMap<u32, (Admin, bool)>,
    pub repairs: Repairs,
    /// The replication factor N and the factor of each region, if a step has changed them.
    pub replication_factors: Option<(u8, Vec<u32>)>,
    pub reports: Vec<StepReport>,
}

/// The maximum time for which a script without a `duration` keeps running after the latest known start or end of a
/// step.
const MAX_OVERRUN: Span = Span::from_secs(3_600);

impl Script {
    pub(super) fn new(config: &RunConfig) -> Script {
        let dependents = config.steps.iter().zip(0..).filter_map(|(step, step_index)| match step.when {
            StepTrigger::After { step: awaited, .. } | StepTrigger::Recovered { step: awaited, .. } => {
                Some((awaited, step_index))
            }
            StepTrigger::At(_) => None,
        });
        Script {
            windows: WindowTracker::new(config),
            deferred: Vec::new(),
            found_ring_at: BTreeMap::new(),
            unfinished_count: config.steps.len(),
            dependents: dependents.collect(),
            progress: vec![Progress::Pending; config.steps.len()],
            rounds_left: config.steps.iter().map(|step| step.repeat.map_or(1, |(_, times)| times)).collect(),
            end_at: match config.duration {
                Some(duration) => Some(duration + config.settle),
                None => config.steps.is_empty().then_some(SimTime::ZERO + config.settle),
            },
            cutoff: initial_cutoff(config),
            load_ends_at: config.duration,
            recoveries: RecoveryTracker::new(config),
            responses: Map::default(),
            coordinators: Map::default(),
            results: Vec::new(),
            transcript: Transcript::new(config),
            moves: Vec::new(),
            failed_changes: Vec::new(),
            removals: Vec::new(),
            supervisor: Supervisor::default(),
            affected_nodes: BTreeSet::new(),
            pending_changes: BTreeMap::new(),
            commands: BTreeMap::new(),
            repairs: Repairs::default(),
            replication_factors: None,
            reports: Vec::new(),
        }
    }

    /// Schedules the steps that have a fixed start time.
    pub(super) fn schedule_timed_steps(&mut self, env: &mut Environment<'_>) {
        for (step_index, step) in env.config.steps.iter().enumerate() {
            if let StepTrigger::At(start) = step.when {
                env.event_queue.schedule(start, Event::StartStep { step: step_index as u32, round: 0 });
            }
        }
        self.check_end_of_load(env);
    }

    /// Starts one repetition of a step. Returns the duration of its fault, if it has one.
    pub(super) fn begin_step(&mut self, env: &mut Environment<'_>, step_index: u32, round: u32) -> Option<Span> {
        let step = &env.config.steps[step_index as usize];
        env.record_in_digest(u64::from(step_index), u64::from(round), 6 << 56);
        self.set_progress(step_index, Progress::Running);
        self.transcript.on_step_start(env, step_index);
        if step.action.disturbs() {
            self.recoveries.on_step_start(env.now, step_index);
        }
        if env.interest.faults {
            env.observe(&Observation::StepBegins { step: step_index });
        }
        if let Some((interval, times)) = step.repeat
            && round + 1 < times
        {
            env.schedule(interval, Event::StartStep { step: step_index, round: round + 1 });
            self.cutoff = self.cutoff.max(cutoff_after(env.now, interval));
        }
        let duration = step.lasts.as_ref().map(|dist| sample_span(env.config, step_index, round, dist))?;
        self.cutoff = self.cutoff.max(cutoff_after(env.now, duration));
        Some(duration)
    }

    /// Marks the step of a permanent fault as finished once its last repetition has started, so that the run does not
    /// wait for it.
    pub(super) fn finish_permanent_fault(&mut self, env: &mut Environment<'_>, step_index: u32, round: u32) {
        let is_last = env.config.steps[step_index as usize].repeat.is_none_or(|(_, times)| round + 1 >= times);
        if is_last && self.progress[step_index as usize] != Progress::Finished {
            self.set_progress(step_index, Progress::Finished);
            self.check_end_of_run(env);
        }
    }

    /// Ends one repetition of a step. After the last repetition, schedules the steps that waited for it and checks
    /// whether the run can end.
    pub(super) fn finish_step(&mut self, env: &mut Environment<'_>, step_index: u32) {
        let rounds = &mut self.rounds_left[step_index as usize];
        *rounds = rounds.saturating_sub(1);
        if *rounds > 0 {
            return self.recoveries.start_polling(env, step_index, false);
        }
        self.set_progress(step_index, Progress::Finished);
        let action = &env.config.steps[step_index as usize].action;
        if let Action::Admin { .. } = action {
            self.windows.on_membership_change_end(env);
        }
        self.recoveries.start_polling(env, step_index, true);
        self.schedule_dependents(env, step_index, !action.disturbs());
        self.check_end_of_run(env);
    }

    /// Schedules the steps that wait for the end of step `step_index`. If `has_recovered` is set, also schedules the
    /// steps that wait for the recovery from it.
    fn schedule_dependents(&mut self, env: &mut Environment<'_>, step_index: u32, has_recovered: bool) {
        for &(_, dependent) in self.dependents.range((step_index, 0)..=(step_index, u32::MAX)) {
            let delay_dist = match &env.config.steps[dependent as usize].when {
                StepTrigger::After { plus, .. } => plus,
                StepTrigger::Recovered { plus, .. } if has_recovered => plus,
                StepTrigger::Recovered { .. } | StepTrigger::At(_) => continue,
            };
            if self.progress[dependent as usize] == Progress::Pending {
                self.progress[dependent as usize] = Progress::Scheduled;
                let delay = sample_span(env.config, dependent, u32::MAX, delay_dist);
                env.schedule(delay, Event::StartStep { step: dependent, round: 0 });
                self.cutoff = self.cutoff.max(cutoff_after(env.now, delay));
            }
        }
    }

    pub(super) fn on_recovery_poll(&mut self, env: &mut Environment<'_>, recovery: u32) {
        let Some(step) = self.recoveries.poll(env, recovery, self.end_at) else { return };
        self.schedule_dependents(env, step, true);
        if self.recoveries.all_recovered() {
            self.windows.on_recovered(env);
        }
        self.check_end_of_load(env);
    }

    /// Schedules the clients to stop `after_recovery` from now, if that is configured, all steps have finished and the
    /// cluster has recovered. The delay starts no earlier than the end of the warm-up, and never extends the load.
    fn check_end_of_load(&mut self, env: &mut Environment<'_>) {
        let Some(delay) = env.config.after_recovery else { return };
        if self.unfinished_count != 0 || !self.recoveries.all_recovered() {
            return;
        }
        let stop_at = SimTime(env.now.max(env.config.warmup).0.saturating_add(delay.0));
        if self.load_ends_at.is_some_and(|planned| stop_at < planned) {
            self.load_ends_at = Some(stop_at);
            self.end_at = Some(stop_at + env.config.settle);
            env.event_queue.schedule(stop_at, Event::LoadEnds);
        }
    }

    fn set_progress(&mut self, step_index: u32, progress: Progress) {
        let previous = std::mem::replace(&mut self.progress[step_index as usize], progress);
        self.unfinished_count += usize::from(previous == Progress::Finished);
        self.unfinished_count -= usize::from(progress == Progress::Finished);
    }

    /// Returns whether all steps have finished.
    pub(super) fn is_finished(&self) -> bool {
        self.unfinished_count == 0
    }

    /// Starts the cool-down of a run without a `duration` once all steps have finished. Also checks whether clients can
    /// stop early.
    fn check_end_of_run(&mut self, env: &mut Environment<'_>) {
        if self.end_at.is_none() && self.unfinished_count == 0 {
            self.end_at = Some(env.now + env.config.settle);
            let ends_with_script = |span| matches!(span, WindowSpan::All | WindowSpan::Before | WindowSpan::After);
            self.windows.close_matching(env, ends_with_script);
            self.windows.open_matching(env, |span| span == WindowSpan::Settle);
        }
        self.check_end_of_load(env);
    }

    /// Adds a notice for the user that explains why a step did not have its full effect.
    pub(super) fn add_notice(&mut self, config: &RunConfig, kind: NoticeKind, step: u32, reason: &str) {
        self.report(kind, step, format!("{}: {reason}", step_name(config, step)));
    }

    fn report(&mut self, kind: NoticeKind, step: u32, text: String) {
        self.reports.push(StepReport { kind, step, text });
    }

    /// Returns whether a node is running and so can receive the command of a step. Adds a notice if it is not.
    fn check_node_up(&mut self, env: &Environment<'_>, step_index: u32, node: NodeId) -> bool {
        let is_up = env.processes.is_up(node);
        if !is_up {
            let name = &env.config.node_names[node.index()];
            self.add_notice(
                env.config,
                NoticeKind::StepRefused,
                step_index,
                &format!("{name} is down and did not receive the command"),
            );
        }
        is_up
    }

    /// Makes the `nodes` delete the keys that they do not own.
    pub(super) fn clean_up(&mut self, env: &mut Environment<'_>, step_index: u32, nodes: &[NodeId]) {
        for &node in nodes {
            if self.check_node_up(env, step_index, node) {
                env.dispatch(self, node, Input::Cleanup);
            }
        }
    }

    /// Makes a node run one round of a background task. Adds a notice if gossip or anti-entropy finds no peer.
    pub(super) fn run_task(
        &mut self,
        env: &mut Environment<'_>,
        step_index: u32,
        node: NodeId,
        task: Task,
        with: Option<NodeId>,
    ) {
        if !self.check_node_up(env, step_index, node) {
            return;
        }
        let rounds_before = rounds_started(node, env);
        env.dispatch(self, node, Input::Run { task, with });
        let reason = match (task, with) {
            _ if rounds_started(node, env) > rounds_before => return,
            (Task::Hints, _) => return,
            (Task::Gossip, _) => "has no known peer to gossip with",
            (Task::AntiEntropy, None) => "found no peer for an anti-entropy exchange",
            (Task::AntiEntropy, Some(_)) => {
                "shares no range with the given peer, or all shared ranges are already being compared"
            }
        };
        self.add_notice(
            env.config,
            NoticeKind::StepWithoutEffect,
            step_index,
            &format!("{} {reason}", env.config.node_names[node.index()]),
        );
    }

    /// Issues a join, leave or replace command at the node `via`, and tracks the resulting membership change. A command
    /// that is rejected or has no effect ends its step with a notice.
    pub(super) fn execute_admin_command(
        &mut self,
        env: &mut Environment<'_>,
        (step_index, started_at): (u32, SimTime),
        command: Admin,
        via: NodeId,
        options: &AdminOptions,
    ) {
        let step_label = step_name(env.config, step_index);
        let via = if options.prefers_leaver { self.leave_recipient(env, via) } else { via };
        self.windows.on_membership_change_start(env);
        let Some(via) = self.find_announcer(env, (step_index, started_at), command, via, options) else {
            self.finish_command(env, step_index);
            return;
        };
        let node_name = &env.config.node_names[via.index()];
        if !self.check_node_up(env, step_index, via) {
            self.finish_command(env, step_index);
            return;
        }
        self.recall_failures(env, command, via);
        let store_command = classify(env, command, via);
        let skipped = self.skipped_nodes(env, (command, store_command), via, &options.ignored);
        let has_waited = self.found_ring_at.get(&(step_index, started_at)).is_some_and(|&time| time < env.now);
        let request = Request { admin: command, command: store_command, via, has_waited, skipped };
        if let Some(reason) = self.rejection_reason(env, &request) {
            let description = command.described_as(store_command == Command::Removal, &env.config.node_names);
            self.add_notice(env.config, NoticeKind::StepRefused, step_index, &format!("{description} was rejected: {reason} (to skip this check, set `cluster.membership.commands` to \"forced\")"),
            );
            self.finish_command(env, step_index);
            return;
        }
        self.windows.open_matching(env, |span| span == WindowSpan::Step(step_index));
        self.clean_up_before_leave(env, command);
        if store_command == Command::Removal {
            self.removals.push(step_index);
        }
        crate::cluster::membership::streaming_load::start_polling(env);
        let change = env.shared.changes.len();
        self.pending_changes.insert(change, self.moves.len());
        self.commands.insert(change, (command, false));
        let copies = u64::from(env.shared.keys.len()) * u64::from(env.shared.config.n);
        self.moves.push(MembershipChangeResult {
            step: step_index,
            from: started_at,
            copies,
            ..MembershipChangeResult::default()
        });
        let is_supervised = env.shared.changes.is_supervised;
        if is_supervised {
            self.plan_change(env, request);
        }
        env.dispatch(self, via, Input::Admin(command));
        if env.shared.changes.len() == change {
            // The command has no effect in the view of this node.
            self.pending_changes.remove(&change);
            self.commands.remove(&change);
            env.shared.plans.remove(&change);
            self.moves.pop();
            self.report(NoticeKind::StepWithoutEffect, step_index, format!("{step_label}: {} changes nothing in the membership view of {node_name}, which received the command",
                command.described(&env.config.node_names)
            ));
            self.finish_command(env, step_index);
        } else {
            env.views.on_change_announced(env.now, change, |node| env.nodes[node.index()].view().contains(change));
            if is_supervised {
                self.supervise(env, change, command, via);
            }
        }
    }

    /// Returns the node that announces a membership command, which is `via` if that node knows the ring. A join that
    /// finds no seed gets a notice, and either creates a separate ring at `via` or fails, which returns `None`.
    fn find_announcer(
        &mut self,
        env: &mut Environment<'_>,
        (step_index, started_at): (u32, SimTime),
        command: Admin,
        via: NodeId,
        options: &AdminOptions,
    ) -> Option<NodeId> {
        let (seeker, discovery) = match command {
            Admin::Join(joiner) => (seeker(env, joiner, via), discover(env, joiner, via, env.now.since(started_at))),
            Admin::Leave(_) => return Some(via),
            Admin::Replace { old, new } if self.found_ring_at.contains_key(&(step_index, started_at)) => {
                return Some(replacement_announcer(env, (old, new), via, options));
            }
            Admin::Replace { new, .. } => (new, Discovery::Failed),
        };
        let (announcer, result) = match discovery {
            Discovery::Found(node) => return Some(node),
            Discovery::SeparateRing => (Some(seeker), "created a separate ring"),
            Discovery::Failed => {
                // The move gets no end time, like that of a join whose source crashes.
                self.moves.push(MembershipChangeResult {
                    step: step_index,
                    from: started_at,
                    ..MembershipChangeResult::default()
                });
                self.failed_changes.push(step_index);
                (None, "failed")
            }
            Discovery::RetryAfter(_) => unreachable!("the step is deferred until discovery ends"),
        };
        record_failed_attempt(env, seeker);
        let names = &env.config.node_names;
        let cause =
            format!("{} could not reach a seed node in the ring (`cluster.membership.seeds`)", names[seeker.index()]);
        self.add_notice(
            env.config,
            NoticeKind::StepRefused,
            step_index,
            &format!("{} {result}: {cause}", command.described(names)),
        );
        announcer
    }

    fn finish_move(&mut self, env: &mut Environment<'_>, move_index: usize) {
        self.moves[move_index].to = Some(env.now);
        self.finish_command(env, self.moves[move_index].step);
    }

    /// Ends the step of a membership command, and its window.
    pub(super) fn finish_command(&mut self, env: &mut Environment<'_>, step: u32) {
        self.windows.close_matching(env, |span| span == WindowSpan::Step(step));
        self.finish_step(env, step);
    }

    /// Records the result of a scripted operation, compares it with the step's expectation, and ends the step.
    pub(super) fn on_response(
        &mut self,
        env: &mut Environment<'_>,
        op: OpId,
        mut result: StepResult,
        versions: Siblings,
    ) {
        result.coordinator = self.coordinators.remove(&op).or(result.coordinator);
        check_operation_result(env.config, &mut result, &versions);
        self.transcript.on_response(env.config, &result, &versions);
        let step = result.step;
        self.responses.insert(step, versions);
        self.results.push(result);
        self.finish_step(env, step);
    }

    /// Returns the versions in the response to an earlier step; empty if there was no response.
    pub(super) fn step_response(&self, step: u32) -> Siblings {
        self.responses.get(&step).cloned().unwrap_or_default()
    }

    /// Reports the steps that never began and the operations that were never answered. Such a step fails its
    /// expectation if it has one, and gets a notice otherwise.
    pub(super) fn report_unfinished_steps(&mut self, config: &RunConfig) {
        self.reports.extend(self.repairs.unfinished_notices(config));
        for (step, step_index) in config.steps.iter().zip(0..) {
            let problem = match (self.progress[step_index as usize], &step.action) {
                (Progress::Pending | Progress::Scheduled, _) if config.first_turn(step_index) != step_index => {
                    if !step.turn.is_some_and(|turn| turn.is_last) {
                        continue;
                    }
                    "had not been applied to all its nodes when the run ended"
                }
                (Progress::Pending | Progress::Scheduled, _) => "did not begin before the run ended",
                (Progress::Running, Action::Operation(_)) => "got no response before the run ended",
                _ => continue,
            };
            if step.expect.is_some() {
                let broken = Some(vec![format!("the step {problem}")]);
                self.results.push(StepResult { step: step_index, broken, ..StepResult::default() });
            } else {
                self.report(
                    NoticeKind::StepUnfinished,
                    step_index,
                    format!("{} {problem}", step_name(config, step_index)),
                );
            }
        }
    }

    /// Adds a notice for each scripted delay or loss that matched no message.
    pub(super) fn report_unused_fates(&mut self, config: &RunConfig, applied: &BTreeSet<(u32, usize)>) {
        for (step, step_index) in config.steps.iter().zip(0..) {
            let Action::Operation(operation) = &step.action else { continue };
            let unused =
                (0..operation.fates.legs.len()).filter(|rule_index| !applied.contains(&(step_index, *rule_index)));
            for rule_index in unused {
                let (leg, node, _) = operation.fates.legs[rule_index];
                let node_suffix =
                    node.map_or(String::new(), |node| format!(" to or from {}", config.node_names[node.index()]));
                let step = step_name(config, step_index);
                let text = format!(
                    "{step} specifies a delay or loss for the `{}` message{node_suffix}, but no such message was sent",
                    leg.name()
                );
                self.report(NoticeKind::StepWithoutEffect, step_index, text);
            }
        }
    }
}

fn rounds_started(node: NodeId, env: &Environment<'_>) -> u64 {
    let stats = &env.nodes[node.index()].stats;
    stats.exchanges + stats.gossip_rounds
}

impl NodeListener for Script {
    fn on_coordinated(&mut self, op: OpId, node: NodeId) {
        self.coordinators.insert(op, node);
    }

    fn on_connections_changed(&mut self, env: &mut Environment<'_>) {
        if env.shared.changes.is_supervised {
            self.replicate_log(env);
            self.review_changes(env);
        }
    }

    fn on_repair_finished(&mut self, env: &mut Environment<'_>, repair_id: u32, missed: &[NodeId]) {
        self.repairs.on_node_finished(env, repair_id, missed);
    }

    /// Ends the step of a membership change when the first node completes the change, and updates the nodes that load
    /// balancers use.
    fn on_change_applied(&mut self, env: &mut Environment<'_>, change: u32) {
        self.commands.entry(change).and_modify(|(_, is_in_force)| *is_in_force = true);
        let Some(move_index) = self.pending_changes.remove(&change) else { return };
        let result = &mut self.moves[move_index];
        if let Some(size) = env.shared.rings.transition_size(change) {
            result.had_to_move = size.copies;
            result.nodes_affected =
                size.nodes_affected.iter().filter(|node| self.affected_nodes.insert(**node)).count() as u64;
        }
        let step = result.step;
        let Action::Admin { command, .. } = env.config.steps[step as usize].action else {
            unreachable!("membership changes originate from admin steps")
        };
        match command {
            Admin::Join(node) => env.serving[node.index()] = true,
            Admin::Leave(node) => env.serving[node.index()] = false,
            Admin::Replace { old, new } => {
                env.serving[old.index()] = false;
                env.serving[new.index()] = true;
            }
        }
        env.connectivity_epoch += 1;
        for node in command.change().nodes() {
            env.views.set_departed(env.now, node, !env.serving[node.index()]);
        }
        if env.interest.faults {
            env.observe(&Observation::MembersChanged(command));
        }
        self.finish_move(env, move_index);
    }

    /// Ends the steps of cancelled membership changes: those that are in the node's view, but neither pending nor in
    /// force. This happens if a leave withdraws an incomplete join, or if no member would be left.
    fn on_view_changed(&mut self, env: &mut Environment<'_>, node: NodeId) {
        self.schedule_source_check(env, node);
        self.review_after_view_change(env, node);
        let view = env.nodes[node.index()].view();
        let log = &env.shared.changes;
        let known =
            self.pending_changes.keys().filter(|&&change| view.contains(change) && !log.get(change).skips_transfer);
        for change in known.copied().collect::<Vec<u32>>() {
            let placement = env.node_placement(node);
            if !placement.pending.contains(&change)
                && !placement.in_force.contains(&change)
                && let Some(move_index) = self.pending_changes.remove(&change)
            {
                let step_index = self.moves[move_index].step;
                let step = step_name(env.config, step_index);
                self.report(NoticeKind::StepRefused, step_index, format!(
                    "{step} was cancelled: a node left before its join was complete, or no member would have remained"
                ));
                self.finish_move(env, move_index);
            }
        }
    }
}

/// Returns the node that announces the replacement of `old` by `new`, normally `via`. The new node knows no members
/// yet, so it uses a running member, as a node started with Cassandra's `replace_address` does.
fn replacement_announcer(
    env: &Environment<'_>,
    (old, new): (NodeId, NodeId),
    via: NodeId,
    options: &AdminOptions,
) -> NodeId {
    let is_up = env.processes.is_up(via);
    let lacks_ring = via == new && is_up && env.nodes[new.index()].view().numbers().next().is_none();
    let is_unavailable = options.takes_any_member && !(is_up && env.serving[via.index()]);
    if !lacks_ring && !is_unavailable {
        return via;
    }
    running_members(env).min_by_key(|&node| node == old).unwrap_or(via)
}

pub(super) fn step_name(config: &RunConfig, step_index: u32) -> String {
    let step: &Step = &config.steps[step_index as usize];
    step.name.as_ref().map_or_else(|| format!("step {}", config.first_turn(step_index)), |name| format!("step {name}"))
}

/// Samples a delay or duration for one repetition of a step.
fn sample_span(config: &RunConfig, step_index: u32, round: u32, dist: &Dist) -> Span {
    let mut stream = Stream::new(config.seed, Purpose::Script, u64::from(round) << 32 | u64::from(step_index));
    Span(dist.compile().sample(stream.bits()))
}

/// Returns the cutoff that allows for an event due `delay` after `now`.
fn cutoff_after(now: SimTime, delay: Span) -> SimTime {
    SimTime(now.0.saturating_add(delay.0).min(Span::MAX.0)) + MAX_OVERRUN
}

/// Returns the cutoff that allows for all steps with a fixed start time.
fn initial_cutoff(config: &RunConfig) -> SimTime {
    let last_starts = config.steps.iter().map(|step| match step.when {
        StepTrigger::At(start) => {
            let repeat_time = step.repeat.map_or(0, |(every, times)| every.0.saturating_mul(u64::from(times) - 1));
            SimTime(start.0.saturating_add(repeat_time).min(Span::MAX.0))
        }
        StepTrigger::After { .. } | StepTrigger::Recovered { .. } => SimTime::ZERO,
    });
    last_starts.max().unwrap_or(SimTime::ZERO) + MAX_OVERRUN
}
