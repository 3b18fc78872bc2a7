//! Figures as SVG, both as standalone files and as elements of a page.
//!
//! In a file, text is drawn as outlines unless real text is requested. Each glyph is defined once and reused, so the
//! text looks the same with or without the font, and `aria-label` holds the words. A page has searchable text, colours
//! from its style sheet, and groups for its script.

use std::collections::BTreeMap;
use std::fmt::Write;

use ab_glyph::{Font, OutlineCurve};

use super::canvas::{Align, Canvas, CanvasPoint, Color, Dashes};
use super::escaped;
use super::font::{font, glyphs, units_per_em, width};
use super::labels::Rect;
use super::markers::{MARKER_STROKE_WIDTH, MARKERS, marker_size};

/// The attributes that all lines share.
const LINE_ATTRIBUTES: &str = "fill=\"none\" stroke-linejoin=\"round\"";

/// An SVG document that is being built.
#[derive(Default)]
pub(crate) struct Svg {
    body: String,
    is_embedded: bool,
    /// Whether text is written as text elements instead of outlines.
    has_text: bool,
    /// The outlines of the glyphs in use, by glyph ID.
    glyphs: BTreeMap<u16, String>,
}

impl Svg {
    pub(crate) fn embedded() -> Svg {
        Svg { is_embedded: true, has_text: true, ..Svg::default() }
    }

    pub(crate) fn standalone(has_text: bool) -> Svg {
        Svg { has_text, ..Svg::default() }
    }

    /// Returns the drawing as a standalone file, scaled by `scale`.
    pub(crate) fn into_document(self, title: &str, (width, height): CanvasPoint, scale: f64) -> String {
        let [scaled_width, scaled_height] = [width, height].map(|length| (length * scale * 1e3).round() / 1e3);
        let font = if self.has_text { "font-family=\"DejaVu Sans, Verdana, sans-serif\" " } else { "" };
        let glyphs: String =
            self.glyphs.iter().map(|(glyph, shape)| format!("<path id=\"g{glyph}\" d=\"{shape}\"/>\n")).collect();
        format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" xmlns:xlink=\"http://www.w3.org/1999/xlink\" width=\"{scaled_width}\" \
             height=\"{scaled_height}\" viewBox=\"0 0 {width} {height}\" role=\"img\" {font}{LINE_ATTRIBUTES}>\n<title>{}</title>\n<defs>\n{}{glyphs}\
             </defs>\n<rect width=\"{width}\" height=\"{height}\" fill=\"#ffffff\"/>\n{}</svg>\n",
            escaped(title),
            marks(),
            self.body
        )
    }

    /// Returns a rectangle of the drawing as an element for a page, which must also contain the definitions from
    /// [`marks`].
    pub(crate) fn into_element(self, (left, top): CanvasPoint, (right, bottom): CanvasPoint) -> String {
        let (width, height) = (round_to_tenth(right - left), round_to_tenth(bottom - top));
        format!(
            "<svg viewBox=\"{} {} {width} {height}\" {LINE_ATTRIBUTES}>\n{}</svg>",
            round_to_tenth(left),
            round_to_tenth(top),
            self.body
        )
    }

    /// Formats a colour as SVG attributes. `property` is `fill` or `stroke`.
    fn paint(&self, property: &str, color: Color) -> String {
        let (r, g, b) = color.rgb;
        let opacity =
            if color.alpha < 1.0 { format!(" {property}-opacity=\"{}\"", color.alpha) } else { String::new() };
        if self.is_embedded && !color.variable.is_empty() {
            format!("{property}=\"var(--{})\"{opacity}", color.variable)
        } else {
            format!("{property}=\"#{r:02x}{g:02x}{b:02x}\"{opacity}")
        }
    }
}

/// Returns the SVG definitions of the series markers: `m0` to `m6`, and `s0` to `s6` for the small variants.
pub fn marks() -> String {
    let mark = |(index, corners): (usize, &&[CanvasPoint])| {
        let size = marker_size(false);
        let corners: Vec<CanvasPoint> = corners.iter().map(|(x, y)| (x * size, y * size)).collect();
        let small = marker_size(true) / size;
        format!(
            "<polygon id=\"m{index}\" points=\"{}\" stroke-width=\"{MARKER_STROKE_WIDTH}\"/>\
             <use id=\"s{index}\" xlink:href=\"#m{index}\" transform=\"scale({small:.2})\"/>\n",
            format_points(&corners)
        )
    };
    MARKERS.iter().enumerate().map(mark).collect()
}

/// Returns the SVG attributes of an area that shows a tooltip on a page. A click on the area selects its setting.
pub(crate) fn tooltip_attributes(area: Rect, setting: Option<u64>, tip: &str) -> String {
    let [left, top, right, bottom] = [area.x, area.y, area.x + area.width, area.y + area.height].map(round_to_tenth);
    let setting = setting.map_or(String::new(), |setting| format!(" class=\"row\" data-setting=\"{setting}\""));
    format!("data-area=\"{left} {top} {right} {bottom}\" data-tip=\"{}\"{setting}", escaped(tip))
}

