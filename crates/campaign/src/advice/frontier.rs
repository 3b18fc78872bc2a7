//! Computes the Pareto frontier of a sweep: the settings that no other setting is shown to dominate.
//!
//! A setting dominates another of the same size if it guarantees at least as much, did no more harm, is shown not to be
//! slower, and is shown to be better in some metric. Replicas and nodes are a cost, so sizes are not compared.

use crate::harms::CheckHarmKindExt;
use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::kernel::exp;
use dynamo_sim_core::measure::humanize::{pluralize, precise_percent, round_significant, truncated_list, with_commas};
use dynamo_sim_core::measure::{Metric, OpClass};
use dynamo_sim_data::Numbers;
use dynamo_sim_scenario::{Loaded, NameTable};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};

use super::axes::Contender;
pub use super::dominance::dominators;
use super::dominance::{Advantage, Criterion, MARGIN, PairwiseComparison};
use super::evidence::{
    ComparedLatencies, DURING, Evidence, RunMeasurements, fault_latencies, find_pooled, percentile_label,
};
use super::ranking::{RankBy, Ranking};
use crate::harms::guarantees::guarantees;
use crate::harms::{CheckHarmKind, HarmKind};
use crate::statistics::estimate::{EventCount, MIN_RUNS_WITH_EVENTS, MIN_SEEDS};

/// The maximum number of dominating settings listed per setting. Listing all would be quadratic in a large sweep.
const MAX_DOMINATORS: usize = 10;

const UNAVAILABILITY: &str = "unavailability";

/// A setting that another setting dominates.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DominatedSetting {
    /// The number of the dominated setting.
    pub setting: u32,
    /// The numbers of up to ten settings that dominate it.
    pub by: Vec<u32>,
    /// A sentence that compares it with a dominating setting, preferably one on the frontier.
    pub text: String,
}

/// A setting that stays on the frontier only because a faster setting guarantees less or did more harm.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct TradeOff {
    /// The number of the slower setting.
    pub setting: u32,
    /// The number of the faster setting.
    pub by: u32,
    /// The trade-off as a sentence.
    pub text: String,
}

/// The Pareto frontier: the settings that no other setting dominates.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[doc(alias = "ParetoFront")]
pub struct Frontier {
    /// The column names of the compared metrics.
    pub of: Vec<String>,
    /// The window in which latency is compared.
    #[serde(deserialize_with = "deserialize_window")]
    #[schemars(extend("enum" = WINDOWS))]
    pub window: WindowName,
    /// The numbers of the settings on the frontier.
    pub best: Vec<u32>,
    /// The settings that are not on the frontier.
    pub dominated: Vec<DominatedSetting>,
    /// False if there are too few seeds or no latency, so that nothing could be compared.
    #[serde(default)]
    pub conclusive: bool,
    /// The reasons why slower settings are on the frontier.
    #[serde(default)]
    pub trade_offs: Vec<TradeOff>,
    /// For each group of competing settings, a sentence that lists those on the frontier.
    #[serde(default)]
    pub statements: Vec<String>,
    /// Notes on how the settings were compared.
    #[serde(default)]
    pub notes: Vec<String>,
}

/// An alias, since serde would borrow a `&str` from its input.
type WindowName = &'static str;

const WINDOWS: [&str; 2] = [super::evidence::ALL, super::evidence::BEFORE];

fn deserialize_window<'de, D: Deserializer<'de>>(deserializer: D) -> Result<WindowName, D::Error> {
    let name = String::deserialize(deserializer)?;
    WINDOWS.into_iter().find(|window| *window == name).ok_or_else(|| de::Error::unknown_variant(&name, &WINDOWS))
}

/// The facts about a setting that only its scenario has.
pub(crate) struct SettingFacts {
    /// The initial number of nodes.
    nodes: usize,
    rules_out_stale_reads: bool,
}

