//! Draws a scorecard at the positions computed by its [`Layout`].

use super::layout::{CELL_LINE_HEIGHT, ColumnLayout, Layout, VERDICT_ICON_WIDTH, cell_lines, row_line_count};
use super::{Cell, Column, Scorecard, ScorecardRow, Verdict};
use crate::arrows::RIGHT;
use crate::bars::{draw_pointed_bar, tip_length};
use crate::canvas::{Align, Canvas, CanvasPoint, Color, SOLID, fill_rect};
use crate::font::{BODY_SIZE, SMALL, truncate, width, wrapped};
use crate::intervals::{self, End, ErrorBar};
use crate::legend::{self, LegendSymbol};
use crate::palette::{BLACK, COLORS, GRAY, GRID, TEXT_COLORS};
use crate::sheet::{self, Frame, LINE_HEIGHT};

/// Indices into the palette.
const BLUE: usize = 0;
const RED: usize = 1;
const GREEN: usize = 2;
const AMBER: usize = 4;

/// Draws the whole scorecard, with its title and notes.
pub(crate) fn figure(card: &Scorecard, layout: &Layout, canvas: &mut dyn Canvas) {
    sheet::heading(&layout.frame, canvas);
    table(card, layout, canvas);
    key(card, &layout.frame, layout.row_edges[layout.row_edges.len() - 1], canvas);
    sheet::notes(&layout.frame, layout.notes_baseline, canvas);
}

/// Draws the key to the error bars and pointed bars below `top`, and returns its bottom edge.
pub(super) fn key(card: &Scorecard, frame: &Frame, top: f64, canvas: &mut dyn Canvas) -> f64 {
    let cells = || card.rows.iter().flat_map(|row| row.cells.iter().zip(&card.columns));
    let mut entries = intervals::key(&Vec::from_iter(cells().filter_map(|(cell, column)| error_bar(cell, column))));
    if cells().any(|(cell, column)| exceeds_scale(cell, column)) {
        entries.push(LegendSymbol::PointedBar.with_label("longer than shown"));
    }
    if entries.is_empty() { top } else { legend::draw(&entries, frame, top - 4.0, canvas) }
}

/// Draws the headings and the rows.
pub(super) fn table(card: &Scorecard, layout: &Layout, canvas: &mut dyn Canvas) {
    let (left, right) = (layout.frame.margin, layout.size.0 - layout.frame.margin);
    let last = layout.row_edges[layout.row_edges.len() - 1];
    draw_headings(card, layout, canvas);
    for (index, (row, edges)) in card.rows.iter().zip(layout.row_edges.windows(2)).enumerate() {
        let (top, bottom) = (edges[0], edges[1]);
        // Rows that share their first label form a group.
        let begins_group =
            index == 0 || card.label_headings.len() > 1 && card.rows[index - 1].labels.first() != row.labels.first();
        canvas.line(&[(left, top), (right, top)], if begins_group { GRAY } else { GRID.with_alpha(0.6) }, 1.0, SOLID);
        let setting = row.setting.map_or(String::new(), |setting| format!(" data-setting=\"{setting}\""));
        canvas.open(&|| format!("class=\"row\"{setting} data-area=\"{left} {top} {right} {bottom}\""));
        if row.is_highlighted {
            fill_rect((left, top), (right, bottom), COLORS[GREEN].with_alpha(0.16), canvas);
        }
        self::draw_row(card, row, layout, (top, bottom), canvas);
        canvas.close();
    }
    canvas.line(&[(left, last), (right, last)], GRAY, 1.0, SOLID);
}

fn draw_headings(card: &Scorecard, layout: &Layout, canvas: &mut dyn Canvas) {
    for (heading, (x, label_width)) in card.label_headings.iter().zip(&layout.label_columns) {
        canvas.text(
            &truncate(heading, BODY_SIZE, *label_width),
            (*x, layout.row_edges[0] - 10.0),
            Align::Left,
            BODY_SIZE,
            BLACK,
        );
    }
    for column_layout in &layout.columns {
        let mut y = layout.top - 4.0;
        for line in &column_layout.title {
            y += LINE_HEIGHT;
            canvas.text(line, (column_layout.left, y), Align::Left, BODY_SIZE, BLACK);
        }
        for line in &column_layout.details {
            y += CELL_LINE_HEIGHT;
            canvas.text(line, (column_layout.left, y), Align::Left, SMALL, GRAY);
        }
    }
}

