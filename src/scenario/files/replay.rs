//! Aligns the times of a trace with the client group that replays it.

use std::sync::Arc;

use super::trace::Trace;
use super::trace_timing::TraceTiming;
use crate::kernel::ids::KeyId;
use crate::kernel::time::{SimTime, Span};
use crate::scenario::rules::{MAX_OPERATIONS, SESSIONS};
use crate::scenario::scalars::SignedSpan;
use crate::scenario::spec::{Arrival, ClientGroup, Mix, TraceArrival, TraceContents};
use crate::workload::config::{OperationKind, Trace as Replayed, TraceRow};

/// A trace with more keys than this is assumed to share keys with all other clients.
const LISTED_KEYS_MAX: usize = 1_000;

pub(super) fn contents(trace: &Trace) -> TraceContents {
    let mut operations = Mix { get: 0.0, update: 0.0, remove: 0.0, put: 0.0, delete: 0.0, write_then_read: 0.0 };
    for row in trace.rows.iter() {
        *match row.operation {
            OperationKind::Get => &mut operations.get,
            OperationKind::Update => &mut operations.update,
            OperationKind::Remove => &mut operations.remove,
            OperationKind::Put => &mut operations.put,
            OperationKind::Delete => &mut operations.delete,
            OperationKind::WriteThenRead => &mut operations.write_then_read,
        } += 1.0;
    }
    let keys = if trace.keys.len() <= LISTED_KEYS_MAX { Some(trace.keys.clone()) } else { None };
    TraceContents { rows: trace.rows.len(), operations, names_clients: trace.clients.is_some(), keys }
}

/// The errors and notices about a trace and its client group.
#[derive(Default)]
pub(super) struct Findings {
    /// The errors, each as a path and a reason.
    pub wrong: Vec<(String, String)>,
    pub notices: Vec<String>,
}

/// The numbers of a trace's operations that are due before their client group starts, and after it stops.
#[derive(Clone, Copy)]
struct Outside {
    early: usize,
    late: usize,
}

/// A trace with the times that a group gives its rows: as recorded, spread over their seconds, or at a rate.
pub(in crate::scenario) struct TimedTrace {
    rows: Arc<Vec<TraceRow>>,
    clients: Option<u32>,
    is_spread: bool,
}

fn times(trace: &Trace, group: &ClientGroup) -> TraceTiming {
    match group.trace_rate {
        Some(rate) => TraceTiming::Rate(rate.per_second()),
        None if group.spread_trace.unwrap_or(trace.has_truncated_times) => TraceTiming::Spread,
        None => TraceTiming::Recorded,
    }
}

impl TimedTrace {
    pub fn new(trace: &Trace, group: &ClientGroup) -> TimedTrace {
        let times = times(trace, group);
        TimedTrace {
            rows: trace.rows_with_timing(times),
            clients: trace.clients,
            is_spread: times == TraceTiming::Spread,
        }
    }

    /// Also keeps the group's rows in the trace, so that its runs share them.
    pub(super) fn prepare(trace: &mut Trace, group: &ClientGroup) -> TimedTrace {
        trace.cache_timing(times(trace, group));
        TimedTrace::new(trace, group)
    }

    /// The trace as a group replays it.
    pub fn replayed(&self, how: &TraceArrival, keys: Arc<[KeyId]>) -> Replayed {
        let TraceArrival { offset: SignedSpan(offset), speed, period, .. } = *how;
        let [first, last] = self.ends();
        if period.is_none_or(|period| period > last) {
            return Replayed { rows: self.rows.clone(), keys, offset, speed, period };
        }
        // A loop needs rows that lie within its first period.
        let rows = self.rows.iter().map(|row| TraceRow { at: Span(row.at.0 - first.0), ..*row }).collect();
        Replayed { rows: Arc::new(rows), keys, offset: offset.saturating_add(first.0 as i64), speed, period }
    }

    /// The times of the first and the last operation.
    fn ends(&self) -> [Span; 2] {
        [self.rows.first(), self.rows.last()].map(|row| row.map_or(Span::ZERO, |row| row.at))
    }

    fn outside(&self, how: &TraceArrival, start: Span, stop: SimTime) -> Outside {
        let once = self.replayed(&TraceArrival { period: None, ..how.clone() }, Arc::default());
        let before = |end: u64| self.rows.partition_point(|row| once.time(row, 0).is_none_or(|at| at.0 < end));
        Outside { early: before(start.0), late: self.rows.len() - before(stop.0) }
    }

    /// Adapts a group to its trace: the group gets one session per client of the trace, and a different `count` in the
    /// file is an error. A trace that lies entirely after the group's active time, as one with dates does, is shifted
    /// to the group's start.
    pub(super) fn fit(&self, group: &mut ClientGroup, says_count: bool, duration: Option<Span>) -> Findings {
        let Arrival::Trace(how) = &mut group.arrival else { return Findings::default() };
        let path = format!("clients.{}", group.name);
        let Findings { wrong: mut reasons, mut notices } = Findings::default();
        let mut wrong = |field: &str, reason| reasons.push((format!("{path}.{field}"), reason));
        let [first, last] = self.ends();
        let all = self.rows.len();
        if how.period.is_some_and(|period| period.0 <= last.0 - first.0) {
            wrong(
                "arrival.trace.loop",
                format!("must be longer than the trace, which spans {}", Span(last.0 - first.0)),
            );
        }
        if self.is_spread && group.spread_trace.is_none() {
            let text = "all times are whole seconds, so the rows of each second are spread evenly over it \
                        (the group's `\"spread_trace\": false` keeps them together)";
            notices.push(text.to_string());
        }
        match self.clients {
            Some(clients) if says_count && clients != group.count => {
                wrong("count", format!("the trace names {clients} clients (got {}); leave it out", group.count));
            }
            Some(clients) if clients > SESSIONS => {
                wrong("arrival.trace.file", format!("{clients} clients (allowed at most {SESSIONS})"));
            }
            clients => group.count = clients.unwrap_or(group.count),
        }
        let stop = group.stop.into_iter().chain(duration).min().map_or(SimTime::MAX, |stop| SimTime(stop.0));
        if self.outside(how, group.start, stop).late == all {
            let start =
                if how.speed == 1.0 { group.start.0 as i64 } else { (group.start.0 as f64 * how.speed).ceil() as i64 };
            how.offset.0 = how.offset.0.saturating_add(start.saturating_sub(first.0 as i64)).max(-i64::MAX);
            notices.push(
                "all operations would come after the clients have stopped, so times count from the first row"
                    .to_string(),
            );
        }
        if self.replayed(how, Arc::default()).expected(stop) >= MAX_OPERATIONS {
            wrong("arrival.trace", "2^32 operations or more".into());
        }
        let Outside { early, late } = self.outside(how, group.start, stop);
        if early + late >= all && (how.period.is_none() || early == 0) {
            let reason = format!(
                "none of its {all} operations comes while the clients run; change `offset`, `speed` or `start`"
            );
            wrong("arrival.trace", reason);
        }
        for (count, when) in [(early, "before the clients start"), (late, "after the clients have stopped")] {
            if count > 0 {
                notices.push(format!(
                    "{count} of {all} operations come {when} and are skipped (`offset` and `speed` move them)"
                ));
            }
        }
        Findings {
            wrong: reasons,
            notices: notices.iter().map(|notice| format!("{path}.arrival.trace: {notice}")).collect(),
        }
    }
}
