//! Builds windows: named time intervals to measure in (`docs/reference/expectations.md`).

use dynamo_sim_core::cluster::{Action, Notice, NoticeKind, Step, Window, WindowSpan};
use dynamo_sim_core::kernel::SimTime;

use super::Builder;

/// The maximum number of windows in a run, because each operation records its windows in a 64-bit mask.
const MAX_WINDOWS: usize = 64;

const RECOVERY: &str = "recovery";

impl Builder<'_> {
    /// Builds the windows in this order: `all` and `settle`, the fault phases if there are faults, the scenario's
    /// windows, the named steps with a duration among the first `script_steps`, and `recovery`.
    pub(super) fn build_windows(&mut self, steps: &[Step], script_steps: usize) -> Vec<Window> {
        let window = |name: &str, span| Window { name: name.to_string(), span };
        let mut windows = vec![window("all", WindowSpan::All), window("settle", WindowSpan::Settle)];
        if steps.iter().any(|step| step.action.disturbs()) {
            windows.push(window("before", WindowSpan::Before));
            windows.push(window("during", WindowSpan::During));
            windows.push(window("after", WindowSpan::After));
        }
        for (name, interval) in self.spec.windows.iter() {
            windows.push(window(name, WindowSpan::Fixed(SimTime(interval.from.0), SimTime(interval.to.0))));
        }
        if windows.len() > MAX_WINDOWS {
            self.record_error(
                "windows",
                format!(
                    "too many windows ({}, including the built-in ones); the limit is {MAX_WINDOWS}",
                    windows.len()
                ),
            );
        }
        for (index, step) in steps[..script_steps].iter().enumerate() {
            let Some(name) = &step.name else { continue };
            let is_later_turn = step.turn.is_some_and(|turn| turn.first_step != index as u32);
            if is_later_turn || !has_duration(step) {
                continue;
            }
            if windows.len() >= MAX_WINDOWS {
                self.notices.push(Notice::new(NoticeKind::Approximation, format!(
                    "reached the limit of {MAX_WINDOWS} windows, so step `{name}` and later steps are not measured in \
                     windows of their own"
                )));
                break;
            }
            windows.push(window(name, WindowSpan::Step(index as u32)));
        }
        // The file may already define a window named `recovery`. Only scripted faults get one, because chaos keeps
        // causing faults until the load ends.
        let can_add_recovery = windows.len() < MAX_WINDOWS && windows.iter().all(|window| window.name != RECOVERY);
        if can_add_recovery && steps[..script_steps].iter().any(|step| step.action.disturbs()) {
            windows.push(window(RECOVERY, WindowSpan::Recovery));
        }
        windows
    }
}

/// Returns whether a step has a duration. Membership changes, repairs and all faults except wipes have one.
fn has_duration(step: &Step) -> bool {
    match &step.action {
        Action::Admin { .. } | Action::Repair { .. } => true,
        Action::Fault(fault) => fault.facts().lasts,
        Action::Operation(_)
        | Action::Inspect(_)
        | Action::Restart(_)
        | Action::Cleanup(_)
        | Action::Run { .. }
        | Action::Replicate { .. } => false,
    }
}
