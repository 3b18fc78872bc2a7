//! Exports the data behind a drawing, with one record per point, bar or cell.

#![allow(missing_docs, reason = "the field names are self-explanatory")]

use crate::drawing::Drawing;
use crate::facets::LineKind;
use crate::figure::{Axis, Point, Scale, Series, SeriesStyle};
use crate::grids::Cell;

/// A point, a bar or a cell.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct DataRecord {
    pub panel: String,
    pub series: String,
    pub setting: Option<u64>,
    pub x: Coordinate,
    pub y: Coordinate,
    /// The failure rate that must accompany a latency.
    pub marked_failure_rate: Option<f64>,
}

/// The value of a point, bar or cell on one axis.
#[derive(Clone, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct Coordinate {
    /// The axis label.
    pub label: String,
    pub value: Option<f64>,
    /// The name that replaces the value on a categorical axis.
    pub name: Option<String>,
    pub interval: Option<(f64, f64)>,
    pub is_approximate: bool,
    /// Whether the value lies outside the axis limits.
    pub is_out_of_range: bool,
}

impl Coordinate {
    fn number(label: &str, value: Option<f64>, interval: Option<(f64, f64)>) -> Coordinate {
        Coordinate { label: label.into(), value, interval, ..Coordinate::default() }
    }

    fn of_cell(label: &str, cell: &Cell) -> Coordinate {
        Coordinate { is_approximate: cell.is_approximate, ..Coordinate::number(label, cell.value, cell.interval) }
    }

    fn named(label: &str, name: Option<&String>) -> Coordinate {
        Coordinate { label: label.into(), name: name.cloned(), ..Coordinate::default() }
    }

    fn on_axis(axis: &Axis, value: f64, interval: Option<(f64, f64)>) -> Coordinate {
        if let Scale::Names(names) = &axis.scale {
            return Coordinate::named(&axis.label, names.get(value as usize));
        }
        let is_below = axis.least.is_some_and(|least| value < least) && (value > 0.0 || axis.scale != Scale::Log);
        let is_out_of_range = is_below || axis.most.is_some_and(|most| value > most && value.is_finite());
        Coordinate { is_out_of_range, ..Coordinate::number(&axis.label, Some(value), interval) }
    }
}

/// Returns whether a series is only a visual guide, such as the line at a ratio of 1.
fn is_guide(series: &Series) -> bool {
    series.mark == SeriesStyle::Dashed && series.name.is_empty()
}

fn join_labels(first: &str, second: &str) -> String {
    if first.is_empty() || second.is_empty() { format!("{first}{second}") } else { format!("{first}, {second}") }
}

impl Drawing {
    /// Returns the drawing's points, bars and cells, panel by panel.
    pub fn data(&self) -> Vec<DataRecord> {
        let mut records = Vec::new();
        let mut add = |panel: &str, series: &str, setting, (x, y), marked_failure_rate| {
            records.push(DataRecord { panel: panel.into(), series: series.into(), setting, x, y, marked_failure_rate });
        };
        match self {
            Drawing::Chart(figure) => {
                for (panel, series) in pairs(&figure.panels, |panel| &panel.series).filter(|pair| !is_guide(pair.1)) {
                    for point in series.points.iter().filter(|point| !point.y.is_nan()) {
                        let position = coordinates(point, &figure.x, &panel.y);
                        add(&panel.title, &series.name, point.setting, position, point.marked_failure_rate);
                    }
                }
            }
            Drawing::Facets(figure) => {
                for (row, panel) in pairs(&figure.rows, |row| &row.panels) {
                    for (line, dot) in
                        pairs(&panel.lines, |line| &line.dots).filter(|pair| pair.0.kind != LineKind::Limit)
                    {
                        let (x, mut y) =
                            coordinates(&dot.point, &figure.x[panel.x_axis_index], &figure.y[panel.y_axis_index]);
                        y.is_out_of_range &= dot.zero_band.is_none();
                        let title = join_labels(&row.title, &panel.title);
                        add(&title, &line.name, dot.point.setting, (x, y), dot.point.marked_failure_rate);
                    }
                }
            }
            Drawing::Grids(figure) => {
                for (section, grid) in pairs(&figure.sections, |section| &section.grids) {
                    for (row, cells) in grid.rows.labels.iter().zip(&grid.cells) {
                        for (column, cell) in grid.columns.labels.iter().zip(cells) {
                            let Some(cell) = cell else { continue };
                            let x = Coordinate::named(&grid.columns.key, Some(column));
                            // Cells display percentages, but hold fractions.
                            let y = Coordinate::of_cell(section.title.trim_end_matches(" (%)"), cell);
                            let series = format!("{}={row}", grid.rows.key);
                            add(&grid.title, &series, Some(cell.setting), (x, y), cell.marked_failure_rate);
                        }
                    }
                }
            }
            Drawing::Scorecard(card) => {
                for (index, column) in card.columns.iter().enumerate() {
                    let label = join_labels(&column.title, &column.details.join(", "));
                    for (row, cell) in card.rows.iter().map(|row| (row, &row.cells[index])) {
                        let y = Coordinate::named(&card.label_headings.join("/"), Some(&row.labels.join("/")));
                        let mut x = Coordinate::number(&label, cell.value, cell.interval);
                        x.is_approximate = cell.is_approximate;
                        add(&column.title, "", row.setting, (x, y), cell.marked_failure_rate);
                    }
                }
            }
            Drawing::Table(table) => {
                for row in &table.rows {
                    for (column, cell) in table.columns.iter().zip(&row.cells) {
                        let x = Coordinate::named(&table.label_headings.join(", "), Some(&row.labels.join(", ")));
                        let y = Coordinate::of_cell(&column.heading, cell);
                        add("", &column.heading, Some(cell.setting), (x, y), cell.marked_failure_rate);
                    }
                }
            }
            Drawing::Stacks(figure) => {
                for panel in &figure.panels {
                    for (row, bar) in figure.rows.iter().zip(&panel.bars) {
                        for (layer, value) in figure.layers.iter().zip(&bar.values) {
                            let x = Coordinate::number(&figure.x_label, Some(*value), None);
                            let y = Coordinate::named("", Some(&row.label));
                            add(&panel.title, &layer.name, row.setting, (x, y), None);
                        }
                    }
                }
            }
            Drawing::Strips(figure) => {
                for (group, strip) in pairs(&figure.groups, |group| &group.strips) {
                    for slice in &strip.slices {
                        let values = [Some(slice.fractions[0]), Some(slice.fractions[1]), slice.latency];
                        for (name, value) in figure.legend[2..].iter().zip(values) {
                            let x = Coordinate::number(&group.x_label, Some(slice.from), Some((slice.from, slice.to)));
                            let y = Coordinate::number(name, value, None);
                            add(&strip.label, name, Some(strip.setting), (x, y), None);
                        }
                    }
                }
            }
        }
        records
    }
}

/// Pairs each parent with each of its children.
fn pairs<'a, W, P: 'a>(parents: &'a [W], children: fn(&W) -> &Vec<P>) -> impl Iterator<Item = (&'a W, &'a P)> {
    parents.iter().flat_map(move |parent| children(parent).iter().map(move |child| (parent, child)))
}

fn coordinates(point: &Point, x: &Axis, y: &Axis) -> (Coordinate, Coordinate) {
    let x = Coordinate { is_approximate: point.is_x_approximate, ..Coordinate::on_axis(x, point.x, point.x_interval) };
    let y = Coordinate { is_approximate: point.is_y_approximate, ..Coordinate::on_axis(y, point.y, point.y_interval) };
    (x, y)
}
