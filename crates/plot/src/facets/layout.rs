//! Arranges panels in rows and columns, and draws their shared titles and axis labels. [`panel`] draws each panel.

use super::axes::draw_x_ticks;
use super::downsample::downsample_panel;
use super::labels::shade_label_rows;
use super::line_labels::truncate_line_name;
use super::mappings::{line_labels_width, x_mapping, y_mapping};
use super::page::axis_attributes;
use super::placed::{INSET, PANEL_GAP, PlacedAxis, PlacedPanel, ZERO_BAND_HEIGHT, off_axis_width};
use super::{Facet, Facets, LabelPlacement, intervals, own_axes, panel};
use crate::axis::Tick;
use crate::canvas::{Align, Canvas};
use crate::figure::Scale;
use crate::font::{BODY_SIZE, SMALL, max_text_width, width, wrapped};
use crate::labels::Rect;
use crate::legend;
use crate::palette::{BLACK, GRAY};
use crate::sheet::{FULL_SIZE_WIDTH, Frame, LINE_HEIGHT, RenderOptions, Sheet, TIGHT_LINE_HEIGHT};

/// The additional gap between two panels of a stack.
const STACK_GAP: f64 = 6.0;
/// The smallest height at which a panel is legible in a grid.
pub(super) const MIN_PANEL_HEIGHT: f64 = 56.0;
/// The smallest height of a panel in a stack, where no axis label stands beside it.
const MIN_STACKED_HEIGHT: f64 = 40.0;
/// The smallest height of a row on a categorical vertical axis. A row with several lines may be higher.
const MIN_ROW_HEIGHT: f64 = 28.0;
const ROW_HEIGHT_PER_LINE: f64 = 12.0;

/// One row of panels on the sheet, after wrapping or joining.
struct Band<'a> {
    title: String,
    panels: Vec<&'a Facet>,
    /// The height of the panels without their zero bands.
    height: f64,
}

impl Band<'_> {
    fn y_axis_index(&self) -> usize {
        self.panels.first().map_or(0, |panel| panel.y_axis_index)
    }
}

struct Layout<'a> {
    figure: &'a Facets,
    frame: &'a Frame,
    bands: Vec<Band<'a>>,
    /// The left edge of the first column.
    left: f64,
    /// The width of a panel.
    width: f64,
}

/// Adapts a figure to its sheet. This is done only once, whereas [`paint`] is repeated to find a height.
pub(crate) fn prepare(mut figure: Facets, RenderOptions { sheet, force_legend }: RenderOptions) -> Facets {
    if force_legend || figure.is_stacked && figure.needs_legend(&sheet) {
        figure.use_legend();
    }
    if sheet.is_slide()
        && figure.label_placement == LabelPlacement::Start
        && let Some(transposed) = figure.transposed()
    {
        figure = transposed;
    }
    figure.legend.extend(intervals::key(&figure));
    for axis_index in 0..figure.x.len() {
        // No panel is wider than the sheet.
        let x = x_mapping(&figure, axis_index, 0.0, sheet.width / sheet.scale());
        for panel in figure.panels_mut().filter(|panel| panel.x_axis_index == axis_index) {
            downsample_panel(panel, &|value| x.to_pixel_unclamped(value));
        }
    }
    figure
}

/// Draws the panels and the legend, with panels `stretch` times their usual height. Returns the last baseline.
pub(crate) fn paint(figure: &Facets, frame: &Frame, sheet: &Sheet, stretch: f64, canvas: &mut dyn Canvas) -> f64 {
    if figure.is_stacked {
        // A stack may be tall, so its legend comes first.
        let top = legend::draw(&figure.legend, frame, frame.top - 13.0, canvas);
        Layout::stack(figure, frame, stretch).draw_bands(top + 3.0, canvas)
    } else if figure.has_axis_per_panel {
        own_axes::paint(figure, frame, sheet, stretch, canvas)
    } else {
        let bottom = Layout::grid(figure, frame, sheet, stretch).draw_bands(frame.top - PANEL_GAP, canvas);
        legend::draw(&figure.legend, frame, bottom, canvas)
    }
}

