//! Parses metric names, with suggestions for unknown ones, and converts bounds to a metric's unit.
//!
//! The metrics themselves are defined in [`dynamo_sim_core::measure::metrics`].

pub mod requirement;
pub(crate) mod synonyms;

use dynamo_sim_core::check::QueryExt;
use dynamo_sim_core::check::{Query, QueryError};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_core::measure::{Metric, RiskKind, Topic, Unit};
use dynamo_sim_core::protocol::CoveragePoint;
use dynamo_sim_data::{InputError, nearest, suggestion};

use crate::metrics::synonyms::{nearest_by_words, synonyms};
use crate::spec::{Expectation, OneOrMany, Scalar};
use crate::values::numbers::parse_number;
use crate::values::scalars::{self, duration_text};

/// Returns the names of all metrics in result files, and those of `nines`.
pub(crate) fn all_names() -> Vec<String> {
    let risk_metrics = RiskKind::ALL.iter().map(|risk| Metric::Nines(*risk));
    Metric::all().into_iter().chain(risk_metrics).map(|metric| metric.to_string()).collect()
}

/// Parses a metric name.
///
/// # Errors
/// Fails if the metric is unknown. The message suggests a similar name.
pub fn parse(path: &str) -> Result<Metric, String> {
    if let Some(metric) = Metric::from_path(path) {
        return Ok(metric);
    }
    if let Some(topic) = Topic::from_name(path) {
        let numbers: Vec<_> = topic.metrics().iter().map(Metric::to_string).collect();
        return Err(format!(
            "{path:?} is a group of metrics, but a single metric is required; use one of {}",
            numbers.join(", ")
        ));
    }
    if path == "tail" {
        return Err("`tail` is a table of several values; specify a single metric, such as get.latency.p999".into());
    }
    if let Some(name) = path.strip_prefix("marks.") {
        let hint = suggestion(name, CoveragePoint::ALL.iter().map(|mark| mark.name()));
        return Err(format!("unknown coverage point {name:?}{hint}"));
    }
    if let Some((prefix, rest)) = path.split_once('.').filter(|(_, rest)| Metric::from_path(rest).is_some()) {
        return Err(format!(
            "unknown metric {path:?}; did you mean `{rest}`, or `{rest} of {prefix}` for a client group?"
        ));
    }
    if let Some(intended) = with_canonical_statistic(path) {
        return Err(format!("unknown metric {path:?}; did you mean `{intended}`?"));
    }
    let known = all_names();
    let known = || known.iter().map(String::as_str);
    // The rarest word in the name is the best clue to the intended metric.
    let containing = |word: &str| known().filter(|known| word.len() > 3 && known.contains(word)).collect::<Vec<_>>();
    let related = path
        .split(['.', '_'])
        .take(8)
        .map(containing)
        .filter(|matches| !matches.is_empty())
        .min_by_key(Vec::len)
        .unwrap_or_default();
    let topics = Vec::from_iter(Topic::each().flat_map(Topic::names).copied().chain(["tail"]));
    let mut hint = match nearest_by_words(path, known()).or_else(|| nearest(path, known().chain(topics))) {
        Some(similar) => format!("did you mean `{similar}`?"),
        None if !related.is_empty() => format!("related metrics: {};", truncated_list(related, 6)),
        None => "common metrics are get.latency.p99, ops.success, stale.fraction and lost.writes;".into(),
    };
    if let Some(topic) = mentioned_topic(path) {
        hint += &format!(" for related output, run with `--show {}`;", topic.name());
    }
    Err(format!("unknown metric {path:?}; {hint} `dynamo-sim list --metrics` lists all metrics"))
}

/// Returns the topic that `text` refers to under another name, such as `hinted_handoff` or `Gossip`.
fn mentioned_topic(text: &str) -> Option<Topic> {
    if text.contains('.') {
        return None;
    }
    let text = text.to_lowercase();
    let words: Vec<_> = text.split(['_', '-', ' ']).collect();
    Topic::ALL.iter().copied().find(|topic| {
        let stem = topic.name().trim_end_matches('s');
        words.iter().any(|word| word.starts_with(stem))
    })
}

/// Returns the intended metric if `path` spells its statistic differently, such as `median` for `p50`. A search for the
/// most similar spelling would suggest the wrong statistic.
fn with_canonical_statistic(path: &str) -> Option<Metric> {
    let (family, suffix) = path.rsplit_once('.')?;
    let suffix = suffix.to_lowercase().replace('_', ".");
    let digits = suffix.trim_matches(|c: char| !c.is_ascii_digit());
    let statistic = match suffix.as_str() {
        _ if digits == "100" => "max".into(),
        "maximum" => "max".into(),
        "median" | "med" => "p50".into(),
        "avg" | "average" => "mean".into(),
        _ if digits.len() > 2 && digits.bytes().all(|c| c.is_ascii_digit()) => {
            format!("p{}.{}", &digits[..2], &digits[2..])
        }
        _ => format!("p{digits}"),
    };
    let (first, rest) = family.split_at(family.find('.').unwrap_or(family.len()));
    let lookup = |first: &str| Metric::from_path(&format!("{first}{rest}.{statistic}"));
    lookup(first).or_else(|| synonyms(first).find_map(lookup))
}

/// Parses a metric name with its filters. The error includes a suggestion.
pub fn parse_query(text: &str) -> Result<Query, InputError> {
    text.parse().map_err(error_with_hint)
}

