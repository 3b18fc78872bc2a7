//! Builds custom figures of any stored metric: by window, client group or region, and over time.

mod baseline;
mod cells;
mod default_table;
mod distributions;
mod notes;
mod outages;
mod over_time;
pub(super) mod overview;
mod panels;
mod points;
mod topics;
mod values;
mod zeros;

use dynamo_sim_core::check::QueryFilter;
use dynamo_sim_data::InputError;
use dynamo_sim_plot::Drawing;
use dynamo_sim_plot::figure::{Axis, Figure, Point, SeriesStyle, Shade};
use dynamo_sim_plot::grids::Grids;
use dynamo_sim_plot::table::Table;
use dynamo_sim_results::lookup::{LookupError, MetricReader, ResultFiles};
use dynamo_sim_results::reader::Results;
use dynamo_sim_scenario::show::{CustomFigure, Dimension, FigureKind, FigureOptions, PlottedQuantity, Split, XAxis};
use panels::Layout;
use values::Values;

use super::common::{distinct, format_list, lowercase_first, run_subtitle, sanitize_file_name};
use super::metric_labels::RELATIVE_TO;
use super::request::Request;
use super::settings::{Settings, qualified_axis_name};
use super::styles::Styles;
use crate::figures::metric_labels::QuantityLabels;

/// The source of one line or point: a setting, restricted to one window, client group or region if the figure draws
/// those separately.
struct Subject<'a> {
    setting: usize,
    split: &'a Split,
    /// The subject's value on each axis that varies or that the figure names, followed by its values in `split`.
    values: Split,
}

/// The points of one metric for one subject.
struct Trace<'a> {
    /// The index of the metric in [`Content::y`].
    y: usize,
    subject: &'a Subject<'a>,
    points: Vec<Point>,
    shades: Vec<Shade>,
}

/// The data of a figure before it is arranged in panels.
struct Content<'a> {
    x: Axis,
    /// The requested metrics, followed by explanatory ones that are drawn if there is room.
    y: Vec<PlottedQuantity>,
    /// The label of the baseline, if the points are ratios.
    baseline: Option<String>,
    style: SeriesStyle,
    traces: Vec<Trace<'a>>,
    /// A description of the points and their intervals.
    description: String,
    notes: Vec<String>,
    /// The notes that are also printed when the figure is written.
    warnings: Vec<String>,
    /// The notes on unfinished values.
    unfinished_notes: Vec<String>,
}

impl Subject<'_> {
    fn value(&self, dimension: &Dimension) -> &str {
        self.values.iter().find(|(other, _)| other == dimension).map_or("", |(_, value)| value)
    }

    /// Formats the subject's values on the selected dimensions, as in `r=quorum, us`.
    fn label(&self, is_selected: impl Fn(&Dimension) -> bool) -> String {
        let parts =
            self.values.iter().filter(|(dimension, _)| is_selected(dimension)).map(
                |(dimension, value)| match dimension {
                    Dimension::Axis(_) => format!("{}={value}", dimension.name()),
                    _ => value.clone(),
                },
            );
        Vec::from_iter(parts).join(", ")
    }
}

/// Builds a custom figure, and returns it with its warnings.
pub fn custom_figure(
    results: &Results,
    request: &Request,
    options: &FigureOptions,
) -> Result<(Drawing, Vec<String>), LookupError> {
    let Results::Sweep(sweep) = results else {
        return build_drawing(&MetricReader::new(results.into()), None, options, true);
    };
    let settings = Settings::new(sweep, request);
    build_drawing(&settings.numbers, Some(&settings), options, true)
}

/// Builds a custom figure of a sweep, whose warnings are among its notes.
pub(super) fn sweep_drawing(settings: &Settings, options: &FigureOptions) -> Result<Drawing, LookupError> {
    Ok(build_drawing(&settings.numbers, Some(settings), options, true)?.0)
}

/// Plots one metric of a sweep as a plain chart.
pub(super) fn chart(settings: &Settings, y: &str, x: &str, by: Option<&str>) -> Result<Figure, LookupError> {
    let options =
        FigureOptions { y: vec![y.into()], x: Some(x.into()), by: by.map(String::from), ..FigureOptions::default() };
    let (Drawing::Chart(chart), _) = build_drawing(&settings.numbers, Some(settings), &options, false)? else {
        unreachable!("facets were not allowed")
    };
    Ok(chart)
}

