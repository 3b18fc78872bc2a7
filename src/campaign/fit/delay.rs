//! The delays that a fit may adjust, and the family of distributions that it adjusts them in.
//!
//! The logarithm of a fitted delay is piecewise linear in the normal quantile. With equal slopes that is a lognormal
//! distribution; unequal ones give it a floor or a heavy tail. A delay with a knee also has pauses: its slowest draws get
//! an exponential time on top. The pieces end at fixed quantiles, and only the share of pauses puts a knee between them.

use std::fmt;
use std::ops::Range;

use crate::kernel::dist::Dist;
use crate::kernel::math::{exp, ln, normal_quantile};
use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::scenario::input_error::InputError;
use crate::scenario::spec::{DistSpec, Fraction, QuantilePoint, Quantiles, Spec};

/// A delay of a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Delay {
    WithinRegion,
    WithinRack,
    BetweenRegions,
    Client,
    /// The entry of `network.links` with this number.
    Link(usize),
    Read,
    Write,
}

const PATHS: [(&str, Delay); 6] = [
    ("network.within_region", Delay::WithinRegion),
    ("network.within_rack", Delay::WithinRack),
    ("network.between_regions", Delay::BetweenRegions),
    ("network.client", Delay::Client),
    ("cluster.storage.read", Delay::Read),
    ("cluster.storage.write", Delay::Write),
];

/// The names that stand for several delays.
const GROUPS: [&str; 2] = ["network", "storage"];

impl Delay {
    /// The names that [`Delay::named`] takes in every scenario.
    pub fn names() -> impl Iterator<Item = &'static str> {
        GROUPS.into_iter().chain(PATHS.map(|(path, _)| path))
    }

    /// The delays that a path or the name of a group stands for.
    ///
    /// # Errors
    /// The scenario has no such delay.
    pub fn named(name: &str, spec: &Spec) -> Result<Vec<Delay>, InputError> {
        let network = &spec.network;
        let links = (0..network.links.len()).filter(|number| network.links[*number].delay.is_some()).map(Delay::Link);
        let all: Vec<Delay> = PATHS.iter().map(|(_, delay)| *delay).chain(links).collect();
        match all.iter().find(|delay| delay.to_string() == name) {
            Some(Delay::BetweenRegions) if network.round_trips.is_some() => {
                Err(InputError::new(format!("{name} cannot be free, since network.round_trips gives these delays")))
            }
            Some(delay) => Ok(vec![*delay]),
            None if name == "storage" => Ok(vec![Delay::Read, Delay::Write]),
            None if name == "network" => {
                let is_between_nodes = |delay: &Delay| !delay.is_storage() && *delay != Delay::Client;
                Ok(all.into_iter().filter(|delay| is_between_nodes(delay) && delay.own(spec).is_some()).collect())
            }
            None => {
                let paths: Vec<String> = all.iter().map(Delay::to_string).collect();
                let known = GROUPS.into_iter().chain(paths.iter().map(String::as_str));
                Err(InputError::new(format!("{name:?} is no delay that can be free")).suggest(name, known))
            }
        }
    }

    /// Whether it is a service time.
    pub fn is_storage(self) -> bool {
        matches!(self, Delay::Read | Delay::Write)
    }

    fn own(self, spec: &Spec) -> Option<&DistSpec<Span>> {
        let network = &spec.network;
        match self {
            Delay::WithinRegion => Some(&network.within_region),
            Delay::WithinRack => network.within_rack.as_ref(),
            Delay::BetweenRegions => network.between_regions.as_ref(),
            Delay::Client => network.client.as_ref(),
            Delay::Link(number) => network.links[number].delay.as_ref(),
            Delay::Read => Some(&spec.cluster.storage.read),
            Delay::Write => Some(&spec.cluster.storage.write),
        }
    }

    /// Its distribution in a scenario.
    pub(super) fn get(self, spec: &Spec) -> &DistSpec<Span> {
        self.own(spec).unwrap_or(&spec.network.within_region)
    }

    pub(super) fn set(self, spec: &mut Spec, value: DistSpec<Span>) {
        let network = &mut spec.network;
        match self {
            Delay::WithinRegion => network.within_region = value,
            Delay::WithinRack => network.within_rack = Some(value),
            Delay::BetweenRegions => network.between_regions = Some(value),
            Delay::Client => network.client = Some(value),
            Delay::Link(number) => network.links[number].delay = Some(value),
            Delay::Read => spec.cluster.storage.read = value,
            Delay::Write => spec.cluster.storage.write = value,
        }
    }
}

