//! The PDF backend: one page with an embedded font and searchable text. The file has no date, so its bytes are
//! reproducible.

use std::collections::{BTreeMap, BTreeSet};

use ab_glyph::{Font, GlyphId};
use pdf_writer::types::{CidFontType, FontFlags, LineJoinStyle, SystemInfo, UnicodeCmap};
use pdf_writer::{Content, Finish, Name, Pdf, Rect, Ref, Str, TextStr};

use crate::canvas::{Align, Canvas, CanvasPoint, Color, Dashes, SOLID};
use crate::font::{FONT_BYTES, font, units_per_em, width};
use crate::markers::{MARKER_STROKE_WIDTH, MARKERS, marker_size};

/// The six-letter prefix identifies a font subset, so that an including document does not mistake it for all of DejaVu
/// Sans.
const FONT_NAME: Name = Name(b"DYNSIM+DejaVuSans");
const FONT_KEY: Name = Name(b"F");
const POINTS_PER_PIXEL: f64 = 0.75;

struct Page {
    content: Content,
    /// The character of each glyph in use.
    characters: BTreeMap<u16, char>,
    /// The opacities in use, in percent.
    opacities: BTreeSet<u8>,
}

/// Renders a drawing of `size` as a PDF file, scaled by `scale`.
pub(crate) fn render(title: &str, size: CanvasPoint, scale: f64, draw: impl FnOnce(&mut dyn Canvas)) -> Vec<u8> {
    let [unit, page_width, page_height] =
        [1.0, size.0, size.1].map(|length| (length * scale * POINTS_PER_PIXEL) as f32);
    let mut canvas = Page { content: Content::new(), characters: BTreeMap::new(), opacities: BTreeSet::new() };
    // The origin of a page is its lower left corner.
    canvas.content.transform([unit, 0.0, 0.0, -unit, 0.0, page_height]).set_line_join(LineJoinStyle::RoundJoin);
    draw(&mut canvas);

    let mut pdf = Pdf::new();
    let mut next_ref = Ref::new(1);
    let [catalog, pages, page, content, info] = [(); 5].map(|()| next_ref.bump());
    // pdfTeX warns about figures whose PDF version is newer than its own output.
    pdf.set_version(1, 4);
    pdf.catalog(catalog).pages(pages);
    pdf.pages(pages).kids([page]).count(1);
    pdf.document_info(info).title(TextStr(title));
    pdf.stream(content, &canvas.content.finish());
    let font = embed_font(&mut pdf, &mut next_ref, &canvas.characters);
    let states: Vec<(u8, Ref)> = canvas.opacities.iter().map(|percent| (*percent, next_ref.bump())).collect();
    for (percent, state) in &states {
        let alpha = f32::from(*percent) / 100.0;
        pdf.ext_graphics(*state).non_stroking_alpha(alpha).stroking_alpha(alpha);
    }
    let mut page = pdf.page(page);
    page.parent(pages).media_box(Rect::new(0.0, 0.0, page_width, page_height)).contents(content);
    let mut resources = page.resources();
    resources.fonts().pair(FONT_KEY, font);
    let mut state_dict = resources.ext_g_states();
    for (percent, state) in states {
        state_dict.pair(Name(opacity_key(percent).as_bytes()), state);
    }
    state_dict.finish();
    resources.finish();
    page.finish();
    pdf.finish()
}

fn opacity_key(percent: u8) -> String {
    format!("A{percent}")
}

