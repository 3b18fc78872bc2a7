//! The `percentiles` form of a distribution, which is converted to `quantiles` during decoding.

mod curve;
mod sparse_quantiles;

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::precise_percent;
use dynamo_sim_data::files::parse_named_quantile;
use serde_json::{Value as Json, json};
pub(crate) use sparse_quantiles::sparse_quantiles_warning;

use super::distribution::{DistSpec, QuantilePoint, Quantiles, Quantity};
use crate::decode::{Decode, Definitions, wrong};
use crate::errors::Errors;
use crate::syntax::json::{Entry, Node, Value};
use crate::values::numbers::Fraction;

const MAX_FIELDS: usize = 200;

/// The range of percentiles that a file may specify. The curve extends somewhat beyond it.
const FRACTION_RANGE: std::ops::RangeInclusive<f64> = 0.0001..=0.999_999;

#[derive(PartialEq)]
pub struct Percentiles<T> {
    /// At least two points, in ascending order, with positive values.
    points: Vec<QuantilePoint<T>>,
    min: T,
    max: T,
}

/// Parses a field name such as `p99.9`, `p999` or `max` into a fraction.
fn parse_field_name(name: &str) -> Option<f64> {
    let fraction = parse_named_quantile(&name.replace('_', "."))?.to_f64();
    if !FRACTION_RANGE.contains(&fraction) && fraction != 0.0 && fraction != 1.0 {
        return None;
    }
    Some(curve::round_fraction(fraction))
}

fn to_percent(fraction: f64) -> f64 {
    (fraction * 1e9).round() / 1e7
}

/// Returns the canonical spelling of a field name, such as `p999` for `p99.9`. It has no dot, because dots separate the
/// segments of a path. Unknown names are returned unchanged.
pub(crate) fn canonical_field_name(name: &str) -> String {
    match parse_field_name(name) {
        None => name.into(),
        Some(0.0) => "min".into(),
        Some(1.0) => "max".into(),
        Some(fraction) => format!("p{}", to_percent(fraction)).replace('.', if fraction > 0.99 { "" } else { "_" }),
    }
}

fn decode_field<T: Quantity>(entry: &Entry, cx: &mut Errors) -> Option<QuantilePoint<T>> {
    let Some(fraction) = parse_field_name(&entry.name) else {
        return cx.refuse(
            &entry.origin,
            "unknown percentile: expected `min`, `max` or a name such as `p50`, up to `p99.9999`",
        );
    };
    let value = T::decode(&entry.node, cx)?;
    if fraction > 0.0 && value.amount() == 0 {
        return cx.refuse(
            &entry.node.origin,
            "must be greater than 0; if the measurement was rounded to 0, use an estimate",
        );
    }
    Some(QuantilePoint { at: Fraction(fraction), value })
}

/// Decodes all fields, including `min` and `max`, into points in ascending order.
fn decode_fields<T: Quantity>(entries: &[Entry], cx: &mut Errors) -> Option<Vec<QuantilePoint<T>>> {
    let mut decoded = Vec::new();
    for entry in entries.iter().filter(|entry| entry.node.value != Value::Null) {
        let point = cx.within(&entry.name, |cx| decode_field::<T>(entry, cx));
        decoded.push(point.map(|point| (point, entry)));
    }
    let mut fields: Vec<_> = decoded.into_iter().collect::<Option<_>>()?;
    fields.sort_by(|(left, _), (right, _)| left.at.0.total_cmp(&right.at.0));

    for ((lower, lower_entry), (upper, entry)) in fields.iter().zip(fields.iter().skip(1)) {
        let reason = if lower.at == upper.at {
            "duplicate percentile".into()
        } else if lower.value > upper.value {
            format!("must not be less than `{}`; check the units of both values", lower_entry.name)
        } else {
            continue;
        };
        return cx.within(&entry.name, |cx| cx.refuse(&entry.origin, reason));
    }
    Some(fields.into_iter().map(|(point, _)| point).collect())
}

