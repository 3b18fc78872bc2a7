//! Opens and closes measurement windows. Some have fixed times, and others follow faults and script steps.
//!
//! An operation belongs to the windows that are open when it begins; `clients::before_window` handles the only
//! exception.

use crate::cluster::observation::Observation;
use crate::kernel::time::SimTime;

use crate::cluster::config::{Action, RunConfig, WindowSpan};
use crate::cluster::environment::Environment;
use crate::cluster::event::{Event, MeasurementEvent};

/// Tracks which measurement windows are open.
pub(crate) struct WindowTracker {
    /// A bit mask of the windows that are open now.
    open: u64,
    /// A bit mask of the windows that will not open again.
    closed: u64,
    /// The number of repetitions in progress, for the window of each fault or repair.
    in_progress: [u32; 64],
    /// The number of faults and membership changes that must still end before the window `during` closes, including
    /// future steps and repetitions.
    remaining_disruptions: u64,
    /// Whether the window `during` covers membership changes. In a run with faults it does not, so that a join can
    /// prepare the cluster in the window `before`. The exception is a run whose load waits for the recovery from both.
    covers_membership_changes: bool,
}

impl WindowTracker {
    pub(crate) fn new(config: &RunConfig) -> WindowTracker {
        assert!(config.windows.len() <= 64, "a scenario has at most 64 windows");
        let covers_membership_changes = !config.has_faults() || config.after_recovery.is_some();
        let is_covered =
            |action: &Action| matches!(action, Action::Fault(_)) || covers_membership_changes && action.disturbs();
        let disruptions = config.steps.iter().filter(|step| is_covered(&step.action));
        let remaining_disruptions = disruptions.map(|step| step.repeat.map_or(1, |(_, times)| u64::from(times))).sum();
        WindowTracker { open: 0, closed: 0, in_progress: [0; 64], remaining_disruptions, covers_membership_changes }
    }

    /// Opens the window `during` at the start of a membership change, if that window covers membership changes.
    pub(crate) fn on_membership_change_start(&mut self, env: &mut Environment<'_>) {
        if self.covers_membership_changes {
            self.on_disruption_start(env);
        }
    }

    pub(crate) fn on_membership_change_end(&mut self, env: &mut Environment<'_>) {
        if self.covers_membership_changes {
            self.on_disruption_end(env);
        }
    }

    /// Closes the window `before` and opens `during`, because a fault or membership change begins.
    pub(crate) fn on_disruption_start(&mut self, env: &mut Environment<'_>) {
        if env.before_window_mask != 0 {
            env.event_queue.schedule(env.now, Event::Measure(MeasurementEvent::BeforeWindowEnds));
        }
        self.close_matching(env, |span| span == WindowSpan::Before);
        self.open_matching(env, |span| span == WindowSpan::During);
    }

    pub(crate) fn on_disruption_end(&mut self, env: &mut Environment<'_>) {
        self.remaining_disruptions -= 1;
        if self.remaining_disruptions == 0 {
            self.close_matching(env, |span| span == WindowSpan::During);
            self.open_matching(env, |span| matches!(span, WindowSpan::After | WindowSpan::Recovery));
        }
    }

    /// Closes the window `recovery` when the cluster has recovered, unless another fault or membership change has yet
    /// to end.
    pub(crate) fn on_recovered(&mut self, env: &mut Environment<'_>) {
        if self.remaining_disruptions == 0 {
            self.close_matching(env, |span| span == WindowSpan::Recovery);
        }
    }

    /// Closes the windows that measure the load and opens `settle`, when clients stop before `duration`.
    pub(crate) fn on_load_end(&mut self, env: &mut Environment<'_>) {
        use WindowSpan::{After, All, Before, During, Recovery};
        let config = env.config;
        self.close_matching(env, |span| {
            matches!(span, All | Before | During | After | Recovery) || is_open_ended(config, span)
        });
        self.open_matching(env, |span| span == WindowSpan::Settle);
    }

    /// Returns a bit mask of the measurement windows that are open now.
    pub(crate) fn open_mask(&self) -> u64 {
        self.open
    }

