//! Lays out a sequence diagram and renders it as SVG or PNG. The result is readable without colour: requests are solid
//! lines, and responses are dashed.

use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_data::InputError;
use dynamo_sim_data::narration::format_duration;
use dynamo_sim_plot::{Align, BLACK, Canvas, CanvasPoint, GRAY, GRID, PAPER, SMALL, SOLID, Sheet, TITLE};

use super::{Arrow, BracketKind, Delivery, Diagram, DiagramRow};

const MARGIN: f64 = 6.0;
/// The height of a line of text.
const LINE_HEIGHT: f64 = 13.5;
/// The height of the boxes with the participants' names.
const HEADER_HEIGHT: f64 = 21.0;
/// The minimum distance between two columns.
const MIN_COLUMN_SPACING: f64 = 36.0;
/// The width reserved for each bracket at the right edge.
const BRACKET_WIDTH: f64 = 9.0;
const DASHED: dynamo_sim_plot::Dashes = (5, 3);
const DOTTED: dynamo_sim_plot::Dashes = (1, 4);
/// The colour of a violation's frame. That frame is also thicker than others, for printing without colour.
const VIOLATION_COLOR: dynamo_sim_plot::Color = dynamo_sim_plot::Color::solid("c1", (213, 94, 0));

/// The positions of a diagram's columns and rows.
struct Layout<'a> {
    diagram: &'a Diagram,
    width: f64,
    height: f64,
    title: Option<&'a str>,
    /// The x coordinate of each column's centre.
    columns: Vec<f64>,
    rows: Vec<RowLayout>,
}

/// The layout of a row: its wrapped text and its y coordinates. `anchor` is the y coordinate of the row's arrow, or of
/// the centre of its box.
struct RowLayout {
    lines: Vec<String>,
    top: f64,
    anchor: f64,
    bottom: f64,
}

impl Diagram {
    /// Renders the diagram as SVG.
    ///
    /// # Errors
    /// Fails if the sheet is too narrow for the columns.
    pub fn to_svg(&self, title: &str, sheet: &Sheet) -> Result<Vec<u8>, InputError> {
        let layout = Layout::new(self, title, sheet)?;
        Ok(dynamo_sim_plot::svg_of(title, (layout.width, layout.height), sheet, |canvas| layout.draw(canvas)))
    }

    #[cfg(not(target_family = "wasm"))]
    /// Renders the diagram as PNG.
    ///
    /// # Errors
    /// Fails if the sheet is too narrow for the columns.
    pub fn to_png(&self, title: &str, sheet: &Sheet) -> Result<Vec<u8>, InputError> {
        let layout = Layout::new(self, title, sheet)?;
        Ok(dynamo_sim_plot::png_on_sheet((layout.width, layout.height), sheet, &mut |canvas| layout.draw(canvas)))
    }

    /// Returns the diagram's preferred width on a screen, in pixels.
    pub fn preferred_width(&self) -> f64 {
        // The text of a violation that spans all columns is wrapped, so it does not widen the diagram.
        let rows = self.rows.iter().filter(|row| !matches!(row, DiagramRow::Violation(None, _)));
        let longest = rows.map(|row| dynamo_sim_plot::width(&row.text(), SMALL)).fold(0.0, f64::max);
        // With only two participants, the labels must fit between their two columns.
        let spacing = if self.participants.len() == 2 { longest + 30.0 } else { 130.0 };
        (self.participants.len() as f64 * spacing).max(longest + 40.0).clamp(360.0, 960.0)
    }
}

impl DiagramRow {
    fn text(&self) -> String {
        match self {
            DiagramRow::Time(time) => format_duration(time.since(SimTime::ZERO)),
            DiagramRow::Rule(text) | DiagramRow::Note(_, text) | DiagramRow::Violation(_, text) => text.clone(),
            DiagramRow::Message(arrow) => arrow.text.clone(),
            DiagramRow::Arrival(..) => String::new(),
        }
    }
}

