//! The colours and dash patterns of all drawings.

use crate::canvas::{Color, Dashes, SOLID};

/// The background colour.
pub const PAPER: Color = Color::solid("paper", (255, 255, 255));
/// The colour of text and axes.
pub const BLACK: Color = Color::solid("ink", (20, 20, 20));
/// The colour of secondary text and lines.
pub const GRAY: Color = Color::solid("soft", (95, 95, 95));
/// The colour of grid lines.
pub const GRID: Color = Color::solid("rule", (218, 218, 218));
/// The colour of the grid lines between the labelled ticks of a logarithmic axis.
pub(crate) const FINE_GRID: Color = GRID.with_alpha(0.4);
pub(crate) const SHADE: Color = GRAY.with_alpha(0.14);

/// The colour-blind-safe palette of Okabe and Ito (2008), without its yellow, which is too light for lines on white.
pub(crate) const COLORS: [Color; 7] = [
    Color::solid("c0", (0, 114, 178)),
    Color::solid("c1", (213, 94, 0)),
    Color::solid("c2", (0, 158, 115)),
    Color::solid("c3", (204, 121, 167)),
    Color::solid("c4", (230, 159, 0)),
    Color::solid("c5", (86, 180, 233)),
    Color::solid("c6", (0, 0, 0)),
];

/// Darker variants of the palette, which give text enough contrast.
pub(crate) const TEXT_COLORS: [Color; 7] = [
    Color::solid("t0", (0, 99, 156)),
    Color::solid("t1", (179, 79, 0)),
    Color::solid("t2", (0, 122, 89)),
    Color::solid("t3", (164, 72, 124)),
    Color::solid("t4", (143, 98, 0)),
    Color::solid("t5", (31, 118, 168)),
    Color::solid("t6", (0, 0, 0)),
];

/// The dash pattern for each colour, so that lines can be told apart without colour.
pub(crate) const DASHES: [Dashes; 7] = [SOLID, (9, 4), (3, 3), (18, 4), (6, 2), (12, 8), (2, 5)];
