//! Builds topic figures: selects a topic's metrics and shows them in a scorecard.

use dynamo_sim_campaign::statistics::{Cell, Statistic};
use dynamo_sim_core::check::QueryFilter;
use dynamo_sim_core::measure::humanize::{compact_number, pluralize};
use dynamo_sim_core::measure::{Kind as MetricKind, Metric, Topic};
use dynamo_sim_plot::scorecard::{Cell as Bar, Column, Scorecard, ScorecardRow};
use dynamo_sim_results::lookup::{LookupError, MetricReader};
use dynamo_sim_results::{Column as StoredColumn, hide_idle};
use dynamo_sim_scenario::show::{CustomFigure, FigureKind, FigureOptions, XAxis, collect_successes, parse_topic};

use super::Subject;
use super::values::Values;
use crate::figures::common::{format_list, sanitize_file_name};
use crate::figures::criteria::{bar_scale_max, metric_bar};
use crate::figures::scorecard::ROWS_MAX;
use crate::figures::settings::Settings;
use crate::scope_labels::{describe_filters, hidden_zero_labels};

/// Removes from `figure` the metrics of each topic that the results lack or that are uninformative. Returns a column
/// for every topic metric that the results have, including the uninformative ones.
pub(super) fn remove_idle_metrics(
    figure: &mut CustomFigure,
    numbers: &MetricReader,
) -> Result<Vec<StoredColumn>, LookupError> {
    let mut columns = Vec::new();
    let mut idle = Vec::new();
    for range in figure.topics.clone() {
        let mut attempts = Vec::new();
        for index in range.clone() {
            let queries: Vec<_> = figure.splits.iter().filter_map(|split| figure.y[index].query_for(split)).collect();
            if figure.x == XAxis::Time
                && let Err(error) = numbers.series(&queries)
            {
                attempts.push(Err(error));
                continue;
            }
            attempts.push(numbers.slices(&queries).map(|slices| (index, StoredColumn::from_slices(&slices))));
        }
        let (indices, mut stored): (Vec<usize>, Vec<StoredColumn>) = collect_successes(attempts)?.into_iter().unzip();
        hide_idle(&mut stored);

        let visible = indices.into_iter().zip(&stored).filter(|(_, column)| !column.is_hidden);
        let visible: Vec<_> = visible.map(|(index, _)| index).collect();
        idle.extend(range.filter(|index| !visible.contains(index)));
        columns.extend(stored);
    }
    for index in idle.into_iter().rev() {
        figure.y.remove(index);
    }
    Ok(columns)
}

/// Returns the topic if the options name exactly one and do not specify the figure's layout.
pub(super) fn single_topic(options: &FigureOptions) -> Option<Topic> {
    let [y] = &options.y[..] else { return None };
    let has_kind = !matches!(options.kind(), Ok(FigureKind::Markers));
    let has_layout = options.x.is_some() || options.by.is_some() || has_kind || !options.baseline.is_empty();
    if has_layout { None } else { parse_topic(y).map(|(topic, _)| topic) }
}

/// Builds a scorecard with one row per setting and one column per metric, since the metrics share no unit or scale.
pub(super) fn scorecard(
    topic: Topic,
    numbers: &MetricReader,
    settings: Option<&Settings>,
    figure: &CustomFigure,
    subjects: &[Subject],
    stored: &[StoredColumn],
) -> Result<Scorecard, LookupError> {
    let values = Values::new(numbers, figure, subjects, settings)?;
    let has_seeds = settings.is_some_and(|settings| settings.seed_count_range.1 > 1);
    let mut rows = settings.map_or_else(|| vec![ScorecardRow::default()], empty_rows);

    let mut columns = Vec::new();
    for (quantity, cells) in figure.y.iter().zip(&values.absolute) {
        let metric = quantity.metric().expect("a topic has only metrics");
        let bars: Vec<Bar> = cells.iter().take(ROWS_MAX).map(|cell| metric_bar(cell, metric.unit())).collect();
        columns.push(Column {
            title: topic.heading(metric).map_or_else(|| metric.label(), String::from),
            details: details(metric, cells, has_seeds),
            bounds: Vec::new(),
            // A single run has nothing to compare a bar with.
            bar_max: settings.and(bar_scale_max(&bars, None)),
        });
        for (row, bar) in rows.iter_mut().zip(bars) {
            row.cells.push(bar);
        }
    }

    let narrow = &figure.y[0].narrow;
    Ok(Scorecard {
        name: sanitize_file_name(&format!("{}{narrow}", topic.name())),
        title: title(topic, narrow, settings),
        subtitle: settings.map(|settings| settings.files.values.shown_about().into()).unwrap_or_default(),
        label_headings: settings.map(Settings::label_headings).unwrap_or_default(),
        columns,
        rows,
        notes: notes(numbers, settings, stored, has_seeds),
    })
}

fn empty_rows(settings: &Settings) -> Vec<ScorecardRow> {
    let rows = settings.list.iter().take(ROWS_MAX).map(|setting| ScorecardRow {
        labels: settings.label_parts(setting),
        setting: Some(setting.number as u64),
        ..ScorecardRow::default()
    });
    rows.collect()
}

fn title(topic: Topic, narrow: &QueryFilter, settings: Option<&Settings>) -> String {
    let mut parts = vec![topic.title().to_string()];
    parts.extend(describe_filters(narrow));
    if let Some(settings) = settings
        && settings.list.len() > 1
    {
        parts.push(format!("by {}", settings.varied_axes_label()));
    }
    parts.join(" ")
}

fn details(metric: &Metric, cells: &[Cell], has_seeds: bool) -> Vec<String> {
    let mut lines = Vec::new();
    if matches!(metric.per_window(), Metric::MaxOverMean(_)) {
        lines.push("max node / mean".into());
    }
    if has_seeds {
        let statistic = match cells.iter().map(|cell| cell.statistic).max() {
            Some(Statistic::Mean) if metric.kind() == MetricKind::Count => "per run",
            Some(Statistic::Mean) => "mean across runs",
            Some(Statistic::Pooled) => "pooled across runs",
            Some(Statistic::Median) | None => "median across runs",
        };
        lines.push(statistic.into());
    }
    lines
}

fn notes(numbers: &MetricReader, settings: Option<&Settings>, stored: &[StoredColumn], has_seeds: bool) -> Vec<String> {
    let lines = if numbers.has_mean_intervals {
        "Thin lines are confidence intervals."
    } else if has_seeds {
        "Thin lines show the range across seeds for \"per run\" and \"mean across runs\", and confidence intervals \
         otherwise."
    } else {
        ""
    };
    let mut notes = vec![super::build_subtitle(numbers, settings, lines)];
    notes.extend(settings.into_iter().flat_map(Settings::warnings));
    let zeros = hidden_zero_labels(stored);
    if !zeros.is_empty() {
        notes.push(format!("Not drawn because always zero: {}.", format_list(&zeros)));
    }
    for column in stored {
        if let (Some(query), Some(settle_value)) = (column.query(), column.in_settle) {
            notes.push(format!(
                "Not counted because they occurred after the load ended: up to {} more {}.",
                compact_number(settle_value),
                query.metric.label()
            ));
        }
    }
    if let Some(settings) = settings
        && settings.list.len() > ROWS_MAX
    {
        notes.push(format!(
            "Not drawn: {}; use --where to select them.",
            pluralize(settings.list.len() - ROWS_MAX, "more setting")
        ));
    }
    notes
}
