//! Builds a `Scenario` from the description that the Python package passes to this process or to a worker.

use std::path::Path;

use dynamo_sim::{Error, Scenario, parse};
use pyo3::prelude::*;

use crate::metrics::PythonMetric;
use crate::policy::PolicyCode;

/// The scenario's name, content and data directory; overrides; seeds; the memory limit per run in bytes; policies;
/// the metrics to show; and the user's own metrics.
#[derive(FromPyObject)]
pub struct ScenarioArgs(
    (String, ScenarioContent, String),
    Vec<(String, String)>,
    Option<String>,
    u64,
    Option<PolicyCode>,
    Vec<String>,
    Vec<PythonMetric>,
);

/// A scenario's text, or the bytes of its file.
#[derive(FromPyObject)]
enum ScenarioContent {
    Text(String),
    Bytes(Vec<u8>),
}

/// Whether to use the random faults and settings that `check` generates, and the setting's index.
pub type RunSelector = (bool, Option<u32>);

impl ScenarioArgs {
    pub fn scenario(&self) -> Result<Scenario, Error> {
        let ScenarioArgs((name, text, directory), overrides, seeds, max_memory, code, shown, metrics) = self;
        let bytes = match text {
            ScenarioContent::Text(text) => text.as_bytes(),
            ScenarioContent::Bytes(bytes) => bytes,
        };
        let scenario = match name.as_str() {
            Scenario::PROFILE => Scenario::profile(),
            // An empty directory stands for the example of this name.
            _ if directory.is_empty() => Scenario::example(name)?,
            _ => Scenario::from_bytes(name, bytes.to_vec(), self.directory())?,
        };
        let scenario = code.iter().fold(scenario, |scenario, code| scenario.policies(&code.policies()));
        let seeds = seeds.as_deref().map(parse::seeds).transpose()?;
        let scenario = match seeds {
            Some(seeds) => scenario.seeds(seeds),
            None => scenario,
        };
        let scenario = shown.iter().try_fold(scenario, |scenario, name| scenario.show(name))?;
        let scenario = metrics
            .iter()
            .try_fold(scenario, |scenario, metric| Ok::<_, Error>(scenario.metric(metric.to_user_metric()?)))?;
        Ok(scenario.overrides(overrides.clone()).max_memory(*max_memory))
    }

    /// Returns the scenario restricted to one run: the selected setting, with or without random faults.
    pub fn single_run(&self, (chaos, setting): RunSelector) -> Result<Scenario, Error> {
        let mut scenario = self.scenario()?.chaos(chaos);
        if let Some(setting) = setting {
            scenario = scenario.setting(setting);
        }
        Ok(scenario)
    }

    pub fn directory(&self) -> &Path {
        Path::new(&self.0.2)
    }
}