/// Its path in a scenario.
impl fmt::Display for Delay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Delay::Link(number) => write!(f, "network.links.{number}.delay"),
            _ => f.write_str(PATHS.iter().find(|(_, delay)| delay == self).map_or("", |(path, _)| path)),
        }
    }
}

/// The ends of the linear pieces. The first and the last stand for the minimum and the maximum.
const KNOTS: [f64; 9] = [0.01, 0.5, 0.75, 0.9, 0.95, 0.975, 0.99, 0.996, 0.9998];

/// The fractions at which a fitted delay is written.
const WRITTEN: [f64; 12] = [0.0, 0.1, 0.3, 0.5, 0.75, 0.9, 0.95, 0.975, 0.99, 0.996, 0.999, 1.0];

/// Further points of a delay with pauses, by the share of its pauses that are longer.
const WRITTEN_OF_PAUSES: [f64; 6] = [1.0, 0.7, 0.45, 0.25, 0.1, 0.03];

/// The parameters of one delay are logarithms: of its median, of each slope, and of the share and the mean of its
/// pauses. Times are in nanoseconds.
pub(super) const PARAMETERS: usize = KNOTS.len() + 2;
pub(super) const SLOPES: Range<usize> = 1..KNOTS.len();
pub(super) const PAUSES: Range<usize> = KNOTS.len()..PARAMETERS;

/// The parameters of pauses that are too rare and too short to count.
const NO_PAUSES: [f64; 2] = [-20.0; 2];

pub(super) fn has_pauses(parameters: &[f64]) -> bool {
    parameters[PAUSES] != NO_PAUSES
}

fn pause_share(parameters: &[f64]) -> f64 {
    exp(parameters[PAUSES.start]).min(0.4)
}

/// The parameters that resemble a distribution. One without a median gets `median_ns`, and a constant some width.
pub(super) fn parameters(dist: &Dist, median_ns: f64) -> Vec<f64> {
    const DEFAULT_SLOPE: f64 = 0.4;
    let median = dist.quantile(0.5);
    let slopes = KNOTS.windows(2).map(|ends| {
        let rise = ln(dist.quantile(ends[1]) / dist.quantile(ends[0]));
        let slope = rise / (normal_quantile(ends[1]) - normal_quantile(ends[0]));
        ln(if slope > 0.0 && slope.is_finite() { slope.clamp(0.02, 1.5) } else { DEFAULT_SLOPE })
    });
    std::iter::once(ln(if median > 0.0 { median } else { median_ns })).chain(slopes).chain(NO_PAUSES).collect()
}

/// The parameters with pauses that resemble those of a delay with a knee; `None` if it has no knee.
pub(super) fn with_pauses(parameters: &[f64]) -> Option<Vec<f64>> {
    /// A slope that is this much steeper than that just above the median is a knee.
    const KNEE: f64 = 3.0;
    /// The pieces below this one belong to the body in any case.
    const FIRST: usize = 3;
    let body = parameters[FIRST - 1];
    let knee = (FIRST..SLOPES.end).find(|slope| parameters[*slope] > body + ln(KNEE))?;
    let mut smooth = parameters.to_vec();
    smooth[knee..SLOPES.end].fill(body);
    let distance = |other: &Vec<f64>| {
        let errors = KNOTS[2..KNOTS.len() - 1].iter().map(|at| ln(quantile(other, *at) / quantile(parameters, *at)));
        errors.map(|error| error * error).sum::<f64>()
    };
    // Shares from 0.3 % to 20 %, and means from a third of the median to 400 medians.
    let grid = (0..43).flat_map(|share| (0..72).map(move |mean| [f64::from(share), f64::from(mean)]));
    let candidates = grid.map(|[share, mean]| {
        [&smooth[..PAUSES.start], &[-5.8 + 0.1 * share, parameters[0] - 1.1 + 0.1 * mean]].concat()
    });
    let candidates = candidates.map(|candidate| (distance(&candidate), candidate));
    candidates.min_by(|one, other| one.0.total_cmp(&other.0)).map(|(_, candidate)| candidate)
}

