//! The second tier of a comparison tests every stored metric, so that changes outside the main table are found too. It
//! has its own significance level and a larger tolerance, so it does not reduce the power of the first tier.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_campaign::aggregate::OperationSubset;
use dynamo_sim_campaign::harms::{CheckHarmKind, CheckHarmKindExt};
use dynamo_sim_campaign::statistics::Cell;
use dynamo_sim_core::check::{Query, QueryFilter, REGION_PREFIX};
use dynamo_sim_core::kernel::sqrt;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::measure::share::student_t_critical;
use dynamo_sim_core::measure::{Direction, FilterDimension, Metric, OpClass, RankedLatencies, Unit};

use super::ChangeVerdict::{Better, Changed, Undecided, Worse};
use super::conditions::TestConditions;
use super::family::RowFamily;
use super::metric_changes::{MetricChange, metric_changes, resolution};
use super::pairs::PairedRuns;
use super::run::StoredRun;
use super::verdict::{Measurement, agreeing_values, format_relative_change, is_one_polling_interval, reported_values};
use super::{Change, ChangeVerdict};

/// The accepted probability that any second-tier row in the whole table is called worse by chance.
const ALPHA: f64 = 0.01;
const MIN_TOLERANCE: f64 = 0.25;
/// A metric that has doubled is undecided if its p-value, before the correction for multiple tests, is below this.
const UNDECIDED_ALPHA: f64 = 0.001;

/// The metrics of one setting that changed by more than the tolerance.
#[derive(Default)]
pub(super) struct SecondTier {
    candidates: Vec<Candidate>,
    /// The number of significance tests, as `[descriptive metrics, client-visible metrics]`. Metrics with identical
    /// differences count as one test.
    pub test_counts: [usize; 2],
}

struct Candidate {
    shift: MetricChange,
    family: RowFamily,
    /// Whether a change in the metric can be better or worse for clients, rather than merely descriptive.
    is_client_visible: bool,
    cells: Option<[Cell; 2]>,
}

impl SecondTier {
    /// Collects the metrics that changed by more than the tolerance. Per-second rates are skipped if the length of the
    /// run or window may differ.
    pub(super) fn from_pairs(
        paired: &PairedRuns<'_>,
        conditions: &TestConditions,
        are_drills: bool,
        tolerance: f64,
    ) -> SecondTier {
        let pairs = &paired.pairs;
        let mut tests = [BTreeSet::new(), BTreeSet::new()];
        let mut large = Vec::new();
        let min_factor = 1.0 + tolerance.max(MIN_TOLERANCE);
        for shift in metric_changes(pairs, &|name| conditions.old_group_name(name).into()) {
            let has_variable_length = are_drills || shift.subset.window.is_some();
            if has_variable_length && conditions.duration_differs && shift.metric.unit() == Unit::PerSecond {
                continue;
            }
            let is_client_visible = shift.metric.direction() != Direction::Descriptive
                && !(shift.metric.unit() == Unit::PerSecond && (has_variable_length || conditions.load_differs))
                && (conditions.have_settled() || !needs_settle(&shift));
            tests[usize::from(is_client_visible)].insert([shift.mean_change, shift.standard_error].map(f64::to_bits));
            if shift.factor() > min_factor
                && !((has_variable_length || conditions.load_differs)
                    && has_only_higher_rate(&shift, pairs, min_factor))
            {
                let query = |clients: Option<&str>| Query {
                    metric: shift.metric.clone(),
                    narrow: QueryFilter {
                        window: shift.subset.window.clone(),
                        client: clients.map(String::from),
                        ..QueryFilter::default()
                    },
                };
                let clients = shift.subset.clients.as_deref();
                let cells =
                    paired.table_cells([&query(clients.map(|name| conditions.old_group_name(name))), &query(clients)]);
                if let ([Some(old), Some(new)], [0, 0]) = (shift.means, shift.never_ended)
                    && is_one_polling_interval(resolution(&shift.metric), [old, new], cells)
                {
                    continue;
                }
                large.push(Candidate {
                    family: RowFamily::from_metric(&shift.metric),
                    shift,
                    is_client_visible,
                    cells,
                });
            }
        }
        SecondTier { candidates: large, test_counts: tests.map(|distinct| distinct.len()) }
    }

