//! Determines which settings meet all bounds, and recommends the cheapest or best-ranked one.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use std::cmp::Ordering;
use std::collections::BTreeSet;

use dynamo_sim_core::measure::humanize::{
    distinct_from_limit, pluralize, precise_percent, truncated_list, with_commas,
};
use dynamo_sim_data::encoding::is_default;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::axes::Contender;
pub use super::bounds::{Bound, BoundFit, Fit};
use super::bounds::{Reading, format_query, is_guaranteed_zero};
use super::cases;
use super::cases::group_by_candidate;
use super::evidence::Evidence;
use super::load_limit::{LoadLimit, load_limits};
use super::ranking::{RankBy, Ranking};
use super::sequential_test::SequentialTest;
use crate::harms::total::few_seeds_warning;
use crate::runs::status::Status;
use crate::statistics::estimate::MIN_SEEDS;

/// The settings of a sweep, evaluated against its bounds.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
#[doc(alias = "Recommendation")]
pub struct Answer {
    /// The answer in one sentence.
    pub statement: String,
    /// The number of the best-ranked setting that meets all bounds, one per load if the load varies. Empty if no
    /// setting meets them, only the load varies, or there are too few samples to rank.
    pub best: Vec<usize>,
    /// A description of the ranking; empty if all settings cost the same.
    pub order: String,
    pub bounds: Vec<Bound>,
    /// The passing settings, then the undecided, then the failing ones, each group ranked by `order`.
    pub settings: Vec<SettingFit>,
    /// Notes on the confidence of the verdicts.
    pub notes: Vec<String>,
    /// In a sweep over load, the loads between which the bounds start to fail.
    #[serde(default)]
    pub load_limits: Vec<LoadLimit>,
    /// Reasons why the answer may be too optimistic, such as few seeds, or runs that end before recovery from a
    /// fault.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// Whether no setting meets the bounds yet, and more seeds may change that. Since format 15.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "is_default")]
    pub needs_more_seeds: bool,
    /// The best-ranked setting whose values are within the bounds so far, if no setting is confirmed to meet them.
    /// `statement` names it. Since format 15.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub best_so_far: Option<usize>,
}

/// The verdict on one setting.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
#[doc(alias = "SettingVerdict")]
pub struct SettingFit {
    /// The setting's number.
    pub setting: usize,
    /// The setting's name, such as `N=3 R=1 W=2`.
    pub name: String,
    /// The worst verdict on any bound.
    pub fit: Fit,
    pub seeds: usize,
    /// A description of the bounds that fail, are undecided, or are violated by individual runs.
    pub text: String,
    /// One verdict for each of [`Answer::bounds`].
    pub bounds: Vec<BoundFit>,
    /// Whether `choose` spent the remaining seeds on another setting. Since format 8.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "is_default")]
    pub unconfirmed: bool,
    /// The first reason in `text`, if it has several. Since format 9.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_reason: Option<String>,
}

impl SettingFit {
    /// Returns whether the setting is undecided because `choose` spent the remaining seeds on another setting.
    pub fn is_unconfirmed(&self) -> bool {
        self.unconfirmed
    }
}

impl Answer {
    /// Returns the settings with this verdict, in order.
    pub fn with(&self, fit: Fit) -> impl Iterator<Item = &SettingFit> {
        self.settings.iter().filter(move |setting| setting.fit == fit)
    }

    /// Returns whether a setting meets all bounds defined by one expectation.
    pub(crate) fn is_met(&self, expectation: usize, setting: usize) -> bool {
        let fits = self.fits(expectation, setting);
        !fits.is_empty() && fits.iter().all(|fit| *fit == Fit::Meets)
    }

    fn fits(&self, expectation: usize, setting: usize) -> Vec<Fit> {
        let Some(entry) = self.settings.iter().find(|entry| entry.setting == setting) else { return Vec::new() };
        let mut fits = Vec::new();
        for (bound, verdict) in self.bounds.iter().zip(&entry.bounds) {
            if bound.expectation == expectation {
                fits.push(verdict.fit);
            }
        }
        fits
    }

    /// Returns the recommended setting: the first of [`Answer::best`].
    pub fn choice(&self) -> Option<&SettingFit> {
        self.settings.iter().find(|setting| self.best.first() == Some(&setting.setting))
    }
}

