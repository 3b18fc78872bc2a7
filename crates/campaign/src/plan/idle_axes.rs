//! Finds the axes that sweep a field that has no effect, so that the user learns of them before waiting for the runs.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Notice, NoticeKind, NoticeSubject};
use dynamo_sim_scenario::Loaded;
use dynamo_sim_scenario::sweep::axis_paths;

use super::Campaign;

impl Campaign {
    /// Returns the notice of each swept field that has no effect, whatever the values of the other axes.
    pub fn idle_axis_warnings(&self) -> Vec<String> {
        (0..self.loaded.base.sweep.axes.len()).filter_map(|axis| idle_axis_warning(&self.loaded, axis)).collect()
    }
}

fn idle_axis_warning(loaded: &Loaded, axis: usize) -> Option<String> {
    let paths = axis_paths(&loaded.base);
    let name = &loaded.base.sweep.axes[axis].name.0;
    let is_about_axis = |notice: &&Notice| {
        let Some(NoticeSubject::Field(field)) = &notice.subject else { return false };
        notice.kind == NoticeKind::IdleField && paths.iter().any(|(other, path)| other == name && path == field)
    };
    // A field at its default value gets no notice, so one notice among the values of the axis is enough.
    let mut by_other_values: BTreeMap<_, Option<&Notice>> = BTreeMap::new();
    for setting in &loaded.settings {
        let others = setting.values.iter().enumerate().filter(|(index, _)| *index != axis);
        let others: Vec<_> = others.map(|(_, value)| value.value.label()).collect();
        let found = by_other_values.entry(others).or_default();
        if found.is_none() {
            *found = loaded.notices.iter().chain(&setting.notices).find(is_about_axis);
        }
    }
    let notices: Vec<&Notice> = by_other_values.into_values().collect::<Option<_>>()?;
    notices.first().map(|notice| notice.text.clone())
}