    /// Returns a row for each family with a significant change that `first_tier` does not show. `test_counts` covers
    /// the whole table.
    pub(super) fn rows(
        &self,
        test_counts: [usize; 2],
        conditions: &TestConditions,
        first_tier: &[Measurement],
    ) -> Vec<Change> {
        let mut families: BTreeMap<&RowFamily, (&Candidate, Change)> = BTreeMap::new();
        for candidate in &self.candidates {
            let Some(row) = self.build_row(
                candidate,
                ALPHA / test_counts[usize::from(candidate.is_client_visible)] as f64,
                conditions,
            ) else {
                continue;
            };
            if families
                .get(&candidate.family)
                .is_none_or(|(best, existing)| (row.verdict, -candidate.weight()) < (existing.verdict, -best.weight()))
            {
                families.insert(&candidate.family, (candidate, row));
            }
        }
        let is_subsumed = |family: &RowFamily, verdict: ChangeVerdict| {
            let first_tier_verdicts = first_tier
                .iter()
                .filter(|measurement| measurement.row.verdict <= Better)
                .map(|measurement| (&measurement.family, measurement.row.verdict));
            let others =
                families.iter().map(|(other, (_, row))| (*other, row.verdict)).filter(|(other, _)| *other != family);
            first_tier_verdicts
                .chain(others)
                .any(|(other, existing)| family.is_subsumed_by(other) && existing <= verdict)
        };
        let mut rows: Vec<_> =
            families.values().filter(|(candidate, row)| !is_subsumed(&candidate.family, row.verdict)).collect();
        rows.sort_by(|a, b| a.1.verdict.cmp(&b.1.verdict).then(b.0.weight().total_cmp(&a.0.weight())));
        rows.into_iter().map(|(_, row)| row.clone()).collect()
    }

    fn build_row(&self, candidate: &Candidate, alpha: f64, conditions: &TestConditions) -> Option<Change> {
        let Candidate { shift, is_client_visible, cells, .. } = candidate;
        let is_bad = *is_client_visible && shift.mean_change > 0.0 && !self.is_offset_by_related_metric(candidate);
        let is_insignificant = !is_significant(shift, alpha);
        if is_insignificant {
            let is_suspicious = is_bad && shift.factor() > 2.0 && is_significant(shift, UNDECIDED_ALPHA);
            if !is_suspicious {
                return None;
            }
        }
        let (verdict, confounder) = match conditions.find_confounder(&shift.metric) {
            _ if is_insignificant => (Undecided, None),
            None if is_bad => (Worse, None),
            Some(confounder) if is_bad => (Undecided, Some(confounder)),
            None if *is_client_visible && shift.mean_change < 0.0 && conditions.describe_differences().is_none() => {
                (Better, None)
            }
            _ => (Changed, None),
        };
        if candidate.is_contradicted(verdict) {
            return None;
        }

        let [old, new] =
            [0, 1].map(|side| if shift.never_ended[side] > 0 { Some(f64::INFINITY) } else { shift.means[side] });
        let (size, reason_is_size) = describe_change(candidate, verdict);
        let mut row = Change {
            measure: format!("{}{}", shift.metric, subset_suffix(&shift.subset)),
            unit: unit_name(&shift.metric).into(),
            old,
            new,
            seeds: shift.pair_count,
            verdict,
            reason_is_size,
            reason: size.into_iter().chain(confounder.map(String::from)).collect::<Vec<_>>().join(", "),
            t: (shift.standard_error > 0.0).then(|| shift.mean_change / shift.standard_error),
            t_critical: Some(student_t_critical(alpha, shift.pair_count - 1)),
            worst_seed: (is_bad && confounder.is_none()).then_some(shift.worst_seed),
            ..Change::default()
        };
        if let Some(cells) = cells {
            row.set_display_values(*cells);
        }
        Some(row)
    }

    /// Returns whether the metric is one aspect of a harm and a related metric fell: for example, timeouts became
    /// refusals, or the few remaining stale reads are older. The total harm has its own test.
    fn is_offset_by_related_metric(&self, candidate: &Candidate) -> bool {
        use Metric::*;
        let is_detail = matches!(
            candidate.shift.metric,
            Failures(..) | Lost(_) | LostByCleanup | LostNeverStored | LostByBan | LostStranded | StaleAge(_)
        );
        let mut related = self
            .candidates
            .iter()
            .filter(|other| (&other.family, &other.shift.subset) == (&candidate.family, &candidate.shift.subset));
        is_detail
            && related.any(|other| {
                other.is_client_visible && other.shift.mean_change < 0.0 && is_significant(&other.shift, ALPHA)
            })
    }
}

