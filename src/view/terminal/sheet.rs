//! Lays a sheet out in the columns of a terminal. What does not fit goes into a further block, and nothing is cut.

use std::fmt::Write;

use super::{DIM, RESET, columns, padding, paragraph};
use crate::view::form::findings::Findings;
use crate::view::form::{Sheet, SheetColumn};

/// The blanks before a column, and before the first of a new subject or phase.
const GAPS: [usize; 2] = [2, 3];
/// A longer name of a setting gets a line of its own if the table needs the room.
const LABEL_MAX: usize = 24;

/// Writes the table, and below it the legend and the findings.
pub(super) fn write(out: &mut String, sheet: &Sheet, width: usize) {
    out.push_str(&table(sheet, width));
    notes(out, &sheet.full_legend(), &sheet.findings, width);
}

/// Writes a legend, and findings. They share a line if they fit.
pub(super) fn notes(out: &mut String, legend: &[String], findings: &Findings, width: usize) {
    let legend = legend.join("; ");
    let findings = [&findings.harms[..], findings.unseen.as_slice()].concat().join(" ");
    if !legend.is_empty() && !findings.is_empty() && columns(&legend) + columns(&findings) + 4 <= width {
        let _ = writeln!(out, "  {DIM}{legend}.{RESET} {findings}");
        return;
    }
    for (text, style) in [(legend, DIM), (findings, "")].iter().filter(|(text, _)| !text.is_empty()) {
        paragraph(out, "  ", 2, text, width, style);
    }
}

/// The table without styles; empty if it has no columns.
pub(in crate::view) fn table(sheet: &Sheet, width: usize) -> String {
    let mut labels = vec![sheet.labels.clone()];
    labels.extend(sheet.rows.iter().map(|row| row.labels.clone()));
    let mut out = String::new();
    let mut all = blocks(&sheet.columns, width.saturating_sub(margin(&labels)));
    if all.len() > 1 {
        number_long_labels(&mut out, &mut labels, width);
        all = blocks(&sheet.columns, width.saturating_sub(margin(&labels)));
    }
    out + &all.into_iter().map(|block| lines(&labels, block)).collect::<Vec<_>>().join("\n")
}

fn label_widths(labels: &[Vec<String>]) -> Vec<usize> {
    (0..labels[0].len()).map(|at| labels.iter().map(|row| columns(&row[at])).max().unwrap_or(0)).collect()
}

fn margin(labels: &[Vec<String>]) -> usize {
    label_widths(labels).iter().map(|width| width + GAPS[0]).sum()
}

/// Replaces long labels by numbers, and writes what these stand for.
fn number_long_labels(out: &mut String, labels: &mut [Vec<String>], width: usize) {
    let mut known: Vec<String> = Vec::new();
    for label in labels[1..].iter_mut().flatten().filter(|label| columns(label) > LABEL_MAX.max(width / 3)) {
        let name = label.split_off(label.len() - label.trim_start().len());
        let number = known.iter().position(|other| *other == name).unwrap_or(known.len());
        if number == known.len() {
            paragraph(out, &format!("  ({}) ", number + 1), 6, &name, width, "");
            known.push(name);
        }
        let _ = write!(label, "({})", number + 1);
    }
}

/// Splits the columns into blocks that fit: between phases if it can, or else between subjects.
fn blocks(all: &[SheetColumn], room: usize) -> Vec<&[SheetColumn]> {
    let mut blocks = Vec::new();
    let mut rest = all;
    while !rest.is_empty() {
        let most = (1..=rest.len()).take_while(|count| total_width(&rest[..*count]) <= room).last().unwrap_or(1);
        let end = if most == rest.len() { most } else { best_break(rest, most) };
        let (block, others) = rest.split_at(end);
        blocks.push(block);
        rest = others;
    }
    blocks
}

fn total_width(block: &[SheetColumn]) -> usize {
    laid_out(block).iter().map(|column| column.gap + column.width).sum()
}

