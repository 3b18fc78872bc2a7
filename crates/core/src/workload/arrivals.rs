//! Generates the start times of a client group's operations.
//!
//! An open-loop group samples gaps in units of expected arrivals and inverts the integral of its rate, so the same
//! samples serve every rate: doubling the rate gives the same arrivals in half the time. Closed-loop groups sample
//! think times; traces supply their own times.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::{GroupId, SessionId};
use crate::kernel::math;
use crate::kernel::rng::{Keyed, Purpose, Stream};
use crate::kernel::sampler::Sampler;
use crate::kernel::time::{SimTime, Span};

use super::config::{Arrival, GroupConfig, Phase, Spacing, Trace};
use super::session::{OperationRng, scale_to_range};

/// The scheduled arrival of one operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ScheduledArrival {
    pub at: SimTime,
    /// The index of the session in its group, from 0.
    pub session_index: u32,
    /// The row of the trace, if there is one.
    pub trace_row: Option<u32>,
}

/// A group's arrival process. Open-loop groups and traces use it as an iterator; closed-loop groups use
/// [`Arrivals::first_start`] and [`Arrivals::next_start`].
#[derive(Clone, Debug)]
pub(crate) struct Arrivals {
    source: Source,
    quota: Quota,
    start: SimTime,
    stop: SimTime,
}

#[derive(Clone, Debug)]
enum Source {
    Open(Box<OpenLoop>),
    Closed(ClosedLoop),
    Trace { trace: Trace, next: usize, round: u64, next_session: u32 },
}

#[derive(Clone, Debug)]
struct OpenLoop {
    spacing: Spacing,
    gaps: Stream,
    sessions: Stream,
    /// The integral of the rate from the start to the next arrival.
    units: f64,
    is_first_group: bool,
    rate: Rate,
}

#[derive(Clone, Debug)]
struct ClosedLoop {
    keyed: Keyed,
    first_session: SessionId,
    think: Sampler,
    begins_at_start: bool,
    /// The number of think times sampled by each session.
    think_counts: Vec<u32>,
}

/// Enforces the per-session limit on operations.
#[derive(Clone, Debug)]
struct Quota {
    sessions: u32,
    limit: Option<u64>,
    /// The operations started by each session; empty without a limit.
    started: Vec<u64>,
    /// The number of sessions that have operations left.
    active_sessions: u32,
}

impl Arrivals {
    /// Creates a group's arrival process for the given seed.
    ///
    /// # Panics
    /// If the group has no sessions, or its rate or a phase factor is negative or not finite.
    pub(crate) fn new(config: &GroupConfig, group: GroupId, seed: u64) -> Arrivals {
        assert!(config.sessions > 0, "a group must have at least one session");
        let entity = u64::from(group.0);
        let source = match &config.arrival {
            Arrival::Open { rate, spacing, phases } => Source::Open(Box::new(OpenLoop {
                spacing: *spacing,
                gaps: Stream::new(seed, Purpose::Arrival, entity),
                sessions: Stream::new(seed, Purpose::Session, entity),
                units: 0.0,
                is_first_group: group.0 == 0,
                rate: Rate::new(*rate, phases.clone(), config.start),
            })),
            Arrival::Closed { think } => Source::Closed(ClosedLoop {
                keyed: Keyed::new(seed),
                first_session: config.first_session,
                think: think.compile(),
                begins_at_start: config.sessions == 1,
                think_counts: vec![0; config.sessions as usize],
            }),
            Arrival::Trace(trace) => Source::Trace { trace: trace.clone(), next: 0, round: 0, next_session: 0 },
        };
        let quota = Quota::new(config.sessions, config.operations);
        let mut arrivals = Arrivals { source, quota, start: config.start, stop: config.stop };
        if let Source::Open(open) = &mut arrivals.source
            && open.spacing == Spacing::Poisson
        {
            open.units = open.sample_exponential();
        }
        arrivals
    }

    /// Delays the first operation of an evenly spaced group or single closed-loop session by a random fraction of a
    /// gap.
    pub(crate) fn randomize_phase(&mut self) {
        match &mut self.source {
            Source::Open(open) => open.units = open.gaps.unit(),
            Source::Closed(closed) => closed.begins_at_start = false,
            Source::Trace { .. } => {}
        }
    }