pub(crate) fn setting_facts(loaded: &Loaded) -> Vec<SettingFacts> {
    let property = CheckHarmKind::StaleReads.declaration().ruled_out_by.map(|property| property.name());
    let mut facts = Vec::new();
    for setting in &loaded.settings {
        let mut guaranteed = guarantees(&setting.spec).into_iter().filter(|guarantee| guarantee.guaranteed);
        facts.push(SettingFacts {
            nodes: NameTable::of(&setting.spec).holders(),
            rules_out_stale_reads: guaranteed.any(|guarantee| Some(&*guarantee.property) == property),
        });
    }
    facts
}

/// Computes the Pareto frontier. Returns `None` if no two settings compete, a setting has no run, or nothing was
/// measured.
pub fn pareto_frontier(contenders: &[Contender], evidence: &Evidence) -> Option<Frontier> {
    Frontier::with_ranking(contenders, &[], evidence, None)
}

impl Frontier {
    /// Computes the frontier, where a setting cannot dominate another that ranks better according to `by`. `facts`
    /// is empty if the scenario is unknown. The settings then count as having equally many nodes.
    pub(crate) fn with_ranking(
        contenders: &[Contender],
        facts: &[SettingFacts],
        evidence: &Evidence,
        by: Option<&RankBy>,
    ) -> Option<Frontier> {
        let ranking = by.map(|_| Ranking::new(contenders, evidence, by));
        let groups = competing_groups(contenders);
        let latencies = ComparedLatencies::common_to(&evidence.settings);
        let measures = ComparisonMetric::select(&latencies, evidence);
        // The best setting in one case says nothing about the other cases.
        let has_cases = contenders.iter().any(|contender| contender.case.is_some());
        if has_cases || groups.is_empty() || measures.is_empty() || evidence.settings.iter().any(Vec::is_empty) {
            return None;
        }
        let seeds = evidence.settings.iter().map(Vec::len).max().unwrap_or(0);
        let obstacle = if latencies.metrics.is_empty() {
            Some("the runs have too few operations to compare latency".into())
        } else if seeds < MIN_SEEDS {
            Some(format!("comparing settings requires at least {MIN_SEEDS} seeds, got {seeds}"))
        } else {
            None
        };
        let columns =
            measures.iter().filter(|measure| !measure.is_during_faults()).map(ComparisonMetric::column).collect();
        let mut frontier =
            Frontier { of: columns, window: latencies.window, conclusive: obstacle.is_none(), ..Frontier::default() };
        if let Some(obstacle) = obstacle {
            frontier.best = groups.iter().flatten().map(|setting| *setting as u32).collect();
            frontier.statements.push(format!("No frontier: {obstacle}"));
        } else {
            let mut cites_unavailability = false;
            for members in &groups {
                cites_unavailability |=
                    CompetingGroup::new(members, contenders, facts, evidence, &measures, ranking.as_ref())
                        .add_to_frontier(&mut frontier);
            }
            frontier.notes = comparison_notes(&latencies, &measures, seeds);
            if cites_unavailability {
                frontier.notes.insert(
                    1,
                    format!("{UNAVAILABILITY} is the fraction of operations that fail during the worst fault"),
                );
            }
        }
        frontier.best.sort();
        frontier.dominated.sort_by_key(|entry| entry.setting);
        frontier.trade_offs.sort_by_key(|entry| entry.setting);
        Some(frontier)
    }
}

fn comparison_notes(latencies: &ComparedLatencies, measures: &[ComparisonMetric], seeds: usize) -> Vec<String> {
    let rule = format!(
        "a setting dominates another with as many replicas and nodes if it is no worse in what it guarantees or in \
         data loss, stale reads, failures and latency, and over 5% better in at least one metric, at 95 % \
         confidence over {}",
        pluralize(seeds, "seed")
    );
    let during = if measures.iter().any(ComparisonMetric::is_during_faults) { " and during faults" } else { "" };
    let windows = format!("latency is compared {}{during}", latencies.window_phrase());
    [vec![windows], latencies.notes.clone(), vec![rule]].concat()
}

