//! Tests settings against bounds as seeds are added, and explains each verdict.

use super::bounds::{BoundFit, Fit, InterimAnalysis, Reading, Requirement, are_guaranteed_zeros, subject};
use super::evidence::Sample;
use super::latency::Latency;
use super::saturation::{strained, unsettled};
use crate::campaign::statistics::estimate::{SEEDS_MIN, TAIL};
use crate::campaign::verdicts::bound_rule;
use crate::measure::humanize::{confidence_interval, distinct_from_limit, exact_with_unit, pluralize, with_commas};
use crate::measure::metrics::Narrowing;

/// A value of at least this fraction of its limit is described as close to the limit.
const CLOSE: f64 = 0.9;

/// A group-sequential test of settings against bounds. A setting can fail at any analysis, but can meet the bounds only
/// at the last.
#[derive(Clone, Debug)]
pub struct Trial<'a> {
    pub(super) requirements: &'a [Requirement],
    /// The seed counts at which settings are evaluated. Empty if each setting is evaluated once, with all its seeds.
    analyses: Vec<usize>,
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

impl<'a> Trial<'a> {
    /// Creates a test that divides the error probability among all settings, bounds, regions and analyses (Bonferroni).
    pub fn new(requirements: &'a [Requirement], settings: usize, schedule: Vec<usize>) -> Trial<'a> {
        let bounds = requirements.iter().filter(|bound| bound.query().is_some() && !bound.is_about_nines());
        let regions = |bound: &Requirement| bound.parts.iter().filter(|(subset, _)| subset.is_binding).count();
        let bounds: usize = bounds.map(|bound| 1 + regions(bound)).sum();
        let tail = TAIL / (settings * bounds * schedule.len().max(1)).max(1) as f64;
        Trial { requirements, analyses: schedule, tail }
    }

    /// Returns whether seeds are added on demand, as `choose` does.
    pub(super) fn is_choice(&self) -> bool {
        !self.analyses.is_empty()
    }

    /// Evaluates a setting on its runs so far. A failing setting gets no more seeds, so earlier analyses need not be
    /// repeated.
    pub fn judge(&self, runs: &[Sample]) -> SettingVerdict {
        self.verdict(&self.analyze(runs, None), runs.len())
    }

    pub(super) fn verdict(&self, analyses: &[InterimAnalysis], seeds: usize) -> SettingVerdict {
        let fit = analyses.iter().map(|analysis| analysis.verdict.fit).max().unwrap_or(Fit::Undecided);
        let can_change = fit == Fit::Undecided && !analyses.iter().any(|analysis| analysis.is_stuck);
        SettingVerdict {
            fit,
            next_analysis: if can_change {
                self.analyses.iter().copied().find(|analysis| *analysis > seeds)
            } else {
                None
            },
        }
    }

    /// Returns the verdict on each bound: the worst among all clients together and each region. If the pooled
    /// `latencies` are given, percentiles are reported in milliseconds.
    pub(super) fn analyze(&self, runs: &[Sample], latencies: Option<&[Latency]>) -> Vec<InterimAnalysis> {
        let is_last = self.is_last(runs);
        let unsettled = unsettled(runs, is_last);
        let analysis = |(bound, requirement): (usize, &Requirement)| {
            let readings: Vec<Reading> = runs.iter().map(|run| run.readings[bound]).collect();
            let pooling: Vec<_> = runs.iter().map(|run| run.pooling(bound, None)).collect();
            let mut overall = requirement.analyze_with(&readings, &pooling, self.tail, is_last, self.is_choice());
            // Longer runs would only confirm a value that is already beyond the limit.
            let is_within = overall.verdict.value.is_some_and(|value| requirement.allows_reading(value));
            let is_client_metric =
                requirement.query().is_some_and(|query| query.metric.narrowing() == Narrowing::Client);
            if let Some(note) = unsettled.as_ref()
                && is_client_metric
                && is_within
                && !are_guaranteed_zeros(&readings)
                && !overall.is_stuck
            {
                overall.verdict.fit = Fit::Undecided;
                overall.verdict.note = note.clone();
                overall.is_stuck = true;
            }
            latencies.inspect(|latencies| requirement.convert_to_latency(&mut overall, latencies));
            let severity = |analysis: &InterimAnalysis| {
                let value = analysis.verdict.value.map(|value| if requirement.bound.is_upper { value } else { -value });
                (analysis.verdict.fit, analysis.is_stuck, analysis.verdict.failed, value)
            };
            let regions = self.analyze_parts(runs, latencies, bound, true);
            regions
                .into_iter()
                .fold(overall, |worst, region| if severity(&region) > severity(&worst) { region } else { worst })
        };
        self.requirements.iter().enumerate().map(analysis).collect()
    }

    fn is_last(&self, runs: &[Sample]) -> bool {
        self.analyses.last().is_none_or(|budget| runs.len() >= *budget)
    }

    /// Evaluates a bound for either its binding or its non-binding client subsets, skipping those without operations.
    fn analyze_parts(
        &self,
        runs: &[Sample],
        latencies: Option<&[Latency]>,
        bound: usize,
        is_binding: bool,
    ) -> Vec<InterimAnalysis> {
        let subsets = self.requirements[bound]
            .parts
            .iter()
            .enumerate()
            .filter(|(_, (subset, _))| subset.is_binding == is_binding);
        let analyses = subsets.filter_map(|(index, (_, requirement))| {
            let readings: Vec<Reading> = runs.iter().map(|run| run.parts[bound][index]).collect();
            readings.iter().find(|reading| !matches!(reading, Reading::Absent | Reading::Exempt))?;
            let pooling: Vec<_> = runs.iter().map(|run| run.pooling(bound, Some(index))).collect();
            let mut analysis =
                requirement.analyze_with(&readings, &pooling, self.tail, self.is_last(runs), self.is_choice());
            latencies.inspect(|latencies| requirement.convert_to_latency(&mut analysis, latencies));
            Some(InterimAnalysis { part: Some(index), ..analysis })
        });
        analyses.collect()
    }

    /// Describes the bounds that individual client groups fail. An overall rate can hide a small group whose operations
    /// all fail.
    pub(super) fn failing_groups(&self, runs: &[Sample], latencies: &[Latency]) -> Vec<String> {
        let describe_bound = |(bound, requirement)| {
            let analyses = self.analyze_parts(runs, Some(latencies), bound, false).into_iter();
            let failing = analyses.filter(|analysis| analysis.verdict.fit == Fit::Fails);
            failing.filter_map(move |analysis| self.phrase(requirement, &analysis, runs.len(), false))
        };
        self.requirements.iter().enumerate().flat_map(describe_bound).collect()
    }

    /// Returns the reasons for a setting's verdict, and the first reason alone if there are several.
    pub(super) fn reasons(
        &self,
        verdict: SettingVerdict,
        analyses: &[InterimAnalysis],
        runs: &[Sample],
    ) -> (String, Option<String>) {
        let seeds = runs.len();
        let relevant =
            analyses.iter().zip(self.requirements).filter(|(analysis, _)| analysis.verdict.fit == verdict.fit);
        // With the few seeds of an unconfirmed setting, an interval says little.
        let is_unconfirmed = verdict.next_analysis.is_some();
        let phrases =
            relevant.filter_map(|(analysis, requirement)| self.phrase(requirement, analysis, seeds, is_unconfirmed));
        let mut phrases: Vec<String> = phrases.collect();
        let is_undecided = verdict.fit == Fit::Undecided;
        if phrases.is_empty() && is_undecided {
            phrases.push("within the bounds so far".into());
        }
        if let Some(first) = phrases.first_mut() {
            let is_explained = analyses.iter().any(|analysis| analysis.is_stuck);
            if is_undecided
                && !is_explained
                && let Some(busy) = strained(runs)
            {
                *first += &format!(", and {busy}");
            }
            if is_unconfirmed {
                first.insert_str(0, "not confirmed: ");
            }
        }
        (phrases.join("; "), (phrases.len() > 1).then(|| phrases.swap_remove(0)))
    }

    fn phrase(
        &self,
        requirement: &Requirement,
        analysis: &InterimAnalysis,
        seeds: usize,
        is_unconfirmed: bool,
    ) -> Option<String> {
        let BoundFit { fit, value, low, high, violated_runs, note, failed } = &analysis.verdict;
        let clients = analysis.part.map_or(String::new(), |index| format!(" {}", requirement.parts[index].0.words));
        let name = self.short_name(requirement) + &clients;
        let violated = format!("violated in {} of {}", with_commas(*violated_runs as u64), pluralize(seeds, "run"));
        if *fit == Fit::Meets {
            return (*violated_runs > 0).then(|| format!("{name}: met when pooled, but {violated}"));
        }
        if analysis.is_stuck && (*fit != Fit::Fails || value.or(*failed).is_none()) {
            return Some(format!("{name}: {note}"));
        }
        let measured = if !requirement.forbids_any() { requirement.query().zip(requirement.bound.limit) } else { None };
        let Some((query, bound)) = measured else {
            return (*violated_runs > 0).then(|| format!("{}{clients}: {violated}", requirement.bound.text));
        };
        let unit = query.metric.unit();
        let cause = query.metric.cause_of_lower_bound();
        let format_value = |value: f64| distinct_from_limit(value, bound, unit);
        let limit = exact_with_unit(bound, unit);
        if requirement.judges_each_run() {
            let worst = match if requirement.bound.is_upper { *high } else { *low } {
                Some(worst) if worst.is_finite() => format!(", at worst {}", format_value(worst)),
                _ => format!(", and {}", cause.unwrap_or("not over when some ended")),
            };
            return (*violated_runs > 0).then(|| format!("{}{clients}: {violated}{worst}", requirement.bound.text));
        }
        let side = if requirement.bound.is_upper { "above" } else { "below" };
        if let Some((failed, percentile)) = failed.zip(requirement.percentile())
            && requirement.bound.is_upper
        {
            let qualifier = if *fit == Fit::Fails { "" } else { " so far" };
            return Some(format!("{name}: {}", bound_rule::failures(percentile, failed, qualifier)));
        }
        match (value, failed, low) {
            (None, Some(failed), _) if requirement.percentile().is_none() => {
                return Some(format!("{name}: {}", bound_rule::no_mean(*failed)));
            }
            (None, None, Some(minimum)) if requirement.percentile().is_none() => {
                let reason = cause.unwrap_or("not over when some runs ended");
                return Some(format!("{name} is at least {}, and {reason}", format_value(*minimum)));
            }
            _ => {}
        }
        let value = value.unwrap_or(f64::INFINITY);
        let straddles_limit = analysis.is_open && seeds >= SEEDS_MIN && !is_unconfirmed;
        // The interval of a percentile may reach the limit although all runs are far below it.
        let saw_no_slow_run = *high == Some(bound)
            || high.is_none() && analysis.scatter.is_some_and(|(_, maximum)| maximum < CLOSE * bound);
        match fit {
            Fit::Fails if value == f64::INFINITY => Some(format!("{name}: not over when some runs ended")),
            Fit::Fails if value == bound => Some(format!("{name} is exactly {limit}")),
            Fit::Fails => Some(format!("{name} {} is {side} {limit}", format_value(value))),
            _ if straddles_limit && saw_no_slow_run && requirement.percentile().is_some() && value < CLOSE * bound => {
                Some(format!(
                    "{name} {} is below {limit} so far, but these runs may have missed rare slow operations",
                    format_value(value)
                ))
            }
            _ if straddles_limit && analysis.scatter.is_some() && !(CLOSE * bound..=bound / CLOSE).contains(&value) => {
                let (minimum, maximum) = analysis.scatter?;
                let maximum = if maximum.is_finite() { format_value(maximum) } else { "failures".into() };
                Some(format!("{name}: the runs scatter from {} to {maximum}", format_value(minimum)))
            }
            _ if straddles_limit && [*low, *high].contains(&Some(bound)) => {
                Some(format!("{name} {} is too close to {limit} to tell", format_value(value)))
            }
            _ if straddles_limit => {
                let interval =
                    confidence_interval(value, (low.unwrap_or(0.0), high.unwrap_or(f64::INFINITY)), &format_value);
                Some(format!("{name} {} {interval} may be on either side of {limit}", format_value(value)))
            }
            _ if requirement.allows(value) => None,
            _ => Some(format!("{name} {} is {side} {limit} so far", format_value(value))),
        }
    }

    /// Returns the metric's name, with its window and scope only if another bound is on the same metric.
    fn short_name(&self, requirement: &Requirement) -> String {
        let Some(query) = requirement.query() else { return requirement.bound.text.clone() };
        let mut others = self.requirements.iter().filter_map(Requirement::query);
        if others.any(|other| other.metric == query.metric && other != query) {
            subject(query)
        } else {
            query.metric.to_string()
        }
    }
}
