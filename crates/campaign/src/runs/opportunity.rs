//! Determines whether a run could have exceeded a limit on a harm. A count of zero shows nothing if the workload lacks
//! the operations that cause the harm, or if the fault that the limit is about had no effect.

use dynamo_sim_core::check::{NO_RUNNING_OWNERS, Query};
use dynamo_sim_core::cluster::{Action, Fault, FaultResult, NoticeKind, RunConfig, WindowSpan, WipeScope};
use dynamo_sim_core::measure::{Metric, MetricOp, RunMetrics, Scope};
use dynamo_sim_core::version::Scheme;
use serde::{Deserialize, Serialize};

/// An event without which a run cannot test a limit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Need {
    Operation,
    Write,
    ReadOfWrittenData,
    Removal,
    ItemUpdate,
    ReplicaChange,
    RunningOwners,
    EffectiveFault,
    /// A fault whose own fields do not turn it off, as a factor of 1 does.
    EnabledFault,
}

impl Need {
    pub const ALL: [Need; 9] = [
        Need::Operation,
        Need::Write,
        Need::ReadOfWrittenData,
        Need::Removal,
        Need::ItemUpdate,
        Need::ReplicaChange,
        Need::RunningOwners,
        Need::EffectiveFault,
        Need::EnabledFault,
    ];

    /// Returns the name in journals.
    pub const fn key(self) -> &'static str {
        match self {
            Need::Operation => "operation",
            Need::Write => "write",
            Need::ReadOfWrittenData => "read_of_written_data",
            Need::Removal => "removal",
            Need::ItemUpdate => "item_update",
            Need::ReplicaChange => "replica_change",
            Need::RunningOwners => "running_owners",
            Need::EffectiveFault => "effective_fault",
            Need::EnabledFault => "enabled_fault",
        }
    }

    pub const fn missing_reason(self) -> &'static str {
        match self {
            Need::Operation => "no client sent such a request",
            Need::Write => "no client sent a write",
            Need::ReadOfWrittenData => "no key was read after an acknowledged write to it",
            Need::Removal => "no delete or removal of an item was acknowledged",
            Need::ItemUpdate => "no client updated a set or a counter",
            Need::ReplicaChange => "no write was sent, and no replica lost or gained data",
            Need::RunningOwners => NO_RUNNING_OWNERS,
            Need::EffectiveFault | Need::EnabledFault => "the fault had no effect",
        }
    }

    pub const fn remedy(self) -> &'static str {
        match self {
            Need::Operation => "add it to a client group's `mix`",
            Need::Write | Need::ReplicaChange => "add `put` to a client group's `mix`",
            Need::ReadOfWrittenData => "let clients read and write fewer keys",
            Need::Removal => "add `delete` or `remove` to a client group's `mix`",
            Need::ItemUpdate => "add `update` to the `mix` of a client group whose `data` is a set or a counter",
            Need::RunningOwners => "end the faults with `for`",
            Need::EffectiveFault | Need::EnabledFault => self.notice_kind().remedy(),
        }
    }

    /// Returns the name by which a scenario accepts that the event is missing.
    pub const fn notice_kind(self) -> NoticeKind {
        match self {
            Need::EffectiveFault => NoticeKind::StepWithoutEffect,
            Need::EnabledFault => NoticeKind::FaultTurnedOff,
            Need::Operation
            | Need::Write
            | Need::ReadOfWrittenData
            | Need::Removal
            | Need::ItemUpdate
            | Need::ReplicaChange
            | Need::RunningOwners => NoticeKind::NoOpportunity,
        }
    }

    /// Returns what a metric needs from the workload. Other metrics of harms have no value without their operations.
    fn of(metric: &Metric) -> Option<Need> {
        use Metric::*;
        Some(match metric.row() {
            Failures(..) | Unfinished(_) | MultiGetUnfinished | FaultsFailures => Need::Operation,
            PhantomWrites | ShadowedWrites | SiblingsFalseDominance => Need::Write,
            StaleReads
            | StaleFraction
            | StaleVersions(_)
            | StaleAge(_)
            | WithinVersions(_)
            | WithinVersionsAt(..)
            | RegularViolations
            | LinearizableViolations
            | AtomicityWidening(_)
            | Siblings(_)
            | SiblingsFalse => Need::ReadOfWrittenData,
            ResurrectedItems | ResurrectedLasting => Need::Removal,
            LostItems => Need::ItemUpdate,
            DivergentKeysMax | DivergentKeysMean | DivergentKeysEnd | DivergentKeysLasting | RecoveryTime
            | SyncTime | SyncKeysBehind | ConvergenceTime => Need::ReplicaChange,
            _ => return None,
        })
    }
}

