//! Mutable access to the labels, styles and axes of a drawing, for user customisation.

use crate::drawing::Drawing;
use crate::facets::{Facets, Line, LineKind};
use crate::figure::{Axis, Figure, Scale, Series, SeriesStyle};
use crate::grids::Grids;
use crate::legend::{LegendEntry, LegendSymbol};
use crate::scorecard::Scorecard;
use crate::stacks::{Layer, StackedBarChart};
use crate::strips::StripChart;
use crate::table::Table;

fn axis_labels(axis: &mut Axis) -> impl Iterator<Item = &mut String> {
    let names = if let Scale::Names(names) = &mut axis.scale { &mut names[..] } else { &mut [] };
    names.iter_mut().chain([&mut axis.label])
}

pub(crate) fn is_numeric(axis: &Axis) -> bool {
    !matches!(axis.scale, Scale::Names(_))
}

impl Drawing {
    /// Returns the drawing with the data and labels of its long durations in seconds, as it is drawn.
    pub fn in_seconds(&self) -> Drawing {
        self.to_facets().map_or_else(|| self.clone(), |figure| Drawing::Facets(crate::seconds::convert_axes(figure)))
    }

    /// Returns all text in the drawing except the numbers on its axes.
    pub fn labels_mut(&mut self) -> Vec<&mut String> {
        let mut labels: Vec<&mut String> = Vec::new();
        match self {
            Drawing::Chart(Figure { name: _, title, about: subtitle, x, panels, shades, notes }) => {
                labels.extend([title, subtitle].into_iter().chain(notes).chain(axis_labels(x)));
                labels.extend(shades.iter_mut().map(|shade| &mut shade.label));
                for panel in panels {
                    labels.extend(axis_labels(&mut panel.y).chain([&mut panel.title]));
                    for Series { name, points, .. } in &mut panel.series {
                        labels.extend(points.iter_mut().flat_map(|point| &mut point.label).chain([name]));
                    }
                }
            }
            Drawing::Facets(Facets { title, subtitle, x, y, rows, zero_bands, legend, notes, .. }) => {
                labels.extend([title, subtitle].into_iter().chain(notes).chain(zero_bands));
                labels.extend(
                    x.iter_mut().chain(y).flat_map(axis_labels).chain(legend.iter_mut().map(|entry| &mut entry.text)),
                );
                for row in rows {
                    labels.push(&mut row.title);
                    for panel in &mut row.panels {
                        labels.extend(panel.guides.iter_mut().map(|guide| &mut guide.label).chain([&mut panel.title]));
                        labels.extend(panel.annotations.iter_mut().map(|(_, text)| text));
                        for Line { name, dots, .. } in &mut panel.lines {
                            labels.extend(dots.iter_mut().flat_map(|dot| &mut dot.point.label).chain([name]));
                        }
                    }
                }
            }
            Drawing::Grids(Grids { title, subtitle, sections, legend, notes, .. }) => {
                labels.extend(
                    [title, subtitle].into_iter().chain(notes).chain(legend.iter_mut().map(|entry| &mut entry.text)),
                );
                for section in sections {
                    labels.extend([&mut section.title, &mut section.margin_note]);
                    for grid in &mut section.grids {
                        labels.push(&mut grid.title);
                        for side in [&mut grid.rows, &mut grid.columns] {
                            labels.extend(side.labels.iter_mut().chain([&mut side.key, &mut side.margin_title]));
                        }
                    }
                }
            }
            Drawing::Scorecard(Scorecard { name: _, title, subtitle, label_headings, columns, rows, notes }) => {
                labels.extend([title, subtitle].into_iter().chain(notes).chain(label_headings));
                labels
                    .extend(columns.iter_mut().flat_map(|column| column.details.iter_mut().chain([&mut column.title])));
                for row in rows {
                    let words = row.cells.iter_mut().map(|cell| &mut cell.text);
                    labels.extend(words.filter(|text| text.starts_with(char::is_alphabetic)));
                    labels.extend(row.labels.iter_mut().chain([&mut row.remark]));
                }
            }
            Drawing::Table(Table { name: _, title, subtitle, label_headings, columns, rows, notes }) => {
                labels.extend([title, subtitle].into_iter().chain(notes).chain(label_headings));
                labels.extend(columns.iter_mut().map(|column| &mut column.heading));
                labels.extend(rows.iter_mut().flat_map(|row| &mut row.labels));
            }
            Drawing::Stacks(StackedBarChart { name: _, title, subtitle, x_label, layers, rows, panels, notes }) => {
                labels.extend([title, subtitle, x_label].into_iter().chain(notes));
                labels.extend(layers.iter_mut().map(|layer| &mut layer.name));
                labels.extend(rows.iter_mut().map(|row| &mut row.label));
                labels.extend(panels.iter_mut().map(|panel| &mut panel.title));
            }
            Drawing::Strips(StripChart { name: _, title, subtitle, legend, groups, notes }) => {
                labels.extend([title, subtitle].into_iter().chain(notes).chain(legend));
                for group in groups {
                    labels.extend(group.strips.iter_mut().map(|strip| &mut strip.label).chain([&mut group.x_label]));
                }
            }
        }
        labels
    }

    /// Returns the name and [`Style`](crate::Style) index of each series and of its legend entries. Bounds and
    /// reference curves are excluded.
    pub fn styles_mut(&mut self) -> Vec<(&str, &mut usize)> {
        let mut styles: Vec<(&str, &mut usize)> = Vec::new();
        match self {
            Drawing::Chart(Figure { panels, .. }) => {
                let all = panels.iter_mut().flat_map(|panel| &mut panel.series);
                for Series { name, color, .. } in all.filter(|series| series.mark != SeriesStyle::Dashed) {
                    styles.push((name, color));
                }
            }
            Drawing::Facets(Facets { rows, legend, .. }) => {
                let lines = rows.iter_mut().flat_map(|row| &mut row.panels).flat_map(|panel| &mut panel.lines);
                for Line { name, style, .. } in
                    lines.filter(|line| !matches!(line.kind, LineKind::Reference | LineKind::Crosses | LineKind::Limit))
                {
                    styles.push((name, style));
                }
                for LegendEntry { symbol, text } in legend {
                    if let LegendSymbol::Series(style) = symbol {
                        styles.push((text, style));
                    }
                }
            }
            Drawing::Stacks(StackedBarChart { layers, .. }) => {
                for Layer { name, style } in layers {
                    styles.push((name, style));
                }
            }
            Drawing::Scorecard(_) | Drawing::Strips(_) | Drawing::Grids(_) | Drawing::Table(_) => {}
        }
        styles
    }

    /// Returns the drawing's numeric axes: the horizontal ones, and the vertical ones.
    pub fn axes_mut(&mut self) -> [Vec<&mut Axis>; 2] {
        let all: [Vec<&mut Axis>; 2] = match self {
            Drawing::Chart(Figure { x, panels, .. }) => {
                [vec![x], panels.iter_mut().map(|panel| &mut panel.y).collect()]
            }
            Drawing::Facets(Facets { x, y, .. }) => [x.iter_mut().collect(), y.iter_mut().collect()],
            Drawing::Scorecard(_) | Drawing::Strips(_) | Drawing::Grids(_) | Drawing::Stacks(_) | Drawing::Table(_) => {
                Default::default()
            }
        };
        all.map(|axes| axes.into_iter().filter(|axis| is_numeric(axis)).collect())
    }
}
