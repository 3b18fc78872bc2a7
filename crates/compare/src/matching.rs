//! Pairs the settings of two results by their axis values, and drills also by their target region.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::check::REGION_PREFIX;
use dynamo_sim_scenario::NameTable;
use dynamo_sim_scenario::generate::target_region;
use dynamo_sim_scenario::values::same_label;

use super::side::{DRILL_AXIS, StoredSetting};

/// An old and a new setting that are compared.
pub(super) struct SettingPair<'a> {
    pub settings: [&'a StoredSetting; 2],
    pub name: String,
    /// The target regions of the old and new drills, as `region:NAME`, if one corresponds to the other.
    pub swapped_regions: Option<[String; 2]>,
}

impl<'a> SettingPair<'a> {
    fn new(settings: [&'a StoredSetting; 2], name: String) -> SettingPair<'a> {
        SettingPair { settings, name, swapped_regions: swapped_regions(settings) }
    }
}

/// The matched settings, and the names of the unmatched ones.
#[derive(Default)]
pub(super) struct SettingMatches<'a> {
    pub matched: Vec<SettingPair<'a>>,
    pub only_old: Vec<&'a str>,
    pub only_new: Vec<&'a str>,
}

impl<'a> SettingMatches<'a> {
    pub(super) fn new([old_settings, new_settings]: &'a [Vec<StoredSetting>; 2]) -> SettingMatches<'a> {
        let old_index = SettingIndex::new(old_settings);
        let new_index = SettingIndex::new(new_settings);
        let mut matching = SettingMatches::default();
        let mut paired_new = BTreeSet::new();
        for old in old_settings {
            let Some(new) = new_index.find_match(old) else {
                matching.only_old.push(&old.name);
                continue;
            };
            let is_mutual = old_index.find_match(new).is_some_and(|partner| partner.index == old.index);
            let name = if is_mutual {
                paired_new.insert(new.index);
                // If the same values are spelled in two ways, show the longer name.
                let is_respelled = old.values == new.values && old.name.len() > new.name.len();
                if is_respelled { old.name.clone() } else { new.name.clone() }
            } else if new_settings.iter().any(|setting| setting.name == old.name) {
                format!("{} of old", old.name)
            } else {
                old.name.clone()
            };
            matching.matched.push(SettingPair::new([old, new], name));
        }
        for new in new_settings.iter().filter(|new| !paired_new.contains(&new.index)) {
            match old_index.find_match(new) {
                Some(old) => matching.matched.push(SettingPair::new([old, new], new.name.clone())),
                None => matching.only_new.push(&new.name),
            }
        }
        matching
    }
}

/// The settings of one side, keyed by `normalized_values`.
struct SettingIndex<'a>(BTreeMap<BTreeMap<String, String>, Vec<&'a StoredSetting>>);

impl<'a> SettingIndex<'a> {
    fn new(settings: &'a [StoredSetting]) -> SettingIndex<'a> {
        let mut index = SettingIndex(BTreeMap::new());
        for setting in settings {
            index.0.entry(normalized_values(setting)).or_default().push(setting);
        }
        index
    }

    /// Finds the match for a setting of the other side. The target in a drill's label (`NAME:PLACE`) depends on the
    /// ring, so drills are matched by their target's region first, and then by label. If neither matches, the drill
    /// labelled just `NAME` is used.
    fn find_match(&self, setting: &StoredSetting) -> Option<&'a StoredSetting> {
        let plain = normalized_values(setting);
        let candidates = self.0.get(&plain)?;
        let region = drill_region(setting);
        if region.is_some() {
            let same_region = candidates.iter().filter(|other| drill_region(other) == region);
            if let Some(best) = same_region.min_by_key(|other| other.values != setting.values) {
                return Some(best);
            }
        }
        let equal = candidates.iter().find(|other| other.values == setting.values);
        equal.or_else(|| candidates.iter().find(|other| other.values == plain)).copied()
    }
}

/// Returns the axis values, with a drill's `NAME:PLACE` shortened to `NAME`.
fn normalized_values(setting: &StoredSetting) -> BTreeMap<String, String> {
    let mut values = setting.values.clone();
    if let Some(label) = values.get_mut(DRILL_AXIS)
        && let Some(colon) = label.find(':')
    {
        label.truncate(colon);
    }
    values
}

fn drill_region(setting: &StoredSetting) -> Option<String> {
    if setting.values.contains_key(DRILL_AXIS) { target_region(setting.spec.as_ref()?) } else { None }
}

/// Returns the target regions of two drills if they differ and both scenarios have both regions. This can happen
/// because a drill targets only one of several equivalent regions, and the ring determines which.
fn swapped_regions(settings: [&StoredSetting; 2]) -> Option<[String; 2]> {
    let targets = [drill_region(settings[0])?, drill_region(settings[1])?];
    if targets[0] == targets[1] {
        return None;
    }
    for setting in settings {
        let regions = NameTable::of(setting.spec.as_ref()?).regions;
        if !targets.iter().all(|target| regions.contains(target)) {
            return None;
        }
    }
    Some(targets.map(|target| format!("{REGION_PREFIX}{target}")))
}

/// Rewrites old axis values in the new side's spelling of the same quantity (such as `500us` to `0.5ms`), so that their
/// settings match. Spellings present on both sides are kept, and each value is matched at most once.
pub(super) fn unify_axis_spellings([old, new]: &mut [Vec<StoredSetting>; 2]) {
    let [old_values, new_values] =
        [&*old, &*new].map(|settings| BTreeSet::from_iter(settings.iter().flat_map(|setting| setting.values.clone())));
    let mut unpaired: Vec<_> = new_values.difference(&old_values).collect();
    for (axis, label) in old_values.difference(&new_values) {
        let Some(index) =
            unpaired.iter().position(|(other_axis, other_label)| other_axis == axis && same_label(label, other_label))
        else {
            continue;
        };
        let (_, spelling) = unpaired.remove(index);
        for value in old.iter_mut().filter_map(|setting| setting.values.get_mut(axis)).filter(|value| *value == label) {
            value.clone_from(spelling);
        }
    }
}
