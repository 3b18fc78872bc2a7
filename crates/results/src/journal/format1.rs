//! Decodes journal lines in format 1, which name their metrics and store numbers as plain text.

use std::collections::BTreeMap;

use dynamo_sim_campaign::aggregate::Distributions;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::{Freshness, Histogram, LARGEST, MetricOp, MetricValue, SparseHistogram, Threshold};
use dynamo_sim_data::packed_run::{OUTCOMES, is_plausible_count, partition_known};
use serde_json::Value as Json;

use super::codec::{StoredRow, StoredValues};
use super::layout::Layout;

fn decode_value(json: &Json) -> Option<MetricValue> {
    Some(match json.as_str()? {
        "few" => MetricValue::TooFewSamples,
        "never" => MetricValue::Never,
        "unjudged" => MetricValue::NotJudged,
        "nothing" => MetricValue::NothingToMeasure,
        number => MetricValue::Number(number.parse().ok()?),
    })
}

pub(super) fn decode_row(json: &Json, layout: &Layout) -> Option<StoredRow> {
    let mut windows = Vec::new();
    for window in json["windows"].as_array()? {
        windows.push((window[0].as_str()?.to_string(), decode_values(&window[1], layout)?));
    }
    let unavailability = match &json["unavailability"] {
        Json::Null => None,
        fraction => decode_value(fraction)?.number(),
    };
    Some(StoredRow::new(decode_values(&json["columns"], layout)?, windows, unavailability))
}

fn decode_values(json: &Json, layout: &Layout) -> Option<StoredValues> {
    let mut values = Vec::new();
    for (name, text) in json.as_object()? {
        values.push((layout.column(name), decode_value(text)?));
    }
    Some(partition_known(values))
}

pub(super) fn decode_answers(json: &Json) -> Option<Vec<MetricValue>> {
    json["answers"].as_array()?.iter().map(decode_value).collect()
}

/// Returns a placeholder name, since format 1 records that a step's expectation was violated but not which step.
pub(super) fn decode_broken_step(json: &Json) -> Option<String> {
    (json["broken_step"] == true).then(|| "(not recorded)".into())
}

pub(super) fn decode_distributions(json: &Json) -> Option<Distributions> {
    let latency: Option<BTreeMap<_, _>> = json["latency"].as_array()?.iter().map(decode_latency).collect();
    Some(Distributions { latency: latency?, freshness: decode_freshness(json)?, ..Distributions::default() })
}

/// Splits a flat list into groups of `N` numbers. Each group ends with a count, and the total must be plausible for
/// one run.
fn decode_groups<const N: usize>(json: &Json) -> Option<Vec<[u64; N]>> {
    let numbers: Vec<u64> = json.as_array()?.iter().map(Json::as_u64).collect::<Option<_>>()?;
    let (groups, []) = numbers.as_chunks::<N>() else { return None };
    let count = groups.iter().try_fold(0u64, |sum, group| sum.checked_add(group[N - 1]))?;
    is_plausible_count(count).then(|| groups.to_vec())
}

/// Decodes a latency histogram. Each cell is stored as its greatest value. The overall minimum is not stored, so the
/// lower edge of the first cell is used.
fn decode_latency(json: &Json) -> Option<((usize, usize), SparseHistogram)> {
    let kind = json["kind"].as_u64()? as usize;
    let outcome = json["outcome"].as_u64()? as usize;
    let cell = |[upper_bound, count]: [u64; 2]| (Histogram::<11>::cell(upper_bound.min(LARGEST)), count);
    let cells: Vec<(usize, u64)> = decode_groups(&json["cells"])?.into_iter().map(cell).collect();
    let max = json["max"].as_u64()?;
    let min = Histogram::<11>::least(cells.first()?.0).min(max);
    let count = cells.iter().map(|(_, count)| count).sum();
    let is_valid = kind < MetricOp::ALL.len() && outcome < OUTCOMES && cells.is_sorted_by(|a, b| a.0 < b.0);
    is_valid.then_some(((kind, outcome), SparseHistogram { cells, count, min, max }))
}

fn decode_freshness(json: &Json) -> Option<Freshness> {
    let mut freshness = Freshness::default();
    for [cell, fresh, reads] in decode_groups(&json["fresh"])? {
        if cell > Freshness::last_cell() as u64 || fresh > reads {
            return None;
        }
        freshness.add_cell(cell as usize, [fresh, reads]);
    }
    for [after, pairs] in decode_groups(&json["pairs"])? {
        freshness.record_threshold(Threshold::From(Span(after)), pairs);
    }
    freshness.record_threshold(Threshold::Never, json["never"].as_u64().filter(|pairs| is_plausible_count(*pairs))?);
    Some(freshness)
}
