//! Maps a property, or a limit on a harm in any scope, to the first event of a run that it counts.

use std::collections::BTreeMap;

use dynamo_sim_campaign::harms::{CheckHarmKind, CheckHarmKindExt, ruled_out_by};
use dynamo_sim_campaign::runs::{RunResult, region_group_id, scope};
use dynamo_sim_core::check::{Anomaly, AnomalyKind, Property, PropertyResult, Query, QueryFilter};
use dynamo_sim_core::cluster::{Interest, Observation, Observer, RunConfig, WindowSpan};
use dynamo_sim_core::kernel::{GroupId, KeyId, OpId, SimTime};
use dynamo_sim_core::measure::{FailureReason, LossCause, Metric, MetricOp, SessionGuarantee};
use dynamo_sim_core::protocol::Outcome;
use dynamo_sim_core::workload::OpKind;

/// The events that an expectation counts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Symptom {
    counted: Counted,
    /// The window and clients; `None` if every event counts, even in the warm-up.
    narrow: Option<QueryFilter>,
    /// The event nearest to this time stands for the first.
    near: Option<SimTime>,
    /// The property that the events violate.
    pub property: Option<Property>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Counted {
    Violations(Property),
    Anomalies(AnomalyKind),
    LostWrites(LossCause),
    LostItems,
    Resurrections {
        are_lasting: bool,
    },
    /// The requests that did not succeed, or only those that failed for this reason.
    Failures(MetricOp, Option<FailureReason>),
    Unfinished(MetricOp),
}

/// The first event of a symptom in a run.
#[derive(Clone, Debug)]
pub struct Site {
    /// The number of all its events.
    pub count: u64,
    pub key: Option<KeyId>,
    /// `None` if it was found in the final state.
    pub at: Option<SimTime>,
    pub(super) event: SiteEvent,
}

#[derive(Clone, Debug)]
pub(super) enum SiteEvent {
    Violation(Property),
    Anomaly(Anomaly),
    Failure(OpId),
}

impl Symptom {
    pub const fn of_property(property: Property) -> Symptom {
        Symptom { counted: Counted::Violations(property), narrow: None, near: None, property: Some(property) }
    }

    /// Returns `None` if the metric counts no harm.
    pub fn of_query(query: &Query) -> Option<Symptom> {
        use Metric::*;
        let counted = match query.metric {
            StaleReads | StaleFraction | RegularViolations => Counted::Anomalies(AnomalyKind::StaleRead),
            SessionViolations(guarantee) | SessionPerMillion(guarantee) => {
                Counted::Anomalies(AnomalyKind::SessionViolation(guarantee))
            }
            LinearizableViolations => Counted::Violations(Property::Linearizable),
            DivergentKeysLasting | DivergentKeysEnd => Counted::Violations(Property::Convergence),
            LostWrites | LostFraction => Counted::Anomalies(AnomalyKind::LostWrite),
            Lost(cause) => Counted::LostWrites(cause),
            LostByCleanup => Counted::LostWrites(LossCause::Cleanup),
            LostNeverStored => Counted::LostWrites(LossCause::NeverStored),
            LostByBan => Counted::LostWrites(LossCause::Banned),
            LostStranded => Counted::LostWrites(LossCause::Stranded),
            ShadowedLost => Counted::LostWrites(LossCause::LastWriteWins),
            ShadowedWrites | ShadowedFraction => Counted::Anomalies(AnomalyKind::ShadowedWrite),
            MaskedWrites | MaskedKeys => Counted::Anomalies(AnomalyKind::MaskedWrite),
            UnreachableWrites => Counted::Anomalies(AnomalyKind::UnreachableWrite),
            LostInitialValues => Counted::Anomalies(AnomalyKind::LostInitialValue),
            LostItems => Counted::LostItems,
            ResurrectedItems => Counted::Resurrections { are_lasting: false },
            ResurrectedLasting => Counted::Resurrections { are_lasting: true },
            Success(op) | SuccessWorst(op) => Counted::Failures(op, None),
            MultiGetSuccess => Counted::Failures(MetricOp::Get, None),
            Failures(op, reason) => Counted::Failures(op, Some(reason)),
            Unfinished(op) => Counted::Unfinished(op),
            _ => return None,
        };
        let narrow = if query.metric.is_of_the_whole_run() { None } else { Some(query.narrow.clone()) };
        Some(Symptom { counted, narrow, near: None, property: ruled_out_by(&query.metric) })
    }

    /// Returns the symptom for a script of the run, which has other clients and windows. `first` is when the run had its
    /// first event, since the script may also have earlier ones that were out of scope.
    pub fn without_scope(&self, first: Option<SimTime>) -> Symptom {
        let counted = match self.counted {
            // A script may send the parts of an update as a get and a put.
            Counted::Failures(_, reason) => Counted::Failures(MetricOp::Ops, reason),
            Counted::Unfinished(_) => Counted::Unfinished(MetricOp::Ops),
            other => other,
        };
        Symptom { counted, narrow: None, near: first.filter(|_| !self.starts_with_property()), ..*self }
    }

