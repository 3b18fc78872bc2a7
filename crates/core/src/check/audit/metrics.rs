//! Recomputes the metrics from operation starts and ends, to cross-check `measure`. It shares no code with `measure`,
//! using plain counters and raw latencies.
//!
//! It covers the whole run, plus one window and group chosen by the seed.

use std::ops::Range;

use super::step::AuditContext;
use crate::check::checker::Violations;
use crate::check::properties::Property;
use crate::cluster::config::{RunConfig, WindowSpan};
use crate::cluster::observation::{FinalState, FinishedOperation};
use crate::cluster::outcome::GroupActivity;
use crate::kernel::ids::{GroupId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::measure::metrics::{FailureReason, Metric, MetricOp, Stat};
use crate::measure::run_metrics::{MetricValue, RunMetrics, Scope};
use crate::protocol::operation::Outcome;
use crate::workload::OpKind;

/// Caps a series' stored values to bound memory. Longer series compare only their mean and maximum.
const MAX_SAMPLES: usize = 1 << 16;
/// Relative tolerance for quantiles, since histograms keep three significant digits.
const QUANTILE_TOLERANCE: f64 = 0.002;

const FAILURE_REASONS: [(Outcome, FailureReason); 4] = [
    (Outcome::Timeout, FailureReason::Timeout),
    (Outcome::TooFewReplicas, FailureReason::TooFewReplicas),
    (Outcome::NoCoordinator, FailureReason::NoCoordinator),
    (Outcome::Refused, FailureReason::Refused),
];

/// A metric, its recomputed value and its relative tolerance.
type ExpectedMetric = (Metric, f64, f64);

#[derive(Default)]
struct Series {
    values: Vec<u64>,
    count: u64,
    sum: f64,
    max: u64,
}

impl Series {
    fn add(&mut self, value: u64) {
        self.count += 1;
        self.sum += value as f64;
        self.max = self.max.max(value);
        if self.values.len() < MAX_SAMPLES {
            self.values.push(value);
        }
    }

    fn push_expected(&self, metric: impl Fn(Stat) -> Metric, unit: f64, entries: &mut Vec<ExpectedMetric>) {
        if self.count == 0 {
            return;
        }
        entries.push((metric(Stat::Mean), self.sum / self.count as f64 / unit, 0.0));
        entries.push((metric(Stat::Max), self.max as f64 / unit, 0.0));
        let mut values = self.values.clone();
        let count = self.values.len();
        let mut previous_rank = 0;
        for (stat, percent) in [(Stat::P50, 50), (Stat::P90, 90), (Stat::P99, 99)] {
            // A quantile needs ten values above it.
            if self.count == count as u64 && count * (100 - percent) >= 1000 {
                let rank = (count * percent).div_ceil(100) - 1;
                let (_, value, _) = values[previous_rank..].select_nth_unstable(rank - previous_rank);
                entries.push((metric(stat), *value as f64 / unit, QUANTILE_TOLERANCE));
                previous_rank = rank;
            }
        }
    }
}

/// Statistics for one kind of operation.
#[derive(Default)]
struct OpStats {
    /// Counts indexed by [`Outcome`].
    outcomes: [u64; FAILURE_REASONS.len() + 1],
    unfinished: u64,
    stale: u64,
    /// Successes that ended in the window, and the stale reads among them.
    completed: u64,
    completed_stale: u64,
    latency_from_intended: Series,
    latency_from_sent: Series,
    success_latency: Series,
}

/// Statistics for one scope.
struct ScopeStats {
    scope: Scope,
    /// In the order of [`MetricOp::ALL`].
    by_op: [OpStats; 5],
    siblings: Series,
}

#[derive(Clone, Copy)]
struct Operation {
    kind: OpKind,
    is_part: bool,
    group: GroupId,
    windows: u64,
    intended_at: SimTime,
    sent_at: SimTime,
}

impl ScopeStats {
    /// Returns the statistics that `operation` counts towards: its kind's, and `ops` unless it is part of an update.
    fn stats_for(&mut self, operation: &Operation) -> impl Iterator<Item = &mut OpStats> {
        let is_in_scope = operation.windows >> self.scope.window & 1 == 1
            && self.scope.client.is_none_or(|group| group == operation.group);
        let kind = operation.kind;
        let is_part = operation.is_part;
        let includes = move |op: &MetricOp| match op {
            MetricOp::Get => kind == OpKind::Get,
            MetricOp::Put => kind == OpKind::Put,
            MetricOp::Update => kind == OpKind::Update,
            MetricOp::Delete => kind == OpKind::Delete,
            MetricOp::Ops => !is_part,
        };
        MetricOp::ALL
            .iter()
            .zip(&mut self.by_op)
            .filter(move |(op, _)| is_in_scope && includes(op))
            .map(|(_, op_stats)| op_stats)
    }

    fn expected_metrics(&self, offered_seconds: f64, seconds: f64) -> Vec<ExpectedMetric> {
        let mut entries = Vec::new();
        for (&op, op_stats) in MetricOp::ALL.iter().zip(&self.by_op) {
            let outcome_count = |outcome: Outcome| op_stats.outcomes[outcome as usize] as f64;
            let count = (op_stats.outcomes.iter().sum::<u64>() + op_stats.unfinished) as f64;
            entries
                .extend([(Metric::Count(op), count, 0.0), (Metric::Unfinished(op), op_stats.unfinished as f64, 0.0)]);
            if count == 0.0 {
                continue;
            }
            entries.push((Metric::Success(op), outcome_count(Outcome::Ok) / count, 0.0));
            entries.extend(
                FAILURE_REASONS.map(|(outcome, reason)| (Metric::Failures(op, reason), outcome_count(outcome), 0.0)),
            );
            if seconds > 0.0 {
                let fresh = op_stats.completed.saturating_sub(op_stats.completed_stale) as f64;
                entries.push((Metric::Throughput(op), op_stats.completed as f64 / seconds, 0.0));
                entries.extend([
                    (Metric::Rate(op), count / offered_seconds, 0.0),
                    (Metric::Goodput(op), fresh / seconds, 0.0),
                ]);
            }
            if op == MetricOp::Get && outcome_count(Outcome::Ok) > 0.0 {
                let stale = op_stats.stale as f64;
                entries.extend([
                    (Metric::StaleReads, stale, 0.0),
                    (Metric::StaleFraction, stale / outcome_count(Outcome::Ok), 0.0),
                ]);
            }
            op_stats.success_latency.push_expected(|stat| Metric::LatencyOk(op, stat), 1e6, &mut entries);
            // With unfinished operations, these latencies are only lower bounds.
            if op_stats.unfinished == 0 {
                op_stats.latency_from_intended.push_expected(|stat| Metric::Latency(op, stat), 1e6, &mut entries);
                op_stats.latency_from_sent.push_expected(|stat| Metric::LatencySent(op, stat), 1e6, &mut entries);
            }
        }
        self.siblings.push_expected(Metric::Siblings, 1.0, &mut entries);
        entries
    }
}

/// Recomputes and checks one run's metrics.
pub(super) struct MetricsAudit {
    by_scope: [ScopeStats; 2],
    /// Keyed by operation ID and whether the entry is a whole update.
    in_flight: Map<(OpId, bool), Operation>,
    /// Per window: its opening time if currently open, and its earlier open intervals.
    windows: Vec<(Option<SimTime>, Vec<Range<u64>>)>,
}

impl MetricsAudit {
    pub(super) fn new(config: &RunConfig) -> MetricsAudit {
        let windows = config.windows.len().max(1) as u64;
        let groups = (config.groups.len() + config.scripted.len()) as u64;
        let client = if groups > 0 { Some(GroupId((config.seed / windows % groups) as u16)) } else { None };
        // When an operation ends, it is not yet known which of these two windows it counts in.
        let undecided = config.window_mask(WindowSpan::Before) | config.window_mask(WindowSpan::During);
        let window = Some((config.seed % windows) as u32).filter(|window| undecided >> window & 1 == 0).unwrap_or(0);
        let scopes = [Scope::default(), Scope { window, client, ..Scope::default() }];
        MetricsAudit {
            by_scope: scopes.map(|scope| ScopeStats { scope, by_op: Default::default(), siblings: Series::default() }),
            in_flight: Map::default(),
            windows: vec![(None, Vec::new()); windows as usize],
        }
    }

    pub(super) fn on_window_change(&mut self, now: SimTime, window: u32, opens: bool) {
        let (opened_at, past_intervals) = &mut self.windows[window as usize];
        past_intervals.extend(opened_at.map(|opened_at| opened_at.0..now.0));
        *opened_at = opens.then_some(now);
    }

    pub(super) fn on_op_started(
        &mut self,
        ctx: &AuditContext<'_>,
        (op, kind, is_part): (OpId, OpKind, bool),
        (group, windows): (GroupId, u64),
        intended_at: SimTime,
    ) {
        // An operation's second part has an odd number and inherits the first part's windows. So does each get of a
        // restarted update.
        if intended_at == ctx.now && !is_part && op.number().is_multiple_of(2) {
            let bit_matches = |(bit, (opened_at, _)): (usize, &(Option<SimTime>, _))| {
                opened_at.is_some() == (windows >> bit & 1 == 1)
            };
            require!(
                ctx,
                MetricsMatchHistory,
                self.windows.iter().enumerate().all(bit_matches),
                "counted an operation in the wrong measurement windows"
            );
        }
        let operation = Operation { kind, is_part, group, windows, intended_at, sent_at: ctx.now };
        self.in_flight.insert((op, kind == OpKind::Update), operation);
    }

    pub(super) fn on_op_finished(&mut self, ctx: &AuditContext<'_>, finished: &FinishedOperation<'_>, is_stale: bool) {
        let is_whole_update = finished.kind == OpKind::Update;
        // A whole update is registered under its get's ID.
        let op = if is_whole_update { OpId(finished.op.0 & !1) } else { finished.op };
        let Some(operation) = self.in_flight.remove(&(op, is_whole_update)) else {
            return require!(ctx, MetricsMatchHistory, false, "finished an operation that it never started");
        };
        // A part that is never attempted fails with the first part.
        let never_tried = finished.never_tried.map(|kind| Operation { kind, ..operation });
        let outcome = finished.outcome;
        let latency = ctx.now.since(operation.intended_at).0;
        for scope_stats in &mut self.by_scope {
            if outcome == Outcome::Ok && self.windows[scope_stats.scope.window as usize].0.is_some() {
                let in_all_windows = Operation { windows: u64::MAX, ..operation };
                for op_stats in scope_stats.stats_for(&in_all_windows) {
                    op_stats.completed += 1;
                }
                let is_stale = is_stale && operation.kind == OpKind::Get;
                for op_stats in scope_stats.stats_for(&in_all_windows) {
                    op_stats.completed_stale += u64::from(is_stale);
                }
            }
            for operation in [Some(operation), never_tried].iter().flatten() {
                let mut is_counted = false;
                for op_stats in scope_stats.stats_for(operation) {
                    is_counted = true;
                    op_stats.outcomes[outcome as usize] += 1;
                    op_stats.latency_from_intended.add(latency);
                    op_stats.latency_from_sent.add(ctx.now.since(operation.sent_at).0);
                    if outcome == Outcome::Ok {
                        op_stats.success_latency.add(latency);
                    }
                }
                if is_counted && outcome == Outcome::Ok && operation.kind == OpKind::Get {
                    scope_stats.siblings.add(finished.read.len() as u64);
                    for op_stats in scope_stats.stats_for(operation) {
                        op_stats.stale += u64::from(is_stale);
                    }
                }
            }
        }
    }

    pub(super) fn on_run_end(&mut self, now: SimTime, ending: &FinalState<'_>) {
        for window in 0..self.windows.len() as u32 {
            self.on_window_change(now, window, false);
        }
        let waiting = ending.unfinished.iter().filter(|op| !op.has_started).map(|op| Operation {
            kind: op.kind,
            is_part: op.is_part,
            group: op.group,
            windows: op.windows,
            intended_at: now,
            sent_at: now,
        });
        let open = self.in_flight.sorted_keys().into_iter().filter_map(|op| self.in_flight.get(&op).copied());
        for operation in open.chain(waiting) {
            for op_stats in self.by_scope.iter_mut().flat_map(|scope_stats| scope_stats.stats_for(&operation)) {
                op_stats.unfinished += 1;
            }
        }
    }

    /// Returns the seconds of the window during which a group in `scope` was active, or the whole window if none was.
    fn active_seconds(
        &self,
        scope: &Scope,
        run: &crate::cluster::outcome::RunOutcome,
        end: fn(&GroupActivity) -> SimTime,
    ) -> f64 {
        let activities =
            run.activities.iter().enumerate().filter(|(id, _)| scope.client.is_none_or(|client| client.index() == *id));
        let active: Vec<Range<u64>> = activities.map(|(_, activity)| activity.from.0..end(activity).0).collect();
        let mut total_ns = 0;
        let mut active_ns = 0;
        for open in &self.windows[scope.window as usize].1 {
            let edges = active.iter().chain([open]).flat_map(|time| [time.start, time.end]);
            let mut edges: Vec<u64> = edges.map(|edge| edge.clamp(open.start, open.end)).collect();
            edges.sort_unstable();
            let active_intervals =
                edges.windows(2).filter(|interval| active.iter().any(|time| time.contains(&interval[0])));
            if run.load_ended_at.is_none_or(|end| open.start < end.0) {
                active_ns += active_intervals.map(|interval| interval[1] - interval[0]).sum::<u64>();
            }
            total_ns += open.end - open.start;
        }
        (if active_ns > 0 { active_ns } else { total_ns }) as f64 / 1e9
    }

    pub(super) fn check_against(&self, config: &RunConfig, measured: &RunMetrics, violations: &mut Violations) {
        for scope_stats in self.by_scope.iter().filter(|scope_stats| measured.was_open(scope_stats.scope.window)) {
            let scope = &scope_stats.scope;
            let seconds = |end| self.active_seconds(scope, measured.end(), end);
            let entries = scope_stats
                .expected_metrics(seconds(|activity| activity.offered_until), seconds(|activity| activity.to));
            let values = measured.unscaled_values(entries.iter().map(|(metric, ..)| metric.clone()), scope);
            for ((metric, expected, tolerance), value) in entries.iter().zip(values) {
                if !matches!(value, MetricValue::Number(value) if (value - expected).abs() <= expected.abs() * (tolerance + 1e-9))
                {
                    let window = config.windows.get(scope.window as usize).map_or("all", |window| &window.name);
                    let value = value.number().map_or("missing".into(), |value| value.to_string());
                    violations.add(Property::MetricsMatchHistory, || {
                        format!(
                            "{metric} in window `{window}` is {value}, but recomputing it from the history gives \
                             {expected}"
                        )
                    });
                }
            }
        }
    }
}