/// Groups the settings that have equal conditions, in order. Groups with a single setting are dropped.
fn competing_groups(contenders: &[Contender]) -> Vec<Vec<usize>> {
    let mut groups: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (setting, contender) in contenders.iter().enumerate() {
        groups.entry(&contender.conditions).or_default().push(setting);
    }
    let mut groups: Vec<Vec<usize>> = groups.into_values().filter(|members| members.len() > 1).collect();
    groups.sort();
    groups
}

/// A metric by which settings are compared.
#[derive(Clone, PartialEq, Debug)]
enum ComparisonMetric {
    Latency(&'static str, Metric),
    Harm(HarmKind),
    Unavailability,
}

impl ComparisonMetric {
    fn select(latencies: &ComparedLatencies, evidence: &Evidence) -> Vec<ComparisonMetric> {
        let any_run = |measure: &ComparisonMetric, is_wanted: fn(f64) -> bool| {
            evidence.settings.iter().flatten().any(|run| measure.value_in(run).is_some_and(is_wanted))
        };
        let latency_measures =
            latencies.metrics.iter().map(|metric| ComparisonMetric::Latency(latencies.window, metric.clone()));
        // Compare lost writes only if there are any: each added criterion makes the significance test stricter.
        let lost =
            Some(ComparisonMetric::Harm(HarmKind::LostWrites)).filter(|lost| any_run(lost, |fraction| fraction > 0.0));
        let others = [ComparisonMetric::Harm(HarmKind::StaleReads), ComparisonMetric::Unavailability];
        let others = others.into_iter().filter(|measure| any_run(measure, |_| true));
        let during = fault_latencies(evidence, latencies).into_iter();
        let during = during.map(|metric| ComparisonMetric::Latency(DURING, metric));
        latency_measures.chain(lost).chain(others).chain(during).collect()
    }

    fn is_during_faults(&self) -> bool {
        matches!(self, ComparisonMetric::Latency(DURING, _))
    }

    fn value_in(&self, run: &RunMeasurements) -> Option<f64> {
        match self {
            ComparisonMetric::Latency(window, metric) => run.latency(window, metric),
            ComparisonMetric::Harm(kind) => run.harm(*kind).map(EventCount::fraction),
            ComparisonMetric::Unavailability => run.unavailability,
        }
    }

    fn column(&self) -> String {
        match self {
            ComparisonMetric::Latency(_, metric) => metric.column(),
            ComparisonMetric::Harm(HarmKind::LostWrites) => Metric::LostFraction.column(),
            ComparisonMetric::Harm(_) => Metric::StaleFraction.column(),
            ComparisonMetric::Unavailability => UNAVAILABILITY.into(),
        }
    }
}

/// A setting with the totals by which it is compared within its group.
struct SettingTotals<'a> {
    number: u32,
    contender: &'a Contender,
    nodes: Option<usize>,
    rules_out_stale_reads: bool,
    /// The total of each harm over all runs, in the order of [`HarmKind::ALL`].
    harms: [EventCount; 3],
    runs_with_loss: usize,
    /// See [`Ranking::key`].
    rank_key: f64,
    /// The mean of `RunMeasurements::other_permanent_harm` over the runs.
    other_permanent_harm: f64,
    /// The mean over the runs.
    unavailability: f64,
    /// The compared latencies, pooled over all runs.
    pooled_latencies: Vec<Option<f64>>,
    pooled_fault_latencies: Vec<Option<f64>>,
}

