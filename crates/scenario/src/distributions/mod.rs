//! Converts scenario distributions into the kernel's distributions, in nanoseconds or bytes.
//!
//! A delay has one distribution per leg (message type). `published` and `by_leg` depend on the leg at any depth of
//! nesting, and the forms around them (`shifted`, `scaled`, `mixture`) apply to each leg alike. Source of the published
//! fits: Bailis et al., "Probabilistically Bounded Staleness", VLDB 2012, table 3.

pub(crate) mod visit;

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::{Dist, Span};
use dynamo_sim_core::network::Leg;
use dynamo_sim_data::InputError;
use dynamo_sim_data::files::samples;

use super::spec::{DistSpec, Fit, QuantilePoint, Quantity};

/// A scenario that scales a log in microseconds by this much or more converts the unit itself.
const MIN_UNIT_FACTOR: f64 = 100.0;

/// Quantile tables and samples loaded from data files, by file name.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct DistTables<T> {
    pub quantiles: BTreeMap<String, Vec<QuantilePoint<T>>>,
    pub samples: BTreeMap<String, samples::SampleFile>,
}

// Implemented by hand, because deriving it would require `T: Default`.
impl<T> Default for DistTables<T> {
    fn default() -> DistTables<T> {
        DistTables { quantiles: BTreeMap::new(), samples: BTreeMap::new() }
    }
}

/// The tables for quantity `T`, and the duration tables that `by_leg` needs.
pub(super) type DistTableRefs<'a, T> = (&'a DistTables<T>, &'a DistTables<Span>);

/// Builds the distribution for one leg. `leg` is `None` for a quantity that is not a network delay.
pub(super) fn build_dist<T: Quantity>(
    spec: &DistSpec<T>,
    leg: Option<Leg>,
    files: DistTableRefs<'_, T>,
) -> Result<Dist, InputError> {
    build_nested(spec, leg, files, 1.0)
}

/// `outer_factor` is the product of the factors of the `scaled` forms around `spec`.
fn build_nested<T: Quantity>(
    spec: &DistSpec<T>,
    leg: Option<Leg>,
    files @ (tables, durations): DistTableRefs<'_, T>,
    outer_factor: f64,
) -> Result<Dist, InputError> {
    // A distribution of zero width becomes a constant, because the samplers require positive widths.
    Ok(match spec {
        DistSpec::Constant(value) => constant(*value),
        DistSpec::Uniform(uniform) => Dist::Uniform { min: uniform.min.amount(), max: uniform.max.amount() },
        DistSpec::Exponential(exponential) => match (&exponential.mean, &exponential.rate) {
            (Some(mean), _) if mean.amount() == 0 => Dist::Constant(0),
            (Some(mean), _) => Dist::Exponential { mean: amount_f64(*mean) },
            (None, Some(rate)) => Dist::Exponential { mean: rate.per.0 as f64 / rate.events },
            (None, None) => return Err(InputError::new("`mean` or `rate` is missing")),
        },
        DistSpec::Normal(normal) if normal.sd.amount() == 0 => constant(normal.mean),
        DistSpec::Normal(normal) => Dist::Normal { mean: amount_f64(normal.mean), sd: amount_f64(normal.sd) },
        DistSpec::Lognormal(lognormal) => match (lognormal.sigma, lognormal.p99) {
            (Some(0.0), _) => constant(lognormal.median),
            (Some(sigma), _) => Dist::Lognormal { median: amount_f64(lognormal.median), sigma },
            (None, Some(p99)) if p99 == lognormal.median => constant(lognormal.median),
            (None, Some(p99)) => Dist::lognormal_by_p99(amount_f64(lognormal.median), amount_f64(p99)),
            (None, None) => return Err(InputError::new("`sigma` or `p99` is missing")),
        },
        DistSpec::Pareto(pareto) => Dist::Pareto { scale: amount_f64(pareto.scale), shape: pareto.shape },
        DistSpec::Weibull(weibull) => Dist::Weibull { scale: amount_f64(weibull.scale), shape: weibull.shape },
        DistSpec::Gamma(gamma) if gamma.mean.amount() == 0 => Dist::Constant(0),
        DistSpec::Gamma(gamma) if gamma.is_nearly_normal() => {
            Dist::Normal { mean: amount_f64(gamma.mean), sd: amount_f64(gamma.mean) / gamma.shape.sqrt() }
        }
        DistSpec::Gamma(gamma) => Dist::Gamma { shape: gamma.shape, mean: amount_f64(gamma.mean) },
        DistSpec::Mixture(parts) => {
            let part =
                |part: &crate::spec::Part<T>| Ok((part.weight, build_nested(&part.of, leg, files, outer_factor)?));
            Dist::Mixture(parts.iter().map(part).collect::<Result<_, InputError>>()?)
        }
        DistSpec::Quantiles(quantiles) => {
            let points = match (&quantiles.points, &quantiles.file) {
                (Some(points), _) => points.as_slice(),
                (None, Some(file)) => tables.quantiles.get(file).ok_or_else(|| file_not_loaded_error(file))?,
                (None, None) => return Err(InputError::new("`points` or `file` is missing")),
            };
            Dist::Quantiles(points.iter().map(|point| (point.at.0, amount_f64(point.value))).collect())
        }
        DistSpec::Samples(samples) => {
            let file = &samples.file;
            let sample_file = tables.samples.get(file).ok_or_else(|| file_not_loaded_error(file))?;
            let values = sample_file.by_tag(samples.tag.as_deref()).map_err(|error| error.in_file(file))?;
            let as_recorded = Dist::Samples(values.sorted());
            if sample_file.is_in_microseconds && outer_factor < MIN_UNIT_FACTOR {
                Dist::Scaled { by: 1_000.0, of: Box::new(as_recorded) }
            } else {
                as_recorded
            }
        }
        DistSpec::Shifted(shifted) => Dist::Shifted {
            by: shifted.by.amount(),
            of: Box::new(build_nested(&shifted.of, leg, files, outer_factor)?),
        },
        DistSpec::Scaled(scaled) => Dist::Scaled {
            by: scaled.by,
            of: Box::new(build_nested(&scaled.of, leg, files, outer_factor * scaled.by)?),
        },
        DistSpec::Published(published) => match leg {
            Some(leg) => published_fit(published.fit, leg),
            None => {
                return Err(InputError::new(
                    "`published` (measured message delays) applies only to network delays; use another distribution",
                ));
            }
        },
        DistSpec::ByLeg(legs) => {
            let Some(leg) = leg else { return Err(InputError::new("`by_leg` applies only to network delays")) };
            let leg_spec = legs.get(leg.name()).or_else(|| legs.get("other"));
            let leg_spec = leg_spec.ok_or_else(|| {
                InputError::new(format!("no delay is set for the leg {}; add that leg or `other`", leg.name()))
            })?;
            build_nested(leg_spec, Some(leg), (durations, durations), outer_factor)?
        }
    })
}

