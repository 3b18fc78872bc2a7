//! Queries about the behaviour of a client group, whether it is defined by a mix or by a trace.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::Hedge;
use dynamo_sim_core::workload::ContextRule;

use crate::spec::{Action, Arrival, ClientGroup, DistSpec, DriverKind, FailuresKnown, Mix, Spec, TraceContents};

impl ClientGroup {
    pub fn detects_failures_immediately(&self) -> bool {
        self.failures_known == FailuresKnown::AtOnce
    }

    /// Returns the fraction of each kind of operation.
    pub fn normalized_mix(&self) -> Mix {
        const ANY: Mix = Mix { get: 1.0, update: 1.0, remove: 1.0, put: 1.0, delete: 1.0, write_then_read: 0.0 };
        let weights = if self.is_trace() { self.trace().map_or(&ANY, |trace| &trace.operations) } else { &self.mix };
        let Mix { get, update, remove, put, delete, write_then_read } = *weights;
        let total_weight = (get + update + remove + put + delete + write_then_read).max(f64::MIN_POSITIVE);
        let [get, update, remove, put, delete, write_then_read] =
            [get, update, remove, put, delete, write_then_read].map(|weight| weight / total_weight);
        Mix { get, update, remove, put, delete, write_then_read }
    }

    pub fn is_trace(&self) -> bool {
        matches!(self.arrival, Arrival::Trace(_))
    }

    /// Returns the summary of the group's trace, or `None` if it has no trace or the trace has not been loaded.
    pub fn trace(&self) -> Option<&TraceContents> {
        if self.is_trace() { self.trace_contents.as_deref() } else { None }
    }

    pub fn reads(&self) -> bool {
        let mix = self.normalized_mix();
        mix.get + mix.write_then_read > 0.0 || self.updates()
    }

    pub fn writes(&self) -> bool {
        self.has_standalone_writes() || self.updates()
    }

    /// Returns whether the group performs read-modify-write operations.
    pub fn updates(&self) -> bool {
        let mix = self.normalized_mix();
        mix.update + mix.remove > 0.0
    }

    pub fn deletes(&self) -> bool {
        self.normalized_mix().delete > 0.0
    }

    /// Returns whether the group has writes that are not part of a read-modify-write.
    fn has_standalone_writes(&self) -> bool {
        let mix = self.normalized_mix();
        mix.put + mix.delete + mix.write_then_read > 0.0
    }

    /// Returns the causal context of the group's standalone writes, or `None` if it has no such writes. Rows of a trace
    /// without a client column belong to no session, and so carry no context.
    pub fn write_context(&self) -> Option<ContextRule> {
        let is_anonymous = self.is_trace() && !self.trace().is_some_and(|trace| trace.has_client_ids);
        self.has_standalone_writes().then_some(if is_anonymous { ContextRule::None } else { self.context })
    }

    /// Returns whether a session may start an operation before its previous one has ended.
    pub fn may_overlap(&self) -> bool {
        !self.one_at_a_time && !matches!(self.arrival, Arrival::Closed(_)) && !self.serializes_trace_rows()
    }

    /// Returns whether each client of the trace waits for one row to finish before it starts the next.
    fn serializes_trace_rows(&self) -> bool {
        self.trace().is_some_and(|trace| trace.has_client_ids) && self.trace_overlaps != Some(true)
    }

    /// Returns whether the group's driver resends a put to the next node when the connection closes. The Python driver
    /// resends every request (`RetryPolicy.on_request_error`).
    pub(crate) fn resends_puts(&self) -> bool {
        matches!(&self.failures_known, FailuresKnown::ByEffects(effects) if effects.driver == DriverKind::Python)
    }

    /// Returns whether the group's driver resends a get when the connection closes. The Java drivers do if the get is
    /// marked idempotent, which hedging requires (`CqlRequestHandler.onFailure`).
    pub(crate) fn resends_gets(&self) -> bool {
        self.resends_puts() || self.hedge != Hedge::Never && matches!(self.failures_known, FailuresKnown::ByEffects(_))
    }

    /// Returns the maximum nanoseconds that a request takes including all retries, if each attempt has this `timeout`.
    pub(crate) fn max_request_ns(&self, timeout: Span) -> u64 {
        // Hedging can double the time of an attempt, because the second request may be sent just before the first times
        // out.
        let per_attempt = timeout.0.saturating_mul(if self.hedge == Hedge::Never { 1 } else { 2 });
        let waits = self.retry_rule.backoff.map_or(Span::ZERO, |backoff| backoff.cap * self.retries.into());
        per_attempt.saturating_mul(u64::from(self.retries) + 1).saturating_add(waits.0)
    }

