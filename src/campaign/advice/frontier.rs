//! The Pareto frontier of a sweep: the settings that no other is shown to dominate.
//!
//! One setting dominates another if it promises as much, did no more harm, is shown not to be slower, and is shown to be
//! better in something.

use std::collections::{BTreeMap, BTreeSet};

use super::axes::Contender;
pub use super::dominance::dominators;
use super::dominance::{Contest, Criterion, Lead, MARGIN};
use super::evidence::{Evidence, Latencies, Questions, Sample, WINDOWS, percentile, pooled_in};
use super::ranking::{RankBy, Ranking};
use crate::campaign::aggregate::{Aggregate, Numbers};
use crate::campaign::harms::HarmKind;
use crate::campaign::statistics::estimate::{Events, RUNS_WITH_EVENTS_MIN, SEEDS_MIN, TAIL};
use crate::encoding::{keyed, record};
use crate::kernel::math::exp;
use crate::kernel::sort;
use crate::measure::Metric;
use crate::measure::humanize::{pluralize, precise_percent, round_significant, truncated_list, with_commas};
use crate::measure::metrics::OpClass;
use crate::scenario::Loaded;

/// The maximum number of dominating settings listed per setting. Listing all would be quadratic in a large sweep.
const DOMINATORS_MAX: usize = 10;

const UNAVAILABILITY: &str = "unavailability";

record! {
    /// A setting that another setting dominates.
    #[derive(Clone, PartialEq, Eq, Debug)]
    pub struct DominatedSetting {
        /// Its number.
        pub setting: u32,
        /// The numbers of those that dominate it, at most ten.
        pub by: Vec<u32>,
        /// A sentence about it and one of those, which is on the frontier if any is.
        pub text: String,
    }
}

record! {
    /// A setting that stays on the frontier only because a faster setting guarantees less or did more harm.
    #[derive(Clone, PartialEq, Eq, Debug)]
    #[non_exhaustive]
    pub struct TradeOff {
        /// Its number.
        pub setting: u32,
        /// The number of the faster one.
        pub by: u32,
        /// The trade-off as a sentence.
        pub text: String,
    }
}

record! {
    /// The Pareto frontier: the settings that no other setting dominates.
    #[derive(Clone, PartialEq, Eq, Debug, Default)]
    pub struct Frontier {
        /// What they are compared by, as files call it.
        pub of: Vec<String>,
        /// The window in which latency is compared.
        pub window: &'static str,
        /// Their numbers.
        pub best: Vec<u32>,
        /// The others.
        pub dominated: Vec<DominatedSetting>,
        /// False if there are too few seeds or no latency, so that nothing could be compared.
        pub conclusive: bool [Later],
        /// Why slower settings are on it.
        pub trade_offs: Vec<TradeOff> [Later],
        /// Which are on the frontier: a sentence for each group of settings that are compared with one another.
        pub statements: Vec<String> [Later],
        /// What to know about the comparison.
        pub notes: Vec<String> [Later],
    }
}

