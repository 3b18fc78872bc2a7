//! Plots t-visibility (Bailis et al. 2012): stale or fresh reads against the time since a write was acknowledged.

use std::collections::BTreeMap;

use dynamo_sim_campaign::harms::HarmKind::StaleReads;
use dynamo_sim_core::kernel::ln;
use dynamo_sim_core::measure::share::percent;
use dynamo_sim_plot::facets::{Dot, Facet, Facets, LabelPlacement, Line, LineKind};
use dynamo_sim_plot::figure::{Axis, Figure, NumberFormat, Panel, Point, Scale, SeriesStyle};
use dynamo_sim_plot::{Drawing, LegendEntry, LegendSymbol, facets};
use dynamo_sim_results::reader::{Row, RunFiles};

use super::common::{LINES_MAX, axis, finite_value, format_list, run_subtitle, series};
use super::harms::unseen_zero_note;
use super::levels::{self, Parameter, has_named_levels};
use super::settings::{Setting, Settings};
use crate::cell::{GUARANTEED, UNSEEN, ZERO_LABELS, zero_label_index};

pub(super) const NAME: &str = "visibility";
const TITLE: &str = "How soon a write becomes visible (t-visibility)";
/// A line ends where fewer than this number of reads are stale.
const STALE_READS_MIN: f64 = 10.0;
/// The minimum number of points in a curve.
const POINTS_MIN: usize = 5;
/// The time axis ends where the slowest line has fallen by this factor.
const DECAY_FACTOR: f64 = 100.0;
/// A line is extended into times with few stale reads while it is above this fraction of the figure's highest point. If
/// it ended that high, the rate would seem to stay at that level.
const EXTENSION_THRESHOLD: f64 = 0.1;
const ROWS_MAX: usize = 8;
/// How to get curves from a scenario that has none.
pub(super) const SPARSE_DATA_HINT: &str = "a curve needs at least five points (times since a write) with ten or more stale \
     reads each; to read at every time, give clients the mix `write_then_read` and a range of delays, such as \
     \"read_after\": {\"uniform\": {\"min\": \"0s\", \"max\": \"1s\"}}, and raise their rate if few reads are stale";

/// Returns the points of a curve. A point without a value interrupts the line where the curve is unknown.
fn points<'a>(rows: impl Iterator<Item = Row<'a>>) -> Vec<Point> {
    let mut points: Vec<Point> = Vec::new();
    for row in rows {
        let (Some(x), Some(y)) = (finite_value(&row, "after_ms"), finite_value(&row, "fresh")) else { continue };
        if let Some(previous) = points.last()
            && row.text("follows_gap") == "1"
        {
            points.push(Point { x: previous.x.midpoint(x), y: f64::NAN, ..Point::default() });
        }
        let y_interval = if has_band(&row) { finite_value(&row, "low").zip(finite_value(&row, "high")) } else { None };
        points.push(Point { x, y, y_interval, ..Point::default() });
    }
    points
}

/// Returns whether a row's interval can be shown. Intervals in result format 1 treat correlated reads as independent,
/// so they are too narrow.
fn has_band(row: &Row<'_>) -> bool {
    !row.text("independent").is_empty()
}

/// Returns whether the clients read back their writes, which they do in order to measure this figure.
pub(super) fn is_exact(settings: &Settings) -> bool {
    settings.files.staleness.rows().any(|row| row.text("independent") == "pairs")
}

/// Describes the confidence band for the caption.
fn describe_band<'a>(mut rows: impl Iterator<Item = Row<'a>>, symbol_name: &str) -> String {
    let Some(row) = rows.find(has_band) else { return String::new() };
    let level = percent(row.number("level").unwrap_or_default());
    match row.text("independent") {
        "pairs" => format!("{symbol_name}: exact {level} confidence interval."),
        unit => format!("{symbol_name}: {level} confidence interval, from the variation between {unit}."),
    }
}

