//! The estimated risks of a setting, with their biases and caveats.

use crate::runs::status::StatusExt;
use dynamo_sim_core::check::ExpectationResult;
use dynamo_sim_core::kernel::{Span, math};
use dynamo_sim_core::measure::RiskKind;
use dynamo_sim_scenario::spec::Spec;

use super::analytic::AnalyticEstimate;
use super::cross_check::CrossCheck;
use crate::runs::status::Status;

/// A small probability or fraction, or a number of outages per year.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct Risk {
    /// The estimate.
    pub value: f64,
    /// The lower end of the 95 % interval from simulated episodes; `value` if that is lower or no episodes were
    /// simulated.
    pub low: f64,
    /// The upper end of the 95 % interval from simulated episodes; `value` if that is higher or no episodes were
    /// simulated.
    pub high: f64,
    /// The direction in which the estimate is known to be biased.
    pub bias: Option<Bias>,
}

/// The direction in which a risk computed as a sum over cut sets differs from the true risk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Bias {
    /// Failures overlap so often that the sum counts some events several times.
    UpperBound,
    /// The sum omits an effect that matters in this scenario; the setting's notes name the effect.
    MayBeLow,
}

/// The kind of failure that contributes most to a risk.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Cause {
    /// The failure's field below `failures`, such as `disk` or `rack.1`.
    pub name: String,
    /// The fraction of the risk that would vanish without this kind of failure.
    pub share: f64,
}

impl Risk {
    pub(super) fn from_value(value: f64) -> Risk {
        Risk { value, low: value, high: value, bias: None }
    }

    /// Returns the estimate as a number of nines, such as 3 for 0.001.
    pub fn nines(&self) -> f64 {
        nines(self.value)
    }

    /// Returns the interval in nines, lower end first.
    pub fn nines_interval(&self) -> (f64, f64) {
        (nines(self.high), nines(self.low))
    }

    /// Returns the half-width of the interval, relative to the estimate.
    pub fn precision(&self) -> f64 {
        if self.high > self.low { (self.high - self.low) / 2.0 / self.value } else { 0.0 }
    }
}

fn nines(probability: f64) -> f64 {
    // The subtraction avoids a negative zero.
    0.0 - math::log10(probability)
}

/// Converts a sum over cut sets into a risk: a probability, a yearly count or a fraction of time, depending on `kind`.
pub(super) fn sum_to_risk(kind: RiskKind, sum: f64) -> f64 {
    match kind {
        _ if kind.is_loss() => -math::exp_m1(-sum),
        _ if kind.is_count() => sum,
        _ => sum.min(1.0),
    }
}

/// The outcome of estimating one risk.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub enum RiskOutcome {
    /// The risk cannot occur: no disk fails, or writes need no owner.
    #[default]
    Impossible,
    /// The estimate cannot be trusted.
    Inconclusive,
    /// The estimate can be trusted.
    Estimated(Risk),
}

/// The results of one setting.
#[derive(Clone, Debug, Default)]
pub struct SettingRisks {
    /// The number of the setting.
    pub setting: u32,
    /// The name of each sweep axis, with its value in this setting.
    pub values: Vec<(String, String)>,
    /// The outcome for each risk. This and the next three fields are indexed by [`RiskKind`].
    pub outcomes: [RiskOutcome; RiskKind::ALL.len()],
    /// The main cause of each risk, if there are several kinds of failure.
    pub causes: [Option<Cause>; RiskKind::ALL.len()],
    /// The reason why each estimate may be too low, if any.
    pub underestimate_reasons: [Option<&'static str>; RiskKind::ALL.len()],
    /// Whether each estimate is only a lower bound. The true risk may be arbitrarily higher, so such an estimate cannot
    /// satisfy an expectation.
    pub is_only_lower_bound: [bool; RiskKind::ALL.len()],
    /// The expected number of losses per year.
    pub losses_per_year: Option<f64>,
    /// The mean fraction of the data destroyed by one loss.
    pub loss_size: Option<f64>,
    /// The size of one copy of all data in bytes; 0 if the scenario does not specify it.
    pub data_bytes: f64,
    /// The rate at which one source refills a node, in bytes per second; `None` if no data is ever copied.
    pub refill_rate: Option<f64>,
    /// The mean time from the failure of a disk until all copies are restored.
    pub repair_time: Option<Span>,
    /// The risks of any loss, of reads and of writes after adding typical correlated failures. Set only if all failures
    /// are of single nodes.
    pub correlated_risks: [Option<f64>; 3],
    pub cross_check: Option<CrossCheck>,
    /// The number of real seconds per simulated second.
    pub time_scale: f64,
    /// The reasons why estimates are inconclusive.
    pub inconclusive_reasons: Vec<String>,
    /// Further caveats about the estimates.
    pub notes: Vec<String>,
    /// A scenario that demonstrates the most likely loss.
    pub loss_scenario: Option<Spec>,
}

impl SettingRisks {
    /// Returns the worst verdict on those `limits` that apply to this setting. It is at best `Inconclusive` if any
    /// estimate cannot be trusted.
    pub fn status(&self, limits: &[ExpectationResult]) -> Status {
        let estimates = if self.inconclusive_reasons.is_empty() { Status::Passed } else { Status::Inconclusive };
        estimates.max(Status::from_judgements(limits.iter().filter(|limit| limit.setting == self.setting), false))
    }

