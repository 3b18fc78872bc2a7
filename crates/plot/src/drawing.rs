//! [`Drawing`], the common interface for laying out and rendering every kind of figure.

use crate::canvas::{Canvas, CanvasPoint, NullCanvas};
use crate::facets::{self, Facets};
use crate::figure::Figure;
use crate::grids::{self, Grids};
use crate::scorecard::{self, Scorecard};
use crate::sheet::{self, Frame, RenderOptions, Sheet};
use crate::stacks::{self, StackedBarChart};
use crate::strips::{self, StripChart};
use crate::svg::Svg;
use crate::table::{self, Table};
use crate::{element, seconds, svg_of};

/// A figure that can be drawn.
#[derive(Clone, PartialEq, Debug)]
pub enum Drawing {
    /// Data series plotted on axes.
    Chart(Figure),
    /// A table of bars.
    Scorecard(Scorecard),
    /// Vertically stacked timelines.
    Strips(StripChart),
    /// Panels in rows and columns.
    Facets(Facets),
    /// Tables of shaded numbers.
    Grids(Grids),
    /// Numbers with their intervals.
    Table(Table),
    /// Stacked bars.
    Stacks(StackedBarChart),
}

/// The texts around a drawing.
#[derive(Clone, Copy, Debug)]
pub struct Caption<'a> {
    /// The stem of the drawing's file names.
    pub name: &'a str,
    /// The heading of the drawing.
    pub title: &'a str,
    /// The line below the heading.
    pub subtitle: &'a str,
    /// The lines below the drawing.
    pub notes: &'a [String],
}

/// A closure that draws a laid-out figure.
pub(crate) type Painter<'a> = Box<dyn Fn(&mut dyn Canvas) + 'a>;

impl Drawing {
    /// Returns the stem of the drawing's file names.
    pub fn name_mut(&mut self) -> &mut String {
        match self {
            Drawing::Chart(figure) => &mut figure.name,
            Drawing::Facets(figure) => &mut figure.name,
            Drawing::Grids(figure) => &mut figure.name,
            Drawing::Scorecard(figure) => &mut figure.name,
            Drawing::Stacks(figure) => &mut figure.name,
            Drawing::Strips(figure) => &mut figure.name,
            Drawing::Table(figure) => &mut figure.name,
        }
    }

