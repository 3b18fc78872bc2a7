//! Tests settings against bounds as seeds are added, and explains each verdict.

use dynamo_sim_core::check::Verdict;
use dynamo_sim_core::measure::FilterDimension;
use dynamo_sim_core::measure::humanize::{
    confidence_interval, distinct_from_limit, exact_with_unit, pluralize, with_commas,
};

use super::bounds::{BoundFit, Fit, InterimAnalysis, Reading, Requirement, format_query, is_guaranteed_zero};
use super::evidence::RunMeasurements;
use super::latency::PooledLatency;
use super::saturation::{high_utilization_note, non_steady_state_reason};
use crate::statistics::estimate::{MIN_SEEDS, TAIL_95};
use crate::verdicts::bound_rule;
use crate::verdicts::untested::Untested;

/// A value of at least this fraction of its limit is described as close to the limit.
const CLOSE_TO_LIMIT: f64 = 0.9;

/// A group-sequential test of settings against bounds. A setting can fail at any analysis, but can meet the bounds only
/// at the last.
#[derive(Clone, Debug)]
pub struct SequentialTest<'a> {
    pub(super) requirements: &'a [Requirement],
    /// The seed counts at which settings are evaluated. Empty if each setting is evaluated once, with all its seeds.
    schedule: Vec<usize>,
    /// The one-sided error probability of each interval.
    pub tail: f64,
}

/// The verdict on a setting after its runs so far.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SettingVerdict {
    /// The worst verdict on any bound.
    pub fit: Fit,
    /// The seed count of the setting's next analysis, if more seeds could change the verdict.
    pub next_analysis: Option<usize>,
}

