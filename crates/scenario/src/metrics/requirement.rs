//! Parses one-line expectations, such as `get.latency.p999 in down < 20ms`.

use dynamo_sim_core::check::{BoundKind, Property, Query};
use dynamo_sim_core::measure::Unit;
use dynamo_sim_data::InputError;
use serde_json::{Value as Json, json};

use crate::metrics;
use crate::spec::Scalar;

const SYNTAX_ERROR: &str = "expected METRIC<VALUE, such as 'get.latency.p999<20ms' or 'ops.success in down>=99.9%'";

pub(crate) const OPERATOR_CHARS: [char; 5] = ['<', '>', '=', '≤', '≥'];

/// The comparison operators. Each comes before any operator that is a prefix of it.
const OPERATORS: [(&str, BoundKind); 8] = [
    ("<=", BoundKind::AtMost),
    (">=", BoundKind::AtLeast),
    ("==", BoundKind::Equals),
    ("≤", BoundKind::AtMost),
    ("≥", BoundKind::AtLeast),
    ("<", BoundKind::Below),
    (">", BoundKind::Above),
    ("=", BoundKind::Equals),
];

/// Shorthand for `stale.reads = 0`. It is not an alias of the property `regular`, because a sweep skips that property
/// in settings whose read and write quorums do not overlap.
pub(crate) const NO_STALE_READS: &str = "no_stale_reads";

/// Parses a bound or a property name into the JSON form of an expectation.
///
/// # Errors
/// Fails if the text is neither a property nor a valid bound.
pub fn parse(text: &str) -> Result<Json, InputError> {
    let text = if text.trim().eq_ignore_ascii_case(NO_STALE_READS) { "stale.reads = 0" } else { text.trim() };
    if Property::from_name(text).is_some() {
        return Ok(json!({ "property": text }));
    }
    let operator_start = text
        .find(OPERATOR_CHARS)
        .ok_or_else(|| InputError::new(format!("{SYNTAX_ERROR}; in a shell, put the bound in quotes")))?;
    let (subject, rest) = text.split_at(operator_start);
    let (kind, value) = OPERATORS
        .iter()
        .find_map(|(operator, kind)| Some((*kind, rest.strip_prefix(operator)?.trim())))
        .ok_or_else(|| InputError::new(SYNTAX_ERROR))?;
    if value.is_empty() || value.contains(['<', '>', '=']) {
        return Err(InputError::new(SYNTAX_ERROR));
    }
    let Query { metric, narrow } = metrics::parse_query_unchecked(subject)?;
    let scalar = match metric.unit() {
        Unit::Fraction => Scalar::Number(parse_fraction(value)?.to_string()),
        Unit::Risk if value.ends_with('%') => Scalar::Number(parse_fraction(value)?.to_string()),
        _ => match value.parse::<f64>() {
            Ok(number) if number.is_finite() => Scalar::Number(number.to_string()),
            _ => Scalar::Text(value.into()),
        },
    };
    let limit = metrics::in_unit(metric.unit(), &scalar).map_err(InputError::new)?;
    if kind == BoundKind::Equals && limit != 0.0 && (limit, metric.unit()) != (1.0, Unit::Fraction) {
        return Err(InputError::new("`=` can only be used with 0 or 100%").hint("use <, <=, > or >= for other values"));
    }
    if kind == BoundKind::Below && limit == 0.0 {
        return Err(InputError::new("the metric can never be below 0").hint("use `=0` to require zero"));
    }
    let mut expectation = json!({ "metric": metric.to_string() });
    expectation[kind.word()] = if let Scalar::Text(text) = scalar { json!(text) } else { json!(limit) };
    let filters = [
        ("window", json!(narrow.window)),
        ("client", json!(narrow.group())),
        ("region", json!(narrow.region())),
        ("node", json!(narrow.nodes)),
        ("step", json!(narrow.step)),
    ];
    for (field, name) in filters.into_iter().filter(|(_, name)| !name.is_null()) {
        expectation[field] = name;
    }
    Ok(expectation)
}

/// Parses a fraction from 0 to 1, such as `0.02` or `2%`.
///
/// # Errors
/// Fails if the text is not a number in that range.
pub fn parse_fraction(text: &str) -> Result<f64, InputError> {
    match crate::values::numbers::parse_number(text).ok() {
        Some(fraction) if (0.0..=1.0).contains(&fraction) => Ok(fraction),
        Some(fraction) if (1.0..=100.0).contains(&fraction) && !text.contains('%') => {
            Err(InputError::new("a fraction must be at most 1").hint(format!("did you mean {fraction}%?")))
        }
        _ => Err(InputError::new("invalid fraction").got(format!("{text:?}")).allowed("0 to 1, or 0% to 100%")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_bound_into_expectation() {
        for (text, expectation) in [
            ("get.latency.p999<20ms", json!({ "metric": "get.latency.p999", "below": "20ms" })),
            ("stale.fraction <= 0.1 %", json!({ "metric": "stale.fraction", "at_most": 0.001 })),
            (" ops.success in down ≥ 99.9% ", json!({ "metric": "ops.success", "at_least": 0.999, "window": "down" })),
            ("lost.writes=0", json!({ "metric": "lost.writes", "equals": 0.0 })),
            ("fresh_at(10ms)>0.99", json!({ "metric": "fresh_at(10ms)", "above": 0.99 })),
            ("regular", json!({ "property": "regular" })),
        ] {
            assert_eq!(parse(text), Ok(expectation), "{text}");
        }
    }

    #[test]
    fn invalid_bound_is_rejected_with_hint() {
        for (text, hint) in [
            ("get.latency.p999", "in quotes"),
            ("get.latency.p999<", "expected METRIC<VALUE"),
            ("1ms<get.latency.p999<2ms", "expected METRIC<VALUE"),
            ("get.p99.9<20ms", "did you mean `get.latency.p999`"),
            ("get.latency.p999<20", "a duration"),
            ("ops.success>99.9", "did you mean 99.9%"),
            ("stale.fraction<nan", "invalid fraction"),
            ("lost.writes=3", "can only be used with 0"),
            ("lost.writes<0", "`=0`"),
            ("stale.fraction during down<1%", "METRIC [in WINDOW]"),
        ] {
            let error = parse(text).expect_err(text).to_string();
            assert!(error.contains(hint), "{text}: {error}");
        }
    }
}