/// The methods of [`Answer`] that the root crate does not export.
pub trait AnswerExt {
    /// Returns `Passed` if some setting meets the bounds, `Violated` if all fail, and otherwise `Inconclusive`.
    fn status(&self) -> Status;

    fn is_violated(&self, expectation: usize, setting: usize) -> bool;

    /// Returns whether the answer only says that there are too few seeds for a verdict.
    fn has_too_few_seeds(&self) -> bool;
}

impl AnswerExt for Answer {
    fn status(&self) -> Status {
        match self.settings.first().map(|setting| setting.fit) {
            Some(Fit::Meets) => Status::Passed,
            Some(Fit::Fails) => Status::Violated,
            Some(Fit::Undecided) | None => Status::Inconclusive,
        }
    }

    fn is_violated(&self, expectation: usize, setting: usize) -> bool {
        self.fits(expectation, setting).contains(&Fit::Fails)
    }

    fn has_too_few_seeds(&self) -> bool {
        self.status() == Status::Inconclusive
            && self.load_limits.is_empty()
            && self.settings.iter().all(|setting| setting.seeds < MIN_SEEDS)
    }
}

/// Evaluates and ranks all settings, using all their runs.
pub(crate) fn build_answer(
    test: &SequentialTest<'_>,
    contenders: &[Contender],
    evidence: &Evidence,
    rank_by: Option<&RankBy>,
) -> Answer {
    let ranking = Ranking::new(contenders, evidence, rank_by);
    let mut settings = Vec::new();
    let mut lacks_only_seeds = Vec::new();
    for (setting, (contender, runs)) in contenders.iter().zip(&evidence.settings).enumerate() {
        let analyses = test.analyze(runs, Some(&evidence.latencies[setting]));
        let seeds = runs.len();
        let verdict = test.verdict(&analyses, seeds);
        let (text, first_reason) = test.reasons(verdict, &analyses, runs);
        lacks_only_seeds
            .push(analyses.iter().all(|analysis| !analysis.is_undecidable || analysis.lacks_pooled_samples));
        let bounds = analyses.into_iter().map(|analysis| analysis.verdict).collect();
        settings.push(SettingFit {
            setting,
            name: contender.name.clone(),
            fit: verdict.fit,
            seeds,
            text,
            first_reason,
            bounds,
            unconfirmed: verdict.next_analysis.is_some(),
        });
    }
    propagate_worst_case(contenders, &mut settings);
    let first_cases: BTreeSet<usize> =
        cases::group_by_candidate(contenders).iter().map(|settings| settings[0]).collect();
    settings
        .sort_by(|a, b| a.fit.cmp(&b.fit).then(ranking.compare(a.setting, b.setting)).then(a.setting.cmp(&b.setting)));
    let loads: BTreeSet<&str> = contenders.iter().map(|contender| contender.load.as_str()).collect();
    let undersampled_query = if lacks_samples_to_rank(&settings, contenders, &first_cases, &ranking) {
        rank_by.and_then(RankBy::query)
    } else {
        None
    };
    let only_load_varies = loads.len() > 1 && loads.len() == first_cases.len();
    // For each load, the best setting is the first that meets the bounds.
    let mut best = Vec::new();
    if undersampled_query.is_none() && !only_load_varies {
        let mut seen_loads = BTreeSet::new();
        for entry in settings.iter().filter(|entry| entry.fit == Fit::Meets) {
            if seen_loads.insert(&contenders[entry.setting].load) {
                best.push(entry.setting);
            }
        }
    }

    let confidence_note = "95 % confidence; failed operations count as slow";
    let unranked = if ranking.by.is_none() { rank_by.and_then(RankBy::query) } else { None };
    let unranked = unranked.map(|query| format!("cannot rank settings by {}: no data", format_query(query)));
    let mut answer = Answer {
        statement: String::new(),
        best,
        order: if undersampled_query.is_some() { String::new() } else { ranking.describe_order() },
        bounds: test.requirements.iter().map(|requirement| requirement.bound.clone()).collect(),
        settings,
        notes: std::iter::once(confidence_note.to_string()).chain(unranked).collect(),
        load_limits: Vec::new(),
        warnings: super::evidence::recovery_warnings(evidence),
        needs_more_seeds: false,
        best_so_far: None,
    };
    let is_ranked = !answer.order.is_empty() && loads.len() <= 1 && first_cases.len() == contenders.len();
    if is_ranked && answer.with(Fit::Meets).next().is_none() {
        answer.best_so_far = best_so_far(&answer, test);
    }
    answer.needs_more_seeds = answer.status() == Status::Inconclusive
        && answer.with(Fit::Undecided).any(|entry| lacks_only_seeds[entry.setting]);
    answer.warnings.extend(failing_group_warnings(&answer, test, contenders, evidence));
    // If an axis has test cases, a load limit would describe only one of them, so none is reported.
    if first_cases.len() == contenders.len() {
        answer.load_limits = load_limits(&answer, contenders);
    }
    let is_guaranteed = is_met_by_guarantees(&answer, evidence);
    let mut per_candidate = answer.clone();
    per_candidate.settings.retain(|entry| first_cases.contains(&entry.setting));
    answer.statement = match answer.load_limits.first() {
        Some(lowest) if only_load_varies && contenders.iter().all(Contender::has_only_load_axis) => lowest.text.clone(),
        _ => format_statement(
            &per_candidate,
            test,
            &ranking,
            is_guaranteed,
            (loads.len() > 1, contenders.len() / first_cases.len().max(1)),
        ),
    };
    if let Some(query) = undersampled_query {
        let needed = with_commas(query.metric.samples_needed());
        answer.statement +=
            &format!("; no recommendation: too few samples for {} (needs {needed})", format_query(query));
    }
    answer.warnings.extend(fewest_measured_runs(&answer, test, evidence).and_then(few_seeds_warning));
    answer
}