/// Writes the font as CID TrueType, with the map from its glyphs back to characters.
fn embed_font(pdf: &mut Pdf, next_ref: &mut Ref, characters: &BTreeMap<u16, char>) -> Ref {
    let [composite, glyphs, descriptor, file, to_unicode] = [(); 5].map(|()| next_ref.bump());
    let system = |ordering| SystemInfo { registry: Str(b"Adobe"), ordering: Str(ordering), supplement: 0 };
    let font = font();
    let per_mille = |units: f32| units * 1000.0 / units_per_em(&font) as f32;
    pdf.type0_font(composite)
        .base_font(FONT_NAME)
        .encoding_predefined(Name(b"Identity-H"))
        .descendant_font(glyphs)
        .to_unicode(to_unicode);
    let mut cid = pdf.cid_font(glyphs);
    cid.subtype(CidFontType::Type2).base_font(FONT_NAME).system_info(system(b"Identity")).font_descriptor(descriptor);
    cid.cid_to_gid_map_predefined(Name(b"Identity"));
    let mut widths = cid.widths();
    let mut map = UnicodeCmap::new(Name(b"Custom"), system(b"UCS"));
    for (&glyph, &character) in characters {
        widths.consecutive(glyph, [per_mille(font.h_advance_unscaled(GlyphId(glyph)))]);
        map.pair(glyph, if glyph == 0 { char::REPLACEMENT_CHARACTER } else { character });
    }
    widths.finish();
    cid.finish();
    let [ascent, descent] = [font.ascent_unscaled(), font.descent_unscaled()].map(per_mille);
    // PDF requires the bounding box, cap height and stem width. Estimates suffice, since the outlines are embedded.
    pdf.font_descriptor(descriptor)
        .name(FONT_NAME)
        .flags(FontFlags::SYMBOLIC)
        .bbox(Rect::new(-500.0, -300.0, 1500.0, 1100.0))
        .italic_angle(0.0)
        .ascent(ascent)
        .descent(descent)
        .cap_height(730.0)
        .stem_v(90.0)
        .font_file2(file);
    pdf.stream(file, FONT_BYTES).pair(Name(b"Length1"), FONT_BYTES.len() as i32);
    pdf.stream(to_unicode, &map.finish());
    composite
}

fn round_to_hundredth(value: f64) -> f32 {
    ((value * 100.0).round() / 100.0) as f32
}

impl Page {
    /// Sets the opacity, and returns the colour.
    fn color(&mut self, color: Color) -> [f32; 3] {
        let percent = (color.alpha * 100.0).round() as u8;
        self.opacities.insert(percent);
        self.content.set_parameters(Name(opacity_key(percent).as_bytes()));
        <[u8; 3]>::from(color.rgb).map(|channel| (f32::from(channel) / 0.255).round() / 1000.0)
    }

    fn fill_with(&mut self, color: Color) {
        let [red, green, blue] = self.color(color);
        self.content.set_fill_rgb(red, green, blue);
    }

    fn stroke_with(&mut self, color: Color, width: f64, (dash, gap): Dashes) {
        let [red, green, blue] = self.color(color);
        let pattern = if dash > 0 { vec![f32::from(dash), f32::from(gap)] } else { Vec::new() };
        self.content.set_stroke_rgb(red, green, blue).set_line_width(width as f32).set_dash_pattern(pattern, 0.0);
    }

    fn path(&mut self, points: &[CanvasPoint]) -> &mut Content {
        for (index, (x, y)) in points.iter().enumerate() {
            let step = if index == 0 { Content::move_to } else { Content::line_to };
            step(&mut self.content, round_to_hundredth(*x), round_to_hundredth(*y));
        }
        &mut self.content
    }

    fn show(&mut self, text: &str, matrix: [f64; 6], size: f64, color: Color) {
        let font = font();
        let mut glyphs = Vec::new();
        for character in text.chars() {
            let glyph = font.glyph_id(character).0;
            self.characters.entry(glyph).or_insert(character);
            glyphs.extend(glyph.to_be_bytes());
        }
        self.fill_with(color);
        self.content.begin_text().set_font(FONT_KEY, size as f32).set_text_matrix(matrix.map(round_to_hundredth));
        self.content.show(Str(&glyphs)).end_text();
    }
}

impl Canvas for Page {
    fn area(&mut self, corners: &[CanvasPoint], color: Color) {
        self.fill_with(color);
        self.path(corners).fill_nonzero();
    }

    fn line(&mut self, points: &[CanvasPoint], color: Color, width: f64, dashes: Dashes) {
        self.stroke_with(color, width, dashes);
        self.path(points).stroke();
    }

    fn mark(&mut self, at: CanvasPoint, index: usize, is_small: bool, fill: Color, edge: Color) {
        let size = marker_size(is_small);
        let corners: Vec<CanvasPoint> =
            MARKERS[index].iter().map(|(x, y)| (at.0 + x * size, at.1 + y * size)).collect();
        self.area(&corners, fill);
        self.stroke_with(edge, MARKER_STROKE_WIDTH * size / marker_size(false), SOLID);
        self.path(&corners).close_and_stroke();
    }

    fn text(&mut self, text: &str, (x, y): CanvasPoint, align: Align, size: f64, color: Color) {
        self.show(text, [1.0, 0.0, 0.0, -1.0, align.left(x, width(text, size)), y], size, color);
    }

    fn vertical_text(&mut self, text: &str, (x, y): CanvasPoint, size: f64, color: Color) {
        self.show(text, [0.0, -1.0, -1.0, 0.0, x, y + width(text, size) / 2.0], size, color);
    }
}
