//! Plots the latency breakdown as stacked bars: one per setting or, for a single setting, one per band of operations,
//! such as the slowest 1 %.

use dynamo_sim_core::cluster::Component as LatencyComponent;
use dynamo_sim_core::measure::humanize::{compact_number, precise_percent, with_commas};
use dynamo_sim_data::InputError;
use dynamo_sim_plot::{Drawing, Layer, StackPanel, StackRow, StackedBar, StackedBarChart, Style};
use dynamo_sim_results::reader::Results;
use dynamo_sim_results::summary::{LatencyBand, LatencyBreakdown, TailSummary};

use super::common::{NAMES_MAX, pluralize_op, run_subtitle, sanitize_file_name, uppercase_first};
use super::request::Request;
use super::settings::Settings;
use crate::tail::{
    band_name, common_band, failing_percentile, group_by_operation, missing_breakdown_notes, ranked_components,
    tied_band_name, window_suffix,
};

/// The figure's name. It is not `tail`, because scenarios use that name for figures of their own.
pub(super) const NAME: &str = "tail-breakdown";

const METHOD_NOTE: &str = "Mean time on the critical path of successful requests.";

/// Draws the breakdown in one window. Fails if it has no operations.
pub fn figure(results: &Results, tail: &TailSummary, request: &Request, window: &str) -> Result<Drawing, InputError> {
    let mut figure = StackedBarChart {
        name: if window == "all" { NAME.into() } else { format!("{NAME}-in-{}", sanitize_file_name(window)) },
        title: format!("Where the slowest requests spend their time{}", window_suffix(window)),
        x_label: "Mean latency (ms)".into(),
        notes: missing_breakdown_notes(tail, window),
        ..StackedBarChart::default()
    };
    match results {
        Results::Run(run) => {
            figure.subtitle = run_subtitle(run, METHOD_NOTE);
            add_band_bars(&mut figure, &group_by_operation(tail, window, |_| true).concat());
        }
        Results::Sweep(sweep) => {
            let settings = Settings::new(sweep, request);
            let operations = group_by_operation(tail, window, |setting| settings.find(setting).is_some());
            if settings.list.len() == 1 {
                figure.subtitle = settings.subtitle(METHOD_NOTE);
                add_band_bars(&mut figure, &operations.concat());
            } else {
                figure.subtitle = settings.subtitle_with_keys(METHOD_NOTE);
                add_setting_bars(&mut figure, &settings, &operations);
            }
        }
    }

    if figure.layers.is_empty() {
        let reason = figure
            .notes
            .first()
            .map_or("no successful operation had a non-zero latency", |note| note.trim_end_matches('.'));
        return Err(InputError::new(reason));
    }
    Ok(Drawing::Stacks(figure))
}

fn add_band_bars(figure: &mut StackedBarChart, breakdowns: &[&LatencyBreakdown]) {
    let Some(all_bands) = breakdowns.iter().map(|breakdown| &breakdown.bands).max_by_key(|bands| bands.len()) else {
        return;
    };
    figure.rows = all_bands.iter().map(|band| StackRow { label: band_name(band), setting: None }).collect();
    let components = add_layers(figure, breakdowns.iter().flat_map(|breakdown| &breakdown.bands));

    for breakdown in breakdowns {
        let mut bars: Vec<_> = (0..all_bands.len()).map(|index| bar(breakdown, index, &components)).collect();
        for slower in bars.iter_mut().skip(1) {
            slower.warning.clear();
        }
        figure.panels.push(StackPanel { title: uppercase_first(&pluralize_op(&breakdown.operation)), bars });
    }
}