fn build_drawing(
    numbers: &MetricReader,
    settings: Option<&Settings>,
    options: &FigureOptions,
    allows_facets: bool,
) -> Result<(Drawing, Vec<String>), LookupError> {
    let selected = settings.map_or(vec![0], |settings| settings.list.iter().map(|setting| setting.number).collect());
    let values = numbers.settings();
    let selected: Vec<_> = selected.into_iter().filter_map(|number| Some((number, *values.get(number)?))).collect();
    // Each axis with its number of values among the selected settings.
    let mut axes = Vec::new();
    for (index, (name, _)) in values.first().copied().unwrap_or_default().iter().enumerate() {
        let labels = selected.iter().filter_map(|(_, labels)| Some(labels.get(index)?.1.as_str()));
        axes.push((name.as_str(), distinct(labels).len()));
    }

    let (mut options, omitted_note) = with_default_columns(options, numbers, settings, &axes)?;
    let sole_topic = topics::single_topic(&options);
    if sole_topic.is_some() && axes.is_empty() {
        // A topic such as `hints` is drawn as a scorecard, which needs no x-axis. Parse the options as those of a
        // table, which needs none either.
        options.kind = Some("table".into());
    }
    let mut figure = CustomFigure::from_options(&options, &axes, &numbers.parts)
        .map_err(|(option, error)| error.field(format!("--{option}")))?;
    let topic_columns = topics::remove_idle_metrics(&mut figure, numbers)?;
    let mut subjects = Vec::new();
    for (setting, setting_values) in selected {
        let labels = label_values(&figure, setting_values, &axes);
        subjects.extend(figure.splits.iter().map(|split| Subject {
            setting,
            split,
            values: [&labels[..], split].concat(),
        }));
    }
    if let Some(topic) = sole_topic {
        return Ok((
            Drawing::Scorecard(topics::scorecard(topic, numbers, settings, &figure, &subjects, &topic_columns)?),
            Vec::new(),
        ));
    }

    let (mut drawing, mut warnings) = match figure.kind {
        FigureKind::Heatmap | FigureKind::Table => table_or_heatmap(numbers, settings, &figure, &subjects)?,
        FigureKind::Markers | FigureKind::Bars => {
            let is_plain = options.window.is_none() && options.name.is_empty() && figure.kind == FigureKind::Markers;
            let stored_file_name = match settings {
                Some(settings) if is_plain => name_from_columns(&figure, settings),
                _ => None,
            };
            chart_or_facets(numbers, settings, &figure, &subjects, stored_file_name, allows_facets)?
        }
    };

    if let Some(settings) = settings {
        zeros::assign_zero_bands(&mut drawing, &figure, settings);
    }
    if let Some(note) = omitted_note {
        *drawing.name_mut() = "table".into();
        if !note.is_empty() {
            warnings.push(note);
        }
    }
    if !figure.baseline.is_empty() {
        let values = figure.baseline.iter().map(|(_, value)| value.as_str()).collect::<Vec<_>>().join(" ");
        *drawing.name_mut() += &format!("-{}", sanitize_file_name(&format!("relative to {values}")));
    }
    Ok((drawing, warnings))
}

/// Returns the axis values that label a setting's points. `axes` has each axis's number of plotted values.
fn label_values(figure: &CustomFigure, values: &[(String, String)], axes: &[(&str, usize)]) -> Split {
    let mut labels = Vec::new();
    for ((axis, value), (_, count)) in values.iter().zip(axes) {
        let axis = Dimension::Axis(axis.clone());
        // An axis named by `by` or `x` stays in the label even if `where` leaves it a single value. The remaining line
        // then keeps its name, and thus its style.
        let is_requested = figure.by.as_ref() == Some(&axis) || figure.x == XAxis::Dimension(axis.clone());
        if *count > 1 || is_requested {
            labels.push((axis, value.clone()));
        }
    }
    labels
}

/// If `options` name no metrics, fills in the columns of the terminal output. The second value is `Some` if that
/// succeeded. It holds a note listing the columns that the table cannot include, or an empty string if there are none.
fn with_default_columns(
    options: &FigureOptions,
    numbers: &MetricReader,
    settings: Option<&Settings>,
    axes: &[(&str, usize)],
) -> Result<(FigureOptions, Option<String>), InputError> {
    if !options.y.is_empty() {
        return Ok((options.clone(), None));
    }
    let names = match (numbers.files, settings) {
        (ResultFiles::Run(run), _) => default_table::run_names(&run.values.columns),
        (_, settings) => settings.map(default_table::sweep_names).unwrap_or_default(),
    };
    let (y, rejected): (Vec<_>, Vec<_>) = names.into_iter().partition(|name| {
        CustomFigure::from_options(&FigureOptions { y: vec![name.clone()], ..options.clone() }, axes, &numbers.parts)
            .is_ok()
    });
    match (&y[..], &rejected[..]) {
        ([], []) => Err(InputError::new("these results have no default table").hint("select metrics with --y")),
        // Every metric was rejected, so another option must be at fault. Keep the metrics, so that the caller reports
        // that error.
        ([], _) => Ok((FigureOptions { y: rejected, ..options.clone() }, None)),
        (_, []) => Ok((FigureOptions { y, ..options.clone() }, Some(String::new()))),
        _ => Ok((
            FigureOptions { y, ..options.clone() },
            Some(format!(
                "Omitted, because one of the given options does not apply to them: {}. Select one with --y to see why.",
                format_list(&rejected)
            )),
        )),
    }
}

