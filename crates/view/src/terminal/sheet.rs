//! Lays out a sheet for the terminal. Columns that do not fit wrap into another block; nothing is truncated.

use std::fmt::Write;
use std::ops::Range;

use super::{DIM, RESET, display_width, padding, write_paragraph};
use crate::outcome_tables::findings::Findings;
use crate::outcome_tables::{Sheet, SheetColumn};

/// The number of spaces before a column, and before the first column of a subject.
const GAPS: [usize; 2] = [2, 3];
/// If the table does not fit, labels wider than both this and a third of the terminal are replaced with numbers.
const LABEL_WIDTH_MAX: usize = 24;

/// Writes the table, and below it the legend and the findings.
pub(super) fn write(out: &mut String, sheet: &Sheet, width: usize) {
    out.push_str(&render(sheet, width));
    if let Some(line) = sheet.common_line() {
        write_paragraph(out, "  ", 4, &line, width, "");
    }
    write_notes(out, &sheet.full_legend(), &sheet.findings, width);
}

/// Writes a legend and findings, on one line if they fit.
pub(super) fn write_notes(out: &mut String, legend: &[String], findings: &Findings, width: usize) {
    let legend = legend.join("; ");
    let findings = [&findings.harms[..], findings.unseen.as_slice()].concat().join(" ");
    if !legend.is_empty() && !findings.is_empty() && display_width(&legend) + display_width(&findings) + 4 <= width {
        let _ = writeln!(out, "  {DIM}{legend}.{RESET} {findings}");
        return;
    }
    for (text, style) in [(legend, DIM), (findings, "")].iter().filter(|(text, _)| !text.is_empty()) {
        write_paragraph(out, "  ", 2, text, width, style);
    }
}

/// Renders the table without styles; empty if it has no columns.
pub(super) fn render(sheet: &Sheet, width: usize) -> String {
    let mut labels = vec![sheet.labels.clone()];
    labels.extend(sheet.rows.iter().map(|row| row.labels.clone()));
    let mut out = String::new();
    let mut column_blocks = split_into_blocks(&sheet.columns, width.saturating_sub(labels_width(&labels)));
    if column_blocks.len() > 1 {
        number_long_labels(&mut out, &mut labels, width);
        column_blocks = split_into_blocks(&sheet.columns, width.saturating_sub(labels_width(&labels)));
    }
    out + &column_blocks.into_iter().map(|block| render_block(&labels, block)).collect::<Vec<_>>().join("\n")
}

/// Returns the columns that the label at `index` may fill: its own, and those of the empty labels after it.
fn label_span(row: &[String], index: usize) -> Range<usize> {
    index..index + 1 + row[index + 1..].iter().take_while(|label| label.is_empty()).count()
}

fn label_widths(labels: &[Vec<String>]) -> Vec<usize> {
    let mut widths = vec![0; labels[0].len()];
    // Each label widens the last column of its span, once the earlier columns have their widths.
    for last in 0..widths.len() {
        for row in labels {
            let Some(first) = (0..=last).find(|index| label_span(row, *index).end == last + 1) else { continue };
            let earlier: usize = widths[first..last].iter().map(|width| width + GAPS[0]).sum();
            widths[last] = widths[last].max(display_width(&row[first]).saturating_sub(earlier));
        }
    }
    widths
}

fn labels_width(labels: &[Vec<String>]) -> usize {
    label_widths(labels).iter().map(|width| width + GAPS[0]).sum()
}

/// Replaces long labels with numbers, and writes a key for them.
fn number_long_labels(out: &mut String, labels: &mut [Vec<String>], width: usize) {
    let mut known: Vec<String> = Vec::new();
    for label in labels[1..].iter_mut().flatten().filter(|label| display_width(label) > LABEL_WIDTH_MAX.max(width / 3))
    {
        let name = label.split_off(label.len() - label.trim_start().len());
        let number = known.iter().position(|other| *other == name).unwrap_or(known.len());
        if number == known.len() {
            write_paragraph(out, &format!("  ({}) ", number + 1), 6, &name, width, "");
            known.push(name);
        }
        let _ = write!(label, "({})", number + 1);
    }
}

