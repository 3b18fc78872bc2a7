//! Reports the failure rate during the worst of several faults. The `during` phase understates it, because it includes
//! the fault-free time between the faults.

use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_core::measure::humanize::precise_percent;
use dynamo_sim_core::measure::{Metric, MetricOp};
use dynamo_sim_results::outcomes::{ALL_CLIENTS, Outcome, Window, find};
use dynamo_sim_results::summary::{SingleRunSummary, SweepSummary};

/// The fraction of a setting's operations that failed during a step.
struct Outage<'a> {
    step: &'a str,
    setting: usize,
    failure_rate: f64,
}

pub(super) fn describe_for_run(run: &SingleRunSummary) -> Option<String> {
    if !run.setup.as_ref()?.has_several_faults {
        return None;
    }
    let column = Metric::Success(MetricOp::Ops).column();
    let outages = run.faults.iter().filter_map(|fault| {
        let success = run.windows.get(&fault.step)?.get(&column)?.as_f64()?;
        Some(Outage { step: &fault.step, setting: 0, failure_rate: 1.0 - success })
    });
    let worst = hidden_outage(outages.collect(), &run.outcomes)?;
    Some(format!("{}.", worst.describe()))
}

/// Describes the worst outage in the setting `only`, or in any setting if that is `None`.
pub(super) fn describe_for_sweep(sweep: &SweepSummary, only: Option<usize>) -> Option<String> {
    if !sweep.setup.as_ref()?.has_several_faults {
        return None;
    }
    let mut columns = sweep.columns.iter().filter(|column| column.of == HarmKind::FailedOperations.key());
    let (step, column) = columns.find_map(|column| Some((column.apart.as_ref()?.step.as_ref()?, column)))?;
    let mut outages = Vec::new();
    for setting in only.map_or(0..column.cells.len(), |only| only..only + 1) {
        if let Ok(failed) = column.cell(setting).value {
            outages.push(Outage { step, setting, failure_rate: failed });
        }
    }
    let worst = hidden_outage(outages, &sweep.outcomes)?;
    Some(match only {
        Some(_) => format!("{}.", worst.describe()),
        None => format!("{} with {}.", worst.describe(), sweep.setting_name(worst.setting)),
    })
}

/// Returns the worst outage, if it is much worse than `during` as a whole.
fn hidden_outage<'a>(outages: Vec<Outage<'a>>, table: &[Outcome]) -> Option<Outage<'a>> {
    let worst = outages.into_iter().max_by(|a, b| a.failure_rate.total_cmp(&b.failure_rate))?;
    let during = find(table, worst.setting, Window::During, ALL_CLIENTS)?;
    let overall_rate = during.failed as f64 / during.count as f64;
    (worst.failure_rate > f64::max(0.05, 1.25 * overall_rate)).then_some(worst)
}

impl Outage<'_> {
    fn describe(&self) -> String {
        format!("During `{}`, {} of operations failed", self.step, precise_percent(self.failure_rate))
    }
}
