//! The curves of the trade-off: how many stale reads a higher R or W avoids, and what that costs in latency.

use super::availability::{fault_words, worst_failures};
use super::common::axis;
use super::harms::zero_notes;
use super::levels::{self, Group, Latencies, Measures, Parameter, has_named_levels};
use super::phases::{self, Stage, Stages};
use super::settings::{Setting, Settings};
use super::styles::Styles;
use crate::campaign::harms::HarmKind::StaleReads;
use crate::check::evaluate::median;
use crate::kernel::sort;
use crate::plot::facets::{Dot, Facet, Facets, Guide, Line, Naming, Row, Stroke};
use crate::plot::figure::{Form, Point, Scale};
use crate::plot::legend::Sign;
use crate::view::cell::{ZERO_LABELS, shelf};
use crate::view::numbers::failed_range;

/// A value of R or W is flagged if more than this share of operations fails during a fault in each of its settings.
const MANY_FAILURES: f64 = 0.05;
/// Shares that differ by no more than this factor get one label.
const SIMILAR_SHARES: f64 = 1.1;
/// Stale reads that span more than this factor have a logarithmic axis.
const LINEAR_SPAN: f64 = 20.0;
/// The largest number of groups that get panels in the figure of reads or of writes.
const GROUPS_MAX: usize = 6;

/// The curves of reads and writes: a figure for each value of the other axes.
pub fn curves(settings: &Settings) -> Vec<Facets> {
    let mut groups = levels::groups(settings);
    let fresh: Vec<String> = groups.extract_if(.., |group| !has_stale_reads(group)).map(|group| group.label).collect();
    if groups.is_empty() {
        return Vec::new();
    }
    let latencies = Latencies::from_settings(settings);
    let fresh = (!fresh.is_empty()).then(|| format!("No read was stale with {}.", super::common::listed(&fresh)));
    let figure_of = |(group, name, note): (&Group, String, Option<String>)| {
        let mut sides = vec![Parameter::R, Parameter::W];
        sides.retain(|side| side.values(&group.settings).len() > 1);
        let mut figure = figure(settings, &latencies, std::slice::from_ref(group), &sides, name)?;
        figure.notes.extend(note.into_iter().chain(fresh.clone()));
        Some(figure)
    };
    levels::files("trade-off", &groups).into_iter().filter_map(figure_of).collect()
}

/// The curves of reads (R) or of writes (W) alone, in one figure for all values of the other axes.
pub fn half(settings: &Settings, side: Parameter, name: &str) -> Option<Facets> {
    let groups = levels::groups(settings);
    let drawn = &groups[..groups.len().min(GROUPS_MAX)];
    drawn.iter().find(|group| has_stale_reads(group))?;
    let mut figure = figure(settings, &Latencies::from_settings(settings), drawn, &[side], name.into())?;
    figure.notes.extend(levels::groups_not_drawn(&groups, GROUPS_MAX));
    Some(figure)
}

fn has_stale_reads(group: &Group) -> bool {
    group.settings.iter().filter_map(|setting| setting.harm(StaleReads)).any(|harm| harm.total > 0)
}

/// The curves before, during and after a fault, as rows on shared axes.
pub fn under_faults(settings: &Settings, name: &str) -> Vec<Facets> {
    let figure_of = |file: Stages| {
        let mut sides = vec![Parameter::R, Parameter::W];
        sides.retain(|side| side.values(&file.settings).len() > 1);
        let row = |stage: &Stage| {
            let by_n = Parameter::N.split(&stage.settings);
            let builder =
                PanelBuilder { styles: &settings.styles, measures: stage, all: &file.settings, flags_failures: false };
            let panels =
                Vec::from_iter(by_n.iter().flat_map(|(_, own)| builder.panels(own, &sides, &own[0].stored.n_label())));
            Row { title: stage.title.clone(), panels }
        };
        let label = |side: Parameter| format!("{} latency, {} (ms)", operation(side), file.rows[0].percentile(side));
        let labels = (Vec::from_iter(sides.iter().copied().map(label)), "Stale reads".into());
        let figure = frame(settings, &file.settings, file.rows.iter().map(row).collect(), labels)?;
        Some(Facets {
            name: file.name,
            title: format!("Stale reads against latency, without and with the fault{}", file.with),
            notes: [file.notes, figure.notes.clone()].concat(),
            ..figure
        })
    };
    phases::files(settings, name).into_iter().filter_map(figure_of).collect()
}

