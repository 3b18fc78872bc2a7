//! Reads measured samples from a table column or from a load generator's histogram log.

#![expect(clippy::disallowed_types, reason = "the sorted samples are a function of the others")]

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use dynamo_sim_core::kernel::SortedSamples;
use dynamo_sim_core::measure::humanize::pluralize;

use super::heading::Heading;
use super::sheet::{QuantityColumn, Sheet, is_missing, is_numeric, no_rows_error};
use super::table::TableLine;
use super::{FileErrors, Parsed, histogram_log};
use crate::input_error::InputError;
use crate::quantity::{Dimension, ParseContext, ParsedUnit, QuantityError};
use crate::text::excerpt;

/// Names of columns that hold timestamps or row numbers.
const INDEX_COLUMNS: [&str; 13] =
    ["", "at", "time", "t", "ts", "timestamp", "start", "end", "date", "index", "id", "seq", "unnamed_0"];
/// Names of columns that indicate aggregated data rather than raw samples.
const WEIGHT_COLUMNS: [&str; 9] =
    ["count", "counts", "frequency", "freq", "weight", "quantile", "percentile", "fraction", "cdf"];
/// Names of columns that identify each row's metric.
const METRIC_COLUMNS: [&str; 11] =
    ["metric", "measure", "measurement", "variable", "field", "series", "stat", "statistic", "phase", "stage", "unit"];

/// Samples in nanoseconds or bytes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SampleSet {
    pub amounts: Vec<u64>,
    /// The weight of each value; empty if every value counts once.
    pub weights: Vec<u32>,
    /// The sorted samples, computed once and shared by all clones.
    sorted: Arc<OnceLock<SortedSamples>>,
}

impl SampleSet {
    /// Returns the sorted samples, which all runs share.
    pub fn sorted(&self) -> SortedSamples {
        self.sorted.get_or_init(|| self.expanded().into()).clone()
    }

    /// Returns all samples, each repeated according to its weight.
    pub fn expanded(&self) -> Vec<u64> {
        if self.weights.is_empty() {
            return self.amounts.clone();
        }
        let repeats = self.weights.iter().copied().chain(std::iter::repeat(1));
        self.amounts
            .iter()
            .zip(repeats)
            .flat_map(|(amount, times)| std::iter::repeat_n(*amount, times as usize))
            .collect()
    }
}

/// The samples of a file.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SampleFile {
    /// The samples by log tag or column name. The key is empty if the file has neither.
    pub sets: BTreeMap<String, SampleSet>,
    /// Whether the file is an HdrHistogram log, which does not state its unit.
    pub is_histogram_log: bool,
    /// Whether the values are durations in microseconds, as in YCSB's logs.
    pub is_in_microseconds: bool,
}

impl SampleFile {
    /// Reads a log or a table.
    pub fn read(text: &str, dimension: Dimension) -> Result<Parsed<SampleFile>, FileErrors> {
        if histogram_log::is_log(text) {
            let mut value = histogram_log::read(text)?;
            value.is_in_microseconds &= dimension == Dimension::Time;
            return Ok(Parsed { value, notices: Vec::new() });
        }
        let mut sheet = Sheet::parse_numeric(text, 1)?;
        sheet.skip_summaries();
        let first =
            sheet.rows().find(|row| row.cells.iter().any(|cell| !is_missing(cell))).ok_or_else(no_rows_error)?;
        let indices = value_columns(&mut sheet, &first, dimension)?;
        let mixed = mixed_metrics_warning(&sheet, indices[0], &indices, &|_| true);
        sheet
            .notices
            .extend(mixed.map(|reason| format!("treating all rows as samples of one distribution, but {reason}")));
        let mark = sheet.detect_decimal_mark(&indices);
        let mut columns = Vec::new();
        for index in indices {
            let mut column = sheet.column(index, dimension, mark)?;
            sheet.inherit_unit(&mut column);
            columns.push(column);
        }
        let width = if sheet.headings.is_empty() { first.width() } else { sheet.headings.len() };
        let value = SampleFile { sets: read_columns(&mut sheet, &columns, width)?, ..SampleFile::default() };
        Ok(Parsed { value, notices: sheet.notices })
    }

