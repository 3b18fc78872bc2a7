//! Computes a custom figure's values for each subject, and the notes that qualify them.

use std::collections::BTreeMap;

use dynamo_sim_campaign::aggregate::MetricSlice;
use dynamo_sim_campaign::statistics::{Cell, MissingReason, Statistic};
use dynamo_sim_core::check::Query;
use dynamo_sim_data::InputError;
use dynamo_sim_results::Column;
use dynamo_sim_results::lookup::{LookupError, MetricReader};
use dynamo_sim_scenario::show::{CustomFigure, DataSource, FigureKind, POOLED_PREFIX, PlottedQuantity};

use super::baseline::Baseline;
use super::{Subject, zeros};
use crate::figures::common::{distinct, format_list, lowercase_first};
use crate::figures::settings::Settings;
use crate::figures::table_cells::with_table_mark;
use crate::scope_labels::settle_note;

pub(super) struct Values {
    /// The values, indexed by metric and then by subject.
    pub absolute: Vec<Vec<Cell>>,
    /// The baseline's label and the ratios of the metrics in `y`, if there is a baseline.
    pub relative: Option<(String, Vec<Vec<Cell>>)>,
    /// A description of the values and their intervals.
    pub description: String,
    pub notes: Vec<String>,
    /// The notes that are also printed when the figure is written.
    pub warnings: Vec<String>,
    /// The notes on unfinished values.
    pub unfinished_notes: Vec<String>,
}

/// Returns whether the user requested the metric by the name of a column that is pooled over all runs: `harms.…` or
/// `pooled.…`.
pub(super) fn is_pooled_column(metric: &PlottedQuantity) -> bool {
    metric.column.starts_with("harms.") || metric.column.starts_with(POOLED_PREFIX)
}

fn subject_cells(
    metric: &PlottedQuantity,
    subjects: &[Subject],
    cells: &BTreeMap<&Query, Vec<Cell>>,
    numbers: &MetricReader,
) -> Vec<Cell> {
    let value = |subject: &Subject| match (metric.query_for(subject.split), &metric.source) {
        (Some(query), DataSource::Failures(_)) => cells[&query][subject.setting].complement(),
        (Some(query), _) => with_table_mark(numbers, &query, subject.setting, cells[&query][subject.setting]),
        (None, _) => {
            numbers.column_cell(&metric.column, metric.narrow.window.as_deref().unwrap_or("all"), subject.setting)
        }
    };
    subjects.iter().map(value).collect()
}

fn notes(metric: &PlottedQuantity, subjects: &[Subject], values: &[Cell], slices: &[MetricSlice]) -> Vec<String> {
    let points: Vec<_> =
        subjects.iter().zip(values).map(|(subject, value)| (subject.label(|_| true), *value)).collect();
    let first = subjects.first().and_then(|subject| metric.query_for(subject.split));
    let slice =
        slices.iter().find(|slice| Some(&slice.query) == first.as_ref() && slice.omitted_settle_count().is_some());
    let settle_remark = slice.and_then(|slice| Some(settle_note(&Column::from_slice(slice))? + "."));
    super::notes::point_notes(metric, &points).into_iter().chain(settle_remark).collect()
}

fn unfinished_note(metric: &PlottedQuantity, subjects: &[Subject], values: &[Cell]) -> Option<String> {
    let unfinished = subjects.iter().zip(values).filter(|(_, cell)| cell.value == Err(MissingReason::NeverEnded));
    let points: Vec<_> = unfinished.map(|(subject, cell)| (subject.label(|_| true), *cell)).collect();
    // The first note on a point without a value gives the reason.
    super::notes::point_notes(metric, &points).into_iter().next()
}

