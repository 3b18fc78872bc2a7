//! Which columns of a table have the latencies. Where several may, the user must choose.

use std::collections::BTreeSet;

use super::Columns;
use crate::files::heading::{Heading, is_unit};
use crate::files::latencies::column_role::{ColumnContent, ColumnRole, is_one_of, split_words};
use crate::files::latencies::keywords::parse_op_kind;
use crate::files::latencies::load_generators::LoadGenerator;
use crate::files::samples::likely_value_columns;
use crate::files::sheet::{Sheet, is_numeric};
use crate::files::table::TableLine;
use crate::input_error::InputError;
use crate::measure::humanize::truncated_list;
use crate::quantity::{Dimension, ParseContext, ParsedUnit};
use crate::text::excerpt;

/// The words in the headings of whole requests, of their phases, and of points in time.
const WHOLE: &str =
    "latency lat duration elapsed response resp request req op client rtt value total overall took time in";
const PHASES: &str = "dns connect dial tls handshake wait waiting ttfb send sending receive receiving";
const INSTANTS: &str = "timestamp stamp ts at start started begin end ended sent date epoch unix offset";
/// The words in the headings of numbers that name something.
const POSITIONS: &str = "index id seq unnamed key token user session shard partition node port";

/// The column with this heading, or with this name before its unit.
pub(super) fn find_column_by_name(headings: &[Heading], name: &str) -> Result<(usize, ColumnRole), InputError> {
    let similar =
        |heading: &Heading| heading.text.eq_ignore_ascii_case(name) || heading.name.eq_ignore_ascii_case(name);
    let at = headings.iter().position(|heading| heading.text == name).or_else(|| headings.iter().position(similar));
    let unknown = || {
        InputError::new(format!("no column {}", excerpt(name)))
            .suggest(name, headings.iter().map(|heading| heading.text.as_str()))
    };
    let at = at.ok_or_else(unknown)?;
    let meaning = ColumnRole::from_heading(&headings[at]);
    Ok((
        at,
        if matches!(meaning.content, ColumnContent::Percentile(_)) {
            meaning
        } else {
            ColumnRole { content: ColumnContent::Values, ..meaning }
        },
    ))
}

/// Whether a column rises in even steps, as elapsed time does. The last interval of a run may be shorter.
fn is_clock(sheet: &Sheet<'_>, column: usize) -> bool {
    let steps = Vec::from_iter(numbers(sheet, column).windows(2).map(|pair| pair[1] - pair[0]));
    let uneven = steps.iter().filter(|step| (*step / steps[0] - 1.0).abs() > 0.1).count();
    steps.len() >= 2 && steps.iter().all(|step| *step > 0.0) && uneven <= steps.len() / 3
}

/// Whether a column such as `request_time` tells when requests were sent: it keeps rising beside a latency that does not.
fn is_time_of_day(sheet: &Sheet<'_>, column: usize) -> bool {
    const ROWS_MIN: usize = 20;
    let rises = |at| numbers(sheet, at).is_sorted();
    let is_latency = |heading: &Heading| heading.suggests_dimension(Dimension::Time);
    let heading = &sheet.headings[column];
    has_word(heading, "time")
        && !is_latency(heading)
        && parse_op_kind(heading.name.split('_').next().unwrap_or("")).is_none()
        && numbers(sheet, column).len() >= ROWS_MIN
        && rises(column)
        && sheet.headings.iter().enumerate().any(|(at, other)| is_latency(other) && !rises(at))
}

/// The first numbers of a column.
fn numbers(sheet: &Sheet<'_>, column: usize) -> Vec<f64> {
    sheet.rows().take(100).map_while(|row| row.cell(column).replace(',', ".").parse().ok()).collect()
}