/// Rounds to a tenth of a pixel, which is precise enough.
pub(crate) fn round_to_tenth(value: f64) -> f64 {
    (value * 10.0).round() / 10.0
}

fn format_points(points: &[CanvasPoint]) -> String {
    points.iter().map(|(x, y)| format!("{},{}", round_to_tenth(*x), round_to_tenth(*y))).collect::<Vec<_>>().join(" ")
}

/// Converts a glyph outline to SVG path data, in font units.
fn outline(curves: &[OutlineCurve]) -> String {
    let mut text = String::new();
    let mut end = None;
    for curve in curves {
        let (from, to) = match curve {
            OutlineCurve::Line(from, to) | OutlineCurve::Quad(from, _, to) | OutlineCurve::Cubic(from, .., to) => {
                (*from, *to)
            }
        };
        if end != Some(from) {
            let _ = write!(text, "M{} {}", from.x, from.y);
        }
        end = Some(to);
        let _ = match curve {
            OutlineCurve::Line(..) => write!(text, "L"),
            OutlineCurve::Quad(_, control, _) => write!(text, "Q{} {} ", control.x, control.y),
            OutlineCurve::Cubic(_, control, control2, _) => {
                write!(text, "C{} {} {} {} ", control.x, control.y, control2.x, control2.y)
            }
        };
        let _ = write!(text, "{} {}", to.x, to.y);
    }
    text
}

impl Canvas for Svg {
    fn open(&mut self, attributes: &dyn Fn() -> String) {
        if self.is_embedded {
            let _ = writeln!(self.body, "<g {}>", attributes());
        }
    }

    fn close(&mut self) {
        if self.is_embedded {
            self.body.push_str("</g>\n");
        }
    }

    fn area(&mut self, corners: &[CanvasPoint], color: Color) {
        let paint = self.paint("fill", color);
        let _ = writeln!(self.body, "<polygon points=\"{}\" {paint}/>", format_points(corners));
    }

    fn line(&mut self, points: &[CanvasPoint], color: Color, width: f64, (dash, gap): Dashes) {
        let paint = self.paint("stroke", color);
        let width = if width == 1.0 { String::new() } else { format!(" stroke-width=\"{width}\"") };
        let dashes = if dash > 0 { format!(" stroke-dasharray=\"{dash} {gap}\"") } else { String::new() };
        let _ = writeln!(self.body, "<polyline points=\"{}\" {paint}{width}{dashes}/>", format_points(points));
    }

    fn mark(&mut self, (x, y): CanvasPoint, index: usize, is_small: bool, fill: Color, edge: Color) {
        let size = if is_small { 's' } else { 'm' };
        let x = round_to_tenth(x);
        let y = round_to_tenth(y);
        let paint = [self.paint("fill", fill), self.paint("stroke", edge)].join(" ");
        let _ = writeln!(self.body, "<use xlink:href=\"#{size}{index}\" x=\"{x}\" y=\"{y}\" {paint}/>");
    }

    fn vertical_text(&mut self, text: &str, at: CanvasPoint, size: f64, color: Color) {
        let _ = writeln!(self.body, "<g transform=\"rotate(-90 {} {})\">", round_to_tenth(at.0), round_to_tenth(at.1));
        self.text(text, at, Align::Middle, size, color);
        self.body.push_str("</g>\n");
    }

    fn text(&mut self, text: &str, (x, y): CanvasPoint, align: Align, size: f64, color: Color) {
        let paint = self.paint("fill", color);
        let escaped_text = escaped(text);
        let (fraction, anchor) = match align {
            Align::Left => (0.0, "start"),
            Align::Middle => (0.5, "middle"),
            Align::Right => (1.0, "end"),
        };
        if self.has_text {
            let (x, y) = (round_to_tenth(x), round_to_tenth(y));
            let text = format!(
                "<text x=\"{x}\" y=\"{y}\" font-size=\"{size}\" text-anchor=\"{anchor}\" {paint}>{escaped_text}</text>\n"
            );
            return self.body.push_str(&text);
        }
        let font = font();
        let (x, y) = (round_to_tenth(x - fraction * width(text, size)), round_to_tenth(y));
        let scale = size / units_per_em(&font);
        let transform = format!("translate({x} {y}) scale({scale:.5} -{scale:.5})");
        let _ = write!(self.body, "<g aria-label=\"{escaped_text}\" transform=\"{transform}\" {paint}>");
        for (glyph, from, _) in glyphs(&font, text) {
            let Some(shape) = font.outline(glyph).filter(|shape| !shape.curves.is_empty()) else { continue };
            self.glyphs.entry(glyph.0).or_insert_with(|| outline(&shape.curves));
            let _ = write!(self.body, "<use xlink:href=\"#g{}\" x=\"{from}\"/>", glyph.0);
        }
        self.body.push_str("</g>\n");
    }
}
