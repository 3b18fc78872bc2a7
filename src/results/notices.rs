//! Collects the notices of a sweep's settings, and lists each notice once with the settings that it concerns.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::summary::SummaryOfSweep;
use crate::campaign::Campaign;
use crate::campaign::aggregate::Aggregate;
use crate::campaign::runs::notices::ineffective_faults;
use crate::campaign::runs::notices::kind::{HasNotices, Notice, NoticeKind, Weight, topic};
use crate::campaign::runs::notices::load::saturated_resource;
use crate::kernel::sort;
use crate::measure::wording::{count, counted, list};
use crate::scenario::spec::Spec;
use crate::scenario::sweep::axis_paths;

/// The maximum number of listed notices that concern only some settings.
const LISTED_MAX: usize = 8;
/// The maximum number of settings that one notice names.
const NAMED_MAX: usize = 3;
/// A longer notice takes more than two lines of a screen, and so names fewer settings.
const LETTERS_MAX: usize = 180;

/// The notices of all settings of a sweep, grouped by topic.
pub(super) struct SettingNotices {
    /// The notices of each setting.
    own: Vec<Vec<Notice>>,
    /// The settings that the answer names.
    chosen: Vec<usize>,
    /// Whether each fault without an effect had one in another setting.
    idle_only_in_controls: bool,
    /// The paths that the axes set.
    swept_paths: Vec<String>,
    groups: Vec<Group>,
    /// The index in `groups` for each key.
    group_indices: BTreeMap<GroupKey, usize>,
}

/// Notices that say the same, perhaps with other numbers.
struct Group {
    /// The first notice, or the first of a chosen setting. "Saturated" goes before "nearly saturated".
    notice: Notice,
    is_of_chosen: bool,
    settings: Vec<usize>,
    /// Whether the notices in the group differ in their numbers.
    varies: bool,
    /// For a notice about runs, the number of runs that had it.
    runs: Option<usize>,
}

/// The topic of a notice, and how many notices on that topic came before it in its run.
type GroupKey = (String, usize);

fn group_keys(notices: &[Notice]) -> Vec<GroupKey> {
    let topics: Vec<String> = notices.iter().map(topic).collect();
    let earlier = |at: usize| topics[..at].iter().filter(|other| **other == topics[at]).count();
    (0..topics.len()).map(|at| (topics[at].clone(), earlier(at))).collect()
}

fn swept_paths(base: &Spec) -> Vec<String> {
    let mut paths = Vec::from_iter(axis_paths(base).into_iter().map(|(_, path)| path));
    for point in base.sweep.axes.iter().flat_map(|axis| axis.points.iter().flatten()) {
        paths.extend(point.set.iter().map(|(path, _)| path.to_string()));
    }
    paths
}