/// Splits the columns into blocks that fit, between subjects if possible.
fn split_into_blocks(sheet_columns: &[SheetColumn], max_width: usize) -> Vec<&[SheetColumn]> {
    let mut blocks = Vec::new();
    let mut rest = sheet_columns;
    while !rest.is_empty() {
        let max_count =
            (1..=rest.len()).take_while(|count| total_width(&rest[..*count]) <= max_width).last().unwrap_or(1);
        let end = if max_count == rest.len() { max_count } else { best_break(rest, max_count) };
        let (block, others) = rest.split_at(end);
        blocks.push(block);
        rest = others;
    }
    blocks
}

fn total_width(block: &[SheetColumn]) -> usize {
    layout_columns(block).iter().map(|column| column.gap + column.width).sum()
}

/// Returns how many columns, up to `max_count`, precede the break, which is between unrelated columns if possible.
fn best_break(sheet_columns: &[SheetColumn], max_count: usize) -> usize {
    let is_separable = |end: &usize| !continues_subject(&sheet_columns[end - 1], &sheet_columns[*end]);
    (1..=max_count).rev().find(is_separable).unwrap_or(max_count)
}

/// Returns whether a column has the same subject as the previous one, and so need not repeat it.
fn continues_subject(last: &SheetColumn, next: &SheetColumn) -> bool {
    !next.subject.is_empty() && last.subject == next.subject
}

struct ColumnLayout {
    gap: usize,
    width: usize,
    heading: Vec<String>,
}

fn layout_columns(sheet_columns: &[SheetColumn]) -> Vec<ColumnLayout> {
    let mut layouts = Vec::new();
    for (index, column) in sheet_columns.iter().enumerate() {
        let is_continuation = index > 0 && continues_subject(&sheet_columns[index - 1], column);
        let mut heading = column.name.clone();
        if !is_continuation && !column.subject.is_empty() {
            heading[0].insert_str(0, &format!("{} ", column.subject));
        }
        let width = heading.iter().chain(&column.cells).map(|text| display_width(text)).max().unwrap_or(0);
        layouts.push(ColumnLayout { gap: GAPS[usize::from(!is_continuation)], width, heading });
    }
    layouts
}

/// Renders one block: the bottom-aligned headings, and then the rows.
fn render_block(labels: &[Vec<String>], sheet_columns: &[SheetColumn]) -> String {
    let layouts = layout_columns(sheet_columns);
    let widths = label_widths(labels);
    let height = layouts.iter().map(|layout| layout.heading.len()).max().unwrap_or(1);
    let mut out = String::new();

    for from_bottom in (0..height).rev() {
        let mut headings = String::new();
        for layout in &layouts {
            headings += &align_right(layout, layout.heading.iter().rev().nth(from_bottom).map_or("", String::as_str));
        }
        write_line(&mut out, if from_bottom == 0 { &labels[0][..] } else { &[] }, &widths, &headings);
    }
    for (row, row_labels) in labels[1..].iter().enumerate() {
        if sheet_columns.iter().any(|column| !column.cells[row].is_empty()) {
            let cells =
                layouts.iter().zip(sheet_columns).map(|(layout, column)| align_right(layout, &column.cells[row]));
            write_line(&mut out, row_labels, &widths, &String::from_iter(cells));
        }
    }
    out
}

fn align_right(layout: &ColumnLayout, text: &str) -> String {
    padding(text, layout.gap + layout.width) + text
}

fn write_line(out: &mut String, labels: &[String], label_widths: &[usize], cells: &str) {
    let mut line = String::new();
    let mut column_start = 0;
    for (index, width) in label_widths.iter().enumerate() {
        column_start += GAPS[0];
        if let Some(label) = labels.get(index).filter(|label| !label.is_empty()) {
            line += &(padding(&line, column_start) + label);
        }
        column_start += width;
    }
    line += &(padding(&line, column_start) + cells);
    let _ = writeln!(out, "{}", line.trim_end());
}