impl Columns {
    /// The latency columns, excluding a time column whose name only suggests a latency, such as `elapsed`.
    pub(super) fn detect_latency_columns(
        &mut self,
        sheet: &Sheet<'_>,
        first: &TableLine<'_>,
    ) -> Result<Vec<(usize, ColumnRole)>, InputError> {
        let plain = ColumnRole { content: ColumnContent::Values, kind: None };
        let is_the_clock = |(at, heading): (usize, &Heading)| match self.tool {
            Some(LoadGenerator::BashoBench) => heading.name == "elapsed",
            _ => {
                let is_elapsed = || heading.suggests_dimension(Dimension::Time) && is_clock(sheet, at);
                ColumnRole::from_heading(heading) == plain && (is_elapsed() || is_time_of_day(sheet, at))
            }
        };
        let clock =
            if self.quantile.is_none() { sheet.headings.iter().enumerate().position(is_the_clock) } else { None };
        let Some(clock) = clock else { return self.latencies(&sheet.headings, first) };
        let mut headings = sheet.headings.clone();
        // Renaming the time column to `count` hides it from the search for latencies.
        let clock_name = std::mem::replace(&mut headings[clock], Heading::new("count"));
        let mut others = self.latencies(&headings, first)?;
        others.retain(|(at, meaning)| *meaning != plain || headings[*at].is_quantity());
        if !others.is_empty() {
            self.time = Some(clock);
            Ok(others)
        } else if clock_name.name != "elapsed" {
            // Sorted samples may be evenly spaced too.
            self.latencies(&sheet.headings, first)
        } else {
            Err(InputError::new(format!(
                "the column {} rises in even steps, as a clock does",
                excerpt(&clock_name.text)
            ))
            .hint("name the column of latencies, as in `column:NAME=FILE`"))
        }
    }

    /// The columns with latencies. No two have the same meaning.
    fn latencies(&self, headings: &[Heading], first: &TableLine<'_>) -> Result<Vec<(usize, ColumnRole)>, InputError> {
        if headings.is_empty() {
            let bare = ColumnRole { content: ColumnContent::Values, kind: None };
            return Ok(if matches!(self.width, 1 | 2) { vec![(self.width - 1, bare)] } else { Vec::new() });
        }
        let meanings = headings.iter().map(ColumnRole::from_heading).enumerate();
        let candidates: Vec<(usize, ColumnRole)> = meanings
            .filter(|(at, _)| self.used().all(|used| used != *at))
            .filter(|(_, meaning)| self.quantile.is_none() || !matches!(meaning.content, ColumnContent::Percentile(_)))
            .collect();
        let those = |is_wanted: &dyn Fn(usize, ColumnRole) -> bool| {
            Vec::from_iter(candidates.iter().copied().filter(|(at, meaning)| is_wanted(*at, *meaning)))
        };
        let of_operations = those(&|_, meaning| meaning.content == ColumnContent::Values && meaning.kind.is_some());
        let plain = those(&|_, meaning| meaning.content == ColumnContent::Values && meaning.kind.is_none());
        let mut plain_headings = vec![Heading::default(); headings.len()];
        for &(index, _) in &plain {
            plain_headings[index] = headings[index].clone();
        }
        let likely = likely_value_columns(&plain_headings, first, Dimension::Time);
        let plain: Vec<(usize, ColumnRole)> = plain.iter().copied().filter(|(at, _)| likely.contains(at)).collect();
        let percentiles = those(&|at, meaning| {
            matches!(meaning.content, ColumnContent::Percentile(_)) && !self.is_repeated(headings, at)
        });
        let is_named = plain.iter().any(|(at, _)| headings[*at].suggests_dimension(Dimension::Time));
        // Next to `latency_ms`, a column such as `read_repair_ms` is only a component of the latency.
        let is_part = |(at, _): &(usize, ColumnRole)| {
            headings[*at].name.contains('_') && !headings[*at].suggests_dimension(Dimension::Time)
        };
        let summary = those(&|at, meaning| meaning.content == ColumnContent::Summary && headings[at].is_quantity());
        let chosen = if is_named
            && (self.op.is_some() || of_operations.iter().all(is_part))
            && (percentiles.is_empty() || percentiles.len() == 1 && summary.is_empty())
        {
            plain
        } else if !percentiles.is_empty() {
            percentiles
        } else if !of_operations.is_empty() {
            of_operations
        } else if plain.iter().any(|(at, _)| headings[*at].is_quantity()) || summary.is_empty() {
            plain
        } else {
            let reason =
                format!("the column {} has neither samples nor percentiles", excerpt(&headings[summary[0].0].text));
            return Err(InputError::new(reason).hint("export those, with headings such as `read_p99_ms`"));
        };
        refuse_rivals(&chosen, &candidates, headings, first)?;
        Ok(chosen)
    }

    /// Locust has the median twice.
    fn is_repeated(&self, headings: &[Heading], at: usize) -> bool {
        self.tool == Some(LoadGenerator::Locust)
            && headings[at].name.starts_with("median")
            && headings.iter().any(|heading| heading.text == "50%")
    }
}

