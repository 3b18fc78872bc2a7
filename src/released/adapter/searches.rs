//! The released functions of `check`, `predict` and `shrink` that take or return runs.

use std::sync::Arc;

use super::runs::{Played, Wanted};
use crate::campaign::Campaign;
use crate::campaign::check::{Check, Seeds, Together};
use crate::campaign::predict::{Comparison, PredictionOptions, Row, predict_settings};
use crate::campaign::runs::result::{Checks, RunResult};
use crate::campaign::shrink::case::{Candidate, CandidateResult, Case, step_result};
use crate::check::Judgement;
use crate::cluster::config::RunConfig;
use crate::cluster::outcome::StepResult;
use crate::scenario::Loaded;
use crate::scenario::generate::swarm::Swarm;
use crate::scenario::source::Source;

pub type Play<'a> = dyn Fn(&RunConfig, u32, &Wanted) -> Result<Played, String> + Sync + 'a;

impl<'a> Check<'a> {
    pub fn new(swarm: Swarm<'a>, loaded: Loaded, seeds: (u64, u64)) -> Result<Check<'a>, String> {
        let mut check = Check::from_swarm(swarm, loaded, seeds)?;
        check.campaign.wanted = Wanted::from_current(&check.campaign.checks);
        Ok(check)
    }

    pub fn simulate(
        &self,
        play: &Play<'_>,
        run_parallel: &Together<'_>,
        on_progress: &mut dyn FnMut(&Seeds, bool) -> bool,
    ) -> Result<Seeds, String> {
        let simulate = |config: &RunConfig, setting, checks: &Arc<Checks>| {
            play(config, setting, &Wanted::from_current(checks)).map(Played::into_current)
        };
        self.check_seeds(&simulate, run_parallel, on_progress)
    }

    pub fn play(
        &self,
        play: &Play<'_>,
        run_parallel: &Together<'_>,
        on_progress: &mut dyn FnMut(&Seeds, bool) -> bool,
    ) -> Result<Seeds, String> {
        self.simulate(play, run_parallel, on_progress)
    }
}

pub type PlayEach<'a> = dyn Fn(&[(u32, RunConfig)], &Wanted) -> Result<Vec<Played>, String> + 'a;

pub fn predictions(
    source: &dyn Source,
    campaign: &Campaign,
    options: &PredictionOptions,
    comparison: Comparison,
    play: &PlayEach<'_>,
) -> Result<Vec<Row>, String> {
    predict_settings(source, campaign, options, comparison, &|configs, checks| {
        Ok(play(configs, &Wanted::from_current(checks))?.into_iter().map(Played::into_current).collect())
    })
}

fn to_current_runs(runs: &[&Played]) -> Vec<RunResult> {
    runs.iter().map(|run| run.to_current()).collect()
}

impl Row {
    pub fn compare(&mut self, runs: &[&Played], options: &PredictionOptions) {
        self.set_simulated(&Vec::from_iter(&to_current_runs(runs)), options);
    }

    pub fn climb(&mut self, brings: &str, runs: &[&Played], options: &PredictionOptions) {
        self.add_rung(brings, &Vec::from_iter(&to_current_runs(runs)), options);
    }
}

/// The released form of `CandidateResult`, which holds a [`Played`].
pub struct Ran {
    pub ready: Candidate,
    pub played: Played,
    pub judgements: Vec<Judgement>,
}

impl Case<'_> {
    pub fn words(&self, Ran { ready, played, judgements }: &Ran) -> (String, String) {
        let ready = Candidate { loaded: ready.loaded.clone(), built: ready.built.clone() };
        self.describe(&CandidateResult {
            candidate: ready,
            outcome: played.to_current(),
            judgements: judgements.clone(),
        })
    }
}

pub fn broken_step<'a>(ran: &'a Ran, name: &str) -> Option<&'a StepResult> {
    step_result(&ran.ready, &ran.played.end, name)
}