pub(super) fn run_figure(run: &RunFiles) -> Option<Figure> {
    let points = Some(points(run.staleness.rows())).filter(|points| points.len() > 1)?;
    let y = Axis { most: Some(1.0), ..axis("Reads that see the write", Scale::Linear, NumberFormat::Percent) };
    Some(Figure {
        name: NAME.into(),
        title: TITLE.into(),
        about: run_subtitle(run, &describe_band(run.staleness.rows(), "Band")),
        x: axis("Time from the acknowledgement to the read (ms)", Scale::Log, NumberFormat::Milliseconds),
        panels: vec![Panel { title: String::new(), y, series: vec![series("", 0, SeriesStyle::Line, points)] }],
        shades: Vec::new(),
        notes: Vec::new(),
    })
}

/// Stale read rates over time, keyed by setting number.
type Curves = BTreeMap<usize, Vec<Dot>>;

/// Returns each curve up to the last time with at least `min_stale_reads` stale reads.
fn curves(settings: &Settings, min_stale_reads: f64) -> Curves {
    let mut curves = Curves::new();
    for setting in &settings.list {
        let rows = &setting.staleness;
        if let Some(last) = rows.iter().rposition(|row| stale_reads(row) >= Some(min_stale_reads)) {
            let points = points(rows[..=last].iter().copied());
            curves.insert(setting.number, points.iter().map(|fresh| dot(setting, fresh)).collect());
        }
    }
    curves
}

/// Returns whether no setting has a curve.
pub(super) fn is_sparse(settings: &Settings) -> bool {
    !settings.list.iter().any(has_curve_points)
}

/// Returns whether a setting has enough times with many stale reads for a curve.
fn has_curve_points(setting: &Setting) -> bool {
    setting.staleness.iter().filter(|row| stale_reads(row) >= Some(STALE_READS_MIN)).count() >= POINTS_MIN
}

fn stale_reads(row: &Row<'_>) -> Option<f64> {
    Some(((1.0 - finite_value(row, "fresh")?) * finite_value(row, "reads")?).round())
}

fn dot(setting: &Setting, fresh: &Point) -> Dot {
    let zero_band = if fresh.y >= 1.0 { Some(UNSEEN) } else { None };
    let y_interval =
        if zero_band.is_none() { fresh.y_interval.map(|(low, high)| (1.0 - high, 1.0 - low)) } else { None };
    Dot { zero_band, ..Point { x: fresh.x, y: 1.0 - fresh.y, y_interval, ..setting.point() }.into() }
}

/// Extends the lines that end high until they have dropped, even where few reads are stale.
fn extend_high_curves(settings: &Settings, curves: &mut Curves) {
    let high = EXTENSION_THRESHOLD * curves.values().flatten().map(|dot| dot.point.y).fold(0.0, f64::max);
    for setting in &settings.list {
        let Some(dots) = curves.get_mut(&setting.number) else { continue };
        for fresh in points(setting.staleness.iter().copied()) {
            let last = dots.iter().rfind(|dot| !dot.point.y.is_nan());
            if last.is_some_and(|last| last.point.x < fresh.x && last.point.y > high) {
                dots.push(dot(setting, &fresh));
            }
        }
    }
}

