//! Plots metrics against a sweep axis, against windows, groups or regions, or against another metric.

use super::cells::cell;
use super::values::{Values, is_total};
use super::{Content, Subject, Trace};
use crate::measure::wording::significant;
use crate::plot::figure::{Form, Point, Scale, SeriesStyle};
use crate::results::numbers::Cell;
use crate::scenario::show::custom::{Abscissa, CustomFigure, Plotted};
use crate::scenario::show::options::Kind;
use crate::view::cell::NO_DATA;
use crate::view::figures::common::{Estimate, axis, distinct};
use crate::view::figures::metric::{scale_of, scale_of_steps};
use crate::view::figures::units::NumericAxis;

/// A number that is named as a column has the digits of that column.
fn estimate(number: &Plotted, value: &Cell) -> Option<Estimate> {
    let (value, interval) = value.estimate()?;
    Some((if is_total(number) { significant(value, 6) } else { value }, interval))
}

pub(super) fn content<'a>(
    values: Values,
    figure: &CustomFigure,
    subjects: &'a [Subject<'a>],
    is_sweep: bool,
) -> Content<'a> {
    let are_bars = figure.kind == Kind::Bars;
    let (mut x, style, places) = match &figure.x {
        Abscissa::Dimension(dimension) => {
            let names = distinct(subjects.iter().map(|one| one.value(dimension)));
            let numeric = NumericAxis::of_labels(dimension.name(), &names).filter(|_| !are_bars);
            let place = |value: &str| match &numeric {
                Some(numeric) => numeric.position_of_label(value),
                None => names.iter().position(|name| name == value).map(|at| at as f64),
            };
            let places = subjects.iter().map(|one| Some((place(one.value(dimension))?, None))).collect();
            match numeric {
                Some(numeric) => (axis(numeric.label(), Scale::Linear, Form::Plain), SeriesStyle::Line, places),
                None => (axis(dimension.name(), Scale::Names(names), Form::Plain), SeriesStyle::Dots, places),
            }
        }
        Abscissa::Number(x) => (
            x.axis(),
            SeriesStyle::Dots,
            Vec::from_iter(values.absolute[figure.y.len()].iter().map(|it| estimate(x, it))),
        ),
        Abscissa::Numbers => {
            let names =
                Scale::Names(figure.y.iter().map(|y| y.line_label().replace("multi_get", "multi-get")).collect());
            (axis("", names, Form::Plain), SeriesStyle::Bars, vec![Some((0.0, None)); subjects.len()])
        }
        Abscissa::Time | Abscissa::Values { .. } => unreachable!("series and distributions have no marks"),
    };
    if x.scale == Scale::Linear {
        let values = places.iter().flatten().map(|(x, _)| *x).filter(|x| x.is_finite());
        x.scale = if matches!(figure.x, Abscissa::Number(_)) { scale_of(values) } else { scale_of_steps(values) };
    }
    let mut traces = Vec::new();
    for (y, number) in figure.y.iter().enumerate() {
        let aside = if figure.x == Abscissa::Numbers { y as f64 } else { 0.0 };
        for (at, ((subject, place), value)) in subjects.iter().zip(&places).zip(values.drawn(y)).enumerate() {
            let point = place.zip(estimate(number, value));
            let setting = is_sweep.then_some(subject.setting as u64);
            let point = point.map(|((x, x_interval), (y, y_interval))| Point {
                x: x + aside,
                y,
                x_interval,
                y_interval,
                label: None,
                setting,
            });
            // A missing bar would look like a zero.
            let gap = || {
                let reason = cell(&values.absolute[y][at], number.unit(), 0).text;
                let label =
                    if values.absolute[y][at].value.is_err() && reason != NO_DATA { reason } else { "no value".into() };
                Some(Point { x: (*place)?.0 + aside, y: f64::NAN, label: Some(label), setting, ..Point::default() })
            };
            let point = point.or_else(|| gap().filter(|_| are_bars));
            traces.push(Trace { y, subject, points: Vec::from_iter(point), shades: Vec::new() });
        }
    }
    let (Values { statistic, notes, warnings, relative, .. }, style) =
        (values, if are_bars { SeriesStyle::Bars } else { style });
    let baseline = relative.map(|(label, _)| label);
    Content { x, y: figure.y.clone(), baseline, style, traces, statistic, notes, warnings }
}
