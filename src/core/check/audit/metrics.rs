//! A second account of the metrics, from the starts and ends of operations. It shares no code with `measure`: it counts
//! in plain numbers, and keeps every latency.
//!
//! It covers the whole run, and one window and group that the seed chooses.

use std::ops::Range;

use super::step::AuditContext;
use crate::check::judge::Violations;
use crate::check::properties::Property;
use crate::cluster::config::{RunConfig, WindowSpan};
use crate::cluster::observation::{Ending, Finished};
use crate::cluster::outcome::GroupActivity;
use crate::kernel::ids::{GroupId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::measure::measured::{Measured, MetricValue, Scope};
use crate::measure::metrics::{FailureReason, Metric, MetricOp, Stat};
use crate::protocol::operation::Outcome;
use crate::workload::OpKind;

/// Beyond so many values of a series only their mean and maximum are compared, so that memory stays bounded.
const KEPT: usize = 1 << 16;
/// The relative error of a quantile: histograms have three digits.
const CELL: f64 = 0.002;

const REASONS: [(Outcome, FailureReason); 4] = [
    (Outcome::Timeout, FailureReason::Timeout),
    (Outcome::TooFewReplicas, FailureReason::TooFewReplicas),
    (Outcome::NoCoordinator, FailureReason::NoCoordinator),
    (Outcome::Refused, FailureReason::Refused),
];

/// A metric, its value by this account, and the relative error that it may have.
type Entry = (Metric, f64, f64);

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
        if self.values.len() < KEPT {
            self.values.push(value);
        }
    }

    fn entries(&self, metric: impl Fn(Stat) -> Metric, unit: f64, entries: &mut Vec<Entry>) {
        if self.count == 0 {
            return;
        }
        entries.push((metric(Stat::Mean), self.sum / self.count as f64 / unit, 0.0));
        entries.push((metric(Stat::Max), self.max as f64 / unit, 0.0));
        let mut values = self.values.clone();
        let count = self.values.len();
        let mut passed = 0;
        for (stat, percent) in [(Stat::P50, 50), (Stat::P90, 90), (Stat::P99, 99)] {
            // A quantile needs ten values above it.
            if self.count == count as u64 && count * (100 - percent) >= 1000 {
                let rank = (count * percent).div_ceil(100) - 1;
                let (_, value, _) = values[passed..].select_nth_unstable(rank - passed);
                entries.push((metric(stat), *value as f64 / unit, CELL));
                passed = rank;
            }
        }
    }
}

/// The operations of one kind.
#[derive(Default)]
struct Column {
    /// By the number of the outcome.
    outcomes: [u64; REASONS.len() + 1],
    unfinished: u64,
    stale: u64,
    /// Successes that ended in the window, and the stale reads among them.
    completed: u64,
    completed_stale: u64,
    from_intended: Series,
    from_sent: Series,
    of_successes: Series,
}

/// The operations of one scope.
struct Ledger {
    scope: Scope,
    /// In the order of [`MetricOp::ALL`].
    columns: [Column; 5],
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

impl Ledger {
    /// The columns that an operation counts in: its kind, and `ops` unless it is a part of an update.
    fn columns_of(&mut self, operation: &Operation) -> impl Iterator<Item = &mut Column> {
        let is_in = operation.windows >> self.scope.window & 1 == 1
            && self.scope.client.is_none_or(|group| group == operation.group);
        let kind = operation.kind;
        let is_part = operation.is_part;
        let counts = move |op: &MetricOp| match op {
            MetricOp::Get => kind == OpKind::Get,
            MetricOp::Put => kind == OpKind::Put,
            MetricOp::Update => kind == OpKind::Update,
            MetricOp::Delete => kind == OpKind::Delete,
            MetricOp::Ops => !is_part,
        };
        MetricOp::ALL.iter().zip(&mut self.columns).filter(move |(op, _)| is_in && counts(op)).map(|(_, column)| column)
    }