    /// Returns when a closed-loop session's first operation begins; `None` if it has none.
    ///
    /// The start is delayed by a random fraction of a think time, so that sessions are not synchronised.
    ///
    /// # Panics
    /// If the group is not closed-loop.
    pub(crate) fn first_start(&mut self, session_index: u32) -> Option<SimTime> {
        let start = self.start;
        if self.closed().begins_at_start {
            return self.try_start(session_index, start);
        }
        let closed = self.closed();
        let bits = closed.rng(session_index).bits(Purpose::Think, 2);
        let think = closed.sample_think_time(session_index);
        self.try_start(session_index, start + Span(scale_to_range(bits, think.0 + 1)))
    }

    /// Returns when a closed-loop session's next operation begins, given when the previous one ended; `None` if that
    /// was the last.
    ///
    /// # Panics
    /// If the group is not closed-loop.
    pub(crate) fn next_start(&mut self, session_index: u32, ended_at: SimTime) -> Option<SimTime> {
        let think = self.closed().sample_think_time(session_index);
        self.try_start(session_index, ended_at + think)
    }

    /// Changes an open-loop group's rate, in operations per nanosecond. `cancelled` is an already scheduled arrival
    /// that will no longer happen.
    pub(crate) fn change_rate(
        &mut self,
        rate: f64,
        phases: &[Phase],
        now: SimTime,
        cancelled: Option<ScheduledArrival>,
    ) {
        let Source::Open(open) = &mut self.source else { panic!("only open-loop groups have a rate") };
        if let Some(arrival) = cancelled {
            self.quota.refund(arrival.session_index);
        }
        open.rate = Rate::new(rate, phases.to_vec(), now.max(self.start));
        // A Poisson process is memoryless, and an evenly spaced one is on average halfway to its next arrival.
        open.units = match open.spacing {
            Spacing::Poisson => open.sample_exponential(),
            Spacing::Even if open.is_first_group => 0.5,
            // The change must not synchronise the groups.
            Spacing::Even => open.gaps.unit(),
        };
    }

    /// Returns whether the group has used up its `operations` or its trace.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.quota.active_sessions == 0
            || matches!(&self.source, Source::Trace { trace, next, .. } if *next == trace.rows.len() && self.trace_ends_early(trace))
    }

    fn trace_ends_early(&self, trace: &Trace) -> bool {
        let last = trace.rows.last().and_then(|row| trace.time(row, 0));
        trace.period.is_none() && last.is_none_or(|at| at < self.stop)
    }

    fn closed(&mut self) -> &mut ClosedLoop {
        match &mut self.source {
            Source::Closed(closed) => closed,
            Source::Open(_) | Source::Trace { .. } => panic!("only closed-loop groups have think times"),
        }
    }

    fn try_start(&mut self, session_index: u32, at: SimTime) -> Option<SimTime> {
        if at < self.stop && self.quota.take(session_index) { Some(at) } else { None }
    }
}

impl Iterator for Arrivals {
    type Item = ScheduledArrival;

    /// Returns the next arrival of an open-loop group or trace; `None` if there is none before the group stops, and
    /// always for closed-loop groups.
    fn next(&mut self) -> Option<ScheduledArrival> {
        if self.quota.active_sessions == 0 {
            return None;
        }
        let (at, session_index, trace_row) = match &mut self.source {
            Source::Closed(_) => return None,
            Source::Open(open) => {
                let at = open.rate.time_at_integral(open.units, self.stop)?;
                open.units += match open.spacing {
                    Spacing::Poisson => open.sample_exponential(),
                    Spacing::Even => 1.0,
                };
                // Skip finished sessions without affecting the others.
                let sessions = u64::from(self.quota.sessions);
                let session = loop {
                    let session = open.sessions.below(sessions) as u32;
                    if self.quota.take(session) {
                        break session;
                    }
                };
                (at, session, None)
            }
            Source::Trace { trace, next, round, next_session } => loop {
                if *next == trace.rows.len() {
                    trace.period?;
                    *next = 0;
                    *round += 1;
                }
                let row = *next;
                *next += 1;
                let Some(at) = trace.time(&trace.rows[row], *round).filter(|at| *at >= self.start) else { continue };
                if at >= self.stop {
                    return None;
                }
                let session = match trace.rows[row].client {
                    Some(client) if self.quota.take(client) => client,
                    Some(_) => continue,
                    None => loop {
                        let session = *next_session;
                        *next_session = (session + 1) % self.quota.sessions;
                        if self.quota.take(session) {
                            break session;
                        }
                    },
                };
                break (at, session, Some(row as u32));
            },
        };
        Some(ScheduledArrival { at, session_index, trace_row })
    }
}

