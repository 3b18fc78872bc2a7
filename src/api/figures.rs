//! Figures and the HTML report of results.

use std::sync::Arc;

use super::{Error, Results, parse};
use crate::plot::{Caption, Drawing, Sheet};
use crate::results::summary::SettingOfSweep;
use crate::scenario::input_error::InputError;
use crate::view::figures::{self};
use crate::view::page::page_of;

/// A figure of results.
#[derive(Clone, Debug)]
pub struct Figure {
    pub(super) drawing: Drawing,
    /// The settings of the sweep that the figure shows; empty for other figures.
    pub(super) settings: Arc<[SettingOfSweep]>,
}

/// The settings and the latencies that the figures of a sweep show.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct FigureScope {
    /// A filter of (axis, value) pairs. A setting is drawn if it has one of the values on each of the axes.
    pub only: Vec<(String, String)>,
    /// The latency percentile: `50`, `99` or `99.9`; by default the highest that the runs measure well.
    pub percentile: Option<String>,
    /// Only what was measured in this window. Built-in figures that cannot be narrowed are left out.
    pub window: Option<String>,
    /// Whether numbers are medians of the runs, whatever the kind of their metric. Harms and percentiles in the standard
    /// figures stay pooled.
    pub medians: bool,
    /// Whether a distribution is drawn as its tail, and not as its CDF.
    pub tail: bool,
    /// What splits a named figure of latencies into lines: an axis, `region`, `client` or `window`.
    pub by: Option<String>,
}

/// Which figures to draw.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum FigureChoice {
    /// All figures that the results have data for.
    #[default]
    All,
    /// The figures with these names.
    Named(Vec<String>),
    /// A custom figure that plots one metric of a sweep.
    Metric {
        /// The metric on the vertical axis.
        y: String,
        /// The sweep axis, or the second metric, on the horizontal axis.
        x: String,
        /// A sweep axis whose values each get a line.
        by: Option<String>,
    },
    /// A custom figure for each of several numbers, or one for all over time. `x` and `by` also take `region`,
    /// `client` and `window`, and `x` takes `time`.
    Metrics {
        /// The metrics on the vertical axes.
        y: Vec<String>,
        /// The sweep axis or metric on the horizontal axes; by default the axis with the most values.
        x: Option<String>,
        /// A sweep axis whose values each get a line.
        by: Option<String>,
    },
}

/// The size and style of a figure or diagram. Lengths are in pixels, 96 to an inch.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct Layout {
    /// The width of the drawing; the default suits a screen.
    pub width: Option<f64>,
    /// The height of the drawing; by default as much as its content needs.
    pub height: Option<f64>,
    /// The size of the smallest text: by default 9 pt, and 7 pt with a width, or 14 pt in a figure from 200 mm on.
    pub font_size: Option<f64>,
    /// Leaves out title and notes, which belong in a caption.
    pub no_title: bool,
    /// Keeps SVG text as text instead of outlines, so the viewer needs the fonts.
    pub keep_text: bool,
}

/// The range of widths at which a drawing with 12-pixel text is legible and can be rendered.
const WIDTHS: std::ops::RangeInclusive<f64> = 240.0..=4_000.0;

/// The size of text in a figure whose width is given, in pixels: 7 pt.
const PRINTED_TEXT: f64 = 7.0 * 96.0 / 72.0;

impl Layout {
    /// Reads a length such as `84mm`, in pixels.
    pub fn length(text: &str) -> Result<f64, Error> {
        const UNITS: [(&str, f64); 5] =
            [("mm", 96.0 / 25.4), ("cm", 96.0 / 2.54), ("in", 96.0), ("pt", 96.0 / 72.0), ("px", 1.0)];
        let text = text.trim().to_ascii_lowercase();
        let split = UNITS.iter().find_map(|(unit, pixels)| Some((text.strip_suffix(unit)?, pixels)));
        let length = split.and_then(|(number, pixels)| Some(parse::number(number).ok()? * pixels));
        match length {
            Some(length @ 1.0..=10_000.0) => Ok(length),
            Some(10_000.0..) => {
                let widest = (WIDTHS.end() * PRINTED_TEXT / Sheet::default().text * 25.4 / 96.0).floor();
                Err(Error::input(format!("too large: at most {widest}mm, or with larger text 10000px")))
            }
            Some(_) => Err(Error::input("too small: at least 1px")),
            None => Err(Error::input("a length is a number with mm, cm, in, pt or px, like 84mm")),
        }
    }