    fn entries(&self, offered_seconds: f64, seconds: f64) -> Vec<Entry> {
        let mut entries = Vec::new();
        for (&op, column) in MetricOp::ALL.iter().zip(&self.columns) {
            let of = |outcome: Outcome| column.outcomes[outcome as usize] as f64;
            let count = (column.outcomes.iter().sum::<u64>() + column.unfinished) as f64;
            entries.extend([(Metric::Count(op), count, 0.0), (Metric::Unfinished(op), column.unfinished as f64, 0.0)]);
            if count == 0.0 {
                continue;
            }
            entries.push((Metric::Success(op), of(Outcome::Ok) / count, 0.0));
            entries.extend(REASONS.map(|(outcome, reason)| (Metric::Failures(op, reason), of(outcome), 0.0)));
            if seconds > 0.0 {
                let fresh = column.completed.saturating_sub(column.completed_stale) as f64;
                entries.push((Metric::Throughput(op), column.completed as f64 / seconds, 0.0));
                entries.extend([
                    (Metric::Rate(op), count / offered_seconds, 0.0),
                    (Metric::Goodput(op), fresh / seconds, 0.0),
                ]);
            }
            if op == MetricOp::Get && of(Outcome::Ok) > 0.0 {
                let stale = column.stale as f64;
                entries
                    .extend([(Metric::StaleReads, stale, 0.0), (Metric::StaleFraction, stale / of(Outcome::Ok), 0.0)]);
            }
            column.of_successes.entries(|stat| Metric::LatencyOk(op, stat), 1e6, &mut entries);
            // Unfinished operations make these lower bounds.
            if column.unfinished == 0 {
                column.from_intended.entries(|stat| Metric::Latency(op, stat), 1e6, &mut entries);
                column.from_sent.entries(|stat| Metric::LatencySent(op, stat), 1e6, &mut entries);
            }
        }
        self.siblings.entries(Metric::Siblings, 1.0, &mut entries);
        entries
    }
}

/// The second account of one run.
pub(super) struct MetricsAudit {
    ledgers: [Ledger; 2],
    /// By operation, and whether it is a whole update.
    open: Map<(OpId, bool), Operation>,
    /// By window: since when it is open, and when it was open before.
    windows: Vec<(Option<SimTime>, Vec<Range<u64>>)>,
}

impl MetricsAudit {
    pub fn new(config: &RunConfig) -> MetricsAudit {
        let windows = config.windows.len().max(1) as u64;
        let groups = (config.groups.len() + config.scripted.len()) as u64;
        let client = if groups > 0 { Some(GroupId((config.seed / windows % groups) as u16)) } else { None };
        // Which of these two windows an operation counts in is not yet known when it ends.
        let undecided = config.window_mask(WindowSpan::Before) | config.window_mask(WindowSpan::During);
        let window = Some((config.seed % windows) as u32).filter(|window| undecided >> window & 1 == 0).unwrap_or(0);
        let scopes = [Scope::default(), Scope { window, client, ..Scope::default() }];
        MetricsAudit {
            ledgers: scopes.map(|scope| Ledger { scope, columns: Default::default(), siblings: Series::default() }),
            open: Map::default(),
            windows: vec![(None, Vec::new()); windows as usize],
        }
    }

    pub fn on_window_change(&mut self, now: SimTime, window: u32, opens: bool) {
        let (since, before) = &mut self.windows[window as usize];
        before.extend(since.map(|since| since.0..now.0));
        *since = opens.then_some(now);
    }

    pub fn on_op_started(
        &mut self,
        at: &AuditContext<'_>,
        (op, kind, is_part): (OpId, OpKind, bool),
        (group, windows): (GroupId, u64),
        intended_at: SimTime,
    ) {
        // The second part of an operation has an odd number, and belongs to the windows of the first. So does each
        // get of an update that begins again.
        if intended_at == at.now && !is_part && op.number().is_multiple_of(2) {
            let is_right =
                |(bit, (since, _)): (usize, &(Option<SimTime>, _))| since.is_some() == (windows >> bit & 1 == 1);
            require!(
                at,
                MetricsMatchHistory,
                self.windows.iter().enumerate().all(is_right),
                "counts an operation in the wrong windows"
            );
        }
        let operation = Operation { kind, is_part, group, windows, intended_at, sent_at: at.now };
        self.open.insert((op, kind == OpKind::Update), operation);
    }