impl Candidate {
    /// Returns whether the table cells contradict a verdict that is based on per-run values. They can for two reasons:
    /// a per-run latency counts a failed operation with the time that it took, whereas a cell ranks it last; and the
    /// mean over runs may change while the value pooled over all operations does not.
    fn is_contradicted(&self, verdict: ChangeVerdict) -> bool {
        let Some(cells) = self.cells else { return false };
        let tail = self.shift.metric.quantile().map(|q| 1.0 - q);
        let failures_reach =
            |cell: Cell| cell.dominant_failure_rate().is_some() || tail.is_some_and(|tail| cell.failure_rate > tail);
        match (cells.map(failures_reach), self.shift.means) {
            ([_, true], _) => verdict > Undecided,
            ([true, false], _) => verdict <= Undecided,
            (_, [Some(old), Some(new)]) if self.shift.never_ended == [0; 2] => {
                verdict > Undecided && agreeing_values([old, new], cells).is_none()
            }
            _ => false,
        }
    }

    /// Returns the weight for choosing the metric that represents a family. The largest change wins, but restricting a
    /// metric to a window or to a client group costs 10 % each, so that the whole run is preferred.
    fn weight(&self) -> f64 {
        let OperationSubset { window, clients } = &self.shift.subset;
        self.shift.mean_change.abs() * (1.0 - 0.1 * window.iter().chain(clients).count() as f64)
    }
}

fn is_significant(shift: &MetricChange, alpha: f64) -> bool {
    shift.mean_change.abs() > student_t_critical(alpha, shift.pair_count - 1) * shift.standard_error
}

/// Returns whether the metric depends on the run having settled after its last writes.
fn needs_settle(shift: &MetricChange) -> bool {
    CheckHarmKind::from_metric(&shift.metric).is_some_and(|harm| harm.declaration().needs_settle)
        || matches!(shift.metric, Metric::DivergentKeysEnd | Metric::CopiesBelowNEnd | Metric::ConvergenceTime)
}

/// Returns whether the worse side merely has a shorter window or less load, so that the same number of bad operations
/// gives a higher rate.
fn has_only_higher_rate(shift: &MetricChange, pairs: &[[&StoredRun; 2]], min_factor: f64) -> bool {
    let (better, worse) = if shift.mean_change > 0.0 { (0, 1) } else { (1, 0) };
    let metric = &shift.metric;
    let ops_ratio = shift.operations[worse] / shift.operations[better];
    if ops_ratio >= 1.0
        || metric.is_whole()
        || metric.narrowing() != FilterDimension::Client
        || shift.factor().is_infinite()
    {
        return false;
    }
    let op = match *metric {
        Metric::LatencyOk(op, _) | Metric::LatencySent(op, _) => Some(op.into()),
        _ => OpClass::from_latency_metric(metric).map(|(op, _)| op),
    };
    let (Some(op), [Some(old), Some(new)]) = (op, shift.means) else { return shift.factor() * ops_ratio <= min_factor };
    // A small change in the rate of slow operations can make a percentile jump, so it cannot be scaled by `ops_ratio`.
    // Instead, compare the numbers of slow operations in the whole runs.
    let threshold_ns = (1e6 * sqrt(old * new)) as u64;
    let slow = [0, 1]
        .map(|side| pairs.iter().map(|pair| count_slow_operations(pair[side], op, threshold_ns)).sum::<u64>() as f64);
    ops_ratio * min_factor < 1.0 && slow[worse] <= min_factor * slow[better]
}

/// Counts the operations of a run that took at least `from_ns`, whatever their outcome.
fn count_slow_operations(run: &StoredRun, op: OpClass, from_ns: u64) -> u64 {
    let by_outcome = run.record.1.latency.range((op.index(), 0)..(op.index() + 1, 0));
    by_outcome.map(|(_, buckets)| RankedLatencies { ok: buckets, failed: 0 }.count_at_least(from_ns, false)).sum()
}