pub(super) fn y_axis<'a>(
    figure: &'a Facets,
    frame: &Frame,
    axis_index: usize,
    top: f64,
    height: f64,
) -> PlacedAxis<'a> {
    PlacedAxis::vertical(&figure.y[axis_index], y_mapping(figure, axis_index, top, height), height, frame.width)
}

/// Returns the lines of the rotated label of a vertical axis. A stack has the label above the panel instead.
fn y_label(figure: &Facets, axis_index: usize, height: f64) -> Vec<String> {
    if figure.is_stacked { Vec::new() } else { wrapped(&figure.y[axis_index].label, SMALL, height + 4.0) }
}

/// Returns the width of a vertical axis with its label and the labels of its ticks.
fn y_axis_width(figure: &Facets, frame: &Frame, axis_index: usize, height: f64) -> f64 {
    let ticks = y_axis(figure, frame, axis_index, 0.0, height).ticks(1.0);
    y_label(figure, axis_index, height).len() as f64 * TIGHT_LINE_HEIGHT
        + 5.0
        + max_text_width(ticks.iter().map(|tick| &tick.text), SMALL)
}

/// Returns the usual height of a panel in a stack.
fn stacked_height(figure: &Facets, panel: &Facet, figure_width: f64) -> f64 {
    if let Scale::Names(names) = &figure.y[panel.y_axis_index].scale {
        let row = MIN_ROW_HEIGHT.max(panel.lines.len() as f64 * ROW_HEIGHT_PER_LINE);
        return (names.len() as f64 * row + 2.0 * INSET).max(80.0);
    }
    let panel_height = match figure.rows.len() {
        1 => 420.0,
        2 => 260.0,
        3 => 210.0,
        _ => 120.0,
    };
    (panel_height * (figure_width / FULL_SIZE_WIDTH).min(1.0)).max(90.0)
}

/// Returns the indices of the zero bands that are not empty.
fn used_zero_bands(figure: &Facets) -> impl Iterator<Item = usize> {
    let is_used = |panel: &Facet, zero_band: usize| {
        panel.dots().any(|dot| dot.zero_band == Some(zero_band))
            || panel.annotations.iter().any(|(index, _)| *index == zero_band)
    };
    (0..figure.zero_bands.len()).filter(move |zero_band| figure.panels().any(|panel| is_used(panel, *zero_band)))
}

/// Returns the rows of panels, wrapped or joined to fit the width `available_width`.
fn bands<'a>(figure: &'a Facets, sheet: &Sheet, available_width: f64, height: f64) -> Vec<Band<'a>> {
    let widest_panel = figure.panels().map(|panel| needed_width(figure, panel)).fold(0.0, f64::max);
    let max_columns = (((available_width + PANEL_GAP) / (widest_panel + PANEL_GAP)) as usize).max(1);
    let longest_row = figure.rows.iter().map(|row| row.panels.len()).fold(1, usize::max);
    let is_joined = (sheet.is_wide() || longest_row == 1) && figure.rows.iter().all(|row| row.title.is_empty());
    if is_joined && max_columns >= longest_row {
        let rows = figure.rows.chunks(balanced_chunk_size(figure.rows.len(), max_columns / longest_row));
        return rows
            .map(|rows| Band {
                title: String::new(),
                panels: rows.iter().flat_map(|row| &row.panels).collect(),
                height,
            })
            .collect();
    }
    let wrapped_rows = figure.rows.iter().flat_map(|row| {
        let parts = row.panels.chunks(balanced_chunk_size(longest_row, max_columns));
        parts.map(move |panels| Band { title: row.title.clone(), panels: panels.iter().collect(), height })
    });
    let mut bands = Vec::from_iter(wrapped_rows);
    // Titled rows are meant to be compared, so a single column groups its panels by horizontal axis.
    if max_columns == 1 && figure.rows.iter().all(|row| !row.title.is_empty()) {
        bands.sort_by_key(|band| band.panels[0].x_axis_index);
    }
    bands
}