    /// Returns the samples with this tag. Without a tag, the file must have exactly one set of samples.
    pub fn by_tag(&self, tag: Option<&str>) -> Result<&SampleSet, InputError> {
        const MAX_LISTED: usize = 20;
        if let Some(values) = tag.and_then(|tag| self.sets.get(tag)) {
            return Ok(values);
        }
        // For compatibility, the empty tag selects the only column of a table.
        if tag.is_none_or(str::is_empty)
            && self.sets.len() == 1
            && let Some(only) = self.sets.values().next()
        {
            return Ok(only);
        }

        let tags: Vec<String> = self.sets.keys().take(MAX_LISTED).map(|tag| excerpt(tag)).collect();
        let more = if self.sets.len() > MAX_LISTED { ", …" } else { "" };
        let kind = if self.is_histogram_log { "tags" } else { "columns" };
        Err(InputError::new(format!("`tag` must be one of the file's {kind}: {}{more}", tags.join(", "))))
    }

    /// Returns a notice if the values of a log are too small to be durations in nanoseconds.
    pub fn unit_warning(&self, values: &SampleSet) -> Option<String> {
        if !self.is_histogram_log || self.is_in_microseconds {
            return None;
        }
        let all = values.expanded();
        let median = *all.get(all.len() / 2)?;
        let (unit, factor) = match median {
            ..50 => ("milliseconds", 1_000_000),
            50..100_000 => ("microseconds", 1_000),
            _ => return None,
        };
        Some(format!(
            "interpreting the log as nanoseconds, which gives a median of {median}ns; if the values are in {unit}, \
             convert them with {{\"scaled\": {{\"by\": {factor}, \"of\": {{\"samples\": …}}}}}}"
        ))
    }
}

fn read_columns(
    sheet: &mut Sheet<'_>,
    columns: &[QuantityColumn],
    width: usize,
) -> Result<BTreeMap<String, SampleSet>, FileErrors> {
    let name =
        |column: &QuantityColumn| sheet.headings.get(column.index).map_or("", |heading| &heading.text).to_string();
    let mut by_column: Vec<(String, SampleSet)> =
        columns.iter().map(|column| (name(column), SampleSet::default())).collect();
    let mut errors = FileErrors::default();
    let mut missing = 0;
    for row in sheet.rows() {
        if let Err(reason) = sheet.check_width(&row, width, width) {
            errors.add(row.line, reason);
            continue;
        }
        for (column, (name, values)) in columns.iter().zip(&mut by_column) {
            match column.parse_amount(&row) {
                Ok(Some(amount)) => values.amounts.push(amount),
                Ok(None) => missing += 1,
                Err(error) => errors.add(row.line, error.field(if width > 1 { name.as_str() } else { "value" })),
            }
        }
    }
    if missing > 0 {
        sheet.notices.push(format!("skipped {} without a value", pluralize(missing, "cell")));
    }
    by_column.retain(|(_, values)| !values.amounts.is_empty());
    errors.into_result(by_column).and_then(|by_column| {
        if by_column.is_empty() { Err(no_rows_error()) } else { Ok(by_column.into_iter().collect()) }
    })
}

