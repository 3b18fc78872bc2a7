//! Detects which columns of a table hold latencies. If several could, the user must choose.

use std::collections::BTreeSet;

use dynamo_sim_core::measure::humanize::truncated_list;

use super::Columns;
use crate::files::heading::{Heading, is_unit};
use crate::files::latencies::column_role::{ColumnContent, ColumnRole, is_one_of, split_words};
use crate::files::latencies::keywords::parse_op_kind;
use crate::files::latencies::load_generators::LoadGenerator;
use crate::files::samples::likely_value_columns;
use crate::files::sheet::{Sheet, is_numeric};
use crate::files::table::TableLine;
use crate::input_error::InputError;
use crate::quantity::{Dimension, ParseContext, ParsedUnit};
use crate::text::excerpt;

/// Heading words that denote a whole request, a request phase and a point in time, respectively.
const END_TO_END_WORDS: &str =
    "latency lat duration elapsed response resp request req op client rtt value total overall took time in";
const PHASE_WORDS: &str = "dns connect dial tls handshake wait waiting ttfb send sending receive receiving";
const TIMESTAMP_WORDS: &str = "timestamp stamp ts at start started begin end ended sent date epoch unix offset";
/// Heading words that denote a numeric identifier.
const IDENTIFIER_WORDS: &str = "index id seq unnamed key token user session shard partition node port";

/// Heading words that are part of a percentile's name.
const PERCENTILE_WORDS: &str = "p q pct percentile quantile th % median med";

/// Finds a column by its full heading, or by its name without the unit.
pub(super) fn find_column_by_name(headings: &[Heading], name: &str) -> Result<(usize, ColumnRole), InputError> {
    let similar =
        |heading: &Heading| heading.text.eq_ignore_ascii_case(name) || heading.name.eq_ignore_ascii_case(name);
    let index = headings.iter().position(|heading| heading.text == name).or_else(|| headings.iter().position(similar));
    let unknown = || {
        InputError::new(format!("unknown column {}", excerpt(name)))
            .suggest(name, headings.iter().map(|heading| heading.text.as_str()))
    };
    let index = index.ok_or_else(unknown)?;
    let role = ColumnRole::from_heading(&headings[index]);
    Ok((
        index,
        if matches!(role.content, ColumnContent::Percentile(_)) {
            role
        } else {
            ColumnRole { content: ColumnContent::Values, ..role }
        },
    ))
}

/// Returns the named column. For a percentile, also returns the other percentiles whose headings have the same words.
pub(super) fn find_column_family(headings: &[Heading], name: &str) -> Result<Vec<(usize, ColumnRole)>, InputError> {
    let named = find_column_by_name(headings, name)?;
    let is_percentile = |role: ColumnRole| matches!(role.content, ColumnContent::Percentile(_));
    let subject = |heading: &Heading| {
        let mut words = split_words(&heading.text);
        words.retain(|word| !is_one_of(word, PERCENTILE_WORDS) && !is_unit(word));
        // Other numbers, as in `node2_p99`, tell the families apart.
        let percentile = words.iter().rposition(|word| word.starts_with(|first: char| first.is_ascii_digit()));
        if let Some(index) = percentile.filter(|_| !has_word(heading, "median med")) {
            words.remove(index);
        }
        words
    };
    let mut family = vec![named];
    for (index, heading) in headings.iter().enumerate().filter(|_| is_percentile(named.1)) {
        let role = ColumnRole::from_heading(heading);
        let is_new = family.iter().all(|(_, known)| *known != role);
        if is_percentile(role) && is_new && subject(heading) == subject(&headings[named.0]) {
            family.push((index, role));
        }
    }
    family.sort_by_key(|(index, _)| *index);
    Ok(family)
}

/// Returns whether a column rises in even steps, as elapsed time does. The last interval of a run may be shorter.
fn is_clock(sheet: &Sheet<'_>, column: usize) -> bool {
    let steps: Vec<_> = numbers(sheet, column).windows(2).map(|pair| pair[1] - pair[0]).collect();
    let uneven = steps.iter().filter(|step| (*step / steps[0] - 1.0).abs() > 0.1).count();
    steps.len() >= 2 && steps.iter().all(|step| *step > 0.0) && uneven <= steps.len() / 3
}

/// Returns whether a column such as `request_time` holds send times: it is sorted, while a latency column is not.
fn is_time_of_day(sheet: &Sheet<'_>, column: usize) -> bool {
    const MIN_ROWS: usize = 20;
    let is_ascending = |index| numbers(sheet, index).is_sorted();
    let is_latency = |heading: &Heading| heading.suggests_dimension(Dimension::Time);
    let heading = &sheet.headings[column];
    has_word(heading, "time")
        && !is_latency(heading)
        && parse_op_kind(heading.name.split('_').next().unwrap_or("")).is_none()
        && numbers(sheet, column).len() >= MIN_ROWS
        && is_ascending(column)
        && sheet.headings.iter().enumerate().any(|(index, other)| is_latency(other) && !is_ascending(index))
}