/// The failed shares of a guide's settings. A tick has little room, so similar ones are given by their median.
fn foot(shares: &[f64]) -> Option<String> {
    let are_similar = shares.iter().all(|one| shares.iter().all(|other| *one <= SIMILAR_SHARES * other));
    let typical = (are_similar && !shares.is_empty()).then(|| [median(shares)]);
    failed_range(typical.as_ref().map_or(shares, |one| one).iter().copied())
}

fn operation(side: Parameter) -> &'static str {
    if side == Parameter::R { "Read" } else { "Write" }
}

fn figure(
    settings: &Settings,
    latencies: &Latencies,
    groups: &[Group],
    sides: &[Parameter],
    name: String,
) -> Option<Facets> {
    let all: Vec<&Setting> = groups.iter().flat_map(|group| group.settings.clone()).collect();
    let (builder, mut rows) =
        (PanelBuilder { styles: &settings.styles, measures: latencies, all: &all, flags_failures: true }, Vec::new());
    for group in groups {
        for (_, own) in Parameter::N.split(&group.settings) {
            let n = own[0].stored.n_label();
            let title = if groups.len() > 1 { format!("{}, {n}", group.label) } else { n };
            rows.push(Row { title: String::new(), panels: builder.panels(&own, sides, &title) });
        }
    }
    let x = |side: &Parameter| {
        let label = format!("{} latency, {} (ms)", operation(*side), latencies.name());
        Settings::in_window_of(&all, &label, settings.latency_window())
    };
    let y = Settings::in_window_of(&all, "Stale reads", settings.harm_window());
    let mut figure = frame(settings, &all, rows, (sides.iter().map(x).collect(), y))?;
    if figure.panels().flat_map(|panel| &panel.guides).any(|guide| guide.label.ends_with('†')) {
        figure.legend.push(Sign::None.means(format!("† over {}% fail {}", MANY_FAILURES * 100.0, fault_words(&all))));
    }
    let letters: Vec<&str> = sides.iter().map(|side| side.letter()).collect();
    let with =
        if groups.len() > 1 || groups[0].label.is_empty() { String::new() } else { format!(", {}", groups[0].label) };
    Some(Facets {
        name,
        title: format!("Stale reads against latency as {} rises{with}", letters.join(" or ")),
        notes: [latencies.notes(settings, &all, sides), figure.notes.clone()].concat(),
        ..figure
    })
}

/// A figure without name and title around some panels; `None` if no read was stale. `labels` are those of the horizontal
/// axes and of the vertical one.
fn frame(settings: &Settings, all: &[&Setting], mut rows: Vec<Row>, labels: (Vec<String>, String)) -> Option<Facets> {
    rows.retain(|row| !row.panels.is_empty());
    let panels = || rows.iter().flat_map(|row| &row.panels);
    let shares = || panels().flat_map(Facet::dots).map(|dot| dot.point.y).filter(|share| *share > 0.0);
    let span = shares().reduce(f64::max)? / shares().reduce(f64::min)?;
    let [apart, overlap] =
        if has_named_levels(all) { ["may not overlap", "always overlap"] } else { ["R+W≤N", "R+W>N"] };
    let x = |(number, label): (usize, String)| {
        let has = |x: f64| panels().filter(|panel| panel.x == number).flat_map(Facet::dots).any(|dot| dot.point.x == x);
        let label = if has(f64::INFINITY) { format!("{label}, or share that fails") } else { label };
        axis(label, if has(0.0) { Scale::Linear } else { Scale::Log }, Form::Plain)
    };
    let has_strip = panels().flat_map(Facet::dots).any(|dot| dot.point.x.is_infinite());
    let strip = has_strip.then(|| {
        "In the grey strip, failures reach the tail of the latency. Dotted lines lead off a scale.".to_string()
    });
    let bars = if settings.seeds.1 > 1 { "Bars are 95 % confidence intervals." } else { "One run per setting." };
    Some(Facets {
        name: String::new(),
        title: String::new(),
        about: settings.about(bars),
        x: labels.0.into_iter().enumerate().map(x).collect(),
        y: axis(labels.1, if span > LINEAR_SPAN { Scale::Log } else { Scale::Linear }, Form::Percent),
        rows,
        shelves: ZERO_LABELS.map(String::from).into(),
        naming: Naming::Start,
        legend: vec![Sign::Hollow.means(apart), Sign::Filled.means(overlap)],
        notes: strip.into_iter().chain(zero_notes(all, &[StaleReads])).collect(),
    })
}

