//! Selects runs from the settings and seeds of a scenario, for traces, replays, playbacks and shrinking.

use dynamo_sim_campaign::Campaign;
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_data::InputError;
use dynamo_sim_results::command::choices;
use dynamo_sim_scenario::sweep::{AxisValue, find_axis, resolve_axis};
use dynamo_sim_scenario::values::find_label;
use dynamo_sim_scenario::{Loaded, Setting};

use crate::api::{Error, Scenario};

/// The runs of one seed in the selected settings.
pub(in crate::api) struct Selection {
    pub scenario: Scenario,
    pub campaign: Campaign,
    /// The indices of the selected settings; never empty.
    pub settings: Vec<usize>,
    pub seed: u64,
    /// The configuration of the first selected setting's run, which `notices` refers to.
    pub config: RunConfig,
    #[cfg_attr(not(feature = "cli"), expect(dead_code, reason = "only the text for a terminal has them"))]
    pub notices: Vec<dynamo_sim_core::cluster::Notice>,
}

impl Selection {
    pub(crate) fn setting(&self) -> &Setting {
        &self.campaign.loaded.settings[self.settings[0]]
    }
}

impl Scenario {
    /// Selects the runs of the first seed in the selected settings. Fails if more than `max_settings` settings match.
    pub(in crate::api) fn select(&self, max_settings: usize) -> Result<Selection, Error> {
        let (loaded, seeds) = self.load_validated()?;
        let settings = self.matching_settings(&loaded).map_err(|error| self.input_error(error.into()))?;
        if settings.len() > max_settings {
            return Err(self.ambiguous_setting_error(&loaded.settings, &settings));
        }
        let (seed, _) = seeds.unwrap_or_else(|| loaded.base.sweep.seeds.bounds(loaded.base.seed.0));
        let mut campaign =
            Campaign::from_scenario(loaded, Some((seed, seed))).map_err(|reason| self.input_error(reason))?;
        campaign.context_hash = self.stored_runs.as_ref().map(|stored| stored.context_hash).unwrap_or_default();
        let (config, run_notices) = campaign.config(settings[0], seed).map_err(|reason| self.input_error(reason))?;
        let setting_notices = &campaign.loaded.settings[settings[0]].notices;
        let notices = campaign.loaded.notices.iter().chain(setting_notices).chain(&run_notices).cloned().collect();
        Ok(Selection { scenario: self.clone(), campaign, settings, seed, config, notices })
    }

    pub(in crate::api) fn ambiguous_setting_error(&self, settings: &[Setting], matching: &[usize]) -> Error {
        Error::SeveralSettings {
            file: self.loader().name().into(),
            count: matching.len(),
            reason: choices(settings, matching),
        }
    }

    pub(in crate::api) fn matching_settings(&self, loaded: &Loaded) -> Result<Vec<usize>, InputError> {
        let settings = &loaded.settings;
        let points = normalize_filters(loaded, &self.axis_filters);
        let is_match =
            |index: &usize| points.iter().all(|(axis, value)| has_axis_value(&settings[*index], axis, value));
        if let Some(number) = self.setting {
            let index = settings.iter().position(|setting| setting.number == number);
            let last = settings.last().map_or(0, |setting| setting.number);
            let index = index
                .ok_or_else(|| InputError::new(format!("unknown setting {number}")).allowed(format!("0 to {last}")))?;
            return if is_match(&index) {
                Ok(vec![index])
            } else {
                Err(InputError::new(format!("setting {number} does not match --where")))
            };
        }
        for (axis, value) in &points {
            let axes = settings[0].values.iter().map(|value| value.axis.as_str());
            if find_axis(axis, axes.clone()).is_none() {
                return Err(InputError::unknown("axis", axis, axes));
            }
            if !settings.iter().any(|setting| has_axis_value(setting, axis, value)) {
                let labels = axis_labels(settings, axis);
                let error = InputError::new(format!("axis `{axis}` has no value {value:?}"));
                return Err(error.suggest(value, labels.iter().map(String::as_str)));
            }
        }
        let matching: Vec<usize> = (0..settings.len()).filter(is_match).collect();
        if matching.is_empty() { Err(InputError::new("no setting matches --where")) } else { Ok(matching) }
    }
}

/// Resolves axes that are given by path to their names, and normalises each value to the spelling that its axis uses.
/// An unknown value is left unchanged.
pub(in crate::api) fn normalize_filters(
    Loaded { base, settings, .. }: &Loaded,
    points: &[(String, String)],
) -> Vec<(String, String)> {
    let mut normalized = Vec::new();
    for (axis, value) in points {
        let axis = resolve_axis(axis, base);
        let label = find_label(value, &axis_labels(settings, &axis)).unwrap_or(value).clone();
        normalized.push((axis, label));
    }
    normalized
}

fn axis_labels(settings: &[Setting], axis: &str) -> Vec<String> {
    let mut labels = Vec::new();
    for label in settings.iter().filter_map(|setting| Some(axis_value(setting, axis)?.value.label())) {
        if !labels.contains(&label) {
            labels.push(label);
        }
    }
    labels
}

fn has_axis_value(setting: &Setting, axis: &str, value: &str) -> bool {
    axis_value(setting, axis).is_some_and(|point| point.value.label() == value)
}

fn axis_value<'a>(setting: &'a Setting, axis: &str) -> Option<&'a AxisValue> {
    let axis = find_axis(axis, setting.values.iter().map(|value| value.axis.as_str()))?;
    setting.values.iter().find(|value| value.axis == axis)
}

#[cfg(test)]
mod tests {
    use dynamo_sim_core::kernel::Dist;
    use dynamo_sim_scenario::source::Memory;

    use super::*;

    #[test]
    fn delay_samples_are_shared_across_legs_and_runs() {
        let text = r#"{ "version": 1, "duration": "1s", "network": { "within_region": { "samples": { "file": "d" } } },
            "cluster": { "nodes": 3, "storage": { "read": { "samples": { "file": "d" } } } },
            "clients": [{ "name": "u", "arrival": { "open": { "rate": "10/s" } } }] }"#;
        let mut source = Memory::new("a.json", text);
        source.files.insert("d".into(), "2ms\n3ms\n7ms\n".into());
        let scenario = Scenario::from_loader(source);
        let first = scenario.select(1).unwrap().config;
        let Dist::Samples(samples) = &first.node.storage.read else { panic!("expected samples") };
        let drills = scenario.drills(&["node-down=1s"]).unwrap().scenario().clone();
        for scenario in [scenario.clone(), scenario.policies(&Default::default()), drills] {
            let (config, _) = scenario.build_campaign().unwrap().config(0, 2).unwrap();
            for delay in config.network.within_region.legs.iter().chain([&config.node.storage.read]) {
                assert!(matches!(delay, Dist::Samples(other) if std::ptr::eq(other.values(), samples.values())));
            }
        }
    }
}