impl SettingTotals<'_> {
    /// Returns why this setting cannot dominate `other`, however fast its typical run is.
    fn dominance_blocker(&self, other: &SettingTotals<'_>) -> Option<&'static str> {
        const WORSE: [&str; 3] = ["lost more writes", "had more stale reads", "had more failed operations"];
        if let Some(weakness) = self.contender.first_weakness(other.contender) {
            return Some(weakness);
        }
        if self.contender.cost().0 > other.contender.cost().0 {
            return Some("has more replicas");
        }
        if self.nodes != other.nodes {
            return Some(if self.nodes > other.nodes { "has more nodes" } else { "has fewer nodes" });
        }
        for ((harm, theirs), reason) in self.harms.iter().zip(&other.harms).zip(WORSE) {
            // A harm that was not measured cannot be assumed to be zero.
            let is_unmeasured = harm.operations == 0 && theirs.operations > 0;
            if is_unmeasured || harm.fraction() > MARGIN * theirs.fraction() {
                return Some(reason);
            }
        }

        if self.may_have_more_unseen_stale_reads(other) {
            return Some("waits for fewer replicas, so it may have more stale reads than these runs show");
        }

        if self.unavailability > MARGIN * other.unavailability {
            Some(WORSE[2])
        } else if self.other_permanent_harm > MARGIN * other.other_permanent_harm {
            Some("lost or resurrected more data")
        } else if is_slower(&self.pooled_fault_latencies, &other.pooled_fault_latencies) {
            Some("is slower during faults")
        } else if is_slower(&self.pooled_latencies, &other.pooled_latencies) {
            // The seed-by-seed comparison reflects the typical run, and would hide a few very bad ones.
            Some("only in a typical run: it is slower when all runs are pooled")
        } else if self.rank_key > other.rank_key {
            Some("is worse by the ranking criterion")
        } else {
            None
        }
    }

    /// If neither setting had a stale read, the runs cannot compare them, so only their configurations can. W need not
    /// be compared here, because a lower one is a weaker guarantee.
    fn may_have_more_unseen_stale_reads(&self, other: &SettingTotals<'_>) -> bool {
        let stale = [self, other].map(|setting| setting.harms[HarmKind::StaleReads as usize]);
        let are_unseen = stale.iter().all(|reads| reads.count == 0 && reads.operations > 0);
        let mut groups = self.contender.guarantees.iter().zip(&other.contender.guarantees);
        are_unseen
            && !self.rules_out_stale_reads
            && groups.any(|(own, theirs)| own.read_responses < theirs.read_responses)
    }
}

/// Returns whether any latency that both settings have exceeds the other's by more than the margin.
fn is_slower(latencies: &[Option<f64>], others: &[Option<f64>]) -> bool {
    let mut pairs = latencies.iter().zip(others).filter_map(|(latency, other)| latency.zip(*other));
    pairs.any(|(latency, other)| latency > MARGIN * other)
}

/// A group of settings that are compared with one another.
struct CompetingGroup<'a> {
    members: Vec<SettingTotals<'a>>,
    measures: &'a [ComparisonMetric],
    comparison: PairwiseComparison,
}

impl<'a> CompetingGroup<'a> {
    fn new(
        settings: &[usize],
        contenders: &'a [Contender],
        facts: &[SettingFacts],
        evidence: &Evidence,
        measures: &'a [ComparisonMetric],
        ranking: Option<&Ranking<'_>>,
    ) -> CompetingGroup<'a> {
        let runs: Vec<_> = settings.iter().map(|setting| &evidence.settings[*setting][..]).collect();
        let comparison = PairwiseComparison::new(
            measures.iter().map(|measure| build_criterion(measure, &runs)).collect(),
            settings.len(),
        );