// `Frontier::window` is the only `&'static str` in result files, so any such string is decoded as a window name.
keyed!(&'static str, WINDOWS, std::convert::identity::<&str>);

/// Compares the settings of a finished sweep. `None` if no two of them compete.
///
/// # Errors
/// A row cannot be read.
pub fn frontier(loaded: &Loaded, aggregate: &Aggregate) -> Result<Option<Frontier>, String> {
    let questions = Questions { requirements: &[], rank_by: None };
    let evidence = Evidence::from_aggregate(aggregate, loaded.settings.len(), questions, TAIL)
        .map_err(|error| error.to_string())?;
    let seed = aggregate.seeds().first().copied().unwrap_or(loaded.base.seed.0);
    Ok(Frontier::of(&Contender::all(loaded, seed)?, &evidence))
}

impl Frontier {
    /// Computes the Pareto frontier. `None` if no two settings compete, if a setting has no run, or if nothing was
    /// measured.
    #[doc(hidden)]
    pub fn of(contenders: &[Contender], evidence: &Evidence) -> Option<Frontier> {
        Frontier::ranked(contenders, evidence, None)
    }

    /// Computes the frontier, where a setting cannot dominate another that ranks better according to `by`.
    pub(crate) fn ranked(contenders: &[Contender], evidence: &Evidence, by: Option<&RankBy>) -> Option<Frontier> {
        let ranking = by.map(|_| Ranking::new(contenders, evidence, by));
        let groups = groups(contenders);
        let latencies = Latencies::common_to(&evidence.settings);
        let measures = Measure::all(&latencies, evidence);
        // The best setting in one case is no advice for the others.
        let has_cases = contenders.iter().any(|contender| contender.case.is_some());
        if has_cases || groups.is_empty() || measures.is_empty() || evidence.settings.iter().any(Vec::is_empty) {
            return None;
        }
        let seeds = evidence.settings.iter().map(Vec::len).max().unwrap_or(0);
        let obstacle = if latencies.metrics.is_empty() {
            Some("the runs have too few operations to compare latency".into())
        } else if seeds < SEEDS_MIN {
            Some(format!("it takes {SEEDS_MIN} seeds to compare settings, not {seeds}"))
        } else {
            None
        };
        let of = measures.iter().map(Measure::column).collect();
        let mut found =
            Frontier { of, window: latencies.window, conclusive: obstacle.is_none(), ..Frontier::default() };
        if let Some(obstacle) = obstacle {
            found.best = groups.iter().flatten().map(|setting| *setting as u32).collect();
            found.statements.push(format!("No frontier: {obstacle}"));
        } else {
            let mut cites_unavailability = false;
            for members in &groups {
                cites_unavailability |=
                    Group::new(members, contenders, evidence, &measures, ranking.as_ref()).compare(&mut found);
            }
            found.notes = notes(&latencies, seeds);
            if cites_unavailability {
                found
                    .notes
                    .insert(1, format!("{UNAVAILABILITY} is the share of operations that fail in the worst fault"));
            }
        }
        sort::ascending(&mut found.best);
        sort::by_key(&mut found.dominated, |index| index.setting);
        sort::by_key(&mut found.trade_offs, |index| index.setting);
        Some(found)
    }
}

fn notes(latencies: &Latencies, seeds: usize) -> Vec<String> {
    let rule = format!(
        "a setting dominates another if it promises as much, did no more harm, is not slower, and is more than 5% better \
         in something, at 95 % confidence over {}",
        pluralize(seeds, "seed")
    );
    [vec![format!("latency is compared {}", latencies.window_phrase())], latencies.notes.clone(), vec![rule]].concat()
}

/// Groups the settings that have equal conditions, in order. Groups with a single setting are dropped.
fn groups(contenders: &[Contender]) -> Vec<Vec<usize>> {
    let mut groups: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (setting, contender) in contenders.iter().enumerate() {
        groups.entry(&contender.conditions).or_default().push(setting);
    }
    let mut groups: Vec<Vec<usize>> = groups.into_values().filter(|members| members.len() > 1).collect();
    sort::ascending(&mut groups);
    groups
}

/// A metric by which settings are compared.
#[derive(Clone, PartialEq, Debug)]
enum Measure {
    Latency(&'static str, Metric),
    Harm(HarmKind),
    Unavailability,
}

impl Measure {
    fn all(latencies: &Latencies, evidence: &Evidence) -> Vec<Measure> {
        let any = |measure: &Measure, is_wanted: fn(f64) -> bool| {
            evidence.settings.iter().flatten().any(|sample| measure.value_in(sample).is_some_and(is_wanted))
        };
        let times = latencies.metrics.iter().map(|metric| Measure::Latency(latencies.window, metric.clone()));
        // Compare lost writes only if there are any: each added criterion makes the significance test stricter.
        let lost = Some(Measure::Harm(HarmKind::LostWrites)).filter(|lost| any(lost, |share| share > 0.0));
        let others = [Measure::Harm(HarmKind::StaleReads), Measure::Unavailability];
        times.chain(lost).chain(others.into_iter().filter(|measure| any(measure, |_| true))).collect()
    }

    fn value_in(&self, sample: &Sample) -> Option<f64> {
        match self {
            Measure::Latency(window, metric) => sample.latency(window, metric),
            Measure::Harm(kind) => sample.harm(*kind).map(Events::fraction),
            Measure::Unavailability => sample.unavailability,
        }
    }

    fn column(&self) -> String {
        match self {
            Measure::Latency(_, metric) => metric.column(),
            Measure::Harm(HarmKind::LostWrites) => Metric::LostFraction.column(),
            Measure::Harm(_) => Metric::StaleFraction.column(),
            Measure::Unavailability => UNAVAILABILITY.into(),
        }
    }
}

/// A setting with the totals by which it is compared within its group.
struct Member<'a> {
    number: u32,
    contender: &'a Contender,
    /// The total of each harm over all runs, in the order of [`HarmKind::ALL`].
    harms: [Events; 3],
    runs_with_loss: usize,
    /// See [`Ranking::key`].
    rank_key: f64,
    /// The mean of [`Sample::other_damage`] over the runs.
    other_damage: f64,
    /// The mean over the runs.
    unavailability: f64,
    /// The compared latencies of all its runs together.
    pooled: Vec<Option<f64>>,
}

impl Member<'_> {
    /// The reason why this setting cannot dominate `other`, however fast its typical run is.
    fn shortfall(&self, other: &Member<'_>) -> Option<&'static str> {
        const WORSE: [&str; 3] = ["lost more writes", "had more stale reads", "had more failed operations"];
        if let Some(shortfall) = self.contender.shortfall(other.contender) {
            return Some(shortfall);
        }
        for ((harm, others), complaint) in self.harms.iter().zip(&other.harms).zip(WORSE) {
            // What was not measured is not known to be harmless.
            let is_unmeasured = harm.operations == 0 && others.operations > 0;
            if is_unmeasured || harm.fraction() > MARGIN * others.fraction() {
                return Some(complaint);
            }
        }

        // Ratios of typical runs would hide a few ruined ones.
        let mut pooled = self.pooled.iter().zip(&other.pooled).filter_map(|(latency, others)| latency.zip(*others));
        if self.unavailability > MARGIN * other.unavailability {
            Some(WORSE[2])
        } else if self.other_damage > MARGIN * other.other_damage {
            Some("lost or resurrected more data")
        } else if pooled.any(|(latency, others)| latency > MARGIN * others) {
            Some("is slower over all runs together")
        } else if self.rank_key > other.rank_key {
            Some("costs more by what settings are ranked by")
        } else {
            None
        }
    }
}

/// Settings that compete.
struct Group<'a> {
    members: Vec<Member<'a>>,
    measures: &'a [Measure],
    contest: Contest,
}

