//! The legend below a drawing. It is part of the drawing, so a figure without title and notes can still be read.

use crate::canvas::{Align, At, Canvas, Color, Dashes};
use crate::draw::{BLACK, GRAY, PAPER, WHOLE, rectangle};
use crate::font::{SMALL, width, wrapped};
use crate::layout::{Frame, LINE};
use crate::style::Style;

/// An entry of a legend.
#[derive(Clone, PartialEq, Debug)]
pub struct Key {
    /// The symbol that the entry explains.
    pub sign: Sign,
    /// The meaning of the symbol.
    pub text: String,
}

/// The symbol in front of the text of a [`Key`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Sign {
    /// No symbol.
    None,
    /// A hollow mark.
    Hollow,
    /// A filled mark.
    Filled,
    /// A line with its band.
    Band,
    /// A cross.
    Cross,
    /// The reference curve of this number.
    Reference(usize),
    /// The heavy line of a grid.
    Border,
    /// The series of this number.
    Series(usize),
    /// A shaded interval of time.
    Shade,
}

impl Sign {
    /// Makes the legend entry that explains this symbol.
    pub fn means(self, text: impl Into<String>) -> Key {
        Key { sign: self, text: text.into() }
    }
}

pub(crate) const BORDER_WIDTH: f64 = 2.4;

pub(crate) fn reference(line: &[At], number: usize, canvas: &mut dyn Canvas) {
    const DASHES: [Dashes; 4] = [(5, 3), (2, 2), (11, 3), WHOLE];
    canvas.line(line, BLACK, 1.1, DASHES[number % DASHES.len()]);
}

/// The colour and the width of a simulated line. It is wide and pale if there are references, so that a reference on
/// top of it stays visible.
pub(crate) fn line_style(color: Color, keys: &[Key]) -> (Color, f64) {
    let has_reference = keys.iter().any(|key| matches!(key.sign, Sign::Reference(_)));
    if has_reference { (color.clear(0.25), 4.5) } else { (color, 1.5) }
}

pub(crate) fn series(line: &[At], number: usize, canvas: &mut dyn Canvas) {
    let style = Style::numbered(number);
    canvas.line(line, style.color(), 1.8, style.dashes());
}

pub(crate) fn cross((x, y): At, color: Color, canvas: &mut dyn Canvas) {
    canvas.line(&[(x - 3.5, y), (x + 3.5, y)], color, 1.2, WHOLE);
    canvas.line(&[(x, y - 3.5), (x, y + 3.5)], color, 1.2, WHOLE);
}

/// Draws the keys in rows below `top`, and returns the last base line.
pub(crate) fn draw(keys: &[Key], frame: &Frame, top: f64, canvas: &mut dyn Canvas) -> f64 {
    let (left, right) = (frame.margin, frame.width - frame.margin);
    let (mut x, mut y) = (f64::INFINITY, top + 5.0);
    for Key { sign, text } in keys.iter().filter(|key| !key.text.is_empty()) {
        let indent = match sign {
            Sign::None => 0.0,
            Sign::Hollow | Sign::Filled | Sign::Cross => 14.0,
            Sign::Band | Sign::Reference(_) | Sign::Series(_) | Sign::Shade | Sign::Border => 28.0,
        };
        if x + indent + width(text, SMALL) > right {
            x = left;
            y += LINE;
        }
        draw_sign(sign, keys, (x, y), canvas);
        for (number, part) in wrapped(text, SMALL, right - left - indent).iter().enumerate() {
            if number > 0 {
                y += LINE - 2.0;
            }
            canvas.text(part, (x + indent, y), Align::Left, SMALL, GRAY);
        }
        x += indent + width(text, SMALL) + 16.0;
    }
    y
}

fn draw_sign(sign: &Sign, keys: &[Key], (x, y): (f64, f64), canvas: &mut dyn Canvas) {
    let middle = (x + 5.0, y - 4.0);
    let line = [(x, y - 4.0), (x + 22.0, y - 4.0)];
    match sign {
        Sign::None => {}
        Sign::Hollow => canvas.mark(middle, 0, true, PAPER, BLACK),
        Sign::Filled => canvas.mark(middle, 0, true, BLACK, BLACK),
        Sign::Cross => cross(middle, BLACK, canvas),
        Sign::Reference(number) => reference(&line, *number, canvas),
        Sign::Border => canvas.line(&line, BLACK, BORDER_WIDTH, WHOLE),
        Sign::Series(number) => series(&line, *number, canvas),
        Sign::Shade => rectangle((x, y - 10.0), (x + 22.0, y + 2.0), crate::draw::SHADE, canvas),
        Sign::Band => {
            rectangle((x, y - 8.0), (x + 22.0, y), BLACK.clear(0.2), canvas);
            let (color, width) = line_style(BLACK, keys);
            canvas.line(&line, color, width, WHOLE);
        }
    }
}