/// Plots stale reads on a logarithmic axis, so that very small rates are distinguishable.
pub(super) fn sweep_figure(settings: &Settings) -> Option<Facets> {
    let is_sparse = is_sparse(settings);
    if is_sparse && !settings.request.includes_sparse {
        return None;
    }
    let mut lines_by_setting = curves(settings, if is_sparse { 1.0 } else { STALE_READS_MIN });
    extend_high_curves(settings, &mut lines_by_setting);
    let mut rows =
        rows(settings, &lines_by_setting, if is_sparse { LineKind::ConnectedMarkers } else { LineKind::Band });
    let omitted = rows.split_off(rows.len().min(ROWS_MAX));
    let x_max = lines(&rows).filter_map(decay_time).reduce(f64::max)?;

    let mut notes = vec![if is_sparse {
        format!("Only individual points are shown: {SPARSE_DATA_HINT}.")
    } else {
        "Each line ends where fewer than ten reads are stale, or later if the stale-read rate is still high.".into()
    }];
    if !is_sparse && lines(&rows).flat_map(|line| &line.dots).any(|dot| dot.point.y.is_nan()) {
        notes.push("A line has a gap where fewer than ten reads began at that time.".into());
    }
    let omitted = lines(&omitted).filter_map(|line| settings.find(line.dots[0].point.setting? as usize));
    let omitted: Vec<String> = omitted.map(|setting| settings.label(setting)).collect();
    if !omitted.is_empty() {
        notes.push(format!("Not drawn: {}. Use --where to select them.", format_list(&omitted)));
    }
    notes.extend(unseen_zero_note(&settings.list.iter().collect::<Vec<_>>(), &[StaleReads]));
    let has_bands = !is_sparse && lines(&rows).flat_map(|line| &line.dots).any(|dot| dot.point.y_interval.is_some());
    let mut legend = missing_line_legend(settings, &lines_by_setting);
    if has_bands {
        legend.insert(0, LegendSymbol::Band.with_label("simulated, 95% CI"));
    }

    let band = describe_band(settings.files.staleness.rows(), if is_sparse { "Bars" } else { "Band" });
    let time = axis("Time since the write was acknowledged (ms)", Scale::Linear, NumberFormat::Milliseconds);
    let highest = lines(&rows).flat_map(|line| &line.dots).map(|dot| dot.point.y).fold(0.0, f64::max);
    Some(Facets {
        name: NAME.into(),
        title: TITLE.into(),
        subtitle: settings.subtitle_naming_axes(&format!("Reads pooled over all seeds. {band}")),
        x: vec![Axis { least: Some(0.0), most: (x_max > 0.0 && !is_sparse).then_some(x_max), ..time }],
        y: vec![Axis {
            most: (highest > 0.1).then_some(1.0),
            ..axis(settings.label_with_window("Stale reads", "all"), Scale::Log, NumberFormat::Percent)
        }],
        is_stacked: false,
        has_axis_per_panel: false,
        rows,
        zero_bands: ZERO_LABELS.map(String::from).into(),
        label_placement: LabelPlacement::AlongLine,
        legend,
        notes,
    })
}

/// Returns the time from which a line stays [`DECAY_FACTOR`] below its highest point, or else at which it ends.
fn decay_time(Line { dots, .. }: &Line) -> Option<f64> {
    let points: Vec<&Point> = dots.iter().map(|dot| &dot.point).filter(|point| !point.y.is_nan()).collect();
    let threshold = points.iter().map(|point| point.y).fold(0.0, f64::max) / DECAY_FACTOR;
    let last_above = points.iter().rposition(|point| point.y > threshold)?;
    let above = points[last_above];
    let Some(below) = points.get(last_above + 1) else { return Some(above.x) };
    if below.y == 0.0 {
        // The margin leaves room for the point's marker.
        return Some(below.x * 1.04);
    }
    Some(above.x + (below.x - above.x) * ln(above.y / threshold) / ln(above.y / below.y))
}

fn lines(rows: &[facets::PanelRow]) -> impl Iterator<Item = &Line> {
    rows.iter().flat_map(|row| &row.panels).flat_map(|panel| &panel.lines)
}

/// Builds one row per N, panel per W and line per R. Without such axes, consecutive settings share a panel.
fn rows<'a>(settings: &'a Settings<'a>, curves: &Curves, kind: LineKind) -> Vec<facets::PanelRow> {
    let has_curve = |setting: &&Setting| curves.get(&setting.number).is_some_and(|dots| !dots.is_empty());
    let visible: Vec<_> = settings.list.iter().filter(has_curve).collect();
    let groups = levels::groups(settings);
    if groups.is_empty() {
        return visible.chunks(LINES_MAX).map(|members| plain_row(settings, members, curves, kind)).collect();
    }

    let reads = Parameter::R.values(&visible);
    let mut rows = Vec::new();
    for mut group in groups {
        group.settings.retain(has_curve);
        for (_, with_n) in Parameter::N.group_settings(&group.settings) {
            let mut panels = Vec::new();
            for (w, with_w) in Parameter::W.group_settings(&with_n) {
                let lines = reads.iter().filter_map(|r| {
                    let setting = with_w.iter().find(|setting| Parameter::R.value_in(setting) == r)?;
                    let style = settings.styles.style_for(&[(Parameter::R.letter(), r)]);
                    Some(Line {
                        name: Parameter::R.label(r),
                        style,
                        is_pale: false,
                        kind,
                        dots: curves[&setting.number].clone(),
                    })
                });
                panels.push(Facet { title: Parameter::W.label(&w), lines: lines.collect(), ..Facet::default() });
            }
            let n = with_n[0].stored.n_label();
            let title = if group.label.is_empty() { n } else { format!("{}, {n}", group.label) };
            rows.push(facets::PanelRow { title, panels });
        }
    }
    rows
}