/// Parses the leading numbers of a column, up to 100.
fn numbers(sheet: &Sheet<'_>, column: usize) -> Vec<f64> {
    sheet.rows().take(100).map_while(|row| row.cell(column).replace(',', ".").parse().ok()).collect()
}

impl Columns {
    /// Returns the latency columns, excluding a time column whose name only suggests a latency, such as `elapsed`.
    pub(super) fn detect_latency_columns(
        &mut self,
        sheet: &Sheet<'_>,
        first: &TableLine<'_>,
    ) -> Result<Vec<(usize, ColumnRole)>, InputError> {
        let plain = ColumnRole { content: ColumnContent::Values, kind: None };
        let is_time_column = |(index, heading): (usize, &Heading)| match self.tool {
            Some(LoadGenerator::BashoBench) => heading.name == "elapsed",
            _ => {
                let is_elapsed = || heading.suggests_dimension(Dimension::Time) && is_clock(sheet, index);
                ColumnRole::from_heading(heading) == plain && (is_elapsed() || is_time_of_day(sheet, index))
            }
        };
        let clock =
            if self.quantile.is_none() { sheet.headings.iter().enumerate().position(is_time_column) } else { None };
        let Some(clock) = clock else { return self.select_latency_columns(&sheet.headings, first) };
        let mut headings = sheet.headings.clone();
        // Renaming the time column to `count` hides it from the search for latencies.
        let clock_name = std::mem::replace(&mut headings[clock], Heading::new("count"));
        let mut others = self.select_latency_columns(&headings, first)?;
        others.retain(|(index, role)| *role != plain || headings[*index].is_quantity());
        if !others.is_empty() {
            self.time = Some(clock);
            Ok(others)
        } else if clock_name.name != "elapsed" {
            // Sorted samples may be evenly spaced too.
            self.select_latency_columns(&sheet.headings, first)
        } else {
            Err(InputError::new(format!(
                "column {} increases in regular steps, so it looks like a time column",
                excerpt(&clock_name.text)
            ))
            .hint("specify the latency column, as in `column:NAME=FILE`"))
        }
    }

    /// Selects the latency columns, no two of which have the same role.
    fn select_latency_columns(
        &self,
        headings: &[Heading],
        first: &TableLine<'_>,
    ) -> Result<Vec<(usize, ColumnRole)>, InputError> {
        if headings.is_empty() {
            let bare = ColumnRole { content: ColumnContent::Values, kind: None };
            return Ok(if matches!(self.width, 1 | 2) { vec![(self.width - 1, bare)] } else { Vec::new() });
        }
        let meanings = headings.iter().map(ColumnRole::from_heading).enumerate();
        let candidates: Vec<(usize, ColumnRole)> = meanings
            .filter(|(index, _)| self.metadata_columns().all(|used| used != *index))
            .filter(|(_, role)| self.quantile.is_none() || !matches!(role.content, ColumnContent::Percentile(_)))
            .collect();
        let candidates_where = |is_wanted: &dyn Fn(usize, ColumnRole) -> bool| {
            candidates.iter().copied().filter(|(index, role)| is_wanted(*index, *role)).collect::<Vec<_>>()
        };
        let per_operation = candidates_where(&|_, role| role.content == ColumnContent::Values && role.kind.is_some());
        let plain = candidates_where(&|_, role| role.content == ColumnContent::Values && role.kind.is_none());
        let mut plain_headings = vec![Heading::default(); headings.len()];
        for &(index, _) in &plain {
            plain_headings[index] = headings[index].clone();
        }
        let likely = likely_value_columns(&plain_headings, first, Dimension::Time);
        let plain: Vec<(usize, ColumnRole)> =
            plain.iter().copied().filter(|(index, _)| likely.contains(index)).collect();
        let percentiles = candidates_where(&|index, role| {
            matches!(role.content, ColumnContent::Percentile(_)) && !self.is_duplicate_median(headings, index)
        });
        let is_named = plain.iter().any(|(index, _)| headings[*index].suggests_dimension(Dimension::Time));
        // Next to `latency_ms`, a column such as `read_repair_ms` is only a component of the latency.
        let is_part = |(index, _): &(usize, ColumnRole)| {
            headings[*index].name.contains('_') && !headings[*index].suggests_dimension(Dimension::Time)
        };
        let summary =
            candidates_where(&|index, role| role.content == ColumnContent::Summary && headings[index].is_quantity());
        let chosen = if is_named
            && (self.op.is_some() || per_operation.iter().all(is_part))
            && (percentiles.is_empty() || percentiles.len() == 1 && summary.is_empty())
        {
            plain
        } else if !percentiles.is_empty() {
            percentiles
        } else if !per_operation.is_empty() {
            per_operation
        } else if plain.iter().any(|(index, _)| headings[*index].is_quantity()) || summary.is_empty() {
            plain
        } else {
            let reason = format!(
                "column {} contains a summary statistic, not samples or percentiles",
                excerpt(&headings[summary[0].0].text)
            );
            return Err(
                InputError::new(reason).hint("export samples or percentiles, with column names such as `read_p99_ms`")
            );
        };
        reject_ambiguous_columns(&chosen, &candidates, headings, first)?;
        Ok(chosen)
    }