fn subset_suffix(OperationSubset { window, clients }: &OperationSubset) -> String {
    let clients = clients.as_ref().map(|name| match name.strip_prefix(REGION_PREFIX) {
        Some(region) => format!(" in region {region}"),
        None => format!(" of {name}"),
    });
    clients.into_iter().chain(window.as_ref().map(|name| format!(" (window {name})"))).collect()
}

pub(super) fn unit_name(metric: &Metric) -> &'static str {
    match metric.unit() {
        Unit::Ms => "ms",
        Unit::Fraction => "fraction",
        Unit::PerSecond => "per_s",
        Unit::Count | Unit::Bytes | Unit::PerOp | Unit::Ratio | Unit::Risk => "number",
    }
}

/// Describes the change, and returns whether the description continues the verdict, as `by 20%` does.
fn describe_change(Candidate { shift, cells, .. }: &Candidate, verdict: ChangeVerdict) -> (Option<String>, bool) {
    let unfinished_label =
        if shift.metric.cause_of_lower_bound().is_some() { "only a lower bound" } else { "unfinished" };
    let text = match (shift.never_ended, shift.means) {
        ([0, new @ (1..)], _) => Some(format!("{unfinished_label} in {}", pluralize(new, "run"))),
        ([old @ (1..), 0], _) => Some(format!("{unfinished_label} in {}", pluralize(old, "old run"))),
        ([old @ (1..), new], _) => Some(format!("{unfinished_label} in {} and {old} old", pluralize(new, "new run"))),
        _ if cells.is_some_and(|[_, new]| new.dominant_failure_rate().is_some()) => {
            Some("too many failures to measure".into())
        }
        _ if shift.metric.unit() == Unit::Fraction || cells.iter().flatten().any(|cell| cell.value.is_err()) => None,
        (_, [Some(old), Some(new)]) => match reported_values([old, new], *cells) {
            ([0.0, _], _) => None,
            ([old, new], qualifier) if matches!(verdict, Worse | Better) => {
                return (Some(format_relative_change(old, new) + qualifier), true);
            }
            ([old, new], qualifier) => Some(format!("{:+.0}%{qualifier}", 100.0 * (new / old - 1.0))),
        },
        _ => None,
    };
    (text, false)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a tier from `(metric, has_risen)` pairs. Each metric has either tripled or fallen to a third, and the
    /// change is significant.
    fn build_tier(changes: &[(&str, bool)]) -> SecondTier {
        let candidate = |&(name, has_risen): &(&str, bool)| {
            let metric = Metric::all().iter().find(|metric| metric.to_string() == name).expect(name).clone();
            let (means, mean) = if has_risen { ([10.0, 30.0], 0.5) } else { ([30.0, 10.0], -0.5) };
            let (family, part, means) = (RowFamily::from_metric(&metric), OperationSubset::default(), means.map(Some));
            let (never_ended, operations) = ([0; 2], [1e4; 2]);
            let shift = MetricChange {
                metric,
                subset: part,
                pair_count: 10,
                means,
                never_ended,
                operations,
                mean_change: mean,
                standard_error: 0.01,
                worst_seed: 1,
            };
            Candidate { shift, family, is_client_visible: true, cells: None }
        };
        SecondTier { candidates: changes.iter().map(candidate).collect(), test_counts: [1, changes.len()] }
    }

    fn is_worse(tier: &SecondTier, first_tier: &[Measurement]) -> bool {
        tier.rows(tier.test_counts, &TestConditions::default(), first_tier).iter().any(|row| row.verdict == Worse)
    }

    #[test]
    fn better_median_does_not_offset_worse_tail() {
        assert!(is_worse(&build_tier(&[("get.latency.p50", false), ("get.latency.p999", true)]), &[]));
    }

    #[test]
    fn row_is_hidden_only_if_its_family_has_an_equally_bad_row() {
        let tier = build_tier(&[("get.latency.p999", true)]);
        let median_row = |verdict| Measurement {
            family: tier.candidates[0].family.clone(),
            row: Change { verdict, ..Change::default() },
            ..Measurement::default()
        };
        assert_eq!([Better, Worse].map(|verdict| is_worse(&tier, &[median_row(verdict)])), [true, false]);
    }
}
