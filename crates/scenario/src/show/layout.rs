//! Parses and validates the printed size of a figure, for both `plot` and `show`.

use std::fmt;

use dynamo_sim_data::InputError;
use dynamo_sim_plot::Sheet;

use crate::values::numbers::parse_number;

/// The size and style of a figure or diagram. Lengths are in pixels, 96 to an inch.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct Layout {
    /// The width of the drawing. The default is suitable for a screen.
    pub width: Option<f64>,
    /// The height of the drawing. By default, it fits the content.
    pub height: Option<f64>,
    /// The size of the smallest text. Defaults to 9 pt, to 7 pt if `width` is set, or to 14 pt for a figure at least
    /// 200 mm wide.
    pub font_size: Option<f64>,
    /// Omits the title and notes, so that they can go in a caption.
    pub no_title: bool,
    /// Keeps SVG text as text instead of outlines, so the viewer needs the fonts.
    pub keep_text: bool,
}

/// The range of widths, in pixels, at which a drawing with 12-pixel text is legible and can be rendered.
const WIDTH_RANGE: std::ops::RangeInclusive<f64> = 240.0..=4_000.0;

/// The default text size of a figure with an explicit width, in pixels (7 pt).
const PRINT_FONT_SIZE: f64 = 7.0 * 96.0 / 72.0;

/// The error of [`Layout::length`]. Its message says what a length must look like.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LengthError(InputError);

impl fmt::Display for LengthError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl std::error::Error for LengthError {}

impl From<LengthError> for String {
    fn from(error: LengthError) -> String {
        error.to_string()
    }
}

impl Layout {
    /// Parses a length such as `84mm`, and returns it in pixels.
    ///
    /// # Errors
    ///
    /// Fails if the text is not a number with `mm`, `cm`, `in`, `pt` or `px`, or if the length is not between 1 and
    /// 10,000 pixels. `?` converts the error to `Error::Input`.
    pub fn length(text: &str) -> Result<f64, LengthError> {
        parse_length(text).map_err(LengthError)
    }

    /// Returns this layout with its unset fields taken from `other`.
    pub fn or(&self, other: &Layout) -> Layout {
        // Don't inherit a height that was chosen for a different width.
        let height = if self.width.is_none() { self.height.or(other.height) } else { self.height };
        Layout {
            width: self.width.or(other.width),
            height,
            font_size: self.font_size.or(other.font_size),
            no_title: self.no_title || other.no_title,
            keep_text: self.keep_text || other.keep_text,
        }
    }

    /// Returns the page geometry of a figure. A figure as wide as a slide gets larger text.
    pub fn figure_sheet(&self) -> Result<Sheet, InputError> {
        let is_slide = self.width.is_some_and(|width| Sheet { width, ..Sheet::default() }.is_wide());
        let font_size = self.font_size.or(is_slide.then_some(14.0 * 96.0 / 72.0));
        Layout { font_size, ..*self }.sheet(Sheet::default().width)
    }

    /// Returns the page geometry of a drawing whose default width is `width`.
    pub fn sheet(&self, width: f64) -> Result<Sheet, InputError> {
        let Layout { height, no_title, keep_text, .. } = *self;
        let text = self.font_size.unwrap_or(if self.width.is_some() { PRINT_FONT_SIZE } else { Sheet::default().text });
        let sheet =
            Sheet { width: self.width.unwrap_or(width), height, text, has_title: !no_title, has_text: keep_text };
        let to_mm = |width: &f64| width * sheet.scale() * 25.4 / 96.0;
        if !(text > 0.0 && WIDTH_RANGE.contains(&(sheet.width / sheet.scale()))) {
            let min = to_mm(WIDTH_RANGE.start()).ceil();
            let max = to_mm(WIDTH_RANGE.end()).floor();
            return Err(
                InputError::new(format!("must be between {min}mm and {max}mm at this font size")).field("--width")
            );
        }
        if height.is_some_and(|height| height / sheet.scale() > *WIDTH_RANGE.end()) {
            return Err(InputError::new(format!(
                "must be at most {}mm at this font size",
                to_mm(WIDTH_RANGE.end()).floor()
            ))
            .field("--height"));
        }
        Ok(sheet)
    }
}

/// Parses a length such as `84mm` into pixels.
pub(crate) fn parse_length(text: &str) -> Result<f64, InputError> {
    const UNITS: [(&str, f64); 5] =
        [("mm", 96.0 / 25.4), ("cm", 96.0 / 2.54), ("in", 96.0), ("pt", 96.0 / 72.0), ("px", 1.0)];
    let text = text.trim().to_ascii_lowercase();
    let split = UNITS.iter().find_map(|(unit, pixels)| Some((text.strip_suffix(unit)?, pixels)));
    let length = split.and_then(|(number, pixels)| Some(parse_number(number).ok()? * pixels));
    match length {
        Some(length @ 1.0..=10_000.0) => Ok(length),
        Some(10_000.0..) => {
            let widest = (WIDTH_RANGE.end() * PRINT_FONT_SIZE / Sheet::default().text * 25.4 / 96.0).floor();
            Err(InputError::new(format!("must be at most {widest}mm; a larger font size allows up to 2645mm")))
        }
        Some(_) => Err(InputError::new("must be at least 1px")),
        None => Err(InputError::new("expected a length in mm, cm, in, pt or px, such as 84mm")),
    }
}