/// After how many columns, up to `most`, to break: at the end of a phase, or else not between columns that belong together.
fn best_break(all: &[SheetColumn], most: usize) -> usize {
    let mut within_a_phase = None;
    for end in (1..=most).rev() {
        let last = &all[end - 1];
        let next = &all[end];
        let are_separable = !continues(last, next);
        if last.phase != next.phase || (last.phase.is_empty() && are_separable) {
            return end;
        }
        if are_separable && within_a_phase.is_none() {
            within_a_phase = Some(end);
        }
    }
    within_a_phase.unwrap_or(most)
}

/// Whether a column has the subject of its neighbour, and so need not repeat it.
fn continues(last: &SheetColumn, next: &SheetColumn) -> bool {
    !next.subject.is_empty() && (&last.phase, &last.subject) == (&next.phase, &next.subject)
}

struct Placed {
    gap: usize,
    width: usize,
    heading: Vec<String>,
}

fn laid_out(all: &[SheetColumn]) -> Vec<Placed> {
    let mut placed: Vec<Placed> = Vec::new();
    for phase in all.chunk_by(|a, b| a.phase == b.phase) {
        let first = placed.len();
        for (at, column) in phase.iter().enumerate() {
            let is_further = at > 0 && continues(&phase[at - 1], column);
            let mut heading = column.name.clone();
            if !is_further && !column.subject.is_empty() {
                heading[0].insert_str(0, &format!("{} ", column.subject));
            }
            let width = heading.iter().chain(&column.cells).map(|text| columns(text)).max().unwrap_or(0);
            placed.push(Placed { gap: GAPS[usize::from(!is_further)], width, heading });
        }
        let taken = placed[first..].iter().map(|column| column.gap + column.width).sum::<usize>() - GAPS[1];
        placed[first].width += columns(&phase[0].phase).saturating_sub(taken);
    }
    placed
}

/// One block: the headings, which end on one line, with the name of each phase above its columns, and then the rows.
fn lines(labels: &[Vec<String>], all: &[SheetColumn]) -> String {
    let placed = laid_out(all);
    let widths = label_widths(labels);
    let height =
        placed.iter().zip(all).map(|(place, column)| place.heading.len() + usize::from(!column.phase.is_empty()));
    let height = height.max().unwrap_or(1);
    let mut out = String::new();

    for from_below in (0..height).rev() {
        let row_labels = if from_below == 0 { &labels[0][..] } else { &[] };
        write_line(&mut out, row_labels, &widths, &heading_line(all, &placed, from_below));
    }
    for (row, row_labels) in labels[1..].iter().enumerate() {
        if all.iter().any(|column| !column.cells[row].is_empty()) {
            let cells = placed.iter().zip(all).map(|(place, column)| right_aligned(place, &column.cells[row]));
            write_line(&mut out, row_labels, &widths, &String::from_iter(cells));
        }
    }
    out
}

/// One line of the headings. The name of a phase stands right above the tallest heading of its columns.
fn heading_line(all: &[SheetColumn], placed: &[Placed], from_below: usize) -> String {
    let mut line = String::new();
    let mut rest = placed;
    for phase in all.chunk_by(|a, b| a.phase == b.phase) {
        let name = &phase[0].phase;
        let places = &rest[..phase.len()];
        rest = &rest[phase.len()..];

        let tallest = places.iter().map(|place| place.heading.len()).max();
        if !name.is_empty() && tallest == Some(from_below) {
            let room = places.iter().map(|place| place.gap + place.width).sum::<usize>() - GAPS[1];
            let name = if columns(name) + 1 < room { format!("{name} ") } else { format!("{name:>room$}") };
            let _ = write!(line, "{}{name:─<room$}", " ".repeat(GAPS[1]));
        } else {
            for place in places {
                let text = place.heading.iter().rev().nth(from_below).map_or("", String::as_str);
                line += &right_aligned(place, text);
            }
        }
    }
    line
}

fn right_aligned(place: &Placed, text: &str) -> String {
    padding(text, place.gap + place.width) + text
}

fn write_line(out: &mut String, labels: &[String], label_widths: &[usize], cells: &str) {
    let mut line = String::new();
    for (index, width) in label_widths.iter().enumerate() {
        let label = labels.get(index).map_or("", String::as_str);
        line += &format!("  {label}{}", padding(label, *width));
    }
    line += cells;
    let _ = writeln!(out, "{}", line.trim_end());
}
