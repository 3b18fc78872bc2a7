//! Adds user-supplied reference curves to a drawing.

use std::collections::BTreeSet;

use crate::drawing::Drawing;
use crate::edit::is_numeric;
use crate::facets::{Dot, Facet, LabelPlacement, Line, LineKind};
use crate::figure::{Axis, Figure, Point, Scale, Series, SeriesStyle};
use crate::legend::LegendSymbol;

/// The panels of a drawing that can have reference curves, which are those with the same axes as the first panel.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct ReferencePanels {
    /// The shared horizontal axis.
    pub x: Axis,
    /// The shared vertical axis.
    pub y: Axis,
    /// For each panel, the settings that it shows.
    pub panels: Vec<BTreeSet<u64>>,
}

impl Drawing {
    /// Returns the panels that can have reference curves; `None` unless the drawing has two numeric axes.
    pub fn reference_panels(&self) -> Option<ReferencePanels> {
        let figure = self.to_facets()?;
        let (x, y) = (figure.x.first()?, figure.y.first()?);
        let panels = figure.panels().filter(|panel| has_first_axes(panel));
        let panels = panels.map(|panel| panel.dots().filter_map(|dot| dot.point.setting).collect()).collect();
        if is_numeric(x) && is_numeric(y) { Some(ReferencePanels { x: x.clone(), y: y.clone(), panels }) } else { None }
    }

    /// Adds a curve to each of the [`ReferencePanels`]. Returns whether the drawing supports reference curves.
    pub fn add_reference(&mut self, name: &str, curve: &[(f64, f64)]) -> bool {
        let Some(targets) = self.reference_panels() else { return false };
        for panel in 0..targets.panels.len() {
            self.add_reference_to_panel(panel, name, curve);
        }
        true
    }

    /// Adds a curve to one of the [`ReferencePanels`], selected by index.
    pub fn add_reference_to_panel(&mut self, panel: usize, name: &str, curve: &[(f64, f64)]) {
        match self {
            Drawing::Chart(Figure { panels, .. }) => {
                const BLACK: usize = 6;
                let y = panels[0].y.clone();
                let Some(panel) = panels.iter_mut().filter(|panel| panel.y == y).nth(panel) else { return };
                let name = name.into();
                let points = drawable_points(curve, &y);
                panel.series.push(Series { name, color: BLACK, pale: true, mark: SeriesStyle::Dashed, points });
            }
            Drawing::Facets(figure) => {
                let references =
                    figure.legend.iter().filter(|entry| matches!(entry.symbol, LegendSymbol::Reference(_)));
                let style = references.take_while(|entry| entry.text != name).count();
                let entry =
                    if curve.len() > 1 { LegendSymbol::Reference(style) } else { LegendSymbol::Cross }.with_label(name);
                if !figure.legend.contains(&entry) {
                    figure.legend.push(entry);
                }
                let dots: Vec<Dot> = drawable_points(curve, &figure.y[0]).into_iter().map(Dot::from).collect();
                // A line through the markers would hide a reference that agrees with them.
                let remove_connectors = figure.label_placement == LabelPlacement::End;
                let Some(panel) = figure.panels_mut().filter(|panel| has_first_axes(panel)).nth(panel) else {
                    return;
                };
                for line in &mut panel.lines {
                    if remove_connectors && line.kind == LineKind::ConnectedMarkers {
                        line.kind = LineKind::Markers;
                    }
                }
                panel.lines.push(Line { name: name.into(), style, is_pale: false, kind: LineKind::Reference, dots });
            }
            Drawing::Scorecard(_) | Drawing::Strips(_) | Drawing::Grids(_) | Drawing::Stacks(_) | Drawing::Table(_) => {
            }
        }
    }
}

fn has_first_axes(panel: &Facet) -> bool {
    panel.x_axis_index == 0 && panel.y_axis_index == 0
}

fn drawable_points(curve: &[(f64, f64)], y_axis: &Axis) -> Vec<Point> {
    let drawable = curve.iter().filter(|(_, y)| *y > 0.0 || y_axis.scale != Scale::Log);
    drawable.map(|&(x, y)| Point { x, y, ..Point::default() }).collect()
}