/// Counts, for each bound of each passing setting, the runs that had something to measure, and returns the smallest
/// count. This may be less than the number of seeds.
fn fewest_measured_runs(answer: &Answer, test: &SequentialTest<'_>, evidence: &Evidence) -> Option<usize> {
    let mut run_counts = Vec::new();
    for entry in answer.with(Fit::Meets) {
        for bound in (0..answer.bounds.len()).filter(|bound| !test.requirements[*bound].is_nines_bound()) {
            let readings = evidence.settings[entry.setting].iter().map(|run| run.readings[bound]);
            let needs_no_runs =
                readings.clone().any(|reading| matches!(reading, Reading::Exempt | Reading::GuaranteedZero));
            if !needs_no_runs {
                run_counts.push(readings.filter(|reading| *reading != Reading::Absent).count());
            }
        }
    }
    run_counts.into_iter().min()
}

/// Returns whether a setting that may meet the bounds has a competitor, but too few samples to be ranked against it.
fn lacks_samples_to_rank(
    settings: &[SettingFit],
    contenders: &[Contender],
    first_cases: &BTreeSet<usize>,
    ranking: &Ranking<'_>,
) -> bool {
    let viable = settings.iter().filter(|entry| entry.fit != Fit::Fails && first_cases.contains(&entry.setting));
    let viable: Vec<_> = viable.map(|entry| entry.setting).collect();
    let has_competitor = |setting: usize| {
        viable.iter().any(|other| *other != setting && contenders[*other].load == contenders[setting].load)
    };
    viable.iter().any(|setting| ranking.lacks_samples(*setting) && has_competitor(*setting))
}

/// Returns whether a setting is recommended, and all passing settings meet every bound by a guarantee of their
/// configuration.
fn is_met_by_guarantees(answer: &Answer, evidence: &Evidence) -> bool {
    let is_guaranteed = |entry: &SettingFit| {
        let readings =
            |bound: usize| evidence.settings[entry.setting].iter().map(|run| run.readings[bound]).collect::<Vec<_>>();
        (0..answer.bounds.len()).all(|bound| is_guaranteed_zero(&readings(bound)))
    };
    !answer.bounds.is_empty() && answer.choice().is_some() && answer.with(Fit::Meets).all(is_guaranteed)
}