    /// Returns the drawing's name, title, subtitle and notes.
    pub fn caption(&self) -> Caption<'_> {
        match self {
            Drawing::Chart(Figure { name, title, about: subtitle, notes, .. })
            | Drawing::Facets(Facets { name, title, subtitle, notes, .. })
            | Drawing::Grids(Grids { name, title, subtitle, notes, .. })
            | Drawing::Table(Table { name, title, subtitle, notes, .. })
            | Drawing::Stacks(StackedBarChart { name, title, subtitle, notes, .. })
            | Drawing::Strips(StripChart { name, title, subtitle, notes, .. })
            | Drawing::Scorecard(Scorecard { name, title, subtitle, notes, .. }) => {
                Caption { name, title, subtitle, notes }
            }
        }
    }

    /// Returns the heading of the drawing.
    pub fn title_mut(&mut self) -> &mut String {
        match self {
            Drawing::Chart(Figure { title, .. })
            | Drawing::Facets(Facets { title, .. })
            | Drawing::Grids(Grids { title, .. })
            | Drawing::Table(Table { title, .. })
            | Drawing::Stacks(StackedBarChart { title, .. })
            | Drawing::Strips(StripChart { title, .. })
            | Drawing::Scorecard(Scorecard { title, .. }) => title,
        }
    }

    /// Returns the notes below the drawing.
    pub fn notes_mut(&mut self) -> &mut Vec<String> {
        match self {
            Drawing::Chart(Figure { notes, .. })
            | Drawing::Facets(Facets { notes, .. })
            | Drawing::Grids(Grids { notes, .. })
            | Drawing::Table(Table { notes, .. })
            | Drawing::Stacks(StackedBarChart { notes, .. })
            | Drawing::Strips(StripChart { notes, .. })
            | Drawing::Scorecard(Scorecard { notes, .. }) => notes,
        }
    }

    fn frame(&self, sheet: &Sheet) -> Frame {
        let Caption { title, subtitle, notes, .. } = self.caption();
        Frame::new(title, subtitle, notes, sheet)
    }

    /// Returns whether labels at the line ends would be ambiguous, so that a legend is needed.
    pub fn needs_legend(&self, sheet: &Sheet) -> bool {
        self.to_facets().is_some_and(|figure| figure.needs_legend(sheet))
    }

    /// Returns a line or bar chart in the model from which it is drawn.
    pub(crate) fn to_facets(&self) -> Option<Facets> {
        match self {
            Drawing::Chart(figure) => Some(Facets::from_figure(figure)),
            Drawing::Facets(figure) => Some(figure.clone()),
            _ => None,
        }
    }

    fn lay_out(&self, options: RenderOptions) -> (CanvasPoint, Painter<'_>) {
        let sheet = &options.sheet;
        match self {
            Drawing::Chart(figure) => lay_out_facets(seconds::convert_axes(Facets::from_figure(figure)), options),
            Drawing::Facets(figure) => lay_out_facets(seconds::convert_axes(figure.clone()), options),
            Drawing::Grids(figure) => with_frame(self.frame(sheet), sheet, move |frame, stretch, canvas| {
                grids::paint(figure, frame, &options.sheet, stretch, canvas)
            }),
            Drawing::Stacks(figure) => with_frame(self.frame(sheet), sheet, move |frame, stretch, canvas| {
                stacks::paint(figure, frame, stretch, canvas)
            }),
            Drawing::Table(table) => {
                with_frame(self.frame(sheet), sheet, move |frame, _, canvas| table::paint(table, frame, canvas))
            }
            Drawing::Scorecard(card) => {
                if let Some(tables) = scorecard::wrap::split(card, sheet) {
                    let (size, paint) = with_frame(self.frame(sheet), sheet, move |frame, stretch, canvas| {
                        scorecard::wrap::paint(card, &tables, frame, stretch, canvas)
                    });
                    // If the split tables exceed the sheet's height, fall back to one table with truncated text.
                    if sheet.height.is_none_or(|height| size.1 <= height / sheet.scale()) {
                        return (size, paint);
                    }
                }
                let layout = scorecard::Layout::new(card, sheet);
                (layout.size, Box::new(move |canvas| scorecard::figure(card, &layout, canvas)))
            }
            Drawing::Strips(figure) => {
                let layout = strips::Layout::new(figure, sheet);
                (layout.size, Box::new(move |canvas| strips::figure(figure, &layout, canvas)))
            }
        }
    }

    /// Returns the drawing's height in pixels, which exceeds the sheet's height if the content does not fit.
    pub fn height(&self, options: impl Into<RenderOptions>) -> f64 {
        let options = options.into();
        self.lay_out(options).0.1 * options.sheet.scale()
    }

    /// Paints the drawing on any canvas, and returns its size.
    pub fn paint(&self, sheet: &Sheet, canvas: &mut dyn Canvas) -> CanvasPoint {
        let (size, paint) = self.lay_out(sheet.into());
        paint(canvas);
        size
    }

    /// Returns the drawing as a PDF file.
    #[cfg(not(target_family = "wasm"))]
    pub fn pdf(&self, options: impl Into<RenderOptions>) -> Vec<u8> {
        let options = options.into();
        let (size, paint) = self.lay_out(options);
        crate::pdf::render(self.caption().title, size, options.sheet.scale(), paint)
    }

    /// Returns the drawing as an SVG file.
    pub fn svg(&self, options: impl Into<RenderOptions>) -> Vec<u8> {
        let options = options.into();
        let (size, paint) = self.lay_out(options);
        svg_of(self.caption().title, size, &options.sheet, paint)
    }

    /// Returns the drawing as a PNG file, at twice the resolution of the SVG.
    #[cfg(not(target_family = "wasm"))]
    pub fn png(&self, options: impl Into<RenderOptions>) -> Vec<u8> {
        let options = options.into();
        let (size, mut paint) = self.lay_out(options);
        crate::png_on_sheet(size, &options.sheet, &mut paint)
    }

    /// Returns the drawing as an SVG element for a page, without its caption.
    pub fn svg_element(&self) -> String {
        if let Drawing::Chart(figure) = self {
            return element(figure);
        }
        self.svg_element_with_width(Sheet::default().width)
    }

    /// Like [`Drawing::svg_element`], but laid out for a width in pixels.
    pub fn svg_element_with_width(&self, width: f64) -> String {
        let mut svg = Svg::embedded();
        let size = self.paint(&Sheet { width, has_title: false, ..Sheet::default() }, &mut svg);
        svg.into_element((0.0, 0.0), size)
    }
}

/// Adds the title and notes around a body, which is stretched to the sheet's height as far as it stays legible.
/// `body` takes a vertical stretch factor, draws the content and returns its bottom edge.
fn with_frame<'a>(
    frame: Frame,
    sheet: &Sheet,
    body: impl Fn(&Frame, f64, &mut dyn Canvas) -> f64 + 'a,
) -> (CanvasPoint, Painter<'a>) {
    const NOTES_GAP: f64 = 24.0;
    let height = |stretch: f64| {
        let end = body(&frame, stretch, &mut NullCanvas);
        frame.total_height(end, end + NOTES_GAP)
    };
    let target_height = sheet.height.map(|height| height / sheet.scale());
    // A binary search for the largest stretch that fits the wanted height.
    let mut stretch = 1.0;
    if let Some(target_height) = target_height {
        stretch = 0.0;
        let mut step = 16.0;
        for _ in 0..12 {
            if height(stretch + step) <= target_height {
                stretch += step;
            }
            step /= 2.0;
        }
    }

    let size = (frame.width, height(stretch).max(target_height.unwrap_or(0.0)));
    let paint = move |canvas: &mut dyn Canvas| {
        sheet::heading(&frame, canvas);
        let end = body(&frame, stretch, canvas);
        sheet::notes(&frame, end + NOTES_GAP, canvas);
    };
    (size, Box::new(paint))
}

pub(crate) fn lay_out_facets(figure: Facets, options: RenderOptions) -> (CanvasPoint, Painter<'static>) {
    let sheet = options.sheet;
    let figure = facets::prepare(figure, options);
    let frame = Frame::new(&figure.title, &figure.subtitle, &figure.notes, &sheet);
    with_frame(frame, &sheet, move |frame, stretch, canvas| facets::paint(&figure, frame, &sheet, stretch, canvas))
}
