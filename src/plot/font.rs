//! The font of all figures, and the measurement of text in that font.
//!
//! The font is embedded in the program, so that figures look the same on every machine. `DejaVuSans-LICENSE.txt` names
//! its authors.

use ab_glyph::{Font, FontRef, GlyphId};

/// Size of the title.
pub const TITLE: f64 = 20.0;
/// The font size of the subtitle and of the names of axes.
pub const BODY_SIZE: f64 = 13.0;
/// Size of ticks, labels and notes.
pub const SMALL: f64 = 12.0;

/// The font as a file.
pub const FONT_BYTES: &[u8] = include_bytes!("DejaVuSans-subset.ttf");

pub fn font() -> FontRef<'static> {
    FontRef::try_from_slice(FONT_BYTES).expect("the font in the program is one")
}

/// Units of the font in one em.
pub fn units_per_em(font: &FontRef<'_>) -> f64 {
    f64::from(font.units_per_em().expect("the font says so"))
}

#[cfg(not(target_family = "wasm"))]
/// Height of a line in ems, from the lowest to the highest letter.
pub fn line_height_em() -> f64 {
    f64::from(font().height_unscaled()) / units_per_em(&font())
}

/// How wide a text is at a size, both in pixels.
pub fn width(text: &str, size: f64) -> f64 {
    let font = font();
    glyphs(&font, text).last().map_or(0.0, |(_, _, end)| *end) * size / units_per_em(&font)
}

/// The width of the widest text; 0 if there are no texts.
pub fn max_text_width(texts: impl IntoIterator<Item = impl AsRef<str>>, size: f64) -> f64 {
    texts.into_iter().map(|text| width(text.as_ref(), size)).fold(0.0, f64::max)
}

/// The least width in which [`wrapped`] shortens nothing of a text.
pub fn min_wrap_width(text: &str, size: f64) -> f64 {
    max_text_width(text.split_ascii_whitespace().flat_map(|word| word.split_inclusive('_')), size)
}

/// Whether the font has a character. One that it lacks is drawn as a box.
pub fn has_glyph(character: char) -> bool {
    font().glyph_id(character) != GlyphId(0)
}

/// The glyphs of a text, each with its start and end position in font units.
pub fn glyphs(font: &FontRef<'_>, text: &str) -> Vec<(GlyphId, f64, f64)> {
    let mut at = 0.0;
    let place = |c: char| {
        let glyph = font.glyph_id(c);
        let from = at;
        at += f64::from(font.h_advance_unscaled(glyph));
        (glyph, from, at)
    };
    text.chars().map(place).collect()
}

/// The text, shortened to a width.
pub fn fitting(text: &str, size: f64, most: f64) -> String {
    if width(text, size) <= most + 1e-6 {
        return text.to_string();
    }
    let mut kept = text.to_string();
    while kept.pop().is_some() {
        let shown = format!("{}…", kept.trim_end());
        if width(&shown, size) <= most {
            return shown;
        }
    }
    String::new()
}

/// The text in lines of a width, broken between words but not at a no-break space. A word that is too long is
/// broken after its underscores, or else shortened.
pub fn wrapped(text: &str, size: f64, most: f64) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_ascii_whitespace() {
        match lines.last_mut() {
            Some(line) if width(&format!("{line} {word}"), size) <= most + 1e-6 => {
                line.push(' ');
                line.push_str(word);
            }
            _ if width(word, size) <= most + 1e-6 => lines.push(word.into()),
            _ => lines.extend(word.split_inclusive('_').map(|part| fitting(part, size, most))),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn widths_are_those_of_the_font() {
        // DejaVu Sans: digits are 1303 of 2048 units wide, an `m` 1995.
        assert_eq!(width("0", 2048.0), 1303.0);
        assert_eq!(width("00m", 2048.0), 2.0 * 1303.0 + 1995.0);
        assert_eq!(width("", 12.0), 0.0);
    }

    #[test]
    fn every_letter_of_a_figure_is_in_the_font() {
        let font = font();
        for c in "aZ09 \u{a0}<>…–×≤≥µλσ²₂→∞%/()[]{}#@é†✓".chars() {
            assert_ne!(font.glyph_id(c), GlyphId(0), "{c}");
        }
    }

    #[test]
    fn a_long_text_is_shortened_or_broken() {
        assert_eq!(fitting("abc", 10.0, 100.0), "abc");
        let shown = fitting("abcdefghijklmnop", 10.0, 40.0);
        assert!(shown.ends_with('…') && width(&shown, 10.0) <= 40.0, "{shown}");
        assert_eq!(wrapped("aa bb cc", 10.0, width("aa bb", 10.0)), ["aa bb", "cc"]);
        assert_eq!(wrapped("", 10.0, 50.0), Vec::<String>::new());
    }
}
