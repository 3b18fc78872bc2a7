//! The curves of the trade-off: how many stale reads a higher R or W avoids, and what that costs in latency.

use super::availability::{fault_words, worst_failures};
use super::common::axis;
use super::harms::{ZERO_LABELS, Zero, pooled, zero_notes};
use super::levels::{self, Group, Latencies, Parameter, has_named_levels};
use super::settings::{Setting, Settings};
use crate::campaign::harms::HarmKind::StaleReads;
use crate::check::evaluate::median;
use crate::kernel::sort;
use crate::plot::facets::{Dot, Facet, Facets, Guide, Line, Naming, Row, Stroke};
use crate::plot::figure::{Form, Point, Scale};
use crate::plot::legend::Sign;

/// A value of R or W is flagged if more than this share of operations fails during a fault in each of its settings.
const MANY_FAILURES: f64 = 0.05;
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

fn figure(
    settings: &Settings,
    latencies: &Latencies,
    groups: &[Group],
    sides: &[Parameter],
    name: String,
) -> Option<Facets> {
    let all: Vec<&Setting> = groups.iter().flat_map(|group| group.settings.clone()).collect();
    let mut rows = Vec::new();
    for group in groups {
        for (_, own) in Parameter::N.split(&group.settings) {
            let n = own[0].stored.n_label();
            let panel_title = if groups.len() > 1 { format!("{}, {n}", group.label) } else { n };
            let panels = sides.iter().enumerate().map(|(x, &raised)| {
                let panel = PanelBuilder { raised, latencies, all: &all }.panel(&own);
                Facet { title: format!("{panel_title}: raising {}", raised.letter()), x, ..panel }
            });
            rows.push(Row { title: String::new(), panels: panels.filter(|panel| !panel.guides.is_empty()).collect() });
        }
    }
    rows.retain(|row| !row.panels.is_empty());
    let panels = || rows.iter().flat_map(|row| &row.panels);
    let shares = || panels().flat_map(Facet::dots).map(|dot| dot.point.y).filter(|share| *share > 0.0);
    let span = shares().reduce(f64::max)? / shares().reduce(f64::min)?;
    let [apart, overlap] =
        if has_named_levels(&all) { ["may not overlap", "always overlap"] } else { ["R+W≤N", "R+W>N"] };
    let mut legend = vec![Sign::Hollow.means(apart), Sign::Filled.means(overlap)];
    if panels().flat_map(|panel| &panel.guides).any(|guide| guide.label.ends_with('†')) {
        legend.push(Sign::None.means(format!("† over {}% fail {}", MANY_FAILURES * 100.0, fault_words(&all))));
    }
    let x = |side: &Parameter| {
        let operation = if *side == Parameter::R { "Read" } else { "Write" };
        let has_zero = all.iter().any(|one| latencies.estimate(one, *side).is_some_and(|(ms, _)| ms == 0.0));
        let scale = if has_zero { Scale::Linear } else { Scale::Log };
        axis(
            settings.in_window(&format!("{operation} latency, {} (ms)", latencies.name()), settings.latency_window()),
            scale,
            Form::Plain,
        )
    };
    let letters: Vec<&str> = sides.iter().map(|side| side.letter()).collect();
    let with =
        if groups.len() > 1 || groups[0].label.is_empty() { String::new() } else { format!(", {}", groups[0].label) };
    let bars = if settings.seeds.1 > 1 { "Bars are 95 % confidence intervals." } else { "One run per setting." };
    Some(Facets {
        name,
        title: format!("Stale reads against latency as {} rises{with}", letters.join(" or ")),
        about: settings.about(bars),
        x: sides.iter().map(x).collect(),
        y: axis(
            settings.in_window("Stale reads", settings.harm_window()),
            if span > LINEAR_SPAN { Scale::Log } else { Scale::Linear },
            Form::Percent,
        ),
        rows,
        shelves: ZERO_LABELS.map(String::from).into(),
        naming: Naming::Start,
        legend,
        notes: [latencies.notes(settings, &all, sides), zero_notes(&all, &[StaleReads])].concat(),
    })
}

/// Builds the panels in which R or W increases along the horizontal axis, with a line for each value of the other.
struct PanelBuilder<'a> {
    raised: Parameter,
    latencies: &'a Latencies,
    /// The settings of all panels, so that a line has the same style in each.
    all: &'a [&'a Setting<'a>],
}

impl PanelBuilder<'_> {
    fn panel<'a>(&self, settings: &[&'a Setting<'a>]) -> Facet {
        let fixed = if self.raised == Parameter::R { Parameter::W } else { Parameter::R };
        let steps = self.steps(settings);
        let mut lines = Vec::new();
        for (style, value) in fixed.values(self.all).iter().enumerate() {
            let dots = steps.iter().enumerate().filter_map(|(guide, (_, own))| {
                Some(Dot {
                    guide: Some(guide),
                    ..self.dot(own.iter().find(|setting| fixed.value_in(setting) == value)?)?
                })
            });
            let dots: Vec<Dot> = dots.collect();
            lines.extend((!dots.is_empty()).then(|| Line {
                name: fixed.label(value),
                style,
                stroke: Stroke::Joined,
                dots,
            }));
        }
        let mut guides: Vec<Guide> = steps.into_iter().map(|(guide, _)| guide).collect();
        if let Some(leftmost) = guides.iter_mut().min_by(|one, other| one.x.total_cmp(&other.x)) {
            leftmost.label = self.raised.label(&leftmost.label);
        }
        Facet { guides, lines, ..Facet::default() }
    }

    /// A vertical guide line for each value of R or W, at the median latency of its settings. Named levels are ordered
    /// by that latency.
    fn steps<'a>(&self, settings: &[&'a Setting<'a>]) -> Vec<(Guide, Vec<&'a Setting<'a>>)> {
        let step = |(value, own): (String, Vec<&'a Setting<'a>>)| {
            let times: Vec<f64> =
                own.iter().filter_map(|one| Some(self.latencies.estimate(one, self.raised)?.0)).collect();
            let fails = own.iter().all(|one| worst_failures(one).is_some_and(|worst| worst.share > MANY_FAILURES));
            let label = if fails { value + "†" } else { value };
            (!times.is_empty()).then(|| (Guide { x: median(&times), label }, own))
        };
        let mut steps: Vec<_> = self.raised.split(settings).into_iter().filter_map(step).collect();
        if has_named_levels(settings) {
            sort::by(&mut steps, |(one, _), (other, _)| one.x.total_cmp(&other.x));
        }
        steps
    }

    fn dot(&self, setting: &Setting) -> Option<Dot> {
        let (x, x_interval) = self.latencies.estimate(setting, self.raised)?;
        let (y, y_interval) = pooled(setting.harm(StaleReads)?);
        let label = Some(self.raised.label(self.raised.value_in(setting)));
        Some(Dot {
            point: Point { x, y, x_interval, y_interval, label, ..setting.point() },
            is_hollow: !setting.overlaps(),
            shelf: Zero::from_setting(setting, StaleReads).map(Zero::shelf),
            guide: None,
        })
    }
}