/// Like [`parse_query`], but does not check that the metric supports the filters.
pub(crate) fn parse_query_unchecked(text: &str) -> Result<Query, InputError> {
    Query::as_written(text).map_err(error_with_hint)
}

fn error_with_hint(error: QueryError) -> InputError {
    let with_hint = if let QueryError::UnknownMetric(path) = &error { parse(path).err() } else { None };
    InputError::new(with_hint.unwrap_or_else(|| error.to_string()))
}

/// Converts a bound to a number in `unit`.
///
/// # Errors
/// Fails if the bound cannot be parsed in that unit.
pub fn in_unit(unit: Unit, bound: &Scalar) -> Result<f64, String> {
    let wrong_unit = || format!("wrong unit for this metric: expected {}, got {}", unit.allowed(), format_bound(bound));
    // For ambiguous input, keep the parser's message, which lists both interpretations.
    let to_message = |error: InputError| if error.is_ambiguous() { error.to_string() } else { wrong_unit() };
    match (unit, bound) {
        (Unit::Ms, Scalar::Text(text)) => {
            let (sign, text) = text.strip_prefix('-').map_or((1.0, text.as_str()), |rest| (-1.0, rest));
            scalars::try_parse_duration(text).map(|span| sign * span.as_ms()).map_err(to_message)
        }
        (Unit::Bytes, Scalar::Text(text)) => {
            scalars::try_parse_size(text).map(|size| size.0 as f64).map_err(to_message)
        }
        (Unit::PerSecond, Scalar::Text(text)) => {
            scalars::try_parse_rate(text).map(|rate| rate.per_second()).map_err(to_message)
        }
        (Unit::Ms | Unit::Bytes | Unit::PerSecond, _) => Err(wrong_unit()),
        (Unit::Fraction | Unit::Ratio | Unit::Risk, Scalar::Text(text)) if text.contains('%') => {
            parse_number(text).map_err(to_message)
        }
        (_, Scalar::Number(text)) => match text.parse::<f64>() {
            Ok(value) if value.is_finite() => Ok(value),
            _ => Err(wrong_unit()),
        },
        _ => Err(wrong_unit()),
    }
}

impl Expectation {
    /// Replaces all bounds with one that requires `value`, given in `unit`. Durations and sizes are rounded to whole
    /// nanoseconds and bytes, with a tolerance of 1 ns or 1 B. Other values must match exactly.
    pub fn expect_value(&mut self, value: f64, unit: Unit) {
        let text = |text: String| Some(Scalar::Text(text));
        let (bound, within) = match unit {
            Unit::Ms => {
                let sign = if value < 0.0 { "-" } else { "" };
                let span = duration_text(Span((value.abs() * 1e6).round() as u64));
                (text(format!("{sign}{span}")), text("1ns".into()))
            }
            Unit::Bytes => (text(format!("{}B", value.round())), text("1B".into())),
            Unit::PerSecond => (text(format!("{value}/s")), None),
            Unit::Count | Unit::Fraction | Unit::PerOp | Unit::Ratio | Unit::Risk => {
                (Some(Scalar::Number(value.to_string())), None)
            }
        };
        for bound in self.bounds_mut() {
            *bound = None;
        }
        let slot = if within.is_some() { &mut self.close_to } else { &mut self.equals };
        *slot = Some(OneOrMany::One(bound));
        self.within = within;
    }
}

fn format_bound(bound: &Scalar) -> String {
    match bound {
        Scalar::Text(text) => format!("{text:?}"),
        other => other.label(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bound_must_use_metric_unit() {
        assert_eq!(in_unit(Unit::Ms, &Scalar::Text("5ms".into())), Ok(5.0));
        assert_eq!(in_unit(Unit::PerSecond, &Scalar::Text("60/min".into())), Ok(1.0));
        assert!(in_unit(Unit::Ms, &Scalar::Number("5".into())).is_err());
        assert!(in_unit(Unit::Fraction, &Scalar::Text("5ms".into())).is_err());
    }

    #[test]
    fn expect_value_round_trips_in_each_unit() {
        let round_trip = |value: f64, unit: Unit| {
            let mut expectation = Expectation::of_property("all", None);
            expectation.expect_value(value, unit);
            let bound = expectation.close_to.or(expectation.equals);
            let Some(OneOrMany::One(Some(bound))) = bound else { panic!("one bound") };
            in_unit(unit, &bound).expect("it is in the unit")
        };
        assert_eq!(round_trip(1000.6214271, Unit::Ms), 1000.621427);
        assert_eq!(round_trip(-0.5, Unit::Ms), -0.5);
        assert_eq!((round_trip(99.6, Unit::Bytes), round_trip(0.1, Unit::PerSecond)), (100.0, 0.1));
        assert_eq!(round_trip(0.25, Unit::Fraction), 0.25);
    }

    #[test]
    fn unknown_metric_suggests_nearest_name() {
        let message = parse("get.latency.p99_9").expect_err("there is no such metric");
        assert!(message.contains("did you mean `get.latency.p99"), "{message}");
        assert_eq!(
            parse("marks.hint_store").expect_err("there is no such mark"),
            "unknown coverage point \"hint_store\"; did you mean `hint_stored`?"
        );
        assert!(parse("marks.hint_stored").is_ok());
        assert!(parse("fresh_at(x)").is_err() && parse("").is_err());
    }
}
