//! Renders figures deterministically, with one layout for SVG, PNG and PDF files and HTML pages.
//!
//! `plotters` only rasterizes lines, areas and text. Its charts are not used, for three reasons. Its logarithmic axes
//! cannot show zeros, and compute ticks with the platform's `ln` and `powf`, so machines could disagree; it does not
//! place labels; and its SVG has neither subpixel coordinates nor groups, which a page's script needs.

mod arrows;
mod axis;
mod bars;
#[cfg(not(target_family = "wasm"))]
mod bitmap;
mod canvas;
mod clip;
mod data;
mod drawing;
mod edit;
pub mod facets;
pub mod figure;
mod font;
pub mod grids;
mod intervals;
mod labels;
mod legend;
mod markers;
mod palette;
#[cfg(not(target_family = "wasm"))]
mod pdf;
#[cfg(not(target_family = "wasm"))]
mod raster;
mod reference;
pub mod scorecard;
mod seconds;
mod sheet;
mod stacks;
mod strips;
mod style;
mod svg;
pub mod table;

pub use axis::APPROXIMATE_MARK;
pub use canvas::{Align, Canvas, CanvasPoint, Color, Dashes, SOLID};
pub use data::{Coordinate, DataRecord};
use drawing::Painter;
pub use drawing::{Caption, Drawing};
use facets::Facets;
use figure::Figure;
pub use font::{SMALL, TITLE, has_glyph, truncate, width, wrapped};
pub use legend::{LegendEntry, LegendSymbol};
pub use palette::{BLACK, GRAY, GRID, PAPER};
pub use reference::ReferencePanels;
use sheet::Frame;
pub use sheet::{RenderOptions, Sheet};
pub use stacks::{Layer, StackPanel, StackRow, StackedBar, StackedBarChart};
pub use strips::{Strip, StripChart, StripGroup, TimeSlice};
pub use style::{STYLE_NAMES, Style};
use svg::Svg;
pub use svg::marks;

fn lay_out(figure: &Figure, sheet: &Sheet) -> (CanvasPoint, Painter<'static>) {
    drawing::lay_out_facets(Facets::from_figure(figure), sheet.into())
}

/// Returns the figure as an SVG file.
pub fn svg(figure: &Figure, sheet: &Sheet) -> Vec<u8> {
    let (size, paint) = lay_out(figure, sheet);
    svg_of(&figure.title, size, sheet, paint)
}

/// Renders an arbitrary drawing of `size` as an SVG file. The drawing's small text must be [`SMALL`] pixels.
pub fn svg_of(title: &str, size: CanvasPoint, sheet: &Sheet, draw: impl FnOnce(&mut dyn Canvas)) -> Vec<u8> {
    let mut svg = Svg::standalone(sheet.has_text);
    draw(&mut svg);
    svg.into_document(title, size, sheet.scale()).into_bytes()
}

/// Returns the panels and axes of the figure as an SVG element. The page displays the title and the notes itself.
pub fn element(figure: &Figure) -> String {
    let sheet = Sheet::default();
    let mut stack = facets::prepare(Facets::from_figure(figure), (&sheet).into());
    // The page's script makes its own legend.
    stack.legend.clear();
    let frame = Frame::new("", "", &[], &sheet);
    let mut svg = Svg::embedded();
    let bottom = facets::paint(&stack, &frame, &sheet, 1.0, &mut svg);
    svg.into_element((frame.margin - 2.0, frame.top), (frame.width, bottom + 6.0))
}

/// Returns the key to the intervals of an [`element`], which a page displays itself: for each mark an SVG element and its
/// meaning.
pub fn key_elements(figure: &Figure) -> Vec<(String, String)> {
    let mut elements = Vec::new();
    for entry in facets::key(&Facets::from_figure(figure)) {
        let mut svg = Svg::embedded();
        legend::draw_symbol(&entry.symbol, &[], (3.0, 11.0), &mut svg);
        elements.push((svg.into_element((0.0, 0.0), (28.0, 14.0)), entry.text));
    }
    elements
}