impl OpenLoop {
    fn sample_exponential(&mut self) -> f64 {
        // `unit` may be 0 but not 1, so the logarithm is finite.
        0.0 - math::ln_1p(-self.gaps.unit())
    }
}

impl ClosedLoop {
    fn rng(&self, session_index: u32) -> OperationRng {
        let session = SessionId(self.first_session.0 + session_index);
        OperationRng::new(self.keyed, session, self.think_counts[session_index as usize])
    }

    fn sample_think_time(&mut self, session_index: u32) -> Span {
        let bits = self.rng(session_index).bits(Purpose::Think, 0);
        self.think_counts[session_index as usize] += 1;
        Span(self.think.sample(bits))
    }
}

impl Quota {
    fn new(sessions: u32, limit: Option<u64>) -> Quota {
        let started = if limit.is_some() { vec![0; sessions as usize] } else { Vec::new() };
        Quota { sessions, limit, started, active_sessions: if limit == Some(0) { 0 } else { sessions } }
    }

    fn refund(&mut self, session: u32) {
        if let Some(started) = self.started.get_mut(session as usize) {
            self.active_sessions += u32::from(Some(*started) == self.limit);
            *started -= 1;
        }
    }

    /// Consumes one of a session's operations. Returns false if none is left.
    fn take(&mut self, session: u32) -> bool {
        assert!(session < self.sessions, "session {session} is out of range for a group of {}", self.sessions);
        let Some(limit) = self.limit else { return true };
        let started = &mut self.started[session as usize];
        if *started >= limit {
            return false;
        }
        *started += 1;
        if *started == limit {
            self.active_sessions -= 1;
        }
        true
    }
}

/// Returns the expected number of operations that a group starts before `until`, excluding retries; `None` for
/// closed-loop groups, where it depends on latency.
pub(crate) fn expected_operations(config: &GroupConfig, until: SimTime) -> Option<f64> {
    let limit = config.operations.map_or(f64::INFINITY, |per_session| per_session as f64 * f64::from(config.sessions));
    let stop = config.stop.min(until);
    let total = match &config.arrival {
        Arrival::Closed { .. } => return None,
        Arrival::Trace(trace) => trace.expected(stop),
        Arrival::Open { .. } if stop <= config.start => 0.0,
        Arrival::Open { rate, phases, .. } => Rate::new(*rate, phases.clone(), config.start).integral(stop),
    };
    Some(total.min(limit))
}

/// Returns an open-loop group's rate at `at`, in operations per nanosecond, and when that rate ends. Other groups have
/// rate 0.
pub fn rate_at(config: &GroupConfig, at: SimTime) -> (f64, SimTime) {
    match &config.arrival {
        Arrival::Open { .. } if at < config.start => (0.0, config.start),
        Arrival::Open { rate, phases, .. } if at < config.stop => {
            let rate = Rate::new(*rate, phases.clone(), at);
            (rate.current, rate.to.min(config.stop))
        }
        Arrival::Open { .. } | Arrival::Closed { .. } | Arrival::Trace(_) => (0.0, SimTime::MAX),
    }
}

/// A piecewise constant rate and its integral.
#[derive(Clone, Debug)]
struct Rate {
    base: f64,
    phases: Vec<Phase>,
    /// The current constant-rate interval, and its rate in arrivals per nanosecond.
    from: SimTime,
    to: SimTime,
    current: f64,
    /// The integral from the start to `from`.
    integral_before: f64,
}

