//! The event loop: pops the earliest event, adds it to the digest, notifies the observers, and passes the input to its
//! node, client or fault. A run uses a single thread.

use std::rc::Rc;

use super::clients::Clients;
use super::config::{Action, Fault, RunConfig};
use super::ending::settling;
use super::environment::Environment;
use super::event::{Delivery, Event, MeasurementEvent, RequestTimeout, timer_code};
use super::faults::Faults;
use super::keys;
use super::membership::{incomplete_changes, streaming_load};
use super::notice::NoticeKind;
use super::outcome::RunOutcome;
use super::script::Script;
use super::script::step_outcomes::step_notice;
use crate::cluster::ending::drain::Drain;
use crate::cluster::faults::processes::{DeferredInput, ProcessState};
use crate::cluster::intervals::series::SeriesClock;
use crate::cluster::observation::Observer;
use crate::cluster::script::deferred_steps::PendingStep;
use crate::cluster::script::step_expectations::run_inspect_step;
use crate::kernel::event_queue::Next;
use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::network;
use crate::node::Node;
use crate::node::outputs::Input;
use crate::node::shared::Shared;
use crate::protocol::admin::Admin;
use crate::ring::View;
use crate::store::InitialValues;

/// A run in progress.
pub struct Simulation<'a> {
    env: Environment<'a>,
    script: Script,
    clients: Clients,
    faults: Faults,
    initial_values: Rc<InitialValues>,
    /// Set once the planned end is reached, while the remaining operations complete.
    drain: Option<Drain>,
    series: Option<SeriesClock>,
}

/// Simulates a run to its end. The result depends only on the configuration, not on the observers.
pub fn run<'a>(config: &'a RunConfig, observers: &'a mut [&'a mut dyn Observer]) -> RunOutcome {
    let mut simulation = Simulation::new(config, observers);
    simulation.simulate();
    simulation.finish()
}