/// Returns the figure's height in pixels, which exceeds the sheet's height if the content does not fit.
pub fn height(figure: &Figure, sheet: &Sheet) -> f64 {
    let ((_, height), _) = lay_out(figure, sheet);
    height * sheet.scale()
}

#[cfg(not(target_family = "wasm"))]
/// Returns the figure as a PNG file, at twice the resolution of the SVG.
pub fn png(figure: &Figure, sheet: &Sheet) -> Vec<u8> {
    let (size, mut paint) = lay_out(figure, sheet);
    png_on_sheet(size, sheet, &mut paint)
}

#[cfg(not(target_family = "wasm"))]
/// Renders an arbitrary drawing of `size` as a PNG file, with the same physical size as [`svg_of`] on the same sheet.
pub fn png_on_sheet(size: CanvasPoint, sheet: &Sheet, draw: &mut dyn FnMut(&mut dyn Canvas)) -> Vec<u8> {
    const METRES_PER_SHEET_PIXEL: f64 = 0.0254 / 96.0;

    let bitmap = raster::rasterize(size, draw);
    let mut file = Vec::new();
    let mut encoder = png::Encoder::new(&mut file, bitmap.width as u32, bitmap.height as u32);
    encoder.set_color(png::ColorType::Rgb);
    encoder.set_depth(png::BitDepth::Eight);
    let width_in_metres = size.0 * sheet.scale() * METRES_PER_SHEET_PIXEL;
    let density = (bitmap.width as f64 / width_in_metres).round() as u32;
    encoder.set_pixel_dims(Some(png::PixelDimensions { xppu: density, yppu: density, unit: png::Unit::Meter }));
    let deflated = deflated_rows(&bitmap);
    let written = encoder.write_header().and_then(|mut writer| writer.write_chunk(png::chunk::IDAT, &deflated));
    written.expect("writing to memory cannot fail");
    file
}

/// Returns the compressed image data of a PNG file. The `png` encoder's own levels are either slow or give large files.
#[cfg(not(target_family = "wasm"))]
fn deflated_rows(bitmap: &bitmap::Bitmap) -> Vec<u8> {
    use zlib_rs::{Deflate, DeflateFlush};

    // Level 1 finds too few matches, and level 3 takes longer for a file of about the same size.
    const LEVEL: i32 = 2;
    const WINDOW_BITS: u8 = 15;
    let mut compressor = Deflate::new(LEVEL, true, WINDOW_BITS);

    // Each row begins with its filter type, which is 0 for none. Flat colours compress best unfiltered.
    let mut row = vec![0; 1 + 3 * bitmap.width];
    let mut deflated = vec![0; zlib_rs::compress_bound(row.len() * bitmap.height)];
    for y in 0..bitmap.height {
        bitmap.read_row(y, row[1..].as_chunks_mut().0);
        let flush = if y + 1 == bitmap.height { DeflateFlush::Finish } else { DeflateFlush::NoFlush };
        let output = &mut deflated[compressor.total_out() as usize..];
        compressor.compress(&row, output, flush).expect("buffer is sized by compress_bound");
    }
    deflated.truncate(compressor.total_out() as usize);
    deflated
}

/// Inserts commas as thousands separators into a formatted number.
pub fn group_digits(number: &str) -> String {
    thousands::Separable::separate_with_commas(number)
}

/// Escapes text for XML and HTML. Characters that they cannot hold, such as most control characters, are replaced.
pub fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\t' | '\n' => out.push(c),
            '\u{fffe}' | '\u{ffff}' => out.push(char::REPLACEMENT_CHARACTER),
            _ if c.is_control() => out.push(char::REPLACEMENT_CHARACTER),
            _ => out.push(c),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escaped_text_is_valid_xml() {
        assert_eq!(
            escaped("a<b & \"c\"\u{1b}[31m\0\u{ffff}\nd"),
            "a&lt;b &amp; &quot;c&quot;\u{fffd}[31m\u{fffd}\u{fffd}\nd"
        );
    }
}