impl<'a> Group<'a> {
    fn new(
        settings: &[usize],
        contenders: &'a [Contender],
        evidence: &Evidence,
        measures: &'a [Measure],
        ranking: Option<&Ranking<'_>>,
    ) -> Group<'a> {
        let runs: Vec<_> = settings.iter().map(|setting| &evidence.settings[*setting][..]).collect();
        let contest = Contest::new(measures.iter().map(|measure| criterion(measure, &runs)).collect(), settings.len());

        let mut members = Vec::new();
        for (&setting, samples) in settings.iter().zip(runs) {
            let harms = HarmKind::ALL
                .map(|kind| Events::sum(&samples.iter().filter_map(|run| run.harm(kind)).collect::<Vec<_>>()));
            let shares: Vec<f64> = samples.iter().filter_map(|run| run.unavailability).collect();
            let pooled = measures.iter().map(|measure| match measure {
                Measure::Latency(window, metric) => {
                    Some(pooled_in(evidence.latencies.get(setting)?, window, metric)?.value)
                }
                _ => None,
            });
            members.push(Member {
                number: setting as u32,
                rank_key: ranking.map_or(0.0, |ranking| ranking.key(setting)),
                contender: &contenders[setting],
                harms,
                runs_with_loss: samples.iter().filter(|run| run.harms[HarmKind::LostWrites as usize].count > 0).count(),
                other_damage: samples.iter().map(|run| run.other_damage as f64 / samples.len() as f64).sum(),
                unavailability: shares.iter().sum::<f64>() / shares.len().max(1) as f64,
                pooled: pooled.collect(),
            });
        }
        Group { members, measures, contest }
    }

    /// Adds the group's settings to `frontier`. Returns whether unavailability is a reason why any setting is
    /// dominated.
    fn compare(&self, frontier: &mut Frontier) -> bool {
        let members = &self.members;
        let scores: Vec<f64> = (0..members.len()).map(|member| self.contest.score(member)).collect();
        let mut rivals: Vec<usize> = (0..members.len()).collect();
        sort::by(&mut rivals, |a, b| scores[*a].total_cmp(&scores[*b]).then(a.cmp(b)));
        let dominators = (0..members.len()).map(|index| {
            let may_dominate =
                rivals.iter().copied().filter(|rival| members[*rival].shortfall(&members[index]).is_none());
            may_dominate.filter(|rival| !self.contest.leads(*rival, index).is_empty()).take(DOMINATORS_MAX).collect()
        });
        let dominators: Vec<Vec<usize>> = dominators.collect();
        let mut best = Vec::new();
        let mut cites_unavailability = false;
        for (index, by) in dominators.iter().enumerate() {
            let Some(named) = by.iter().find(|rival| dominators[**rival].is_empty()).or(by.first()) else {
                best.push(&members[index]);
                frontier.trade_offs.extend(rivals.iter().rev().find_map(|rival| self.trade_off(*rival, index)));
                continue;
            };
            let mut by: Vec<u32> = by.iter().map(|rival| members[*rival].number).collect();
            sort::ascending(&mut by);
            let leads = self.contest.leads(*named, index);
            cites_unavailability |= leads.iter().any(|lead| self.measures[lead.criterion] == Measure::Unavailability);
            frontier.dominated.push(DominatedSetting {
                setting: members[index].number,
                by,
                text: self.reason(*named, index),
            });
        }
        frontier.best.extend(best.iter().map(|member| member.number));
        let conditions = &members[0].contender.conditions;
        let of = if conditions.is_empty() { String::new() } else { format!(" ({conditions})") };
        frontier.statements.push(match best.len() {
            0 => format!("On the frontier{of}: none, each is dominated by another"),
            all if all == members.len() => format!("On the frontier{of}: all settings, none dominates another"),
            _ => format!(
                "On the frontier{of}: {}",
                truncated_list(best.iter().map(|member| member.contender.name.as_str()), 30)
            ),
        });
        cites_unavailability
    }

    fn trade_off(&self, rival: usize, index: usize) -> Option<TradeOff> {
        let faster = &self.members[rival];
        let member = &self.members[index];
        let shortfall = faster.shortfall(member)?;
        let is_of_latency = |lead: &Lead| matches!(self.measures[lead.criterion], Measure::Latency(..));
        if !self.contest.leads(rival, index).iter().any(is_of_latency) {
            return None;
        }
        Some(TradeOff {
            setting: member.number,
            by: faster.number,
            text: format!("{} is faster than {}, but {shortfall}", faster.contender.name, member.contender.name),
        })
    }

    /// Latencies are given as ratios, so that the sentence agrees with any table of them.
    fn reason(&self, winner: usize, loser: usize) -> String {
        let better = &self.members[winner];
        let worse = &self.members[loser];
        let reason = |lead: Lead| match &self.measures[lead.criterion] {
            Measure::Latency(_, metric) => {
                let (op, stat) = &OpClass::from_latency_metric(metric).expect("settings are compared by percentiles");
                let name = format!("in a typical run its {} {} with failures", op.as_str(), percentile(*stat));
                let ratio = exp(lead.log_ratio);
                if ratio < 2.0 {
                    format!("{name} is {:.0}% higher", 100.0 * (ratio - 1.0))
                } else {
                    format!("{name} is {} times as high", round_significant(ratio, 2))
                }
            }
            Measure::Harm(kind) => {
                let [of_worse, others] = [worse, better].map(|member| with_commas(member.harms[*kind as usize].count));
                // Lost writes come in rare bursts, so runs without any do not prove that a setting is safe.
                let is_unsure = *kind == HarmKind::LostWrites && better.runs_with_loss < RUNS_WITH_EVENTS_MIN;
                let caveat = if is_unsure { " (these seeds may have missed a rare large loss)" } else { "" };
                format!("{of_worse} {} against {others}{caveat}", kind.words())
            }
            Measure::Unavailability => {
                format!(
                    "{UNAVAILABILITY} {} against {}",
                    precise_percent(worse.unavailability),
                    precise_percent(better.unavailability)
                )
            }
        };
        let reasons: Vec<String> = self.contest.leads(winner, loser).into_iter().map(reason).collect();
        format!("{} is dominated by {}: {}", worse.contender.name, better.contender.name, reasons.join(", "))
    }
}

/// A measure in the runs of each setting, paired by seed.
fn criterion(measure: &Measure, settings: &[&[Sample]]) -> Criterion {
    let seeds: BTreeSet<u64> = settings.iter().copied().flatten().map(|sample| sample.seed).collect();
    let mut numbers = Numbers::new();
    for runs in settings {
        numbers.push(seeds.iter().map(|seed| measure.value_in(run_with_seed(runs, *seed)?)).collect());
    }

    let kind = match measure {
        Measure::Latency(..) => return Criterion::latency(&numbers),
        Measure::Harm(kind) => *kind,
        Measure::Unavailability => HarmKind::FailedOperations,
    };
    let mut most_operations = Vec::new();
    for seed in seeds {
        let harms = settings.iter().filter_map(|runs| run_with_seed(runs, seed)?.harm(kind));
        most_operations.push(harms.map(|harm| harm.operations).max().unwrap_or(0));
    }
    Criterion::harm(&numbers, &most_operations)
}

fn run_with_seed(runs: &[Sample], seed: u64) -> Option<&Sample> {
    Some(&runs[runs.binary_search_by_key(&seed, |run| run.seed).ok()?])
}
