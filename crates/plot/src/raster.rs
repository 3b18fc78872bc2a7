//! Rasterizes figures with `plotters`.
//!
//! The picture is supersampled with four times as many pixels, since `plotters` has rough edges and places letters only
//! on whole pixels.

use plotters::coord::Shift;
use plotters::element::DashedPathElement;
use plotters::prelude::{
    DrawingArea, IntoDrawingArea, IntoFont, PathElement, Polygon, RGBAColor, ShapeStyle, Text, TextStyle,
};
use plotters::style::{FontStyle, FontTransform, register_font};

use super::bitmap::Bitmap;
use super::canvas::{Align, Canvas, CanvasPoint, Color, Dashes};
use super::font::{FONT_BYTES, line_height_em, width};
use super::markers::{MARKER_STROKE_WIDTH, MARKERS, marker_size};

/// The number of output pixels for each pixel of the figure, along each axis.
const SCALE: usize = 2;
/// The number of supersampled pixels for each pixel of the figure, along each axis.
const SAMPLES_PER_PIXEL: f64 = 2.0 * SCALE as f64;

pub(crate) struct RasterCanvas<'a>(DrawingArea<&'a mut Bitmap, Shift>);

/// Rasterizes a drawing of `size`.
pub(crate) fn rasterize(size: CanvasPoint, draw: &mut dyn FnMut(&mut dyn Canvas)) -> Bitmap {
    let mut bitmap = Bitmap::white(size.0 as usize * SCALE, size.1 as usize * SCALE);
    assert!(register_font("sans-serif", FontStyle::Normal, FONT_BYTES).is_ok(), "embedded font is invalid");
    draw(&mut RasterCanvas((&mut bitmap).into_drawing_area()));
    bitmap
}

fn to_sample_coords((x, y): CanvasPoint) -> (i32, i32) {
    ((x * SAMPLES_PER_PIXEL).round() as i32, (y * SAMPLES_PER_PIXEL).round() as i32)
}

fn rgba(color: Color) -> RGBAColor {
    RGBAColor(color.rgb.0, color.rgb.1, color.rgb.2, color.alpha)
}

impl Canvas for RasterCanvas<'_> {
    fn area(&mut self, corners: &[CanvasPoint], color: Color) {
        let corners: Vec<_> = corners.iter().copied().map(to_sample_coords).collect();
        self.0.draw(&Polygon::new(corners, rgba(color))).expect("drawing to memory cannot fail");
    }

    fn line(&mut self, points: &[CanvasPoint], color: Color, width: f64, (dash, gap): Dashes) {
        let points: Vec<_> = points.iter().copied().map(to_sample_coords).collect();
        let style = ShapeStyle::from(rgba(color)).stroke_width((width * SAMPLES_PER_PIXEL).round() as u32);
        let result = match dash {
            0 => split_at_sharp_turns(&points)
                .into_iter()
                .try_for_each(|part| self.0.draw(&PathElement::new(part, style))),
            _ => {
                let [dash, gap] = [dash, gap].map(|length| i32::from(length) * SAMPLES_PER_PIXEL as i32);
                self.0.draw(&DashedPathElement::new(points, dash, gap, style))
            }
        };
        result.expect("drawing to memory cannot fail");
    }

    fn mark(&mut self, at: CanvasPoint, number: usize, is_small: bool, fill: Color, edge: Color) {
        for (color, outset) in [(edge, MARKER_STROKE_WIDTH / 2.0), (fill, -MARKER_STROKE_WIDTH / 2.0)] {
            let size = marker_size(is_small) + outset;
            let corner = |(x, y): &CanvasPoint| (at.0 + x * size, at.1 + y * size);
            self.area(&MARKERS[number].iter().map(corner).collect::<Vec<_>>(), color);
        }
    }

    fn vertical_text(&mut self, text: &str, (x, y): CanvasPoint, size: f64, color: Color) {
        let bottom = y + width(text, size) / 2.0;
        let size = size * line_height_em();
        let color = rgba(color);
        let font = ("sans-serif", size * SAMPLES_PER_PIXEL).into_font().transform(FontTransform::Rotate270);
        let text = Text::new(text, to_sample_coords((x - size / 2.0, bottom)), TextStyle::from(font).color(&color));
        self.0.draw(&text).expect("drawing to memory cannot fail");
    }

    fn text(&mut self, text: &str, (x, y): CanvasPoint, align: Align, size: f64, color: Color) {
        let left = align.left(x, width(text, size));
        // `plotters` measures font sizes in line heights, and puts the baseline half a line below the given position.
        let size = size * line_height_em();
        let color = rgba(color);
        let style = TextStyle::from(("sans-serif", size * SAMPLES_PER_PIXEL).into_font()).color(&color);
        self.0
            .draw(&Text::new(text, to_sample_coords((left, y - size / 2.0)), style))
            .expect("drawing to memory cannot fail");
    }
}

/// Splits a polyline at turns sharper than 90°. `plotters` draws such a corner as a long spike, which looks like data.
fn split_at_sharp_turns(points: &[(i32, i32)]) -> Vec<Vec<(i32, i32)>> {
    let step =
        |from: (i32, i32), to: (i32, i32)| (f64::from(to.0) - f64::from(from.0), f64::from(to.1) - f64::from(from.1));
    let mut parts = Vec::new();
    let mut part = Vec::new();
    for &point in points {
        if let [.., before, corner] = part[..] {
            let incoming = step(before, corner);
            let outgoing = step(corner, point);
            if incoming.0 * outgoing.0 + incoming.1 * outgoing.1 < 0.0 {
                parts.push(std::mem::replace(&mut part, vec![corner]));
            }
        }
        if part.last() != Some(&point) {
            part.push(point);
        }
    }
    parts.push(part);
    parts
}

#[cfg(test)]
mod tests {
    #[test]
    fn polyline_is_split_at_sharp_turns() {
        let parts = super::split_at_sharp_turns(&[(0, 9), (1, 0), (1, 0), (2, 9), (9, 9)]);
        assert_eq!(parts, [vec![(0, 9), (1, 0)], vec![(1, 0), (2, 9), (9, 9)]]);
    }
}
