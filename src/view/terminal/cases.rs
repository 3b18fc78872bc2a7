//! The table of a sweep over cases, such as drills, in the columns of a terminal.

use std::fmt::Write;

use super::{DIM, RED, RESET, Verbosity, columns, padding, paragraph};
use crate::measure::humanize::pluralize;
use crate::results::summary::SummaryOfSweep;
use crate::view::cases::{CaseSheet, Selection};

const ROWS_MAX: usize = 40;

pub(super) fn cases(out: &mut String, sweep: &SummaryOfSweep, is_choice: bool, verbosity: Verbosity, width: usize) {
    let selection = match verbosity {
        Verbosity::Details => Selection::All,
        Verbosity::Answer if is_choice => Selection::WorstOfTheAnswer,
        Verbosity::Answer => Selection::Worst,
    };
    let Some(sheet) = CaseSheet::from_sweep(sweep, selection, verbosity.item_limit(ROWS_MAX)) else { return };
    let header = [
        ["", "", "failed", "stale", "stale in", "P99", "ms   ", "recovered"].map(String::from),
        ["", "", "", "during", "recovery", "read", "write", "after"].map(String::from),
    ];
    lines(out, header.into_iter().chain(sheet.rows.into_iter().map(|(_, cells)| cells)).collect(), width);
    out.push('\n');
    if let Some(text) = &sheet.losses {
        paragraph(out, "  ", 4, text, width, RED);
    }
    for text in &sheet.findings {
        paragraph(out, "  ", 4, text, width, "");
    }
    for text in &[sheet.legend, sheet.assumptions] {
        paragraph(out, "  ", 2, text, width, DIM);
    }
    if sheet.more > 0 {
        let _ = writeln!(out, "  {DIM}--details prints {}{RESET}", pluralize(sheet.more, "more setting"));
    }
}

/// Writes the rows with numbers aligned right. A recovery text that does not fit into its row goes below the table.
fn lines(out: &mut String, mut rows: Vec<[String; 8]>, width: usize) {
    let names: Vec<_> = rows.iter().map(|row| row[0].clone()).collect();
    // If the table is too wide, the columns of the name and the target are merged.
    if rows.iter().map(|row| columns(&row[7])).max() > Some(room_for_last_column(&rows, width)) {
        for [name, target, ..] in &mut rows {
            *name = format!("{name} {target}");
            target.clear();
        }
    }

    let widths = column_widths(&rows);
    let room = room_for_last_column(&rows, width);
    let mut below = Vec::new();
    let has_last = columns(&rows[0][7]) <= room;
    for (row, name) in rows.iter().zip(names) {
        let mut line = String::new();
        for (at, (cell, room)) in row.iter().zip(widths).enumerate().filter(|(_, (_, room))| *room > 0) {
            line.push_str(&" ".repeat(GAPS[at]));
            let blanks = padding(cell, room);
            let _ = if at < 2 { write!(line, "{cell}{blanks}") } else { write!(line, "{blanks}{cell}") };
        }
        let fits = has_last && columns(&row[7]) <= room;
        if !fits && !name.is_empty() && !row[7].is_empty() {
            below.push(format!("{name}: {}", row[7]));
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
    if !below.is_empty() {
        paragraph(out, "  ", 4, &format!("Recovery of {}", below.join("; ")), width, "");
    }
}

/// The blanks before each column but the last.
const GAPS: [usize; 7] = [2, 1, 2, 2, 2, 2, 1];

fn column_widths(rows: &[[String; 8]]) -> [usize; 7] {
    std::array::from_fn(|at| rows.iter().map(|row| columns(&row[at])).max().unwrap_or(0))
}

fn room_for_last_column(rows: &[[String; 8]], width: usize) -> usize {
    let mut used = 2;
    for (column, gap) in column_widths(rows).into_iter().zip(GAPS) {
        if column > 0 {
            used += gap + column;
        }
    }
    width.saturating_sub(used)
}
