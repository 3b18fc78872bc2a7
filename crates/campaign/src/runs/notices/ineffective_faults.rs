//! Warns about faults that affected nothing and therefore tested nothing.

use std::collections::BTreeSet;
use std::mem::{Discriminant, discriminant};

use dynamo_sim_core::cluster::{
    Action, Fault, FaultResult, Notice, NoticeKind, RunConfig, RunOutcome, StepTrigger, WindowSpan,
};
use dynamo_sim_core::measure::humanize::{pluralize, truncated_list, with_commas};
use dynamo_sim_core::protocol::StampClock;
use dynamo_sim_core::version::Scheme;
use dynamo_sim_data::narration::step_name;
use dynamo_sim_scenario::Setting;

use crate::runs::names::describe_step;

const MAX_LISTED_FAULTS: usize = 5;

pub(crate) fn step_names(config: &RunConfig, end: &RunOutcome) -> Vec<String> {
    let ineffective = end.faults.iter().filter(|fault| fault.hits == 0);
    let mut names: Vec<_> = ineffective.map(|fault| step_name(config, fault.step)).collect();
    names.dedup();
    names
}

/// Returns whether a fault waited for an earlier step until after the load had ended.
fn started_after_load(config: &RunConfig, end: &RunOutcome, fault: &FaultResult) -> bool {
    let has_waited = !matches!(config.steps[fault.step as usize].when, StepTrigger::At(_));
    has_waited && !config.groups.is_empty() && end.load_ended_at.is_some_and(|ended| fault.from >= ended)
}

pub(crate) fn late_faults_notice(config: &RunConfig, end: &RunOutcome) -> Option<Notice> {
    let late: Vec<_> = end.faults.iter().filter(|fault| started_after_load(config, end, fault)).collect();
    let first = describe_step(config, late.first()?.step);
    let total = pluralize(end.faults.len(), "fault");
    let remedy = match config.after_recovery {
        Some(_) => "raise `duration.at_most`",
        None => r#"set "duration": { "after_recovery": "1s", "at_most": "1h" } to keep the load running"#,
    };
    let text = format!(
        "{} of {total} began after the client load had ended, starting with `{first}`, which waits for an earlier \
         step; {remedy}",
        with_commas(late.len() as u64)
    );
    Some(Notice::new(NoticeKind::Untested, text))
}

pub fn notice(config: &RunConfig, end: &RunOutcome) -> Option<Notice> {
    let ineffective = || end.faults.iter().filter(|fault| fault.hits == 0 && !started_after_load(config, end, fault));
    let are_few =
        2 * ineffective().count() < end.faults.len() && !ineffective().any(|fault| is_named(config, fault.step));
    let kind = if are_few { NoticeKind::FewIneffectiveFaults } else { NoticeKind::IneffectiveFaults };
    let step_of = |fault: &FaultResult| config.first_turn(fault.step) as usize;
    // For each step, how many of its repetitions or turns had no effect, and how many there were.
    let mut counts = vec![(0, 0); config.steps.len()];
    for fault in ineffective() {
        counts[step_of(fault)].0 += 1;
    }
    for fault in &end.faults {
        counts[step_of(fault)].1 += 1;
    }

    let mut names = Vec::new();
    for fault in ineffective() {
        // `take` resets the counts to zero, so each step is named only once.
        match std::mem::take(&mut counts[step_of(fault)]) {
            (0, _) => {}
            (ineffective, total) if ineffective == total => names.push(describe_step(config, fault.step)),
            (ineffective, total) => names.push(format!(
                "{} ({} of {} times)",
                describe_step(config, fault.step),
                with_commas(ineffective),
                with_commas(total)
            )),
        }
    }
    names.dedup();
    if names.is_empty() {
        return None;
    }
    let mut text =
        format!("faults that had no effect: {}", truncated_list(names.iter().map(String::as_str), MAX_LISTED_FAULTS));
    if let Some(reason) = ineffective().find_map(|fault| explain_ineffective_skew(config, fault)) {
        text += &format!("; {reason}");
    }
    Some(Notice::new(kind, text))
}

/// Returns whether the user named a step. A random fault also has a name, but no window.
fn is_named(config: &RunConfig, step: u32) -> bool {
    config.steps[step as usize].name.is_some()
        && config.windows.iter().any(|window| window.span == WindowSpan::Step(step))
}

/// Explains which clocks order the writes, if the fault skews only other clocks.
fn explain_ineffective_skew(config: &RunConfig, fault: &FaultResult) -> Option<&'static str> {
    let Action::Fault(Fault::Skew { nodes, clients, .. }) = &config.steps[fault.step as usize].action else {
        return None;
    };
    let versioning = &config.node.versioning;
    if versioning.scheme != Scheme::LastWriteWins {
        return Some("this versioning scheme does not order writes by timestamp");
    }
    match versioning.stamp {
        StampClock::Client => clients.is_empty().then_some("timestamps are assigned by clients here, not by nodes"),
        StampClock::Node | StampClock::Wall => {
            nodes.is_empty().then_some("timestamps are assigned by nodes here, not by clients")
        }
        StampClock::Lamport => Some("timestamps are logical (Lamport) counters here"),
    }
}

/// Returns whether every fault that had no effect in one setting did have an effect in all runs of another setting. The
/// first setting is then a deliberate control. `ineffective` has the names of such faults for each setting.
pub fn have_effect_elsewhere(settings: &[Setting], ineffective: &[BTreeSet<String>]) -> bool {
    for (setting, steps) in settings.iter().zip(ineffective) {
        for name in steps {
            let Some(kind) = action_kind(setting, name) else { return false };
            let mut others = settings.iter().zip(ineffective).filter(|(_, other_steps)| !other_steps.contains(name));
            if !others.any(|(other, _)| action_kind(other, name) == Some(kind)) {
                return false;
            }
        }
    }
    true
}

fn action_kind(setting: &Setting, name: &str) -> Option<Discriminant<dynamo_sim_scenario::spec::Action>> {
    let mut steps = setting.spec.script.iter().enumerate();
    let found =
        steps.find(|(index, step)| step.name.as_ref().map_or(format!("step-{index}"), ToString::to_string) == name);
    found.map(|(_, step)| discriminant(&step.action))
}
