//! Warns about faults that affected nothing and therefore tested nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::{Discriminant, discriminant};

use dynamo_sim_core::cluster::{
    Action, Fault, FaultResult, Notice, NoticeKind, RunConfig, RunOutcome, StepTrigger, WindowSpan, step_notice,
};
use dynamo_sim_core::measure::RunMetrics;
use dynamo_sim_core::measure::humanize::{pluralize, truncated_list, with_commas};
use dynamo_sim_core::protocol::StampClock;
use dynamo_sim_core::version::Scheme;
use dynamo_sim_core::workload::Routing;
use dynamo_sim_data::narration::step_name;
use dynamo_sim_scenario::Setting;

use crate::runs::names::describe_step;
use crate::runs::opportunity::{has_effect, is_turned_off};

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

fn late_faults_notice(config: &RunConfig, end: &RunOutcome) -> Option<Notice> {
    let late: Vec<_> = end.faults.iter().filter(|fault| started_after_load(config, end, fault)).collect();
    let step = late.first()?.step;
    let first = describe_step(config, step);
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
    Some(step_notice(config, &end.faults, NoticeKind::StepAfterLoad, step, text))
}

/// Returns the notices about faults and membership changes that the measurements do not reflect.
pub(crate) fn notices(config: &RunConfig, end: &RunOutcome, measured: Option<&RunMetrics>) -> Vec<Notice> {
    let mut notices = Vec::from_iter(late_faults_notice(config, end));
    notices.extend(warmup_notice(config, end));

    let void_steps = void_steps(config, end, measured);
    for kind in [NoticeKind::StepWithoutEffect, NoticeKind::FaultTurnedOff] {
        let faults: Vec<_> =
            end.faults.iter().filter(|fault| void_steps.get(&config.first_turn(fault.step)) == Some(&kind)).collect();
        if let Some(first) = faults.first() {
            notices.push(step_notice(config, &end.faults, kind, first.step, describe(config, end, &faults)));
        }
    }

    let is_unreported = |fault: &&FaultResult| {
        fault.hits == 0
            && !started_after_load(config, end, fault)
            && !void_steps.contains_key(&config.first_turn(fault.step))
    };
    let others: Vec<_> = end.faults.iter().filter(is_unreported).collect();
    if !others.is_empty() {
        let are_few = 2 * others.len() < end.faults.len() && !others.iter().any(|fault| is_named(config, fault.step));
        let kind = if are_few { NoticeKind::FewIneffectiveFaults } else { NoticeKind::IneffectiveFaults };
        notices.push(Notice::new(kind, describe(config, end, &others)));
    }
    notices
}

/// Returns the user's faults that had no effect in any turn or repetition, each with the kind of its notice.
fn void_steps(config: &RunConfig, end: &RunOutcome, measured: Option<&RunMetrics>) -> BTreeMap<u32, NoticeKind> {
    let mut void = BTreeMap::new();
    let mut effective = BTreeSet::new();
    for result in &end.faults {
        let step = config.first_turn(result.step);
        let Action::Fault(fault) = &config.steps[result.step as usize].action else { continue };
        if step >= config.written_steps {
            continue;
        }
        if has_effect(config, measured, fault, result) || started_after_load(config, end, result) {
            effective.insert(step);
        } else if is_turned_off(fault, result) || explain_ineffective_skew(config, result).is_some() {
            void.insert(step, NoticeKind::FaultTurnedOff);
        } else {
            void.insert(step, NoticeKind::StepWithoutEffect);
        }
    }
    void.retain(|step, _| !effective.contains(step));
    void
}

/// Returns a notice if a fault or membership change of the user was over before the measurements began.
fn warmup_notice(config: &RunConfig, end: &RunOutcome) -> Option<Notice> {
    let faults = end.faults.iter().map(|fault| (fault.step, fault.from, fault.to));
    let changes = end.moves.iter().map(|change| (change.step, change.from, change.to));
    let mut is_in_warmup = BTreeMap::new();
    for (step, from, to) in faults.chain(changes) {
        // Lost data stays lost, so the measured period shows the effect of such a fault.
        let loses_data = config.steps[step as usize].action.is_fault_that(|facts| facts.loses_data);
        let is_over = !loses_data && from < config.warmup && to.is_some_and(|to| to <= config.warmup);
        *is_in_warmup.entry(config.first_turn(step)).or_insert(true) &= is_over;
    }

    let kind_of = |step: u32| match &config.steps[step as usize].action {
        Action::Fault(fault) => Some(fault.name()),
        _ => None,
    };
    let measured_kinds: BTreeSet<_> =
        is_in_warmup.iter().filter(|(_, is_over)| !**is_over).filter_map(|(step, _)| kind_of(*step)).collect();
    // A series of like faults may begin in the warm-up, so that the cluster is used to them.
    let is_void = |step: &u32| is_in_warmup[step] && kind_of(*step).is_none_or(|kind| !measured_kinds.contains(kind));
    let step = is_in_warmup.keys().copied().filter(|step| *step < config.written_steps).find(is_void)?;
    let text = format!("`{}` ended during the warm-up, which the window `all` excludes", describe_step(config, step));
    Some(step_notice(config, &end.faults, NoticeKind::StepInWarmup, step, text))
}

/// Lists these faults, which had no effect.
fn describe(config: &RunConfig, end: &RunOutcome, faults: &[&FaultResult]) -> String {
    let ineffective = || faults.iter().copied();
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

    let mut text =
        format!("faults that had no effect: {}", truncated_list(names.iter().map(String::as_str), MAX_LISTED_FAULTS));
    if let Some(reason) = ineffective().find_map(|fault| explain_ineffective_skew(config, fault)) {
        text += &format!("; {reason}");
    }
    text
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
            let mut groups = clients.iter().filter_map(|group| config.groups.get(group.index()));
            let coordinates = groups.any(|group| matches!(group.routing, Routing::ClientDriven { .. }));
            (nodes.is_empty() && !coordinates).then_some("timestamps are assigned by nodes here, not by clients")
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
