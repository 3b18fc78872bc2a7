//! A cell is one number of one setting: a value, or the reason why there is none. Views lay cells out, and bounds and
//! rankings judge them.

use crate::measure::Metric;
use crate::measure::humanize::duration_ms;
use crate::measure::metrics::Distribution;

/// A smaller share of failures is not mentioned beside a latency.
pub(crate) const FAILED_MIN: f64 = 0.01;

/// A value with its interval, if it has one.
pub(crate) type Estimate = (f64, Option<(f64, f64)>);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Statistic {
    Median,
    Mean,
    Pooled,
}

/// Why a number has no value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Gap {
    /// The mechanism that it measures is off.
    Off,
    /// Nothing happened that it could measure, as for the age of stale reads where there was none.
    NoEvent,
    NoData,
    TooFewSamples,
    /// A time that had not ended with the run.
    Never,
    /// Failed operations reach a latency.
    Failures,
}

/// What a harm of zero means.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Zero {
    /// The configuration rules the harm out.
    Guaranteed,
    /// It is possible, and none of these runs had it.
    Unseen { runs: usize },
}

/// What is known of a time that had not ended with its runs. Only views use it: for a verdict the time is infinite.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Unfinished {
    pub lasted_ms: f64,
    /// Whether a longer `settle` would not have ended it either.
    pub needs_repair: bool,
}

impl Unfinished {
    pub fn words(self) -> String {
        if self.needs_repair { "not by background repair".into() } else { format!("> {}", duration_ms(self.lasted_ms)) }
    }
}

/// A number of one setting.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Cell {
    pub value: Result<f64, Gap>,
    pub statistic: Statistic,
    /// The confidence interval of a pooled value or a median, or the range of the seeds around a mean.
    pub interval: Option<(f64, f64)>,
    /// The lowest and the highest value of a seed.
    pub range: Option<(f64, f64)>,
    /// Whether a pooled value hides seeds that are far from it.
    pub are_seeds_apart: bool,
    /// Of a latency: the share of operations that failed.
    pub failed: f64,
    /// That share, if it is large enough to mention and the value counts failures with the time that they took.
    pub includes_failed: Option<f64>,
    /// Of a harm or a success rate: what it would mean if no operation had the harm.
    pub if_zero: Option<Zero>,
    /// The runs that a mean or median omits because they had no such event, such as a recovery.
    pub runs_without: usize,
    /// In the place of a time that had not ended: what it is at least, if the runs tell.
    pub least: Option<f64>,
    /// The runs in which a time had not ended, unless that is so in all.
    pub runs_unfinished: usize,
    pub unfinished: Option<Unfinished>,
}

impl Cell {
    pub fn gap(gap: Gap, statistic: Statistic) -> Cell {
        Cell { value: Err(gap), ..Cell::new((0.0, None), statistic) }
    }

    pub fn new((value, interval): Estimate, statistic: Statistic) -> Cell {
        let value = if value.is_finite() { Ok(value) } else { Err(Gap::Never) };
        Cell {
            value,
            statistic,
            interval,
            range: None,
            are_seeds_apart: false,
            failed: 0.0,
            includes_failed: None,
            if_zero: None,
            runs_without: 0,
            least: None,
            runs_unfinished: 0,
            unfinished: None,
        }
    }

    /// A latency that failed operations reach, with their share.
    pub fn failing(failed: f64) -> Cell {
        Cell { failed, ..Cell::gap(Gap::Failures, Statistic::Pooled) }
    }

    /// The share of failed operations, if they reach this latency.
    pub fn failures(&self) -> Option<f64> {
        (self.value == Err(Gap::Failures)).then_some(self.failed)
    }

    pub fn zero(&self) -> Option<Zero> {
        if self.value == Ok(0.0) { self.if_zero } else { None }
    }

    /// The number by which cells are compared: zero where nothing happened, and infinite beyond all known values.
    pub fn size(&self) -> Option<f64> {
        match self.value {
            Ok(value) => Some(value),
            Err(Gap::Off | Gap::NoEvent) => Some(0.0),
            Err(Gap::Never | Gap::Failures) => Some(f64::INFINITY),
            Err(Gap::NoData | Gap::TooFewSamples) => None,
        }
    }

    /// Its place in a ranking, the lowest first: known values, lower bounds, failures, and last what is unknown.
    pub fn rank(&self, prefers_more: bool) -> (u8, f64) {
        // Adding 0 takes the sign from -0, which would rank before 0.
        let signed = |value: f64| if prefers_more { -value + 0.0 } else { value };
        match self.value {
            Ok(value) => (0, signed(value)),
            Err(Gap::Off | Gap::NoEvent) => (0, 0.0),
            Err(Gap::Never) => (1, signed(self.least.unwrap_or(f64::INFINITY))),
            Err(Gap::Failures) => (2, self.failed),
            Err(Gap::NoData | Gap::TooFewSamples) => (3, 0.0),
        }
    }

    pub fn estimate(&self) -> Option<Estimate> {
        Some((self.value.ok()?, self.interval))
    }

    /// The share of failures from a success rate.
    pub fn complement(self) -> Cell {
        let [interval, range] = [self.interval, self.range].map(|ends| ends.map(|(low, high)| (1.0 - high, 1.0 - low)));
        Cell { value: self.value.map(|share| 1.0 - share), interval, range, ..self }
    }

    /// Gives a latency the share of its operations that failed, which takes the place of a value that they reach.
    pub fn with_failures(self, metric: &Metric, failed: f64) -> Cell {
        let is_unknown = self.value == Err(Gap::Never) && self.least.is_none();
        let is_reached = failed > 0.0 && (is_unknown || failures_reach(metric, failed));
        if is_reached {
            return Cell { statistic: self.statistic, ..Cell::failing(failed) };
        }
        let ranks_them_last = metric.quantile().is_some() && self.statistic == Statistic::Pooled;
        let includes_them = metric.distribution().is_some_and(Distribution::includes_failures) && !ranks_them_last;
        Cell { failed, includes_failed: (includes_them && failed >= FAILED_MIN).then_some(failed), ..self }
    }
}

/// Why a run may have nothing to measure. `of_run` gives its numbers, and `of_part` those of the part in question.
pub(crate) fn absence(
    metric: &Metric,
    of_run: &dyn Fn(&Metric) -> Option<f64>,
    of_part: &dyn Fn(&Metric) -> Option<f64>,
) -> Option<Gap> {
    let is_sampled = || of_run(&Metric::RunSample).is_some();
    if metric
        .sign_of_mechanism()
        .is_some_and(|sign| of_run(&sign).is_none() && !(sign.needs_full_load() && is_sampled()))
    {
        return Some(Gap::Off);
    }
    let events = metric.events()?;
    if of_part(&events) == Some(0.0) || of_run(&events) == Some(0.0) && metric.is_of_the_whole_run() {
        Some(Gap::NoEvent)
    } else {
        None
    }
}

/// Whether so many operations failed that a latency has no value. A mean counts as the median does.
pub(crate) fn failures_reach(metric: &Metric, failed: f64) -> bool {
    let has_failures = metric.distribution().is_some_and(Distribution::includes_failures);
    failed == 1.0 || has_failures && failed > 1.0 - metric.quantile().unwrap_or(0.5) + 1e-12
}
