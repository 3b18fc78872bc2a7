//! What a choice of N, R and W buys and costs: latency, staleness and availability of every setting.

use super::common::{
    Estimate, MOST_SERIES, OPERATIONS, axis, capital, distinct, finite, metric_axis, series, tail_latency,
};
use super::common::{failing, lower, value_label, window_words, with_interval};
use super::harms::{pooled, zero_note};
use super::settings::{Setting, Settings};
use crate::campaign::advice::harms::HarmKind;
use crate::kernel::sort;
use crate::plot::figure::{self, Axis, Figure, Form, Mark, Panel, Point, Scale, Series};
use crate::results::reader::Row;

/// More labels than these make nothing clearer: then only the settings that are not dominated have one.
const MOST_LABELS: usize = 30;

/// A setting and its point in a panel.
type Placed<'a> = (&'a Setting<'a>, Point);

/// The tail of the latency of one kind of operation against each harm that occurs. Without any, the latency of gets is
/// drawn against that of puts.
pub fn trade_off(settings: &Settings, op: &str) -> Option<Figure> {
    let window = settings.frontier.as_ref()?.window;
    let latency = tail_latency(settings, op, window)?;
    let placed = |height: &dyn Fn(&Setting) -> Option<Estimate>| {
        let place = |setting| {
            let (y, y_interval) = height(setting)?;
            let (x, x_interval) = with_interval(setting.medians(window)?, &latency)?;
            let label = settings.label(setting) + if setting.is_answer { " (answer)" } else { "" };
            Some((setting, Point { x, y, x_interval, y_interval, label: Some(label), ..setting.point() }))
        };
        Some(settings.list.iter().filter_map(place).collect::<Vec<Placed>>()).filter(|placed| placed.len() > 1)
    };
    let (mut drawn, mut kinds) = (Vec::new(), Vec::new());
    for kind in HarmKind::ALL {
        let harmed = placed(&|setting| setting.harm(kind).map(pooled));
        if let Some(placed) = harmed.filter(|placed| placed.iter().any(|(_, point)| point.y > 0.0)) {
            drawn.push((axis(capital(kind.words()), Scale::Log, Form::Percent), placed));
            kinds.push(kind);
        }
    }
    let mut against: Vec<&str> = kinds.iter().map(|kind| kind.words()).collect();
    let mut notes = vec![format!("Latency is measured {}.", window_words(window))];
    notes.extend(failing(settings, window, &latency));
    let harms = || settings.list.iter().flat_map(|setting| &setting.harms);
    if drawn.is_empty() {
        let writes = tail_latency(settings, "put", window).filter(|_| op == "get")?;
        let placed = placed(&|setting| with_interval(setting.medians(window)?, &writes))?;
        drawn.push((metric_axis(&writes, Scale::Log), placed));
        against.push("latency of puts");
        notes.extend(failing(settings, window, &writes));
        notes.extend(zero_note(harms()).map(|zeros| format!("Lost writes, stale reads and failures are 0. {zeros}")));
    } else {
        notes.push("Shares are pooled over all runs, with 95 % confidence intervals.".into());
        notes.extend(zero_note(harms().filter(|harm| kinds.contains(&harm.kind))));
    }
    if settings.list.iter().any(|setting| setting.dominated_by.is_some()) {
        notes.push("Hollow: another setting Pareto-dominates it and has at least as many copies.".into());
    }
    let panel = |(y, placed): &(Axis, Vec<Placed>)| Panel {
        title: String::new(),
        y: y.clone(),
        series: dots(settings, placed),
    };
    let mut panels: Vec<Panel> = drawn.iter().map(panel).collect();
    let first: Vec<(f64, f64)> = drawn[0].1.iter().map(|(_, point)| (point.x, point.y)).collect();
    let best: Vec<(f64, f64)> = frontier(&first).into_iter().map(|at| first[at]).collect();
    if best.len() > 1 {
        notes.push("Dashed: no setting lies to the left of it and below.".into());
    }
    panels[0].series.insert(0, stairs(&best));
    let last = against.pop()?;
    let against = if against.is_empty() { last.into() } else { format!("{} and {last}", against.join(", ")) };
    Some(Figure {
        name: format!("trade-off-{op}"),
        title: format!("Latency of {op}s against {against}"),
        about: settings.about_labelled(&format!("Latency: {}", lower(&settings.of_column(&latency)))),
        x: metric_axis(&latency, Scale::Log),
        panels,
        shades: Vec::new(),
        notes,
    })
}

