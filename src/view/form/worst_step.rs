//! Reports the outage of the worst of several faults, which `during` dilutes with the fault-free time between them.

use crate::campaign::harms::HarmKind;
use crate::measure::Metric;
use crate::measure::humanize::precise_percent;
use crate::measure::metrics::MetricOp;
use crate::results::outcomes::{ALL_CLIENTS, Outcome, Window, find};
use crate::results::summary::{SummaryOfRun, SummaryOfSweep};

/// The fraction of a setting's operations that failed during a step.
struct Outage<'a> {
    step: &'a str,
    setting: usize,
    failed: f64,
}

pub(super) fn in_run(run: &SummaryOfRun) -> Option<String> {
    if !run.setup.as_ref()?.has_several_faults {
        return None;
    }
    let column = Metric::Success(MetricOp::Ops).column();
    let outages = run.faults.iter().filter_map(|fault| {
        let success = run.windows.get(&fault.step)?.get(&column)?.number()?;
        Some(Outage { step: &fault.step, setting: 0, failed: 1.0 - success })
    });
    let worst = hidden_outage(outages.collect(), &run.outcomes)?;
    Some(format!("{}.", worst.words()))
}

/// Describes the worst outage in the setting `only`, or in any setting if that is `None`.
pub(super) fn in_sweep(sweep: &SummaryOfSweep, only: Option<usize>) -> Option<String> {
    if !sweep.setup.as_ref()?.has_several_faults {
        return None;
    }
    let mut columns = sweep.columns.iter().filter(|column| column.of == HarmKind::FailedOperations.key());
    let (step, column) = columns.find_map(|column| Some((column.apart.as_ref()?.step.as_ref()?, column)))?;
    let mut outages = Vec::new();
    for setting in only.map_or(0..column.cells.len(), |only| only..only + 1) {
        if let Ok(failed) = column.cell(setting).value {
            outages.push(Outage { step, setting, failed });
        }
    }
    let worst = hidden_outage(outages, &sweep.outcomes)?;
    Some(match only {
        Some(_) => format!("{}.", worst.words()),
        None => format!("{} with {}.", worst.words(), sweep.name_of(worst.setting)),
    })
}

/// Returns the worst outage, if it is much worse than `during` as a whole.
fn hidden_outage<'a>(outages: Vec<Outage<'a>>, table: &[Outcome]) -> Option<Outage<'a>> {
    let worst = outages.into_iter().max_by(|a, b| a.failed.total_cmp(&b.failed))?;
    let during = find(table, worst.setting, Window::During, ALL_CLIENTS)?;
    let overall_rate = during.failed as f64 / during.count as f64;
    (worst.failed > f64::max(0.05, 1.25 * overall_rate)).then_some(worst)
}

impl Outage<'_> {
    fn words(&self) -> String {
        format!("During `{}`, {} of operations failed", self.step, precise_percent(self.failed))
    }
}
