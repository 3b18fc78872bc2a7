//! The numbers of a custom figure for each of its subjects, with what a reader must know about them.

use std::collections::BTreeMap;

use super::baseline::Baseline;
use super::{Subject, zeros};
use crate::check::expectation::Query;
use crate::results::numbers::{Cell, Gap, Numbers, Slice, Statistic, Unanswered};
use crate::results::settings_table::Column;
use crate::scenario::input_error::InputError;
use crate::scenario::show::custom::{CustomFigure, POOLED, Plotted, Source};
use crate::scenario::show::options::Kind;
use crate::view::figures::common::{distinct, listed, lower};
use crate::view::figures::settings::Settings;
use crate::view::place::settle_note;

pub(super) struct Values {
    /// For each number of the figure, its value for each subject.
    pub absolute: Vec<Vec<Cell>>,
    /// With a baseline: its label, and the ratios of the numbers in `y`.
    pub relative: Option<(String, Vec<Vec<Cell>>)>,
    /// What the values and their intervals are.
    pub statistic: String,
    pub notes: Vec<String>,
    /// The notes that are also printed when the figure is written.
    pub warnings: Vec<String>,
    /// The notes on values that have no end.
    pub open_ended: Vec<String>,
}

/// Whether a number is named as a column of all runs together.
pub(super) fn is_total(number: &Plotted) -> bool {
    number.column.starts_with("harms.") || number.column.starts_with(POOLED)
}

/// The value of a number for each subject.
fn of_subjects(
    number: &Plotted,
    subjects: &[Subject],
    cells: &BTreeMap<&Query, Vec<Cell>>,
    numbers: &Numbers,
) -> Vec<Cell> {
    let value = |subject: &Subject| match (number.within(subject.split), &number.source) {
        (Some(query), Source::Failures(_)) => cells[&query][subject.setting].complement(),
        (Some(query), _) => cells[&query][subject.setting],
        (None, _) => numbers.cell_in(&number.column, number.narrow.window.as_deref().unwrap_or("all"), subject.setting),
    };
    subjects.iter().map(value).collect()
}

fn notes(number: &Plotted, subjects: &[Subject], values: &[Cell], slices: &[Slice]) -> Vec<String> {
    let marks: Vec<_> = subjects.iter().zip(values).map(|(subject, value)| (subject.label(|_| true), *value)).collect();
    let first = subjects.first().and_then(|subject| number.within(subject.split));
    let slice = slices.iter().find(|slice| Some(&slice.query) == first.as_ref() && slice.in_settle().is_some());
    let of_settle = slice.and_then(|slice| Some(settle_note(&Column::of_slice(slice))? + "."));
    super::notes::of_marks(number, &marks).into_iter().chain(of_settle).collect()
}

fn open_ended_note(number: &Plotted, subjects: &[Subject], values: &[Cell]) -> Option<String> {
    let unfinished = subjects.iter().zip(values).filter(|(_, cell)| cell.value == Err(Gap::Never));
    let marks: Vec<_> = unfinished.map(|(subject, cell)| (subject.label(|_| true), *cell)).collect();
    // The first note on a mark without a value says why it has none.
    super::notes::of_marks(number, &marks).into_iter().next()
}

impl Values {
    pub fn new(
        numbers: &Numbers,
        figure: &CustomFigure,
        subjects: &[Subject],
        settings: Option<&Settings>,
    ) -> Result<Values, Unanswered> {
        let slices = numbers.slices(&figure.queries())?;
        let cells = BTreeMap::from_iter(slices.iter().map(|slice| (&slice.query, numbers.cells(slice))));
        let all: Vec<_> =
            figure.numbers().map(|number| (number, of_subjects(number, subjects, &cells, numbers))).collect();
        let is_median = |cell: &Cell| cell.value.is_ok() && cell.statistic == Statistic::Median;
        if let Some((number, _)) =
            all.iter().find(|(number, values)| number.is_pooled() && values.iter().any(is_median))
        {
            let error = InputError::new(format!("`{number}` is asked for, but its numbers are medians of the runs"));
            return Err(error.hint("leave out `pooled.`").into());
        }

        let mut statistic =
            settings.filter(|all| all.seeds.1 > 1).map_or(String::new(), |settings| statistic(&all, settings));
        let mut notes: Vec<_> =
            all.iter().flat_map(|(number, values)| notes(number, subjects, values, &slices)).collect();
        let mut relative = None;
        if !figure.baseline.is_empty() {
            let baseline = Baseline::new(&figure.baseline, settings)?;
            let ratios = figure.y.iter().map(|number| baseline.ratios(number, subjects, &slices, &cells, &mut notes));
            let ratios: Vec<Vec<Cell>> = ratios.collect::<Result<_, _>>()?;
            // Only a table has the numbers themselves beside their ratios, and only the ratios are drawn of a number on y.
            let has_both = figure.kind == Kind::Table || all.len() > ratios.len();
            statistic =
                format!("{} {}", if has_both { &statistic } else { "" }, baseline.description(&ratios)).trim().into();
            relative = Some((baseline.label, ratios));
        }
        let notes = distinct(notes.iter().map(String::as_str));
        // Whoever takes only the data must learn of a value that is withheld although runs have one.
        let is_withheld = |slice: &Slice| slice.withholds(&cells[&slice.query]);
        let (notes, warnings) = if slices.iter().any(is_withheld) { (Vec::new(), notes) } else { (notes, Vec::new()) };
        let notes =
            [notes, settings.map_or(Vec::new(), |settings| zeros::notes(figure, subjects, &all, settings))].concat();
        Ok(Values {
            open_ended: all.iter().filter_map(|(number, values)| open_ended_note(number, subjects, values)).collect(),
            absolute: all.into_iter().map(|(_, values)| values).collect(),
            relative,
            statistic,
            notes,
            warnings,
        })
    }

    /// What is drawn of the number with this index in `y`.
    pub fn drawn(&self, y: usize) -> &[Cell] {
        self.relative.as_ref().map_or(&self.absolute[y], |(_, ratios)| &ratios[y])
    }
}

/// Describes the statistic behind the points and intervals, separately for each number if they differ.
fn statistic(all: &[(&Plotted, Vec<Cell>)], settings: &Settings) -> String {
    let mut kinds: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (number, cells) in all {
        kinds.entry(settings.description(cells)).or_default().push(number.to_string());
    }
    let mut kinds = Vec::from_iter(kinds);
    // A table may have a dozen numbers, most of them of one kind.
    let usual = (0..kinds.len()).max_by_key(|at| kinds[*at].1.len()).filter(|at| kinds[*at].1.len() > 2);
    let usual = usual.map(|at| (kinds.remove(at).0, vec!["All others".into()]));
    kinds.extend(usual);
    let sentence = |(text, names): &(String, Vec<String>)| match kinds.len() {
        1 => text.clone(),
        _ => format!("{}: {}", listed(names), lower(text)),
    };
    kinds.iter().map(sentence).collect::<Vec<_>>().join(" ")
}
