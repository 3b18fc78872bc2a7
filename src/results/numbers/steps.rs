//! The names and labels of the script's steps, across all settings of stored results.

use std::collections::{BTreeMap, BTreeSet};

use super::{Files, Numbers};
use crate::campaign::runs::names::is_unnamed;
use crate::scenario::spec::Spec;
use crate::scenario::step_words::phase_name;

#[derive(Default)]
pub(super) struct Steps {
    /// The names of faults and membership changes.
    pub faults: BTreeSet<String>,
    /// The labels that the settings give to each unnamed step, keyed by its name in results.
    labels: BTreeMap<String, BTreeSet<String>>,
}

impl Steps {
    pub fn add(&mut self, spec: &Spec) {
        let mut occurrences: BTreeMap<String, u32> = BTreeMap::new();
        for (index, step) in spec.script.iter().enumerate().filter(|(_, step)| step.action.disturbs()) {
            if let Some(name) = &step.name {
                self.faults.insert(name.to_string());
            } else {
                let mut label = phase_name(step).unwrap_or_else(|| step.action.name().into());
                // Labels are unique, so that each fault can be renamed by itself.
                let occurrence = occurrences.entry(label.clone()).or_default();
                *occurrence += 1;
                if *occurrence > 1 {
                    label += &format!(" ({occurrence})");
                }
                self.labels.entry(format!("step-{index}")).or_default().insert(label);
            }
        }
    }
}

impl Numbers<'_> {
    /// The label of each unnamed fault of the script, by its name in results.
    pub fn step_labels(&self) -> BTreeMap<String, String> {
        self.steps.labels.keys().map(|step| (step.clone(), self.fault_label(step))).collect()
    }

    /// Returns the name that the user gave to a fault, or else a description such as `n2 down`.
    pub fn fault_label(&self, step: &str) -> String {
        if !is_unnamed(step) || self.steps.faults.contains(step) {
            return step.into();
        }
        if let Some(labels) = self.steps.labels.get(step)
            && let [label] = Vec::from_iter(labels)[..]
            && !self.has_chaos
        {
            return label.clone();
        }

        // The fault is random, or differs between the settings.
        let outcome = match self.files {
            Files::Run(run) => run.values.faults.iter().find(|fault| fault.step == step),
            Files::Sweep(_) => None,
        };
        outcome.map_or("fault".into(), |fault| fault.kind.clone())
    }
}
