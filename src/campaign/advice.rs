//! What a sweep advises, besides its frontier.

use super::answer::{Answer, Trial};
use super::axes::Contender;
use super::bounds::Requirement;
use super::evidence::{Evidence, Latencies, Questions};
use super::harms::{Harm, harms};
use super::load_limit::add_load_limits;
use super::precision::{Precision, SettingPrecision};
use super::sampling::Sampling;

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