/// Builds the panels in which R or W increases along the horizontal axis, with a line for each value of the other.
struct PanelBuilder<'a> {
    measures: &'a dyn Measures,
    styles: &'a Styles,
    /// The settings of all panels, so that lines have the same order in each.
    all: &'a [&'a Setting<'a>],
    /// Whether guides flag the failures during faults, which the latencies may not cover.
    flags_failures: bool,
}

impl PanelBuilder<'_> {
    fn panels<'a>(&self, settings: &[&'a Setting<'a>], sides: &[Parameter], title: &str) -> Vec<Facet> {
        let panel = |(x, &raised): (usize, &Parameter)| Facet {
            title: format!("{title}: raising {}", raised.letter()),
            x,
            ..self.panel(settings, raised)
        };
        sides.iter().enumerate().map(panel).filter(|panel| !panel.guides.is_empty()).collect()
    }

    fn panel<'a>(&self, settings: &[&'a Setting<'a>], raised: Parameter) -> Facet {
        let fixed = if raised == Parameter::R { Parameter::W } else { Parameter::R };
        let steps = self.steps(settings, raised);
        let mut lines = Vec::new();
        for value in &fixed.values(self.all) {
            let dots = steps.iter().enumerate().filter_map(|(guide, (_, own))| {
                let setting = own.iter().find(|setting| fixed.value_in(setting) == value)?;
                Some(Dot { guide: Some(guide), ..self.dot(setting, raised)? })
            });
            let dots: Vec<Dot> = dots.collect();
            lines.extend((!dots.is_empty()).then(|| Line {
                name: fixed.label(value),
                style: self.styles.of(&[(fixed.letter(), value)]),
                stroke: Stroke::Joined,
                dots,
            }));
        }
        let mut guides: Vec<Guide> = steps.into_iter().map(|(guide, _)| guide).collect();
        if let Some(leftmost) = guides.iter_mut().min_by(|one, other| one.x.total_cmp(&other.x)) {
            leftmost.label = raised.label(&leftmost.label);
        }
        Facet { guides, lines, ..Facet::default() }
    }

    /// A vertical guide line for each value of R or W, at the median latency of its settings. Those whose failures reach the
    /// percentile have one beyond the axis. Named levels are ordered by their latency.
    fn steps<'a>(&self, settings: &[&'a Setting<'a>], raised: Parameter) -> Vec<(Guide, Vec<&'a Setting<'a>>)> {
        let tail = |one: &&Setting| self.measures.tail(one, raised);
        let (mut steps, mut beyond) = (Vec::new(), Vec::new());
        for (value, own) in raised.split(settings) {
            let (failing, own): (Vec<_>, Vec<_>) =
                own.into_iter().partition(|one| tail(one).is_some_and(|cell| cell.failures().is_some()));
            let times = Vec::from_iter(own.iter().filter_map(|one| tail(one)?.value.ok()));
            let fails = |one: &&Setting| worst_failures(one).is_some_and(|worst| worst.share > MANY_FAILURES);
            let label =
                if self.flags_failures && own.iter().all(fails) { format!("{value}†") } else { value.clone() };
            steps.extend((!times.is_empty()).then(|| (Guide { x: median(&times), label, foot: String::new() }, own)));
            let foot = foot(&Vec::from_iter(failing.iter().filter_map(|one| tail(one)?.failures())));
            beyond.extend(foot.map(|foot| (Guide { x: f64::INFINITY, label: value, foot }, failing)));
        }
        if has_named_levels(settings) {
            sort::by(&mut steps, |(one, _), (other, _)| one.x.total_cmp(&other.x));
        }
        steps.extend(beyond);
        steps
    }

    fn dot(&self, setting: &Setting, raised: Parameter) -> Option<Dot> {
        let (tail, stale) = (self.measures.tail(setting, raised)?, self.measures.harm(setting, StaleReads)?);
        let (x, x_interval) = tail.estimate().or(tail.failures().map(|_| (f64::INFINITY, None)))?;
        let (y, y_interval) = stale.estimate()?;
        let label = Some(raised.label(raised.value_in(setting)));
        Some(Dot {
            point: Point { x, y, x_interval, y_interval, label, ..setting.point() },
            is_hollow: !setting.overlaps(),
            shelf: stale.zero().map(shelf),
            guide: None,
        })
    }
}
