//! Decides which expectations a notice puts in doubt, from the notice's kind and subject.

use dynamo_sim_core::check::{Property, Query};
use dynamo_sim_core::cluster::{Doubt, Notice, NoticeKind, NoticeSubject};
use dynamo_sim_core::measure::{Metric, SamplingError, SamplingErrorGroup};
use serde::{Deserialize, Serialize};

use crate::harms::ruled_out_by;

/// A set of the kinds of notice that put expectations in doubt.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct DoubtSet(u64);

impl DoubtSet {
    /// Returns the doubts among `notices` that concern a metric, or else those that may concern a property.
    pub(crate) fn from_notices<'a>(notices: impl IntoIterator<Item = &'a Notice>, query: Option<&Query>) -> DoubtSet {
        let concerning = notices.into_iter().filter(|notice| query.is_none_or(|query| concerns(notice, query)));
        concerning.map(|notice| notice.kind).collect()
    }

    pub fn contains(self, kind: NoticeKind) -> bool {
        kind.doubt().is_some() && self.0 >> kind as u32 & 1 == 1
    }

    /// Iterates in the order of the catalogue.
    pub fn iter(self) -> impl Iterator<Item = NoticeKind> {
        NoticeKind::DOUBTS.iter().copied().filter(move |kind| self.contains(*kind))
    }

    #[must_use]
    pub fn union(self, other: DoubtSet) -> DoubtSet {
        DoubtSet(self.0 | other.0)
    }

    /// Returns the doubts about two runs together. One run that tested an expectation is enough, but each run's
    /// measurements must be trustworthy.
    pub(crate) fn merge(self, other: DoubtSet) -> DoubtSet {
        let untested: DoubtSet = self.union(other).iter().filter(|kind| means_untested(*kind)).collect();
        let [left, right] = [self.0 & untested.0, other.0 & untested.0];
        let still_untested = match left & right {
            0 if left != 0 && right != 0 => left | right,
            shared => shared,
        };
        DoubtSet((self.0 | other.0) & !untested.0 | still_untested)
    }
}

/// Ignores the kinds that put nothing in doubt.
impl FromIterator<NoticeKind> for DoubtSet {
    fn from_iter<T: IntoIterator<Item = NoticeKind>>(kinds: T) -> DoubtSet {
        // The catalogue lists the doubts first.
        const { assert!(NoticeKind::DOUBTS.len() <= 64) };
        let doubts = kinds.into_iter().filter(|kind| kind.doubt().is_some());
        DoubtSet(doubts.fold(0, |bits, kind| bits | 1 << kind as u32))
    }
}

pub(crate) fn means_untested(kind: NoticeKind) -> bool {
    kind.doubt().is_some_and(Doubt::means_untested)
}

/// Returns whether a kind of notice puts a property in doubt. `None` stands for the expectation `"all"`.
pub(crate) fn concerns_property(kind: NoticeKind, property: Option<Property>) -> bool {
    use Property::*;
    match kind.doubt() {
        Some(Doubt::Unexercised) => {
            kind != NoticeKind::NoLostDisk || property.is_some_and(Property::is_about_lost_disks)
        }
        Some(Doubt::Everything) => true,
        Some(Doubt::Consistency) => matches!(property, Some(NoLostAcknowledgedWrites | Regular | Linearizable)),
        Some(Doubt::Sessions) => {
            matches!(property, Some(ReadYourWrites | MonotonicReads | MonotonicWrites | WritesFollowReads))
        }
        // Properties cover the whole run, and none is about speed.
        Some(
            Doubt::MeasuredPeriod
            | Doubt::Latency
            | Doubt::Availability
            | Doubt::Performance
            | Doubt::Recovery
            | Doubt::AfterFaults
            | Doubt::Repair
            | Doubt::Movement
            | Doubt::Siblings
            | Doubt::LowPercentiles,
        )
        | None => false,
    }
}

