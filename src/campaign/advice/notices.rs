//! Notices about all runs of a sweep: overload, and changes of membership that did not complete.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use crate::campaign::advice::Advice;
use crate::campaign::advice::answer::{Fit, SettingFit};
use crate::campaign::advice::cases::candidates;
use crate::campaign::aggregate::Aggregate;
use crate::campaign::runs::notices::kind::{HasNotices, Notice, NoticeKind, NoticeSubject};
use crate::campaign::runs::notices::load::{
    RESOURCES, SATURATED, STRAINED, in_windows, saturation, utilization_subject, whole_percent,
};
use crate::measure::Metric;
use crate::scenario::sweep::describe;
use crate::scenario::{Loaded, Setting};

/// The notices about a whole sweep. A notice about overload names the worst setting, and the answer gets a warning if
/// its recommended setting is overloaded.
///
/// # Errors
/// Rows stored outside memory cannot be read.
pub(crate) fn of_settings(loaded: &Loaded, aggregate: &Aggregate, advice: &mut Advice) -> io::Result<Vec<Notice>> {
    let greatest = |runs: &Vec<Option<f64>>| runs.iter().flatten().copied().fold(0.0, f64::max);
    let mut shares: Vec<Vec<f64>> = Vec::new();
    aggregate
        .of_metrics(&RESOURCES.map(|(metric, _)| metric), |_, all| shares.push(all.iter().map(greatest).collect()))?;
    warn_of_busy_choice(advice, &shares);
    super::outages::warn(advice, aggregate)?;
    let kind = if advice.chosen().is_empty() { NoticeKind::Saturated } else { NoticeKind::OfOtherSettings };
    let is_any_strained = shares.iter().flatten().any(|share| *share >= STRAINED);
    let saturated = if is_any_strained { saturated_resources(aggregate)? } else { BTreeMap::new() };
    let notice = |(shares, (_, what)): (Vec<f64>, (Metric, &'static str))| {
        let strained: Vec<(f64, &Setting)> =
            shares.into_iter().zip(&loaded.settings).filter(|(share, _)| *share >= STRAINED).collect();
        let (share, worst) = strained.iter().max_by(|a, b| a.0.total_cmp(&b.0))?;
        let setting =
            if worst.values.is_empty() { String::new() } else { format!(" with {}", describe(&worst.values)) };
        let others = if strained.len() > 1 { format!(" and {} more", strained.len() - 1) } else { String::new() };
        let up_to = if strained.len() > 1 { "up to " } else { "" };
        let busy = whole_percent(*share);
        let text = format!("the busiest {what} was in use {up_to}{busy} of the time{setting}{others}");
        let by_setting: Vec<_> =
            strained.iter().filter_map(|(_, setting)| saturated.get(&(setting.number, what.into()))).collect();
        if *share >= SATURATED || by_setting.is_empty() {
            let text = format!("{text}: {}", saturation(what, *share));
            return Some(Notice::new(kind, text).with_subject(utilization_subject(what, *share, Vec::new())));
        }
        let windows = Vec::from_iter(BTreeSet::from_iter(by_setting.into_iter().flatten().cloned()));
        // Older journals do not name the windows.
        let when = if windows.is_empty() { "in the worst window".into() } else { in_windows(&windows) };
        let text = format!("{text}: {} {when}", saturation(what, SATURATED));
        Some(Notice::new(kind, text).with_subject(utilization_subject(what, SATURATED, windows)))
    };
    let mut notices: Vec<_> = shares.into_iter().zip(RESOURCES).filter_map(notice).collect();
    // The table of cases reports this for each case, and so do the notices of the runs, if these are stored.
    let incomplete =
        if loaded.base.has_cases() || aggregate.has_notices { None } else { incomplete_changes(aggregate)? };
    notices.extend(incomplete.map(|text| Notice::new(NoticeKind::Untested, text)));
    Ok(notices)
}

/// The windows in which some run was saturated, by setting and resource. Only a run knows which of its windows were long
/// enough to count.
fn saturated_resources(aggregate: &Aggregate) -> io::Result<BTreeMap<(u32, String), BTreeSet<String>>> {
    let mut saturated = BTreeMap::<_, BTreeSet<String>>::new();
    aggregate.visit(|run, row| {
        for notice in row.course.iter().flat_map(|timeline| timeline.typed_notices()) {
            if let Some(NoticeSubject::SaturatedResource { resource, mut windows }) = notice.subject {
                // The further windows of other notices may be only nearly saturated.
                if notice.kind != NoticeKind::Saturated {
                    windows.truncate(1);
                }
                saturated.entry((run.setting, resource)).or_default().extend(windows);
            }
        }
    })?;
    Ok(saturated)
}

/// Warns in the answer if a recommended setting is close to saturation. `shares` has the utilization by resource, then
/// by setting.
fn warn_of_busy_choice(Advice { answer, contenders, .. }: &mut Advice, shares: &[Vec<f64>]) {
    let Some(answer) = answer else { return };
    // Each case gets the utilization of its candidate's worst case.
    let mut strains = vec![None; contenders.len()];
    for cases in candidates(contenders) {
        let worst = |shares: &Vec<f64>| cases.iter().filter_map(|case| shares.get(*case).copied()).fold(0.0, f64::max);
        let strain =
            shares.iter().map(worst).zip(RESOURCES.map(|(_, what)| what)).find(|(share, _)| *share >= STRAINED);
        for case in &cases {
            strains[*case] = strain;
        }
    }
    let warning = |best: &SettingFit| {
        let (share, what) = strains[best.setting]?;
        let mut others = answer.settings.iter().filter(|setting| {
            setting.fit != Fit::Fails && contenders[setting.setting].load == contenders[best.setting].load
        });
        let relief = match others.find(|judged| strains[judged.setting].is_none()) {
            Some(judged) => format!("the first under {} is {}", whole_percent(STRAINED), judged.name),
            None => format!("no setting that may meet the bounds is under {}", whole_percent(STRAINED)),
        };
        Some(format!("with {} the busiest {what} is {} busy; {relief}", best.name, whole_percent(share)))
    };
    let warnings: Vec<_> =
        answer.settings.iter().filter(|setting| answer.best.contains(&setting.setting)).filter_map(warning).collect();
    answer.warnings.splice(..0, warnings);
}

fn incomplete_changes(aggregate: &Aggregate) -> io::Result<Option<String>> {
    let mut runs = 0;
    aggregate.of_metrics(&[Metric::MovementTime], |_, times| {
        runs = times.iter().flatten().filter(|time| **time == Some(f64::INFINITY)).count();
    })?;
    Ok((runs > 0).then(|| {
        format!(
            "a join, leave or replace was not complete at the end of {runs} of {} runs (`movement.time` is inf)",
            aggregate.count()
        )
    }))
}