fn add_setting_bars(figure: &mut StackedBarChart, settings: &Settings<'_>, operations: &[Vec<&LatencyBreakdown>]) {
    let visible = &settings.list[..settings.list.len().min(NAMES_MAX)];
    if visible.len() < settings.list.len() {
        figure.notes.push(format!("Only the first {NAMES_MAX} settings are drawn; use --where to select others."));
    }
    for setting in visible {
        figure.rows.push(StackRow { label: settings.label(setting), setting: Some(setting.number as u64) });
    }
    let bands: Vec<_> = operations.iter().flat_map(|breakdowns| compared_bands(breakdowns)).collect();
    let components = add_layers(figure, bands.iter().copied());
    if let Some(min_operations) = bands.iter().map(|band| band.operations).min() {
        figure.notes.push(format!("Requests per bar: at least {}.", with_commas(min_operations)));
    }

    for breakdowns in operations {
        let band_index = common_band(breakdowns);
        let mut panel =
            StackPanel { title: uppercase_first(&pluralize_op(&breakdowns[0].operation)), bars: Vec::new() };
        if let Some(band) = compared_bands(breakdowns).first() {
            panel.title += &format!(", {}", band_name(band));
        }
        for setting in visible {
            panel.bars.push(match breakdowns.iter().find(|breakdown| breakdown.setting == setting.number) {
                Some(breakdown) => bar(breakdown, band_index, &components),
                None => StackedBar { label: "no data".into(), ..StackedBar::default() },
            });
        }
        figure.panels.push(panel);
    }
}

fn compared_bands<'a>(breakdowns: &[&'a LatencyBreakdown]) -> Vec<&'a LatencyBand> {
    let index = common_band(breakdowns);
    breakdowns.iter().filter_map(|breakdown| breakdown.bands.get(index)).collect()
}

/// Adds a layer for each component of the bands, and returns the components in the same order.
fn add_layers<'a>(figure: &mut StackedBarChart, bands: impl Iterator<Item = &'a LatencyBand>) -> Vec<LatencyComponent> {
    let mut components = ranked_components(bands);
    components.sort();
    for &component in &components {
        figure.layers.push(Layer { name: component.name().into(), style: component_style(component).index() });
    }
    components
}

fn bar(breakdown: &LatencyBreakdown, band_index: usize, components: &[LatencyComponent]) -> StackedBar {
    let mut bar = StackedBar::default();
    if let Some(band) = breakdown.bands.get(band_index) {
        bar.values = components.iter().map(|&component| band.component_ms(component)).collect();
        let tied = tied_band_name(breakdown, band).map(|name| format!(" ({name})"));
        bar.label = compact_number(band.mean_ms) + &tied.unwrap_or_default();
    } else if breakdown.succeeded > breakdown.failed {
        bar.label = "too few".into();
    }
    if failing_percentile(breakdown).is_some() {
        bar.warning = format!("{} failed", precise_percent(breakdown.failure_rate()));
    }
    bar
}

/// Returns a component's style, the same in every figure. Components outnumber colours, so the rarer ones are hatched.
fn component_style(component: LatencyComponent) -> Style {
    let [blue, red, green, pink, orange, sky, black] = [0, 1, 2, 3, 4, 5, 6];
    let (color, is_hatched) = match component {
        LatencyComponent::ClientNetwork => (sky, false),
        LatencyComponent::LocalNetwork => (blue, false),
        LatencyComponent::CrossRegionNetwork => (green, false),
        LatencyComponent::PeerTimeout => (pink, false),
        LatencyComponent::DiskQueue => (red, false),
        LatencyComponent::DiskService => (orange, false),
        LatencyComponent::ClientWait => (sky, true),
        LatencyComponent::ClientRetry => (green, true),
        LatencyComponent::HedgeDelay => (pink, true),
        LatencyComponent::AdmissionQueue => (red, true),
        LatencyComponent::Cpu => (orange, true),
        LatencyComponent::Retransmission | LatencyComponent::SecondRound => (blue, true),
        LatencyComponent::Pause => (black, true),
        _ => (black, false),
    };
    let mut style = Style::from_index(color);
    style.0[1] = if component == LatencyComponent::SecondRound { 2 } else { usize::from(is_hatched) };
    style
}
