//! Renders the table for a sweep over cases, such as drills.

use std::fmt::Write;

use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_results::summary::SweepSummary;

use super::{DIM, RED, RESET, Verbosity, display_width, padding, write_paragraph};
use crate::cases::{CaseSelection, CaseSheet};

const ROWS_MAX: usize = 40;

pub(super) fn write(out: &mut String, sweep: &SweepSummary, is_choice: bool, verbosity: Verbosity, width: usize) {
    let selection = match verbosity {
        Verbosity::Details => CaseSelection::All,
        Verbosity::Summary if is_choice => CaseSelection::WorstOfRecommended,
        Verbosity::Summary => CaseSelection::Worst,
    };
    let Some(sheet) = CaseSheet::from_sweep(sweep, selection, verbosity.item_limit(ROWS_MAX)) else { return };
    let header = [
        ["", "", "failed", "stale", "stale in", "P99", "ms   ", "recovered"].map(String::from),
        ["", "", "", "during", "recovery", "read", "write", "after"].map(String::from),
    ];
    write_rows(out, header.into_iter().chain(sheet.rows.into_iter().map(|(_, cells)| cells)).collect(), width);
    out.push('\n');
    if let Some(text) = &sheet.losses {
        write_paragraph(out, "  ", 4, text, width, RED);
    }
    for text in &sheet.findings {
        write_paragraph(out, "  ", 4, text, width, "");
    }
    for text in &[sheet.legend, sheet.assumptions] {
        write_paragraph(out, "  ", 2, text, width, DIM);
    }
    if sheet.omitted_rows > 0 {
        let _ = writeln!(out, "  {DIM}--details shows {}{RESET}", pluralize(sheet.omitted_rows, "more setting"));
    }
}

/// Writes the rows with numbers aligned right. A recovery text that does not fit into its row goes below the table.
fn write_rows(out: &mut String, mut rows: Vec<[String; 8]>, width: usize) {
    let names: Vec<_> = rows.iter().map(|row| row[0].clone()).collect();
    // If the table is too wide, the columns of the name and the target are merged.
    if rows.iter().map(|row| display_width(&row[7])).max() > Some(last_column_width(&rows, width)) {
        for [name, target, ..] in &mut rows {
            *name = format!("{name} {target}");
            target.clear();
        }
    }

    let widths = column_widths(&rows);
    let last_width = last_column_width(&rows, width);
    let mut overflow = Vec::new();
    let has_last = display_width(&rows[0][7]) <= last_width;
    for (row, name) in rows.iter().zip(names) {
        let mut line = String::new();
        for (index, (cell, column_width)) in
            row.iter().zip(widths).enumerate().filter(|(_, (_, column_width))| *column_width > 0)
        {
            line.push_str(&" ".repeat(GAPS[index]));
            let spaces = padding(cell, column_width);
            let _ = if index < 2 { write!(line, "{cell}{spaces}") } else { write!(line, "{spaces}{cell}") };
        }
        let fits = has_last && display_width(&row[7]) <= last_width;
        if !fits && !name.is_empty() && !row[7].is_empty() {
            overflow.push(format!("{name}: {}", row[7]));
        }
        let last = if fits {
            &row[7]
        } else if has_last {
            "see below"
        } else {
            ""
        };
        let _ = writeln!(out, "{}", format!("{line}  {last}").trim_end());
    }
    if !overflow.is_empty() {
        write_paragraph(out, "  ", 4, &format!("Recovery time for {}", overflow.join("; ")), width, "");
    }
}

/// The number of spaces before each column except the last.
const GAPS: [usize; 7] = [2, 1, 2, 2, 2, 2, 1];

fn column_widths(rows: &[[String; 8]]) -> [usize; 7] {
    std::array::from_fn(|index| rows.iter().map(|row| display_width(&row[index])).max().unwrap_or(0))
}

fn last_column_width(rows: &[[String; 8]], width: usize) -> usize {
    let mut used = 2;
    for (column, gap) in column_widths(rows).into_iter().zip(GAPS) {
        if column > 0 {
            used += gap + column;
        }
    }
    width.saturating_sub(used)
}
