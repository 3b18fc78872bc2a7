//! Collects the notices of a sweep's settings, and lists each notice once with the settings that it concerns.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_campaign::runs::{dedup_key, format_windows, ineffective_faults, saturated_windows};
use dynamo_sim_core::cluster::{Doubt, Notice, NoticeKind, NoticeSeverity, NoticeSubject};
use dynamo_sim_core::measure::humanize::{pluralize, truncated_list, with_commas};
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_scenario::sweep::axis_paths;

use super::summary::SweepSummary;

/// The maximum number of listed notices that concern only some settings.
const LISTED_MAX: usize = 8;
/// The maximum number of settings that one notice names.
const NAMED_MAX: usize = 3;
/// The length in bytes above which a notice names fewer settings, so that it fits on two terminal lines.
const TEXT_LEN_MAX: usize = 180;

/// The notices of all settings of a sweep, grouped by topic.
pub(super) struct SettingNotices {
    /// The notices of each setting.
    by_setting: Vec<Vec<Notice>>,
    /// The settings that the recommendation names.
    chosen: Vec<usize>,
    /// Whether every fault that was ineffective in one setting had an effect in another.
    ineffective_only_in_controls: bool,
    /// The paths that the axes set.
    swept_paths: Vec<String>,
    groups: Vec<Group>,
    /// The index in `groups` for each key.
    group_indices: BTreeMap<GroupKey, usize>,
}

/// Notices with the same message, possibly with different numbers.
struct Group {
    /// The first notice, or the first from a chosen setting. "Saturated" takes precedence over "nearly saturated".
    notice: Notice,
    /// Where `notice` comes from.
    source: Source,
    is_from_chosen: bool,
    settings: Vec<usize>,
    /// Whether the notices in the group differ in their numbers.
    varies: bool,
    /// For a notice about runs, the number of runs that had it.
    runs: Option<usize>,
    /// The windows named by any saturation notice in the group.
    saturated_windows: BTreeSet<String>,
}

/// The setting that had a notice, and the seed if it is a notice about a run.
#[derive(Clone, Copy)]
struct Source {
    setting: usize,
    seed: Option<u64>,
}

/// The topic of a notice, and how many notices on that topic came before it in its run.
type GroupKey = (String, usize);

fn group_keys(notices: &[Notice]) -> Vec<GroupKey> {
    let topics: Vec<String> = notices.iter().map(dedup_key).collect();
    let earlier = |index: usize| topics[..index].iter().filter(|other| **other == topics[index]).count();
    (0..topics.len()).map(|index| (topics[index].clone(), earlier(index))).collect()
}

fn swept_paths(base: &Spec) -> Vec<String> {
    let mut paths: Vec<_> = axis_paths(base).into_iter().map(|(_, path)| path).collect();
    for point in base.sweep.axes.iter().flat_map(|axis| axis.points.iter().flatten()) {
        paths.extend(point.set.iter().map(|(path, _)| path.to_string()));
    }
    paths
}