/// Returns the columns that may have the samples. If there are several, the scenario chooses one by its `tag`.
fn value_columns(sheet: &mut Sheet<'_>, first: &TableLine<'_>, dimension: Dimension) -> Result<Vec<usize>, FileErrors> {
    let is_used = |index: &usize| {
        !first.cell(*index).is_empty() || sheet.headings.get(*index).is_some_and(|heading| !heading.text.is_empty())
    };
    let used: Vec<usize> = (0..first.width().max(sheet.headings.len())).filter(is_used).collect();
    if used.len() == 1 || sheet.headings.len() == 1 {
        return Ok(used[..1].to_vec());
    }
    let reject = |reason: String| Err(FileErrors::for_line(sheet.line, reason));
    if sheet.headings.is_empty() {
        return reject(format!(
            "found {} columns (or numbers with decimal commas) but no header; add a first line with column names, \
             such as `value`",
            used.len()
        ));
    }
    if let Some(weight) = sheet.headings.iter().find(|heading| WEIGHT_COLUMNS.contains(&&*heading.name)) {
        let column = excerpt(&weight.text);
        return reject(format!(
            "column {column} weights the rows, so they are not individual samples; remove the column, or use a \
             `quantiles` distribution"
        ));
    }
    let chosen = likely_value_columns(&sheet.headings, first, dimension);
    match chosen[..] {
        [] => {
            return reject(
                "cannot identify the column of samples; name it `value`, with a unit suffix as in `value_ms`".into(),
            );
        }
        [only] => sheet.notices.push(format!("reading samples from column {}", excerpt(&sheet.headings[only].text))),
        _ => {}
    }
    let mut names = Vec::new();
    for &column in &chosen {
        let name = &sheet.headings[column].text;
        if names.contains(&name) {
            return reject(format!("duplicate column {}", excerpt(name)));
        }
        names.push(name);
    }
    Ok(chosen)
}

