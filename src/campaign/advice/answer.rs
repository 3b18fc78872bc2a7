//! Which settings meet all bounds, cheapest first.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use std::cmp::Ordering;
use std::collections::BTreeSet;

use super::axes::Contender;
pub use super::bounds::{Bound, BoundFit, Fit};
use super::bounds::{Look, Reading, Requirement, subject};
use super::estimate::{SEEDS_MIN, TAIL, mean_and_error};
use super::evidence::{Evidence, Sample};
use super::harms::unseen;
use super::load_limit::LoadLimit;
use super::wording::{beside, count, counted, limit, list, share};
use crate::campaign::Status;
use crate::check::evaluate::median;
use crate::check::expectation::Query;
use crate::encoding::record;
use crate::kernel::sort;
use crate::measure::Metric;
use crate::measure::metrics::Unit;

record! {
    /// The settings of a sweep, judged by its bounds.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct Answer {
        /// The answer in one sentence.
        pub statement: String,
        /// The number of the first setting that meets all bounds; one for each load if the load varies. Empty if none meets
        /// them, or if only the load varies.
        pub best: Vec<usize>,
        /// What orders the settings, in words; empty if they cost the same.
        pub order: String,
        pub bounds: Vec<Bound>,
        /// Those that meet all bounds, then the undecided ones, then those that fail; each of them in `order`.
        pub settings: Vec<SettingFit>,
        /// How sure the verdicts are.
        pub notes: Vec<String>,
        /// In a sweep over load, between which loads the bounds break.
        pub load_limits: Vec<LoadLimit> [Later],
    }
}

record! {
    /// The verdict on one setting.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct SettingFit {
        /// Its number.
        pub setting: usize,
        /// `N=3 R=1 W=2`.
        pub name: String,
        /// The worst of its verdicts.
        pub fit: Fit,
        pub seeds: usize,
        /// The bounds that it breaks, that are open, or that it meets only on average.
        pub text: String,
        /// One for each of [`Answer::bounds`].
        pub bounds: Vec<BoundFit>,
    }
}

impl Answer {
    /// The settings with this verdict, in order.
    pub fn with(&self, fit: Fit) -> impl Iterator<Item = &SettingFit> {
        self.settings.iter().filter(move |setting| setting.fit == fit)
    }

    /// Passed if some setting meets the bounds, violated if all fail.
    pub(crate) fn status(&self) -> Status {
        match self.settings.first().map(|setting| setting.fit) {
            Some(Fit::Meets) => Status::Passed,
            Some(Fit::Fails) => Status::Violated,
            Some(Fit::Undecided) | None => Status::Inconclusive,
        }
    }

    /// The setting to take: the first of [`Answer::best`].
    pub fn choice(&self) -> Option<&SettingFit> {
        self.settings.iter().find(|setting| self.best.first() == Some(&setting.setting))
    }
}

/// Judges settings by bounds, after each of some numbers of seeds. A verdict that one look has reached is final.
#[derive(Clone, Debug)]
pub struct Trial<'a> {
    requirements: &'a [Requirement],
    /// Empty for one look at all the seeds that a setting has.
    looks: Vec<usize>,
    tail: f64,
}

