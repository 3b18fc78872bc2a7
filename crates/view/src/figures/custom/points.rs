//! Plots metrics against a sweep axis, against windows, groups or regions, or against another metric.

use dynamo_sim_campaign::statistics::{Cell, MissingReason, ValueWithInterval};
use dynamo_sim_core::measure::humanize::round_significant;
use dynamo_sim_plot::figure::{Axis, NumberFormat, Point, Scale, SeriesStyle};
use dynamo_sim_scenario::show::{CustomFigure, Dimension, FigureKind, PlottedQuantity, XAxis};

use super::cells::grid_cell;
use super::values::{Values, is_pooled_column};
use super::{Content, Subject, Trace};
use crate::cell::{ZERO_LABELS, zero_label_index};
use crate::figures::common::{axis, distinct, unfinished_estimate};
use crate::figures::metric::{choose_scale, choose_sweep_axis_scale};
use crate::figures::metric_labels::QuantityLabels;
use crate::figures::numeric_axis::NumericAxis;
use crate::figures::table_cells::failure_mark;

/// Returns a cell's estimate. A metric requested by the name of a pooled column is rounded to that column's precision.
fn estimate(metric: &PlottedQuantity, value: &Cell) -> Option<ValueWithInterval> {
    let (value, interval) = value.estimate()?;
    Some((if is_pooled_column(metric) { round_significant(value, 6) } else { value }, interval))
}

pub(super) fn content<'a>(
    values: Values,
    figure: &CustomFigure,
    subjects: &'a [Subject<'a>],
    is_sweep: bool,
) -> Content<'a> {
    let are_bars = figure.kind == FigureKind::Bars;
    let (mut x, style, positions) = match &figure.x {
        XAxis::Dimension(dimension) => dimension_axis(dimension, subjects, are_bars),
        XAxis::Quantity(x) => (
            x.axis(),
            SeriesStyle::Dots,
            values.absolute[figure.y.len()].iter().map(|cell| estimate(x, cell)).collect::<Vec<_>>(),
        ),
        XAxis::Quantities => {
            let names =
                Scale::Names(figure.y.iter().map(|y| y.line_label().replace("multi_get", "multi-get")).collect());
            (axis("", names, NumberFormat::Plain), SeriesStyle::Bars, vec![Some((0.0, None)); subjects.len()])
        }
        XAxis::Time | XAxis::Values { .. } => unreachable!("series and distributions have no marks"),
    };
    if x.scale == Scale::Linear {
        let values = positions.iter().flatten().map(|(x, _)| *x).filter(|x| x.is_finite());
        x.scale =
            if matches!(figure.x, XAxis::Quantity(_)) { choose_scale(values) } else { choose_sweep_axis_scale(values) };
    }

    let x_cells = if matches!(figure.x, XAxis::Quantity(_)) { Some(&values.absolute[figure.y.len()]) } else { None };
    let mut traces = Vec::new();
    for (y, metric) in figure.y.iter().enumerate() {
        let x_offset = if figure.x == XAxis::Quantities { y as f64 } else { 0.0 };
        for (index, ((subject, position), value)) in subjects.iter().zip(&positions).zip(values.plotted(y)).enumerate()
        {
            let setting = is_sweep.then_some(subject.setting as u64);
            let x_cell = x_cells.map(|cells| &cells[index]);
            let marked_failure_rate = failure_mark(&values.absolute[y][index]).or(x_cell.and_then(failure_mark));
            let height = match unfinished_estimate(value) {
                Some(arrow) if !are_bars && values.relative.is_none() => Some(arrow),
                _ => estimate(metric, value),
            };
            // A bar of height zero cannot show whether the zero is guaranteed.
            let zero = value.zero_meaning().filter(|_| are_bars);
            let label = zero.map(|zero| ZERO_LABELS[zero_label_index(zero)].to_string());
            let points = match (*position, height) {
                (Some((x, x_interval)), Some((y, y_interval))) => {
                    vec![Point {
                        x: x + x_offset,
                        y,
                        x_interval,
                        y_interval,
                        is_x_approximate: x_cell.is_some_and(|cell| cell.is_approximate),
                        is_y_approximate: value.is_approximate,
                        marked_failure_rate,
                        label,
                        setting,
                    }]
                }
                // A missing bar would look like a zero.
                (Some((x, _)), None) if are_bars => {
                    let label = Some(gap_label(&values.absolute[y][index], metric));
                    vec![Point { x: x + x_offset, y: f64::NAN, label, setting, ..Point::default() }]
                }
                _ => Vec::new(),
            };
            traces.push(Trace { y, subject, points, shades: Vec::new() });
        }
    }

    let Values { description: statistic, notes, warnings, unfinished_notes: open_ended, relative, .. } = values;
    let style = if are_bars { SeriesStyle::Bars } else { style };
    let baseline = relative.map(|(label, _)| label);
    Content {
        x,
        y: figure.y.clone(),
        baseline,
        style,
        traces,
        description: statistic,
        notes,
        warnings,
        unfinished_notes: open_ended,
    }
}

/// Returns a dimension's axis, a suitable series style, and each subject's position on the axis.
fn dimension_axis(
    dimension: &Dimension,
    subjects: &[Subject],
    are_bars: bool,
) -> (Axis, SeriesStyle, Vec<Option<ValueWithInterval>>) {
    let values = subjects.iter().map(|subject| subject.value(dimension));
    let names = distinct(values.clone());
    if !are_bars && let Some(numeric) = NumericAxis::from_labels(dimension.name(), &names) {
        let positions = values.map(|value| Some((numeric.position_of_label(value)?, None))).collect();
        return (axis(numeric.label(), Scale::Linear, numeric.form), SeriesStyle::Line, positions);
    }
    let positions = values.map(|value| Some((names.iter().position(|name| name == value)? as f64, None))).collect();
    (axis(dimension.name(), Scale::Names(names), NumberFormat::Plain), SeriesStyle::Dots, positions)
}

fn gap_label(value: &Cell, metric: &PlottedQuantity) -> String {
    match value.value {
        Ok(_) | Err(MissingReason::NoData) => "no value".into(),
        Err(_) => grid_cell(value, metric.unit(), 0).text,
    }
}
