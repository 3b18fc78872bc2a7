//! Reports how far the metrics of a replay deviate from the stored ones when the runs are not identical.

use dynamo_sim_core::measure::Metric;
use dynamo_sim_core::measure::humanize::{percent, with_unit};

/// The main client-visible metrics. The summary prefers these, because otherwise the largest relative change would
/// always be in the counter of some rare event.
const MAIN_METRICS: [&str; 9] = [
    "get.latency.p50",
    "get.latency.p99",
    "get.latency.p999",
    "put.latency.p50",
    "put.latency.p99",
    "put.latency.p999",
    "ops.success",
    "stale.fraction",
    "lost.writes",
];

const MAIN_METRICS_LABEL: &str = "latency percentiles, success rate, stale reads and lost writes";

pub fn main_metrics() -> Vec<Metric> {
    MAIN_METRICS.iter().map(|path| Metric::from_path(path).expect("it is in the table of metrics")).collect()
}

/// A metric whose stored and replayed values differ.
struct MetricDrift {
    metric: Metric,
    /// Empty if there is only one setting.
    setting: String,
    stored: f64,
    replayed: f64,
}

impl MetricDrift {
    /// Returns the difference relative to the larger value, so that rises and falls are symmetric.
    fn relative_size(&self) -> f64 {
        1.0 - self.stored.min(self.replayed) / self.stored.max(self.replayed)
    }

    fn describe(&self) -> String {
        let mut text = self.metric.to_string();
        if !self.setting.is_empty() {
            text += &format!(" with {}", self.setting);
        }
        let unit = self.metric.unit();
        text += &format!(", from {} to {}", with_unit(self.stored, unit), with_unit(self.replayed, unit));

        // The rounded values may not show a small change.
        let growth = self.replayed / self.stored - 1.0;
        if growth.abs() < 1.0 {
            text += &format!(" ({} {})", percent(growth.abs()), if growth > 0.0 { "more" } else { "less" });
        }
        text
    }
}

/// The metrics that differ between stored results and their replay.
#[derive(Default)]
pub struct Drift(Vec<MetricDrift>);

impl Drift {
    /// Records a metric if its values differ. Does nothing if either is missing.
    pub fn add(&mut self, setting: &str, metric: &Metric, stored: Option<f64>, now: Option<f64>) {
        if let (Some(stored), Some(now)) = (stored, now)
            && stored != now
        {
            self.0.push(MetricDrift { metric: metric.clone(), setting: setting.into(), stored, replayed: now });
        }
    }

    pub fn summary(&self) -> String {
        let main_metrics = main_metrics();
        if let Some(shift) = self.largest_change(|metric| main_metrics.contains(metric)) {
            return format!("Largest change among {MAIN_METRICS_LABEL}: {}.", shift.describe());
        }
        let unchanged = format!("The {MAIN_METRICS_LABEL} are unchanged wherever both results have them.");
        match self.largest_change(|_| true) {
            Some(shift) => format!("{unchanged} Largest change among other metrics: {}.", shift.describe()),
            None => unchanged,
        }
    }

    fn largest_change(&self, include: impl Fn(&Metric) -> bool) -> Option<&MetricDrift> {
        let shifts = self.0.iter().filter(|shift| include(&shift.metric));
        shifts.max_by(|a, b| a.relative_size().total_cmp(&b.relative_size()))
    }
}