/// The quantile of the delay with these parameters, in nanoseconds.
pub(super) fn quantile(parameters: &[f64], fraction: f64) -> f64 {
    const HOUR_NS: f64 = 3.6e12;
    let fraction = fraction.clamp(KNOTS[0], KNOTS[KNOTS.len() - 1]);
    let z = normal_quantile(fraction);
    let pause = exp(parameters[PAUSES.start + 1]) * ln(pause_share(parameters) / (1.0 - fraction)).max(0.0);
    let rises = KNOTS.windows(2).zip(&parameters[SLOPES]).map(|(ends, slope)| {
        let (low, high) = (normal_quantile(ends[0]), normal_quantile(ends[1]));
        exp(*slope) * (z.clamp(low, high) - 0.0_f64.clamp(low, high))
    });
    (exp(parameters[0] + rises.sum::<f64>()) + pause).clamp(1.0, HOUR_NS)
}

/// The delay as a scenario writes it. Its tail ends at `longest_ns`, unless the delay is itself that slow: the measured
/// requests may not wait for it.
pub(super) fn distribution(parameters: &[f64], longest_ns: f64) -> DistSpec<Span> {
    let longest = longest_ns.max(10.0 * quantile(parameters, 0.5));
    let point = |fraction: f64| {
        let value = quantile(parameters, fraction).min(longest) as u64;
        // Four digits are finer than the noise of a run.
        let unit = 10_u64.pow(value.ilog10().saturating_sub(3));
        QuantilePoint { at: Fraction(fraction), value: Span((value + unit / 2) / unit * unit) }
    };
    let of_pauses = WRITTEN_OF_PAUSES.map(|longer| ((1.0 - longer * pause_share(parameters)) * 1e5).round() / 1e5);
    let mut fractions = [&WRITTEN[..], &of_pauses].concat();
    sort::by(&mut fractions, f64::total_cmp);
    fractions.dedup();
    DistSpec::Quantiles(Quantiles { points: Some(fractions.into_iter().map(point).collect()), file: None })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lognormal_delay_is_in_the_family() {
        let dist = Dist::Lognormal { median: 250e3, sigma: 0.6 };
        let parameters = parameters(&dist, 1.0);
        for fraction in [0.1, 0.5, 0.9, 0.999] {
            assert!((quantile(&parameters, fraction) / dist.quantile(fraction) - 1.0).abs() < 1e-6, "{fraction}");
        }
    }

    #[test]
    fn a_knee_becomes_pauses_of_its_share_and_length() {
        let smooth = parameters(&Dist::Lognormal { median: 1e6, sigma: 0.3 }, 1.0);
        assert_eq!(with_pauses(&smooth), None);
        // Between two knots, 2 % of the draws pause for 10 ms in the mean.
        let truth = [&smooth[..PAUSES.start], &[ln(0.02), ln(10e6)]].concat();
        let mut pieces = smooth;
        for (slope, ends) in SLOPES.zip(KNOTS.windows(2)) {
            let rise = ln(quantile(&truth, ends[1]) / quantile(&truth, ends[0]));
            pieces[slope] = ln(rise / (normal_quantile(ends[1]) - normal_quantile(ends[0])));
        }
        let found = with_pauses(&pieces).unwrap();
        assert!(PAUSES.into_iter().all(|at| (found[at] - truth[at]).abs() < 0.15), "{found:?}");
    }

    #[test]
    fn the_far_tail_ends_at_the_slowest_measured_request() {
        let parameters = parameters(&Dist::Lognormal { median: 1e6, sigma: 1.0 }, 1.0);
        let DistSpec::Quantiles(Quantiles { points: Some(points), .. }) = distribution(&parameters, 15e6) else {
            panic!("it is written as quantiles")
        };
        let tail: Vec<u64> = points[9..].iter().map(|point| point.value.0).collect();
        assert_eq!(tail, [14_180_000, 15_000_000, 15_000_000]);
    }
}
