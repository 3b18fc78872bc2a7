//! What a sweep advises: its harms, its frontier, the settings that meet its bounds, and how many seeds that takes.

pub mod answer;
pub mod axes;
pub mod bounds;
mod dominance;
pub mod estimate;
pub mod evidence;
pub mod frontier;
pub mod harms;
pub mod load_limit;
pub mod precision;
pub mod promise;
pub mod sampling;
pub mod wording;

use answer::{Answer, Trial};
use axes::Contender;
use bounds::Requirement;
use evidence::{Evidence, Latencies, Questions};
use harms::{Harm, harms};
use load_limit::add_load_limits;
use precision::{Precision, SettingPrecision};
use sampling::Sampling;

/// The advice of a sweep.
#[derive(Clone, Debug)]
pub struct Advice {
    /// The settings with their names.
    pub contenders: Vec<Contender>,
    /// The latencies that they are compared by.
    pub latencies: Latencies,
    /// By setting, then by kind.
    pub harms: Vec<Harm>,
    /// The bounds.
    pub requirements: Vec<Requirement>,
    /// If there are bounds, and several settings with several seeds, or if a setting was to be chosen.
    pub answer: Option<Answer>,
    /// If a precision was asked for.
    pub precision: Option<Precision>,
    /// How seeds were added.
    pub sampling: Sampling,
}

impl Advice {
    /// From runs that were sampled by a rule, with a budget of so many seeds.
    pub fn new(
        contenders: Vec<Contender>,
        evidence: &Evidence,
        questions: Questions<'_>,
        sampling: Sampling,
        budget: usize,
    ) -> Advice {
        let (Questions { requirements, rank_by, .. }, settings) = (questions, &evidence.settings);
        let has_bounds = requirements.iter().any(|one| one.query().is_some());
        let is_curve = contenders.iter().any(|contender| contender.load_point.is_some());
        let has_several = settings.len() > 1 && (is_curve || settings.iter().any(|samples| samples.len() > 1));
        let looks = match sampling {
            Sampling::Choice => Some(sampling.looks(budget)),
            _ => (has_bounds && has_several || rank_by.is_some()).then(Vec::new),
        };
        let answer = |looks| Trial::new(requirements, settings.len(), looks).answer(&contenders, evidence, rank_by);
        let precision = match sampling {
            Sampling::Precision { target, .. } => {
                let settings = settings.iter().enumerate();
                let settings = settings.map(|(at, samples)| SettingPrecision::of(at, samples, requirements, target));
                Some(Precision { target, settings: settings.collect() })
            }
            _ => None,
        };
        let answer = looks.map(answer).map(|answer| add_load_limits(answer, &contenders));
        let latencies = Latencies::of(settings);
        Advice {
            contenders,
            latencies,
            harms: harms(evidence),
            requirements: requirements.to_vec(),
            answer,
            precision,
            sampling,
        }
    }
}