fn amount_f64(value: impl Quantity) -> f64 {
    value.amount() as f64
}

fn constant(value: impl Quantity) -> Dist {
    Dist::Constant(value.amount())
}

fn file_not_loaded_error(file: &str) -> InputError {
    InputError::new("the file has not been loaded").in_file(file)
}

/// Returns a published fit. Write requests have their own distribution where the paper measured them as slower. All
/// other legs share one distribution: the acknowledgement, the read, the response, and legs that the paper does not
/// model.
fn published_fit(fit: Fit, leg: Leg) -> Dist {
    match (fit, leg) {
        (Fit::LnkdDisk, Leg::WriteRequest) => Dist::lnkd_disk_write(),
        (Fit::LnkdSsd | Fit::LnkdDisk, _) => Dist::lnkd_ssd(),
        (Fit::Ymmr, Leg::WriteRequest) => Dist::ymmr_write(3.5),
        (Fit::YmmrAsPrinted, Leg::WriteRequest) => Dist::ymmr_write(3.35),
        (Fit::Ymmr | Fit::YmmrAsPrinted, _) => Dist::ymmr_other(),
    }
}

/// Returns the delay distribution for `leg`, or `None` if it is invalid or needs a data file.
pub(crate) fn delay_for_leg(spec: &DistSpec<Span>, leg: Leg) -> Option<Dist> {
    build_dist(spec, Some(leg), (&DistTables::default(), &DistTables::default()))
        .ok()
        .filter(|dist| dist.check().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decode::Decode;
    use crate::errors::Errors;

    fn delay(text: &str, leg: Leg) -> Result<Dist, InputError> {
        let mut cx = Errors::new("test", text);
        let node = crate::syntax::json::parse(text, false, &mut cx).expect("the text is JSON");
        let spec = DistSpec::<Span>::decode(&node, &mut cx).unwrap_or_else(|| panic!("{cx}"));
        build_dist(&spec, Some(leg), (&DistTables::default(), &DistTables::default()))
    }

    #[test]
    fn nested_published_fit_depends_on_leg() {
        let text = r#"{"shifted": {"by": "75ms", "of": {"published": {"fit": "lnkd_disk"}}}}"#;
        let shifted = |inner: Dist| Dist::Shifted { by: 75_000_000, of: Box::new(inner) };
        assert_eq!(delay(text, Leg::WriteRequest), Ok(shifted(Dist::lnkd_disk_write())));
        for leg in Leg::ALL.into_iter().filter(|&leg| leg != Leg::WriteRequest) {
            assert_eq!(delay(text, leg), Ok(shifted(Dist::lnkd_ssd())));
        }
    }

    #[test]
    fn unlisted_leg_falls_back_to_other() {
        let text = r#"{"by_leg": {"write_ack": "2ms", "other": "1ms"}}"#;
        assert_eq!(delay(text, Leg::WriteAck), Ok(Dist::Constant(2_000_000)));
        assert_eq!(delay(text, Leg::Gossip), Ok(Dist::Constant(1_000_000)));
        assert!(delay(r#"{"by_leg": {"write_ack": "2ms"}}"#, Leg::Gossip).is_err());
    }

    #[test]
    fn exponential_mean_is_inverse_of_rate() {
        assert_eq!(delay(r#"{"exponential": {"rate": "0.5/ms"}}"#, Leg::Hint), Ok(Dist::Exponential { mean: 2e6 }));
    }

    #[test]
    fn zero_width_distribution_becomes_constant() {
        assert_eq!(delay(r#"{"normal": {"mean": "5ms", "sd": "0s"}}"#, Leg::Hint), Ok(Dist::Constant(5_000_000)));
        assert_eq!(delay(r#"{"lognormal": {"median": "5ms", "sigma": 0}}"#, Leg::Hint), Ok(Dist::Constant(5_000_000)));
    }
}