impl Rate {
    fn new(base: f64, phases: Vec<Phase>, start: SimTime) -> Rate {
        let is_valid = phases.iter().map(|phase| phase.factor).chain([base]).all(|x| x >= 0.0 && x.is_finite());
        assert!(is_valid, "rates and factors must be finite and non-negative");
        let has_positive_periods = phases.iter().all(|phase| phase.every != Some(Span::ZERO));
        assert!(has_positive_periods, "a recurring phase must have a positive period");
        let mut rate = Rate { base, phases, from: start, to: start, current: 0.0, integral_before: 0.0 };
        rate.enter_interval(start);
        rate
    }

    /// Returns when the integral reaches `units`; `None` if not before `stop`. `units` must not decrease between calls.
    fn time_at_integral(&mut self, units: f64, stop: SimTime) -> Option<SimTime> {
        loop {
            let interval_integral = self.current * self.to.since(self.from).0 as f64;
            // The end of an interval belongs to the next one.
            if self.current > 0.0 && units - self.integral_before < interval_integral {
                let at = self.from.0.saturating_add(((units - self.integral_before) / self.current) as u64);
                let at = SimTime(at.min(self.to.0 - 1));
                return (at < stop).then_some(at);
            }
            if self.to >= stop {
                return None;
            }
            self.integral_before += interval_integral;
            self.enter_interval(self.to);
        }
    }

    /// Returns the integral from the start to `stop`, which must not precede the start.
    fn integral(mut self, stop: SimTime) -> f64 {
        while self.to < stop {
            self.integral_before += self.current * self.to.since(self.from).0 as f64;
            self.enter_interval(self.to);
        }
        self.integral_before + self.current * stop.since(self.from).0 as f64
    }

    fn enter_interval(&mut self, at: SimTime) {
        self.from = at;
        self.to = SimTime::MAX;
        self.current = self.base;
        for phase in &self.phases {
            let (active, until) = phase_at(phase, at);
            self.to = self.to.min(until);
            if active {
                self.current *= phase.factor;
            }
        }
        if self.base == 0.0 {
            self.to = SimTime::MAX;
        }
    }
}

