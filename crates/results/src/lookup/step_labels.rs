//! Names and labels of script steps, across all settings of stored results.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_campaign::runs::is_unnamed;
use dynamo_sim_scenario::phase_name;
use dynamo_sim_scenario::spec::Spec;

use super::{MetricReader, ResultFiles};

#[derive(Default)]
pub(super) struct StepNames {
    /// The names of faults and membership changes.
    pub fault_names: BTreeSet<String>,
    /// The descriptions that the settings give to each unnamed step, keyed by its name in results.
    descriptions: BTreeMap<String, BTreeSet<String>>,
}

impl StepNames {
    pub(super) fn add_script(&mut self, spec: &Spec) {
        for (index, step) in spec.script.iter().enumerate().filter(|(_, step)| step.action.disturbs()) {
            if let Some(name) = &step.name {
                self.fault_names.insert(name.to_string());
            } else {
                let description = phase_name(step).unwrap_or_else(|| step.action.name().into());
                self.descriptions.entry(format!("step-{index}")).or_default().insert(description);
            }
        }
    }
}

impl MetricReader<'_> {
    /// Maps each recorded fault to the name that the user gave it, or else to a description such as `n2 down`.
    /// Repeated descriptions are numbered, so that each fault can be renamed individually.
    pub fn step_labels(&self) -> BTreeMap<String, String> {
        let mut labels = BTreeMap::new();
        let mut occurrences: BTreeMap<&str, u32> = BTreeMap::new();
        for (step, kind) in self.recorded_steps() {
            if labels.contains_key(step) {
                continue;
            }
            if !is_unnamed(step) || self.steps.fault_names.contains(step) {
                labels.insert(step.to_string(), step.to_string());
                continue;
            }
            let description = self.scripted_description(step).or(kind).unwrap_or("fault");
            let occurrence = occurrences.entry(description).or_default();
            *occurrence += 1;
            let label = if *occurrence == 1 { description.into() } else { format!("{description} ({occurrence})") };
            labels.insert(step.to_string(), label);
        }
        labels
    }

    /// Returns the step of each recorded fault, with its kind if stored.
    fn recorded_steps(&self) -> Vec<(&str, Option<&str>)> {
        match self.files {
            ResultFiles::Run(run) => {
                let faults = run.values.faults.iter().map(|fault| (fault.step.as_str(), Some(fault.kind.as_str())));
                faults.chain(run.values.shaded.iter().map(|span| (span.step.as_str(), None))).collect()
            }
            ResultFiles::Sweep(sweep) => {
                let spans = sweep.values.settings.iter().flat_map(|setting| &setting.faults);
                spans.map(|span| (span.step.as_str(), None)).collect()
            }
        }
    }

    /// Returns `None` if the step differs between the settings, or if `--chaos` may have changed the script.
    fn scripted_description(&self, step: &str) -> Option<&str> {
        let descriptions = self.steps.descriptions.get(step)?;
        if descriptions.len() == 1 && !self.has_chaos { descriptions.first().map(String::as_str) } else { None }
    }
}
