//! Judges settings by bounds as their seeds grow, and says what decides each verdict.

use super::bounds::{BoundFit, Fit, Look, Reading, Requirement, subject};
use super::estimate::{SEEDS_MIN, TAIL};
use super::evidence::Sample;
use super::latency::Latency;
use crate::measure::metrics::{MetricOp, Unit};
use crate::measure::wording::{beside, count, counted, interval, limit, share};

pub(super) const NOT_CONFIRMED: &str = "not confirmed";

/// Judges settings by bounds, after each of some numbers of seeds. A setting can fail at any look, and meet the bounds only
/// at the last.
#[derive(Clone, Debug)]
pub struct Trial<'a> {
    pub(super) requirements: &'a [Requirement],
    /// Empty for one look at all the seeds that a setting has.
    looks: Vec<usize>,
    /// The chance of error of each end of an interval.
    pub tail: f64,
}

/// The verdict on a setting after its runs so far.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Standing {
    /// The worst of its verdicts.
    pub fit: Fit,
    /// The seeds of its next look, if that could change the verdict.
    pub next_look: Option<usize>,
}

impl<'a> Trial<'a> {
    /// The chance of an error is divided among all settings, bounds and looks (Bonferroni).
    pub fn new(requirements: &'a [Requirement], settings: usize, looks: Vec<usize>) -> Trial<'a> {
        let bounds = requirements.iter().filter(|one| one.query().is_some() && !one.is_of_nines()).count();
        let tail = TAIL / (settings * bounds * looks.len().max(1)).max(1) as f64;
        Trial { requirements, looks, tail }
    }

    /// Whether seeds are added as they are needed.
    pub(super) fn is_choice(&self) -> bool {
        !self.looks.is_empty()
    }

    /// The verdict on a setting. One that has failed gets no more seeds, so its earlier looks need no second thought.
    pub fn judge(&self, samples: &[Sample]) -> Standing {
        self.standing(&self.look(samples), samples.len())
    }

    pub(super) fn standing(&self, looks: &[Look], seeds: usize) -> Standing {
        let fit = looks.iter().map(|look| look.verdict.fit).max().unwrap_or(Fit::Undecided);
        let can_change = fit == Fit::Undecided && !looks.iter().any(|look| look.is_stuck);
        Standing { fit, next_look: self.looks.iter().copied().find(|look| *look > seeds).filter(|_| can_change) }
    }

    /// The verdict on each bound.
    pub(super) fn look(&self, samples: &[Sample]) -> Vec<Look> {
        let is_last = self.looks.last().is_none_or(|budget| samples.len() >= *budget);
        let look = |(bound, requirement): (usize, &Requirement)| {
            let readings: Vec<Reading> = samples.iter().map(|sample| sample.readings[bound]).collect();
            requirement.look(&readings, self.tail, is_last)
        };
        self.requirements.iter().enumerate().map(look).collect()
    }

    /// The same with the times of percentiles.
    pub(super) fn verdicts(&self, samples: &[Sample], latencies: &[Latency]) -> Vec<Look> {
        let mut looks = self.look(samples);
        looks.iter_mut().zip(self.requirements).for_each(|(look, requirement)| requirement.in_time(look, latencies));
        looks
    }

    /// What decides the verdict on a setting.
    pub(super) fn text(&self, standing: Standing, looks: &[Look], seeds: usize) -> String {
        let own = looks.iter().zip(self.requirements).filter(|(look, _)| look.verdict.fit == standing.fit);
        // An interval of a few seeds says little of a setting that was not pursued.
        let is_left = standing.next_look.is_some();
        let phrases = own.filter_map(|(look, requirement)| self.phrase(requirement, look, seeds, is_left));
        let text = phrases.collect::<Vec<_>>().join("; ");
        let text = if text.is_empty() && standing.fit == Fit::Undecided { "within the bounds so far" } else { &text };
        if is_left { format!("{NOT_CONFIRMED}: {text}") } else { text.into() }
    }

    fn phrase(&self, requirement: &Requirement, look: &Look, seeds: usize, is_left: bool) -> Option<String> {
        let BoundFit { fit, value, low, high, violated_runs, note, failed } = &look.verdict;
        let name = self.short_name(requirement);
        let violated = format!("violated in {} of {}", count(*violated_runs as u64), counted(seeds, "run"));
        if *fit == Fit::Meets {
            return (*violated_runs > 0).then(|| format!("{name}: met by all runs together, but {violated}"));
        }
        if look.is_stuck && (*fit != Fit::Fails || value.or(*failed).is_none()) {
            return Some(format!("{name}: {note}"));
        }
        let measured = requirement.query().zip(requirement.bound.limit).filter(|_| !requirement.forbids_any());
        let Some((query, bound)) = measured else {
            return (*violated_runs > 0).then(|| format!("{}: {violated}", requirement.bound.text));
        };
        let unit = query.metric.unit();
        let (shown, limit) = (|value: f64| beside(value, bound, unit), limit(bound, unit));
        let side = if requirement.bound.is_upper { "above" } else { "below" };
        if let Some((failed, percentile)) = failed.zip(requirement.percentile()).filter(|_| requirement.bound.is_upper)
        {
            let operations = match percentile.population.op {
                MetricOp::Ops => "operation",
                op => op.word(),
            };
            let (allowed, doubt) = (1.0 - percentile.q, if *fit == Fit::Fails { "" } else { " so far" });
            let failed = beside(failed, allowed, Unit::Fraction);
            return Some(format!("{name}: {failed} of {operations}s failed{doubt}, and it allows {}", share(allowed)));
        }
        let (value, is_open) = (value.unwrap_or(f64::INFINITY), look.is_open && seeds >= SEEDS_MIN && !is_left);
        match fit {
            Fit::Fails if value == f64::INFINITY => Some(format!("{name}: never reached in some runs")),
            Fit::Fails if value == bound => Some(format!("{name} is exactly {limit}")),
            Fit::Fails => Some(format!("{name} {} is {side} {limit}", shown(value))),
            _ if is_open && [*low, *high].contains(&Some(bound)) => {
                Some(format!("{name} {} is too close to {limit} to tell", shown(value)))
            }
            _ if is_open => {
                let ends = interval(value, (low.unwrap_or(0.0), high.unwrap_or(f64::INFINITY)), &shown);
                Some(format!("{name} {} {ends} may be on either side of {limit}", shown(value)))
            }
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
