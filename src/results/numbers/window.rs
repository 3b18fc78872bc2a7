//! A sweep as if it had been measured in one window only, for the built-in figures.

use std::collections::BTreeMap;

use super::{Cell, Gap, Rule, Statistic};
use super::{Estimate, Numbers, Unanswered};
use crate::check::expectation::{Narrow, Query};
use crate::measure::Metric;
use crate::measure::metrics::{MetricOp, OpClass, Stat};
use crate::results::reader::{SweepFiles, Table};
use crate::results::tables::{POOLED, csv};

/// The metrics that the figures need. The first two are the harms.
fn metrics() -> Vec<Metric> {
    let mut all = vec![Metric::StaleFraction, Metric::Success(MetricOp::Ops), Metric::Success(MetricOp::Update)];
    for op in [MetricOp::Get.into(), MetricOp::Put.into(), OpClass::MultiGet] {
        all.push(op.success());
        for stat in [Stat::P50, Stat::P99, Stat::P999] {
            all.extend([op.latency(stat)].into_iter().chain(op.single().map(|op| Metric::LatencyOk(op, stat))));
        }
    }
    all
}

/// The cells of a setting, under the names that `windows.csv` has for them.
fn cells(numbers: &[(&Metric, Vec<Cell>)], setting: usize) -> BTreeMap<String, String> {
    let mut cells = BTreeMap::new();
    let mut put = |column: String, estimate: Option<Estimate>| {
        let (low, high) = estimate.and_then(|(_, interval)| interval).unzip();
        for (end, number) in [("", estimate.map(|(value, _)| value)), (".low", low), (".high", high)] {
            let cell: &mut String = cells.entry(format!("{column}{end}")).or_default();
            number.inspect(|number| *cell = number.to_string());
        }
    };
    for (metric, settings) in numbers {
        let own = &settings[setting];
        let is_pooled = own.statistic == Statistic::Pooled && metric.quantile().is_some();
        let estimate = own.estimate().or((own.value == Err(Gap::Failures)).then_some((f64::INFINITY, None)));
        put(format!("{POOLED}{}", metric.column()), estimate.filter(|_| is_pooled));
        put(metric.column(), estimate.filter(|_| !is_pooled));
        if let Some((op, _)) = OpClass::of_latency(metric) {
            put(format!("{POOLED}{}.failed.fraction", op.word()), estimate.and(Some((own.failed, None))));
        }
    }
    cells
}

impl Numbers<'_> {
    /// A copy of `sweep` with the harms and latencies of one window. It has no verdicts, since those concern other time
    /// spans.
    pub fn in_window(&self, sweep: &SweepFiles, window: &str) -> Result<SweepFiles, Unanswered> {
        self.parts.check_window(window)?;
        let narrow = Narrow { window: Some(window.into()), ..Narrow::default() };
        let slices =
            self.gather(&Vec::from_iter(metrics().into_iter().map(|metric| Query { metric, narrow: narrow.clone() })))?;
        let (mut sweep, mut rows) = (sweep.clone(), Vec::new());
        let values = &mut sweep.values;
        let settings = 0..values.settings.len();
        values.harms =
            settings.clone().flat_map(|at| slices[..2].iter().filter_map(move |slice| slice.harm(at))).collect();
        if values.harms.is_empty() && slices[1].is_stored() {
            return Err(self.not_stored_error(&format!("the counts of operations in `{window}`"), "").into());
        }
        (values.answer, values.frontier, values.columns) = (None, None, Vec::new());
        let numbers = Vec::from_iter(slices.iter().map(|slice| (&slice.query.metric, slice.cells(Rule::default()))));
        for setting in settings {
            let mut cells = cells(&numbers, setting);
            cells.extend([("setting".into(), setting.to_string()), ("window".into(), window.into())]);
            rows.extend(rows.is_empty().then(|| cells.keys().cloned().collect()));
            rows.push(cells.into_values().collect());
        }
        sweep.windows = Table::parse(&sweep.path, &csv(rows), |_| true)?;
        sweep.window = Some(window.into());
        Ok(sweep)
    }
}