/// Warns about each recommended setting that meets the bounds overall although one client group fails them.
fn failing_group_warnings(
    answer: &Answer,
    test: &SequentialTest<'_>,
    contenders: &[Contender],
    evidence: &Evidence,
) -> Vec<String> {
    let best = cases::group_by_candidate(contenders).into_iter().filter(|cases| answer.best.contains(&cases[0]));
    let warning = |setting: usize| {
        let groups = test.failing_groups(&evidence.settings[setting], &evidence.latencies[setting]);
        if groups.is_empty() {
            return None;
        }

        let name = &contenders[setting].name;
        let groups = groups.join("; ");
        Some(format!("with {name}, {groups}. To set a bound for one client group, write an expectation with `client`"))
    };
    best.filter_map(|cases| cases.into_iter().find_map(warning)).collect()
}

/// Returns the first undecided setting whose values are within all bounds, and which more seeds may confirm.
fn best_so_far(answer: &Answer, test: &SequentialTest<'_>) -> Option<usize> {
    let is_within = |entry: &&SettingFit| {
        let mut bounds = entry.bounds.iter().zip(test.requirements);
        // A note on an undecided bound says why more seeds would not help.
        let may_meet = entry.bounds.iter().all(|bound| bound.fit == Fit::Meets || bound.note.is_empty());
        may_meet && bounds.all(|(fit, bound)| fit.value.is_some_and(|value| bound.allows(value)))
    };
    answer.with(Fit::Undecided).find(is_within).map(|entry| entry.setting)
}

fn format_statement(
    answer: &Answer,
    test: &SequentialTest<'_>,
    ranking: &Ranking<'_>,
    is_guaranteed: bool,
    (load_varies, cases): (bool, usize),
) -> String {
    let bounds = match answer.bounds.len() {
        1 => "the bound".to_string(),
        2 => "both bounds".into(),
        count => format!("all {count} bounds"),
    };
    let bounds = if cases > 1 { format!("{bounds} in all {cases} cases") } else { bounds };
    let bounds = if is_guaranteed { format!("{bounds} (the configuration rules out violations)") } else { bounds };
    let [passing, undecided, _] = Fit::ALL.map(|fit| answer.with(fit).count());
    let has_order = !answer.order.is_empty() && !load_varies;
    // `choose` confirms only one setting per load, so it cannot say how many settings meet the bounds.
    if test.is_choice() && load_varies && !answer.best.is_empty() {
        let names = truncated_list(answer.with(Fit::Meets).map(|entry| entry.name.as_str()), 4);
        return format!("Best setting that meets {bounds} at each load (omitting loads with no such setting): {names}");
    }
    if let Some(best) = answer.choice()
        && (has_order || test.is_choice())
    {
        return format_recommendation(answer, best, ranking, &bounds, test.is_choice());
    }
    let total = pluralize(answer.settings.len(), "setting");
    let seeds = answer.settings.iter().map(|entry| entry.seeds).max().unwrap_or(0);
    let so_far = answer.settings.iter().find(|entry| Some(entry.setting) == answer.best_so_far);
    let so_far = so_far.map_or(String::new(), |entry| format!("; best so far: {}", entry.name));
    match (passing, undecided) {
        (0, 0) if cases > 1 || answer.settings.len() == 1 => format!("No setting meets {bounds}"),
        (0, 0) => format!("No setting meets {bounds}{}", describe_unreached_bound(answer, test)),
        (0, _) if seeds < MIN_SEEDS => {
            format!(
                "No recommendation: ran only {}, but at least {MIN_SEEDS} are required{so_far}",
                pluralize(seeds, "seed")
            )
        }
        (0, _) => {
            format!("Undecided: {} of {total} may meet {bounds}{so_far}", with_commas(undecided as u64))
        }
        (1, _) => format!("1 of {total} meets {bounds}"),
        _ => format!("{} of {total} meet {bounds}", with_commas(passing as u64)),
    }
}

