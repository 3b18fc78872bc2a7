//! Warns about `quantiles` that are too sparse for linear interpolation.

use dynamo_sim_core::kernel::normal_quantile;
use serde_json::json;

use super::{MAX_FIELDS, Percentiles, to_percent};
use crate::decode::Decode;
use crate::spec::distribution::{QuantilePoint, Quantity, check_points};
use crate::values::numbers::Fraction;

/// A warning is given if linear interpolation, halfway between two quantiles, exceeds lognormal interpolation by more
/// than this factor.
const MAX_OVERESTIMATE: f64 = 1.5;

/// Returns whether the gap between two quantile fractions is wide enough to warn about. It must end above the median,
/// and span at least about as many standard deviations of a normal distribution as P99 to P99.9 does (0.76). A jump
/// within a narrower gap may be intentional.
fn is_wide_segment(from: f64, to: f64) -> bool {
    if to == 1.0 {
        return from <= 0.995;
    }
    to > 0.5 && normal_quantile(to) - normal_quantile(from) > 0.7
}

/// Returns a warning about the first segment that linear interpolation greatly overestimates, with the `percentiles` to
/// use instead.
pub(crate) fn sparse_quantiles_warning<T: Quantity>(points: &[QuantilePoint<T>]) -> Option<String> {
    if points.len() > MAX_FIELDS || check_points(points).is_err() {
        return None;
    }
    let lacks_median = points[1].at.0 > 0.5;
    let mut with_median = points.to_vec();
    if lacks_median {
        let [min, next] = [points[0], points[1]].map(|point| point.value.amount() as f64);
        let median = min + (next - min) * 0.5 / points[1].at.0;
        with_median.insert(1, QuantilePoint { at: Fraction(0.5), value: T::of(median as u64) });
    }
    let smooth = Percentiles::new(&with_median).ok()?;

    for (from, to) in points[1..].iter().zip(&points[2..]) {
        let middle = from.at.0.midpoint(to.at.0);
        let linear = from.value.amount().midpoint(to.value.amount());
        let ratio = linear as f64 / smooth.value_at(middle) as f64;
        if ratio > MAX_OVERESTIMATE && is_wide_segment(from.at.0, to.at.0) {
            let [from, middle, to] = [from.at.0, middle, to.at.0].map(to_percent);
            let replacement = if lacks_median {
                "`percentiles` that include `p50`".into()
            } else {
                json!({ "percentiles": smooth.encode() }).to_string().replace(',', ", ")
            };
            return Some(format!(
                "linear interpolation from P{from} to P{to} makes their midpoint (P{middle}) {ratio:.1} times as high \
                 as on a lognormal curve. Replace `quantiles` with {replacement}"
            ));
        }
    }
    None
}
