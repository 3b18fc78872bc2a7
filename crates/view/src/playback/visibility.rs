//! Measures t-visibility over many seeds, for a script that repeats one read at several times after a write (Bailis et
//! al., "Probabilistically Bounded Staleness for Practical Partial Quorums", VLDB 2012).
//!
//! The reads share their random samples, so their messages have the same delays and only the start time differs. A
//! page shows one read at a time.

use dynamo_sim_core::cluster::{
    Action, MessageOverrides, RunConfig, RunOutcome, ScriptedKind, ScriptedOp, Step, StepTrigger,
};
use dynamo_sim_core::kernel::{Dist, Span};
use dynamo_sim_core::measure::{Question, simulate, trial_setup};
use dynamo_sim_core::protocol::{Outcome, WriteCoordinator};
use dynamo_sim_data::InputError;
use serde_json::{Value as Json, json};

/// The number of model trials for each setting, which keeps the standard error below 0.2 %.
const TRIALS: usize = 100_000;

/// The script steps of a write and of the reads that follow it.
#[derive(Clone, PartialEq, Debug)]
pub struct VisibilityProbe {
    write: u32,
    /// The step of each read, with the time from the write's response to that read.
    reads: Vec<(u32, Span)>,
}

/// The outcomes of the runs of one setting.
#[derive(Clone, PartialEq, Debug)]
pub struct VisibilityCounts {
    /// The number of runs whose write succeeded.
    successful_writes: u32,
    /// For each read, the number of runs in which it succeeded, and in which it was stale.
    reads: Vec<[u32; 2]>,
}

impl VisibilityProbe {
    /// Finds the write and its reads in a script. Returns `None` unless the script repeats one read at several times.
    pub fn from_config(config: &RunConfig) -> Option<VisibilityProbe> {
        let mut found: Option<(VisibilityProbe, &ScriptedOp)> = None;
        for (number, step) in (0..).zip(&config.steps) {
            let (Action::Operation(read), StepTrigger::After { step: write, plus: Dist::Constant(after) }) =
                (&step.action, &step.when)
            else {
                continue;
            };
            let follows_write = matches!(&config.steps[*write as usize].action,
                Action::Operation(operation) if operation.kind != ScriptedKind::Get && operation.key == read.key);
            if read.kind != ScriptedKind::Get || read.draws.is_none() || !follows_write {
                continue;
            }
            let (visibility, first) =
                found.get_or_insert_with(|| (VisibilityProbe { write: *write, reads: Vec::new() }, read));
            if (visibility.write, first.draws) == (*write, read.draws) {
                visibility.reads.push((number, Span(*after)));
            }
        }
        found.map(|(visibility, _)| visibility).filter(|visibility| visibility.reads.len() > 1)
    }

    /// Simulates a setting once for each seed, and counts the stale reads. `config` builds the configuration of each
    /// run.
    ///
    /// # Errors
    /// Returns any error from `config`.
    pub fn count_stale_reads(
        &self,
        seeds: impl Iterator<Item = u64>,
        config: impl Fn(u64) -> Result<RunConfig, InputError>,
    ) -> Result<VisibilityCounts, InputError> {
        let mut counts = VisibilityCounts { successful_writes: 0, reads: vec![[0; 2]; self.reads.len()] };
        for seed in seeds {
            self.record_run(&dynamo_sim_core::cluster::run(&config(seed)?, &mut []), &mut counts);
        }
        Ok(counts)
    }

    fn record_run(&self, end: &RunOutcome, counts: &mut VisibilityCounts) {
        for result in end.steps.iter().filter(|result| result.outcome == Some(Outcome::Ok)) {
            counts.successful_writes += u32::from(result.step == self.write);
            if let Some(index) = self.reads.iter().position(|(step, _)| *step == result.step) {
                counts.reads[index][0] += 1;
                counts.reads[index][1] += u32::from(result.stale == Some(true));
            }
        }
    }

    /// Returns the WARS model's probability that each read is stale, or `None` if the model does not cover the
    /// scenario, for example because the script has faults.
    fn predict_stale_rates(&self, config: &RunConfig) -> Option<Vec<f64>> {
        let profile = |step: u32| match &config.steps[step as usize].action {
            Action::Operation(operation) => Some(config.node.profiles[usize::from(operation.profile.0)]),
            _ => None,
        };
        let write = profile(self.write)?;
        let read = profile(self.reads[0].0)?;
        // The model covers only one write and its reads, each coordinated by the node that the client contacts, without
        // scripted message fates, faults, or other steps that move copies.
        let is_modelled = |(number, step): (u32, &Step)| match &step.action {
            Action::Operation(operation) => {
                let is_measured = number == self.write || self.reads.iter().any(|(read, _)| *read == number);
                is_measured && operation.fates == MessageOverrides::default()
            }
            Action::Fault(_)
            | Action::Admin { .. }
            | Action::Replicate { .. }
            | Action::Repair { .. }
            | Action::Run { .. } => false,
            // Without a fault or a membership change, these have no effect.
            Action::Inspect(_) | Action::Restart(_) | Action::Cleanup(_) => true,
        };
        let is_coordinated_by_contact = config.node.coordination.write_coordinator == WriteCoordinator::Contacted;
        if !config.groups.is_empty() || !is_coordinated_by_contact || !(0..).zip(&config.steps).all(is_modelled) {
            return None;
        }
        let setup = trial_setup(config, &Question { client: None, n: write.n, r: read.r, w: write.w }).ok()?;
        let r = usize::from(read.r);
        let w = usize::from(write.w);
        let outcome = simulate(&setup.deployment, &[(r, w)], TRIALS, 1);
        Some(self.reads.iter().map(|(_, after)| 1.0 - outcome.waits(r, w).share_up_to(after.0).value).collect())
    }

    /// Encodes the results of `runs` runs of one setting for the page.
    pub fn encode(&self, config: &RunConfig, runs: u64, counts: &VisibilityCounts) -> Json {
        let reads = self.reads.iter().zip(&counts.reads).map(
            |((step, after), [ok, stale])| json!({ "step": step, "after_ms": after.as_ms(), "ok": ok, "stale": stale }),
        );
        json!({
            "runs": runs, "write": self.write, "written": counts.successful_writes, "reads": reads.collect::<Vec<_>>(),
            "predicted": self.predict_stale_rates(config),
        })
    }
}
