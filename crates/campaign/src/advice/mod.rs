//! Draws conclusions from a sweep: its harms, its Pareto frontier, the settings that meet its bounds, and the number of
//! seeds needed.

pub(crate) mod answer;
pub(crate) mod axes;
pub(crate) mod bounds;
pub(crate) mod cases;
mod dominance;
pub(crate) mod evidence;
pub(crate) mod frontier;
pub(crate) mod latency;
mod load_axis;
pub(crate) mod load_limit;
pub(crate) mod notices;
mod outages;
pub(crate) mod precision;
pub(crate) mod quorum_guarantees;
pub(crate) mod ranking;
pub(crate) mod replication;
pub(crate) mod sampling;
mod saturation;
pub(crate) mod sequential_test;

pub use answer::{Answer, AnswerExt, Bound, BoundFit, Fit, SettingFit};
pub use axes::{AxisInfo, BEST_FIT_LABEL, CANDIDATES_AXIS, Contender, FIT_AXIS, QUORUM_PATHS, Role, is_fit_axis};
pub use bounds::{BoundExt, COMPARISONS, Reading, Requirement, requirements};
pub use cases::group_by_candidate;
pub use evidence::{ALL, AdviceRequest, BEFORE, Evidence, RunMeasurements, find_pooled, total_harm};
use evidence::{ComparedLatencies, total_harms};
pub use frontier::{DominatedSetting, Frontier, TradeOff, dominators, pareto_frontier};
pub use latency::{COMPARED_OPS, COMPARED_PERCENTILES, Estimator, PooledLatency};
pub use load_limit::LoadLimit;
pub use precision::{FIRST_ANALYSIS_SEEDS, LatencyEstimate, Precision, SettingPrecision};
pub use quorum_guarantees::{Overlap, QuorumGuarantees, candidate_levels, candidate_quorums, level_name};
pub use ranking::RankBy;
pub use sampling::Sampling;
pub use sequential_test::SequentialTest;

use super::harms::total::Harm;
use super::statistics::Approximation;

/// The conclusions drawn from a sweep.
#[derive(Clone, Debug)]
pub struct Advice {
    /// The settings with their names.
    pub contenders: Vec<Contender>,
    /// The latency percentiles by which the settings are compared.
    pub latencies: ComparedLatencies,
    /// The latency percentiles by which they are also compared during faults.
    pub fault_latencies: Vec<dynamo_sim_core::measure::Metric>,
    /// The percentiles pooled over all runs, by setting.
    pub pooled_latencies: Vec<Vec<PooledLatency>>,
    /// For each setting, whether its runs show no sign of a growing queue.
    pub has_stable_queues: Vec<bool>,
    /// The total harms, ordered by setting and then by kind.
    pub harms: Vec<Harm>,
    pub requirements: Vec<Requirement>,
    /// Present if there are bounds and several settings with several seeds, or if a choice or a ranking was requested.
    pub answer: Option<Answer>,
    /// The precision that each setting reached, if a precision was requested.
    pub precision: Option<Precision>,
    pub sampling: Sampling,
}

impl Advice {
    /// Returns how a setting's percentiles get approximate upper ends, or `None` if its queues may still be growing.
    pub fn approximation(&self, setting: usize) -> Option<Approximation> {
        self.has_stable_queues[setting].then(|| Approximation { timeout_ms: self.contenders[setting].timeout_ms })
    }

    /// Returns the recommended settings, including all their cases.
    pub fn recommended_settings(&self) -> Vec<usize> {
        let Some(answer) = &self.answer else { return Vec::new() };
        cases::group_by_candidate(&self.contenders)
            .into_iter()
            .filter(|cases| cases.iter().any(|case| answer.best.contains(case)))
            .flatten()
            .collect()
    }

    /// Builds the advice from runs whose seeds were allotted by `sampling`. `test` evaluates the bounds.
    pub fn new(
        contenders: Vec<Contender>,
        evidence: Evidence,
        request: AdviceRequest<'_>,
        sampling: Sampling,
        test: &SequentialTest<'_>,
        needs_answer: bool,
    ) -> Advice {
        let AdviceRequest { requirements, rank_by, .. } = request;
        let settings = &evidence.settings;
        let has_bounds = requirements.iter().any(|requirement| requirement.query().is_some());
        let has_load_axis = contenders.iter().any(|contender| contender.load_point.is_some());
        let is_comparable = cases::group_by_candidate(&contenders).len() > 1
            && (has_load_axis || settings.iter().any(|runs| runs.len() > 1));
        let has_answer =
            needs_answer || sampling == Sampling::Choice || has_bounds && is_comparable || rank_by.is_some();
        let precision = match sampling {
            Sampling::Precision { target, .. } => {
                let setting_precision = |setting: usize| {
                    SettingPrecision::new(
                        setting,
                        &settings[setting],
                        &evidence.latencies[setting],
                        requirements,
                        target,
                    )
                };
                Some(Precision { target, settings: (0..settings.len()).map(setting_precision).collect() })
            }
            _ => None,
        };
        let latencies = ComparedLatencies::common_to(settings);
        Advice {
            answer: has_answer.then(|| answer::build_answer(test, &contenders, &evidence, rank_by)),
            contenders,
            fault_latencies: evidence::fault_latencies(&evidence, &latencies),
            latencies,
            has_stable_queues: settings.iter().map(|runs| saturation::has_stable_queues(runs)).collect(),
            harms: total_harms(&evidence),
            pooled_latencies: evidence.latencies,
            requirements: requirements.to_vec(),
            precision,
            sampling,
        }
    }
}
