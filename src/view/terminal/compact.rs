//! Finds the shortest layout for a sweep's table: lines for the latencies that agree, and grids for two axes.

use super::{sheet, write_paragraph};
use crate::measure::humanize::pluralize;
use crate::results::summary::{AxisSummary, SweepSummary};
use crate::view::cell::NO_DATA;
use crate::view::outcome_tables::collapse::{SettingGroup, take_agreeing_latencies};
use crate::view::outcome_tables::labels::setting_verdict_symbol;
use crate::view::outcome_tables::selection::MAX_SHOWN_SETTINGS;
use crate::view::outcome_tables::{Sheet, SheetColumn, SheetRow};

/// With more grids side by side, a row per setting is easier to read.
const GRIDS_MAX: usize = 4;

/// Renders `sheet`, and removes the columns that became lines.
pub(super) fn render(sweep: &SweepSummary, sheet: &mut Sheet, width: usize) -> String {
    let label = format!("all {}", pluralize(sweep.settings.len(), "setting"));
    let all = SettingGroup { label, settings: (0..sweep.settings.len()).collect() };
    let mut differing = sheet.clone();
    let common = take_agreeing_latencies(&mut differing, sweep, &[all]);
    // The verdicts need their rows.
    if differing.columns.is_empty() && setting_verdict_symbol(sweep, 0).is_some() {
        return sheet::render(sheet, width);
    }
    *sheet = differing;

    let mut layouts = vec![(sheet::render(sheet, width), sheet.clone())];
    layouts.extend(without_constant_columns(sweep, sheet, width));
    if sweep.axes.len() == 2 && sheet.labels.len() == 2 && sheet.rows.len() == sweep.settings.len() {
        layouts.extend(grids(sweep, &sheet.columns, width).map(|text| (text, sheet.clone())));
        for axis in &sweep.axes {
            let mut rest = sheet.clone();
            let lines = take_agreeing_latencies(&mut rest, sweep, &groups_by_value(sweep, axis));
            let table = grids(sweep, &rest.columns, width).unwrap_or_else(|| sheet::render(&rest, width));
            layouts.push((with_lines(table, &lines, width), rest));
        }
    }
    let (text, rest) = layouts.into_iter().min_by_key(|(text, _)| text.lines().count()).unwrap_or_default();
    *sheet = rest;
    if sheet.columns.iter().flat_map(|column| &column.cells).all(|cell| cell != NO_DATA) {
        sheet.legend.retain(|note| !note.starts_with("\"–\" means too few"));
    }
    with_lines(text, &common, width)
}

/// Lays out `sheet` with a line in the place of the mechanism columns that are equal in all settings.
fn without_constant_columns(sweep: &SweepSummary, sheet: &Sheet, width: usize) -> Option<(String, Sheet)> {
    let is_constant = |column: &mut SheetColumn| {
        let mut mechanisms = sweep.mechanisms.iter().filter(|mechanism| !mechanism.leads);
        mechanisms.any(|mechanism| mechanism.query().is_some_and(|query| column.queries == [query]))
            && column.cells.len() == sweep.settings.len()
            && column.cells.windows(2).all(|pair| pair[0] == pair[1])
    };
    let mut rest = sheet.clone();
    let constant = rest.columns.extract_if(.., is_constant);
    let phrases: Vec<_> = constant.map(|column| format!("{}: {}", column.name.join(" "), column.cells[0])).collect();
    if phrases.is_empty() || rest.columns.is_empty() {
        return None;
    }
    Some((with_lines(sheet::render(&rest, width), &[phrases.join("; ")], width), rest))
}

fn with_lines(mut table: String, lines: &[String], width: usize) -> String {
    for line in lines {
        write_paragraph(&mut table, "  ", 4, line, width, "");
    }
    table
}

fn groups_by_value(sweep: &SweepSummary, axis: &AxisSummary) -> Vec<SettingGroup> {
    let group = |value: &String| {
        let settings = sweep.settings.iter().filter(|setting| setting.values.get(&axis.name) == Some(value));
        let label = format!("{}={value}", axis.label());
        SettingGroup { label, settings: settings.map(|setting| setting.setting).collect() }
    };
    axis.values.iter().map(group).collect()
}

/// Renders a grid for each column, side by side. The columns have a cell for each setting. Returns `None` if the grids
/// do not fit on a screen.
pub(super) fn grids(sweep: &SweepSummary, columns: &[SheetColumn], width: usize) -> Option<String> {
    let mut axes: Vec<_> = sweep.axes.iter().filter(|axis| axis.values.len() > 1).collect();
    if axes.len() < 2 || columns.len() > GRIDS_MAX {
        return None;
    }
    axes.sort_by_key(|axis| axis.values.len());
    let mut texts = axes.into_iter().filter_map(|across| Some(sheet::render(&pivot(sweep, columns, across)?, width)));
    // A blank line starts a block of columns that did not fit.
    texts.find(|text| !text.contains("\n\n"))
}

/// Builds a sheet with the values of `across` in its columns, and those of the other axes in its rows.
fn pivot(sweep: &SweepSummary, columns: &[SheetColumn], across: &AxisSummary) -> Option<Sheet> {
    let others: Vec<_> = sweep.axes.iter().filter(|axis| axis.name != across.name).collect();
    let mut sheet = Sheet { labels: others.iter().map(|axis| axis.label()).collect(), ..Sheet::default() };
    for column in columns {
        let words = [&column.subject].into_iter().chain(&column.name).map(String::as_str);
        let title = words.collect::<Vec<_>>().join(" ").trim().to_string();
        let phase = if column.phase.is_empty() { title } else { format!("{}: {title}", column.phase) };
        let heading = SheetColumn { phase, subject: across.label() + "=", ..SheetColumn::default() };
        sheet
            .columns
            .extend(across.values.iter().map(|value| SheetColumn { name: vec![value.clone()], ..heading.clone() }));
    }
    for setting in &sweep.settings {
        let labels: Vec<_> = others.iter().filter_map(|axis| setting.values.get(&axis.name).cloned()).collect();
        let row = sheet.rows.iter().position(|row| row.labels == labels).unwrap_or(sheet.rows.len());
        if row >= MAX_SHOWN_SETTINGS {
            return None;
        }
        if row == sheet.rows.len() {
            sheet.rows.push(SheetRow { labels, setting: None });
            for column in &mut sheet.columns {
                column.cells.push("skipped".into());
            }
        }
        let offset = across.values.iter().position(|value| setting.values.get(&across.name) == Some(value))?;
        for (grid, column) in sheet.columns.chunks_mut(across.values.len()).zip(columns) {
            grid[offset].cells[row].clone_from(&column.cells[setting.setting]);
        }
    }
    Some(sheet)
}
