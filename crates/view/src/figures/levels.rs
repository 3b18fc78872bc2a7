//! Groups a sweep's settings by N, R and W.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_campaign::advice::CANDIDATES_AXIS;
use dynamo_sim_results::summary::Levels;
use dynamo_sim_scenario::sweep::original_axis_name;

use super::common::{distinct, not_drawn_note, sanitize_file_name};
use super::settings::{Setting, Settings};

/// The maximum number of files per figure. Each combination of the other axes gets one.
const FILES_MAX: usize = 12;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Parameter {
    N,
    R,
    W,
}

impl Parameter {
    pub(super) fn letter(self) -> &'static str {
        ["N", "R", "W"][self as usize]
    }

    /// Returns the index in `QUORUM_OPS` of the operations that R or W governs.
    pub(super) fn side(self) -> usize {
        usize::from(self == Parameter::W)
    }

    /// Returns this parameter's effective value in `setting`: a number or a consistency level name.
    pub(super) fn value_in<'a>(self, setting: &'a Setting) -> &'a str {
        &setting.levels[self as usize]
    }

    /// Formats a label such as `R=2`.
    pub(super) fn label(self, value: &str) -> String {
        format!("{}={value}", self.letter())
    }

    /// Returns this parameter's distinct values. Numbers are sorted, and names keep the sweep's order.
    pub(super) fn values(self, settings: &[&Setting]) -> Vec<String> {
        let mut values = distinct(settings.iter().map(|setting| self.value_in(setting)));
        if values.iter().all(|value| value.parse::<u8>().is_ok()) {
            values.sort_by_key(|value| value.parse::<u8>().ok());
        }
        values
    }

    /// Groups the settings by this parameter's value.
    pub(super) fn group_settings<'a>(self, settings: &[&'a Setting<'a>]) -> Vec<(String, Vec<&'a Setting<'a>>)> {
        let with_value =
            |value: &str| settings.iter().copied().filter(|setting| self.value_in(setting) == value).collect();
        self.values(settings).into_iter().map(|value| (value.clone(), with_value(&value))).collect()
    }

    /// Returns whether `axis` varies this parameter. No two labels of the axis may give the parameter the same value.
    /// In addition, the axis must have the parameter's name or path, or its labels must be the levels that the clients
    /// use.
    fn is_varied_by(self, settings: &Settings, axis: &str) -> bool {
        let pairs: BTreeSet<_> =
            settings.list.iter().map(|setting| (setting.value(axis), self.value_in(setting))).collect();
        let values: BTreeSet<_> = pairs.iter().map(|(_, value)| value).collect();
        let is_used = |(label, value): &(&str, &str)| {
            value.split(Levels::SEPARATOR).any(|level| level.eq_ignore_ascii_case(label))
        };
        values.len() == pairs.len()
            && (axis.eq_ignore_ascii_case(self.letter())
                || pairs.iter().all(is_used)
                || settings.files.axis_varies(axis, &self.letter().to_lowercase()))
    }

    /// Returns the name of the axis that varies this parameter; empty if there is none.
    pub(super) fn axis<'a>(self, settings: &'a Settings) -> &'a str {
        settings.axes.iter().find(|axis| self.is_varied_by(settings, axis)).map_or("", String::as_str)
    }
}

/// Settings that differ only in N, R and W.
pub(super) struct Group<'a> {
    /// The group's values on the other axes; empty if there are no other axes.
    pub label: String,
    pub settings: Vec<&'a Setting<'a>>,
}

/// Returns the sweep's groups; empty if no axis varies R or W.
pub(super) fn groups<'a>(settings: &'a Settings<'a>) -> Vec<Group<'a>> {
    groups_across(settings, "")
}

/// Like [`groups`], but a group's settings may also differ on the axis `across`.
pub(super) fn groups_across<'a>(settings: &'a Settings<'a>, across: &str) -> Vec<Group<'a>> {
    let varies = |axis: &str, parameters: &[Parameter]| {
        axis == CANDIDATES_AXIS || parameters.iter().any(|parameter| parameter.is_varied_by(settings, axis))
    };
    if !settings.axes.iter().any(|axis| varies(axis, &[Parameter::R, Parameter::W])) {
        return Vec::new();
    }
    let is_other = |axis: &&String| *axis != across && !varies(axis, &[Parameter::N, Parameter::R, Parameter::W]);
    let other_axes: Vec<&String> = settings.axes.iter().filter(is_other).collect();
    let mut groups: BTreeMap<String, Vec<&Setting>> = BTreeMap::new();
    for setting in &settings.list {
        let values = other_axes.iter().map(|axis| format!("{}={}", original_axis_name(axis), setting.value(axis)));
        groups.entry(values.collect::<Vec<_>>().join(", ")).or_default().push(setting);
    }
    let mut groups: Vec<Group> = groups.into_iter().map(|(label, settings)| Group { label, settings }).collect();
    groups.sort_by_key(|group| group.settings[0].number);
    groups
}

/// Lists the groups after the first `limit` as not drawn.
pub(super) fn omitted_groups_note(groups: &[Group], limit: usize) -> Option<String> {
    let labels: Vec<String> = groups.iter().map(|group| group.label.clone()).collect();
    not_drawn_note(&labels, limit).map(|note| note + " Use --where to select them.")
}

/// Returns the groups that get a file, each with its file name and a note on the omitted groups.
pub(super) fn assign_file_names<'g, 'a>(
    figure: &str,
    groups: &'g [Group<'a>],
) -> Vec<(&'g Group<'a>, String, Option<String>)> {
    let visible = &groups[..groups.len().min(FILES_MAX)];
    let name = |group: &Group| sanitize_file_name(&format!("{figure}-{}", group.label));
    // Different labels may give the same file name, since some characters are replaced.
    let are_distinct =
        visible.iter().map(|group| name(group).to_lowercase()).collect::<BTreeSet<_>>().len() == visible.len();
    let note = omitted_groups_note(groups, FILES_MAX);
    let file = |(number, group)| if are_distinct { name(group) } else { format!("{}-{number}", name(group)) };
    (1..).zip(visible).map(|numbered| (numbered.1, file(numbered), note.clone())).collect()
}

/// Returns whether axes vary both R and W, and not only together.
pub(super) fn vary_independently(settings: &Settings) -> bool {
    let [r, w] = [Parameter::R, Parameter::W];
    !r.axis(settings).is_empty() && !w.axis(settings).is_empty() && r.axis(settings) != w.axis(settings)
}

/// Returns whether any setting gives R or W as a consistency level name.
pub(super) fn has_named_levels(settings: &[&Setting]) -> bool {
    settings.iter().flat_map(|setting| &setting.levels).any(|level| level.parse::<u8>().is_err())
}

/// Explains a label such as `1&3`, if any setting has one.
pub(super) fn mixed_levels_note(settings: &Settings) -> Option<String> {
    let mixed =
        settings.list.iter().flat_map(|setting| &setting.levels).find(|level| level.contains(Levels::SEPARATOR))?;
    Some(format!(
        "A label such as {mixed} means that clients use a mix of consistency levels. Values cover all clients."
    ))
}
