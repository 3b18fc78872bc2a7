//! Measures t-visibility over many seeds, for a script that repeats one read at several times after a write (Bailis et
//! al., "Probabilistically Bounded Staleness for Practical Partial Quorums", VLDB 2012).
//!
//! The reads share their random draws, so their messages have the same delays and only the start time differs. A page
//! shows one read at a time.

use serde_json::{Value as Json, json};

use crate::cluster::config::{Action, Fates, RunConfig, ScriptedKind, ScriptedOp, Step, When};
use crate::cluster::outcome::RunEnd;
use crate::kernel::dist::Dist;
use crate::kernel::time::Span;
use crate::measure::models::scene::{Question, trial_setup};
use crate::measure::models::wars::simulate;
use crate::protocol::config::WriteCoordinator;
use crate::protocol::operation::Outcome;
use crate::scenario::input_error::InputError;

/// The number of model trials for each setting, which keeps the standard error below 0.2 %.
const TRIALS: usize = 100_000;

/// The script steps of a write and of the reads that follow it.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Visibility {
    write: u32,
    /// The step of each read, with the time from the write's response to that read.
    reads: Vec<(u32, Span)>,
}

/// The outcomes of the runs of one setting.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Counts {
    /// The number of runs whose write succeeded.
    written: u32,
    /// For each read, the number of runs in which it succeeded, and in which it was stale.
    reads: Vec<[u32; 2]>,
}

impl Visibility {
    /// Finds the write and its reads in a script; `None` unless the script repeats one read at several times.
    pub fn from_config(config: &RunConfig) -> Option<Visibility> {
        let mut found: Option<(Visibility, &ScriptedOp)> = None;
        for (number, step) in (0..).zip(&config.steps) {
            let (Action::Operation(read), When::After { step: write, plus: Dist::Constant(after) }) =
                (&step.action, &step.when)
            else {
                continue;
            };
            let is_of_write = matches!(&config.steps[*write as usize].action,
                Action::Operation(operation) if operation.kind != ScriptedKind::Get && operation.key == read.key);
            if read.kind != ScriptedKind::Get || read.draws.is_none() || !is_of_write {
                continue;
            }
            let (all, first) = found.get_or_insert_with(|| (Visibility { write: *write, reads: Vec::new() }, read));
            if (all.write, first.draws) == (*write, read.draws) {
                all.reads.push((number, Span(*after)));
            }
        }
        found.map(|(all, _)| all).filter(|all| all.reads.len() > 1)
    }

    /// Simulates a setting once for each seed, and counts the stale reads. `config` builds the configuration of each
    /// run.
    ///
    /// # Errors
    /// Any error of `config`.
    pub fn count(
        &self,
        seeds: impl Iterator<Item = u64>,
        config: impl Fn(u64) -> Result<RunConfig, InputError>,
    ) -> Result<Counts, InputError> {
        let mut counts = Counts { written: 0, reads: vec![[0; 2]; self.reads.len()] };
        for seed in seeds {
            self.add(&crate::cluster::run(&config(seed)?, &mut []), &mut counts);
        }
        Ok(counts)
    }

    fn add(&self, end: &RunEnd, counts: &mut Counts) {
        for result in end.steps.iter().filter(|result| result.outcome == Some(Outcome::Ok)) {
            counts.written += u32::from(result.step == self.write);
            if let Some(place) = self.reads.iter().position(|(step, _)| *step == result.step) {
                counts.reads[place][0] += 1;
                counts.reads[place][1] += u32::from(result.stale == Some(true));
            }
        }
    }

    /// The WARS model's probability that each read is stale. Returns `None` if the model does not cover the scenario,
    /// for example because the script has faults.
    fn predicted(&self, config: &RunConfig) -> Option<Vec<f64>> {
        let profile = |step: u32| match &config.steps[step as usize].action {
            Action::Operation(operation) => Some(config.node.profiles[usize::from(operation.profile.0)]),
            _ => None,
        };
        let write = profile(self.write)?;
        let read = profile(self.reads[0].0)?;
        // The model covers only one write and its reads, each coordinated by the node that the client contacts, without
        // scripted message fates, faults, or other steps that move copies.
        let is_known = |(number, step): (u32, &Step)| match &step.action {
            Action::Operation(operation) => {
                let is_asked = number == self.write || self.reads.iter().any(|(read, _)| *read == number);
                is_asked && operation.fates == Fates::default()
            }
            Action::Fault(_)
            | Action::Admin { .. }
            | Action::Replicate { .. }
            | Action::Repair { .. }
            | Action::Run { .. } => false,
            // Without a fault or a change of the members, these change nothing.
            Action::Inspect(_) | Action::Restart(_) | Action::Cleanup(_) => true,
        };
        let is_led = config.node.coordination.write_coordinator == WriteCoordinator::Contacted;
        if !config.groups.is_empty() || !is_led || !(0..).zip(&config.steps).all(is_known) {
            return None;
        }
        let setup = trial_setup(config, &Question { client: None, n: write.n, r: read.r, w: write.w }).ok()?;
        let r = usize::from(read.r);
        let w = usize::from(write.w);
        let outcome = simulate(&setup.deployment, &[(r, w)], TRIALS, 1);
        Some(self.reads.iter().map(|(_, after)| 1.0 - outcome.waits(r, w).share_up_to(after.0).value).collect())
    }

    /// The page's data for one setting, after `runs` runs.
    pub fn data(&self, config: &RunConfig, runs: u64, counts: &Counts) -> Json {
        let reads = self.reads.iter().zip(&counts.reads).map(
            |((step, after), [ok, stale])| json!({ "step": step, "after_ms": after.as_ms(), "ok": ok, "stale": stale }),
        );
        json!({
            "runs": runs, "write": self.write, "written": counts.written, "reads": reads.collect::<Vec<_>>(),
            "predicted": self.predicted(config),
        })
    }
}
