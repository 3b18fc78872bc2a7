//! Finds `quantiles` that are too few for straight lines between them.

use serde_json::json;

use super::{FIELDS_MAX, Percentiles, percent};
use crate::kernel::math::normal_quantile;
use crate::scenario::decode::Decode;
use crate::scenario::numbers::Fraction;
use crate::scenario::spec::distribution::{QuantilePoint, Quantity, check_points};

/// The middle of a straight piece may be this many times the value of the lognormal piece.
const EXCESS_MAX: f64 = 1.5;

/// Whether a piece of the upper half spans as much as P99 to P99.9. A narrower one may be a step that is meant.
fn is_wide(from: f64, to: f64) -> bool {
    if to == 1.0 {
        return from <= 0.995;
    }
    to > 0.5 && normal_quantile(to) - normal_quantile(from) > 0.7
}

/// A warning about the first piece that is far too high, with the `percentiles` to write instead.
pub(in crate::scenario) fn straight_piece_warning<T: Quantity>(points: &[QuantilePoint<T>]) -> Option<String> {
    if points.len() > FIELDS_MAX || check_points(points).is_err() {
        return None;
    }
    let lacks_median = points[1].at.0 > 0.5;
    let mut with_median = points.to_vec();
    if lacks_median {
        let [least, next] = [points[0], points[1]].map(|point| point.value.amount() as f64);
        let median = least + (next - least) * 0.5 / points[1].at.0;
        with_median.insert(1, QuantilePoint { at: Fraction(0.5), value: T::of(median as u64) });
    }
    let smooth = Percentiles::new(&with_median).ok()?;

    for (from, to) in points[1..].iter().zip(&points[2..]) {
        let middle = from.at.0.midpoint(to.at.0);
        let straight = from.value.amount().midpoint(to.value.amount());
        let excess = straight as f64 / smooth.value_at(middle) as f64;
        if excess > EXCESS_MAX && is_wide(from.at.0, to.at.0) {
            let [from, middle, to] = [from.at.0, middle, to.at.0].map(percent);
            let text = if lacks_median {
                "`percentiles` with a median".into()
            } else {
                json!({ "percentiles": smooth.encode() }).to_string().replace(',', ", ")
            };
            return Some(format!(
                "the straight line from P{from} to P{to} makes P{middle} {excess:.1} times as high as a smooth curve does. \
                 Write {text}"
            ));
        }
    }
    None
}