    /// Returns whether its first event is usually the first violation of `property`.
    pub fn starts_with_property(&self) -> bool {
        let is_plain = match self.counted {
            Counted::Violations(_) => true,
            Counted::Anomalies(kind) => {
                matches!(kind, AnomalyKind::StaleRead | AnomalyKind::SessionViolation(_) | AnomalyKind::LostWrite)
            }
            _ => false,
        };
        is_plain && self.narrow.as_ref().is_none_or(|narrow| *narrow == QueryFilter::default())
    }

    pub const fn concerns_initial_values(&self) -> bool {
        matches!(self.counted, Counted::Anomalies(AnomalyKind::LostInitialValue))
    }

    /// Returns whether its events are requests that fail.
    pub const fn is_failure(&self) -> bool {
        matches!(self.counted, Counted::Failures(..))
    }

    /// Returns whether the events are removed items that return.
    pub fn is_about_returning_items(&self) -> bool {
        matches!(self.counted, Counted::Resurrections { .. })
    }

    /// Returns the harm that is closest to it.
    pub fn harm(&self) -> Option<CheckHarmKind> {
        use CheckHarmKind::*;
        Some(match self.counted {
            Counted::Violations(Property::NoResurrectedSiblings | Property::NoResurrectedDeletes) => ReturningDeletes,
            Counted::Violations(Property::AvailableWhenReachable) => FailedOperations,
            Counted::Violations(Property::NewestWriteWins) => Divergence,
            Counted::Violations(property) => return CheckHarmKind::from_property(property),
            Counted::Failures(..) | Counted::Unfinished(_) => FailedOperations,
            Counted::LostWrites(_) => LostWrites,
            Counted::LostItems => LostItems,
            Counted::Resurrections { .. } => ReturningDeletes,
            Counted::Anomalies(kind) => match kind {
                AnomalyKind::StaleRead => StaleReads,
                AnomalyKind::SessionViolation(SessionGuarantee::ReadYourWrites) => OwnWritesMissed,
                AnomalyKind::SessionViolation(_) => return None,
                AnomalyKind::LostWrite => LostWrites,
                AnomalyKind::ShadowedWrite => ShadowedWrites,
                AnomalyKind::MaskedWrite => MaskedWrites,
                AnomalyKind::UnreachableWrite => UnreachableWrites,
                AnomalyKind::LostInitialValue => LostInitialValues,
                AnomalyKind::ItemsOfLostWrite | AnomalyKind::DroppedItems => LostItems,
                AnomalyKind::ReturnedValue | AnomalyKind::ReturnedItem { .. } => ReturningDeletes,
            },
        })
    }

    /// Returns its first event in a run that has listed its incidents, and that `log` has observed.
    pub fn first_site(&self, config: &RunConfig, run: &RunResult, log: &RequestLog) -> Option<Site> {
        let is_in_scope = self.scope_test(config, run)?;
        let distance = |at: SimTime| at.0.abs_diff(self.near.unwrap_or(SimTime::ZERO).0);
        match self.counted {
            Counted::Violations(property) => {
                let PropertyResult::Violated { violations: count, .. } = *run.findings.get(&property)? else {
                    return None;
                };
                // The properties of the ring have no site.
                let site = run.end.violations.get(property.name()).cloned().unwrap_or_default();
                Some(Site {
                    count,
                    key: site.keys.first().copied(),
                    at: site.at,
                    event: SiteEvent::Violation(property),
                })
            }
            Counted::Failures(..) | Counted::Unfinished(_) => {
                let requests = log.0.iter().filter(|(_, request)| self.counts_request(request) && is_in_scope(request));
                let requests = Vec::from_iter(requests);
                let (op, first) = *requests.iter().min_by_key(|(op, request)| (distance(request.ended_at()), **op))?;
                let at = first.ended.map(|(at, _)| at);
                Some(Site { count: requests.len() as u64, key: Some(first.key), at, event: SiteEvent::Failure(*op) })
            }
            Counted::Anomalies(_) | Counted::LostWrites(_) | Counted::LostItems | Counted::Resurrections { .. } => {
                let anomalies = run.anomalies.iter().filter(|anomaly| {
                    self.counts_anomaly(anomaly)
                        && anomaly.request.and_then(|op| log.0.get(&op)).is_none_or(&is_in_scope)
                });
                let count = anomalies.clone().count() as u64;
                let first = anomalies.min_by_key(|anomaly| distance(anomaly.at.unwrap_or(SimTime::MAX)))?;
                Some(Site { count, key: Some(first.key), at: first.at, event: SiteEvent::Anomaly(first.clone()) })
            }
        }
    }

