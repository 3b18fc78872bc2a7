//! Reports the steps that were not done: those that were refused, stayed unfinished or had no effect.

use super::{Script, step_name};
use crate::cluster::config::{Action, RunConfig, StepTrigger, WindowSpan};
use crate::cluster::notice::{Notice, NoticeKind, NoticeSubject};
use crate::cluster::outcome::{FaultResult, StepResult};
use crate::kernel::time::SimTime;
use crate::protocol::Outcome;

/// Something that happened to a step, other than its intended effect.
pub(crate) struct StepReport {
    pub kind: NoticeKind,
    pub step: u32,
    pub text: String,
}

impl Script {
    /// Compares each command that expects an outcome with what became of it.
    pub(crate) fn check_command_outcomes(&mut self, config: &RunConfig) {
        for (step, index) in config.steps.iter().zip(0..) {
            let Some(expected) = step.expect.as_ref().and_then(|expect| expect.outcome) else { continue };
            let is_command = matches!(step.action, Action::Admin { .. } | Action::Replicate { .. });
            if !is_command || self.results.iter().any(|result| result.step == index) {
                continue;
            }

            let mut deviations = Vec::new();
            let mut was_refused = false;
            for report in self.reports.iter_mut().filter(|report| report.step == index) {
                if report.kind == NoticeKind::StepRefused && expected == Outcome::Refused {
                    report.kind = NoticeKind::StepEvent;
                    was_refused = true;
                } else if report.kind.doubt().is_some() {
                    deviations.push(report.text.clone());
                }
            }
            if expected == Outcome::Refused && !was_refused {
                deviations.push("expected a refusal, but the command was accepted".into());
            }
            let outcome = was_refused.then_some(Outcome::Refused);
            self.results.push(StepResult { step: index, outcome, broken: Some(deviations), ..StepResult::default() });
        }
    }
}

/// Builds a notice about a step. Nobody asked for a particular random step, so its outcome puts nothing in doubt.
pub fn step_notice(config: &RunConfig, faults: &[FaultResult], kind: NoticeKind, step: u32, text: String) -> Notice {
    if config.first_turn(step) >= config.written_steps {
        return Notice::new(NoticeKind::StepEvent, text);
    }

    let start = match config.steps[step as usize].when {
        StepTrigger::At(start) => start,
        StepTrigger::After { step: awaited, .. } | StepTrigger::Recovered { step: awaited, .. } => {
            fault_end(config, faults, awaited).unwrap_or(SimTime::ZERO)
        }
    };
    let mut unaffected_windows = Vec::new();
    for window in &config.windows {
        let is_over = match window.span {
            WindowSpan::Before => true,
            WindowSpan::Fixed(_, end) => end <= start,
            WindowSpan::Step(other) => {
                other != step && fault_end(config, faults, other).is_some_and(|end| end <= start)
            }
            WindowSpan::All | WindowSpan::Settle | WindowSpan::During | WindowSpan::After | WindowSpan::Recovery => {
                false
            }
        };
        if is_over {
            unaffected_windows.push(window.name.clone());
        }
    }
    Notice::new(kind, text).with_subject(NoticeSubject::Step { name: step_name(config, step), unaffected_windows })
}

/// Returns when the last turn or repetition of a step's fault ended, if it did.
fn fault_end(config: &RunConfig, faults: &[FaultResult], step: u32) -> Option<SimTime> {
    faults.iter().rfind(|fault| config.first_turn(fault.step) == config.first_turn(step))?.to
}
