//! The drawing interface that the SVG, PDF and raster backends implement.

/// A position in pixels from the upper left corner of the figure.
pub type CanvasPoint = (f64, f64);

/// A colour.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Color {
    /// The CSS variable of this colour on a page, which differs in dark mode; empty if the colour is the same in both
    /// modes.
    pub variable: &'static str,
    /// The RGB value used in standalone files.
    pub rgb: (u8, u8, u8),
    /// The opacity, from 0 to 1.
    pub alpha: f64,
}

impl Color {
    /// Creates an opaque colour.
    pub const fn solid(variable: &'static str, rgb: (u8, u8, u8)) -> Color {
        Color { variable, rgb, alpha: 1.0 }
    }

    /// Returns this colour with the opacity `alpha`.
    pub(crate) const fn with_alpha(self, alpha: f64) -> Color {
        Color { alpha, ..self }
    }
}

/// The horizontal alignment of text relative to its anchor point.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Align {
    /// The text begins at the anchor.
    Left,
    /// The text is centred on the anchor.
    Middle,
    /// The text ends at the anchor.
    Right,
}

impl Align {
    /// Returns the left edge of text of this width that is anchored at `x`.
    pub fn left(self, x: f64, width: f64) -> f64 {
        match self {
            Align::Left => x,
            Align::Middle => x - width / 2.0,
            Align::Right => x - width,
        }
    }
}

/// The lengths of a dash and of the gap after it, in pixels; (0, 0) is a solid line.
pub type Dashes = (u8, u8);
/// The dash pattern of a solid line.
pub const SOLID: Dashes = (0, 0);

/// A surface for shapes and texts. Later calls draw over earlier ones.
pub trait Canvas {
    /// Opens a group whose attributes describe its shapes to the HTML page's script. Other canvases ignore groups.
    fn open(&mut self, _attributes: &dyn Fn() -> String) {}

    /// Closes the innermost open group.
    fn close(&mut self) {}

    /// Returns whether the canvas discards everything, so that work which does not affect the size may be skipped.
    fn is_null(&self) -> bool {
        false
    }

    /// Fills a polygon.
    fn area(&mut self, corners: &[CanvasPoint], color: Color);

    /// Draws a polyline that is `width` pixels wide.
    fn line(&mut self, points: &[CanvasPoint], color: Color, width: f64, dashes: Dashes);

    /// Draws the marker of a series. `number` is an index into `markers::MARKERS`.
    fn mark(&mut self, at: CanvasPoint, number: usize, is_small: bool, fill: Color, edge: Color);

    /// Draws text with its baseline at `at`.
    fn text(&mut self, text: &str, at: CanvasPoint, align: Align, size: f64, color: Color);

    /// Draws text that reads upwards, with the middle of its baseline at `at`. A canvas that cannot rotate text draws
    /// it horizontally.
    fn vertical_text(&mut self, text: &str, at: CanvasPoint, size: f64, color: Color) {
        self.text(text, at, Align::Left, size, color);
    }
}

/// A canvas that draws nothing, for measuring the height of a drawing.
pub(crate) struct NullCanvas;

impl Canvas for NullCanvas {
    fn is_null(&self) -> bool {
        true
    }

    fn area(&mut self, _: &[CanvasPoint], _: Color) {}
    fn line(&mut self, _: &[CanvasPoint], _: Color, _: f64, _: Dashes) {}
    fn mark(&mut self, _: CanvasPoint, _: usize, _: bool, _: Color, _: Color) {}
    fn text(&mut self, _: &str, _: CanvasPoint, _: Align, _: f64, _: Color) {}
}

pub(crate) fn fill_rect(from: CanvasPoint, to: CanvasPoint, color: Color, canvas: &mut dyn Canvas) {
    canvas.area(&[from, (to.0, from.1), to, (from.0, to.1)], color);
}