impl<'a> Trial<'a> {
    /// The chance of an error is divided among all settings, bounds and looks (Bonferroni).
    pub fn new(requirements: &'a [Requirement], settings: usize, looks: Vec<usize>) -> Trial<'a> {
        let bounds = requirements.iter().filter(|requirement| requirement.query().is_some()).count();
        let tail = TAIL / (settings * bounds * looks.len().max(1)).max(1) as f64;
        Trial { requirements, looks, tail }
    }

    /// The verdicts on a setting, and how many seeds it should have: more than it has if a verdict is still open.
    pub fn judge(&self, samples: &[Sample]) -> (Vec<Fit>, usize) {
        let looks = if self.looks.is_empty() { &[samples.len()][..] } else { &self.looks };
        let (mut fits, mut seeds) = (vec![Fit::Undecided; self.requirements.len()], 0);
        for look in looks {
            seeds = *look;
            let Some(samples) = samples.get(..seeds) else { break };
            let mut is_stuck = false;
            for (bound, fit) in fits.iter_mut().enumerate().filter(|(_, fit)| **fit == Fit::Undecided) {
                let found = self.look(bound, samples, Some(look) == looks.last());
                *fit = found.verdict.fit;
                is_stuck |= found.is_stuck;
            }
            if is_stuck || fits.iter().max() != Some(&Fit::Undecided) {
                break;
            }
        }
        (fits, seeds)
    }

    fn look(&self, bound: usize, samples: &[Sample], is_last: bool) -> Look {
        let readings: Vec<Reading> = samples.iter().map(|sample| sample.readings[bound]).collect();
        self.requirements[bound].look(&readings, self.tail, is_last)
    }

    /// The answer from all runs.
    pub fn answer(&self, contenders: &[Contender], evidence: &Evidence, rank_by: Option<&Query>) -> Answer {
        let ranking = Ranking::new(contenders, evidence, rank_by);
        let mut quiet_seeds: Option<usize> = None;
        let mut settings = Vec::new();
        for (setting, (contender, samples)) in contenders.iter().zip(&evidence.settings).enumerate() {
            let (fits, _) = self.judge(samples);
            let fit = fits.iter().copied().max().unwrap_or(Fit::Undecided);
            let mut looks: Vec<Look> = (0..fits.len()).map(|bound| self.look(bound, samples, true)).collect();
            looks.iter_mut().zip(fits).for_each(|(look, fit)| look.verdict.fit = fit);
            if fit == Fit::Meets && looks.iter().any(|look| look.rare == Some(0)) {
                quiet_seeds = Some(quiet_seeds.map_or(samples.len(), |seeds| seeds.min(samples.len())));
            }
            let (text, bounds) = (self.text(fit, &looks, samples.len()), looks.into_iter().map(|look| look.verdict));
            let name = contender.name.clone();
            settings.push(SettingFit { setting, name, fit, seeds: samples.len(), text, bounds: bounds.collect() });
        }
        sort::by(&mut settings, |a, b| {
            a.fit.cmp(&b.fit).then(ranking.compare(a.setting, b.setting)).then(a.setting.cmp(&b.setting))
        });
        let loads: BTreeSet<&str> = contenders.iter().map(|contender| contender.load.as_str()).collect();
        let mut served = BTreeSet::new();
        let best = settings.iter().filter(|one| one.fit == Fit::Meets && served.insert(&contenders[one.setting].load));
        let only_load_varies = loads.len() > 1 && loads.len() == contenders.len();
        let mut answer = Answer {
            statement: String::new(),
            best: best.map(|one| one.setting).filter(|_| !only_load_varies).collect(),
            order: ranking.order(),
            bounds: self.requirements.iter().map(|requirement| requirement.bound.clone()).collect(),
            settings,
            notes: notes(quiet_seeds, rank_by.filter(|_| ranking.by.is_none())),
            load_limits: Vec::new(),
        };
        answer.statement = self.statement(&answer, &ranking, loads.len() > 1);
        answer
    }

    fn statement(&self, answer: &Answer, ranking: &Ranking<'_>, load_varies: bool) -> String {
        let bounds = match answer.bounds.len() {
            1 => "the bound".to_string(),
            2 => "both bounds".into(),
            all => format!("all {all} bounds"),
        };
        let [meeting, undecided, _] = Fit::ALL.map(|fit| answer.with(fit).count());
        let has_order = !answer.order.is_empty() && !load_varies;
        if let Some(best) = answer.choice().filter(|_| has_order) {
            let others = |fit: Fit, place: Ordering, words: &str| {
                let others = answer.with(fit).filter(|one| one.setting != best.setting);
                let others = others.filter(|one| ranking.compare(one.setting, best.setting) == place);
                let names = list(others.map(|one| one.name.as_str()), 3);
                if names.is_empty() { names } else { format!("; {words}: {names}") }
            };
            let (claim, tied, ahead) = match ranking.by {
                Some(_) => (format!("has the {} of the settings that meet", answer.order), "as good", "better"),
                None => ("is the cheapest setting that meets".into(), "as cheap", "cheaper"),
            };
            let ahead = others(Fit::Undecided, Ordering::Less, &format!("{ahead} but undecided"));
            return format!("{} {claim} {bounds}{}{ahead}", best.name, others(Fit::Meets, Ordering::Equal, tied));
        }
        let all = counted(answer.settings.len(), "setting");
        let seeds = answer.settings.iter().map(|one| one.seeds).max().unwrap_or(0);
        let is_within = |one: &&SettingFit| {
            one.bounds
                .iter()
                .zip(self.requirements)
                .all(|(fit, bound)| fit.value.is_some_and(|value| bound.allows(value)))
        };
        let so_far = answer.with(Fit::Undecided).find(is_within).filter(|_| has_order);
        let so_far = so_far.map_or(String::new(), |one| format!("; {} is the first within {bounds} so far", one.name));
        match (meeting, undecided) {
            (0, 0) => format!("No setting meets {bounds}"),
            (0, _) if seeds < SEEDS_MIN => {
                format!("No verdict from {}, {SEEDS_MIN} are needed{so_far}", counted(seeds, "seed"))
            }
            (0, _) => {
                format!("No setting is shown to meet {bounds}: {} of {all} undecided{so_far}", count(undecided as u64))
            }
            (1, _) => format!("1 of {all} meets {bounds}"),
            _ => format!("{} of {all} meet {bounds}", count(meeting as u64)),
        }
    }

    /// What decides the verdict on a setting.
    fn text(&self, fit: Fit, looks: &[Look], seeds: usize) -> String {
        let phrases = looks.iter().zip(self.requirements).filter(|(look, _)| look.verdict.fit == fit);
        let phrases = phrases.filter_map(|(look, requirement)| self.phrase(requirement, look, seeds));
        let text = phrases.collect::<Vec<_>>().join("; ");
        if text.is_empty() && fit == Fit::Undecided { "within the bounds so far".into() } else { text }
    }

    fn phrase(&self, requirement: &Requirement, look: &Look, seeds: usize) -> Option<String> {
        let BoundFit { fit, value, low, high, violated_runs, note } = &look.verdict;
        let name = self.short_name(requirement);
        let violated = format!("violated in {} of {}", count(*violated_runs as u64), counted(seeds, "run"));
        if *fit == Fit::Meets {
            let on_average = (*violated_runs > 0).then(|| format!("meets it on average; {violated}"));
            let parts: Vec<String> =
                on_average.into_iter().chain(look.rare.filter(|with| *with > 0).map(|_| note.clone())).collect();
            return (!parts.is_empty()).then(|| format!("{name}: {}", parts.join(", ")));
        }
        let Some(value) = value.filter(|_| *fit == Fit::Fails || !look.is_stuck) else {
            return Some(format!("{name}: {note}"));
        };
        let measured = requirement.query().zip(requirement.bound.limit).filter(|_| !requirement.forbids_any());
        let Some((query, bound)) = measured else {
            return (*violated_runs > 0).then(|| format!("{}: {violated}", requirement.bound.text));
        };
        let unit = query.metric.unit();
        let (shown, limit) = (|value: f64| beside(value, bound, unit), limit(bound, unit));
        let side = if requirement.bound.is_upper { "above" } else { "below" };
        match (fit, low.zip(*high)) {
            (Fit::Fails, _) if value == f64::INFINITY => Some(format!("{name}: never reached in some runs")),
            (Fit::Fails, _) if value == bound => Some(format!("{name} is exactly {limit}")),
            (Fit::Fails, _) => Some(format!("{name} {} is {side} {limit}", shown(value))),
            (_, Some((low, high))) if seeds >= SEEDS_MIN => (!requirement.allows(low) || !requirement.allows(high))
                .then(|| {
                    format!(
                        "{name} {} [{}, {}] may be on either side of {limit}",
                        shown(value),
                        shown(low),
                        shown(high)
                    )
                }),
            _ => (!requirement.allows(value)).then(|| format!("{name} {} is {side} {limit} so far", shown(value))),
        }
    }

    /// The metric alone, unless another bound has it in another window.
    fn short_name(&self, requirement: &Requirement) -> String {
        let Some(query) = requirement.query() else { return requirement.bound.text.clone() };
        let mut others = self.requirements.iter().filter_map(Requirement::query);
        match others.any(|other| other.metric == query.metric && other != query) {
            true => subject(query),
            false => query.metric.to_string(),
        }
    }
}

fn notes(quiet_seeds: Option<usize>, unranked: Option<&Query>) -> Vec<String> {
    let level = "verdicts are about shares of all runs together and geometric means of times, at 95 % confidence for all \
                 of them together";
    let quiet = quiet_seeds.map(|seeds| {
        format!("what {} did not show may still come in up to {} of runs", counted(seeds, "run"), share(unseen(seeds)))
    });
    let unranked = unranked.map(|query| format!("settings are not ranked by {}: no data", subject(query)));
    std::iter::once(level.to_string()).chain(quiet).chain(unranked).collect()
}

/// The order of settings with the same verdict.
struct Ranking<'a> {
    by: Option<&'a Query>,
    /// By setting; smaller comes first.
    keys: Vec<(f64, (u32, u32))>,
}