impl<T: Quantity> Percentiles<T> {
    /// Creates the distribution from ascending points. Points at 0 and 1 give `min` and `max`.
    fn new(points: &[QuantilePoint<T>]) -> Result<Percentiles<T>, &'static str> {
        let is_inner = |point: &QuantilePoint<T>| FRACTION_RANGE.contains(&point.at.0) && point.value.amount() > 0;
        let inner: Vec<_> = points.iter().copied().filter(is_inner).collect();
        let [lowest, .., highest] = inner[..] else {
            return Err("at least two percentiles are required, such as `p50` and `p99`");
        };
        if highest.at.0 <= 0.01 {
            return Err("percentile names range from 0 to 100; write `p50` for the quantile 0.5");
        }
        if lowest.at.0 > 0.5 {
            return Err(
                "at least one percentile must be P50 or lower, because the tail does not determine typical values; \
                 add `p50`",
            );
        }
        let value_at = |fraction: f64| points.iter().find(|point| point.at.0 == fraction).map(|point| point.value);
        let default_max = highest.value.amount().saturating_mul(2).min(Span::MAX.0).max(highest.value.amount());
        let min = value_at(0.0).unwrap_or(T::of(0));
        let max = value_at(1.0).unwrap_or(T::of(default_max));
        Ok(Percentiles { points: inner, min, max })
    }
}

/// Adds a notice about the default `max` of the percentiles at `path`, unless they set one.
pub(crate) fn warn_default_max<T: Quantity>(path: &str, node: &Node, cx: &mut Errors) {
    let (None, Some(percentiles)) = (node.get_non_null("max"), Percentiles::<T>::decode(node, &mut Errors::default()))
    else {
        return;
    };
    let text = format!("{path}: `max` defaults to {}, twice the highest percentile", percentiles.max.encode());
    let clamped_fraction = percentiles.clamped_fraction();
    if clamped_fraction > 0.001 {
        cx.notice(
            NoticeKind::Approximation,
            format!(
                "{text}. The extrapolated tail puts {} of values above that, so they are capped; set `max` or `p99.9`",
                precise_percent(clamped_fraction)
            ),
        );
    } else {
        cx.notice(NoticeKind::DerivedDefault, text);
    }
}

impl<T: Quantity> Decode for Percentiles<T> {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        let Value::Map(entries) = &node.value else {
            return wrong(node, cx, "invalid type", "an object with fields such as `p50` and `p99`");
        };
        if entries.len() > MAX_FIELDS {
            let reason = format!(
                "too many percentiles: the limit is {MAX_FIELDS}, got {}; use `quantiles` instead",
                entries.len()
            );
            return cx.refuse(&node.origin, reason);
        }
        let points = decode_fields(entries, cx)?;
        Percentiles::new(&points).map_err(|reason| cx.error(&node.origin, reason)).ok()
    }

    fn encode(&self) -> Json {
        let mut fields = json!({ "min": self.min.encode() });
        for point in &self.points {
            fields[format!("p{}", to_percent(point.at.0))] = point.value.encode();
        }
        fields["max"] = self.max.encode();
        fields
    }

    fn schema(defs: &mut Definitions) -> Json {
        defs.define(&format!("Percentiles{}", T::TITLE), &|defs| {
            json!({
                "type": "object", "minProperties": 2, "additionalProperties": Option::<T>::schema(defs),
                "description": "Two or more percentiles, one of them at or below `p50`, and optionally `min` and `max`.",
                "propertyNames": { "pattern": "^(min|median|max|[pP][0-9]+([._][0-9]+)?)$" },
            })
        })
    }
}

impl<T: Quantity> From<Percentiles<T>> for DistSpec<T> {
    fn from(percentiles: Percentiles<T>) -> DistSpec<T> {
        DistSpec::Quantiles(Quantiles { points: Some(percentiles.to_quantiles()), file: None })
    }
}
