//! Parses scylla-bench output: sections such as `c-o fixed read latency :`, with lines such as `99th: 6.651903ms`.

use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::InputError;
use dynamo_sim_data::files::FileErrors;
use dynamo_sim_data::text::contains;

use super::keywords::{normalize_level, parse_op_kind};
use super::report::{Report, failure_fraction, parse_count};

/// Parses a report, or returns `None` if the text is not from scylla-bench. Sections are named as in its histogram
/// logs.
pub(super) fn read(text: &str) -> Result<Option<Report>, FileErrors> {
    if !contains(text, "99.9th:") || !["Time (avg):", "latency :"].iter().any(|marker| contains(text, marker)) {
        return Ok(None);
    }
    let mut section = None::<String>;
    let mut mode = None;
    let mut succeeded = None;
    let mut failed = 0;
    let mut report = Report::from_lines(text, |report, line, words| {
        match (words, &section) {
            (["Mode:", name @ ("read" | "write" | "mixed")], _) => mode = parse_op_kind(name),
            (["Mode:", name], _) => {
                return Err(InputError::new("unsupported scylla-bench mode")
                    .field("Mode")
                    .got(*name)
                    .allowed("read, write or mixed"));
            }
            (["Consistency", "level:", name], _) => report.level = normalize_level(name),
            (["Total", "ops:", number], _) => succeeded = Some(parse_count(number)?),
            (["Total", "errors:", number], _) => {
                failed = parse_count(number)?;
                if failed > 0 {
                    report.error_lines.push(line);
                }
            }
            (["Operations/s:", _], _) => report.load_line = Some(line),
            ([name @ .., "latency", ":"] | [name @ .., "latency:" | "Latency:"], _) => {
                section = Some(name.join("-").replace("c-o", "co"))
            }
            ([rank, value @ ..], Some(name))
                if rank.ends_with("th:") || ["max:", "median:", "mean:"].contains(rank) =>
            {
                report.add_statistic(name, (rank.trim_end_matches(['t', 'h', ':']), &value.join(" ")), line)?;
            }
            _ => report.parse_level_option(words, "-consistency-level", line),
        }
        Ok(())
    })?;
    for (name, series) in &mut report.operations {
        series.kind = section_operation(name).or(mode);
        // A mixed run counts its reads and writes together.
        series.count = if section_operation(name).is_none() { succeeded } else { None };
        series.max_count = succeeded;
        series.failure_rate = succeeded.map_or(0.0, |succeeded| failure_fraction(succeeded, failed));
    }
    Ok(Some(report))
}

/// Returns the operation that a section of a mixed run measures, given a name such as `co-fixed-read`.
pub(super) fn section_operation(name: &str) -> Option<OpKind> {
    parse_op_kind(name.strip_prefix("raw-").or(name.strip_prefix("co-fixed-"))?)
}