    pub fn on_op_finished(&mut self, at: &AuditContext<'_>, finished: &Finished<'_>, is_stale: bool) {
        let is_whole = finished.kind == OpKind::Update;
        // A whole update began under the id of its get.
        let op = if is_whole { OpId(finished.op.0 & !1) } else { finished.op };
        let Some(operation) = self.open.remove(&(op, is_whole)) else {
            return require!(at, MetricsMatchHistory, false, "ended an operation that it never began");
        };
        // The part that is never tried fails with the first.
        let never_tried = finished.never_tried.map(|kind| Operation { kind, ..operation });
        let outcome = finished.outcome;
        let latency = at.now.since(operation.intended_at).0;
        for ledger in &mut self.ledgers {
            if outcome == Outcome::Ok && self.windows[ledger.scope.window as usize].0.is_some() {
                let here = Operation { windows: u64::MAX, ..operation };
                for column in ledger.columns_of(&here) {
                    column.completed += 1;
                }
                let is_stale = is_stale && operation.kind == OpKind::Get;
                for column in ledger.columns_of(&here) {
                    column.completed_stale += u64::from(is_stale);
                }
            }
            for operation in [Some(operation), never_tried].iter().flatten() {
                let mut is_counted = false;
                for column in ledger.columns_of(operation) {
                    is_counted = true;
                    column.outcomes[outcome as usize] += 1;
                    column.from_intended.add(latency);
                    column.from_sent.add(at.now.since(operation.sent_at).0);
                    if outcome == Outcome::Ok {
                        column.of_successes.add(latency);
                    }
                }
                if is_counted && outcome == Outcome::Ok && operation.kind == OpKind::Get {
                    ledger.siblings.add(finished.read.len() as u64);
                    for column in ledger.columns_of(operation) {
                        column.stale += u64::from(is_stale);
                    }
                }
            }
        }
    }

    pub fn on_run_end(&mut self, now: SimTime, ending: &Ending<'_>) {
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
        let open = self.open.sorted_keys().into_iter().filter_map(|op| self.open.get(&op).copied());
        for operation in open.chain(waiting) {
            for column in self.ledgers.iter_mut().flat_map(|ledger| ledger.columns_of(&operation)) {
                column.unfinished += 1;
            }
        }
    }

    /// The time of a window in which a group of the scope was active, or all of it if there is none.
    fn seconds(&self, scope: &Scope, run: &crate::cluster::outcome::RunEnd, end: fn(&GroupActivity) -> SimTime) -> f64 {
        let chosen =
            run.activities.iter().enumerate().filter(|(id, _)| scope.client.is_none_or(|client| client.index() == *id));
        let active: Vec<Range<u64>> = chosen.map(|(_, activity)| activity.from.0..end(activity).0).collect();
        let mut whole = 0;
        let mut part = 0;
        for open in &self.windows[scope.window as usize].1 {
            let edges = active.iter().chain([open]).flat_map(|time| [time.start, time.end]);
            let mut edges: Vec<u64> = edges.map(|at| at.clamp(open.start, open.end)).collect();
            edges.sort_unstable();
            let pieces = edges.windows(2).filter(|piece| active.iter().any(|time| time.contains(&piece[0])));
            if run.load_ended_at.is_none_or(|end| open.start < end.0) {
                part += pieces.map(|piece| piece[1] - piece[0]).sum::<u64>();
            }
            whole += open.end - open.start;
        }
        (if part > 0 { part } else { whole }) as f64 / 1e9
    }

    pub fn check_against(&self, config: &RunConfig, measured: &Measured, found: &mut Violations) {
        for ledger in self.ledgers.iter().filter(|ledger| measured.was_open(ledger.scope.window)) {
            let scope = &ledger.scope;
            let seconds = |end| self.seconds(scope, measured.end(), end);
            let entries = ledger.entries(seconds(|activity| activity.offered_until), seconds(|activity| activity.to));
            let values = measured.unscaled_values(entries.iter().map(|(metric, ..)| metric.clone()), scope);
            for ((metric, expected, error), value) in entries.iter().zip(values) {
                if !matches!(value, MetricValue::Number(value) if (value - expected).abs() <= expected.abs() * (error + 1e-9))
                {
                    let window = config.windows.get(scope.window as usize).map_or("all", |window| &window.name);
                    let value = value.number().map_or("missing".into(), |value| value.to_string());
                    found.add(Property::MetricsMatchHistory, || {
                        format!("{metric} in window {window} is {value}; the history gives {expected}")
                    });
                }
            }
        }
    }
}
