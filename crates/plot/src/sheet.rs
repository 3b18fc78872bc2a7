//! The sheet that a drawing is laid out for, and the title and notes around it.

use crate::canvas::{Align, Canvas};
use crate::font::{BODY_SIZE, SMALL, TITLE, wrapped};
use crate::palette::{BLACK, GRAY};

/// The default figure width, for screens.
const DEFAULT_WIDTH: f64 = 960.0;
/// Panels grow with the figure up to this width.
pub(crate) const FULL_SIZE_WIDTH: f64 = 680.0;
/// The line height of small text.
pub(crate) const LINE_HEIGHT: f64 = 17.0;
/// The distance between two lines of small text within one label.
pub(crate) const TIGHT_LINE_HEIGHT: f64 = 14.0;

/// The page geometry of a figure, such as a screen or a column of a paper.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Sheet {
    /// The width in pixels, 96 to an inch.
    pub width: f64,
    /// The height in pixels; by default as much as the content needs.
    pub height: Option<f64>,
    /// Size of the smallest text in pixels.
    pub text: f64,
    /// Whether the title and the notes are drawn. A paper has its own caption instead.
    pub has_title: bool,
    /// Whether an SVG file keeps text as text, which needs the reader's fonts, instead of as outlines.
    pub has_text: bool,
}

impl Default for Sheet {
    fn default() -> Sheet {
        Sheet { width: DEFAULT_WIDTH, height: None, text: SMALL, has_title: true, has_text: false }
    }
}

impl Sheet {
    /// Returns the number of sheet pixels for each layout pixel. The layout's small text always has the same size.
    pub fn scale(&self) -> f64 {
        self.text / SMALL
    }

    /// Returns whether the sheet is at least 200 mm wide, like a slide or a screen.
    pub fn is_wide(&self) -> bool {
        self.width * 25.4 / 96.0 > 199.99
    }

    /// Returns whether the sheet is wide and has a fixed height in landscape format, so that height is scarce.
    pub fn is_slide(&self) -> bool {
        self.is_wide() && self.height.is_some_and(|height| height < self.width)
    }
}

/// Options for rendering a drawing.
#[derive(Clone, Copy, Debug)]
pub struct RenderOptions {
    /// The sheet.
    pub sheet: Sheet,
    /// Whether to use a legend even if end labels would suffice, to match the other figures of a set.
    pub force_legend: bool,
}

impl From<&Sheet> for RenderOptions {
    fn from(sheet: &Sheet) -> RenderOptions {
        RenderOptions { sheet: *sheet, force_legend: false }
    }
}

/// The title, subtitle and notes around a drawing, wrapped into lines.
#[derive(Clone)]
pub(crate) struct Frame {
    pub width: f64,
    /// The free margin on all sides.
    pub margin: f64,
    pub title: Vec<String>,
    pub subtitle: Vec<String>,
    pub notes: Vec<String>,
    /// The top edge of the drawing.
    pub top: f64,
}

impl Frame {
    pub(crate) fn new(title: &str, subtitle: &str, notes: &[String], sheet: &Sheet) -> Frame {
        let width = sheet.width / sheet.scale();
        if !sheet.has_title {
            return Frame { width, margin: 6.0, title: Vec::new(), subtitle: Vec::new(), notes: Vec::new(), top: 6.0 };
        }
        let margin = if width >= FULL_SIZE_WIDTH { 24.0 } else { 12.0 };
        let available_width = width - 2.0 * margin;
        let title = wrapped(title, TITLE, available_width);
        let subtitle = wrapped(subtitle, BODY_SIZE, available_width);
        let notes = if sheet.is_slide() {
            wrapped(&notes.join(" "), SMALL, available_width)
        } else {
            notes.iter().flat_map(|note| wrapped(note, SMALL, available_width)).collect()
        };
        let top = margin + TITLE + (title.len().max(1) - 1) as f64 * 26.0 + subtitle.len() as f64 * 19.0 + 16.0;
        Frame { width, margin, title, subtitle, notes, top }
    }

    /// Returns the total height, given the bottom edge of the drawing and the baseline of the first note.
    pub(crate) fn total_height(&self, drawing_bottom: f64, notes_baseline: f64) -> f64 {
        let end = if self.notes.is_empty() {
            drawing_bottom
        } else {
            notes_baseline + (self.notes.len() - 1) as f64 * LINE_HEIGHT
        };
        (end + self.margin * 0.75).ceil()
    }
}

/// Draws the title and the subtitle.
pub(crate) fn heading(frame: &Frame, canvas: &mut dyn Canvas) {
    let mut y = frame.margin + TITLE * 0.8;
    for line in &frame.title {
        canvas.text(line, (frame.margin, y), Align::Left, TITLE, BLACK);
        y += 26.0;
    }
    y -= 4.0;
    for line in &frame.subtitle {
        canvas.text(line, (frame.margin, y), Align::Left, BODY_SIZE, GRAY);
        y += 19.0;
    }
}

/// Draws the notes, with the first baseline at `first_baseline`.
pub(crate) fn notes(frame: &Frame, first_baseline: f64, canvas: &mut dyn Canvas) {
    for (index, note) in frame.notes.iter().enumerate() {
        canvas.text(note, (frame.margin, first_baseline + index as f64 * LINE_HEIGHT), Align::Left, SMALL, GRAY);
    }
}
