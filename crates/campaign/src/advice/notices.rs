//! Builds the notices about a whole sweep: overload and incomplete membership changes.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use dynamo_sim_core::cluster::{Notice, NoticeKind, NoticeSubject};
use dynamo_sim_core::measure::Metric;
use dynamo_sim_core::measure::humanize::{pluralize, truncated_list};
use dynamo_sim_scenario::sweep::describe;
use dynamo_sim_scenario::{Loaded, Setting};

use super::Sampling;
use crate::advice::Advice;
use crate::advice::answer::{Fit, SettingFit};
use crate::advice::axes::{CANDIDATES_AXIS, QUORUM_PATHS};
use crate::advice::cases::group_by_candidate;
use crate::aggregate::Aggregate;
use crate::runs::notices::load::{
    HIGH_UTILIZATION, RESOURCES, SATURATED_UTILIZATION, describe_saturation, format_whole_percent, format_windows,
    utilization_subject,
};

/// The maximum number of settings that a notice names.
const NAMED_SETTINGS_MAX: usize = 3;

/// Returns the notices about a sweep. An overload notice names the affected settings, and the answer gets a warning if its
/// recommended setting is overloaded.
///
/// # Errors
/// Fails if rows stored outside memory cannot be read.
pub(crate) fn sweep_notices(loaded: &Loaded, aggregate: &Aggregate, advice: &mut Advice) -> io::Result<Vec<Notice>> {
    let peak = |runs: &Vec<Option<f64>>| runs.iter().flatten().copied().fold(0.0, f64::max);
    let mut utilizations: Vec<Vec<f64>> = Vec::new();
    aggregate.for_each_metric_column(&RESOURCES.map(|(metric, _)| metric), |_, by_setting| {
        utilizations.push(by_setting.iter().map(peak).collect())
    })?;
    warn_if_recommendation_is_busy(advice, &utilizations);
    warn_if_recommendation_changes_n(loaded, advice);
    super::outages::add_warning(advice, aggregate)?;
    let kind =
        if advice.recommended_settings().is_empty() { NoticeKind::Saturated } else { NoticeKind::OfOtherSettings };
    let is_any_strained = utilizations.iter().flatten().any(|utilization| *utilization >= HIGH_UTILIZATION);
    let saturated = if is_any_strained { saturated_resources(aggregate)? } else { BTreeMap::new() };
    let mut notices = Vec::new();
    for (utilizations, (_, resource)) in utilizations.iter().zip(RESOURCES) {
        let mut windows_by_setting = Vec::new();
        for setting in &loaded.settings {
            if let Some(windows) = saturated.get(&(setting.number, resource.into())) {
                windows_by_setting.push((setting, windows));
            }
        }
        notices.extend(overload_notice(kind, resource, &loaded.settings, utilizations, &windows_by_setting));
    }
    // Skip the notice about incomplete membership changes if it would be a duplicate: the table of test cases reports
    // them, and so do the runs' own notices if they are stored.
    let incomplete =
        if loaded.base.has_cases() || aggregate.has_notices { None } else { incomplete_membership_notice(aggregate)? };
    notices.extend(incomplete.map(|text| Notice::new(NoticeKind::StepEvent, text)));
    notices.extend(fault_free_notice(aggregate, advice)?);
    Ok(notices)
}