fn draw_row(card: &Scorecard, row: &ScorecardRow, layout: &Layout, (top, bottom): (f64, f64), canvas: &mut dyn Canvas) {
    let lines = row_line_count(row, &layout.label_columns, &layout.columns);
    let content = lines as f64 * CELL_LINE_HEIGHT + if layout.is_stacked { 4.0 } else { 0.0 };
    let baseline = (top + bottom - content) / 2.0 + 11.4;
    let is_pale = row.verdict == Verdict::Dominated;
    for (label, (x, label_width)) in row.labels.iter().zip(&layout.label_columns) {
        for (line_index, line) in wrapped(label, BODY_SIZE, *label_width).iter().enumerate() {
            canvas.text(
                line,
                (*x, baseline + line_index as f64 * CELL_LINE_HEIGHT),
                Align::Left,
                BODY_SIZE,
                if is_pale { GRAY } else { BLACK },
            );
        }
    }
    for ((cell, column), column_layout) in row.cells.iter().zip(&card.columns).zip(&layout.columns) {
        let verdict = if is_pale { Verdict::Dominated } else { cell.verdict };
        let band = if layout.is_stacked { (baseline + 3.5, baseline + 7.5) } else { (baseline - 10.0, baseline + 1.6) };
        draw_bar(cell, verdict, column, column_layout, band, canvas);
        draw_error_bar(cell, column, column_layout, band.0.midpoint(band.1), canvas);
        // If the bar lies below its number, the line of a bound is kept short so that it does not cross the number.
        let (from, to) = if layout.is_stacked { (band.0 - 1.0, band.1 + 1.5) } else { (top + 1.0, band.1 + 6.0) };
        for x in column.bounds.iter().filter_map(|bound| bar_x(*bound, column, column_layout)) {
            canvas.line(&[(x, from), (x, to)], BLACK, 1.2, if layout.is_stacked { SOLID } else { (3, 2) });
        }
        let [lines, notes] = cell_lines(cell, column_layout);
        let text = lines.first().cloned().unwrap_or_default();
        let x = column_layout.left;
        let color = text_color(verdict);
        canvas.text(&text, (x, baseline), Align::Left, SMALL, color);
        if matches!(verdict, Verdict::Violated | Verdict::Undecided) {
            draw_verdict_icon(verdict, (x + width(&text, SMALL) + 4.0, baseline), canvas);
        }
        let below = baseline + if layout.is_stacked { 4.0 } else { 0.0 };
        let rest = lines.iter().skip(1).map(|line| (line, color)).chain(notes.iter().map(|line| (line, GRAY)));
        for (line_index, (line, color)) in rest.enumerate() {
            canvas.text(line, (x, below + (line_index + 1) as f64 * CELL_LINE_HEIGHT), Align::Left, SMALL, color);
        }
    }
    draw_verdict_icon(row.verdict, (layout.verdicts_left, baseline), canvas);
    if layout.has_remarks && !row.remark.is_empty() {
        let x = layout.verdicts_left + if is_pale || row.verdict == Verdict::None { 0.0 } else { VERDICT_ICON_WIDTH };
        let remark = truncate(&row.remark, SMALL, layout.size.0 - layout.frame.margin - x);
        let color = if row.verdict == Verdict::Passed { TEXT_COLORS[GREEN] } else { text_color(row.verdict) };
        canvas.text(&remark, (x, baseline), Align::Left, SMALL, color);
    }
}

fn text_color(verdict: Verdict) -> Color {
    match verdict {
        Verdict::None | Verdict::Passed => BLACK,
        Verdict::Undecided => TEXT_COLORS[AMBER],
        Verdict::Violated => TEXT_COLORS[RED],
        Verdict::Dominated => GRAY,
    }
}