    /// Returns a test for the window and the clients; `None` if the run lacks them.
    fn scope_test(&self, config: &RunConfig, run: &RunResult) -> Option<impl Fn(&LoggedRequest) -> bool> {
        let scope = match &self.narrow {
            Some(narrow) => Some(scope(config, narrow)?),
            None => None,
        };
        let first_fault = run.end.faults.iter().map(|fault| fault.from).min().unwrap_or(SimTime::MAX);
        Some(move |request: &LoggedRequest| {
            let Some(scope) = &scope else { return true };
            // Requests are marked for `before` until it is known that a fault has had an effect.
            let is_before =
                config.windows.get(scope.window as usize).map(|window| &window.span) == Some(&WindowSpan::Before);
            let is_in_window =
                request.windows >> scope.window & 1 == 1 && !(is_before && request.intended_at >= first_fault);
            let region = config.session_region(request.op.session());
            let region = region.map_or(config.region_names.len(), |region| region as usize);
            let clients = [request.group, region_group_id(config, region)];
            is_in_window && scope.client.is_none_or(|client| clients.contains(&client))
        })
    }

    fn counts_anomaly(&self, anomaly: &Anomaly) -> bool {
        match (self.counted, anomaly.kind) {
            (Counted::Anomalies(counted), kind) => counted == kind,
            (Counted::LostWrites(cause), AnomalyKind::LostWrite) => {
                anomaly.loss.as_ref().is_some_and(|loss| loss.cause == cause)
            }
            (Counted::LostItems, AnomalyKind::ItemsOfLostWrite | AnomalyKind::DroppedItems) => true,
            (Counted::Resurrections { .. }, AnomalyKind::ReturnedValue) => true,
            (Counted::Resurrections { are_lasting }, AnomalyKind::ReturnedItem { is_lasting, .. }) => {
                is_lasting || !are_lasting
            }
            _ => false,
        }
    }

    fn counts_request(&self, request: &LoggedRequest) -> bool {
        match (self.counted, request.ended) {
            (Counted::Failures(op, None) | Counted::Unfinished(op), None) => request.counts_as(op),
            (Counted::Failures(op, reason), Some((_, outcome))) => {
                outcome != Outcome::Ok
                    && reason.is_none_or(|reason| failure_outcome(reason) == outcome)
                    && request.counts_as(op)
            }
            _ => false,
        }
    }
}

const fn failure_outcome(reason: FailureReason) -> Outcome {
    match reason {
        FailureReason::Timeout => Outcome::Timeout,
        FailureReason::TooFewReplicas => Outcome::TooFewReplicas,
        FailureReason::NoCoordinator => Outcome::NoCoordinator,
        FailureReason::Refused => Outcome::Refused,
    }
}

/// An observer that records the window, the client and the outcome of every get, put and delete.
#[derive(Default)]
pub struct RequestLog(BTreeMap<OpId, LoggedRequest>);

struct LoggedRequest {
    op: OpId,
    kind: OpKind,
    is_part: bool,
    /// The request that its failure has prevented, which counts as failed too.
    never_tried: Option<OpKind>,
    key: KeyId,
    group: GroupId,
    windows: u64,
    intended_at: SimTime,
    ended: Option<(SimTime, Outcome)>,
}

impl LoggedRequest {
    fn ended_at(&self) -> SimTime {
        self.ended.map_or(SimTime::MAX, |(at, _)| at)
    }

    fn counts_as(&self, op: MetricOp) -> bool {
        let is_kind = |kind| self.kind == kind || self.never_tried == Some(kind);
        match op {
            MetricOp::Ops => true,
            MetricOp::Update => self.is_part,
            MetricOp::Get => is_kind(OpKind::Get),
            MetricOp::Put => is_kind(OpKind::Put),
            MetricOp::Delete => is_kind(OpKind::Delete),
        }
    }
}

impl Observer for RequestLog {
    fn interest(&self) -> Interest {
        Interest { operations: true, ..Interest::default() }
    }

    fn wants_first_values(&self) -> bool {
        false
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::Started { op, kind, group, key, intended_at, windows, part, .. } if kind != OpKind::Update => {
                let (never_tried, ended) = (None, None);
                let request =
                    LoggedRequest { op, kind, is_part: part, never_tried, key, group, windows, intended_at, ended };
                self.0.insert(op, request);
            }
            Observation::Finished(finished) if finished.kind != OpKind::Update => {
                if let Some(request) = self.0.get_mut(&finished.op) {
                    request.ended = Some((now, finished.outcome));
                    request.never_tried = finished.never_tried;
                }
            }
            _ => {}
        }
    }
}
