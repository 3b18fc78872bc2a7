//! The font of all figures, and the measurement of text in that font.
//!
//! The font is embedded in the program, so that figures look the same on every machine. `DejaVuSans-LICENSE.txt` names
//! its authors.

use ab_glyph::{Font, FontRef, GlyphId};

/// The font size of the title.
pub const TITLE: f64 = 20.0;
/// The font size of the subtitle and axis labels.
pub(crate) const BODY_SIZE: f64 = 13.0;
/// The font size of ticks, labels and notes.
pub const SMALL: f64 = 12.0;

/// The embedded TrueType file.
pub(crate) const FONT_BYTES: &[u8] = include_bytes!("DejaVuSans-subset.ttf");

pub(crate) fn font() -> FontRef<'static> {
    FontRef::try_from_slice(FONT_BYTES).expect("embedded font is valid")
}

/// Returns the number of font units per em.
pub(crate) fn units_per_em(font: &FontRef<'_>) -> f64 {
    f64::from(font.units_per_em().expect("embedded font defines units per em"))
}

#[cfg(not(target_family = "wasm"))]
/// Returns the line height in ems, from descender to ascender.
pub(crate) fn line_height_em() -> f64 {
    f64::from(font().height_unscaled()) / units_per_em(&font())
}

/// Returns the width of `text` at font size `size`, both in pixels.
pub fn width(text: &str, size: f64) -> f64 {
    let font = font();
    glyphs(&font, text).last().map_or(0.0, |(_, _, end)| *end) * size / units_per_em(&font)
}

/// Returns the width of the widest text; 0 if there are no texts.
pub(crate) fn max_text_width(texts: impl IntoIterator<Item = impl AsRef<str>>, size: f64) -> f64 {
    texts.into_iter().map(|text| width(text.as_ref(), size)).fold(0.0, f64::max)
}

/// Returns the minimum width at which [`wrapped`] does not truncate `text`.
pub(crate) fn min_wrap_width(text: &str, size: f64) -> f64 {
    max_text_width(text.split_ascii_whitespace().flat_map(|word| word.split_inclusive('_')), size)
}

/// Returns whether the font has a glyph for `character`. Missing glyphs are drawn as boxes.
pub fn has_glyph(character: char) -> bool {
    font().glyph_id(character) != GlyphId(0)
}

/// Returns the glyphs of text, each with its start and end position in font units.
pub(crate) fn glyphs(font: &FontRef<'_>, text: &str) -> Vec<(GlyphId, f64, f64)> {
    let mut cursor = 0.0;
    let position_glyph = |c: char| {
        let glyph = font.glyph_id(c);
        let from = cursor;
        cursor += f64::from(font.h_advance_unscaled(glyph));
        (glyph, from, cursor)
    };
    text.chars().map(position_glyph).collect()
}

/// Truncates `text` with an ellipsis to fit `max_width`.
pub fn truncate(text: &str, size: f64, max_width: f64) -> String {
    if width(text, size) <= max_width + 1e-6 {
        return text.to_string();
    }
    let mut prefix = text.to_string();
    while prefix.pop().is_some() {
        let truncated = format!("{}…", prefix.trim_end());
        if width(&truncated, size) <= max_width {
            return truncated;
        }
    }
    String::new()
}

/// Wraps `text` to `max_width`, breaking between words but not at no-break spaces. An overlong word is broken after its
/// underscores, or else truncated. `textwrap` cannot apply these rules to widths in pixels.
pub fn wrapped(text: &str, size: f64, max_width: f64) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_ascii_whitespace() {
        match lines.last_mut() {
            Some(line) if width(&format!("{line} {word}"), size) <= max_width + 1e-6 => {
                line.push(' ');
                line.push_str(word);
            }
            _ if width(word, size) <= max_width + 1e-6 => lines.push(word.into()),
            _ => lines.extend(word.split_inclusive('_').map(|part| truncate(part, size, max_width))),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn width_matches_font_metrics() {
        // DejaVu Sans: digits are 1303 of 2048 units wide, an `m` 1995.
        assert_eq!(width("0", 2048.0), 1303.0);
        assert_eq!(width("00m", 2048.0), 2.0 * 1303.0 + 1995.0);
        assert_eq!(width("", 12.0), 0.0);
    }

    #[test]
    fn font_covers_characters_used_in_figures() {
        let font = font();
        for c in "aZ09 \u{a0}<>…–×≤≥µλσ²₂→∞%/()[]{}#@é†✓".chars() {
            assert_ne!(font.glyph_id(c), GlyphId(0), "{c}");
        }
    }

    #[test]
    fn long_text_is_truncated_or_wrapped() {
        assert_eq!(truncate("abc", 10.0, 100.0), "abc");
        let truncated = truncate("abcdefghijklmnop", 10.0, 40.0);
        assert!(truncated.ends_with('…') && width(&truncated, 10.0) <= 40.0, "{truncated}");
        assert_eq!(wrapped("aa bb cc", 10.0, width("aa bb", 10.0)), ["aa bb", "cc"]);
        assert_eq!(wrapped("", 10.0, 50.0), Vec::<String>::new());
    }
}
