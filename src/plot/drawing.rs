//! Either kind of figure, behind one interface.

use crate::canvas::{At, Canvas};
use crate::figure::Figure;
use crate::layout::{Layout, Sheet};
use crate::scorecard::{self, Scorecard};
use crate::strips::{self, Strips};
use crate::svg::Svg;
use crate::{draw, element, svg_of};

/// A figure that can be drawn.
#[derive(Clone, PartialEq, Debug)]
pub enum Drawing {
    /// Series over axes.
    Chart(Figure),
    /// A table of bars.
    Scorecard(Scorecard),
    /// Timelines below each other.
    Strips(Strips),
}

/// The texts around a drawing.
#[derive(Clone, Copy, Debug)]
pub struct Caption<'a> {
    /// Stem of its files.
    pub name: &'a str,
    /// Its heading.
    pub title: &'a str,
    /// The line below the heading.
    pub about: &'a str,
    /// The lines below the drawing.
    pub notes: &'a [String],
}

/// Draws something whose layout is known.
type Painter<'a> = Box<dyn Fn(&mut dyn Canvas) + 'a>;

impl Drawing {
    /// Its name and texts.
    pub fn caption(&self) -> Caption<'_> {
        match self {
            Drawing::Chart(Figure { name, title, about, notes, .. })
            | Drawing::Strips(Strips { name, title, about, notes, .. })
            | Drawing::Scorecard(Scorecard { name, title, about, notes, .. }) => Caption { name, title, about, notes },
        }
    }

    fn laid_out(&self, sheet: &Sheet) -> (At, Painter<'_>) {
        match self {
            Drawing::Chart(figure) => {
                let layout = Layout::of(figure, sheet);
                (layout.size, Box::new(move |canvas| draw::figure(figure, &layout, canvas)))
            }
            Drawing::Scorecard(card) => {
                let layout = scorecard::Layout::of(card, sheet);
                (layout.size, Box::new(move |canvas| scorecard::figure(card, &layout, canvas)))
            }
            Drawing::Strips(figure) => {
                let layout = strips::Layout::of(figure, sheet);
                (layout.size, Box::new(move |canvas| strips::figure(figure, &layout, canvas)))
            }
        }
    }

    /// Its height on the sheet in pixels: more than was asked for where it has no room.
    pub fn height(&self, sheet: &Sheet) -> f64 {
        self.laid_out(sheet).0.1 * sheet.scale()
    }

    /// As an SVG file.
    pub fn svg(&self, sheet: &Sheet) -> Vec<u8> {
        let (size, paint) = self.laid_out(sheet);
        svg_of(self.caption().title, size, sheet, paint)
    }

    /// As a PNG file, with two pixels for each of the SVG.
    #[cfg(not(target_family = "wasm"))]
    pub fn png(&self, sheet: &Sheet) -> Vec<u8> {
        let (size, mut paint) = self.laid_out(sheet);
        crate::png_of(size, &mut paint)
    }

    /// As an element of a page, without its caption.
    pub fn element(&self) -> String {
        match self {
            Drawing::Chart(figure) => element(figure),
            Drawing::Scorecard(card) => {
                let layout = scorecard::Layout::of(card, &Sheet { has_title: false, ..Sheet::default() });
                let mut svg = Svg::in_page();
                scorecard::table(card, &layout, &mut svg);
                svg.element((0.0, 0.0), layout.size)
            }
            Drawing::Strips(figure) => {
                let layout = strips::Layout::of(figure, &Sheet { has_title: false, ..Sheet::default() });
                let mut svg = Svg::in_page();
                strips::groups(figure, &layout, &mut svg);
                svg.element((0.0, 0.0), layout.size)
            }
        }
    }
}
