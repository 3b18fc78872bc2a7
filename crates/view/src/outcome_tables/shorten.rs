//! Shortens a sweep's table where its values agree. A merged cell has the range of the values that it replaces.

use dynamo_sim_results::summary::SweepSummary;

use super::labels::{RowKey, all_settings_label, labelled_sheet, setting_verdict_symbol, verdict_window};
use super::{Sheet, SheetColumn};
use crate::cell::are_close;

/// A row of the shortened table.
struct MergedRow<'a> {
    key: RowKey<'a>,
    /// The indices of the rows of the full table that it stands for.
    sources: Vec<usize>,
}

/// Builds a sheet from `columns`, which have a cell for each of `keys`. Agreement is decided over all settings, although
/// only the `shown` ones get rows.
pub(super) fn shortened_sheet(
    sweep: &SweepSummary,
    keys: &[RowKey<'_>],
    mut columns: Vec<SheetColumn>,
    shown: &[usize],
) -> Sheet {
    let all_rows = MergedRow { key: keys[0], sources: (0..keys.len()).collect() };
    let agrees = |column: &SheetColumn| merged_cell(column, &all_rows.sources).is_some();
    let verdicts: Vec<_> = (0..sweep.settings.len()).map(|setting| setting_verdict_symbol(sweep, setting)).collect();
    let verdicts_differ = verdicts.iter().any(|verdict| *verdict != verdicts[0]);
    let mut common = Vec::new();
    // Verdicts need rows, and rows need a column.
    if !verdicts_differ || !columns.iter().all(agrees) {
        common.extend(columns.extract_if(.., |column| agrees(column)));
    }

    let mut rows = Vec::new();
    for block in all_rows.sources.chunk_by(|left, right| keys[*left].window == keys[*right].window) {
        let is_mergeable = columns.iter().all(|column| merged_cell(column, block).is_some());
        let has_verdicts = verdicts_differ && keys[block[0]].window == verdict_window(keys);
        if !has_verdicts && is_mergeable {
            rows.push(MergedRow { key: RowKey { setting: None, ..keys[block[0]] }, sources: block.to_vec() });
            continue;
        }
        for &index in block {
            if keys[index].setting.is_some_and(|setting| shown.contains(&setting)) {
                rows.push(MergedRow { key: keys[index], sources: vec![index] });
            }
        }
    }

    let mut sheet = labelled_sheet(sweep, &Vec::from_iter(rows.iter().map(|row| row.key)), false);
    sheet.columns = columns.iter().map(|column| merged_column(column, &rows)).collect();
    sheet.common = common.iter().map(|column| merged_column(column, std::slice::from_ref(&all_rows))).collect();
    sheet.common_label = all_settings_label(sweep);
    sheet
}

fn merged_column(column: &SheetColumn, rows: &[MergedRow<'_>]) -> SheetColumn {
    let is_harmed = |row: &MergedRow<'_>| row.sources.iter().any(|row| column.harmed_rows.binary_search(row).is_ok());
    SheetColumn {
        cells: rows.iter().map(|row| merged_cell(column, &row.sources).expect("merged cells agree")).collect(),
        values: Vec::new(),
        harmed_rows: (0..rows.len()).filter(|index| is_harmed(&rows[*index])).collect(),
        ..column.clone()
    }
}

/// Returns the text that stands for the cells in `rows`, or `None` if they disagree. Blank cells are ignored.
fn merged_cell(column: &SheetColumn, rows: &[usize]) -> Option<String> {
    let filled = || rows.iter().copied().filter(|row| !column.cells[*row].is_empty());
    let first = filled().next().map_or("", |row| &column.cells[row]);
    if filled().all(|row| column.cells[row] == first) {
        return Some(first.into());
    }

    let mut cells = Vec::new();
    for row in filled() {
        cells.push((column.values[row]?, &column.cells[row]));
    }
    let (lowest, low_text) = cells.iter().min_by(|a, b| a.0.total_cmp(&b.0))?;
    let (highest, high_text) = cells.iter().max_by(|a, b| a.0.total_cmp(&b.0))?;
    are_close(&[*lowest, *highest]).then(|| format!("{}–{high_text}", low_text.trim_end_matches('%')))
}
