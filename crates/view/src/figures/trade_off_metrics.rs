//! Selects the cells that the trade-off curves and grids compare.

use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_campaign::statistics::Cell;
use dynamo_sim_results::outcomes::{ALL_CLIENTS, Outcome, PercentileBasis, QUORUM_OPS};

use super::common::{describe_window, format_list};
use super::levels::Parameter;
use super::settings::{Setting, Settings};
use super::table_cells::{Latency, table_rows};

/// The cells of the sweep's table that curves and grids plot. As in the terminal's grids, failures are ranked last.
#[derive(Clone, Copy)]
pub(super) struct TradeOffMetrics<'a> {
    /// The percentiles of reads and of writes.
    pub latencies: [Option<Latency>; 2],
    pub latency_window: &'a str,
    pub harm_window: &'a str,
}

impl<'a> TradeOffMetrics<'a> {
    /// Selects the fault-free latencies and the harms of whole runs, unless the results are restricted to a window.
    pub(super) fn from_settings(settings: &Settings<'a>) -> TradeOffMetrics<'a> {
        let window = settings.latency_window();
        let rows = table_rows(&Vec::from_iter(&settings.list), window);
        TradeOffMetrics { harm_window: settings.harm_window(), ..TradeOffMetrics::in_window(settings, &rows, window) }
    }

    /// Selects the values of one window, with the percentiles that suit `rows`.
    pub(super) fn in_window(settings: &Settings, rows: &[&Outcome], window: &'a str) -> TradeOffMetrics<'a> {
        let latencies = QUORUM_OPS.map(|class| Latency::select(settings, class, PercentileBasis::All, rows, window));
        TradeOffMetrics { latencies, latency_window: window, harm_window: window }
    }

    /// Returns the read latency if `side` is R, or the write latency if it is W.
    pub(super) fn tail(&self, setting: &Setting, side: Parameter) -> Option<Cell> {
        Some(self.latencies[side.side()]?.cell(setting, self.latency_window, ALL_CLIENTS))
    }

    pub(super) fn harm(&self, setting: &Setting, kind: HarmKind) -> Option<Cell> {
        setting.harm_rate(kind, self.harm_window, ALL_CLIENTS)
    }

    /// Returns the name of the read or write percentile, such as `P99.9`.
    pub(super) fn percentile_name(&self, side: Parameter) -> String {
        let [reads, writes] = self.latencies;
        self.latencies[side.side()].or(reads).or(writes).map_or("P50".into(), Latency::name)
    }

    /// Names both percentiles, as in `P99 latency`.
    pub(super) fn percentile_names(&self) -> String {
        let [reads, writes] = [Parameter::R, Parameter::W].map(|side| self.percentile_name(side));
        if reads == writes { format!("{reads} latency") } else { format!("read {reads}, write {writes}") }
    }

    /// Returns notes that define the values and list the settings that lack a latency.
    pub(super) fn notes(&self, settings: &Settings, visible: &[&Setting], sides: &[Parameter]) -> Vec<String> {
        let window = describe_window(self.latency_window);
        let harm_scope = if self.harm_window == "all" { "the whole run" } else { "the same window" };
        let has_medians =
            self.latencies.iter().flatten().filter_map(|latency| latency.stored).any(|stored| stored.is_median_of_runs);
        let pooled = if has_medians { "" } else { " and pooled across runs" };
        let names = self.percentile_names();
        let name = names.trim_end_matches(" latency");
        let mut notes = vec![format!(
            "Latency is the {name}, measured {window}{pooled}. Stale reads cover {harm_scope} and are pooled."
        )];
        if table_rows(visible, self.latency_window).iter().any(|row| row.failed > 0) {
            notes.push("A failed request counts as slower than any successful one.".into());
        }
        for &side in sides {
            let lacks_latency =
                |setting: &&&Setting| self.tail(setting, side).is_none_or(|cell| cell.magnitude().is_none());
            let labels: Vec<_> = visible.iter().filter(lacks_latency).map(|setting| settings.label(setting)).collect();
            if !labels.is_empty() {
                let subjects = if labels.len() == visible.len() { "all settings".into() } else { format_list(&labels) };
                let latency = format!("{} of {}s", self.percentile_name(side), QUORUM_OPS[side.side()].as_str());
                notes.push(format!(
                    "Latency is not shown, because there are too few samples for the {latency}: {subjects}."
                ));
            }
        }
        notes
    }
}
