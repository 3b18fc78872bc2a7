//! Builds the comparison rows and notes for one pair of settings.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use dynamo_sim_campaign::aggregate::OperationSubset;
use dynamo_sim_campaign::harms::{
    CheckHarmKind, CheckHarmKindExt, Denominator, LOST_IS_NOT_STALE, PropertyGuarantee, guarantees_by_group,
};
use dynamo_sim_core::check::Property;
use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::measure::humanize::{duration_ms, truncated_list};
use dynamo_sim_results::reader::Results;
use dynamo_sim_results::{ResurrectionCounting, StoredError};
use dynamo_sim_scenario::spec::{Arrival, ClientGroup, Spec};

use super::client_groups::{differ_only_in_name, match_groups};
use super::conditions::{TestConditions, has_random_faults};
use super::guarantees::{
    Weakening, count_background_repairs, find_weakening, long_run_warnings, lost_guarantees, lost_overlaps,
    newly_unsafe_hint_window, reduced_replication, reduced_spread, tombstone_lifetime, zip_by_property,
};
use super::input_diff::changed_files;
use super::matching::SettingPair;
use super::notices::added_notices;
use super::pairs::{PairedRuns, percentile_name, quantile_ms};
use super::run::{OPS, StoredRun};
use super::second_tier::SecondTier;
use super::side::{ComparisonSide, StoredSetting};
use super::verdict::{MeasureKind, Measurement};
use super::write_quorums::{MAX_RING_SEEDS, Reduction, WriteQuorums};
use super::{Change, QUANTILES, SIDE_NAMES, stranded_writes};

/// Describes how two sets of results differ in counting resurrected deletes, if they do.
fn resurrection_counting_note(old: ResurrectionCounting, new: ResurrectionCounting) -> Option<&'static str> {
    if old == new {
        None
    } else if old.min(new) == ResurrectionCounting::WhenRead {
        Some("before version 0.8, resurrected data was counted only if a client read it")
    } else {
        Some("before version 0.13, a removed item in a stale read was counted as resurrected data")
    }
}

fn has_faults(setting: &StoredSetting) -> bool {
    let Some(spec) = &setting.spec else { return false };
    has_random_faults(spec) || spec.script.iter().any(|step| step.action.is_fault())
}