impl<'a> Simulation<'a> {
    /// Sets up a run at time zero, with its nodes started and its first events scheduled.
    pub fn new(config: &'a RunConfig, observers: &'a mut [&'a mut dyn Observer]) -> Simulation<'a> {
        let members = &config.ring.initial_members;
        let cached = config.precomputed.ring(config);
        let layout = cached.map_or_else(|| config.layout(), |(layout, _)| layout.clone());
        let mut shared = Shared::new(config.node.clone(), layout, members);
        shared.rings.initial_ring = cached.map(|(_, ring)| Rc::new(ring.clone()));
        shared.mean_heartbeat_interval = config.precomputed.heartbeat_interval(config);
        shared.stamps_decide |= config.merges_by_timestamp();

        let full_view = View::below(members.len() as u32);
        let mut nodes = Vec::with_capacity(config.node_names.len());
        for id in (0..config.node_names.len() as u32).map(NodeId) {
            let view = if members.contains(&id) { full_view.clone() } else { View::empty() };
            nodes.push(Node::new(&shared, id, view));
        }
        let initial_values = keys::place_and_preload(config, &mut shared, &full_view, &mut nodes);

        let mut env = Environment::new(config, observers, shared, nodes, &full_view);
        env.notify_initial_values(&initial_values);
        let mut simulation = Simulation {
            script: Script::new(config),
            clients: Clients::new(config, Rc::clone(&initial_values), env.interest.operations),
            env,
            faults: Faults::default(),
            initial_values,
            drain: None,
            series: None,
        };
        simulation.start();
        simulation
    }

    /// Schedules the initial events, and starts the nodes.
    fn start(&mut self) {
        let Simulation { env, script, clients, .. } = self;
        if env.interest.changes
            && let Some(&member) = env.config.ring.initial_members.first()
        {
            env.notify_placement(member);
        }
        self.series = SeriesClock::begin(env);
        script.windows.schedule_boundaries(env);
        for id in 0..env.node_count {
            env.dispatch(script, NodeId(id as u32), Input::Start);
        }
        script.schedule_timed_steps(env);
        clients.schedule_initial_events(env);
        settling::schedule_first_poll(env);
    }

    /// Simulates all remaining events of the run.
    pub fn simulate(&mut self) {
        self.steps(u64::MAX);
    }

    /// Simulates the next event. Returns false if the run is over.
    pub fn step(&mut self) -> bool {
        self.steps(1)
    }

    /// Simulates the next `count` events. Returns false if the run ends before that.
    #[inline(never)]
    pub fn steps(&mut self, count: u64) -> bool {
        for _ in 0..count {
            if !self.simulate_next() {
                return false;
            }
        }
        true
    }

    #[inline(always)]
    fn simulate_next(&mut self) -> bool {
        let end = self.script.end_at.unwrap_or(self.script.cutoff);
        let Some(next) = self.env.event_queue.advance(end).or_else(|| self.advance_drain()) else {
            return false;
        };
        self.env.now = self.env.event_queue.now();
        let is_counted = if next == Next::Event { self.on_event() } else { self.on_timer() };
        if is_counted {
            self.env.event_count += 1;
        }
        if mutant::is(Mutant::ENGINE_PANICS) {
            let config = self.env.config;
            let is_triggered =
                self.env.event_count >= 100 && config.node.profiles[0].n == 1 && config.seed.is_multiple_of(5);
            assert!(!is_triggered, "the planted bug is not met");
        }
        true
    }

    /// Handles the next request timeout, and returns whether it counts as an event. The timeout of a finished request
    /// has no effect and is not counted.
    #[inline(always)]
    fn on_timer(&mut self) -> bool {
        let Simulation { env, script, clients, .. } = self;
        match env.event_queue.take_timer() {
            RequestTimeout::Client(op, attempt) => clients.on_timeout(env, script, op, attempt),
            RequestTimeout::Node(node, timer) => {
                if !env.nodes[node.index()].timer_is_live(timer) {
                    return false;
                }
                env.record_in_digest(u64::from(node.0), timer.request().0, 1 << 56 | timer_code(timer));
                if env.processes.state(node) == ProcessState::Paused {
                    env.processes.defer(node, DeferredInput::Timer(timer));
                } else {
                    env.dispatch_timer(script, node, timer);
                }
                true
            }
        }
    }

    /// Advances past the planned end to the next event, as long as some operation in progress can still complete.
    #[cold]
    fn advance_drain(&mut self) -> Option<Next> {
        let Simulation { env, script, clients, faults, drain, .. } = self;
        env.now = env.now.max(script.end_at.unwrap_or(SimTime::ZERO));
        let drain = drain.get_or_insert_with(|| Drain::new(script.end_at.unwrap_or(script.cutoff)));
        if clients.is_idle() { None } else { drain.advance(env, faults) }
    }

    /// Handles the next event, and returns whether it is counted. Cancelled timers, skipped steps, recovery polls and
    /// measurements are not, because they are not part of the simulated run.
    // Handlers borrow the message and take ownership only when needed, which avoids copying it.
    #[inline(always)]
    fn on_event(&mut self) -> bool {
        let Simulation { env, script, clients, faults, drain, .. } = self;

        match env.event_queue.take_event() {
            None => unreachable!("the queue has advanced to an event"),
            Some(Event::Deliver(ref mut delivery)) => self.deliver(delivery),
            Some(Event::BackgroundTimer { node, incarnation, timer }) => {
                if env.cancelled_timers.take(env.now, node, incarnation, timer) {
                    return false;
                }
                env.fire_timer(script, node, incarnation, timer);
            }
            Some(Event::Retransmit(direction)) => env.retransmit(script, direction),
            Some(Event::ResendPacket { connection, sequence }) => env.resend_packet(connection, sequence),
            Some(Event::CpuFree { node, incarnation }) => env.on_cpu_free(script, node, incarnation),
            Some(Event::Arrival(group)) => clients.on_arrival(env, script, group),
            Some(Event::SessionReady(session)) => clients.on_session_ready(env, script, session),
            Some(Event::ReadBack(slot)) => clients.on_read_back(env, script, slot),
            Some(Event::NoCoordinator(op, attempt)) => clients.on_no_coordinator(env, script, op, attempt),
            Some(Event::Hedge(op, attempt)) => clients.on_hedge_timer(env, script, op, attempt),
            Some(Event::Retry(slot)) => clients.on_retry_timer(env, script, slot),
            Some(Event::StartStep { .. } | Event::ResumeStep { .. }) if drain.is_some() => return false,
            Some(Event::StartStep { step, round }) => self.on_start_step(step, round),
            Some(Event::ResumeStep { step, round }) => self.on_resume_step(step, round),
            Some(Event::ContinueRepair(repair_id)) => script.continue_repair(env, repair_id),
            Some(Event::FaultEnds { fault }) => {
                faults.end_when_due(env, script, fault);
                if faults.is_load(env.config, fault) {
                    clients.set_load(env, faults.combined_load(env.config));
                }
            }
            Some(Event::DiskFailed(node)) => faults.stop_on_disk_error(env, script, node),
            Some(Event::RecoveryPoll(recovery)) => {
                script.on_recovery_poll(env, recovery);
                return false;
            }
            Some(Event::StreamPoll) => streaming_load::poll(env, !script.pending_changes.is_empty()),
            Some(Event::ShadowRound) => faults.run_shadow_rounds(env, script),
            Some(Event::CheckJoinSources) => script.fail_joins_with_crashed_source(env),
            Some(Event::ReviewChanges) => script.on_review_due(env),
            Some(Event::LoadEnds) => {
                clients.stop(env);
                script.windows.on_load_end(env);
            }
            Some(Event::Measure(measurement)) => {
                self.on_measurement(measurement);
                return false;
            }
        }
        true
    }

    #[inline(never)]
    fn on_measurement(&mut self, event: MeasurementEvent) {
        let Simulation { env, script, clients, series, .. } = self;
        match event {
            MeasurementEvent::SettlePoll => self.end_if_settled(),
            MeasurementEvent::SeriesBoundary => {
                if let Some(series) = series {
                    series.on_boundary(env, clients);
                }
            }
            MeasurementEvent::BeforeWindowEnds => clients.finalize_before_window(env),
            window_event => script.windows.on_event(env, window_event),
        }
    }

    #[cold]
    fn end_if_settled(&mut self) {
        let Simulation { env, script, clients, faults, initial_values, .. } = self;
        let Some(end) = script.end_at.filter(|&end| env.now < end) else { return };
        if script.is_finished()
            && faults.all_ended()
            && clients.is_idle()
            && settling::is_settled(env, initial_values, end)
        {
            script.end_at = Some(env.now);
        } else {
            settling::schedule_next_poll(env);
        }
    }

    #[inline(always)]
    fn deliver(&mut self, delivery: &mut Delivery) {
        let Simulation { env, script, clients, .. } = self;
        if env.try_arrive(delivery) {
            match delivery.header.to.as_node() {
                Some(node) => env.deliver_to_node(script, node, delivery),
                None => {
                    env.current_message = Some(delivery.header.number);
                    clients.on_message(env, script, delivery);
                    env.current_message = None;
                }
            }
        }
    }

    #[inline(never)]
    fn on_start_step(&mut self, step: u32, round: u32) {
        self.env.end_quiescence();
        let config = self.env.config;
        // A restart cuts short the graceful shutdown of a node that is still draining its requests.
        while let Action::Restart(nodes) = &config.steps[step as usize].action
            && let Some(shutdown) = self
                .script
                .take_deferred(|pending| pending.nodes_to_drain(config).iter().any(|node| nodes.contains(node)))
        {
            self.execute_step(shutdown);
        }
        let pending = PendingStep {
            step,
            round,
            started_at: self.env.now,
            fault_duration: self.script.begin_step(&mut self.env, step, round),
        };
        if !self.script.defer_if_needed(&mut self.env, pending) {
            self.execute_step(pending);
        }
    }

    #[cold]
    fn on_resume_step(&mut self, step: u32, round: u32) {
        self.env.end_quiescence();
        if let Some(pending) = self.script.take_deferred(|pending| (pending.step, pending.round) == (step, round))
            && !self.script.defer_if_needed(&mut self.env, pending)
        {
            self.execute_step(pending);
        }
    }

    /// Applies the action of a step. Time spent deferred is subtracted from the fault's duration.
    fn execute_step(&mut self, PendingStep { step, round, started_at, fault_duration }: PendingStep) {
        let Simulation { env, script, clients, faults, .. } = self;
        let remaining = fault_duration.map(|duration| Span(duration.0 - env.now.since(started_at).0));
        match &env.config.steps[step as usize].action {
            Action::Operation(operation) => return clients.start_scripted(env, script, step, operation),
            Action::Admin { command, via, options } => {
                return script.execute_admin_command(env, (step, started_at), *command, *via, options);
            }
            Action::Fault(fault) => {
                faults.begin(env, script, step, remaining);
                if let Fault::Load(_) = fault {
                    clients.set_load(env, faults.combined_load(env.config));
                }
                if remaining.is_none() {
                    script.finish_permanent_fault(env, step, round);
                }
                return;
            }
            Action::Inspect(target) => {
                script.results.push(run_inspect_step(env, step, *target));
                if env.interest.faults {
                    env.observe_nodes(|nodes| super::observation::Observation::Inspected { nodes });
                }
            }
            Action::Restart(nodes) => {
                if !nodes.iter().any(|node| env.processes.is_down(*node)) {
                    script.add_notice(
                        env.config,
                        NoticeKind::StepWithoutEffect,
                        step,
                        "no node was restarted because none of the step's nodes had crashed",
                    );
                }
                faults.restart(env, script, nodes);
            }
            Action::Repair { .. } => return script.begin_repair(env, step),
            Action::Replicate { n, per_region } => {
                if script.set_replication_factor(env, step, *n, per_region) {
                    clients.invalidate_ring_caches();
                }
            }
            Action::Cleanup(nodes) => script.clean_up(env, step, nodes),
            Action::Run { task, node, with } => script.run_task(env, step, *node, *task, *with),
        }
        script.finish_step(env, step);
    }

    /// Returns the current simulated time.
    pub fn now(&self) -> SimTime {
        self.env.now
    }

    /// Returns the number of events simulated so far.
    pub fn events(&self) -> u64 {
        self.env.event_count
    }

    /// Returns the digest of all events so far.
    pub fn digest(&self) -> u128 {
        self.env.digest.finish()
    }

    /// Returns the nodes of the scenario.
    pub fn nodes(&self) -> &[Node] {
        &self.env.nodes[..self.env.node_count]
    }

    /// Returns whether a node's process is running.
    pub fn is_up(&self, node: NodeId) -> bool {
        self.env.processes.is_up(node)
    }

    /// Returns the state that all nodes share, such as key positions and the ring of each view.
    pub fn shared(&mut self) -> &mut Shared {
        &mut self.env.shared
    }

    /// Returns the number of messages that have arrived at another endpoint, running or not, and the number still in
    /// flight. This discards all pending events, so call it only at the end of the run.
    pub fn arrived_and_under_way(&mut self) -> (u64, u64) {
        let deliveries = self.env.drain_scheduled_deliveries();
        self.env.arrived_and_in_flight_counts(&deliveries)
    }

    /// Returns the network traffic totals so far.
    pub fn traffic(&self) -> &network::TrafficTotals {
        self.env.transport.network.totals()
    }

    /// Ends the run: notifies the observers of the final state, and returns the results.
    pub fn finish(self) -> RunOutcome {
        let Simulation { mut env, mut script, mut clients, faults, .. } = self;
        let (unfinished, unfinished_due_at): (Vec<_>, Vec<_>) =
            clients.collect_unfinished(&mut env).into_iter().unzip();
        env.notify_run_end(&unfinished);
        script.windows.close_matching(&mut env, |_| true);
        if self.series.is_some() {
            env.observe_boundary(|totals| super::observation::Observation::SeriesBoundary { totals });
        }
        script.report_unfinished_steps(env.config);
        let incomplete = incomplete_changes::notices(&mut env, &script);
        script.reports.extend(incomplete);
        script.report_unused_fates(env.config, &env.transport.applied_fates);
        script.check_command_outcomes(env.config);
        // Reset the peaks, so that the result does not depend on when observers last read them.
        for node in &mut env.nodes {
            node.take_peaks();
        }
        let informed_end = env.views.take_gauges(env.now).informed_fraction;
        let nodes = &env.nodes[..env.node_count];
        let is_join = |step: &u32| {
            matches!(env.config.steps[*step as usize].action, Action::Admin { command: Admin::Join(_), .. })
        };
        let fault_results = faults.results(&env);
        let notices = script
            .reports
            .into_iter()
            .map(|report| step_notice(env.config, &fault_results, report.kind, report.step, report.text))
            .collect();
        RunOutcome {
            digest: env.digest.finish(),
            checkpoints: env.digest.checkpoints().to_vec(),
            events: env.event_count,
            ended_at: env.now,
            load_ended_at: script.load_ends_at,
            activities: clients.activities(env.config, script.load_ends_at.unwrap_or(env.now), &unfinished),
            recoveries: script.recoveries.results,
            steps: script.results,
            transcript: script.transcript.entries,
            faults: fault_results,
            moves: script.moves,
            failed_joins: script.failed_changes.iter().copied().filter(is_join).collect(),
            failed_changes: script.failed_changes,
            removals: script.removals,
            failed_starts: faults.failed_starts(&env),
            nodes: env.stats(),
            redirects: clients.redirects(),
            stored_keys: nodes.iter().map(|node| u64::from(node.table().len())).collect(),
            hints_pending: nodes.iter().map(|node| node.hints().weighted_len()).sum(),
            split_rings: env.views.distinct_views(),
            agreement_min: env.views.min_agreement,
            informed_end,
            agreement_end: env.views.agreement(),
            gossip_convergence: env.views.convergence(env.config.node.membership.gossip_every),
            notices,
            violations: Default::default(),
            unfinished_due_at,
            unfinished,
            copies: script.replication_factors,
            changes: script
                .commands
                .into_values()
                .filter_map(|(command, is_in_force)| is_in_force.then_some(command))
                .collect(),
        }
    }
}