/// Returns a warning if the included rows mix several metrics in the `values` column. Ignores the columns in `used`,
/// whose roles are known.
pub(super) fn mixed_metrics_warning(
    sheet: &Sheet<'_>,
    values: usize,
    used: &[usize],
    is_included: &dyn Fn(&TableLine<'_>) -> bool,
) -> Option<String> {
    const MAX_LISTED: usize = 12;
    // With a generic heading such as `value`, another column identifies the metric.
    let is_bare = matches!(&*sheet.headings.get(values)?.name, "value" | "");
    let names_metrics = |index: &usize| {
        let name = &*sheet.headings[*index].name;
        METRIC_COLUMNS.contains(&name.trim_end_matches("_name"))
            || is_bare && ["name", "type", "kind", "label", "event"].contains(&name)
    };
    (0..sheet.headings.len()).filter(|index| *index != values && !used.contains(index)).filter(names_metrics).find_map(
        |index| {
            let mut names = Vec::<String>::new();
            for row in sheet.rows().filter(is_included) {
                let name = row.cell(index);
                if names.len() <= MAX_LISTED
                    && names.iter().all(|known| known != name)
                    && !is_missing(name)
                    && !is_numeric(name)
                {
                    names.push(name.into());
                }
            }
            let shown = names.iter().take(MAX_LISTED).map(|name| excerpt(name)).collect::<Vec<_>>().join(", ");
            let column = excerpt(&sheet.headings[index].text);
            let more = if names.len() > MAX_LISTED { ", …" } else { "" };
            if names.len() <= 1 {
                return None;
            }
            Some(format!("column {column} indicates that the rows mix different metrics: {shown}{more}"))
        },
    )
}

/// Returns the columns that look most like measurements, by their names and units.
pub fn likely_value_columns(headings: &[Heading], first: &TableLine<'_>, dimension: Dimension) -> Vec<usize> {
    let rank = |(heading, index): (&Heading, usize)| {
        let cell = first.cell(index);
        let in_cell = dimension.parse(cell, ParseContext::default());
        let has_own_unit =
            cell.contains(char::is_alphabetic) && matches!(in_cell, Ok(_) | Err(QuantityError::Ambiguous(_)));
        let has_unit = heading.parse_unit(dimension) != ParsedUnit::Unknown || has_own_unit;
        let is_index = INDEX_COLUMNS.contains(&&*heading.name) && !heading.is_bare_unit();
        let is_named = heading.suggests_dimension(dimension);
        let is_number = is_numeric(cell) || has_unit || is_missing(cell) && is_named;
        // A column with a matching name but no unit is chosen and then fails. That is better than silently reading the
        // timestamps next to it.
        let is_other = heading.unit.is_some() && !has_unit;
        if is_number && !is_other && (has_unit || !is_index) {
            Some((is_named, has_unit && !is_index, !is_index))
        } else {
            None
        }
    };
    let ranks: Vec<_> = headings.iter().zip(0..).map(rank).collect();
    let best = ranks.iter().flatten().max();
    (0..ranks.len()).filter(|index| best.is_some() && ranks[*index].as_ref() == best).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<(Vec<u64>, Vec<String>), FileErrors> {
        let read = SampleFile::read(text, Dimension::Time)?;
        Ok((read.value.by_tag(None)?.expanded(), read.notices))
    }

    #[test]
    fn reads_common_sample_formats() {
        for text in [
            "0.5ms\n1.25ms\n",
            "value\n500 µs\n# slow\n1 250 µs",
            "latency_us\r\n500\r\n1250\r\n",
            "latency (s)\n0,0005\n0,00125\n",
            "Latency\nms\n0.5\nNaN\n1.25\n",
            "# made in 2026\n# latency_ms\n5.000000000000000000e-01\n1.250000000000000000e+00\n",
            "# latency_ms\n0,5\n1,25\n",
            "# measured in milliseconds on 3 hosts\n0.5\n1.25\n",
            "# time_s latency_ms\n0 0.5\n1 1.25\n",
            ",latency_ms\n0,0.5\n1,1.25\n",
            "time_s,host,rtt_ms\n7,a,0.5\n8,a,\n9,b,1.25\nTotal,,1.75\n",
            "host;time (ms)\na;0,5\nb;1,25\n",
            "Report, May\nRows,2\ntime,host,Response Time (ms)\n7,a,0.5\n9,b,1.25\n",
            "#TYPE Ping\n\"Address\",\"LatencyMs\"\n\"10.0.0.1\",\"0,5\"\n\"10.0.0.2\",\"1,25\"\n",
            "Host Latency_ms\n---- ----------\na           0.5\nb          1.25\n",
            "sep=;\nop;latency\nget;0 days 00:00:00.000500\nop;latency\nget;0 days 00:00:00.001250\n",
        ] {
            assert_eq!(read(text).map(|(values, _)| values), Ok(vec![500_000, 1_250_000]), "{text}");
        }
    }

    #[test]
    fn reports_a_notice_for_each_guess() {
        let notices = |text: &str| read(text).expect(text).1.join("\n");
        assert_eq!(notices("latency_ms\n0.5\n"), "");
        assert_eq!(notices("Ping\nlatency_ms\n0.5\n"), "skipped line 1 as a title (\"Ping\")");
        assert_eq!(notices("op,latency_ms\nget,0.5\n"), "reading samples from column \"latency_ms\"");
        assert_eq!(notices("ms\n0.5\n#N/A\n"), "skipped 1 cell without a value");
        assert_eq!(
            notices("us\n1.500\n2,5\n"),
            "assuming that the decimal separator is a comma in numbers such as \"1.500\""
        );
    }

    #[test]
    fn rejects_ambiguous_or_invalid_samples() {
        for (text, cause) in [
            ("1ms\n2\n", ":2: value: \"2\" has no unit"),
            ("1mss\n2ms\n", ":1: value: unknown unit"),
            ("us\n1,500\n", ":2: value: \"1,500\" is ambiguous; write \"1500\" or \"1.5\""),
            ("0,5ms\n1,7ms\n", ":1: found 2 columns (or numbers with decimal commas) but no header"),
            ("time_s,latency\n1,2\n", ":2: latency: \"2\" has no unit"),
            ("latency_m\n1\n", ":1: the unit of \"latency_m\" is ambiguous"),
            ("latency_ms,count\n1,70\n", ":1: column \"count\" weights the rows, so they are not individual samples"),
            ("get_ms,put_ms\n1,2\n", ": `tag` must be one of the file's columns: \"get_ms\", \"put_ms\""),
            (
                "op,latency_ms\nget,0,5\n",
                ":2: this row has 3 cells, but line 1 has 2; put quotes around cells that contain a comma",
            ),
            ("ms\n1\n#DIV/0!\n", ":3: value: expected a number"),
            ("host,latency_us\na,inf\nb,5\n", ":2: latency_us: expected a number"),
            ("value\n", ": the file has no data rows"),
        ] {
            let message = read(text).expect_err(text).render("");
            assert!(message.starts_with(cause), "{text}: {message}");
        }
    }
}