/// Whether a run could have exceeded a limit. Several runs together have the least of their values.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum LimitOpportunity {
    Given,
    /// The workload has the operations, but they all failed.
    Prevented(Need),
    Missing(Need),
}

/// Returns whether a query can have a value in a run that could not have shown its harm.
pub(crate) fn can_be_untested(Query { metric, narrow }: &Query) -> bool {
    let may_name_fault = !matches!(narrow.window.as_deref(), None | Some("all" | "before" | "settle"));
    metric.measures_harm() && (Need::of(metric).is_some() || may_name_fault || is_about_faults(metric))
}

pub(crate) fn is_about_faults(metric: &Metric) -> bool {
    use Metric::*;
    matches!(metric, FaultsFailures | RecoveryTime | RecoveredAfter | SyncTime | SyncKeysBehind)
}

/// What happened in a run, as far as one query is concerned.
pub(crate) struct Activity<'a> {
    /// Looks up a metric in the query's window, for its clients.
    pub in_scope: &'a dyn Fn(&Metric) -> Option<f64>,
    pub whole_run: &'a dyn Fn(&Metric) -> Option<f64>,
    /// Whether a read in scope began after a write to its key was acknowledged.
    pub has_read_after_write: bool,
    pub has_removals: bool,
    /// What the faults that the query names lacked, if none of them had an effect.
    pub fault_need: Option<Need>,
}

impl Activity<'_> {
    pub(crate) fn opportunity(&self, metric: &Metric) -> LimitOpportunity {
        match Need::of(metric).filter(|need| !self.meets(*need, metric)) {
            Some(need) if self.is_prevented(need) => LimitOpportunity::Prevented(need),
            need => need.or(self.fault_need).map_or(LimitOpportunity::Given, LimitOpportunity::Missing),
        }
    }

    fn meets(&self, need: Need, metric: &Metric) -> bool {
        let in_scope = |metric: Metric| (self.in_scope)(&metric) > Some(0.0);
        let in_run = |metric: Metric| (self.whole_run)(&metric) > Some(0.0);
        let writes = [MetricOp::Put, MetricOp::Delete].map(Metric::Count);
        // Without any write, a replica or a stand-in can lack an initial value.
        let signs = [Metric::DivergentKeysMax, Metric::LostInitialValues, Metric::MovementCopies, Metric::StaleReads];
        let has_lacked_data = || signs.iter().cloned().any(in_run);
        match need {
            Need::Operation => in_scope(match *metric {
                Metric::Failures(op, _) | Metric::Unfinished(op) => Metric::Count(op),
                Metric::MultiGetUnfinished => Metric::MultiGetCount,
                _ => Metric::Count(MetricOp::Ops),
            }),
            Need::Write => writes.into_iter().any(in_scope),
            Need::ReadOfWrittenData => {
                self.has_read_after_write
                    || in_scope(Metric::StaleReads)
                    || in_scope(Metric::Success(MetricOp::Get))
                        && !writes.into_iter().any(in_run)
                        && !self.has_acked_write()
                        && has_lacked_data()
            }
            Need::Removal => self.has_removals,
            Need::ItemUpdate => in_run(Metric::Success(MetricOp::Update)) || in_run(Metric::LostItems),
            Need::ReplicaChange => writes.into_iter().any(in_run) || self.has_acked_write() || has_lacked_data(),
            Need::RunningOwners | Need::EffectiveFault | Need::EnabledFault => self.fault_need.is_none(),
        }
    }

    /// Unlike the counts of operations, this covers the warm-up.
    fn has_acked_write(&self) -> bool {
        (self.whole_run)(&Metric::LostWrites).is_some()
    }

    fn is_prevented(&self, need: Need) -> bool {
        let kinds: &[MetricOp] = match need {
            Need::ReadOfWrittenData => &[MetricOp::Get, MetricOp::Put],
            Need::Removal => &[MetricOp::Delete, MetricOp::Update],
            Need::ItemUpdate => &[MetricOp::Update],
            _ => &[],
        };
        kinds.iter().any(|op| (self.whole_run)(&Metric::Success(*op)) == Some(0.0))
    }
}