fn needed_width(figure: &Facets, panel: &Facet) -> f64 {
    match figure.label_placement {
        LabelPlacement::AlongLine | LabelPlacement::Beside => {
            max_text_width(panel.named_lines().map(|line| &line.name).chain([&panel.title]), BODY_SIZE) + 38.0
        }
        LabelPlacement::Start => {
            (line_labels_width(figure, panel.x_axis_index) + off_axis_width(figure, panel.x_axis_index) + 80.0)
                .max(panel::guide_labels_width(panel))
        }
        LabelPlacement::Legend => width(&panel.title, BODY_SIZE).max(130.0),
        LabelPlacement::End => line_labels_width(figure, panel.x_axis_index) + 180.0,
    }
}

/// Returns the size of equal chunks of at most `max_size` items, so that the last is not left almost empty.
pub(super) fn balanced_chunk_size(count: usize, max_size: usize) -> usize {
    count.div_ceil(count.div_ceil(max_size).max(1)).max(1)
}

impl<'a> Layout<'a> {
    fn grid(figure: &'a Facets, frame: &'a Frame, sheet: &Sheet, stretch: f64) -> Layout<'a> {
        let zero_band_label_width =
            max_text_width(used_zero_bands(figure).map(|zero_band| &figure.zero_bands[zero_band]), SMALL);
        let with_height = |height: f64| {
            let axis_widths = (0..figure.y.len()).map(|index| y_axis_width(figure, frame, index, height));
            let left = frame.margin + axis_widths.fold(zero_band_label_width, f64::max) + 5.0;
            let available_width = frame.width - frame.margin - left;
            let bands = bands(figure, sheet, available_width, height);
            let columns = bands.iter().map(|band| band.panels.len()).fold(1, usize::max);
            Layout { figure, frame, bands, left, width: (available_width + PANEL_GAP) / columns as f64 - PANEL_GAP }
        };
        let default_height = match with_height(130.0).bands.len() {
            1 => (frame.width * 0.3).clamp(160.0, 300.0),
            _ if figure.label_placement == LabelPlacement::Legend => 90.0,
            _ if sheet.is_wide() => (frame.width * 0.17).min(200.0),
            _ => 130.0,
        };
        let labels_height =
            figure.panels().map(|panel| panel.named_lines().count()).max().unwrap_or(0) as f64 * TIGHT_LINE_HEIGHT;
        let longest_word = max_text_width(figure.y.iter().flat_map(|axis| axis.label.split(' ')), SMALL);
        with_height((default_height * stretch).max(MIN_PANEL_HEIGHT).max(labels_height).max(longest_word))
    }

    fn stack(figure: &'a Facets, frame: &'a Frame, stretch: f64) -> Layout<'a> {
        let mut bands = Vec::new();
        for row in &figure.rows {
            for panel in &row.panels {
                let height = (stacked_height(figure, panel, frame.width) * stretch).max(MIN_STACKED_HEIGHT);
                let label = &figure.y[panel.y_axis_index].label;
                let separator = if row.title.is_empty() || label.is_empty() { "" } else { ": " };
                bands.push(Band { title: format!("{}{separator}{label}", row.title), panels: vec![panel], height });
            }
        }
        let axis_widths = bands.iter().map(|band| y_axis_width(figure, frame, band.y_axis_index(), band.height));
        let left = frame.margin + axis_widths.fold(0.0, f64::max) + 5.0;

        let mut right = frame.width - frame.margin - 12.0;
        if figure.label_placement == LabelPlacement::End {
            let lines = figure.panels().flat_map(|panel| figure.end_labeled_lines(panel));
            right -= max_text_width(lines.map(|line| truncate_line_name(&line.name, frame.width)), SMALL);
        }
        Layout { figure, frame, bands, left, width: right - left }
    }

    fn x_axis(&self, panel: &Facet, left: f64) -> PlacedAxis<'a> {
        let mapping = x_mapping(self.figure, panel.x_axis_index, left, self.width);
        // The ticks of a stack are further apart, because each has a grid line.
        let spacing = if self.figure.is_stacked {
            (78.0 * self.frame.width / FULL_SIZE_WIDTH).clamp(52.0, 78.0)
        } else {
            (self.width / 9.0).clamp(14.0, 50.0)
        };
        PlacedAxis::horizontal(&self.figure.x[panel.x_axis_index], mapping, spacing, self.frame.width)
    }

    fn column_left(&self, index: usize) -> f64 {
        self.left + index as f64 * (self.width + PANEL_GAP)
    }

    /// Draws all bands below `top`, and returns the last baseline.
    fn draw_bands(&self, top: f64, canvas: &mut dyn Canvas) -> f64 {
        (0..self.bands.len()).fold(top, |top, index| self.draw_band(index, top + PANEL_GAP, canvas))
    }

    /// Draws a band starting at `top`, and returns its bottom edge.
    fn draw_band(&self, index: usize, top: f64, canvas: &mut dyn Canvas) -> f64 {
        let figure = self.figure;
        let band = &self.bands[index];
        let has_x_ticks = !figure.is_stacked || index + 1 == self.bands.len();

        // Above a single panel, the labels of guides may also use the room of the vertical axis.
        let overhang = if band.panels.len() == 1 { self.left - self.frame.margin } else { 0.0 };
        let guide_rows =
            band.panels.iter().map(|panel| panel::guide_label_rows(panel, self.width + overhang)).max().unwrap_or(0);
        let guides =
            if guide_rows > 0 { guide_rows as f64 * TIGHT_LINE_HEIGHT + panel::GUIDE_BEND_HEIGHT + 3.0 } else { 4.0 };
        let shade_labels = if figure.is_stacked && index == 0 {
            let x = self.x_axis(band.panels[0], self.left);
            shade_label_rows(&band.panels[0].shades, &x.mapping, self.left + self.width, self.frame.width)
        } else {
            Vec::new()
        };
        let top = self.draw_titles(band, top, canvas) + guides + shade_labels.len() as f64 * LINE_HEIGHT;

        let mut zero_band_edges = vec![None; figure.zero_bands.len()];
        let mut bottom = top + band.height;
        for zero_band in used_zero_bands(figure) {
            let heights = band.panels.iter().map(|panel| panel::zero_band_height(panel, zero_band, self.width));
            let end = bottom + heights.fold(ZERO_BAND_HEIGHT, f64::max);
            canvas.text(&figure.zero_bands[zero_band], (self.left - 5.0, bottom + 13.0), Align::Right, SMALL, BLACK);
            zero_band_edges[zero_band] = Some((bottom, end));
            bottom = end;
        }

        if canvas.is_null() && !has_x_ticks {
            return bottom + STACK_GAP;
        }

        let right = self.left + self.width;
        figure.open_group(&|| format!("class=\"panel\" data-area=\"{} {top} {right} {bottom}\"", self.left), canvas);
        draw_shade_labels(&shade_labels, top, canvas);
        let y = y_axis(figure, self.frame, band.y_axis_index(), top, band.height);
        let mut y_ticks = if figure.is_stacked { y.grid_ticks(1.0) } else { y.ticks(1.0) };
        // Ticks that would touch a zero band are dropped, since the zero bands represent zero.
        y_ticks.retain(|tick| zero_band_edges.iter().flatten().all(|(edge, _)| tick.position < edge - 4.0));
        self.draw_y_axis(band, &y, &y_ticks, top, canvas);

        let mut extra_tick_height = 0.0;
        for (column, panel) in band.panels.iter().enumerate() {
            let area = Rect { x: self.column_left(column), y: top, width: self.width, height: bottom - top };
            let x = self.x_axis(panel, area.x);
            let placed = PlacedPanel {
                figure,
                figure_width: self.frame.width,
                panel,
                area,
                overhang,
                x_axis: &x,
                x: &x.mapping,
                y: &y.mapping,
                zero_bands: &zero_band_edges,
                offset: (0.0, 0.0),
            };
            if !canvas.is_null() {
                panel::draw(&placed, &y_ticks, canvas);
            }
            // A stack has one panel in each band. Its horizontal axis belongs to no panel's group.
            figure.close_group(canvas);
            if figure.is_stacked && has_x_ticks {
                extra_tick_height = draw_x_ticks(&placed, canvas);
            }
        }
        if !has_x_ticks {
            return bottom + STACK_GAP;
        }

        bottom += extra_tick_height;
        let tick_labels = band.panels.iter().flat_map(|panel| &panel.guides).map(|guide| &guide.tick_label);
        let extra_lines = tick_labels.map(|tick_label| tick_label.matches(' ').count()).max().unwrap_or(0);
        bottom += extra_lines as f64 * (TIGHT_LINE_HEIGHT - 2.0);
        let is_labelled_below = self.bands.get(index + 1).is_some_and(|next| {
            figure.x.len() == 1
                || band.panels.iter().zip(&next.panels).all(|(panel, below)| panel.x_axis_index == below.x_axis_index)
        });
        if is_labelled_below { bottom + 17.0 } else { self.draw_x_labels(band, bottom + 20.0, canvas) }
    }

    fn draw_y_axis(&self, band: &Band, axis: &PlacedAxis, ticks: &[Tick], top: f64, canvas: &mut dyn Canvas) {
        self.figure.open_group(&|| axis_attributes(axis, &band.title), canvas);
        for tick in ticks.iter().filter(|tick| !tick.text.is_empty()) {
            canvas.text(&tick.text, (self.left - 5.0, tick.position + 4.3), Align::Right, SMALL, BLACK);
        }
        self.figure.close_group(canvas);

        for (index, line) in y_label(self.figure, band.y_axis_index(), band.height).iter().enumerate() {
            let x = self.frame.margin + 10.0 + index as f64 * TIGHT_LINE_HEIGHT;
            canvas.vertical_text(line, (x, top + band.height / 2.0), SMALL, BLACK);
        }
    }

    /// Draws the titles of a band and its panels, and returns their bottom edge.
    fn draw_titles(&self, band: &Band, mut top: f64, canvas: &mut dyn Canvas) -> f64 {
        let mut write = |text: &str, (x, top), align, available_width: f64| {
            wrapped(text, BODY_SIZE, available_width).iter().fold(top, |top: f64, line| {
                canvas.text(line, (x, top + 11.0), align, BODY_SIZE, BLACK);
                top + 15.0
            })
        };
        let Frame { margin, width: frame_width, .. } = *self.frame;
        let mut bottom = write(&band.title, (margin, top), Align::Left, frame_width - 2.0 * margin);
        if margin + width(&band.title, BODY_SIZE) > self.left {
            top = bottom;
        }
        let (indent, align) =
            if band.title.is_empty() { (0.0, Align::Left) } else { (self.width / 2.0, Align::Middle) };
        for (column, panel) in band.panels.iter().enumerate() {
            bottom = bottom.max(write(&panel.title, (self.column_left(column) + indent, top), align, self.width));
        }
        bottom
    }

    /// Draws each horizontal axis label once, below the adjacent panels that share it. Returns the last baseline.
    fn draw_x_labels(&self, band: &Band, top: f64, canvas: &mut dyn Canvas) -> f64 {
        let mut first = 0;
        let mut bottom = top;
        for panels in band.panels.chunk_by(|panel, next| panel.x_axis_index == next.x_axis_index) {
            let left = self.column_left(first);
            let mut right = self.column_left(first + panels.len()) - PANEL_GAP;
            if self.figure.x.len() == 1 && !self.figure.is_stacked {
                right = self.frame.width - self.frame.margin;
            }
            let label = &self.figure.x[panels[0].x_axis_index].label;
            let middle = (left + right) / 2.0;
            // Below a stack, the label may be wider than the panel.
            let room = if self.figure.is_stacked { 2.0 * middle.min(self.frame.width - middle) } else { right - left };
            // A no-break space keeps the unit from being wrapped onto a line of its own.
            for (index, line) in wrapped(&label.replace(" (", "\u{a0}("), SMALL, room).iter().enumerate() {
                let y = top + (index + 1) as f64 * TIGHT_LINE_HEIGHT;
                canvas.text(&line.replace('\u{a0}', " "), (middle, y), Align::Middle, SMALL, BLACK);
                bottom = bottom.max(y);
            }
            first += panels.len();
        }
        bottom
    }
}

/// Draws the rows of [`shade_label_rows`] above a panel's `top`.
fn draw_shade_labels(rows: &[Vec<(f64, String)>], top: f64, canvas: &mut dyn Canvas) {
    for (row, labels) in rows.iter().enumerate() {
        for (x, text) in labels {
            canvas.open(&|| format!("class=\"label\" data-x=\"{x}\""));
            canvas.text(text, (*x, top - 5.0 - row as f64 * LINE_HEIGHT), Align::Left, SMALL, GRAY);
            canvas.close();
        }
    }
}
