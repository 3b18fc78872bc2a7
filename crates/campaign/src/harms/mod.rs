//! The catalogue of harms: what can go wrong for clients and their data.
//!
//! Every command reads this table and counts with `CheckHarmKind::events`.
//! A new entry is counted by `check`, shown by `run`, `sweep`, `choose` and `drill`, and compared by `compare`.

pub(crate) mod forbidden;
pub(crate) mod guarantees;
mod headline;
pub(crate) mod refutation;
pub(crate) mod total;

use dynamo_sim_core::check::Property;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::SessionGuarantee::ReadYourWrites;
use dynamo_sim_core::measure::humanize::{pluralize, with_commas};
use dynamo_sim_core::measure::{FailureReason, MIN_SETTLE, Metric, MetricOp};
pub use forbidden::ForbiddenHarm;
pub use guarantees::{CLIENT_VISIBLE, Origin, PropertyGuarantee, Reason, guarantees, guarantees_by_group};
pub use headline::HarmKindExt;
pub use headline::{HarmKind, HeadlineHarm};
pub use refutation::PropertyGuaranteeExt;
pub use refutation::{is_refuted, refuting_metrics, withdraw, wrong_rule_message};
use serde::{Deserialize, Serialize};
pub use total::HarmExt;
pub use total::{Harm, few_seeds_warning, missed_problem_note, unseen_upper_limit};

use super::statistics::estimate::EventCount;

/// The caveat for a count of zero stale reads. A lost write counts only once, as lost.
pub const LOST_IS_NOT_STALE: &str = "a read that misses a lost write does not count as stale";

/// One entry in the catalogue of harms.
pub struct Declaration {
    key: &'static str,
    label: &'static str,
    /// The singular and plural noun.
    pub noun: [&'static str; 2],
    /// The metric that counts the harm, or the success rate whose complement does.
    pub metric: Metric,
    /// Another metric that is zero without the harm, such as its fraction.
    pub related: Option<Metric>,
    pub denominator: Denominator,
    /// The property whose guarantee rules the harm out.
    pub ruled_out_by: Option<Property>,
    /// The sentence for a configuration that allows the harm.
    pub risk: &'static str,
    /// Whether the damage outlasts the run, so that a single occurrence matters.
    pub is_permanent: bool,
    /// Whether the harm is a state at the end of the run, which more time to settle could still repair.
    pub needs_settle: bool,
    /// Whether the harm is a special case of another harm, so that reports omit it when its count is zero.
    pub is_special_case: bool,
    /// The subject and the predicate of the sentence that reports the harm.
    pub sentence: (&'static str, &'static str),
}

/// The population that a harm affects, which is the denominator of its fraction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Denominator {
    AcknowledgedWrites,
    SuccessfulReads,
    Operations,
    /// Keys or items. No metric counts all of them, so the harm has no fraction.
    StoredData,
}