fn concerns(notice: &Notice, query: &Query) -> bool {
    notice.kind.doubt().is_some_and(|doubt| covers(doubt, query)) && !is_ruled_out(notice.subject.as_ref(), query)
}

fn covers(doubt: Doubt, Query { metric, narrow }: &Query) -> bool {
    use Metric::*;
    let window = narrow.window.as_deref().unwrap_or("all");
    // A deadline counts both slow and failed operations.
    let is_deadline = matches!(metric, SlowerThan(..));
    let is_latency = is_deadline || metric.distribution().is_some_and(|distribution| distribution.op_class().is_some());
    let is_availability = is_deadline || counts_outcomes(metric) || matches!(metric, SuccessWorst(_));
    let is_recovery = matches!(metric, RecoveryTime | RecoveredAfter | SyncTime);
    match doubt {
        // Nines are computed from failure rates, not measured in a run.
        _ if matches!(metric, Nines(_)) => false,
        Doubt::Unexercised | Doubt::Everything => true,
        // A user's function may measure anything that the table of operations shows.
        Doubt::MeasuredPeriod
        | Doubt::Latency
        | Doubt::Availability
        | Doubt::Performance
        | Doubt::Repair
        | Doubt::Siblings
        | Doubt::Consistency
            if metric.is_user_defined() =>
        {
            true
        }
        Doubt::MeasuredPeriod => window == "all" && metric.has_windows() && !metric.is_of_the_whole_run(),
        Doubt::Latency => is_latency,
        Doubt::Availability => is_availability,
        Doubt::Performance => is_latency || is_availability,
        Doubt::Recovery => is_recovery || *metric == HintsDrainTime,
        Doubt::AfterFaults => is_recovery || matches!(window, "after" | "recovery"),
        // `recovered.after` waits only for hints.
        Doubt::Repair => is_latency || is_recovery && *metric != RecoveredAfter,
        Doubt::Movement => metric.sampling_error() == SamplingError::Shared(SamplingErrorGroup::Movement),
        Doubt::Siblings => matches!(metric.row(), Siblings(_) | SiblingsBytes(_) | SiblingsFalse | SiblingsWhenFound),
        Doubt::Consistency => {
            metric.sampling_error() == SamplingError::OfStaleReads
                || matches!(ruled_out_by(metric), Some(Property::NoLostAcknowledgedWrites | Property::Regular))
        }
        Doubt::Sessions => matches!(metric, SessionViolations(_) | SessionPerMillion(_)),
        Doubt::LowPercentiles => metric.quantile().is_some_and(|quantile| quantile > 0.0 && quantile < 0.01),
    }
}

/// Returns whether the subject of a notice shows that the query does not depend on it.
fn is_ruled_out(subject: Option<&NoticeSubject>, Query { metric, narrow }: &Query) -> bool {
    let is_within = |windows: &[String]| narrow.window.iter().chain(&narrow.step).any(|name| windows.contains(name));
    match subject {
        Some(NoticeSubject::Step { unaffected_windows, .. }) => is_within(unaffected_windows),
        Some(NoticeSubject::Clients { name, unaffected_windows, missing_per_mille }) => {
            let is_other_group =
                narrow.region().is_none() && narrow.client.as_ref().is_some_and(|client| client != name);
            // A shorter window may lack a larger fraction of its operations.
            let missing = if narrow.window.is_none() { f64::from(*missing_per_mille) / 1e3 } else { 1.0 };
            let is_unmoved = metric.quantile().is_some_and(|quantile| quantile == 1.0 || quantile < 1.0 - missing);
            is_other_group || is_unmoved || is_within(unaffected_windows)
        }
        _ => false,
    }
}

pub(crate) fn counts_outcomes(metric: &Metric) -> bool {
    use Metric::*;
    matches!(
        metric,
        Success(_)
            | Failures(..)
            | Unfinished(_)
            | Throughput(_)
            | Goodput(_)
            | FaultsFailures
            | MultiGetSuccess
            | MultiGetUnfinished
    )
}
