//! The shapes and sizes of markers.

use crate::canvas::CanvasPoint;

/// Half the width of a dot.
const DOT_RADIUS: f64 = 4.6;
/// Width of the line around a dot.
pub(crate) const MARKER_STROKE_WIDTH: f64 = 1.4;

/// The marker shape for each colour, centred on the origin: circle, square, triangle, diamond, wedge, cross and
/// hexagon.
pub(crate) const MARKERS: [&[CanvasPoint]; 7] = [
    &[
        (1.0, 0.0),
        (0.924, 0.383),
        (0.707, 0.707),
        (0.383, 0.924),
        (0.0, 1.0),
        (-0.383, 0.924),
        (-0.707, 0.707),
        (-0.924, 0.383),
        (-1.0, 0.0),
        (-0.924, -0.383),
        (-0.707, -0.707),
        (-0.383, -0.924),
        (0.0, -1.0),
        (0.383, -0.924),
        (0.707, -0.707),
        (0.924, -0.383),
    ],
    &[(-0.88, -0.88), (0.88, -0.88), (0.88, 0.88), (-0.88, 0.88)],
    &[(0.0, -1.15), (1.05, 0.8), (-1.05, 0.8)],
    &[(0.0, -1.25), (1.25, 0.0), (0.0, 1.25), (-1.25, 0.0)],
    &[(0.0, 1.15), (-1.05, -0.8), (1.05, -0.8)],
    &[
        (-0.4, -1.15),
        (0.4, -1.15),
        (0.4, -0.4),
        (1.15, -0.4),
        (1.15, 0.4),
        (0.4, 0.4),
        (0.4, 1.15),
        (-0.4, 1.15),
        (-0.4, 0.4),
        (-1.15, 0.4),
        (-1.15, -0.4),
        (-0.4, -0.4),
    ],
    &[(-1.1, 0.0), (-0.55, -0.95), (0.55, -0.95), (1.1, 0.0), (0.55, 0.95), (-0.55, 0.95)],
];

/// Returns half the width of a marker. Markers on lines are small.
pub(crate) fn marker_size(is_small: bool) -> f64 {
    if is_small { 3.2 } else { DOT_RADIUS }
}
