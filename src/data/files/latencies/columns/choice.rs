//! Which columns of a table have the latencies.

use super::Columns;
use crate::files::heading::Heading;
use crate::files::latencies::meaning::{Content, Meaning};
use crate::files::latencies::tools::Tool;
use crate::files::samples::likely_columns;
use crate::files::sheet::Sheet;
use crate::files::table::Row;
use crate::input_error::InputError;
use crate::quantity::Dimension;
use crate::text::excerpt;

/// The column with this heading, or with this name before its unit.
pub(super) fn named_column(headings: &[Heading], name: &str) -> Result<(usize, Meaning), InputError> {
    let similar = |own: &Heading| own.text.eq_ignore_ascii_case(name) || own.name.eq_ignore_ascii_case(name);
    let at = headings.iter().position(|own| own.text == name).or_else(|| headings.iter().position(similar));
    let unknown = || {
        InputError::new(format!("no column {}", excerpt(name)))
            .suggest(name, headings.iter().map(|own| own.text.as_str()))
    };
    let at = at.ok_or_else(unknown)?;
    let meaning = Meaning::from_heading(&headings[at]);
    Ok((
        at,
        if matches!(meaning.content, Content::Percentile(_)) {
            meaning
        } else {
            Meaning { content: Content::Values, ..meaning }
        },
    ))
}

/// Whether a column rises in even steps, as elapsed time does. The last interval of a run may be shorter.
fn is_clock(sheet: &Sheet<'_>, column: usize) -> bool {
    let values = sheet.rows().take(100).map_while(|row| row.cell(column).replace(',', ".").parse::<f64>().ok());
    let steps = Vec::from_iter(Vec::from_iter(values).windows(2).map(|pair| pair[1] - pair[0]));
    let uneven = steps.iter().filter(|step| (*step / steps[0] - 1.0).abs() > 0.1).count();
    steps.len() >= 2 && steps.iter().all(|step| *step > 0.0) && uneven <= steps.len() / 3
}

impl Columns {
    /// The latency columns, excluding a time column whose name only suggests a latency, such as `elapsed`.
    pub(super) fn latencies_without_clock(
        &mut self,
        sheet: &Sheet<'_>,
        first: &Row<'_>,
    ) -> Result<Vec<(usize, Meaning)>, InputError> {
        let plain = Meaning { content: Content::Values, kind: None };
        let is_the_clock = |(at, heading): (usize, &Heading)| match self.tool {
            Some(Tool::BashoBench) => heading.name == "elapsed",
            _ => {
                heading.is_named_for(Dimension::Time) && Meaning::from_heading(heading) == plain && is_clock(sheet, at)
            }
        };
        let clock = sheet.headings.iter().enumerate().position(is_the_clock).filter(|_| self.quantile.is_none());
        let Some(clock) = clock else { return self.latencies(&sheet.headings, first) };
        let mut headings = sheet.headings.clone();
        // Renaming the time column to `count` hides it from the search for latencies.
        let clock_name = std::mem::replace(&mut headings[clock], Heading::new("count"));
        let mut others = self.latencies(&headings, first)?;
        others.retain(|(at, own)| *own != plain || headings[*at].names_a_quantity());
        match () {
            () if !others.is_empty() => {
                self.time = Some(clock);
                Ok(others)
            }
            // Sorted samples may be evenly spaced too.
            () if clock_name.name != "elapsed" => self.latencies(&sheet.headings, first),
            () => Err(InputError::new(format!(
                "the column {} rises in even steps, as a clock does",
                excerpt(&clock_name.text)
            ))
            .hint("name the column of latencies, as in `column:NAME=FILE`")),
        }
    }

    /// The columns with latencies. No two have the same meaning.
    fn latencies(&self, headings: &[Heading], first: &Row<'_>) -> Result<Vec<(usize, Meaning)>, InputError> {
        if headings.is_empty() {
            let bare = Meaning { content: Content::Values, kind: None };
            return Ok(Vec::from_iter(matches!(self.width, 1 | 2).then(|| (self.width - 1, bare))));
        }
        let meanings = headings.iter().map(Meaning::from_heading).enumerate();
        let candidates: Vec<(usize, Meaning)> =
            meanings.filter(|(at, _)| self.used().all(|used| used != *at)).collect();
        let those = |is_wanted: &dyn Fn(usize, Meaning) -> bool| {
            Vec::from_iter(candidates.iter().copied().filter(|(at, own)| is_wanted(*at, *own)))
        };
        let of_operations = those(&|_, own| own.content == Content::Values && own.kind.is_some());
        let plain = those(&|_, own| own.content == Content::Values && own.kind.is_none());
        let only_plain = |(at, heading): (usize, &Heading)| {
            if plain.iter().any(|own| own.0 == at) { heading.clone() } else { Heading::default() }
        };
        let likely =
            likely_columns(&headings.iter().enumerate().map(only_plain).collect::<Vec<_>>(), first, Dimension::Time);
        let plain: Vec<(usize, Meaning)> = plain.iter().copied().filter(|(at, _)| likely.contains(at)).collect();
        // Locust has the median twice.
        let is_repeated = |at: usize| {
            self.tool == Some(Tool::Locust)
                && headings[at].name.starts_with("median")
                && headings.iter().any(|own| own.text == "50%")
        };
        let percentiles = those(&|at, own| {
            matches!(own.content, Content::Percentile(_)) && self.quantile.is_none() && !is_repeated(at)
        });
        let is_named = plain.iter().any(|(at, _)| headings[*at].is_named_for(Dimension::Time));
        // Next to `latency_ms`, a column such as `read_repair_ms` is only a component of the latency.
        let is_part = |(at, _): &(usize, Meaning)| {
            headings[*at].name.contains('_') && !headings[*at].is_named_for(Dimension::Time)
        };
        let summary = those(&|at, own| own.content == Content::Summary && headings[at].names_a_quantity());
        let chosen = match () {
            () if is_named
                && (self.op.is_some() || of_operations.iter().all(is_part))
                && (percentiles.is_empty() || summary.is_empty()) =>
            {
                plain
            }
            () if !percentiles.is_empty() => percentiles,
            () if !of_operations.is_empty() => of_operations,
            () if plain.iter().any(|(at, _)| headings[*at].names_a_quantity()) || summary.is_empty() => plain,
            () => {
                let reason =
                    format!("the column {} has neither samples nor percentiles", excerpt(&headings[summary[0].0].text));
                return Err(InputError::new(reason).hint("export those, with headings such as `read_p99_ms`"));
            }
        };
        for (at, (second, meaning)) in chosen.iter().enumerate() {
            if let Some((first, _)) = chosen[..at].iter().find(|(_, own)| own == meaning) {
                let [first, second] = [first, second].map(|at| excerpt(&headings[*at].text));
                let error = InputError::new(format!("the columns {first} and {second} may both be the latency"));
                return Err(error.hint(
                    "choose one, as in `column:NAME=FILE`, or name the operation in each, as in `get_ms` and `put_ms`",
                ));
            }
        }
        Ok(chosen)
    }
}