/// A dot a setting, with a colour for each value on one axis; those that are dominated are pale.
fn dots(settings: &Settings, placed: &[Placed]) -> Vec<Series> {
    let color_axis = color_axis(settings);
    let optimal = placed.iter().filter(|(setting, _)| setting.dominated_by.is_none()).count();
    let mut drawn = Vec::new();
    for (color, value) in distinct(placed.iter().map(|(setting, _)| setting.value(&color_axis))).iter().enumerate() {
        // With one axis the labels say it all.
        let name = if settings.axes.len() < 2 { String::new() } else { value_label(&color_axis, value) };
        for pale in [true, false] {
            let is_own =
                |setting: &Setting| setting.value(&color_axis) == value && setting.dominated_by.is_some() == pale;
            let has_labels = placed.len() <= MOST_LABELS || !pale && optimal <= MOST_LABELS;
            let point = |(setting, point): &Placed| {
                let label = point.label.clone().filter(|_| has_labels || setting.is_answer && setting.rank == 0);
                Point { label, ..point.clone() }
            };
            let own: Vec<Point> = placed.iter().filter(|(setting, _)| is_own(setting)).map(point).collect();
            if !own.is_empty() {
                drawn.push(Series { pale, ..series(name.clone(), color, Mark::Dots, own) });
            }
        }
    }
    drawn
}

/// N if it varies, else the first axis with few enough values; empty if there is none.
fn color_axis(settings: &Settings) -> String {
    let few = |axis: &&String| settings.has_colors_for(axis);
    let n = settings.axes.iter().find(|axis| *axis == "n").filter(few);
    n.or_else(|| settings.axes.iter().find(few)).cloned().unwrap_or_default()
}

/// Which points nothing beats: no other is as small in both and smaller in one. By growing x, then y; of equal ones the
/// first.
pub fn frontier(points: &[(f64, f64)]) -> Vec<usize> {
    let mut order: Vec<usize> = (0..points.len()).collect();
    sort::by(&mut order, |a, b| {
        let (a, b) = (points[*a], points[*b]);
        a.0.total_cmp(&b.0).then(a.1.total_cmp(&b.1))
    });
    let mut least = f64::INFINITY;
    let is_new_least = |at: &usize| {
        let is_less = points[*at].1 < least;
        least = least.min(points[*at].1);
        is_less
    };
    order.into_iter().filter(is_new_least).collect()
}

/// The frontier as stairs: to the right at the same height, then down.
fn stairs(best: &[(f64, f64)]) -> Series {
    let points = figure::stairs(best).into_iter().map(|(x, y)| Point { x, y, ..Point::default() });
    series("", MOST_SERIES - 1, Mark::Dashed, points.collect())
}

/// Windows that are no fault's and no phase's.
const OTHER_WINDOWS: [&str; 6] = ["all", "before", "after", "settle", "during", "warmup"];

fn is_fault(window: &str) -> bool {
    !OTHER_WINDOWS.contains(&window)
}

/// The window of a fault in which a share is least.
fn worst<'a>(setting: &Setting<'a>, column: &str) -> Option<Row<'a>> {
    let rows = setting.windows.iter().copied().filter(|row| is_fault(row.text("window")));
    let with_value = rows.filter_map(|row| Some((finite(&row, column)?, row)));
    with_value.min_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, row)| row)
}

