//! Formulas of whole-run metrics that combine, or choose among, the values of several windows.

use super::formulas::MetricContext;
use super::metrics::{LoadKind, MetricOp};
use super::{Metric, MetricValue, Scope};

/// With fewer operations before a membership change, imbalance is just noise.
const MIN_OPERATIONS: f64 = 20.0;

impl MetricContext<'_> {
    /// Sums a total's underlying count over the `all` and `settle` windows.
    pub(super) fn total(&self, total: &Metric) -> f64 {
        let count = total.summed_count().expect("the metric is a total");
        let run = self.run();
        let under_load = match self.scope.window {
            0 => self.value(&count).value,
            _ => run.unscaled_value_in_window(Some(0), &count, self.scope),
        };
        let in_settle = run.unscaled_value_in_window(run.settle_window, &count, self.scope);
        under_load.number().unwrap_or(0.0) + in_settle.number().unwrap_or(0.0)
    }

    /// Counts hints created before the `all` window that were removed in it or still held at its end.
    pub(super) fn hints_from_warmup(&self) -> u64 {
        let stats = self.run().stats(&Scope { window: 0, ..self.scope.clone() });
        let removed = stats.hints_delivered + stats.hints_replaced + stats.hints_expired + stats.hints_lost;
        (removed + stats.hints_held).saturating_sub(stats.hints_created)
    }

    /// Returns max-over-mean request load. Runs with membership changes use the `before` window, because part-time
    /// members would lower the mean.
    pub(super) fn request_imbalance(&self, kind: LoadKind) -> MetricValue {
        let run = self.run();
        let imbalance = Metric::MaxOverMean(kind);
        if !run.has_membership_changes() {
            return run.unscaled_value_in_window(Some(0), &imbalance, self.scope);
        }
        match run.unscaled_value_in_window(run.before_window, &Metric::Count(MetricOp::Ops), &Scope::default()) {
            MetricValue::Number(count) if count >= MIN_OPERATIONS => {
                run.unscaled_value_in_window(run.before_window, &imbalance, self.scope)
            }
            _ => MetricValue::NothingToMeasure,
        }
    }
}