/// Returns the x coordinate of a value along a column's bars, clamped to the end of a full bar.
fn bar_x(value: f64, column: &Column, column_layout: &ColumnLayout) -> Option<f64> {
    let fraction = value / column.bar_max.filter(|max| *max > 0.0)?;
    if fraction.is_nan() {
        return None;
    }
    Some(column_layout.bar.0 + column_layout.bar.1 * fraction.clamp(0.0, 1.0))
}

fn exceeds_scale(cell: &Cell, column: &Column) -> bool {
    cell.value.zip(column.bar_max).is_some_and(|(value, max)| max > 0.0 && value > max)
}

/// Returns the form of a cell's error bar. An infinite value has none, because its bar ends at its lower bound.
fn error_bar(cell: &Cell, column: &Column) -> Option<ErrorBar> {
    let max = column.bar_max.filter(|max| *max > 0.0)?;
    let (low, high) = cell.interval.filter(|(low, high)| low < high && cell.value.is_some_and(f64::is_finite))?;
    let [low, high] = [low, high].map(|end| End::new(end, end <= max));
    Some(ErrorBar { low, high, is_approximate: cell.is_approximate })
}

fn draw_error_bar(cell: &Cell, column: &Column, column_layout: &ColumnLayout, y: f64, canvas: &mut dyn Canvas) {
    if let Some(bar) = error_bar(cell, column)
        && let Some((low, high)) = cell.interval
        && let [Some(from), Some(to)] = [low, high].map(|end| bar_x(end, column, column_layout))
    {
        bar.draw([(from, y), (to, y)], RIGHT, BLACK.with_alpha(0.7), 1.0, canvas);
    }
}

/// Draws a cell's bar. `band` holds the bar's top and bottom edges.
fn draw_bar(
    cell: &Cell,
    verdict: Verdict,
    column: &Column,
    column_layout: &ColumnLayout,
    band: (f64, f64),
    canvas: &mut dyn Canvas,
) {
    let Some(value) = cell.value.filter(|value| *value > 0.0) else { return };
    let Some(end) = bar_x(value, column, column_layout) else { return };
    let color = match verdict {
        Verdict::None | Verdict::Passed => COLORS[BLUE].with_alpha(0.55),
        Verdict::Undecided => COLORS[AMBER],
        Verdict::Violated => COLORS[RED],
        Verdict::Dominated => GRAY.with_alpha(0.3),
    };
    let begin = column_layout.bar.0;
    let (top, bottom) = band;
    if exceeds_scale(cell, column) {
        // An unfinished value is only known to exceed its lower bound, so its bar must not outgrow a larger value.
        let lower_bound =
            cell.interval.filter(|_| value.is_infinite()).and_then(|(low, _)| bar_x(low, column, column_layout));
        let end = lower_bound.map_or(end, |x| (x + tip_length(bottom - top)).min(end));
        return draw_pointed_bar((begin, top), (end, bottom), color, canvas);
    }
    // A bar has a minimum length, so that a tiny harm does not look like zero.
    fill_rect((begin, top), (end.max(begin + 1.5), bottom), color, canvas);
}

/// Draws a check mark, a cross or a question mark that begins at `x` on the baseline `y`.
fn draw_verdict_icon(verdict: Verdict, (x, y): CanvasPoint, canvas: &mut dyn Canvas) {
    match verdict {
        Verdict::Passed => {
            canvas.line(&[(x, y - 4.5), (x + 3.0, y - 1.0), (x + 9.0, y - 9.5)], TEXT_COLORS[GREEN], 2.0, SOLID);
        }
        Verdict::Violated => {
            canvas.line(&[(x, y - 8.0), (x + 7.0, y - 1.0)], TEXT_COLORS[RED], 1.6, SOLID);
            canvas.line(&[(x, y - 1.0), (x + 7.0, y - 8.0)], TEXT_COLORS[RED], 1.6, SOLID);
        }
        Verdict::Undecided => canvas.text("?", (x, y), Align::Left, BODY_SIZE, TEXT_COLORS[AMBER]),
        Verdict::None | Verdict::Dominated => {}
    }
}