/// Returns the notice about a resource that is busy over the whole runs of some setting. `utilizations` has the highest
/// value of each setting. The notice replaces those of single runs, so it also names the settings that are saturated only
/// in some windows: a fault can saturate a resource that is otherwise idle.
fn overload_notice(
    kind: NoticeKind,
    resource: &str,
    settings: &[Setting],
    utilizations: &[f64],
    windows_by_setting: &[(&Setting, &BTreeSet<String>)],
) -> Option<Notice> {
    let is_strained = |setting: &Setting| utilizations[setting.number as usize] >= HIGH_UTILIZATION;
    let strained: Vec<_> = utilizations.iter().zip(settings).filter(|(_, setting)| is_strained(setting)).collect();
    let &(&utilization, worst) = strained.iter().max_by(|a, b| a.0.total_cmp(b.0))?;
    if utilization < SATURATED_UTILIZATION && windows_by_setting.iter().any(|(setting, _)| is_strained(setting)) {
        let (windows, text) = describe_saturated_windows(windows_by_setting);
        let text = format!("{} {text}", describe_saturation(resource, SATURATED_UTILIZATION));
        return Some(Notice::new(kind, text).with_subject(utilization_subject(
            resource,
            SATURATED_UTILIZATION,
            windows,
        )));
    }

    let setting = if worst.values.is_empty() { String::new() } else { format!(" with {}", describe(&worst.values)) };
    let others = match strained.len() {
        1 => String::new(),
        count => format!(" (worst of {count} heavily loaded settings)"),
    };
    let up_to = if strained.len() > 1 { "up to " } else { "" };
    let percent = format_whole_percent(utilization);
    let state = describe_saturation(resource, utilization);
    let mut text = format!("the busiest {resource} was in use {up_to}{percent} of the time{setting}{others}: {state}");
    let only_in_windows: Vec<_> =
        windows_by_setting.iter().copied().filter(|(setting, _)| !is_strained(setting)).collect();
    if utilization >= SATURATED_UTILIZATION && !only_in_windows.is_empty() {
        text += &format!("; it is also saturated {}", describe_saturated_windows(&only_in_windows).1);
    }
    Some(Notice::new(kind, text).with_subject(utilization_subject(resource, utilization, Vec::new())))
}

/// Returns all the windows, and a text such as `during a fault (r=2, r=3)`.
fn describe_saturated_windows(windows_by_setting: &[(&Setting, &BTreeSet<String>)]) -> (Vec<String>, String) {
    let windows = windows_by_setting.iter().flat_map(|(_, windows)| *windows).cloned();
    let windows = Vec::from_iter(BTreeSet::from_iter(windows));
    // Older journals do not name the windows.
    let when = if windows.is_empty() { "during part of the run".into() } else { format_windows(&windows) };
    let names: Vec<_> =
        windows_by_setting.iter().map(|(setting, _)| describe(&setting.values).replace(", ", " ")).collect();
    let names = truncated_list(names.iter().map(String::as_str), NAMED_SETTINGS_MAX);
    (windows, if names.is_empty() { when } else { format!("{when} ({names})") })
}

/// Returns the windows in which some run was saturated, by setting and resource. Uses the runs' notices, because only a
/// run knows which windows were long enough to count.
fn saturated_resources(aggregate: &Aggregate) -> io::Result<BTreeMap<(u32, String), BTreeSet<String>>> {
    let mut saturated = BTreeMap::<_, BTreeSet<String>>::new();
    aggregate.for_each_run(|run, row| {
        for notice in row.course.iter().flat_map(|timeline| timeline.typed_notices()) {
            if let Some(NoticeSubject::SaturatedResource { resource, mut windows }) = notice.subject {
                // Only a `Saturated` notice lists nothing but saturated windows. In other kinds, the windows after the
                // first may be only nearly saturated.
                if notice.kind != NoticeKind::Saturated {
                    windows.truncate(1);
                }
                saturated.entry((run.setting, resource)).or_default().extend(windows);
            }
        }
    })?;
    Ok(saturated)
}