/// Returns whether a finished run could have exceeded a limit on `metric` in `scope`.
pub(super) fn compute(config: &RunConfig, measured: &RunMetrics, metric: &Metric, scope: &Scope) -> LimitOpportunity {
    let compares_final_replicas =
        matches!(metric, Metric::DivergentKeysEnd | Metric::DivergentKeysLasting | Metric::ConvergenceTime);
    if compares_final_replicas && measured.judged().is_some_and(|judged| judged.lacks_running_owners) {
        return LimitOpportunity::Missing(Need::RunningOwners);
    }
    let operations = Scope { window: scope.window, client: scope.client, ..Scope::default() };
    let activity = Activity {
        in_scope: &|metric| measured.value(metric, &operations).number(),
        whole_run: &|metric| measured.value(metric, &Scope::default()).number(),
        has_read_after_write: measured.tally(scope.window, scope.client).freshness.reads() > 0,
        has_removals: measured.judged().is_some_and(|judged| judged.has_removals),
        fault_need: fault_need(config, measured, metric, scope),
    };
    activity.opportunity(metric)
}

fn fault_need(config: &RunConfig, measured: &RunMetrics, metric: &Metric, scope: &Scope) -> Option<Need> {
    let named_step = match config.windows[scope.window as usize].span {
        WindowSpan::Step(step) => Some(step),
        WindowSpan::During | WindowSpan::After | WindowSpan::Recovery => None,
        _ if is_about_faults(metric) => scope.step,
        _ => return None,
    };
    let is_named = |step: u32| named_step.is_none_or(|first| config.first_turn(step) == first);
    if measured.end().moves.iter().any(|change| is_named(change.step)) {
        return None;
    }
    let mut least = None;
    for result in measured.end().faults.iter().filter(|fault| is_named(fault.step)) {
        let Action::Fault(fault) = &config.steps[result.step as usize].action else { continue };
        if has_effect(config, Some(measured), fault, result) {
            return None;
        }
        let need = if is_turned_off(fault, result) { Need::EnabledFault } else { Need::EffectiveFault };
        least = Some(need.min(least.unwrap_or(need)));
    }
    least
}

pub(super) fn has_effect(
    config: &RunConfig,
    measured: Option<&RunMetrics>,
    fault: &Fault,
    result: &FaultResult,
) -> bool {
    // Clients that know of an outage send nothing that it could hit. A scheme without timestamps is immune to skew,
    // which is what such a run shows.
    result.hits > 0
        || fault.is_outage() && measured.is_some_and(|measured| measured.failures_during(result) > 0)
        || fault.facts().skews_clocks && config.node.versioning.scheme != Scheme::LastWriteWins
}

/// Returns the highest value that a count of harmed operations could have had, given a `lookup` of the other metrics
/// in its scope. Returns `None` if that is not known.
pub(crate) fn ceiling(metric: &Metric, has_warmup: bool, lookup: &dyn Fn(&Metric) -> Option<f64>) -> Option<u64> {
    // Counts of operations exclude the warm-up.
    if has_warmup && metric.is_of_the_whole_run() {
        return None;
    }
    let counts = harmed_operations(metric)?.into_iter().map(|op| lookup(&Metric::Count(op)).unwrap_or(0.0));
    Some(counts.sum::<f64>() as u64)
}

/// Returns the kinds of operation of which a metric counts the harmed ones.
pub(crate) fn harmed_operations(metric: &Metric) -> Option<Vec<MetricOp>> {
    use Metric::*;
    Some(match *metric {
        Failures(op, _) | Unfinished(op) => vec![op],
        StaleReads => vec![MetricOp::Get],
        SessionViolations(_) => vec![MetricOp::Get, MetricOp::Put, MetricOp::Delete],
        LostWrites | Lost(_) | PhantomWrites | ShadowedWrites | MaskedWrites | UnreachableWrites => {
            vec![MetricOp::Put, MetricOp::Delete]
        }
        _ => return None,
    })
}

pub(super) fn is_turned_off(fault: &Fault, result: &FaultResult) -> bool {
    let is_neutral = match fault {
        Fault::Slow { nodes, storage, network } => nodes.is_empty() || *storage == 1.0 && *network == 1.0,
        Fault::DiskError { nodes, chance, .. } => nodes.is_empty() || *chance == 0.0,
        Fault::Wipe { nodes, what } => nodes.is_empty() || *what == WipeScope::Fraction(0.0),
        Fault::Crash { nodes, .. } | Fault::Pause { nodes } => nodes.is_empty(),
        Fault::Skew { by, .. } => *by == 0,
        Fault::Cut(cuts) => cuts.is_empty(),
        Fault::Link { degrade, .. } => *degrade == Default::default(),
        Fault::Load(load) => load.factor == 1.0 && load.hot_key_fraction == 0.0,
    };
    is_neutral || fault.facts().lasts && result.to == Some(result.from)
}