impl<'a> SequentialTest<'a> {
    /// Creates a test that divides the error probability among all settings, bounds, regions and analyses (Bonferroni).
    pub fn new(requirements: &'a [Requirement], settings: usize, schedule: Vec<usize>) -> SequentialTest<'a> {
        let bounds = requirements.iter().filter(|bound| bound.query().is_some() && !bound.is_nines_bound());
        let regions = |bound: &Requirement| bound.subsets.iter().filter(|(subset, _)| subset.is_binding).count();
        let bounds: usize = bounds.map(|bound| 1 + regions(bound)).sum();
        let tail = TAIL_95 / (settings * bounds * schedule.len().max(1)).max(1) as f64;
        SequentialTest { requirements, schedule, tail }
    }

    /// Returns whether seeds are added on demand, as `choose` does.
    pub(super) fn is_choice(&self) -> bool {
        !self.schedule.is_empty()
    }

    /// Evaluates a setting on its runs so far. A failing setting gets no more seeds, so earlier analyses need not be
    /// repeated.
    pub fn evaluate(&self, runs: &[RunMeasurements]) -> SettingVerdict {
        self.verdict(&self.analyze(runs, None), runs.len())
    }

    pub(super) fn verdict(&self, analyses: &[InterimAnalysis], seeds: usize) -> SettingVerdict {
        let fit = analyses.iter().map(|analysis| analysis.verdict.fit).max().unwrap_or(Fit::Undecided);
        let can_change = fit == Fit::Undecided && !analyses.iter().any(|analysis| analysis.is_undecidable);
        SettingVerdict {
            fit,
            next_analysis: if can_change {
                self.schedule.iter().copied().find(|analysis| *analysis > seeds)
            } else {
                None
            },
        }
    }

    /// Returns the verdict on each bound: the worst among all clients together and each region. If the pooled
    /// `latencies` are given, percentiles are reported in milliseconds.
    pub(super) fn analyze(
        &self,
        runs: &[RunMeasurements],
        latencies: Option<&[PooledLatency]>,
    ) -> Vec<InterimAnalysis> {
        let is_last = self.is_last(runs);
        let unsettled = non_steady_state_reason(runs, is_last);
        let analysis = |(bound, requirement): (usize, &Requirement)| {
            let readings: Vec<Reading> = runs.iter().map(|run| run.readings[bound]).collect();
            let pooling: Vec<_> = runs.iter().map(|run| run.pooling(bound, None)).collect();
            let mut overall = requirement.analyze_pooled(&readings, &pooling, self.tail, is_last, self.is_choice());
            // If queues had not reached a steady state, longer runs would be slower, so a value within the limit
            // becomes undecided. A value beyond the limit would only get worse, so its verdict stands.
            let is_within = overall.verdict.value.is_some_and(|value| requirement.allows_reading(value));
            let is_client_metric =
                requirement.query().is_some_and(|query| query.metric.narrowing() == FilterDimension::Client);
            if let Some(note) = unsettled.as_ref()
                && is_client_metric
                && is_within
                && !is_guaranteed_zero(&readings)
                && !overall.is_undecidable
            {
                overall.verdict.fit = Fit::Undecided;
                overall.verdict.note = note.clone();
                overall.is_undecidable = true;
            }
            if let Some(untested) = untested_verdict(runs, bound).filter(|_| overall.verdict.fit != Fit::Fails) {
                overall.verdict.note = untested.reason();
                if untested.verdict != Verdict::Held {
                    overall.verdict.fit = Fit::Undecided;
                    overall.is_undecidable = true;
                }
            }
            latencies.inspect(|latencies| requirement.convert_to_latency(&mut overall, latencies));
            let severity = |analysis: &InterimAnalysis| {
                let value = analysis.verdict.value.map(|value| if requirement.bound.is_upper { value } else { -value });
                (analysis.verdict.fit, analysis.is_undecidable, analysis.verdict.failed, value)
            };
            let regions = self.analyze_subsets(runs, latencies, bound, true);
            regions
                .into_iter()
                .fold(overall, |worst, region| if severity(&region) > severity(&worst) { region } else { worst })
        };
        self.requirements.iter().enumerate().map(analysis).collect()
    }

    fn is_last(&self, runs: &[RunMeasurements]) -> bool {
        self.schedule.last().is_none_or(|budget| runs.len() >= *budget)
    }

    /// Evaluates a bound separately for subsets of the clients, skipping subsets without operations. `is_binding`
    /// selects the subsets that must meet the bound (regions), or those that only cause a warning (client groups).
    fn analyze_subsets(
        &self,
        runs: &[RunMeasurements],
        latencies: Option<&[PooledLatency]>,
        bound: usize,
        is_binding: bool,
    ) -> Vec<InterimAnalysis> {
        let subsets = self.requirements[bound]
            .subsets
            .iter()
            .enumerate()
            .filter(|(_, (subset, _))| subset.is_binding == is_binding);
        let analyses = subsets.filter_map(|(index, (_, requirement))| {
            let readings: Vec<Reading> = runs.iter().map(|run| run.subset_readings[bound][index]).collect();
            readings.iter().find(|reading| !matches!(reading, Reading::Absent | Reading::Exempt))?;
            let pooling: Vec<_> = runs.iter().map(|run| run.pooling(bound, Some(index))).collect();
            let mut analysis =
                requirement.analyze_pooled(&readings, &pooling, self.tail, self.is_last(runs), self.is_choice());
            latencies.inspect(|latencies| requirement.convert_to_latency(&mut analysis, latencies));
            Some(InterimAnalysis { subset: Some(index), ..analysis })
        });
        analyses.collect()
    }

    /// Describes the bounds that individual client groups fail. An overall rate can hide a small group whose operations
    /// all fail.
    pub(super) fn failing_groups(&self, runs: &[RunMeasurements], latencies: &[PooledLatency]) -> Vec<String> {
        let describe_bound = |(bound, requirement)| {
            let analyses = self.analyze_subsets(runs, Some(latencies), bound, false).into_iter();
            let failing = analyses.filter(|analysis| analysis.verdict.fit == Fit::Fails);
            failing.filter_map(move |analysis| self.describe_analysis(requirement, &analysis, runs.len(), false))
        };
        self.requirements.iter().enumerate().flat_map(describe_bound).collect()
    }

    /// Returns the reasons for a setting's verdict, and the first reason alone if there are several.
    pub(super) fn reasons(
        &self,
        verdict: SettingVerdict,
        analyses: &[InterimAnalysis],
        runs: &[RunMeasurements],
    ) -> (String, Option<String>) {
        let seeds = runs.len();
        let relevant =
            analyses.iter().zip(self.requirements).filter(|(analysis, _)| analysis.verdict.fit == verdict.fit);
        // A setting is unconfirmed if `choose` stopped giving it seeds before it had a verdict. Its intervals rest on
        // few seeds, so the reasons omit them.
        let is_unconfirmed = verdict.next_analysis.is_some();
        let phrases = relevant
            .filter_map(|(analysis, requirement)| self.describe_analysis(requirement, analysis, seeds, is_unconfirmed));
        let mut phrases: Vec<String> = phrases.collect();
        let is_undecided = verdict.fit == Fit::Undecided;
        if phrases.is_empty() && is_undecided {
            phrases.push("within the bounds so far".into());
        }
        if let Some(first) = phrases.first_mut() {
            let is_explained = analyses.iter().any(|analysis| analysis.is_undecidable);
            if is_undecided
                && !is_explained
                && let Some(busy) = high_utilization_note(runs)
            {
                *first += &format!(", and {busy}");
            }
            if is_unconfirmed {
                first.insert_str(0, "not confirmed: ");
            }
        }
        (phrases.join("; "), (phrases.len() > 1).then(|| phrases.swap_remove(0)))
    }

    fn describe_analysis(
        &self,
        requirement: &Requirement,
        analysis: &InterimAnalysis,
        seeds: usize,
        is_unconfirmed: bool,
    ) -> Option<String> {
        let BoundFit { fit, value, low, high, violated_runs, note, failed } = &analysis.verdict;
        let clients = analysis.subset.map_or(String::new(), |index| format!(" {}", requirement.subsets[index].0.label));
        let name = self.short_name(requirement) + &clients;
        let violated = format!("violated in {} of {}", with_commas(*violated_runs as u64), pluralize(seeds, "run"));
        if *fit == Fit::Meets {
            return (*violated_runs > 0).then(|| format!("{name}: met with all runs pooled, but {violated}"));
        }
        if analysis.is_undecidable && (*fit != Fit::Fails || value.or(*failed).is_none()) {
            return Some(format!("{name}: {note}"));
        }
        let measured =
            if !requirement.forbids_any_event() { requirement.query().zip(requirement.bound.limit) } else { None };
        let Some((query, bound)) = measured else {
            return (*violated_runs > 0).then(|| format!("{}{clients}: {violated}", requirement.bound.text));
        };
        let unit = query.metric.unit();
        let cause = query.metric.cause_of_lower_bound();
        let format_value = |value: f64| distinct_from_limit(value, bound, unit);
        let limit = exact_with_unit(bound, unit);
        if requirement.applies_to_each_run() {
            let worst = match if requirement.bound.is_upper { *high } else { *low } {
                Some(worst) if worst.is_finite() => format!(", worst value {}", format_value(worst)),
                _ => format!(", and {}", cause.unwrap_or("still in progress when some runs ended")),
            };
            return (*violated_runs > 0).then(|| format!("{}{clients}: {violated}{worst}", requirement.bound.text));
        }
        let side = if requirement.bound.is_upper { "above" } else { "below" };
        if let Some((failed, percentile)) = failed.zip(requirement.percentile())
            && requirement.bound.is_upper
        {
            let qualifier = if *fit == Fit::Fails { "" } else { " so far" };
            return Some(format!("{name}: {}", bound_rule::failed_percentile_reason(percentile, failed, qualifier)));
        }
        match (value, failed, low) {
            (None, Some(failed), _) if requirement.percentile().is_none() => {
                return Some(format!("{name}: {}", bound_rule::failed_mean_reason(*failed)));
            }
            (None, None, Some(minimum)) if requirement.percentile().is_none() => {
                let reason = cause.unwrap_or("still in progress when some runs ended");
                return Some(format!("{name} is at least {} ({reason})", format_value(*minimum)));
            }
            _ => {}
        }
        let value = value.unwrap_or(f64::INFINITY);
        let straddles_limit = analysis.straddles_limit && seeds >= MIN_SEEDS && !is_unconfirmed;
        // The test of a percentile may be undecided although all runs are far below the limit.
        let saw_no_slow_run = analysis.percentile_range.is_some_and(|(_, maximum)| maximum < CLOSE_TO_LIMIT * bound);
        match fit {
            Fit::Fails if value == f64::INFINITY => Some(format!("{name}: still in progress when some runs ended")),
            Fit::Fails if value == bound => Some(format!("{name} is exactly {limit}")),
            Fit::Fails => Some(format!("{name} is {}, {side} {limit}", format_value(value))),
            _ if straddles_limit
                && saw_no_slow_run
                && requirement.percentile().is_some()
                && value < CLOSE_TO_LIMIT * bound =>
            {
                Some(format!(
                    "{name} is {}, below {limit} so far, but these runs may have missed rare slow operations",
                    format_value(value)
                ))
            }
            _ if straddles_limit
                && analysis.percentile_range.is_some()
                && !(CLOSE_TO_LIMIT * bound..=bound / CLOSE_TO_LIMIT).contains(&value) =>
            {
                let (minimum, maximum) = analysis.percentile_range?;
                let maximum =
                    if maximum.is_finite() { format_value(maximum) } else { "infinity (failed operations)".into() };
                Some(format!("{name} varies across runs from {} to {maximum}", format_value(minimum)))
            }
            _ if straddles_limit && (low.is_some_and(|low| low >= bound) || high.is_some_and(|high| high <= bound)) => {
                Some(format!("{name} is {}, too close to the limit of {limit} to decide", format_value(value)))
            }
            _ if straddles_limit => {
                let interval =
                    confidence_interval(value, (low.unwrap_or(0.0), high.unwrap_or(f64::INFINITY)), &format_value);
                Some(format!("{name} is {} {interval}, which may be above or below {limit}", format_value(value)))
            }
            _ if requirement.allows(value) => None,
            _ => Some(format!("{name} is {}, {side} {limit} so far", format_value(value))),
        }
    }

    /// Returns the metric's name, with its window and scope only if another bound is on the same metric.
    fn short_name(&self, requirement: &Requirement) -> String {
        let Some(query) = requirement.query() else { return requirement.bound.text.clone() };
        let mut others = self.requirements.iter().filter_map(Requirement::query);
        if others.any(|other| other.metric == query.metric && other != query) {
            format_query(query)
        } else {
            query.metric.to_string()
        }
    }
}

/// Returns the verdict on a bound if a run puts it in doubt, or none of those that measured it could have violated it.
fn untested_verdict(runs: &[RunMeasurements], bound: usize) -> Option<Untested> {
    let measured = runs.iter().filter(|run| !matches!(run.readings[bound], Reading::Absent | Reading::Exempt));
    let verdicts: Vec<Option<Untested>> = measured.map(|run| *run.untested.get(bound)?).collect();
    let is_tested = verdicts.contains(&None);
    let remaining = verdicts.into_iter().flatten().filter(|untested| !is_tested || untested.applies_to_all_runs());
    remaining.max_by_key(|untested| untested.verdict)
}