fn build_subtitle(numbers: &MetricReader, settings: Option<&Settings>, statistic: &str) -> String {
    match (numbers.files, settings) {
        (ResultFiles::Run(run), _) => run_subtitle(run, statistic),
        (_, settings) => settings.map(|settings| settings.subtitle(statistic)).unwrap_or_default(),
    }
}

fn table_or_heatmap(
    numbers: &MetricReader,
    settings: Option<&Settings>,
    figure: &CustomFigure,
    subjects: &[Subject],
) -> Result<(Drawing, Vec<String>), LookupError> {
    let values = Values::new(numbers, figure, subjects, settings)?;
    let (name, title) = name_and_title(numbers, figure, values.relative.as_ref().map(|(label, _)| label));
    let about = build_subtitle(numbers, settings, &values.description);
    let notes = [&values.warnings[..], &values.notes].concat();
    let drawing = if figure.kind == FigureKind::Table {
        Drawing::Table(Table {
            name,
            title,
            subtitle: about,
            notes,
            ..cells::table(figure, subjects, &values, settings.is_some())
        })
    } else {
        let grids = cells::heatmap(figure, subjects, &values)?;
        Drawing::Grids(Grids { name, title, subtitle: about, notes: [notes, grids.notes.clone()].concat(), ..grids })
    };
    Ok((drawing, values.warnings))
}

/// Builds a chart or facets. `stored_file_name` is set if the figure plots columns of a stored table.
fn chart_or_facets(
    numbers: &MetricReader,
    settings: Option<&Settings>,
    figure: &CustomFigure,
    subjects: &[Subject],
    stored_file_name: Option<String>,
    allows_facets: bool,
) -> Result<(Drawing, Vec<String>), LookupError> {
    let mut content = match figure.x {
        XAxis::Time => over_time::content(numbers, figure, subjects)?,
        XAxis::Values { is_tail } => distributions::build_content(numbers, figure, subjects, is_tail)?,
        _ => points::content(Values::new(numbers, figure, subjects, settings)?, figure, subjects, settings.is_some()),
    };
    let has_one_unit = figure.y.iter().all(|y| y.unit() == figure.y[0].unit()) || content.baseline.is_some();
    if figure.x == XAxis::Quantities && !has_one_unit {
        let error = InputError::new("side-by-side bars must all have the same unit").field("--y");
        return Err(error
            .hint("use --baseline to plot ratios, or set --x to a sweep axis to get one panel per unit")
            .into());
    }

    // Users' scripts rely on the figure's file if it plots a stored column, or a metric that was measured but withheld,
    // for example because of failures. Such a figure is written even if it has notes but no points.
    let is_stored_column = allows_facets && stored_file_name.is_some();
    let is_measured_but_withheld = figure.x != XAxis::Time && !content.warnings.is_empty();
    let is_required = is_stored_column || is_measured_but_withheld;
    let may_be_empty = is_required && !subjects.is_empty() && content.baseline.is_none();
    let has_value = content.traces.iter().flat_map(|trace| &trace.points).any(|point| point.y.is_finite());
    if !has_value && !may_be_empty {
        return Err(empty_figure_error(figure, &content).into());
    }

    let about = build_subtitle(numbers, settings, &content.description);
    let (name, title) = name_and_title(numbers, figure, content.baseline.as_ref());

    // The figure shows the warnings as its first notes.
    let mut warnings = std::mem::take(&mut content.warnings);
    let unfinished: Vec<_> =
        content.notes.iter().filter(|note| content.unfinished_notes.contains(note)).cloned().collect();
    content.notes.splice(..0, warnings.clone());
    // Notes on unfinished durations become warnings too, since the exported data lacks notes.
    warnings.extend(unfinished);

    let is_joined = is_stored_column && content.style == SeriesStyle::Line;
    let layout = if is_joined {
        Layout::Connected
    } else if allows_facets {
        Layout::Auto
    } else {
        Layout::Chart
    };
    let run_styles = settings.is_none().then(|| Styles::new(numbers, Vec::new()));
    let styles = settings.map(|settings| &settings.styles).or(run_styles.as_ref()).expect("one of the two is there");
    Ok((panels::arrange(figure, content, styles, [stored_file_name.unwrap_or(name), title, about], layout), warnings))
}