    /// Schedules the window boundaries whose times are known in advance, and the first periodic measurements.
    pub(crate) fn schedule_boundaries(&self, env: &mut Environment<'_>) {
        let config = env.config;
        for (index, window) in config.windows.iter().enumerate() {
            let index = index as u32;
            let (from, to) = match window.span {
                WindowSpan::Fixed(from, to) => (Some(from), Some(to)),
                WindowSpan::All => (Some(config.warmup), config.duration),
                WindowSpan::Settle => (config.duration, None),
                // These windows end at `duration`, when clients stop. Otherwise the idle cool-down would lower every
                // rate per second.
                WindowSpan::Before => (Some(config.warmup), config.duration),
                WindowSpan::During | WindowSpan::After | WindowSpan::Recovery => (None, config.duration),
                WindowSpan::Step(_) if is_open_ended(config, window.span) => (None, config.duration),
                WindowSpan::Step(_) => (None, None),
            };
            if let Some(from) = from {
                env.event_queue.schedule(from, Event::Measure(MeasurementEvent::WindowOpens(index)));
            }
            if let Some(to) = to {
                env.event_queue.schedule(to, Event::Measure(MeasurementEvent::WindowCloses(index)));
            }
        }
        if env.interest.totals && (!config.groups.is_empty() || config.duration.is_some()) {
            env.event_queue
                .schedule(SimTime::ZERO + config.measure.bucket, Event::Measure(MeasurementEvent::BucketEnds));
            env.event_queue
                .schedule(SimTime::ZERO + config.measure.load_window, Event::Measure(MeasurementEvent::LoadWindowEnds));
        }
    }

    pub(crate) fn on_event(&mut self, env: &mut Environment<'_>, event: MeasurementEvent) {
        match event {
            MeasurementEvent::WindowOpens(window) => self.open(env, window),
            MeasurementEvent::WindowCloses(window) => self.close(env, window),
            MeasurementEvent::SettlePoll | MeasurementEvent::SeriesBoundary | MeasurementEvent::BeforeWindowEnds => {
                unreachable!("the event loop handles this event")
            }
            MeasurementEvent::BucketEnds => {
                env.observe_totals(|totals| Observation::Bucket { totals });
                env.schedule(env.config.measure.bucket, Event::Measure(event));
            }
            MeasurementEvent::LoadWindowEnds => {
                env.observe_totals(|totals| Observation::LoadWindow { totals });
                env.schedule(env.config.measure.load_window, Event::Measure(event));
            }
        }
    }

    pub(crate) fn open(&mut self, env: &mut Environment<'_>, window: u32) {
        if (self.open | self.closed) >> window & 1 == 0 {
            self.open |= 1 << window;
            env.observe_boundary(|totals| Observation::WindowOpens { window, totals });
            if env.config.windows[window as usize].span == WindowSpan::All && env.now > SimTime::ZERO {
                for node in &mut env.nodes {
                    node.end_warmup();
                }
            }
        }
    }

    pub(crate) fn close(&mut self, env: &mut Environment<'_>, window: u32) {
        self.closed |= 1 << window;
        self.suspend(env, window);
    }

    /// Closes a window without preventing it from reopening.
    fn suspend(&mut self, env: &mut Environment<'_>, window: u32) {
        if self.open >> window & 1 == 1 {
            self.open &= !(1 << window);
            env.observe_boundary(|totals| Observation::WindowCloses { window, totals });
        }
    }

    /// Opens the window of a fault or repair, which covers each of its repetitions.
    pub(crate) fn on_step_start(&mut self, env: &mut Environment<'_>, step: u32) {
        for window in matching_windows(env.config, |span| span == WindowSpan::Step(step)) {
            self.in_progress[window as usize] += 1;
            self.open(env, window);
        }
    }

    pub(crate) fn on_step_end(&mut self, env: &mut Environment<'_>, step: u32) {
        for window in matching_windows(env.config, |span| span == WindowSpan::Step(step)) {
            let active = &mut self.in_progress[window as usize];
            *active = active.saturating_sub(1);
            if *active == 0 {
                self.suspend(env, window);
            }
        }
    }

    /// Opens every window whose span satisfies `predicate`.
    pub(crate) fn open_matching(&mut self, env: &mut Environment<'_>, predicate: impl Fn(WindowSpan) -> bool) {
        for window in matching_windows(env.config, predicate) {
            self.open(env, window);
        }
    }

    /// Closes every window whose span satisfies `predicate`.
    pub(crate) fn close_matching(&mut self, env: &mut Environment<'_>, predicate: impl Fn(WindowSpan) -> bool) {
        for window in matching_windows(env.config, predicate) {
            self.close(env, window);
        }
    }
}

fn matching_windows(config: &RunConfig, predicate: impl Fn(WindowSpan) -> bool) -> impl Iterator<Item = u32> {
    (0..config.windows.len() as u32).filter(move |&window| predicate(config.windows[window as usize].span))
}

/// Returns whether `span` is the window of a fault without a duration. Such a window closes when the load ends, unless
/// a restart ends the fault first.
fn is_open_ended(config: &RunConfig, span: WindowSpan) -> bool {
    let WindowSpan::Step(step) = span else { return false };
    let step = &config.steps[step as usize];
    matches!(step.action, Action::Fault(_)) && step.lasts.is_none()
}