        let mut members = Vec::new();
        for (&setting, samples) in settings.iter().zip(runs) {
            let harms = HarmKind::ALL
                .map(|kind| EventCount::sum(&samples.iter().filter_map(|run| run.harm(kind)).collect::<Vec<_>>()));
            let failure_rates: Vec<f64> = samples.iter().filter_map(|run| run.unavailability).collect();
            let mut pooled_latencies = Vec::new();
            let mut pooled_fault_latencies = Vec::new();
            for measure in measures {
                let ComparisonMetric::Latency(window, metric) = measure else { continue };
                let pooled = evidence.latencies.get(setting).and_then(|pooled| find_pooled(pooled, window, metric));
                let list = if *window == DURING { &mut pooled_fault_latencies } else { &mut pooled_latencies };
                list.push(pooled.map(|latency| latency.value));
            }
            let always_overlaps = contenders[setting].guarantees.iter().all(|group| group.overlaps);
            members.push(SettingTotals {
                number: setting as u32,
                rank_key: ranking.map_or(0.0, |ranking| ranking.key(setting)),
                contender: &contenders[setting],
                nodes: facts.get(setting).map(|facts| facts.nodes),
                rules_out_stale_reads: facts.get(setting).map_or(always_overlaps, |facts| facts.rules_out_stale_reads),
                harms,
                runs_with_loss: samples.iter().filter(|run| run.harms[HarmKind::LostWrites as usize].count > 0).count(),
                other_permanent_harm: samples
                    .iter()
                    .map(|run| run.other_permanent_harm as f64 / samples.len() as f64)
                    .sum(),
                unavailability: failure_rates.iter().sum::<f64>() / failure_rates.len().max(1) as f64,
                pooled_latencies,
                pooled_fault_latencies,
            });
        }
        CompetingGroup { members, measures, comparison }
    }

    /// Adds the group's settings to `frontier`. Returns whether unavailability is a reason why any setting is
    /// dominated.
    fn add_to_frontier(&self, frontier: &mut Frontier) -> bool {
        let members = &self.members;
        let scores: Vec<f64> = (0..members.len()).map(|member| self.comparison.score(member)).collect();
        let mut rivals: Vec<usize> = (0..members.len()).collect();
        rivals.sort_by(|a, b| scores[*a].total_cmp(&scores[*b]).then(a.cmp(b)));
        let dominators = (0..members.len()).map(|index| {
            let may_dominate =
                rivals.iter().copied().filter(|rival| members[*rival].dominance_blocker(&members[index]).is_none());
            may_dominate
                .filter(|rival| !self.comparison.advantages(*rival, index).is_empty())
                .take(MAX_DOMINATORS)
                .collect()
        });
        let dominators: Vec<Vec<usize>> = dominators.collect();
        let mut best = Vec::new();
        let mut cites_unavailability = false;
        for (index, by) in dominators.iter().enumerate() {
            let Some(cited) = by.iter().find(|rival| dominators[**rival].is_empty()).or(by.first()) else {
                best.push(&members[index]);
                frontier.trade_offs.extend(rivals.iter().rev().find_map(|rival| self.trade_off(*rival, index)));
                continue;
            };
            let mut by: Vec<u32> = by.iter().map(|rival| members[*rival].number).collect();
            by.sort();
            let advantages = self.comparison.advantages(*cited, index);
            cites_unavailability |= advantages
                .iter()
                .any(|advantage| self.measures[advantage.criterion] == ComparisonMetric::Unavailability);
            frontier.dominated.push(DominatedSetting {
                setting: members[index].number,
                by,
                text: self.dominance_reason(*cited, index),
            });
        }
        frontier.best.extend(best.iter().map(|member| member.number));
        let conditions = &members[0].contender.conditions;
        let qualifier = if conditions.is_empty() { String::new() } else { format!(" ({conditions})") };
        frontier.statements.push(match best.len() {
            0 => format!(
                "On the frontier{qualifier}: none (every setting is dominated by another, which is possible because \
                 small differences count as ties)"
            ),
            count if count == members.len() => {
                format!("On the frontier{qualifier}: all settings (none dominates another)")
            }
            _ => format!(
                "On the frontier{qualifier}: {}",
                truncated_list(best.iter().map(|member| member.contender.name.as_str()), 30)
            ),
        });
        cites_unavailability
    }

    fn trade_off(&self, rival: usize, index: usize) -> Option<TradeOff> {
        let faster = &self.members[rival];
        let member = &self.members[index];
        let weakness = faster.dominance_blocker(member)?;
        let is_latency = |advantage: &Advantage| {
            let measure = &self.measures[advantage.criterion];
            matches!(measure, ComparisonMetric::Latency(..)) && !measure.is_during_faults()
        };
        if !self.comparison.advantages(rival, index).iter().any(is_latency) {
            return None;
        }
        Some(TradeOff {
            setting: member.number,
            by: faster.number,
            text: format!("{} is faster than {}, but {weakness}", faster.contender.name, member.contender.name),
        })
    }

    /// Explains why `winner` dominates `loser`. Latencies are given as ratios, so that the text agrees with any table
    /// of them.
    fn dominance_reason(&self, winner: usize, loser: usize) -> String {
        let better = &self.members[winner];
        let worse = &self.members[loser];
        let reason = |advantage: Advantage| match &self.measures[advantage.criterion] {
            ComparisonMetric::Latency(window, metric) => {
                let (op, stat) = &OpClass::from_latency_metric(metric).expect("settings are compared by percentiles");
                let when = if *window == DURING { " during faults" } else { "" };
                let name =
                    format!("its typical {} {}{when} (including failures)", op.as_str(), percentile_label(*stat));
                let ratio = exp(advantage.log_ratio);
                if ratio < 2.0 {
                    format!("{name} is {:.0}% higher", 100.0 * (ratio - 1.0))
                } else {
                    format!("{name} is {} times as high", round_significant(ratio, 2))
                }
            }
            ComparisonMetric::Harm(kind) => {
                let [worse_count, better_count] =
                    [worse, better].map(|member| with_commas(member.harms[*kind as usize].count));
                // Lost writes come in rare bursts, so runs without any do not prove that a setting is safe.
                let is_uncertain = *kind == HarmKind::LostWrites && better.runs_with_loss < MIN_RUNS_WITH_EVENTS;
                let caveat = if is_uncertain { " (the latter may still lose data in rare bursts)" } else { "" };
                format!("it had {worse_count} {} vs {better_count}{caveat}", kind.words())
            }
            ComparisonMetric::Unavailability => {
                format!(
                    "its {UNAVAILABILITY} is {} vs {}",
                    precise_percent(worse.unavailability),
                    precise_percent(better.unavailability)
                )
            }
        };
        let reasons: Vec<String> = self.comparison.advantages(winner, loser).into_iter().map(reason).collect();
        format!("{} is dominated by {}: {}", worse.contender.name, better.contender.name, reasons.join("; "))
    }
}