fn empty_figure_error(figure: &CustomFigure, content: &Content) -> InputError {
    let notes = if figure.x == XAxis::Time { &[][..] } else { &content.notes };
    let sentences = content.warnings.iter().chain(notes);
    let reasons: Vec<_> = sentences.map(|sentence| lowercase_first(sentence.trim_end_matches('.'))).collect();
    let hint = if reasons.is_empty() { "no run has enough data for this metric".into() } else { reasons.join("; ") };
    InputError::new(format!("cannot plot `{}`", figure.y[0])).hint(hint)
}

/// Returns the file name for a plot of one `summary.csv` or `windows.csv` column against an axis or another column. It
/// uses the column names, including their units.
fn name_from_columns(figure: &CustomFigure, settings: &Settings) -> Option<String> {
    let ([y], None | Some(Dimension::Axis(_))) = (&figure.y[..], &figure.by) else { return None };
    let x = match &figure.x {
        XAxis::Dimension(Dimension::Axis(axis)) => axis.clone(),
        XAxis::Quantity(x) => stored_name(x, settings)?,
        _ => return None,
    };
    Some(sanitize_file_name(&format!("{}-against-{x}", stored_name(y, settings)?)))
}

/// Returns a metric's column name, if the sweep's tables have it.
fn stored_name(metric: &PlottedQuantity, settings: &Settings) -> Option<String> {
    let QueryFilter { window, client: None, nodes: None, step: None } = &metric.narrow else { return None };
    let cells = settings.numbers.column(&metric.column, window.as_deref().unwrap_or("all"));
    let is_stored = match window {
        Some(_) => cells.iter().any(|cell| cell.magnitude().is_some()),
        None => settings.numbers.column_names().contains(&metric.column),
    };
    is_stored.then(|| format!("{}{}", metric.column, metric.narrow))
}

fn name_and_title(numbers: &MetricReader, figure: &CustomFigure, baseline: Option<&String>) -> (String, String) {
    let (x, x_label) = match &figure.x {
        XAxis::Values { is_tail: true } => ("tail".into(), "in the tail".into()),
        XAxis::Values { .. } => ("cdf".into(), "as a CDF".into()),
        XAxis::Quantities => Default::default(),
        XAxis::Time => ("over-time".into(), "over time".into()),
        XAxis::Dimension(x @ Dimension::Axis(axis)) => {
            (format!("against-{}", x.name()), format!("vs. {}", qualified_axis_name(numbers, axis)))
        }
        XAxis::Dimension(x) => (format!("against-{}", x.name()), format!("vs. {}", x.name())),
        XAxis::Quantity(x) => (format!("against-{x}"), format!("vs. {}", lowercase_first(&x.label()))),
    };
    let by = figure.by.as_ref().map_or(String::new(), |by| format!(", by {}", by.name()));
    let y = figure.y.iter().map(PlottedQuantity::to_string);
    let labels = figure.y.iter().enumerate().map(|(index, y)| (index, label_for_x_axis(&figure.x, y.label())));
    let labels: Vec<_> = labels.map(|(index, label)| if index > 0 { lowercase_first(&label) } else { label }).collect();
    let subject = match &labels[..] {
        [first, other] => format!("{first} and {other}"),
        many => format_list(many),
    };
    // File systems limit the length of a name.
    let y: String = Vec::from_iter(y).join(" ").chars().take(120).collect();
    let kind = match figure.kind {
        FigureKind::Markers => "",
        FigureKind::Bars => "bars",
        FigureKind::Heatmap => "heatmap",
        FigureKind::Table => "table",
    };
    // A table's column headings already name its metrics, so its title need not list three or more. A single metric is
    // named with its unit, which the headings lack if they are the values of an axis.
    let subject = match (figure.kind, &figure.y[..]) {
        (FigureKind::Table, [only]) => only.axis().label,
        (FigureKind::Table, [_, _, _, ..]) => "Results by setting".into(),
        _ => subject,
    };
    let relative = baseline.map_or(String::new(), |baseline| format!("{RELATIVE_TO}{baseline}"));
    (
        sanitize_file_name(&format!("{y} {x}{by} {kind}")),
        format!("{}{by}{relative}", format!("{subject} {x_label}").trim_end()),
    )
}

/// Drops "at the end" on a time axis, where the metric is the level at each time.
fn label_for_x_axis(x: &XAxis, label: String) -> String {
    if *x == XAxis::Time { label.replacen(" at the end", "", 1) } else { label }
}