/// Adds a warning to the answer if a recommended setting is close to saturation. `utilizations` is indexed by resource,
/// then by setting.
fn warn_if_recommendation_is_busy(Advice { answer, contenders, .. }: &mut Advice, utilizations: &[Vec<f64>]) {
    let Some(answer) = answer else { return };
    // Settings that differ only in their test case all get the highest utilization among them.
    let mut high_utilizations = vec![None; contenders.len()];
    for cases in group_by_candidate(contenders) {
        let worst = |utilizations: &Vec<f64>| {
            cases.iter().filter_map(|case| utilizations.get(*case).copied()).fold(0.0, f64::max)
        };
        let high_utilization = utilizations
            .iter()
            .map(worst)
            .zip(RESOURCES.map(|(_, resource)| resource))
            .find(|(utilization, _)| *utilization >= HIGH_UTILIZATION);
        for case in &cases {
            high_utilizations[*case] = high_utilization;
        }
    }
    let warning = |best: &SettingFit| {
        let (utilization, resource) = high_utilizations[best.setting]?;
        let mut others = answer.settings.iter().filter(|setting| {
            setting.fit != Fit::Fails && contenders[setting.setting].load == contenders[best.setting].load
        });
        let alternative = match others.find(|other| high_utilizations[other.setting].is_none()) {
            Some(other) => format!(
                "the best-ranked setting below {} utilization is {}",
                format_whole_percent(HIGH_UTILIZATION),
                other.name
            ),
            None => format!(
                "no setting that could meet the bounds stays below {} utilization",
                format_whole_percent(HIGH_UTILIZATION)
            ),
        };
        Some(format!(
            "with {}, the busiest {resource} is at {} utilization; {alternative}",
            best.name,
            format_whole_percent(utilization)
        ))
    };
    let warnings: Vec<_> =
        answer.settings.iter().filter(|setting| answer.best.contains(&setting.setting)).filter_map(warning).collect();
    answer.warnings.splice(..0, warnings);
}

/// Adds a warning to the answer if `choose` has varied N on its own, and names a setting with another N than the
/// scenario's.
fn warn_if_recommendation_changes_n(loaded: &Loaded, advice: &mut Advice) {
    let Some(answer) = &mut advice.answer else { return };
    let Some(setting) = answer.best.first().copied().or(answer.best_so_far) else { return };
    let has_candidates = loaded.base.sweep.axes.iter().any(|axis| axis.name.0 == CANDIDATES_AXIS)
        && loaded.user_overrides().iter().any(|(path, _)| path == "sweep.axes");
    let configured = loaded.base.cluster.replication.n;
    let chosen = loaded.settings[setting].spec.cluster.replication.n;
    if has_candidates && chosen != configured {
        let [n_path, ..] = QUORUM_PATHS;
        let warning =
            format!("this changes N from {configured} to {chosen}; to keep it, use --set {n_path}={configured}");
        answer.warnings.insert(0, warning);
    }
}

/// Returns a notice if `choose` recommends a setting although no run had a fault or a membership change.
fn fault_free_notice(aggregate: &Aggregate, advice: &Advice) -> io::Result<Option<Notice>> {
    let rests_on_runs = advice.requirements.iter().any(|requirement| !requirement.is_nines_bound());
    if advice.sampling != Sampling::Choice || advice.recommended_settings().is_empty() || !rests_on_runs {
        return Ok(None);
    }

    let mut has_faults = false;
    aggregate.for_each_metric_column(&[Metric::FaultsHits, Metric::MovementTime], |_, by_setting| {
        has_faults |= by_setting.iter().flatten().any(|value| *value > Some(0.0));
    })?;
    let text = "the recommendation rests on runs without faults; use `drill` to test it under faults";
    Ok((!has_faults).then(|| Notice::new(NoticeKind::FaultFree, text)))
}

fn incomplete_membership_notice(aggregate: &Aggregate) -> io::Result<Option<String>> {
    let mut runs = 0;
    aggregate.for_each_metric_column(&[Metric::MovementTime], |_, times| {
        runs = times.iter().flatten().filter(|time| **time == Some(f64::INFINITY)).count();
    })?;
    Ok((runs > 0).then(|| {
        format!(
            "a join, leave or replace had not completed by the end of {runs} of {} (`movement.time` is inf)",
            pluralize(aggregate.count(), "run")
        )
    }))
}