impl<'a> Ranking<'a> {
    fn new(contenders: &[Contender], evidence: &Evidence, by: Option<&'a Query>) -> Ranking<'a> {
        let by = by.filter(|_| evidence.settings.iter().flatten().any(|sample| sample.rank.is_some()));
        let key = |samples: &[Sample], query: &Query| {
            let values: Vec<f64> = samples.iter().filter_map(|sample| sample.rank).collect();
            // A median would hide a harm.
            let value = match query.metric.unit() {
                _ if values.is_empty() => return f64::INFINITY,
                Unit::Ms => median(&values),
                _ => mean_and_error(&values).0,
            };
            if is_more_better(&query.metric) { -value } else { value }
        };
        let keys = contenders.iter().zip(&evidence.settings);
        let keys = keys.map(|(contender, samples)| (by.map_or(0.0, |query| key(samples, query)), contender.cost()));
        Ranking { by, keys: keys.collect() }
    }

    fn compare(&self, a: usize, b: usize) -> Ordering {
        self.keys[a].0.total_cmp(&self.keys[b].0).then(self.keys[a].1.cmp(&self.keys[b].1))
    }

    fn order(&self) -> String {
        match self.by {
            Some(query) if is_more_better(&query.metric) => format!("highest {}", subject(query)),
            Some(query) => format!("lowest {}", subject(query)),
            None if self.keys.windows(2).all(|pair| pair[0] == pair[1]) => String::new(),
            None => "fewest copies, then fewest answers waited for".into(),
        }
    }
}

fn is_more_better(metric: &Metric) -> bool {
    matches!(
        metric,
        Metric::Count(_)
            | Metric::Rate(_)
            | Metric::Goodput(_)
            | Metric::Success(_)
            | Metric::SuccessWorst(_)
            | Metric::FreshAt(_)
            | Metric::WithinVersions(_)
            | Metric::WithinVersionsAt(..)
            | Metric::CopiesAtAck(_)
            | Metric::CopiesMin
            | Metric::CopiesEndMin
            | Metric::Efficiency(_)
            | Metric::LoadJain(_)
            | Metric::GossipAgreementMin
            | Metric::GossipAgreementEnd
    )
}
