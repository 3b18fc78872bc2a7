//! Maps a series' style index to a colour, marker shape and dash pattern.

use crate::canvas::{Color, Dashes};
use crate::palette::{COLORS, DASHES, TEXT_COLORS};

/// The number of options for each of colour, marker and dash pattern.
const OPTION_COUNT: usize = COLORS.len();

/// The names of the colours, markers and dash patterns.
pub const STYLE_NAMES: [[&str; OPTION_COUNT]; 3] = [
    ["blue", "red", "green", "pink", "orange", "sky", "black"],
    ["circle", "square", "triangle", "diamond", "wedge", "cross", "hexagon"],
    ["solid", "dashed", "dotted", "long-dashed", "short-dashed", "spaced", "sparse"],
];

/// A colour, marker and dash pattern, each as an index into [`STYLE_NAMES`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Style(pub [usize; 3]);

impl Style {
    /// Creates the style with this colour, marker and dash pattern.
    pub const fn new(components: [usize; 3]) -> Style {
        Style(components)
    }

    /// Returns the style with this index. The first seven differ in all three components; later styles reuse the
    /// colours with other markers and dash patterns.
    pub fn from_index(index: usize) -> Style {
        let color = index % OPTION_COUNT;
        let marker = (color + index / OPTION_COUNT) % OPTION_COUNT;
        Style([color, marker, (marker + index / OPTION_COUNT / OPTION_COUNT) % OPTION_COUNT])
    }

    /// Returns the lowest index that maps to this style.
    pub fn index(self) -> usize {
        let [color, marker, dashes] = self.0;
        color
            + OPTION_COUNT * ((marker + OPTION_COUNT - color) % OPTION_COUNT)
            + OPTION_COUNT * OPTION_COUNT * ((dashes + OPTION_COUNT - marker) % OPTION_COUNT)
    }

    pub(crate) fn color(self) -> Color {
        COLORS[self.0[0]]
    }

    pub(crate) fn faded_color(self, is_pale: bool) -> Color {
        self.color().with_alpha(if is_pale { 0.5 } else { 1.0 })
    }

    pub(crate) fn text_color(self) -> Color {
        TEXT_COLORS[self.0[0]]
    }

    pub(crate) fn marker(self) -> usize {
        self.0[1]
    }

    pub(crate) fn dashes(self) -> Dashes {
        DASHES[self.0[2]]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn style_index_round_trips() {
        assert!((0..343).all(|index| Style::from_index(index).index() == index));
        assert_eq!([2, 7, 9].map(|index| Style::from_index(index).0), [[2, 2, 2], [0, 1, 1], [2, 3, 3]]);
    }
}