    pub fn worst_status(rows: &[SettingRisks], limits: &[ExpectationResult]) -> Status {
        rows.iter().map(|row| row.status(limits)).fold(Status::Passed, Status::max)
    }

    /// Returns the estimate of a risk, if there is a trustworthy one.
    pub fn risk(&self, kind: RiskKind) -> Option<Risk> {
        match self.outcomes[kind as usize] {
            RiskOutcome::Estimated(risk) => Some(risk),
            RiskOutcome::Impossible | RiskOutcome::Inconclusive => None,
        }
    }

    /// Returns the distinct reasons why estimates may be too low.
    pub fn bias_notes(&self) -> Vec<String> {
        let distinct = self
            .underestimate_reasons
            .iter()
            .enumerate()
            .filter(|(index, reason)| !self.underestimate_reasons[..*index].contains(reason));
        distinct.filter_map(|(_, reason)| reason.map(String::from)).collect()
    }

    /// Returns all caveats, for a report that shows only this setting.
    pub fn all_notes(&self) -> Vec<String> {
        [self.bias_notes(), self.notes.clone(), Vec::from_iter(independence_note(std::slice::from_ref(self)))].concat()
    }

    pub(super) fn record_estimate(&mut self, estimate: AnalyticEstimate) {
        let AnalyticEstimate {
            kind,
            sum,
            cause,
            has_several_causes,
            is_upper_bound,
            underestimate_reason,
            is_only_lower_bound,
            inconclusive_reason,
        } = estimate;
        if let Some(inconclusive_reason) = inconclusive_reason {
            self.outcomes[kind as usize] = RiskOutcome::Inconclusive;
            if self.inconclusive_reasons.is_empty() {
                self.inconclusive_reasons.push(inconclusive_reason.into());
            }
            if kind == RiskKind::AnyLoss {
                self.losses_per_year = None;
                self.loss_size = None;
            }
            return;
        }
        let bias = underestimate_reason.map(|_| Bias::MayBeLow).or(is_upper_bound.then_some(Bias::UpperBound));
        self.outcomes[kind as usize] =
            RiskOutcome::Estimated(Risk { bias, ..Risk::from_value(sum_to_risk(kind, sum)) });
        self.causes[kind as usize] = has_several_causes.then_some(cause);
        self.underestimate_reasons[kind as usize] = underestimate_reason;
        self.is_only_lower_bound[kind as usize] = is_only_lower_bound;
    }
}

/// Returns a note on how many nines these settings would lose to typical correlated failures.
pub fn independence_note(rows: &[SettingRisks]) -> Option<String> {
    let burst = format_nines_lost(rows, &[(0, RiskKind::AnyLoss)])
        .map(|cost| format!("a yearly burst that destroys 1% of the disks would cost {cost} nines of durability"));
    let racks = format_nines_lost(rows, &[(1, RiskKind::Reads), (2, RiskKind::Writes)])
        .map(|cost| format!("a one-hour outage of each rack every ten years would cost {cost} nines of availability"));
    let costs: Vec<String> = burst.into_iter().chain(racks).collect();
    if costs.is_empty() {
        return None;
    }
    Some(format!("failures are assumed to be independent; {}", costs.join(", and ")))
}

/// Returns the distinct `texts` of all rows, each prefixed with the numbers of its settings unless all settings have
/// it.
pub fn distinct_messages(rows: &[SettingRisks], texts: impl Fn(&SettingRisks) -> Vec<String>) -> Vec<String> {
    let mut messages: Vec<(String, Vec<String>)> = Vec::new();
    for row in rows {
        for text in texts(row) {
            match messages.iter_mut().find(|(existing, _)| *existing == text) {
                Some((_, settings)) => settings.push(format!("#{}", row.setting)),
                None => messages.push((text, vec![format!("#{}", row.setting)])),
            }
        }
    }
    let line = |(text, settings): (String, Vec<String>)| {
        if settings.len() == rows.len() { text } else { format!("{}: {text}", settings.join(", ")) }
    };
    messages.into_iter().map(line).collect()
}

pub const NEAR_LIMIT_MESSAGE: &str = "the analytic estimate is close to the limit and may understate the risk";

/// Returns the margin for a risk that may be underestimated: it meets a limit only if it still does when multiplied by
/// this factor. Outages get the larger margin, because replacements that wait for each other lengthen an outage N times
/// with constant waits, and more with varying ones.
pub fn safety_factor(kind: RiskKind) -> f64 {
    if kind.is_loss() { 3.0 } else { 10.0 }
}

/// Formats how many nines correlated failures would cost, such as `1.2`, or `1.2 to 3.4` if the rows differ. Each row
/// counts its largest cost among `risks`. Each risk comes with its index in `SettingRisks::correlated_risks`.
fn format_nines_lost(rows: &[SettingRisks], risks: &[(usize, RiskKind)]) -> Option<String> {
    let mut costs = Vec::new();
    for row in rows {
        let lost = risks
            .iter()
            .filter_map(|&(index, kind)| Some(row.risk(kind)?.nines() - nines(row.correlated_risks[index]?)));
        if let Some(max) = lost.filter(|lost| lost.is_finite()).reduce(f64::max) {
            costs.push(max.max(0.0));
        }
    }
    let min = format!("{:.1}", costs.iter().copied().reduce(f64::min)?);
    let max = format!("{:.1}", costs.iter().copied().reduce(f64::max)?);
    Some(if min == max { min } else { format!("{min} to {max}") })
}
