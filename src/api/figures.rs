//! Figures and the HTML report of results.

use super::{Error, Results};
use crate::plot::{Caption, Drawing, Sheet};
use crate::view::figures;
use crate::view::page::page_of;

/// A figure of results.
#[derive(Clone, Debug)]
pub struct Figure(pub(super) Drawing);

/// What a figure or diagram is drawn for. Lengths are in pixels, 96 to an inch.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct Layout {
    /// By default the width for a screen.
    pub width: Option<f64>,
    /// By default as high as the figure needs.
    pub height: Option<f64>,
    /// The size of the smallest text: by default 9 pt, and 7 pt with a width.
    pub font_size: Option<f64>,
    /// Leaves out title and notes, which belong in a caption.
    pub no_title: bool,
    /// Keeps the texts of an SVG file as texts, which need the reader's fonts.
    pub keep_text: bool,
}

impl Layout {
    /// The sheet for a drawing that has this width by default.
    pub(super) fn sheet(&self, width: f64) -> Result<Sheet, String> {
        /// Widths of a drawing whose small text has 12 pixels, between which it can be read and made.
        const WIDTHS: std::ops::RangeInclusive<f64> = 240.0..=4_000.0;
        let Layout { height, no_title, keep_text, .. } = *self;
        let text =
            self.font_size.unwrap_or(if self.width.is_some() { 7.0 * 96.0 / 72.0 } else { Sheet::default().text });
        let sheet =
            Sheet { width: self.width.unwrap_or(width), height, text, has_title: !no_title, has_text: keep_text };
        let in_mm = |width: &f64| (width * sheet.scale() * 25.4 / 96.0).ceil();
        if !(text > 0.0 && WIDTHS.contains(&(sheet.width / sheet.scale()))) {
            let (least, most) = (in_mm(WIDTHS.start()), in_mm(WIDTHS.end()));
            return Err(format!("--width: with this size of text it must be from {least}mm to {most}mm"));
        }
        if height.is_some_and(|height| height / sheet.scale() > *WIDTHS.end()) {
            return Err(format!("--height: with this size of text it must be at most {}mm", in_mm(WIDTHS.end())));
        }
        Ok(sheet)
    }
}

impl Figure {
    /// Its name, such as `trade-off-get`.
    pub fn name(&self) -> &str {
        self.0.caption().name
    }

    /// Its title.
    pub fn title(&self) -> &str {
        self.0.caption().title
    }

    /// Title and notes as one paragraph.
    pub fn caption(&self) -> String {
        let Caption { title, about, notes, .. } = self.0.caption();
        format!("{title}. {about} {}", notes.join(" "))
    }

    /// The figure as an SVG file.
    pub fn svg(&self, layout: &Layout) -> Result<String, Error> {
        Ok(String::from_utf8_lossy(&self.0.svg(&self.sheet(layout)?)).into_owned())
    }

    /// The figure as a PNG file, with twice the resolution.
    #[cfg(not(target_family = "wasm"))]
    pub fn png(&self, layout: &Layout) -> Result<Vec<u8>, Error> {
        Ok(self.0.png(&self.sheet(layout)?))
    }

    /// A figure is never higher than it was asked to be.
    pub(super) fn sheet(&self, layout: &Layout) -> Result<Sheet, Error> {
        let sheet = layout.sheet(Sheet::default().width).map_err(Error::input)?;
        match sheet.height.map(|height| (height, self.0.height(&sheet))) {
            Some((height, least)) if least > height + 0.5 => {
                Err(Error::input(format!("--height: {} needs {}mm", self.name(), (least * 25.4 / 96.0).ceil())))
            }
            _ => Ok(sheet),
        }
    }
}

impl Results {
    /// All figures that these results have data for.
    pub fn figures(&self) -> Result<Vec<Figure>, Error> {
        Ok(figures::drawings(self.tables()?).into_iter().map(Figure).collect())
    }

    /// A self-contained HTML page with the figures, the tables and the scenario.
    pub fn report(&self) -> Result<String, Error> {
        self.report_beside(None)
    }

    /// The same with a link to the file of its [`playback`](Results::playback).
    pub fn report_beside(&self, playback: Option<&str>) -> Result<String, Error> {
        let tables = self.tables()?;
        Ok(page_of(tables, &figures::drawings(tables), playback)?)
    }
}
