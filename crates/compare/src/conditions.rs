//! Checks whether two settings ran under the same duration, faults and load. Any cluster looks better in an easier
//! test.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use std::collections::BTreeMap;

use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::verdicts::{SamplingCaveat, is_sampled};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_scenario::analysis::Fingerprint;
use dynamo_sim_scenario::spec::Spec;

use super::ChangeVerdict::{Better, NoChangeSeen, Undecided, Worse};
use super::client_groups::{differ_only_in_name, match_groups, offer_same_load, offers_more_load};
use super::guarantees::count_background_repairs;
use super::side::{ComparisonSide, StoredSetting};
use super::verdict::{MeasureKind, Measurement};
use super::{Change, input_diff};

/// The ways in which the test conditions of two settings differ.
#[derive(Default)]
pub(super) struct TestConditions {
    pub duration_differs: bool,
    pub faults_differ: bool,
    pub load_differs: bool,
    /// Whether the load differs only in that some client groups send more.
    pub has_more_load: bool,
    /// Whether the new runs leave more time for random faults, and so have more and longer ones.
    pub has_more_random_faults: bool,
    pub has_fewer_repairs: bool,
    /// Whether the scenarios differ only in `settle`.
    pub only_settle_differs: bool,
    /// Maps the new name of each matched client group to its old name.
    pub old_names: BTreeMap<String, String>,
    /// If the old and new drills target different but equivalent regions, these two regions, as `region:NAME`. Each is
    /// then compared with the other rather than with itself.
    pub swapped_regions: Option<[String; 2]>,
    /// The old and the new `settle`, if both scenarios can be read.
    pub settle: Option<[Span; 2]>,
}

impl TestConditions {
    pub(super) fn between(old: &Spec, new: &Spec) -> TestConditions {
        let groups = match_groups(old, new);
        let names: Vec<_> = groups.iter().map(|pair| pair.map(|group| group.name.to_string())).collect();
        let old_names = BTreeMap::from_iter(names.into_iter().map(|[old, new]| (new, old)));
        let old_name = |name: &str| old_names.get(name).map_or(name, String::as_str).to_string();
        let scripts = [Fingerprint::new(old, &str::to_string), Fingerprint::new(new, &old_name)];
        let has_same_senders = scripts[0].has_same_other_steps(&scripts[1])
            && [old, new].iter().all(|spec| spec.clients.len() == groups.len());
        let changed: Vec<_> = groups.iter().filter(|[old, new]| !offer_same_load(old, new)).collect();
        TestConditions {
            duration_differs: (old.warmup, old.after_recovery) != (new.warmup, new.after_recovery)
                || old.after_recovery.is_none() && old.duration != new.duration,
            faults_differ: old.random_faults_key() != new.random_faults_key()
                || !scripts[0].has_same_faults(&scripts[1]),
            load_differs: !has_same_senders || !changed.is_empty(),
            has_more_load: has_same_senders
                && !changed.is_empty()
                && changed.iter().all(|[old, new]| offers_more_load(old, new)),
            has_more_random_faults: has_random_faults(new) && new.duration > old.duration,
            has_fewer_repairs: count_background_repairs(new) < count_background_repairs(old),
            only_settle_differs: Spec { settle: new.settle, ..old.single(0) } == new.single(0),
            old_names,
            swapped_regions: None,
            settle: Some([old.settle, new.settle]),
        }
    }

    /// Lists the conditions that differ, such as `duration and faults`.
    pub(super) fn describe_differences(&self) -> Option<String> {
        let conditions =
            [(self.duration_differs, "duration"), (self.faults_differ, "faults"), (self.load_differs, "load")];
        let names: Vec<_> = conditions.into_iter().filter(|(differs, _)| *differs).map(|(_, name)| name).collect();
        (!names.is_empty()).then(|| match names[..] {
            [first, second, third] => format!("{first}, {second} and {third}"),
            _ => names.join(" and "),
        })
    }

    pub(super) fn old_group_name<'a>(&'a self, group: &'a str) -> &'a str {
        match &self.swapped_regions {
            Some([old, new]) if group == new => old,
            Some([old, new]) if group == old => new,
            _ => self.old_names.get(group).map_or(group, String::as_str),
        }
    }

    /// Returns whether both sides settled long enough for their last writes to reach all replicas.
    pub(super) fn have_settled(&self) -> bool {
        self.settle.iter().flatten().all(|settle| CheckHarmKind::Divergence.is_measurable_after(*settle))
    }