impl<'a> Layout<'a> {
    fn new(diagram: &'a Diagram, title: &'a str, sheet: &Sheet) -> Result<Layout<'a>, InputError> {
        let width = (sheet.width / sheet.scale()).round();
        let left = MARGIN;
        let right = width - MARGIN - BRACKET_WIDTH * diagram.brackets.len() as f64;
        let spacing = (right - left) / diagram.participants.len() as f64;
        if spacing < MIN_COLUMN_SPACING {
            let min_width =
                (MIN_COLUMN_SPACING * diagram.participants.len() as f64 + width - (right - left)) * sheet.scale();
            let count = diagram.participants.len();
            let mm = (min_width * 25.4 / 96.0).ceil();
            return Err(InputError::new(format!(
                "{count} columns require a width of at least {mm}mm at this font size"
            ))
            .field("--width"));
        }
        let columns = (0..diagram.participants.len()).map(|index| left + spacing * (index as f64 + 0.5)).collect();
        let title = sheet.has_title.then_some(title).filter(|title| !title.is_empty());
        let mut top = MARGIN + if title.is_some() { TITLE + 8.0 } else { 0.0 } + HEADER_HEIGHT + 4.0;
        let row_layout = |row: &DiagramRow| {
            let lines = dynamo_sim_plot::wrapped(&row.text(), SMALL, right - left - 12.0);
            let text_height = LINE_HEIGHT * lines.len() as f64;
            let (anchor, height) = match row {
                DiagramRow::Time(_) => (8.0, 16.0),
                DiagramRow::Rule(_) => (text_height / 2.0 + 3.0, text_height + 6.0),
                DiagramRow::Note(..) => (text_height / 2.0 + 4.0, text_height + 8.0),
                DiagramRow::Violation(..) => (text_height / 2.0 + 7.0, text_height + 14.0),
                DiagramRow::Message(_) => (text_height + 3.0, text_height + 6.0),
                DiagramRow::Arrival(..) => (5.0, 10.0),
            };
            let row_layout = RowLayout { lines, top, anchor: top + anchor, bottom: top + height };
            top += height;
            row_layout
        };
        let rows: Vec<RowLayout> = diagram.rows.iter().map(row_layout).collect();
        Ok(Layout { diagram, width, height: (top + MARGIN).ceil(), title, columns, rows })
    }

    fn draw(&self, canvas: &mut dyn Canvas) {
        self.draw_columns(canvas);
        for outage in &self.diagram.outages {
            let x = self.columns[outage.column];
            let to = outage.to.map_or(self.height - MARGIN, |to| self.rows[to].anchor);
            canvas.line(&[(x, self.rows[outage.from].anchor), (x, to)], GRID, 7.0, SOLID);
        }
        // Text is drawn after all lines, so that no line covers it.
        for (row, row_layout) in self.diagram.rows.iter().zip(&self.rows) {
            match row {
                DiagramRow::Rule(_) => canvas.line(
                    &[(MARGIN, row_layout.anchor), (self.width - MARGIN, row_layout.anchor)],
                    GRAY,
                    1.0,
                    DASHED,
                ),
                DiagramRow::Message(arrow) if arrow.delivery != Delivery::LaterRow => {
                    self.draw_arrow(arrow, row_layout.anchor, row_layout.anchor, canvas)
                }
                DiagramRow::Arrival(send_row, arrow) => {
                    self.draw_arrow(arrow, self.rows[*send_row].anchor, row_layout.anchor, canvas)
                }
                _ => {}
            }
        }
        for (row, row_layout) in self.diagram.rows.iter().zip(&self.rows) {
            self.draw_text(row, row_layout, canvas);
        }
        for (index, bracket) in self.diagram.brackets.iter().enumerate() {
            let x = self.width - MARGIN - BRACKET_WIDTH * (index as f64 + 0.2);
            let (from, to) = (self.rows[bracket.rows.0].anchor, self.rows[bracket.rows.1].anchor);
            let dashes = if bracket.kind == BracketKind::Missed { DASHED } else { SOLID };
            canvas.line(&[(x - 5.0, from), (x, from), (x, to), (x - 5.0, to)], BLACK, 1.2, dashes);
        }
    }

    fn draw_columns(&self, canvas: &mut dyn Canvas) {
        let top = self.rows.first().map_or(self.height, |row| row.top) - 4.0;
        if let Some(title) = self.title {
            let shown = dynamo_sim_plot::truncate(title, TITLE, self.width - 2.0 * MARGIN);
            canvas.text(&shown, (MARGIN, MARGIN + TITLE * 0.8), Align::Left, TITLE, BLACK);
        }
        let rows = self.diagram.rows.iter().zip(&self.rows);
        let pauses = rows.filter(|(row, _)| matches!(row, DiagramRow::Time(_))).map(|(_, row_layout)| row_layout);
        let spacing = self.columns.get(1).map_or(self.width, |next| next - self.columns[0]);
        for (participant, x) in self.diagram.participants.iter().zip(&self.columns) {
            let mut line = |from: f64, to: f64, dashes| canvas.line(&[(*x, from), (*x, to)], GRAY, 0.8, dashes);
            let mut drawn_to = top;
            for pause in pauses.clone() {
                line(drawn_to, pause.top, SOLID);
                line(pause.top, pause.bottom, DOTTED);
                drawn_to = pause.bottom;
            }
            line(drawn_to, self.height - MARGIN, SOLID);
            let name = dynamo_sim_plot::truncate(&participant.name, SMALL, spacing - 8.0);
            let half_width = (dynamo_sim_plot::width(&name, SMALL) / 2.0 + 6.0).max(14.0).min(spacing / 2.0 - 1.0);
            let (fill, edge) = if participant.is_client { (GRID, GRID) } else { (PAPER, BLACK) };
            draw_box((*x, top - HEADER_HEIGHT / 2.0), (half_width, HEADER_HEIGHT / 2.0), fill, edge, canvas);
            canvas.text(&name, (*x, top - HEADER_HEIGHT / 2.0 + SMALL * 0.36), Align::Middle, SMALL, BLACK);
        }
    }

    fn draw_arrow(&self, arrow: &Arrow, from_y: f64, to_y: f64, canvas: &mut dyn Canvas) {
        let from = (self.columns[arrow.from], from_y);
        let to = (self.columns[arrow.to], to_y);
        let (dx, dy) = (to.0 - from.0, to.1 - from.1);
        let length = (dx * dx + dy * dy).sqrt();
        let ux = dx / length;
        let uy = dy / length;
        let dashes = if arrow.is_response { DASHED } else { SOLID };
        if arrow.delivery == Delivery::Lost {
            // A lost message ends just before its receiver. Ending halfway would leave the receiver unclear.
            let end = (to.0 - 14.0 * dx.signum(), from.1);
            canvas.line(&[from, end], BLACK, 1.2, dashes);
            for slope in [-4.0, 4.0] {
                canvas.line(&[(end.0 - 4.0, end.1 - slope), (end.0 + 4.0, end.1 + slope)], BLACK, 1.6, SOLID);
            }
            return;
        }
        let head_base = (to.0 - 8.0 * ux, to.1 - 8.0 * uy);
        canvas.line(&[from, head_base], BLACK, 1.2, dashes);
        let side = |offset: f64| (head_base.0 - offset * uy, head_base.1 + offset * ux);
        canvas.area(&[to, side(3.6), side(-3.6)], BLACK);
    }

    fn draw_text(&self, row: &DiagramRow, row_layout: &RowLayout, canvas: &mut dyn Canvas) {
        let text_width = row_layout.lines.iter().map(|line| dynamo_sim_plot::width(line, SMALL)).fold(0.0, f64::max);
        let half_width = text_width / 2.0 + 4.0;
        let text_height = LINE_HEIGHT * row_layout.lines.len() as f64;
        let right = self.width - MARGIN - BRACKET_WIDTH * self.diagram.brackets.len() as f64;
        let clamp_x = |x: f64| x.min(right - half_width).max(MARGIN + half_width);
        let (middle, top, color) = match row {
            DiagramRow::Time(_) => (MARGIN + half_width, row_layout.anchor - text_height / 2.0, GRAY),
            DiagramRow::Rule(_) => (self.width / 2.0, row_layout.anchor - text_height / 2.0, GRAY),
            DiagramRow::Note(column, _) => {
                let middle = clamp_x(self.columns[*column]);
                draw_box((middle, row_layout.anchor), (half_width, text_height / 2.0 + 1.5), PAPER, GRAY, canvas);
                (middle, row_layout.anchor - text_height / 2.0, BLACK)
            }
            DiagramRow::Violation(column, _) => {
                let full_span = ((MARGIN + right) / 2.0, (right - MARGIN) / 2.0);
                let (middle, half_width) =
                    column.map_or(full_span, |column| (clamp_x(self.columns[column]), half_width));
                let corners = corners((middle, row_layout.anchor), (half_width, text_height / 2.0 + 3.0));
                canvas.area(&corners, PAPER);
                canvas.line(&corners, VIOLATION_COLOR, 2.0, SOLID);
                (middle, row_layout.anchor - text_height / 2.0, BLACK)
            }
            DiagramRow::Message(arrow) => {
                let (from, to) = (self.columns[arrow.from], self.columns[arrow.to]);
                // A slanted arrow is labelled at its start.
                let near_sender = if to > from { from + half_width + 2.0 } else { from - half_width - 2.0 };
                let middle = if arrow.delivery == Delivery::LaterRow { near_sender } else { (from + to) / 2.0 };
                (clamp_x(middle), row_layout.anchor - text_height - 3.0, BLACK)
            }
            DiagramRow::Arrival(..) => return,
        };
        if !matches!(row, DiagramRow::Note(..) | DiagramRow::Violation(..)) {
            // The label's background stops short of the arrow below it.
            draw_box(
                (middle, top + text_height / 2.0 - 1.0),
                (half_width - 2.0, text_height / 2.0 - 1.0),
                PAPER,
                PAPER,
                canvas,
            );
        }
        for (index, line) in row_layout.lines.iter().enumerate() {
            let baseline = top + LINE_HEIGHT * index as f64 + SMALL * 0.92;
            canvas.text(line, (middle, baseline), Align::Middle, SMALL, color);
        }
    }
}

/// Returns the closed outline of a rectangle with the given centre, half width and half height.
fn corners((x, y): CanvasPoint, (half_width, half_height): CanvasPoint) -> [CanvasPoint; 5] {
    let first = (x - half_width, y - half_height);
    [
        first,
        (x + half_width, y - half_height),
        (x + half_width, y + half_height),
        (x - half_width, y + half_height),
        first,
    ]
}

fn draw_box(
    center: CanvasPoint,
    half_size: CanvasPoint,
    fill: dynamo_sim_plot::Color,
    edge: dynamo_sim_plot::Color,
    canvas: &mut dyn Canvas,
) {
    let corners = corners(center, half_size);
    canvas.area(&corners[..4], fill);
    if edge != fill {
        canvas.line(&corners, edge, 0.9, SOLID);
    }
}
