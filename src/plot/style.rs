//! The colour, mark and dashes that the number of a series stands for.

use crate::canvas::{Color, Dashes};
use crate::draw::{COLORS, DASHES, TEXT_COLORS};

/// How many colours, marks and dashes there are.
const EACH: usize = COLORS.len();

/// The names of the colours, of the marks and of the dashes.
pub const STYLE_NAMES: [[&str; EACH]; 3] = [
    ["blue", "red", "green", "pink", "orange", "sky", "black"],
    ["circle", "square", "triangle", "diamond", "wedge", "cross", "hexagon"],
    ["solid", "dashed", "dotted", "long-dashed", "short-dashed", "spaced", "sparse"],
];

/// A colour, a mark and dashes, each as its index in [`STYLE_NAMES`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Style(pub [usize; 3]);

impl Style {
    /// The first seven styles differ in all three ways. Later ones repeat the colours with other marks and dashes.
    pub fn from_index(number: usize) -> Style {
        let color = number % EACH;
        let mark = (color + number / EACH) % EACH;
        Style([color, mark, (mark + number / EACH / EACH) % EACH])
    }

    /// The lowest number of this style.
    pub fn index(self) -> usize {
        let [color, mark, dashes] = self.0;
        color + EACH * ((mark + EACH - color) % EACH) + EACH * EACH * ((dashes + EACH - mark) % EACH)
    }

    pub(crate) fn color(self) -> Color {
        COLORS[self.0[0]]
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
    fn each_combination_has_one_number() {
        assert!((0..343).all(|number| Style::from_index(number).index() == number));
        assert_eq!([2, 7, 9].map(|number| Style::from_index(number).0), [[2, 2, 2], [0, 1, 1], [2, 3, 3]]);
    }
}