    /// Names a difference in test conditions that could have made this metric worse. For example, sibling counts and
    /// the age of stale data grow with the length of a run.
    pub(super) fn find_confounder(&self, metric: &Metric) -> Option<&'static str> {
        match self.settle {
            _ if self.duration_differs => Some("different duration"),
            Some([old, new]) if new != old && metric.is_of_the_whole_run() => Some("different `settle`"),
            _ => None,
        }
    }

    /// ComparisonReport verdicts to undecided where the test conditions, rather than the cluster, may explain them.
    pub(super) fn mark_confounded(&self, rows: &mut [Measurement]) {
        let [old_settle, new_settle] = self.settle.unwrap_or_default();
        let is_repair_row = |measurement: &&Measurement| {
            measurement.subject.needs_settle() || measurement.subject == MeasureKind::ReplicaRestoreTime
        };
        let repairs_less = self.has_fewer_repairs
            || rows.iter().filter(is_repair_row).any(|measurement| measurement.row.verdict <= Undecided);
        for measurement in rows.iter_mut().filter(|measurement| measurement.row.lost_guarantee.is_none()) {
            let confounder = match (measurement.row.verdict, self.describe_differences()) {
                // A fault often harms a fixed number of operations, so more load lowers the rate without any real
                // improvement.
                (Better, _)
                    if self.has_more_load
                        && !self.duration_differs
                        && !self.faults_differ
                        && measurement.has_no_more_events =>
                {
                    measurement.row.verdict = NoChangeSeen;
                    measurement.row.reason = "rate fell only because the load is higher".into();
                    measurement.row.reason_is_size = false;
                    continue;
                }
                (Better, Some(differences)) => format!("different {differences}"),
                (Worse, _) if measurement.subject == MeasureKind::Throughput && self.load_differs => {
                    "different load".into()
                }
                // In a shorter run, the same number of harmed operations is a larger share.
                (Worse, _)
                    if self.duration_differs && (measurement.has_same_events || measurement.has_only_higher_rate) =>
                {
                    "different duration".into()
                }
                (Worse, _) if self.duration_differs && self.has_more_random_faults => "different duration".into(),
                (Worse, _) if self.load_differs && measurement.has_only_higher_rate => "different load".into(),
                (Worse, _) if measurement.subject.needs_settle() && new_settle < old_settle => {
                    "shorter `settle` in new".into()
                }
                (Better, _) if measurement.subject.needs_settle() && new_settle > old_settle => {
                    if self.only_settle_differs {
                        measurement.row.verdict = NoChangeSeen;
                        measurement.row.reason = "only due to a longer `settle`".into();
                        measurement.row.reason_is_size = false;
                        continue;
                    }
                    "longer `settle` in new".into()
                }
                // A cluster that repairs less, such as one without hints, appears to recover sooner.
                (Better, _) if measurement.subject == MeasureKind::RecoveryTime && repairs_less => {
                    "new may be faster only because it repairs less".into()
                }
                _ => continue,
            };
            measurement.row.verdict = Undecided;
            measurement.row.reason = confounder;
            measurement.row.reason_is_size = false;
            measurement.row.worst_seed = None;
        }
    }
}

pub(super) fn has_random_faults(spec: &Spec) -> bool {
    let has_chaos = spec.chaos.as_ref().is_some_and(|chaos| !chaos.enabled_class_names().is_empty());
    has_chaos || spec.failures.is_some()
}

/// Returns an undecided row if the scenario changed and the user asked for either side to be sampled, that is, to
/// simulate only some of its operations. A sampled run has no queues, so it cannot show that a change is harmless: even
/// a new throttle or timeout could fill a queue at full load.
pub(super) fn undecided_if_sampled(sides: [&ComparisonSide<'_>; 2], settings: [&StoredSetting; 2]) -> Option<Change> {
    let specs @ [old, new] = [settings[0].spec.as_ref()?, settings[1].spec.as_ref()?];
    if !sides.into_iter().zip(specs).any(|(side, spec)| is_sampled(spec) && is_sample_chosen_by_user(side)) {
        return None;
    }

    let TestConditions { faults_differ: faults, load_differs: load, .. } = TestConditions::between(old, new);
    let differs = faults
        || load
        || (&old.cluster, &old.network, &old.keys) != (&new.cluster, &new.network, &new.keys)
        || !match_groups(old, new).into_iter().all(|[old, new]| differ_only_in_name(old, new))
        || !input_diff::changed_files(sides).is_empty();
    differs.then(|| Change {
        measure: "full load".into(),
        reason: SamplingCaveat::NoQueues.message_with_advice(),
        ..Change::default()
    })
}

fn is_sample_chosen_by_user(side: &ComparisonSide<'_>) -> bool {
    !side.has_cases() || input_diff::scenario_json(side).is_some_and(|scenario| !scenario["sample"].is_null())
}