    /// Returns the maximum nanoseconds from an operation's arrival to its end, if the client's timeout bounds that
    /// time.
    pub(crate) fn max_operation_ns(&self) -> Option<u64> {
        let has_backlog =
            self.one_at_a_time || self.is_trace() && (self.trace().is_none() || self.serializes_trace_rows());
        let pause = if self.normalized_mix().write_then_read > 0.0 { duration_bounds(&self.read_after)[1] } else { 0 };
        // An update consists of two requests, and each retry may restart it.
        let requests = 2 * (u64::from(self.retries) + 1);
        let timeout = self.timeout.0?;
        if has_backlog {
            return None;
        }
        Some(self.max_request_ns(timeout).saturating_mul(requests).saturating_add(pause))
    }

    /// Returns the mean number of operations per arrival, counting each get of a multi-get.
    pub fn operations_per_arrival(&self) -> f64 {
        self.fan_out.map_or(1.0, |keys| 1.0 + self.normalized_mix().get * (f64::from(keys) - 1.0))
    }

    /// Returns an upper bound on the group's arrivals in a run of this duration.
    fn max_arrivals(&self, duration: Span, load_factor: f64) -> f64 {
        let seconds = duration.as_secs();
        let sessions = f64::from(self.count);
        let by_time = match &self.arrival {
            Arrival::Open(open) => {
                let factor: f64 = open.phases.iter().map(|phase| phase.factor.max(1.0)).product();
                // Allow twice the expected arrivals, plus 100. Poisson arrivals exceed that in fewer than one of 10^20
                // runs.
                2.0 * open.rate.per_second() * factor * load_factor * seconds + 100.0
            }
            Arrival::Closed(closed) => sessions * (1.0 + duration.0 as f64 / duration_bounds(&closed.think)[0] as f64),
            Arrival::Trace(arrival) => {
                let rounds = arrival.period.map_or(1.0, |period| 2.0 + seconds * arrival.speed / period.as_secs());
                self.trace().map_or(f64::INFINITY, |trace| trace.rows as f64 * rounds)
            }
        };
        self.operations.0.map_or(by_time, |per_session| by_time.min(per_session as f64 * sessions))
    }
}

impl Spec {
    /// Returns an upper bound on the write attempts of all clients in a run, or infinity if no bound is known.
    pub(crate) fn max_writes(&self) -> f64 {
        let factors = self.script.iter().filter_map(|step| match &step.action {
            Action::Load(load) if step.repeat.is_some() && step.for_.is_none() && load.factor > 1.0 => Some(f64::MAX),
            Action::Load(load) => Some(load.factor.max(1.0)),
            _ => None,
        });
        let factor = factors.product();
        let duration = self.duration.unwrap_or_default();
        let group_bound = |group: &ClientGroup| {
            let attempts = f64::from(group.retries) + 1.0;
            group.max_arrivals(duration, factor) * attempts * attempts
        };
        let scripted = self.script.iter().filter(|step| step.action.is_operation()).count() as f64;
        self.clients.iter().filter(|group| group.writes()).map(group_bound).sum::<f64>() + scripted
    }
}

/// Returns the minimum and maximum of a duration distribution, in nanoseconds.
pub(super) fn duration_bounds(dist: &DistSpec<Span>) -> [u64; 2] {
    match dist {
        DistSpec::Constant(value) => [value.0; 2],
        DistSpec::Uniform(uniform) => [uniform.min.0, uniform.max.0],
        _ => [0, u64::MAX],
    }
}

/// Returns one entry each for N, R and W: the names of the client groups that override the value, and whether the
/// cluster's own value is unused because every group that needs it overrides it.
pub fn quorum_overrides(spec: &Spec) -> [(Vec<&str>, bool); 3] {
    std::array::from_fn(|index| {
        let users = || spec.clients.iter().filter(|group| uses_quorums(group)[index]);
        let names: Vec<&str> =
            users().filter(|group| overrides_quorums(group)[index]).map(|group| &*group.name).collect();
        let is_unused = !names.is_empty() && names.len() == users().count();
        (names, is_unused)
    })
}

/// Returns whether a group overrides each of N, R and W.
fn overrides_quorums(group: &ClientGroup) -> [bool; 3] {
    [
        group.n.is_some(),
        group.r.is_some() || group.read_level.is_some() || group.levels.iter().any(|levels| levels.r.is_some()),
        group.w.is_some() || group.write_level.is_some() || group.levels.iter().any(|levels| levels.w.is_some()),
    ]
}

/// Returns whether a group uses each of N, R and W.
fn uses_quorums(group: &ClientGroup) -> [bool; 3] {
    [true, group.reads(), group.writes()]
}