    /// Returns whether the column is Locust's median, which duplicates its `50%` column.
    fn is_duplicate_median(&self, headings: &[Heading], index: usize) -> bool {
        self.tool == Some(LoadGenerator::Locust)
            && headings[index].name.starts_with("median")
            && headings.iter().any(|heading| heading.text == "50%")
    }
}

/// Returns an error if another of the `candidates` is as likely to hold the latency as a chosen column.
fn reject_ambiguous_columns(
    chosen: &[(usize, ColumnRole)],
    candidates: &[(usize, ColumnRole)],
    headings: &[Heading],
    first: &TableLine<'_>,
) -> Result<(), InputError> {
    let candidates_where = |is_wanted: &dyn Fn(usize, ColumnRole) -> bool| {
        candidates.iter().copied().filter(|(index, role)| is_wanted(*index, *role)).collect::<Vec<_>>()
    };
    let percentiles = candidates_where(&|_, role| matches!(role.content, ColumnContent::Percentile(_)));
    let durations = candidates_where(&|index, role| {
        role.content == ColumnContent::Values && is_duration(&headings[index], first.cell(index))
    });
    let numbers = candidates_where(&|index, role| {
        let is_identifier = has_word(&headings[index], IDENTIFIER_WORDS)
            || has_word(&headings[index], TIMESTAMP_WORDS)
            || headings[index].text.is_empty();
        let is_clock = is_one_of(&headings[index].text, "time t");
        durations.contains(&(index, role))
            || role.content == ColumnContent::Values && is_numeric(first.cell(index)) && !is_identifier && !is_clock
    });
    let repeated = chosen.iter().filter(|column| chosen.iter().any(|other| other.0 != column.0 && other.1 == column.1));
    let mut ambiguous = BTreeSet::from_iter(repeated.map(|(index, _)| *index));
    for (index, role) in chosen.iter().filter(|(_, role)| role.content == ColumnContent::Values) {
        // A column without evidence competes with every numeric column. A bare seconds heading is often a clock.
        let is_guess = !durations.contains(&(*index, *role)) || is_one_of(&headings[*index].text, "s sec secs seconds");
        let is_certain = !is_guess && (role.kind.is_some() || is_end_to_end(&headings[*index]));
        let others = if is_guess { &numbers } else { &durations }
            .iter()
            .chain(&percentiles)
            .filter(|other| !chosen.contains(other));
        let is_competitor = |(other, other_role): &&(usize, ColumnRole)| match &headings[*other] {
            _ if !is_certain || other_role.content != ColumnContent::Values => true,
            // A `value` column without a unit holds the stored data.
            other if is_one_of(&other.text, "value") => false,
            other if role.kind.is_none() => is_end_to_end(other),
            // Next to `total_ms` or `connect_ms`, `read_ms` may be a request phase, whereas `get_ms` cannot be.
            other => {
                has_word(&headings[*index], "read write") && (is_end_to_end(other) || has_word(other, PHASE_WORDS))
            }
        };
        ambiguous.extend(others.filter(is_competitor).flat_map(|(other, _)| [*index, *other]));
    }
    let names: Vec<_> = ambiguous.iter().map(|index| excerpt(&headings[*index].text)).collect();
    let Some((last, others)) = names.split_last() else { return Ok(()) };
    let others = truncated_list(others.iter().map(String::as_str), 12);
    let error = InputError::new(format!("cannot tell which of the columns {others} and {last} contains the latencies"));
    Err(error.hint(
        "select one, as in `column:NAME=FILE`, or include the operation in each column name, as in `get_ms` and \
         `put_ms`",
    ))
}

fn has_word(heading: &Heading, word_list: &str) -> bool {
    split_words(&heading.text).iter().any(|word| is_one_of(word, word_list))
}

/// Returns whether a column holds durations, judging by its heading and first cell.
fn is_duration(heading: &Heading, cell: &str) -> bool {
    let has_unit = heading.parse_unit(Dimension::Time) != ParsedUnit::Unknown
        || cell.contains(char::is_alphabetic) && Dimension::Time.parse(cell, ParseContext::default()).is_ok();
    let is_named = heading.suggests_dimension(Dimension::Time)
        || has_word(heading, "time")
        || parse_op_kind(&heading.name).is_some();
    let is_instant = is_one_of(&heading.name, "time t")
        || has_word(heading, TIMESTAMP_WORDS) && !heading.suggests_dimension(Dimension::Time);
    (has_unit || is_named && is_numeric(cell)) && !is_instant
}

/// Returns whether a heading denotes end-to-end latency, like `response_time` and unlike `queue_delay`.
fn is_end_to_end(heading: &Heading) -> bool {
    split_words(&heading.text).iter().all(|word| is_one_of(word, END_TO_END_WORDS) || is_unit(word))
}