/// Refuses the chosen columns if another of the `candidates` may as well be the latency.
fn refuse_rivals(
    chosen: &[(usize, ColumnRole)],
    candidates: &[(usize, ColumnRole)],
    headings: &[Heading],
    first: &TableLine<'_>,
) -> Result<(), InputError> {
    let those = |is_wanted: &dyn Fn(usize, ColumnRole) -> bool| {
        Vec::from_iter(candidates.iter().copied().filter(|(at, meaning)| is_wanted(*at, *meaning)))
    };
    let percentiles = those(&|_, meaning| matches!(meaning.content, ColumnContent::Percentile(_)));
    let durations =
        those(&|at, meaning| meaning.content == ColumnContent::Values && is_duration(&headings[at], first.cell(at)));
    let numbers = those(&|at, meaning| {
        let is_position =
            has_word(&headings[at], POSITIONS) || has_word(&headings[at], INSTANTS) || headings[at].text.is_empty();
        let is_clock = is_one_of(&headings[at].text, "time t");
        durations.contains(&(at, meaning))
            || meaning.content == ColumnContent::Values && is_numeric(first.cell(at)) && !is_position && !is_clock
    });
    let repeated = chosen.iter().filter(|column| chosen.iter().any(|other| other.0 != column.0 && other.1 == column.1));
    let mut doubtful = BTreeSet::from_iter(repeated.map(|(at, _)| *at));
    for (at, meaning) in chosen.iter().filter(|(_, meaning)| meaning.content == ColumnContent::Values) {
        // If nothing speaks for a column, any number is as likely. Bare seconds are often a clock.
        let is_guess = !durations.contains(&(*at, *meaning)) || is_one_of(&headings[*at].text, "s sec secs seconds");
        let is_sure = !is_guess && (meaning.kind.is_some() || is_whole(&headings[*at]));
        let others = if is_guess { &numbers } else { &durations }
            .iter()
            .chain(&percentiles)
            .filter(|other| !chosen.contains(other));
        let is_rival = |(other, rival): &&(usize, ColumnRole)| match &headings[*other] {
            _ if !is_sure || rival.content != ColumnContent::Values => true,
            // A `value` without a unit is what was stored.
            other if is_one_of(&other.text, "value") => false,
            other if meaning.kind.is_none() => is_whole(other),
            // Beside `total_ms` or `connect_ms`, `read_ms` may be a phase of a request, which `get_ms` cannot.
            other => has_word(&headings[*at], "read write") && (is_whole(other) || has_word(other, PHASES)),
        };
        doubtful.extend(others.filter(is_rival).flat_map(|(other, _)| [*at, *other]));
    }
    let names = Vec::from_iter(doubtful.iter().map(|at| excerpt(&headings[*at].text)));
    let Some((last, others)) = names.split_last() else { return Ok(()) };
    let others = truncated_list(others.iter().map(String::as_str), 12);
    let error = InputError::new(format!("the columns {others} and {last} may each be the latency"));
    Err(error.hint("choose one, as in `column:NAME=FILE`, or name the operation in each, as in `get_ms` and `put_ms`"))
}

fn has_word(heading: &Heading, known: &str) -> bool {
    split_words(&heading.text).iter().any(|word| is_one_of(word, known))
}

/// Whether a column has lengths of time, by its heading and its first cell.
fn is_duration(heading: &Heading, cell: &str) -> bool {
    let has_unit = heading.parse_unit(Dimension::Time) != ParsedUnit::Unknown
        || cell.contains(char::is_alphabetic) && Dimension::Time.parse(cell, ParseContext::default()).is_ok();
    let is_named = heading.suggests_dimension(Dimension::Time)
        || has_word(heading, "time")
        || parse_op_kind(&heading.name).is_some();
    let is_instant = is_one_of(&heading.name, "time t")
        || has_word(heading, INSTANTS) && !heading.suggests_dimension(Dimension::Time);
    (has_unit || is_named && is_numeric(cell)) && !is_instant
}

/// Whether a heading stands for the time of a whole request, as `response_time` does and `queue_delay` does not.
fn is_whole(heading: &Heading) -> bool {
    split_words(&heading.text).iter().all(|word| is_one_of(word, WHOLE) || is_unit(word))
}