fn builds_differ([old, new]: [&ComparisonSide<'_>; 2]) -> bool {
    old.results.build() != new.results.build()
}

const COUNTED_DIFFERENTLY: &str = "the two builds count this differently, so rerun the baseline";

/// The comparison of one setting's old and new runs.
pub(super) struct SettingComparison<'a> {
    /// `None` for runs that this build has just simulated.
    sides: Option<[&'a ComparisonSide<'a>; 2]>,
    pub settings: [&'a StoredSetting; 2],
    pub name: String,
    pub conditions: TestConditions,
    /// The number of run pairs.
    pub pair_count: usize,
    /// The rows of the main metrics, as opposed to `second_tier`. Their verdicts are set later, because the
    /// significance level depends on the number of rows in the whole table.
    pub rows: Vec<Measurement>,
    pub second_tier: SecondTier,
    /// An undecided row for each client group that changed and cannot be compared.
    pub not_compared: Vec<Change>,
    pub notes: Vec<String>,
    /// The subset of `notes` that concerns guarantees.
    pub warnings: Vec<String>,
    /// Whether a metric is skipped because the two builds count it differently.
    pub is_counted_differently: bool,
}

impl<'a> SettingComparison<'a> {
    pub(super) fn new(
        sides: [&'a ComparisonSide<'a>; 2],
        pair: SettingPair<'a>,
        tolerance: f64,
    ) -> Result<SettingComparison<'a>, StoredError> {
        let runs = [sides[0].load_runs(pair.settings[0].index)?, sides[1].load_runs(pair.settings[1].index)?];
        Ok(SettingComparison::from_runs(Some(sides), pair, runs, tolerance))
    }

    pub(super) fn from_runs(
        sides: Option<[&'a ComparisonSide<'a>; 2]>,
        SettingPair { settings, name, swapped_regions }: SettingPair<'a>,
        mut runs: [Vec<StoredRun>; 2],
        tolerance: f64,
    ) -> SettingComparison<'a> {
        let are_cases = sides.map_or([false; 2], |sides| sides.map(ComparisonSide::has_cases));
        let stranded_note = stranded_writes::exclude_if_one_sided(&mut runs);
        let mut pairs = PairedRuns::new(&runs[0], &runs[1], are_cases == [true; 2]);
        for (parts, setting) in pairs.parts.iter_mut().zip(settings) {
            if let Some(spec) = &setting.spec {
                parts.add_spec(spec);
            }
        }
        let specs = settings[0].spec.as_ref().zip(settings[1].spec.as_ref());
        pairs.is_unchanged = specs.is_some_and(|(old, new)| old.single(0) == new.single(0))
            && sides.is_none_or(|sides| !builds_differ(sides) && changed_files(sides).is_empty());
        pairs.both_have_faults = settings.into_iter().all(has_faults);
        let mut conditions = specs.map(|(old, new)| TestConditions::between(old, new)).unwrap_or_default();
        conditions.swapped_regions = swapped_regions;
        // A drill adapts its target and kind of crash to the cluster, so two drills count as equal if their steps have
        // the same durations.
        if let Some((old, new)) = specs.filter(|(old, _)| old.after_recovery.is_some() && are_cases[0]) {
            conditions.faults_differ =
                !old.script.iter().map(|step| step.for_).eq(new.script.iter().map(|step| step.for_));
        }
        let notes = conditions
            .describe_differences()
            .map(|differences| format!("no improvements are reported, because the runs differ in {differences}"));
        let seeds = pairs.pairs.len();
        let rows = pairs.harm_and_recovery_rows();
        let mut comparison = SettingComparison {
            sides,
            settings,
            name,
            conditions,
            pair_count: seeds,
            rows,
            second_tier: SecondTier::default(),
            not_compared: Vec::new(),
            notes: Vec::from_iter(notes),
            warnings: Vec::new(),
            is_counted_differently: stranded_note.is_some(),
        };
        comparison.notes.extend(stranded_note);
        if let Some(side) = runs.iter().position(|runs| runs.len() > seeds).map(|index| SIDE_NAMES[index]) {
            comparison.notes.push(format!(
                "the {side} results have more seeds; the extra runs cannot be compared seed by seed, so they affect \
                 the verdict only if they lose data or often show a problem such as stale reads"
            ));
        }

        if has_closed_loop_clients(settings[1], None) {
            comparison.rows.extend(pairs.throughput_row());
        }
        comparison.add_guarantees(&pairs);
        comparison.notes.extend(comparison.warnings.clone());
        comparison.notes.extend(comparison.lost_writes_caveat());
        comparison.add_new_notices();
        comparison.add_latencies(&pairs);
        comparison.rows.extend(pairs.deadline_rows());
        if let Some(sides) = sides {
            let user_metrics = sides.map(|side| &side.results.manifest().user_metrics);
            comparison.rows.extend(pairs.user_rows(user_metrics, &mut comparison.notes));
        }
        let recounted = comparison.drop_uninformative_rows(&runs);
        comparison.is_counted_differently |= !recounted.is_empty();
        comparison.add_groups(&runs);
        // A subject that the builds count differently overall is also counted differently per group.
        comparison.rows.retain(|measurement| !recounted.contains(&measurement.subject));
        comparison.add_second_tier(&pairs, are_cases[0], tolerance);
        comparison
    }

    /// Adjusts the assigned verdicts to the test conditions, and returns the rows of the second tier. `test_counts`
    /// covers the whole table.
    pub(super) fn finish(&mut self, test_counts: [usize; 2]) -> Vec<Change> {
        for measurement in &mut self.rows {
            measurement.withhold_verdict_without_direction();
        }
        self.conditions.mark_confounded(&mut self.rows);
        if self.conditions.describe_differences().is_none() {
            for measurement in &mut self.rows {
                measurement.credit_gained_guarantee();
            }
        }
        self.second_tier.rows(test_counts, &self.conditions, &self.rows)
    }

    fn add_new_notices(&mut self) {
        let [old, new] = self.settings;
        let Some(sides) = self.sides else { return };
        let [old_manifest, new_manifest] = sides.map(|side| side.results.manifest());
        let has_same_messages = old_manifest.has_same_messages(new_manifest);
        for notice in added_notices(&old.notices, &new.notices, has_same_messages) {
            // Skip the notice about partial quorums, since the comparison of guarantees covers them.
            if notice.kind != NoticeKind::PartialQuorum {
                self.notes.push(format!("only in new: {}", notice.text));
            }
        }
    }

    fn add_second_tier(&mut self, pairs: &PairedRuns<'_>, are_drills: bool, tolerance: f64) {
        // Two builds may count the same events differently, which is not a change in the cluster.
        if self.sides.is_some_and(builds_differ) && pairs.pairs.iter().all(|[old, new]| old.digest == new.digest) {
            return;
        }
        self.second_tier = SecondTier::from_pairs(pairs, &self.conditions, are_drills, tolerance);
        let has_parts = pairs.pairs.iter().flatten().any(|run| run.metrics().len() > 1);
        for (side, name) in self.sides.iter().flatten().zip(SIDE_NAMES) {
            if has_parts && (side.journal.is_none() || !side.results.manifest().contents().has_subset_metrics) {
                self.notes.push(format!(
                    "not compared: regions, and most per-window and per-group metrics; the {name} results do not \
                     include them"
                ));
            }
        }
    }

    fn add_latencies(&mut self, pairs: &PairedRuns<'_>) {
        let sides = self.sides;
        let initial_rows = self.rows.len();
        let mut too_few = Vec::new();
        for (op, kind) in OPS.into_iter().enumerate() {
            let pooled = pairs.pooled_latencies(op);
            let is_sweep = |side: usize| sides.is_some_and(|sides| matches!(sides[side].results, Results::Sweep(_)));
            let missing_sides = (0..2).filter(|side| pooled[*side].is_none() && is_sweep(*side));
            self.notes.extend(missing_sides.map(|side| {
                format!(
                    "the {} results have no per-run latency histograms; rerun the sweep with this version",
                    SIDE_NAMES[side]
                )
            }));
            for q in QUANTILES {
                let values = [0, 1].map(|side| match &pooled[side] {
                    Some(pool) => quantile_ms(&pool.ok, q),
                    None if sides?[side].has_cases() => None,
                    None => sides?[side].latency_quantile(self.settings[side].index, kind, q),
                });
                let row = match &pooled {
                    // If the new side has no such operations at all, "too few operations" would be the wrong
                    // explanation, so fall through to a row without a significance test.
                    [Some(old), Some(new)] if new.ok.count + new.failed > 0 => pairs.latency_row(op, q, [old, new]),
                    // Without a test, noise in the far tail would look like a change.
                    _ if q > 0.99 => continue,
                    _ => (values != [None; 2])
                        .then(|| pairs.untested_row(MeasureKind::Latency, &percentile_name(op, q), "ms", values)),
                };
                if row.is_none() && pooled.iter().flatten().any(|pool| pool.ok.count > 0) {
                    too_few.push(percentile_name(op, q));
                }
                self.rows.extend(row);
            }
        }
        if !too_few.is_empty() {
            self.notes.push(format!("too few operations to compare {}", too_few.join(", ")));
        } else if self.rows.len() == initial_rows {
            self.notes.push(
                "no latencies to compare: the runs simulate only a sample of operations, or have too few responses"
                    .into(),
            );
        }
    }

    /// Compares the guarantees of all clients together, and then those of each group. A group with its own keys can
    /// lose a guarantee that the clients as a whole never had.
    fn add_guarantees(&mut self, pairs: &PairedRuns<'_>) {
        let [old, new] = self.settings;
        let faults_differ = self.conditions.faults_differ;
        let specs = old.spec.as_ref().zip(new.spec.as_ref());
        let groups = specs.map_or(Vec::new(), |(old, new)| match_groups(old, new));
        let names = [0, 1].map(|side| {
            [None].into_iter().chain(groups.iter().map(|pair| Some(&*pair[side].name))).collect::<Vec<_>>()
        });
        let given_up = LazyCell::new(|| specs.map(|(old, new)| lost_guarantees([old, new], &names, faults_differ)));
        // `clients` is an index into `names`.
        let loss_reason = |clients: usize, property: Property, old: &PropertyGuarantee, new: &PropertyGuarantee| {
            if old == new {
                return None;
            }
            if let Some(reason) = given_up.as_ref().and_then(|reasons| reasons.get(&(clients, property))) {
                return Some(reason.clone());
            }
            let is_observed = specs.is_none() || pairs.runs[1].iter().any(|run| run.violated.contains(&property));
            if !is_observed {
                return None;
            }
            find_weakening(property, old, new, faults_differ)?.into_loss_reason()
        };
        for (property, old, new) in zip_by_property([&old.guarantees, &new.guarantees]) {
            if let Some(reason) = loss_reason(0, property, old, new) {
                self.record_lost_guarantee(property, "", &reason, pairs);
            } else if let Some(Weakening::Lost(reason) | Weakening::Untested(reason)) =
                find_weakening(property, old, new, faults_differ)
            {
                self.warnings.push(format!("`{}` is not guaranteed in the new runs: {reason}", old.property));
            }
            if let Some(index) = self.find_row(property) {
                self.rows[index].row.old_guaranteed = old.guaranteed;
                self.rows[index].row.new_guaranteed = new.guaranteed;
            }
        }
        let Some((old, new)) = specs else { return };
        self.warnings.extend(long_run_warnings(old, new));
        let [old_by_group, new_by_group] =
            [guarantees_by_group(old, &names[0][1..]), guarantees_by_group(new, &names[1][1..])];
        let mut groups_by_loss: BTreeMap<(Property, String), Vec<&ClientGroup>> = BTreeMap::new();
        for (index, ((old, new), [_, group])) in old_by_group.iter().zip(&new_by_group).zip(&groups).enumerate() {
            for (property, old, new) in zip_by_property([old, new]) {
                if let Some(reason) = loss_reason(index + 1, property, old, new) {
                    groups_by_loss.entry((property, reason)).or_default().push(group);
                }
            }
        }
        for ((property, reason), groups) in groups_by_loss {
            let scope = format_group_scope(&affected_groups(property, &groups, pairs));
            self.record_lost_guarantee(property, &scope, &reason, pairs);
        }
        self.add_lost_overlaps(old, new, pairs);
        self.add_lost_redundancy(old, new, pairs);
        self.add_short_tombstone_lifetime(old, new, pairs);
        self.add_gained_guarantees(old, new);
    }

    fn add_lost_overlaps(&mut self, old: &Spec, new: &Spec, pairs: &PairedRuns<'_>) {
        let is_reported =
            self.find_row(Property::Regular).is_some_and(|index| self.rows[index].row.lost_guarantee.is_some());
        if is_reported {
            return;
        }
        for ((property, reason), groups) in lost_overlaps(old, new) {
            self.record_lost_guarantee(property, &format_group_scope(&groups), reason, pairs);
        }
    }

    fn add_short_tombstone_lifetime(&mut self, old: &Spec, new: &Spec, pairs: &PairedRuns<'_>) {
        let Some(window) = newly_unsafe_hint_window(old, new) else { return };
        let lifetimes = [old, new].map(|spec| Some(tombstone_lifetime(spec)?.as_ms()));
        let mut measurement = pairs.untested_row(MeasureKind::Guarantee, "tombstones kept for", "ms", lifetimes);
        measurement.row.lost_guarantee = Some(format!(
            "tombstones now expire before the hint window of {} ends, so an outage that hints used to cover can \
             resurrect deleted data",
            duration_ms(window.as_ms())
        ));
        self.rows.push(measurement);
    }

    /// Reports a guarantee as gained only if reverting the change would lose it, so milder faults alone gain none.
    fn add_gained_guarantees(&mut self, old: &Spec, new: &Spec) {
        let faults_differ = self.conditions.faults_differ;
        let lost_if_reverted = LazyCell::new(|| lost_guarantees([new, old], &[vec![None], vec![None]], faults_differ));
        let mut gained = Vec::new();
        for (property, before, after) in zip_by_property(self.settings.map(|setting| &setting.guarantees[..])) {
            if before.guaranteed || !after.guaranteed || !lost_if_reverted.contains_key(&(0, property)) {
                continue;
            }
            gained.push(format!("`{}`", property.name()));
            if let Some(index) = self.find_row(property) {
                self.rows[index].gains_guarantee = true;
            }
        }
        if !gained.is_empty() {
            self.notes.push(format!("properties guaranteed only in new: {}", gained.join(", ")));
        }
    }

    /// Adds rows for changes that make data less safe, even though the runs may show only gains.
    fn add_lost_redundancy(&mut self, old: &Spec, new: &Spec, pairs: &PairedRuns<'_>) {
        let seeds: Vec<u64> = pairs.runs[1].iter().take(MAX_RING_SEEDS).map(|run| run.seed).collect();
        let write_quorums = WriteQuorums::new(self.settings, [old, new], &seeds);
        for (side, name) in SIDE_NAMES.iter().enumerate() {
            if !self.settings[side].has_placement && write_quorums.lacks_domains(side) {
                self.warnings.push(format!(
                    "not compared: the racks and regions that a write waits for; the {name} results do not say where \
                     the replicas are"
                ));
            }
        }

        let mut add_loss = |measure: &str, counts: [u32; 2], reason: String| {
            let mut measurement =
                pairs.untested_row(MeasureKind::Guarantee, measure, "number", counts.map(|count| Some(count.into())));
            measurement.row.lost_guarantee = Some(reason);
            self.rows.push(measurement);
        };
        for Reduction { measure, counts, reason } in write_quorums.reductions() {
            add_loss(&measure, counts, reason);
        }
        if let Some((measure, counts @ [old, new])) = reduced_replication(old, new) {
            add_loss(measure, counts, format!("each key has fewer {measure}, {new} instead of {old}"));
        } else if let Some((measure, counts @ [old, new])) = reduced_spread(pairs.runs) {
            add_loss(measure, counts, format!("some keys have fewer {measure}, {new} instead of {old}"));
        }
        // Losing all background repair is worse even if the runs do not show it. A scenario has few keys, so client
        // requests repair them much sooner than they would in a real cluster.
        let counts @ [old_repairs, new_repairs] = [old, new].map(count_background_repairs);
        if old_repairs > 0 && new_repairs == 0 {
            let reason = "without hints and anti-entropy, a replica that misses a write stays stale until the key is \
                          read, rewritten or manually repaired";
            add_loss("kinds of background repair", counts, reason.into());
        }
    }

    fn find_row(&self, property: Property) -> Option<usize> {
        let harm = CheckHarmKind::from_property(property).map(MeasureKind::Harm);
        self.rows.iter().position(|measurement| {
            Some(measurement.subject) == harm || measurement.row.measure == measure_name(property)
        })
    }

    /// Records a lost guarantee in the property's row, unless that row already has one.
    fn record_lost_guarantee(&mut self, property: Property, scope: &str, reason: &str, pairs: &PairedRuns<'_>) {
        let index = self.find_row(property).unwrap_or_else(|| {
            self.rows.push(pairs.untested_row(MeasureKind::Guarantee, measure_name(property), "guarantee", [None; 2]));
            self.rows.len() - 1
        });
        self.rows[index].lost_property = Some(property);
        self.rows[index].row.lost_guarantee.get_or_insert(match CheckHarmKind::from_property(property) {
            Some(harm) => format!("{}{scope}, because {reason}", harm.declaration().risk),
            None => format!("`{}` can be violated{scope}, because {reason}", property.name()),
        });
    }

    /// Returns a caveat if the new side newly rules out stale reads but can still lose writes.
    fn lost_writes_caveat(&self) -> Option<String> {
        let row =
            |kind| Some(&self.rows.iter().find(|measurement| measurement.subject == MeasureKind::Harm(kind))?.row);
        let stale = row(CheckHarmKind::StaleReads)?;
        let lost = row(CheckHarmKind::LostWrites)?;
        let are_reads_newly_fresh = stale.new_guaranteed && !stale.old_guaranteed;
        if !are_reads_newly_fresh || lost.new_guaranteed {
            return None;
        }
        Some(format!("stale reads are ruled out, but writes can still be lost; {LOST_IS_NOT_STALE}"))
    }

    /// Removes empty and incomparable rows, and returns the subjects that the two builds count differently.
    fn drop_uninformative_rows(&mut self, runs: &[Vec<StoredRun>; 2]) -> Vec<MeasureKind> {
        let may_still_converge = runs.iter().flatten().any(|run| run.may_still_converge);
        let manifests = self.sides.map(|sides| sides.map(|side| side.results.manifest()));
        let is_older_format = manifests.is_some_and(|[old, new]| old.may_lack_metrics_of(new))
            && self.conditions.describe_differences().is_none();
        let [old, new] = self.settings;
        let only_builds_differ = manifests.is_some_and(|[old, new]| old.build() != new.build()) && old.spec == new.spec;
        let settle = self.conditions.settle;
        let notes = &mut self.notes;
        let mut recounted = Vec::new();
        self.rows.retain(|Measurement { subject, row, worst_run: worst, has_same_events, .. }| {
            let is_zero = row.old.unwrap_or(0.0) == 0.0 && worst.is_none();
            let difference = match (subject, manifests) {
                (MeasureKind::Harm(CheckHarmKind::ReturningDeletes), Some([old, new])) => {
                    resurrection_counting_note(old.contents().resurrections, new.contents().resurrections)
                }
                _ => None,
            };
            let reason = match *subject {
                _ if row.lost_guarantee.is_some() => return true,
                MeasureKind::Harm(kind) if is_zero && !kind.is_headline() => return false,
                MeasureKind::Harm(kind)
                    if may_still_converge
                        && settle.iter().flatten().any(|settle| !kind.is_measurable_after(*settle)) =>
                {
                    "the runs need a `settle` of at least 1s"
                }
                _ if row.old.is_none() && is_older_format => {
                    "the old results use an earlier format that does not include this metric"
                }
                _ if row.old == row.new => return true,
                MeasureKind::Harm(_) | MeasureKind::Unrecovered | MeasureKind::ReplicaRestoreTime
                    if only_builds_differ && (*has_same_events || difference.is_some()) =>
                {
                    recounted.push(*subject);
                    COUNTED_DIFFERENTLY
                }
                _ => {
                    notes.extend(difference.map(String::from));
                    return true;
                }
            };
            notes.push(format!("not compared: \"{}\"; {reason}", row.measure));
            false
        });
        recounted
    }

    /// Reports the new client groups that match no old group. A group that may have replaced an old one is undecided.
    fn add_unmatched_groups(&mut self) {
        let [Some(old), Some(new)] = self.settings.map(|setting| setting.spec.as_ref()) else { return };
        let has_unmatched_old = self.conditions.old_names.len() < old.clients.len();
        for name in
            new.clients.iter().map(|group| &*group.name).filter(|name| !self.conditions.old_names.contains_key(*name))
        {
            if has_unmatched_old {
                self.not_compared.push(undecided_group_row(name, "no old client group matches by name or by workload"))
            } else {
                self.notes
                    .push(format!("not compared separately: client group {name}, which exists only in the new results"))
            }
        }
    }

    fn add_groups(&mut self, runs: &[Vec<StoredRun>; 2]) {
        self.add_unmatched_groups();
        let [old, new] = runs.each_ref().map(|runs| {
            runs.iter().take(1).flat_map(|run| &run.groups).map(|(name, _)| name.as_str()).collect::<Vec<_>>()
        });
        let specs = self.settings.map(|setting| setting.spec.as_ref());
        let [old_has_several, new_has_several] = specs.map(|spec| spec.is_some_and(|spec| spec.clients.len() > 1));
        if old_has_several && old.is_empty() || new_has_several && new.is_empty() {
            let side = if old_has_several && old.is_empty() { "old" } else { "new" };
            let explanation = format!(
                "the {side} results lack per-group metrics, so rerun that sweep with version 0.7 or later (0.9 for \
                 more than 32 groups)"
            );
            let pairs = specs[0].zip(specs[1]).into_iter().flat_map(|(old, new)| match_groups(old, new));
            let changed = pairs.filter(|[old, new]| !differ_only_in_name(old, new));
            self.not_compared.extend(changed.map(|[_, new]| {
                undecided_group_row(&new.name, &format!("redefined, but the {side} results lack per-group metrics"))
            }));
            return self.notes.push(format!("not compared: individual client groups; {explanation}"));
        }
        for name in new {
            let is_matched = specs.contains(&None) || self.conditions.old_names.contains_key(name);
            let old_name = self.conditions.old_group_name(name);
            if !is_matched || !old.contains(&old_name) {
                continue;
            }
            let [old, new] = [(&runs[0], old_name), (&runs[1], name)].map(|(runs, name)| {
                let group_runs = runs.iter().flat_map(|run| &run.groups).filter(|(group, _)| group == name);
                group_runs.map(|(_, group_run)| group_run.clone()).collect::<Vec<_>>()
            });
            let mut pairs = PairedRuns::new(&old, &new, false);
            pairs.both_have_faults = self.settings.into_iter().all(has_faults);
            let mut rows = pairs.harm_and_recovery_rows();
            rows.retain(|measurement| measurement.row.old.unwrap_or(0.0) > 0.0 || measurement.worst_run.is_some());
            if has_closed_loop_clients(self.settings[1], Some(name)) {
                rows.extend(pairs.throughput_row());
            }
            rows.extend(pairs.latency_rows());
            for measurement in &mut rows {
                measurement.row.measure += &format!(" of {name}");
                measurement.is_of_one_group = true;
            }
            self.rows.extend(rows);
        }
    }
}

