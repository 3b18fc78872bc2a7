//! Decodes the parts of a journal line that differ between formats, and converts them to this build's types.

use dynamo_sim_campaign::aggregate::{Distributions, Row};
use dynamo_sim_campaign::runs::{Checks, FactValue};
use dynamo_sim_core::measure::MetricValue;
use dynamo_sim_data::packed_run::unpack_metric_values;
use serde_json::{Value as Json, json};

use super::codec::{self, StoredRow};
use super::header_line::Format;
use super::layout::Layout;
use super::{format1, formats_to_13};
use crate::legacy_text::{add_subjects_from_legacy_text, ineffective_faults_from_legacy_text, kinds_from_legacy_text};

pub(super) fn decode_row(json: &Json, layout: &Layout) -> Option<StoredRow> {
    let format = layout.schema.format;
    if format == Format::One {
        return format1::decode_row(json, layout);
    }

    let mut stored = codec::decode_packed_row(json, layout)?;
    if let Some(timeline) = &mut stored.row.course {
        if format == Format::Nine {
            timeline.notice_kinds = kinds_from_legacy_text(&timeline.notices);
        }
        if format < Format::Fourteen {
            timeline.ineffective_faults = ineffective_faults_from_legacy_text(&timeline.notices);
        }
        if format < Format::Seventeen {
            add_subjects_from_legacy_text(&mut timeline.notice_kinds, &timeline.notices);
        }
    }
    Some(stored)
}

/// Decodes the latencies of a line whose `row` has already been decoded.
pub(super) fn decode_latencies(json: &Json, layout: &Layout, row: &Row) -> Option<Distributions> {
    match layout.schema.format {
        Format::One => format1::decode_distributions(json),
        _ => codec::decode_packed_latencies(json, row),
    }
}

/// Like [`decode_latencies`], but also decodes the freshness and the latency breakdown.
pub(super) fn decode_distributions(json: &Json, layout: &Layout, row: &Row) -> Option<Distributions> {
    match layout.schema.format {
        Format::One => format1::decode_distributions(json),
        _ => codec::decode_packed_distributions(json, row),
    }
}

/// Returns the values of the queries and facts of `checks`, in their order.
pub(super) fn decode_answers_and_facts(
    json: &Json,
    layout: &Layout,
    checks: &Checks,
    row: &Row,
) -> Option<(Vec<MetricValue>, Vec<FactValue>)> {
    let stored = match layout.schema.format {
        Format::One => format1::decode_answers(json)?,
        _ => unpack_metric_values(json["answers"].as_str().unwrap_or_default())?,
    };
    if layout.schema.format < Format::Fourteen {
        return formats_to_13::decode_answers_and_facts(layout, checks, stored, row);
    }
    Some((layout.answers(&checks.queries, stored, row)?, layout.facts(checks, json)?))
}

pub(super) fn decode_violated_step(json: &Json, layout: &Layout) -> Option<String> {
    match layout.schema.format {
        Format::One => format1::decode_broken_step(json),
        _ => json["broken_step"].as_str().map(String::from),
    }
}

/// Returns the result of a property as the current format stores it.
pub(super) fn upgrade_finding(finding: &Json, layout: &Layout) -> Json {
    match layout.schema.format {
        Format::One if finding == "held" => json!(0),
        Format::One if finding["open"].is_string() => finding["open"].clone(),
        Format::One => json!([finding["violations"], finding["example"]]),
        _ => finding.clone(),
    }
}

/// Returns whether the points of a series include their weights and failure counts.
pub(super) fn series_have_weights(layout: &Layout) -> bool {
    layout.schema.format > Format::Twelve
}