/// Builds a single panel with one line per member.
fn plain_row(settings: &Settings, members: &[&Setting], curves: &Curves, kind: LineKind) -> facets::PanelRow {
    let lines = members.iter().map(|setting| Line {
        name: if settings.axes.is_empty() { String::new() } else { settings.label_for_axes(setting, &settings.axes) },
        style: settings.style_for_axes(setting, &settings.axes),
        is_pale: false,
        kind,
        dots: curves[&setting.number].clone(),
    });
    facets::PanelRow { title: String::new(), panels: vec![Facet { lines: lines.collect(), ..Facet::default() }] }
}

/// Returns legend entries that explain why some settings have no line.
fn missing_line_legend(settings: &Settings, curves: &Curves) -> Vec<LegendEntry> {
    let measured: Vec<&Setting> = settings.list.iter().filter(|setting| setting.harm(StaleReads).is_some()).collect();
    let kinds = [(Some(GUARANTEED), "never stale"), (Some(UNSEEN), "none seen"), (None, "too few stale reads to plot")];
    let mut entries = Vec::new();
    for (zero, label) in kinds {
        let (members, others): (Vec<&Setting>, Vec<&Setting>) = measured.iter().partition(|setting| {
            let setting_zero = setting.harm_cell(StaleReads).and_then(|cell| cell.zero_meaning()).map(zero_label_index);
            setting_zero == zero && !curves.contains_key(&setting.number)
        });
        if members.is_empty() {
            continue;
        }

        let labels: Vec<_> = members.iter().map(|setting| settings.label(setting)).collect();
        let does_overlap_decide = members.iter().all(|setting| setting.quorums_overlap())
            && !others.iter().any(|setting| setting.quorums_overlap());
        let condition = if does_overlap_decide {
            if has_named_levels(&measured) { "if reads and writes overlap".into() } else { "if R+W>N".into() }
        } else if settings.only_quorums_vary {
            format!("with N/R/W = {}", format_list(&labels))
        } else {
            format!("with {}", format_list(&labels))
        };
        entries.push(LegendSymbol::None.with_label(format!("{label} {condition}")));
    }
    entries
}

/// Adds predictions as crosses to the `visibility` figure, within each line's time range. `predicted` maps a setting
/// number to pairs of time and stale read rate. Returns whether any were added.
pub fn add_predictions(drawing: &mut Drawing, predicted: &dyn Fn(usize) -> Vec<(f64, f64)>) -> bool {
    const MODEL: &str = "WARS model";
    const LIMIT: &str = "In the WARS model, every replica is one network delay away from the coordinator. When \
        replicas coordinate, as they do by default, the local replica has no delay, so the curves can differ widely. \
        `predict --ladder` shows by how much.";
    let figure = match drawing {
        Drawing::Facets(figure) if figure.name == NAME => figure,
        _ => return false,
    };
    let crosses = |line: &Line| {
        let Point { x: end, setting, .. } =
            line.dots.iter().rfind(|dot| dot.zero_band.is_none() && line.kind != LineKind::Crosses)?.point;
        let points = predicted(setting? as usize).into_iter().filter(|(x, _)| *x <= end);
        let dots: Vec<Dot> = points.map(|(x, y)| Point { x, y, setting, ..Point::default() }.into()).collect();
        if dots.is_empty() {
            return None;
        }
        Some(Line { name: MODEL.into(), style: line.style, is_pale: false, kind: LineKind::Crosses, dots })
    };
    let mut is_added = false;
    for panel in figure.panels_mut() {
        let added: Vec<Line> = panel.lines.iter().filter_map(crosses).collect();
        is_added |= !added.is_empty();
        panel.lines.extend(added);
    }
    if is_added {
        figure.legend.insert(figure.legend.len().min(1), LegendSymbol::Cross.with_label(MODEL));
        figure.notes.push(LIMIT.into());
    }
    is_added
}