/// Names the first limit that no setting reaches, with the best value of any setting. Empty if each limit is reached
/// somewhere, so that only their combination is not.
fn describe_unreached_bound(answer: &Answer, test: &SequentialTest<'_>) -> String {
    for (index, requirement) in test.requirements.iter().enumerate() {
        let Some((query, limit)) = requirement.query().zip(requirement.bound.limit) else { continue };
        let fits = answer.settings.iter().map(|entry| &entry.bounds[index]);
        let misses = |fit: &BoundFit| fit.value.map_or(fit.failed.is_some(), |value| !requirement.allows(value));
        if !fits.clone().all(misses) {
            continue;
        }
        let sign = if requirement.bound.is_upper { 1.0 } else { -1.0 };
        let values = answer.settings.iter().filter_map(|entry| Some((entry.bounds[index].value?, &entry.name)));
        let best = match values.min_by(|left, right| (sign * left.0).total_cmp(&(sign * right.0))) {
            Some((value, name)) => {
                format!("the best value is {}, with {name}", distinct_from_limit(value, limit, query.metric.unit()))
            }
            None => format!("at least {} fail", precise_percent(fits.filter_map(|fit| fit.failed).fold(1.0, f64::min))),
        };
        return format!(". None reaches {}: {best}", requirement.bound.text);
    }
    String::new()
}

/// Formats the sentence that names the recommended setting, and the settings that tie with it or may rank higher.
fn format_recommendation(
    answer: &Answer,
    best: &SettingFit,
    ranking: &Ranking<'_>,
    bounds: &str,
    is_choice: bool,
) -> String {
    let others = |fit: Fit, ordering: Ordering, label: &str| {
        let others = answer.with(fit).filter(|entry| entry.setting != best.setting);
        let others = others.filter(|entry| ranking.compare(entry.setting, best.setting) == ordering);
        let names = truncated_list(others.map(|entry| entry.name.as_str()), 3);
        if names.is_empty() { names } else { format!("; {label}: {names}") }
    };
    let (claim, tied, ahead) = match ranking.by {
        Some(by) if by.is_count_axis() => (by.winner_phrase(best.setting, &best.name), "tied", "fewer"),
        Some(by) => (by.winner_phrase(best.setting, &best.name), "tied", "better"),
        None if answer.order.is_empty() => (format!("{} meets", best.name), "equally cheap", ""),
        None => (format!("{} is the cheapest setting that meets", best.name), "equally cheap", "cheaper"),
    };
    let unconfirmed = is_choice.then(|| others(Fit::Undecided, Ordering::Equal, &format!("{tied} but not confirmed")));
    let tied = others(Fit::Meets, Ordering::Equal, tied) + &unconfirmed.unwrap_or_default();
    let ahead = others(Fit::Undecided, Ordering::Less, &format!("{ahead} but undecided"));
    format!("{claim} {bounds}{tied}{ahead}")
}

/// Gives all settings of a candidate the candidate's name and the worst verdict among them. A candidate is a group of
/// settings that differ only in their test case. `fits` is indexed by setting.
fn propagate_worst_case(contenders: &[Contender], fits: &mut [SettingFit]) {
    for settings in group_by_candidate(contenders) {
        let Some(first_case) = &contenders[settings[0]].case else { continue };
        let severity = |setting: &&usize| {
            let fit = &fits[**setting];
            let violated: usize = fit.bounds.iter().map(|bound| bound.violated_runs).sum();
            (fit.fit, !fit.is_unconfirmed(), violated, std::cmp::Reverse(**setting))
        };
        let worst = *settings.iter().max_by_key(severity).expect("a candidate has a setting");
        let SettingFit { fit, text, first_reason, unconfirmed, .. } = fits[worst].clone();
        let others = settings.iter().filter(|setting| fits[**setting].fit == Fit::Fails).count().saturating_sub(1);
        let others = if others > 0 { format!(" and {}", pluralize(others, "other case")) } else { String::new() };
        let case = contenders[worst].case.as_ref().map_or("", |case| &case.label);
        let with_case_prefix = |text: String| {
            if text.is_empty() || fits[worst].is_unconfirmed() { text } else { format!("{case}{others}: {text}") }
        };
        let text = with_case_prefix(text);
        let first_reason = first_reason.map(with_case_prefix);
        for setting in settings {
            fits[setting].first_reason.clone_from(&first_reason);
            fits[setting].unconfirmed = unconfirmed;
            fits[setting].name = first_case.name.clone();
            fits[setting].fit = fit;
            fits[setting].text = text.clone();
        }
    }
}