macro_rules! harms {
    ($( $(#[doc = $doc:literal])+ $variant:ident $fields:tt )+) => {
        /// A kind of harm to clients or their data.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
        #[non_exhaustive]
        #[doc(alias = "CheckAnomalyKind")]
        pub enum CheckHarmKind { $( $(#[doc = $doc])+ $variant, )+ }

        impl CheckHarmKind {
            /// All kinds.
            pub const ALL: [CheckHarmKind; [$(stringify!($variant)),+].len()] = [$(Self::$variant),+];

            const fn row(self) -> &'static Declaration {
                match self { $( Self::$variant => { static ROW: Declaration = Declaration $fields; &ROW } )+ }
            }
        }
    };
}

harms! {
    /// Acknowledged writes that no node holds at the end.
    LostWrites {
        key: "lost_writes", label: "lost writes", noun: ["lost write", "lost writes"],
        metric: Metric::LostWrites, related: Some(Metric::LostFraction), denominator: Denominator::AcknowledgedWrites,
        ruled_out_by: Some(Property::NoLostAcknowledgedWrites), risk: "acknowledged writes can be lost",
        is_permanent: true, needs_settle: false, is_special_case: false,
        sentence: ("acknowledged write", "lost"),
    }
    /// Values from before the run that no node holds at the end, although no write replaced them.
    LostInitialValues {
        key: "lost_initial_values", label: "lost initial values", noun: ["lost initial value", "lost initial values"],
        metric: Metric::LostInitialValues, related: None, denominator: Denominator::StoredData,
        ruled_out_by: None, risk: "existing data can be lost",
        is_permanent: true, needs_settle: false, is_special_case: true,
        sentence: ("initial value", "lost"),
    }
    /// Acknowledged writes that only crashed or paused nodes hold at the end.
    UnreachableWrites {
        key: "unreachable_writes", label: "unreachable writes", noun: ["unreachable write", "unreachable writes"],
        metric: Metric::UnreachableWrites, related: None, denominator: Denominator::AcknowledgedWrites,
        ruled_out_by: None, risk: "writes can be stranded on nodes that are down",
        is_permanent: true, needs_settle: false, is_special_case: true,
        sentence: ("write", "ended up only on nodes that are down or paused"),
    }
    /// Reads that miss a write that was acknowledged before they began.
    StaleReads {
        key: "stale_reads", label: "stale reads", noun: ["stale read", "stale reads"],
        metric: Metric::StaleReads, related: Some(Metric::StaleFraction), denominator: Denominator::SuccessfulReads,
        ruled_out_by: Some(Property::Regular), risk: "reads can be stale",
        is_permanent: false, needs_settle: false, is_special_case: false,
        sentence: ("read", "returned stale data"),
    }
    /// Reads that miss an acknowledged write of their own session.
    OwnWritesMissed {
        key: "own_writes_missed", label: "read-your-writes violations",
        noun: ["read-your-writes violation", "read-your-writes violations"],
        metric: Metric::SessionViolations(ReadYourWrites), related: Some(Metric::SessionPerMillion(ReadYourWrites)),
        denominator: Denominator::SuccessfulReads,
        ruled_out_by: Some(Property::ReadYourWrites), risk: "clients can miss their own writes",
        is_permanent: false, needs_settle: false, is_special_case: false,
        sentence: ("read-your-writes violation", "occurred"),
    }
    /// Deleted keys and removed items that are back in the cluster, and not only in a stale read.
    ReturningDeletes {
        key: "returning_deletes", label: "deletes that return", noun: ["undone delete", "undone deletes"],
        metric: Metric::ResurrectedLasting, related: Some(Metric::ResurrectedItems), denominator: Denominator::StoredData,
        // `no_resurrected_deletes` covers only whole keys, not the items of a set.
        ruled_out_by: None, risk: "deleted data can reappear",
        is_permanent: true, needs_settle: false, is_special_case: false,
        sentence: ("removed item", "reappeared"),
    }
    /// Keys whose replicas differ at the end, after time to recover.
    Divergence {
        key: "divergence", label: "replicas that stay different", noun: ["divergent key", "divergent keys"],
        metric: Metric::DivergentKeysLasting, related: Some(Metric::DivergentKeysEnd), denominator: Denominator::StoredData,
        ruled_out_by: Some(Property::Convergence), risk: "replicas can remain divergent",
        is_permanent: false, needs_settle: true, is_special_case: false,
        sentence: ("key", "differed between replicas at the end"),
    }
    /// Operations that failed or never ended.
    FailedOperations {
        key: "failed_operations", label: "failed operations", noun: ["failed operation", "failed operations"],
        metric: Metric::Success(MetricOp::Ops), related: None, denominator: Denominator::Operations,
        ruled_out_by: None, risk: "operations can fail",
        is_permanent: false, needs_settle: false, is_special_case: false,
        sentence: ("operation", "failed"),
    }
    /// Items of sets and updates of counters that a lost write had added, or that a client's merge dropped.
    LostItems {
        key: "lost_items", label: "lost items", noun: ["lost item", "lost items"],
        metric: Metric::LostItems, related: None, denominator: Denominator::StoredData,
        ruled_out_by: Some(Property::MergesKeepItems), risk: "merges can lose items",
        is_permanent: true, needs_settle: false, is_special_case: false,
        sentence: ("item", "lost in sibling merges or with lost writes"),
    }
    /// Acknowledged writes that lose to an earlier write's timestamp, excluding those counted as lost writes.
    ShadowedWrites {
        key: "shadowed_writes", label: "shadowed writes", noun: ["shadowed write", "shadowed writes"],
        metric: Metric::ShadowedWrites, related: Some(Metric::ShadowedFraction), denominator: Denominator::AcknowledgedWrites,
        ruled_out_by: Some(Property::NoLostAcknowledgedWrites), risk: "acknowledged writes can have no effect",
        is_permanent: true, needs_settle: false, is_special_case: true,
        sentence: ("shadowed write", "had no effect because an earlier write had a higher timestamp"),
    }
    /// Acknowledged writes that were lost, but that a later write replaced, so that the final state does not show the
    /// loss. Excludes those counted as shadowed writes.
    MaskedWrites {
        key: "masked_writes", label: "masked writes", noun: ["masked write", "masked writes"],
        metric: Metric::MaskedWrites, related: None, denominator: Denominator::AcknowledgedWrites,
        ruled_out_by: Some(Property::NoLostAcknowledgedWrites), risk: "acknowledged writes can be lost until a later write masks the loss",
        is_permanent: true, needs_settle: false, is_special_case: true,
        sentence: ("masked write", "occurred (lost, then overwritten by a later write)"),
    }
}

impl CheckHarmKind {
    /// Returns the name of this kind in JSON.
    pub const fn key(self) -> &'static str {
        self.row().key
    }

    /// Returns the name of this kind in prose.
    pub const fn words(self) -> &'static str {
        self.row().label
    }
}

/// The methods of [`CheckHarmKind`] that the root crate does not export.
pub trait CheckHarmKindExt: Copy {
    /// Returns this kind's row of the catalogue.
    fn declaration(self) -> &'static Declaration;

    /// Returns whether the harm is a [`HarmKind`], which results report with an interval even when it is zero.
    fn is_headline(self) -> bool;

    /// Returns the harms that results report only as a count, and only if they occur.
    fn non_headline() -> impl Iterator<Item = CheckHarmKind>;

    /// The kinds of lost write that the final state does not show. If any occurred, reports must not say that no write
    /// was lost.
    const HIDDEN_LOSSES: [CheckHarmKind; 2];

    /// Returns the metric that counts those events of this harm which are also counted as lost writes.
    fn overlap_metric(self) -> Option<Metric>;

    /// Returns the value of this harm's metric, minus the events that another harm already counts.
    fn total(self, number: &dyn Fn(&Metric) -> Option<f64>) -> Option<f64>;

    /// Formats a count of this harm: `1 lost write`, `25,687 lost writes`.
    fn format_count(self, total: u64) -> String;

    /// Reports a count of this harm, without a full stop: `280 removed items reappeared`.
    fn sentence(self, total: u64) -> String;

    /// Like [`Self::sentence`], but for masked writes also gives the number of keys. Losing one value can count every
    /// earlier write to its key, so the total alone would overstate the damage.
    fn sentence_with_keys(self, total: u64, number: &dyn Fn(&Metric) -> Option<f64>) -> String;

    /// Returns the kinds that a check reports even when their count is zero.
    fn always_reported() -> impl Iterator<Item = CheckHarmKind>;

    /// Returns the harm that a metric measures, as a count or a fraction.
    fn from_metric(metric: &Metric) -> Option<CheckHarmKind>;

    /// Returns the harm that a property rules out.
    fn from_property(property: Property) -> Option<CheckHarmKind>;

    /// Returns whether this harm is `general` itself or a special case of it.
    fn is_subsumed_by(self, general: CheckHarmKind) -> bool;

    /// Returns the expectation that forbids this harm, as JSON.
    fn assertion(self) -> String;

    /// Returns whether `settle` is long enough to distinguish the harm from replication in progress.
    fn is_measurable_after(self, settle: Span) -> bool;

    /// Counts the harm in a run, looking up metrics with `number`. Returns `None` if the run did not measure it. A harm
    /// to stored data has 0 operations.
    fn events(self, number: &dyn Fn(&Metric) -> Option<f64>) -> Option<EventCount>;
}

impl CheckHarmKindExt for CheckHarmKind {
    fn declaration(self) -> &'static Declaration {
        self.row()
    }

    fn is_headline(self) -> bool {
        HarmKind::ALL.iter().any(|kind| kind.to_check_kind() == self)
    }

    fn non_headline() -> impl Iterator<Item = CheckHarmKind> {
        CheckHarmKind::ALL.into_iter().filter(|kind| !kind.is_headline())
    }

    const HIDDEN_LOSSES: [CheckHarmKind; 2] = [Self::ShadowedWrites, Self::MaskedWrites];

    fn overlap_metric(self) -> Option<Metric> {
        (self == Self::ShadowedWrites).then_some(Metric::ShadowedLost)
    }

    fn total(self, number: &dyn Fn(&Metric) -> Option<f64>) -> Option<f64> {
        let mut events = number(&self.declaration().metric);
        if self == Self::ReturningDeletes {
            // Results before format 14 do not record which resurrections were lasting.
            events = events.or_else(|| number(&Metric::ResurrectedItems));
        }
        Some(events? - self.overlap_metric().and_then(|metric| number(&metric)).unwrap_or(0.0))
    }

    fn format_count(self, total: u64) -> String {
        format!("{} {}", with_commas(total), self.declaration().noun[usize::from(total != 1)])
    }

    fn sentence(self, total: u64) -> String {
        let (subject, predicate) = self.declaration().sentence;
        format!("{} {predicate}", pluralize(total, subject))
    }

    fn sentence_with_keys(self, total: u64, number: &dyn Fn(&Metric) -> Option<f64>) -> String {
        let (subject, predicate) = self.declaration().sentence;
        match number(&Metric::MaskedKeys).filter(|keys| self == Self::MaskedWrites && *keys < total as f64) {
            Some(keys) => format!("{} ({}) {predicate}", pluralize(total, subject), pluralize(keys as u64, "key")),
            None => self.sentence(total),
        }
    }

    fn always_reported() -> impl Iterator<Item = CheckHarmKind> {
        Self::ALL.into_iter().filter(|kind| !kind.declaration().is_special_case)
    }

    fn from_metric(metric: &Metric) -> Option<CheckHarmKind> {
        let measures = |harm: &Declaration| harm.metric == *metric || harm.related.as_ref() == Some(metric);
        Self::ALL.into_iter().find(|kind| measures(kind.declaration()))
    }

    fn from_property(property: Property) -> Option<CheckHarmKind> {
        Self::ALL.into_iter().find(|kind| kind.declaration().ruled_out_by == Some(property))
    }

    fn is_subsumed_by(self, general: CheckHarmKind) -> bool {
        self == general || general == CheckHarmKind::LostWrites && CheckHarmKind::HIDDEN_LOSSES.contains(&self)
    }

    fn assertion(self) -> String {
        let metric = &self.declaration().metric;
        format!(r#"{{ "metric": "{metric}", "equals": {} }}"#, u8::from(metric.is_more_better()))
    }

    fn is_measurable_after(self, settle: Span) -> bool {
        !self.declaration().needs_settle || settle >= MIN_SETTLE
    }

    fn events(self, number: &dyn Fn(&Metric) -> Option<f64>) -> Option<EventCount> {
        let Declaration { metric, denominator: among, .. } = self.declaration();
        let count = match *metric {
            Metric::Success(op) => {
                let failures = FailureReason::ALL.iter().map(|reason| Metric::Failures(op, *reason));
                failures.chain([Metric::Unfinished(op)]).filter_map(|metric| number(&metric)).sum()
            }
            _ => self.total(number)?,
        };
        let successes = |op| Some(number(&Metric::Count(op))? * number(&Metric::Success(op))?);
        let operations = match among {
            Denominator::AcknowledgedWrites => {
                // If some writes were lost, the exact number of acknowledged writes is the lost count divided by the
                // lost fraction. Otherwise use the number of successful writes, which excludes the warm-up.
                let lost =
                    number(&Metric::LostWrites).zip(number(&Metric::LostFraction).filter(|fraction| *fraction > 0.0));
                let lost = if metric.is_of_the_whole_run() { lost } else { None };
                let successful = [MetricOp::Put, MetricOp::Delete].into_iter().filter_map(successes);
                lost.map_or_else(|| successful.sum::<f64>().max(1.0), |(lost, fraction)| lost / fraction)
            }
            Denominator::SuccessfulReads => successes(MetricOp::Get)?,
            Denominator::Operations => number(&Metric::Count(MetricOp::Ops))?,
            Denominator::StoredData => return Some(EventCount { count: count as u64, operations: 0 }),
        };
        Some(EventCount { count: count as u64, operations: operations.max(count).round() as u64 })
    }
}

/// Returns the properties that must all be guaranteed for a bound of zero on `metric` to count as met. Empty if no
/// guarantee rules out the metric's events.
pub fn zero_guarantees(metric: &Metric) -> Vec<Property> {
    // Items are also lost with the writes that added them.
    let write_guarantee = if *metric == Metric::LostItems { Some(Property::NoLostAcknowledgedWrites) } else { None };
    ruled_out_by(metric).into_iter().chain(write_guarantee).collect()
}

/// Returns the property whose guarantee implies that a metric is zero.
pub fn ruled_out_by(metric: &Metric) -> Option<Property> {
    use Metric::*;
    match metric {
        Lost(_) | LostByCleanup | LostNeverStored | LostByBan | LostStranded | ShadowedLost => {
            ruled_out_by(&LostWrites)
        }
        RegularViolations => Some(Property::Regular),
        LinearizableViolations => Some(Property::Linearizable),
        SessionViolations(guarantee) | SessionPerMillion(guarantee) => Property::from_name(guarantee.word()),
        _ => CheckHarmKind::from_metric(metric)?.declaration().ruled_out_by,
    }
}
