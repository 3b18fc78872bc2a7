//! Warns if a recommended setting meets its bounds only because none of them covers the operations that fail.

use std::collections::BTreeMap;
use std::io;

use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::humanize::precise_percent;
use dynamo_sim_core::measure::{Metric, MetricOp};

use super::Advice;
use super::bounds::Requirement;
use crate::aggregate::Aggregate;
use crate::runs::names::is_unnamed;

/// The lowest failure rate that counts as an outage. A crash alone fails only the few requests in flight.
const MIN_FAILURE_RATE: f64 = 0.05;

const OPERATIONS: [MetricOp; 4] = [MetricOp::Get, MetricOp::Put, MetricOp::Update, MetricOp::Delete];

/// The failures of one kind of operation in one window, pooled over the runs of a setting.
struct Outage {
    setting: usize,
    op: MetricOp,
    /// `None` for the whole run.
    window: Option<String>,
    failure_rate: f64,
}

/// Finds the worst outage of the recommended settings, ignoring outages that a bound explicitly allows. Mentions it in
/// the answer's statement, and adds a warning that suggests a bound to exclude it.
pub(super) fn add_warning(advice: &mut Advice, aggregate: &Aggregate) -> io::Result<()> {
    let mut candidates = Vec::new();
    for setting in advice.recommended_settings() {
        candidates.extend(find_outages(aggregate, setting)?);
    }
    candidates.retain(|outage| !advice.requirements.iter().any(|requirement| covers(requirement, outage)));
    let worst =
        candidates.into_iter().reduce(|worst, next| if next.failure_rate > worst.failure_rate { next } else { worst });
    let (Some(outage), Some(answer)) = (worst, &mut advice.answer) else { return Ok(()) };

    let when = match outage.window.as_deref() {
        None => String::new(),
        Some("during") => " during faults".into(),
        Some(window) => format!(" in window `{window}`"),
    };
    let name = &advice.contenders[outage.setting].name;
    let op = outage.op.word();
    answer.statement += &format!("; however, {} of {op}s fail{when} with {name}", precise_percent(outage.failure_rate));

    let window = outage.window;
    let query = Query { metric: Metric::Success(outage.op), narrow: QueryFilter { window, ..QueryFilter::default() } };
    answer.warnings.insert(0, format!("no bound covers {op} failures{when}; add a bound such as '{query}>=99%'"));
    Ok(())
}

/// Returns whether the user's bound explicitly allows these failures.
fn covers(requirement: &Requirement, outage: &Outage) -> bool {
    let Some(Query { metric: Metric::Success(op), narrow }) = requirement.query() else { return false };
    let has_operation = *op == outage.op || *op == MetricOp::Ops;
    has_operation && narrow.client.is_none() && requirement.allows(1.0 - outage.failure_rate)
}

fn find_outages(aggregate: &Aggregate, setting: usize) -> io::Result<Vec<Outage>> {
    // The total and failed operation counts, by window and kind.
    let mut totals: BTreeMap<(Option<String>, MetricOp), (f64, f64)> = BTreeMap::new();
    for run in aggregate.setting_runs(setting as u32) {
        let row = aggregate.row(run)?;
        // Skip the windows of unnamed steps, since no bound could refer to them. Their operations still count in the
        // window `during`.
        let windows = row.windows.iter().map(|(name, _)| name.as_str()).filter(|name| !is_unnamed(name));
        for window in windows.map(Some).chain([None]) {
            for op in OPERATIONS {
                let Some(count) = row.number_in_window(window, &Metric::Count(op)) else { continue };
                let Some(success) = row.number_in_window(window, &Metric::Success(op)) else { continue };
                let (total, failed) = totals.entry((window.map(String::from), op)).or_default();
                *total += count;
                *failed += count * (1.0 - success);
            }
        }
    }

    let mut outages = Vec::new();
    for ((window, op), (total, failed)) in totals {
        let failure_rate = failed / total;
        if failure_rate >= MIN_FAILURE_RATE {
            outages.push(Outage { setting, op, window, failure_rate });
        }
    }
    Ok(outages)
}
