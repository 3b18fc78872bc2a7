//! Plots metrics against a sweep axis, against windows, groups or regions, or against another metric.

use std::collections::BTreeMap;

use super::{Content, Subject, Trace};
use crate::check::expectation::Query;
use crate::measure::wording::significant;
use crate::plot::figure::{Form, Point, Scale, SeriesStyle};
use crate::results::numbers::{Gap, Numbers, Reduced, Slice, Statistic, Unanswered};
use crate::results::settings_table::Column;
use crate::scenario::input_error::InputError;
use crate::scenario::show::custom::{Abscissa, CustomFigure, POOLED, Plotted, Source};
use crate::view::figures::common::{Estimate, axis, distinct, listed, lower, with_interval};
use crate::view::figures::metric::scale_of;

use crate::view::figures::settings::Settings;
use crate::view::figures::units::NumericAxis;
use crate::view::place::settle_note;

/// Whether a number is named as a column of all runs together.
fn is_total(number: &Plotted) -> bool {
    number.column.starts_with("harms.") || number.column.starts_with(POOLED)
}

/// A number that is named as a column has the digits of that column.
fn estimate(number: &Plotted, value: &Reduced) -> Option<Estimate> {
    let (value, interval) = value.estimate()?;
    Some((if is_total(number) { significant(value, 6) } else { value }, interval))
}

/// The value of a number for each subject.
fn values(
    number: &Plotted,
    subjects: &[Subject],
    reduced: &BTreeMap<&Query, Vec<Reduced>>,
    settings: Option<&Settings>,
) -> Vec<Reduced> {
    let of_column = |setting: usize| {
        let row = settings?.numbered(setting)?.medians(number.narrow.window.as_deref().unwrap_or("all"))?;
        Some(Reduced::new(
            with_interval(row, &number.column)?,
            if is_total(number) { Statistic::Pooled } else { Statistic::Median },
        ))
    };
    let value = |one: &Subject| match (number.within(one.split), &number.source) {
        (Some(query), Source::Failures(_)) => reduced[&query][one.setting].complement(),
        (Some(query), _) => reduced[&query][one.setting],
        (None, _) => of_column(one.setting).unwrap_or(Reduced::gap(Gap::NoData, Statistic::Median)),
    };
    subjects.iter().map(value).collect()
}

fn notes(number: &Plotted, subjects: &[Subject], values: &[Reduced], slices: &[Slice]) -> Vec<String> {
    let marks = Vec::from_iter(subjects.iter().zip(values).map(|(one, value)| (one.label(|_| true), *value)));
    let first = subjects.first().and_then(|one| number.within(one.split));
    let slice = slices.iter().find(|slice| Some(&slice.query) == first.as_ref() && slice.in_settle().is_some());
    let of_settle = slice.and_then(|slice| Some(settle_note(&Column::of_slice(slice))? + "."));
    super::notes::of_marks(number, &marks).into_iter().chain(of_settle).collect()
}

pub(super) fn content<'a>(
    numbers: &Numbers,
    figure: &CustomFigure,
    subjects: &'a [Subject<'a>],
    settings: Option<&Settings>,
) -> Result<Content<'a>, Unanswered> {
    let slices = numbers.slices(&figure.queries())?;
    let reduced = BTreeMap::from_iter(slices.iter().map(|slice| (&slice.query, slice.reduced(numbers.rule))));
    let all = Vec::from_iter(figure.numbers().map(|number| (number, values(number, subjects, &reduced, settings))));
    let is_median = |one: &Reduced| one.value.is_ok() && one.statistic == Statistic::Median;
    if let Some((number, _)) = all.iter().find(|(number, own)| number.is_pooled() && own.iter().any(is_median)) {
        let error = InputError::new(format!("`{number}` is asked for, but its numbers are medians of the runs"));
        return Err(error.hint("leave out `pooled.`").into());
    }
    let (mut x, style, places) = match &figure.x {
        Abscissa::Dimension(dimension) => {
            let names = distinct(subjects.iter().map(|one| one.value(dimension)));
            let numeric = NumericAxis::of_labels(dimension.name(), &names);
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
        Abscissa::Number(x) => {
            (x.axis(), SeriesStyle::Dots, Vec::from_iter(all[figure.y.len()].1.iter().map(|it| estimate(x, it))))
        }
        Abscissa::Time | Abscissa::Values { .. } => unreachable!("series and distributions have no marks"),
    };
    if x.scale == Scale::Linear {
        x.scale = scale_of(places.iter().flatten().map(|(x, _)| *x).filter(|x| x.is_finite()));
    }
    let mut traces = Vec::new();
    for (y, (number, own)) in all.iter().take(figure.y.len()).enumerate() {
        for ((subject, place), value) in subjects.iter().zip(&places).zip(own) {
            let point = place.zip(estimate(number, value));
            let setting = settings.map(|_| subject.setting as u64);
            let point = point.map(|((x, x_interval), (y, y_interval))| Point {
                x,
                y,
                x_interval,
                y_interval,
                label: None,
                setting,
            });
            traces.push(Trace { y, subject, points: Vec::from_iter(point), shades: Vec::new() });
        }
    }
    let statistic = settings.filter(|all| all.seeds.1 > 1).map_or(String::new(), |settings| statistic(&all, settings));
    let notes = Vec::from_iter(all.iter().flat_map(|(number, own)| notes(number, subjects, own, &slices)));
    let notes = distinct(notes.iter().map(String::as_str));
    // Whoever takes only the data must learn of a value that is withheld although runs have one.
    let is_withheld = |slice: &Slice| {
        slice.settings.iter().zip(&reduced[&slice.query]).any(|(own, all)| {
            matches!(all.value, Err(Gap::Failures | Gap::TooFewSamples))
                && own.runs.iter().any(|run| run.value.number().is_some())
        })
    };
    let (notes, warnings) = if slices.iter().any(is_withheld) { (Vec::new(), notes) } else { (notes, Vec::new()) };
    Ok(Content { x, y: figure.y.clone(), style, traces, statistic, notes, warnings })
}

/// Describes the statistic behind the points and intervals, separately for each number if they differ.
fn statistic(all: &[(&Plotted, Vec<Reduced>)], settings: &Settings) -> String {
    let mut kinds: BTreeMap<String, Vec<String>> = BTreeMap::new();
    all.iter().for_each(|(number, own)| kinds.entry(settings.description(own)).or_default().push(number.to_string()));
    let sentences =
        kinds.iter().map(
            |(text, names)| if kinds.len() > 1 { format!("{}: {}", listed(names), lower(text)) } else { text.clone() },
        );
    Vec::from_iter(sentences).join(" ")
}