/// Returns whether `path` equals `outer` or is nested in it.
fn is_within(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

impl SettingNotices {
    /// # Errors
    /// Fails if the run data cannot be read.
    pub(crate) fn collect(
        campaign: &Campaign,
        aggregate: &Aggregate,
        chosen: Vec<usize>,
    ) -> io::Result<SettingNotices> {
        let settings = campaign.loaded.settings.len();
        let mut collected = SettingNotices {
            by_setting: vec![Vec::new(); settings],
            chosen,
            ineffective_only_in_controls: false,
            swept_paths: swept_paths(&campaign.loaded.base),
            groups: Vec::new(),
            group_indices: BTreeMap::new(),
        };
        for setting in 0..settings {
            let scenario_notices = &campaign.loaded.settings[setting].notices;
            for (key, notice) in group_keys(scenario_notices).into_iter().zip(scenario_notices) {
                collected.add(Source { setting, seed: None }, key, notice);
            }
            // Group configuration notices by their full text, since their numbers, such as the load, are essential.
            for notice in campaign.configuration_notices(setting).map_err(io::Error::other)? {
                collected.add(Source { setting, seed: None }, (notice.text.clone(), 0), &notice);
            }
        }
        if !aggregate.has_notices {
            return Ok(collected);
        }
        let mut ineffective = vec![BTreeSet::new(); settings];
        aggregate.for_each_run(|run, row| {
            let Some(timeline) = &row.course else { return };
            let notices = &timeline.typed_notices();
            let setting = run.setting as usize;
            ineffective[setting].extend(timeline.ineffective_faults.iter().cloned());
            for (key, notice) in group_keys(notices).into_iter().zip(notices) {
                // These kinds are reported once for the whole sweep.
                if !matches!(notice.kind, NoticeKind::Unrecovered | NoticeKind::Saturated) {
                    collected.add(Source { setting, seed: Some(run.seed) }, key, notice);
                }
            }
        })?;
        // In a sweep, a setting in which a fault has no effect may be a deliberate control. That does not apply to
        // cases, such as drills: each one's fault must have an effect.
        collected.ineffective_only_in_controls = !campaign.loaded.base.has_cases()
            && ineffective_faults::have_effect_elsewhere(&campaign.loaded.settings, &ineffective);
        Ok(collected)
    }

    /// Adds a notice. Settings must be added in order.
    fn add(&mut self, source: Source, key: GroupKey, notice: &Notice) {
        let setting = source.setting;
        let index = *self.group_indices.entry(key).or_insert_with(|| {
            let runs = source.seed.map(|_| 0);
            self.groups.push(Group {
                notice: notice.clone(),
                source,
                is_from_chosen: false,
                settings: Vec::new(),
                varies: false,
                runs,
                saturated_windows: BTreeSet::new(),
            });
            self.groups.len() - 1
        });
        let group = &mut self.groups[index];
        group.varies |= group.notice.text != notice.text;
        group.runs = group.runs.map(|runs| runs + 1);
        if !group.is_from_chosen && self.chosen.contains(&setting) {
            group.notice = notice.clone();
            group.source = source;
            group.is_from_chosen = true;
        }
        group.saturated_windows.extend(saturated_windows(notice).into_iter().flatten().cloned());
        let is_worse = saturated_windows(notice).is_some() && saturated_windows(&group.notice).is_none();
        if is_worse && group.is_from_chosen == self.chosen.contains(&setting) {
            group.notice = notice.clone();
            group.source = source;
        }
        if group.settings.last() != Some(&setting) {
            group.settings.push(setting);
            self.by_setting[setting].push(notice.clone());
        }
    }

    /// Returns whether an axis sets the field that the notice is about.
    fn is_about_swept_field(&self, notice: &Notice) -> bool {
        let Some(NoticeSubject::Field(field)) = &notice.subject else { return false };
        self.swept_paths.iter().any(|path| is_within(path, field) || is_within(field, path))
    }

    /// Adds the notices to `summary` and its settings. Notices in `general` that concern only some settings are
    /// qualified with those settings' `names`. `runs` is the run count of each setting.
    pub(crate) fn add_to(&self, summary: &mut SweepSummary, general: Vec<Notice>, names: &[String], runs: &[usize]) {
        for (setting, setting_notices) in self.by_setting.iter().enumerate() {
            summary.settings[setting].notices = summary.notice_kinds.record_all(setting_notices.clone());
        }
        let ungrouped =
            general.into_iter().filter(|notice| !self.group_indices.contains_key(&(notice.text.clone(), 0)));
        summary.add_notices(ungrouped);

        let (common, mut others): (Vec<&Group>, Vec<&Group>) =
            self.groups.iter().partition(|group| self.is_common(group));
        others.sort_by_key(|group| self.effective_kind(group, runs).severity() as u8);
        let unlisted = others.split_off(others.len().min(LISTED_MAX));
        let mut notices = Vec::new();
        for group in common.into_iter().chain(others) {
            let mut notice = Notice::new(self.effective_kind(group, runs), group.message(names, runs));
            notice.subject.clone_from(&group.notice.subject);
            notices.push(notice);
        }
        if let Some(most_severe) = unlisted.first() {
            let more = pluralize(unlisted.len(), "more notice");
            let text = format!("{more} about individual settings: see `settings` in summary.json");
            notices.push(Notice::new(self.effective_kind(most_severe, runs), text));
        }
        summary.add_notices(notices);
    }

    fn is_common(&self, group: &Group) -> bool {
        group.settings.len() == self.by_setting.len()
    }

    /// Returns the sweep-level kind of a notice, downgraded if it concerns only less relevant settings.
    fn effective_kind(&self, group: &Group, runs: &[usize]) -> NoticeKind {
        let total_runs: usize = group.settings.iter().map(|setting| runs[*setting]).sum();
        // The other runs have tested what these did not.
        let is_in_some_runs = group.runs.is_some_and(|affected| affected < total_runs);
        match group.notice.kind {
            kind if is_in_some_runs && kind.doubt().is_some_and(Doubt::means_untested) => NoticeKind::InSomeRuns,
            kind if group.is_from_chosen => kind,
            NoticeKind::IneffectiveFaults | NoticeKind::FaultTurnedOff | NoticeKind::StepWithoutEffect
                if self.ineffective_only_in_controls =>
            {
                NoticeKind::OfOtherSettings
            }
            // Keep the warning that a swept field has no effect. Without it, identical rows would suggest that the
            // mechanism was tested and makes no difference.
            NoticeKind::IdleField if self.is_about_swept_field(&group.notice) => NoticeKind::IdleField,
            NoticeKind::IdleField if !self.is_common(group) => NoticeKind::OfOtherSettings,
            kind if self.chosen.is_empty()
                || kind.severity() == NoticeSeverity::Info
                || kind.doubt().is_some_and(Doubt::means_untested) =>
            {
                kind
            }
            _ => NoticeKind::OfOtherSettings,
        }
    }
}

impl Group {
    /// Says whose numbers the message has, since a reader would take them for the pooled values in the tables.
    fn describe_source(&self, names: &[String]) -> String {
        let mut parts = Vec::new();
        if self.settings.len() > 1 {
            parts.push(names[self.source.setting].clone());
        }
        parts.extend(self.source.seed.map(|seed| format!("seed {seed}")));
        format!("numbers for {} only", parts.join(", "))
    }

    fn message(&self, names: &[String], runs: &[usize]) -> String {
        for max_names in (2..=NAMED_MAX).rev() {
            let text = self.message_with_name_limit(max_names, names, runs);
            if text.len() <= TEXT_LEN_MAX {
                return text;
            }
        }
        self.message_with_name_limit(1, names, runs)
    }

    fn message_with_name_limit(&self, max_names: usize, names: &[String], runs: &[usize]) -> String {
        let mut details = Vec::new();
        if self.settings.len() < names.len() {
            let mut named: Vec<&str> = self.settings.iter().map(|setting| names[*setting].as_str()).collect();
            named.dedup();
            details.push(truncated_list(named, max_names));
        }
        let total_runs: usize = self.settings.iter().map(|setting| runs[*setting]).sum();
        if let Some(affected) = self.runs
            && affected < total_runs
        {
            details.push(format!("{} of {}", with_commas(affected as u64), pluralize(total_runs, "run")));
        }
        let named = saturated_windows(&self.notice).unwrap_or_default();
        let others: Vec<_> = self.saturated_windows.iter().filter(|window| !named.contains(window)).cloned().collect();
        if !others.is_empty() {
            details.push(format!("in some runs, also saturated {}", format_windows(&others)));
        }
        if self.varies {
            details.push(self.describe_source(names));
        }

        let details = details.join("; ");
        if details.is_empty() { self.notice.text.clone() } else { format!("{} ({details})", self.notice.text) }
    }
}
