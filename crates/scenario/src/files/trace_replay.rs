//! Aligns the times of a trace with the client group that replays it.

use std::sync::Arc;

use dynamo_sim_core::kernel::{KeyId, SimTime, Span};
use dynamo_sim_core::workload::{OperationKind, Trace as Replayed, TraceRow};

use super::trace::Trace;
use super::trace_timing::TraceTiming;
use crate::rules::{MAX_OPERATIONS, MAX_SESSIONS};
use crate::spec::{Arrival, ClientGroup, Mix, TraceArrival, TraceContents};
use crate::values::scalars::SignedSpan;

/// The maximum number of keys that the summary of a trace lists. A trace with more keys is assumed to share keys with
/// all other clients.
const MAX_LISTED_KEYS: usize = 1_000;

pub(super) fn summarize(trace: &Trace) -> TraceContents {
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
    let keys = (trace.keys.len() <= MAX_LISTED_KEYS).then(|| trace.keys.iter().map(String::from).collect());
    TraceContents { rows: trace.rows.len(), operations, has_client_ids: trace.clients.is_some(), keys }
}

/// The errors and notices about a trace and its client group.
#[derive(Default)]
pub(super) struct TraceDiagnostics {
    /// The errors, each as a path and a reason.
    pub errors: Vec<(String, String)>,
    pub notices: Vec<String>,
}

/// The number of trace operations that fall before their client group starts, and after it stops.
#[derive(Clone, Copy)]
struct SkippedCounts {
    early: usize,
    late: usize,
}

/// A trace with the row times that a group uses: as recorded, spread within each second, or at a fixed rate.
pub(crate) struct TimedTrace {
    rows: Arc<Vec<TraceRow>>,
    clients: Option<u32>,
    is_spread: bool,
}

fn timing_for(trace: &Trace, group: &ClientGroup) -> TraceTiming {
    match group.trace_rate {
        Some(rate) => TraceTiming::Rate(rate.per_second()),
        None if group.spread_trace.unwrap_or(trace.has_truncated_times) => TraceTiming::Spread,
        None => TraceTiming::Recorded,
    }
}

impl TimedTrace {
    pub(crate) fn new(trace: &Trace, group: &ClientGroup) -> TimedTrace {
        let timing = timing_for(trace, group);
        TimedTrace {
            rows: trace.rows_with_timing(timing),
            clients: trace.clients,
            is_spread: timing == TraceTiming::Spread,
        }
    }

    /// Like `new`, but also caches the retimed rows in `trace`, so that all runs share them.
    pub(super) fn new_cached(trace: &mut Trace, group: &ClientGroup) -> TimedTrace {
        trace.cache_timing(timing_for(trace, group));
        TimedTrace::new(trace, group)
    }

    /// Converts the trace to the workload configuration that a group replays.
    pub(crate) fn to_workload(&self, arrival: &TraceArrival, keys: Arc<[KeyId]>) -> Replayed {
        let TraceArrival { offset: SignedSpan(offset), speed, period, .. } = *arrival;
        let [first, last] = self.time_range();
        if period.is_none_or(|period| period > last) {
            return Replayed { rows: self.rows.clone(), keys, offset, speed, period };
        }
        // A looping trace needs rows that lie within its first period.
        let rows = self.rows.iter().map(|row| TraceRow { at: Span(row.at.0 - first.0), ..*row }).collect();
        Replayed { rows: Arc::new(rows), keys, offset: offset.saturating_add(first.0 as i64), speed, period }
    }

    /// Returns the times of the first and last operations.
    fn time_range(&self) -> [Span; 2] {
        [self.rows.first(), self.rows.last()].map(|row| row.map_or(Span::ZERO, |row| row.at))
    }

    fn count_skipped(&self, arrival: &TraceArrival, start: Span, stop: SimTime) -> SkippedCounts {
        let single_pass = self.to_workload(&TraceArrival { period: None, ..arrival.clone() }, Arc::default());
        let count_before =
            |end: u64| self.rows.partition_point(|row| single_pass.time(row, 0).is_none_or(|at| at.0 < end));
        SkippedCounts { early: count_before(start.0), late: self.rows.len() - count_before(stop.0) }
    }

    /// Adapts a client group to its trace. The group gets one session per client of the trace, and a different `count`
    /// in the scenario is an error. If the whole trace would come after the group has stopped, as happens when its
    /// times are calendar dates, it is shifted to the group's start.
    pub(super) fn adapt_group(
        &self,
        group: &mut ClientGroup,
        has_explicit_count: bool,
        duration: Option<Span>,
    ) -> TraceDiagnostics {
        let Arrival::Trace(arrival) = &mut group.arrival else { return TraceDiagnostics::default() };
        let path = format!("clients.{}", group.name);
        let TraceDiagnostics { mut errors, mut notices } = TraceDiagnostics::default();
        let mut add_error = |field: &str, reason| errors.push((format!("{path}.{field}"), reason));
        let [first, last] = self.time_range();
        let total = self.rows.len();
        if arrival.period.is_some_and(|period| period.0 <= last.0 - first.0) {
            add_error(
                "arrival.trace.loop",
                format!("must be longer than the trace, which spans {}", Span(last.0 - first.0)),
            );
        }
        if self.is_spread && group.spread_trace.is_none() {
            let text = "all timestamps are whole seconds, so the operations are spread evenly within each second (set \
                 `\"spread_trace\": false` on the client group to disable this)";
            notices.push(text.to_string());
        }
        match self.clients {
            Some(clients) if has_explicit_count && clients != group.count => {
                add_error(
                    "count",
                    format!(
                        "must match the number of clients in the trace ({clients}), got {}; omit this field",
                        group.count
                    ),
                );
            }
            Some(clients) if clients > MAX_SESSIONS => {
                add_error(
                    "arrival.trace.file",
                    format!("the trace must have at most {MAX_SESSIONS} clients, got {clients}"),
                );
            }
            clients => group.count = clients.unwrap_or(group.count),
        }
        let stop = group.stop.into_iter().chain(duration).min().map_or(SimTime::MAX, |stop| SimTime(stop.0));
        if self.count_skipped(arrival, group.start, stop).late == total {
            let start = if arrival.speed == 1.0 {
                group.start.0 as i64
            } else {
                (group.start.0 as f64 * arrival.speed).ceil() as i64
            };
            arrival.offset.0 = arrival.offset.0.saturating_add(start.saturating_sub(first.0 as i64)).max(-i64::MAX);
            notices.push(
                "all operations would occur after the clients stop, so timestamps are treated as relative to the \
                 first row"
                    .to_string(),
            );
        }
        if self.to_workload(arrival, Arc::default()).expected(stop) >= MAX_OPERATIONS {
            add_error("arrival.trace", "the trace must produce fewer than 2^32 operations".into());
        }
        let SkippedCounts { early, late } = self.count_skipped(arrival, group.start, stop);
        if early + late >= total && (arrival.period.is_none() || early == 0) {
            let reason = format!(
                "no operation in the trace ({total} in total) occurs while the clients run; change `offset`, `speed` \
                 or `start`"
            );
            add_error("arrival.trace", reason);
        }
        for (count, when) in [(early, "before the clients start"), (late, "after the clients stop")] {
            if count > 0 {
                notices.push(format!(
                    "skipped {count} of {total} operations, which would occur {when} (use `offset` or `speed` to \
                     shift them)"
                ));
            }
        }
        TraceDiagnostics {
            errors,
            notices: notices.iter().map(|notice| format!("{path}.arrival.trace: {notice}")).collect(),
        }
    }
}