    /// The page geometry of a figure. A figure as wide as a slide gets larger text.
    pub(super) fn figure_sheet(&self) -> Result<Sheet, Error> {
        let is_slide = self.width.is_some_and(|width| Sheet { width, ..Sheet::default() }.is_wide());
        let font_size = self.font_size.or(is_slide.then_some(14.0 * 96.0 / 72.0));
        Layout { font_size, ..*self }.sheet(Sheet::default().width).map_err(Error::input)
    }

    /// The page geometry of a drawing whose default width is `width`.
    pub(super) fn sheet(&self, width: f64) -> Result<Sheet, InputError> {
        let Layout { height, no_title, keep_text, .. } = *self;
        let text = self.font_size.unwrap_or(if self.width.is_some() { PRINTED_TEXT } else { Sheet::default().text });
        let sheet =
            Sheet { width: self.width.unwrap_or(width), height, text, has_title: !no_title, has_text: keep_text };
        let in_mm = |width: &f64| width * sheet.scale() * 25.4 / 96.0;
        if !(text > 0.0 && WIDTHS.contains(&(sheet.width / sheet.scale()))) {
            let (least, most) = (in_mm(WIDTHS.start()).ceil(), in_mm(WIDTHS.end()).floor());
            return Err(InputError::new(format!("with this size of text it must be from {least}mm to {most}mm"))
                .field("--width"));
        }
        if height.is_some_and(|height| height / sheet.scale() > *WIDTHS.end()) {
            return Err(InputError::new(format!(
                "with this size of text it must be at most {}mm",
                in_mm(WIDTHS.end()).floor()
            ))
            .field("--height"));
        }
        Ok(sheet)
    }
}

impl Figure {
    /// Wraps a drawing that does not belong to a sweep.
    pub(super) fn from_drawing(drawing: Drawing) -> Figure {
        Figure { drawing, settings: Arc::default() }
    }

    /// The figure's name, such as `trade-off`.
    pub fn name(&self) -> &str {
        self.drawing.caption().name
    }

    /// The figure's title.
    pub fn title(&self) -> &str {
        self.drawing.caption().title
    }

    /// Title and notes as one paragraph.
    pub fn caption(&self) -> String {
        let Caption { title, about, notes, .. } = self.drawing.caption();
        format!("{title}. {about} {}", notes.join(" "))
    }

    /// The figure as an SVG file.
    pub fn svg(&self, layout: &Layout) -> Result<String, Error> {
        Ok(String::from_utf8_lossy(&self.drawing.svg(&self.sheet(layout)?)).into_owned())
    }

    /// The figure as a PNG file, with twice the resolution.
    #[cfg(not(target_family = "wasm"))]
    pub fn png(&self, layout: &Layout) -> Result<Vec<u8>, Error> {
        Ok(self.drawing.png(&self.sheet(layout)?))
    }

    /// The figure as a PDF file, with its font embedded.
    #[cfg(not(target_family = "wasm"))]
    pub fn pdf(&self, layout: &Layout) -> Result<Vec<u8>, Error> {
        Ok(self.drawing.pdf(&self.sheet(layout)?))
    }

    /// The figure's data as CSV, with a row for each plotted point.
    pub fn csv(&self) -> Vec<u8> {
        crate::results::tables::csv(figures::table::rows(&self.drawing, &self.settings))
    }

    /// The page geometry of this figure. Fails if the figure needs more height than the layout allows.
    pub(super) fn sheet(&self, layout: &Layout) -> Result<Sheet, Error> {
        let sheet = layout.figure_sheet()?;
        match sheet.height.map(|height| (height, self.drawing.height(&sheet))) {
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
        self.figures_with(&FigureChoice::All, &FigureScope::default())
    }

    /// The chosen figures that these results have data for. Those of the scenario's `show` come first.
    pub fn figures_with(&self, choice: &FigureChoice, scope: &FigureScope) -> Result<Vec<Figure>, Error> {
        Ok(self.chosen_figures(choice, scope, matches!(choice, FigureChoice::Named(_)))?.figures)
    }

    /// A self-contained HTML page with the figures, the tables and the scenario.
    pub fn report(&self) -> Result<String, Error> {
        self.report_beside(None)
    }

    /// The HTML [`report`](Results::report) with a link to the file of the [`playback`](Results::playback).
    pub fn report_beside(&self, playback: Option<&str>) -> Result<String, Error> {
        let chosen = self.chosen_figures(&FigureChoice::All, &FigureScope::default(), false)?;
        let mut leading = Vec::from_iter(chosen.figures.into_iter().map(|figure| figure.drawing));
        let mut others = leading.split_off(chosen.leading);
        others.retain(|drawing| !figures::HALVES.contains(&drawing.caption().name));
        Ok(page_of(self.tables()?, &leading, &others, &chosen.left_out, playback)?)
    }
}