impl Values {
    pub(super) fn new(
        numbers: &MetricReader,
        figure: &CustomFigure,
        subjects: &[Subject],
        settings: Option<&Settings>,
    ) -> Result<Values, LookupError> {
        let slices = numbers.slices(&figure.queries())?;
        let cells = BTreeMap::from_iter(slices.iter().map(|slice| (&slice.query, numbers.cells(slice))));
        let mut cells_by_metric: Vec<_> =
            figure.quantities().map(|metric| (metric, subject_cells(metric, subjects, &cells, numbers))).collect();
        let has_intervals = settings.is_none_or(|settings| !settings.request.no_intervals);
        if !has_intervals {
            cells_by_metric.iter_mut().for_each(|(_, cells)| remove_intervals(cells));
        }
        let is_median = |cell: &Cell| cell.value.is_ok() && cell.statistic == Statistic::Median;
        if let Some((metric, _)) =
            cells_by_metric.iter().find(|(metric, values)| metric.is_pooled() && values.iter().any(is_median))
        {
            let error =
                InputError::new(format!("cannot plot `{metric}`, because only medians across runs are available"));
            return Err(error.hint("omit the `pooled.` prefix").into());
        }

        let mut statistic = settings
            .filter(|settings| settings.seed_count_range.1 > 1)
            .map_or(String::new(), |settings| describe_statistics(&cells_by_metric, settings));
        let mut notes: Vec<_> =
            cells_by_metric.iter().flat_map(|(metric, values)| notes(metric, subjects, values, &slices)).collect();
        let mut relative = None;
        if !figure.baseline.is_empty() {
            let baseline = Baseline::new(&figure.baseline, settings)?;
            let ratios = figure.y.iter().map(|metric| baseline.ratios(metric, subjects, &slices, &cells, &mut notes));
            let mut ratios: Vec<Vec<Cell>> = ratios.collect::<Result<_, _>>()?;
            if !has_intervals {
                ratios.iter_mut().for_each(|cells| remove_intervals(cells));
            }
            // Absolute values appear beside ratios only in a table, or for a metric that is not in `y`.
            let has_both = figure.kind == FigureKind::Table || cells_by_metric.len() > ratios.len();
            let description = if has_intervals { baseline.description(&ratios) } else { String::new() };
            statistic = format!("{} {description}", if has_both { &statistic } else { "" }).trim().into();
            relative = Some((baseline.label, ratios));
        }
        let notes = distinct(notes.iter().map(String::as_str));
        // A value is withheld if there are too many failures or too few samples, although some runs have one. In that
        // case, turn the notes into printed warnings, because users who export only the data never see the notes.
        let is_withheld = |slice: &MetricSlice| slice.withholds_value(&cells[&slice.query]);
        let (notes, warnings) = if slices.iter().any(is_withheld) { (Vec::new(), notes) } else { (notes, Vec::new()) };
        let notes =
            [notes, settings.map_or(Vec::new(), |settings| zeros::notes(figure, subjects, &cells_by_metric, settings))]
                .concat();
        Ok(Values {
            unfinished_notes: cells_by_metric
                .iter()
                .filter_map(|(metric, values)| unfinished_note(metric, subjects, values))
                .collect(),
            absolute: cells_by_metric.into_iter().map(|(_, values)| values).collect(),
            relative,
            description: statistic,
            notes,
            warnings,
        })
    }

    /// Returns the plotted values of the metric at index `y`: its ratios if there is a baseline.
    pub(super) fn plotted(&self, y: usize) -> &[Cell] {
        self.relative.as_ref().map_or(&self.absolute[y], |(_, ratios)| &ratios[y])
    }
}

fn remove_intervals(cells: &mut [Cell]) {
    for cell in cells {
        cell.interval = None;
    }
}

/// Describes the statistic behind the points and intervals, per metric if they differ.
fn describe_statistics(cells_by_metric: &[(&PlottedQuantity, Vec<Cell>)], settings: &Settings) -> String {
    let mut kinds: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (metric, cells) in cells_by_metric {
        kinds.entry(settings.describe_statistic(cells)).or_default().push(metric.to_string());
    }
    let mut kinds = Vec::from_iter(kinds);
    // A table may have a dozen metrics, most of them with the same statistic. If more than two share the most common
    // one, call them "All others" instead of listing them.
    let usual = (0..kinds.len()).max_by_key(|index| kinds[*index].1.len()).filter(|index| kinds[*index].1.len() > 2);
    let usual = usual.map(|index| (kinds.remove(index).0, vec!["All others".into()]));
    kinds.extend(usual);
    let sentence = |(text, names): &(String, Vec<String>)| match kinds.len() {
        1 => text.clone(),
        _ => format!("{}: {}", format_list(names), lowercase_first(text)),
    };
    kinds.iter().map(sentence).collect::<Vec<_>>().join(" ")
}