/// Success of every setting in the window where it is worst.
pub fn availability(settings: &Settings) -> Option<Figure> {
    let sweep = settings.files;
    let y = settings.as_axis()?;
    let windows = distinct(sweep.windows.rows().map(|row| row.text("window")).filter(|window| is_fault(window)));
    let mut drawn: Vec<Series> = Vec::new();
    for (color, op) in OPERATIONS.iter().enumerate() {
        let column = format!("{op}.success");
        let mut points = Vec::new();
        for (at, setting) in settings.list.iter().enumerate() {
            let Some(row) = worst(setting, &column) else { continue };
            let Some((x, x_interval)) = with_interval(&row, &column) else { continue };
            let place = (x, at as f64);
            let window = row.text("window");
            // Where nearly all succeed it does not matter when the others were.
            let is_worth_it = windows.len() > 1 && x < 0.999 && !is_said(&drawn, place, window);
            let label = is_worth_it.then(|| window.to_string());
            points.push(Point { x, y: at as f64, x_interval, label, ..setting.point() });
        }
        if points.is_empty() {
            continue;
        }
        // An update is a put with a get before it: the same points would be drawn twice.
        let is_seen = drawn.iter().any(|series| places(&series.points) == places(&points));
        if !is_seen {
            drawn.push(series(format!("{op}s"), color, Mark::Dots, points));
        }
    }
    if drawn.is_empty() {
        return None;
    }
    let title = match &windows[..] {
        [one] => format!("Success rate during {one:?}"),
        _ => "Success rate during the worst fault".to_string(),
    };
    const RARE: &str =
        "Some settings fail in fewer than half of the runs, which a median hides; see the figure `failures`.";
    let failures = settings.list.iter().filter_map(|setting| setting.harm(HarmKind::FailedOperations));
    let rare = failures.into_iter().any(|harm| harm.total > 0 && 2 * harm.runs_with <= harm.runs);
    let x = axis("Success rate", Scale::Linear, Form::Percent);
    Some(Figure {
        name: "availability".into(),
        title,
        about: settings.about_labelled(&settings.of_medians()),
        x: Axis { most: Some(1.0), ..x },
        panels: vec![Panel { title: String::new(), y, series: drawn }],
        shades: Vec::new(),
        notes: rare.then(|| RARE.to_string()).into_iter().collect(),
    })
}

/// Whether a dot nearby has this label: gets and puts often fail together.
fn is_said(drawn: &[Series], place: (f64, f64), label: &str) -> bool {
    let near = |point: &&Point| point.y == place.1 && (point.x - place.0).abs() < 0.02;
    let points = drawn.iter().flat_map(|series| &series.points);
    points.filter(near).any(|point| point.label.as_deref() == Some(label))
}

fn places(points: &[Point]) -> Vec<(f64, f64)> {
    points.iter().map(|point| (point.x, point.y)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_frontier_is_what_nothing_beats() {
        let points = [(3.0, 1.0), (1.0, 3.0), (2.0, 2.0), (2.0, 3.0), (4.0, 1.0), (1.0, 3.0)];
        assert_eq!(frontier(&points), [1, 2, 0], "(2, 3), (4, 1) and the second (1, 3) are beaten or equal");
        let brute = |at: usize| !points.iter().any(|p| p.0 <= points[at].0 && p.1 <= points[at].1 && *p != points[at]);
        let mut expected: Vec<usize> = (0..points.len()).filter(|at| brute(*at)).collect();
        expected.retain(|at| *at != 5);
        let mut found = frontier(&points);
        found.sort();
        assert_eq!(found, expected);
    }

    #[test]
    fn stairs_go_right_then_down() {
        let points = places(&stairs(&[(1.0, 3.0), (2.0, 2.0), (3.0, 0.0)]).points);
        assert_eq!(points, [(1.0, 3.0), (2.0, 3.0), (2.0, 2.0), (3.0, 2.0), (3.0, 0.0)]);
    }
}