/// Whether a path is `outer`, or leads into it.
fn is_within(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

impl SettingNotices {
    /// # Errors
    /// The numbers of the runs cannot be read.
    pub fn collect(campaign: &Campaign, aggregate: &Aggregate, chosen: Vec<usize>) -> io::Result<SettingNotices> {
        let settings = campaign.loaded.settings.len();
        let mut all = SettingNotices {
            own: vec![Vec::new(); settings],
            chosen,
            idle_only_in_controls: false,
            swept_paths: swept_paths(&campaign.loaded.base),
            groups: Vec::new(),
            group_indices: BTreeMap::new(),
        };
        for setting in 0..settings {
            let of_scenario = &campaign.loaded.typed(&campaign.loaded.settings[setting].notices);
            group_keys(of_scenario)
                .into_iter()
                .zip(of_scenario)
                .for_each(|(key, notice)| all.add(setting, key, notice, false));
            // Group configuration notices by their full text, since their numbers, such as the load, are their message.
            for text in campaign.configuration_notices(setting).map_err(io::Error::other)? {
                all.add(setting, (text.clone(), 0), &text.into(), false);
            }
        }
        if !aggregate.has_notices {
            return Ok(all);
        }
        let mut ineffective = vec![BTreeSet::new(); settings];
        aggregate.visit(|run, row| {
            let Some(timeline) = &row.course else { return };
            let (notices, setting) = (&timeline.typed_notices(), run.setting as usize);
            ineffective[setting].extend(timeline.ineffective_faults.iter().cloned());
            for (key, notice) in group_keys(notices).into_iter().zip(notices) {
                // A sweep has one notice of each of these kinds for all its runs.
                if !matches!(notice.kind, NoticeKind::Unrecovered | NoticeKind::Saturated) {
                    all.add(setting, key, notice, true);
                }
            }
        })?;
        // Each case must be tested by its own fault.
        all.idle_only_in_controls = !campaign.loaded.base.has_cases()
            && ineffective_faults::have_effect_elsewhere(&campaign.loaded.settings, &ineffective);
        Ok(all)
    }

    /// Adds a notice of a setting. Settings must be added in order.
    fn add(&mut self, setting: usize, key: GroupKey, notice: &Notice, is_of_a_run: bool) {
        let at = *self.group_indices.entry(key).or_insert_with(|| {
            let runs = is_of_a_run.then_some(0);
            self.groups.push(Group {
                notice: notice.clone(),
                is_of_chosen: false,
                settings: Vec::new(),
                varies: false,
                runs,
            });
            self.groups.len() - 1
        });
        let group = &mut self.groups[at];
        (group.varies, group.runs) =
            (group.varies || group.notice.text != notice.text, group.runs.map(|runs| runs + 1));
        if !group.is_of_chosen && self.chosen.contains(&setting) {
            (group.notice, group.is_of_chosen) = (notice.clone(), true);
        }
        let is_worse = saturated_resource(&notice.text).is_some() && saturated_resource(&group.notice.text).is_none();
        if is_worse && group.is_of_chosen == self.chosen.contains(&setting) {
            group.notice = notice.clone();
        }
        if group.settings.last() != Some(&setting) {
            group.settings.push(setting);
            self.own[setting].push(notice.clone());
        }
    }

    /// Whether an axis sets the field whose path begins the notice.
    fn is_about_swept_field(&self, notice: &Notice) -> bool {
        let Some((field, _)) = notice.text.split_once(": ") else { return false };
        self.swept_paths.iter().any(|path| is_within(path, field) || is_within(field, path))
    }

    /// Gives a summary and its settings their notices. Notices in `general` that concern only some settings are qualified with
    /// those settings' `names`. `runs` has the number of runs of each setting.
    pub fn add_to(&self, summary: &mut SummaryOfSweep, general: Vec<Notice>, names: &[String], runs: &[usize]) {
        for (setting, own) in self.own.iter().enumerate() {
            summary.settings[setting].notices = summary.texts_for_part(own.clone());
        }
        let is_common = |group: &&Group| group.settings.len() == names.len();
        let is_own = |notice: &Notice| self.group_indices.contains_key(&(notice.text.clone(), 0));
        summary.add_notices(general.into_iter().filter(|notice| !is_own(notice)));
        let (common, mut others): (Vec<&Group>, Vec<&Group>) = self.groups.iter().partition(is_common);
        let kind = |group: &Group| match group.notice.kind {
            NoticeKind::IneffectiveFaults if self.idle_only_in_controls && !group.is_of_chosen => {
                NoticeKind::OfOtherSettings
            }
            // Without the warning, equal rows would say that the mechanism makes no difference.
            NoticeKind::IdleField if self.is_about_swept_field(&group.notice) => NoticeKind::IdleField,
            NoticeKind::IdleField if !is_common(&group) && !group.is_of_chosen => NoticeKind::OfOtherSettings,
            kind if self.chosen.is_empty() || group.is_of_chosen || kind.weight() != Weight::Weakens => kind,
            _ => NoticeKind::OfOtherSettings,
        };
        sort::by_key(&mut others, |group| kind(group).weight() as u8);
        let more = others.split_off(others.len().min(LISTED_MAX));
        let mut sentences =
            Vec::from_iter(common.into_iter().chain(others).map(|group| (kind(group), group.sentence(names, runs))));
        sentences.extend(more.first().map(|heaviest| {
            (
                kind(heaviest),
                format!("{} about single settings: see `settings` in summary.json", counted(more.len(), "more notice")),
            )
        }));
        summary.add_notices(sentences.into_iter().map(|(kind, text)| Notice::new(kind, text)));
    }
}

impl Group {
    fn sentence(&self, names: &[String], runs: &[usize]) -> String {
        let mut named: Vec<&str> = self.settings.iter().map(|setting| names[*setting].as_str()).collect();
        named.dedup();
        let of: usize = self.settings.iter().map(|setting| runs[*setting]).sum();
        let some =
            self.runs.filter(|runs| *runs < of).map(|runs| format!("{} of {}", count(runs as u64), counted(of, "run")));
        let naming = |most: usize| {
            let settings = (self.settings.len() < names.len()).then(|| list(named.iter().copied(), most));
            let parts = [settings, some.clone(), self.varies.then(|| "the numbers vary".into())];
            match Vec::from_iter(parts.into_iter().flatten()).join("; ") {
                parts if parts.is_empty() => self.notice.text.clone(),
                parts => format!("{} ({parts})", self.notice.text),
            }
        };
        (2..=NAMED_MAX).rev().map(naming).find(|text| text.len() <= LETTERS_MAX).unwrap_or_else(|| naming(1))
    }
}