fn undecided_group_row(group: &str, reason: &str) -> Change {
    Change { measure: format!("clients {group}"), reason: reason.into(), ..Change::default() }
}

/// Formats the phrase that limits a lost guarantee to the named client groups, with a leading space.
fn format_group_scope(groups: &[&str]) -> String {
    let noun = if groups.len() == 1 { "group" } else { "groups" };
    let names: Vec<_> = groups.iter().map(|name| format!("`{name}`")).collect();
    format!(" in client {noun} {}", truncated_list(names.iter().map(String::as_str), 3))
}

fn measure_name(property: Property) -> &'static str {
    CheckHarmKind::from_property(property).map_or(property.name(), CheckHarmKind::words)
}

/// Chooses which of the `groups` that lose a guarantee to name: those that suffered the corresponding harm in a new
/// run, or else those whose operations could suffer it, or else all of them.
fn affected_groups<'a>(property: Property, groups: &[&'a ClientGroup], pairs: &PairedRuns<'_>) -> Vec<&'a str> {
    let mut harmed = Vec::new();
    let mut exposed = Vec::new();
    if let Some(harm) = CheckHarmKind::from_property(property).map(CheckHarmKind::declaration) {
        for group in groups {
            let subset = OperationSubset { window: None, clients: Some(group.name.to_string()) };
            let numbers = pairs.pairs.iter().filter_map(|[_, new]| new.metrics().remove(&subset)).flatten();
            let mut counts =
                numbers.filter(|(metric, _)| harm.metric == *metric || harm.related.as_ref() == Some(metric));
            if counts.any(|(_, count)| count > 0.0) {
                harmed.push(&*group.name);
            }
            let is_exposed = match harm.denominator {
                Denominator::SuccessfulReads => group.reads(),
                Denominator::AcknowledgedWrites => group.writes(),
                _ => true,
            };
            if is_exposed {
                exposed.push(&*group.name);
            }
        }
    }
    if !harmed.is_empty() {
        harmed
    } else if !exposed.is_empty() {
        exposed
    } else {
        groups.iter().map(|group| &*group.name).collect()
    }
}

/// Returns whether any client group, or the named one, is closed-loop.
fn has_closed_loop_clients(setting: &StoredSetting, name: Option<&str>) -> bool {
    let mut groups = setting.spec.iter().flat_map(|spec| &spec.clients);
    groups.any(|group| matches!(group.arrival, Arrival::Closed(_)) && name.is_none_or(|name| *group.name == *name))
}