/// Returns whether a phase is active at `at`, and when that next changes. A phase that recurs before it ends stays
/// active.
fn phase_at(phase: &Phase, at: SimTime) -> (bool, SimTime) {
    if at < phase.from {
        return (false, phase.from);
    }
    let later = |span: u64| SimTime(at.0.saturating_add(span));
    let elapsed = at.since(phase.from).0;
    match (phase.lasts, phase.every) {
        (None, _) => (true, SimTime::MAX),
        (Some(lasts), None) if elapsed < lasts.0 => (true, later(lasts.0 - elapsed)),
        (Some(_), None) => (false, SimTime::MAX),
        (Some(lasts), Some(every)) if lasts >= every => (true, SimTime::MAX),
        (Some(lasts), Some(every)) => {
            let offset = elapsed % every.0;
            if offset < lasts.0 { (true, later(lasts.0 - offset)) } else { (false, later(every.0 - offset)) }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::super::config::{OperationKind, TraceRow};
    use super::super::session::tests::group;
    use super::*;
    use crate::kernel::dist::Dist;
    use crate::kernel::ids::KeyId;

    const SECOND: u64 = 1_000_000_000;

    /// Returns a group of 100 sessions offering 1000 operations per second.
    fn open_group(spacing: Spacing, phases: Vec<Phase>) -> GroupConfig {
        GroupConfig { sessions: 100, arrival: Arrival::Open { rate: 1e-6, spacing, phases }, ..group() }
    }

    fn all_arrivals(config: &GroupConfig) -> Vec<ScheduledArrival> {
        Arrivals::new(config, GroupId(0), 1).collect()
    }

    fn times(config: &GroupConfig) -> Vec<u64> {
        all_arrivals(config).into_iter().map(|arrival| arrival.at.0).collect()
    }

    #[test]
    fn arrival_spacing_matches_configured_rate() {
        let poisson = times(&open_group(Spacing::Poisson, vec![]));
        assert!(
            (poisson.len() as f64 - 10_000.0).abs() < 450.0,
            "expected 1000 per second for 10 s: {}",
            poisson.len()
        );
        assert!(poisson.is_sorted() && *poisson.last().unwrap() < 10 * SECOND);
        let even = times(&open_group(Spacing::Even, vec![]));
        assert_eq!(even, (0..10_000).map(|n| n * SECOND / 1000).collect::<Vec<_>>());
    }

    #[test]
    fn poisson_gaps_are_exponential() {
        let times = times(&open_group(Spacing::Poisson, vec![]));
        let gaps: Vec<f64> = times.windows(2).map(|pair| (pair[1] - pair[0]) as f64).collect();
        // Ten equiprobable bins.
        let distribution = Dist::Exponential { mean: 1e6 };
        let mut counts = [0u32; 10];
        for &gap in gaps.iter() {
            counts[(distribution.cdf(gap) * 10.0) as usize] += 1;
        }
        let expected = gaps.len() as f64 / 10.0;
        let sum: f64 = counts.iter().map(|&n| (f64::from(n) - expected) * (f64::from(n) - expected) / expected).sum();
        assert!((sum - 9.0) / 18f64.sqrt() < 4.5, "chi-square with 9 degrees of freedom: {sum}");
    }

    #[test]
    fn open_loop_sessions_are_chosen_uniformly() {
        let mut counts = [0u32; 100];
        let arrivals = all_arrivals(&open_group(Spacing::Even, vec![]));
        for arrival in arrivals.iter() {
            counts[arrival.session_index as usize] += 1;
        }
        let sum: f64 = counts.iter().map(|&n| (f64::from(n) - 100.0) * (f64::from(n) - 100.0) / 100.0).sum();
        assert!(((sum - 99.0) / 198f64.sqrt()).abs() < 4.5, "chi-square with 99 degrees of freedom: {sum}");
    }

    #[test]
    fn doubling_rate_halves_arrival_times() {
        let mut twice = open_group(Spacing::Poisson, vec![]);
        twice.arrival = Arrival::Open { rate: 2e-6, spacing: Spacing::Poisson, phases: vec![] };
        let (once, twice) = (all_arrivals(&open_group(Spacing::Poisson, vec![])), all_arrivals(&twice));
        let same = once
            .iter()
            .zip(&twice)
            .all(|(a, b)| a.session_index == b.session_index && a.at.0.abs_diff(2 * b.at.0) <= 3);
        assert!(same && twice.len() > once.len());
    }

    #[test]
    fn phase_rescales_time_and_preserves_earlier_arrivals() {
        let burst = Phase { from: SimTime(2 * SECOND), lasts: Some(Span(SECOND)), every: None, factor: 3.0 };
        let (plain, phased) =
            (times(&open_group(Spacing::Poisson, vec![])), times(&open_group(Spacing::Poisson, vec![burst])));
        let before = plain.iter().filter(|&&at| at < 2 * SECOND).count();
        assert_eq!(plain[..before], phased[..before]);
        // The one-second burst contains three seconds' worth of arrivals.
        let in_burst = phased.iter().filter(|&&at| (2 * SECOND..3 * SECOND).contains(&at)).count();
        assert_eq!(in_burst, plain.iter().filter(|&&at| (2 * SECOND..5 * SECOND).contains(&at)).count());
        // Arrivals after the burst come 2 s earlier than they would have.
        assert!(
            plain[before + in_burst..]
                .iter()
                .zip(&phased[before + in_burst..])
                .all(|(a, b)| a.abs_diff(b + 2 * SECOND) <= 3)
        );
    }

    #[test]
    fn phases_recur_and_overlapping_factors_multiply() {
        let every_other =
            Phase { from: SimTime(SECOND), lasts: Some(Span(SECOND)), every: Some(Span(2 * SECOND)), factor: 0.5 };
        let late = Phase { from: SimTime(7 * SECOND), lasts: None, every: None, factor: 0.0 };
        let times = times(&open_group(Spacing::Even, vec![every_other, late]));
        let by_second: Vec<usize> = (0..10).map(|s| times.iter().filter(|&&at| at / SECOND == s).count()).collect();
        assert_eq!(by_second, [1000, 500, 1000, 500, 1000, 500, 1000, 0, 0, 0]);
    }

    #[test]
    fn expected_operations_is_integral_of_rate() {
        let ms = |ms: u64| SimTime(ms * 1_000_000);
        let phase = |factor| Phase { from: ms(10), lasts: Some(Span(20_000_000)), every: None, factor };
        // One arrival per millisecond, but ten times that for 20 of the 100 ms.
        let config = open_group(Spacing::Even, vec![phase(10.0)]);
        let config = GroupConfig { start: SimTime::ZERO, stop: ms(100), operations: None, ..config };
        let is_close = |until, expected: f64| {
            (expected_operations(&config, ms(until)).expect("the group is open-loop") - expected).abs() < 1e-6
        };
        assert!(is_close(10, 10.0) && is_close(20, 110.0) && is_close(100, 280.0) && is_close(500, 280.0));
        assert_eq!(times(&config).len(), 280, "the actual count should match");
        let limited = GroupConfig { operations: Some(2), ..config };
        assert_eq!(expected_operations(&limited, ms(100)), Some(200.0), "two for each of a hundred sessions");
    }

    #[test]
    fn zero_rate_yields_no_arrivals_even_without_stop_time() {
        let pause = Phase { from: SimTime(5), lasts: Some(Span(1)), every: Some(Span(2)), factor: 7.0 };
        let mut config = open_group(Spacing::Even, vec![pause]);
        config.stop = SimTime::MAX;
        config.arrival = Arrival::Open { rate: 0.0, spacing: Spacing::Even, phases: vec![pause] };
        assert!(times(&config).is_empty());
    }

    #[test]
    fn arrivals_stay_between_start_and_stop() {
        let config =
            GroupConfig { start: SimTime(3 * SECOND), stop: SimTime(4 * SECOND), ..open_group(Spacing::Even, vec![]) };
        let times = times(&config);
        assert_eq!((times.len(), times[0], times[999]), (1000, 3 * SECOND, 3 * SECOND + 999 * SECOND / 1000));
    }

    #[test]
    fn finished_sessions_are_skipped() {
        let config = GroupConfig { operations: Some(3), ..open_group(Spacing::Poisson, vec![]) };
        let mut counts = [0u32; 100];
        let limited = all_arrivals(&config);
        for arrival in limited.iter() {
            counts[arrival.session_index as usize] += 1;
        }
        assert_eq!(counts, [3; 100]);
        let unlimited = all_arrivals(&open_group(Spacing::Poisson, vec![]));
        assert!(limited.iter().zip(&unlimited).all(|(a, b)| a.at == b.at), "the limit must not change arrival times");
        assert!(all_arrivals(&GroupConfig { operations: Some(0), ..config }).is_empty());
    }

    /// Builds a trace from (time, client) pairs.
    fn trace(rows: &[(u64, Option<u32>)]) -> Trace {
        let row = |&(at, client)| TraceRow { at: Span(at), key: 0, client, size: None, operation: OperationKind::Get };
        let rows = Arc::new(rows.iter().map(row).collect());
        Trace { rows, keys: Arc::new([KeyId(0)]), offset: 0, speed: 1.0, period: None }
    }

    fn trace_arrivals(config: &GroupConfig) -> Vec<(u64, u32, u32)> {
        all_arrivals(config).iter().map(|a| (a.at.0, a.session_index, a.trace_row.unwrap())).collect()
    }

    #[test]
    fn trace_rows_are_assigned_round_robin() {
        let arrival = Arrival::Trace(trace(&[1, 10, 20, 30, 40, 99].map(|at| (at, None))));
        let config = GroupConfig { sessions: 2, start: SimTime(5), stop: SimTime(50), arrival, ..group() };
        assert_eq!(trace_arrivals(&config), [(10, 0, 1), (20, 1, 2), (30, 0, 3), (40, 1, 4)]);
        assert_eq!(trace_arrivals(&GroupConfig { operations: Some(1), ..config }), [(10, 0, 1), (20, 1, 2)]);
    }

    #[test]
    fn each_trace_client_maps_to_one_session() {
        let arrival = Arrival::Trace(trace(&[(1, Some(0)), (2, Some(1)), (3, Some(1)), (4, Some(0)), (5, Some(1))]));
        let config = GroupConfig { sessions: 2, start: SimTime(0), stop: SimTime(50), arrival, ..group() };
        assert_eq!(trace_arrivals(&config), [(1, 0, 0), (2, 1, 1), (3, 1, 2), (4, 0, 3), (5, 1, 4)]);
        assert_eq!(trace_arrivals(&GroupConfig { operations: Some(1), ..config }), [(1, 0, 0), (2, 1, 1)]);
    }

    #[test]
    fn trace_replay_applies_offset_speed_and_period() {
        let replay = |offset, speed, period: Option<u64>| {
            let trace = Trace { offset, speed, period: period.map(Span), ..trace(&[(100, None), (140, None)]) };
            let arrival = Arrival::Trace(trace);
            let config = GroupConfig { start: SimTime(0), stop: SimTime(200), arrival, ..group() };
            (
                trace_arrivals(&config).iter().map(|(at, ..)| *at).collect::<Vec<_>>(),
                expected_operations(&config, SimTime(200)),
            )
        };
        assert_eq!(replay(70, 1.0, None), (vec![170], Some(1.0)));
        assert_eq!(replay(-120, 1.0, None), (vec![20], Some(1.0)), "rows before the run are skipped");
        assert_eq!(replay(-100, 2.0, None), (vec![0, 20], Some(2.0)));
        assert_eq!(replay(-100, 1.0, Some(150)).0, [0, 40, 150, 190]);
    }

    #[test]
    fn closed_loop_sessions_stagger_starts_and_apply_think_time() {
        let config = GroupConfig {
            sessions: 1000,
            start: SimTime(SECOND),
            operations: Some(2),
            arrival: Arrival::Closed { think: Dist::Constant(1000) },
            ..group()
        };
        let mut arrivals = Arrivals::new(&config, GroupId(0), 1);
        let first_starts: Vec<u64> =
            (0..1000).map(|session| arrivals.first_start(session).unwrap().0 - SECOND).collect();
        let mean = first_starts.iter().sum::<u64>() as f64 / 1000.0;
        assert!(first_starts.iter().all(|&at| at <= 1000) && (mean - 500.0).abs() < 4.5 * 289.0 / 31.6, "{mean}");
        assert_eq!(arrivals.next_start(3, SimTime(2 * SECOND)), Some(SimTime(2 * SECOND + 1000)));
        assert_eq!(arrivals.next_start(3, SimTime(3 * SECOND)), None, "the session has used its two operations");
        assert_eq!(arrivals.next_start(4, SimTime(10 * SECOND - 1000)), None, "no operation begins at the stop time");
        assert_eq!(arrivals.next(), None);
    }

    #[test]
    fn think_times_are_independent_across_sessions() {
        let config = GroupConfig { arrival: Arrival::Closed { think: Dist::Exponential { mean: 1e6 } }, ..group() };
        let new = || Arrivals::new(&config, GroupId(0), 1);
        let (mut alone, mut interleaved) = (new(), new());
        let expected: Vec<Span> = (0..50).map(|_| alone.closed().sample_think_time(2)).collect();
        let actual: Vec<Span> = (0..50)
            .map(|_| {
                interleaved.closed().sample_think_time(1);
                interleaved.closed().sample_think_time(2)
            })
            .collect();
        assert_eq!(actual, expected);
        let sum: f64 = (0..10_000).map(|_| interleaved.closed().sample_think_time(0).0 as f64).sum();
        assert!((sum / 1e4 - 1e6).abs() < 4.5 * 1e6 / 100.0, "the mean is 1 ms: {}", sum / 1e4);
    }

    #[test]
    fn groups_have_different_arrivals() {
        let config = open_group(Spacing::Poisson, vec![]);
        let other: Vec<ScheduledArrival> = Arrivals::new(&config, GroupId(1), 1).collect();
        assert_ne!(all_arrivals(&config), other);
    }
}