/// Collects a metric from the runs of each setting, paired by seed.
fn build_criterion(measure: &ComparisonMetric, settings: &[&[RunMeasurements]]) -> Criterion {
    let seeds: BTreeSet<u64> = settings.iter().copied().flatten().map(|run| run.seed).collect();
    let mut numbers = Numbers::new();
    for runs in settings {
        numbers.push(seeds.iter().map(|seed| measure.value_in(run_with_seed(runs, *seed)?)).collect());
    }

    let kind = match measure {
        ComparisonMetric::Latency(DURING, _) => return Criterion::fault_latency(&numbers),
        ComparisonMetric::Latency(..) => return Criterion::latency(&numbers),
        ComparisonMetric::Harm(kind) => *kind,
        ComparisonMetric::Unavailability => HarmKind::FailedOperations,
    };
    let mut max_operations = Vec::new();
    for seed in seeds {
        let harms = settings.iter().filter_map(|runs| run_with_seed(runs, seed)?.harm(kind));
        max_operations.push(harms.map(|harm| harm.operations).max().unwrap_or(0));
    }
    Criterion::harm(&numbers, &max_operations)
}

fn run_with_seed(runs: &[RunMeasurements], seed: u64) -> Option<&RunMeasurements> {
    Some(&runs[runs.binary_search_by_key(&seed, |run| run.seed).ok()?])
}
