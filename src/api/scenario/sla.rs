//! Separates a scenario's SLA limits, which apply only under its own faults, from properties that must hold under any
//! faults.

use dynamo_sim_campaign::verdicts::{Omission, OmissionKind, expectations};
use dynamo_sim_core::check::Expectation;
use dynamo_sim_scenario::{Draft, Loaded};
use dynamo_sim_search::exhaustive::is_sla;
use serde_json::Value as Json;

use crate::api::{Error, Scenario};

impl Scenario {
    fn parse_expectations(&self, loaded: &Loaded) -> Result<Vec<Expectation>, Error> {
        expectations(loaded).map_err(|reason| self.input_error(reason.to_string()))
    }

    /// Removes the SLA limits. This overrides `expect`, so the commands that repeat the runs omit them too.
    pub(crate) fn without_sla(mut self) -> Result<Scenario, Error> {
        let file = Draft::read(self.loader(), &self.set)?.to_json();
        let expectations = self.parse_expectations(&self.load_validated()?.0)?;
        let mut kept = Vec::new();
        for (index, expectation) in expectations.iter().enumerate() {
            if is_sla(expectation) {
                self.omissions.push(Omission::new(
                    &expectation.text(0),
                    "--skip-sla was given; use `run` to check SLA limits",
                    OmissionKind::ExcludedByUser,
                ));
            } else {
                kept.push(file["expect"][index].clone());
            }
        }
        if kept.len() == expectations.len() {
            return Ok(self);
        }
        Ok(self.overrides([("expect".into(), Json::from(kept).to_string())]))
    }

    /// Returns whether the scenario has expectations, but only on SLA limits and script steps, which an exhaustive
    /// check cannot evaluate.
    pub(crate) fn has_only_sla_or_step_expectations(&self) -> Result<bool, Error> {
        let (loaded, _) = self.load_validated()?;
        let expectations = self.parse_expectations(&loaded)?;
        let has_step_expectations = loaded.base.script.iter().any(|step| step.expect.is_some());
        Ok(expectations.iter().all(is_sla) && (!expectations.is_empty() || has_step_expectations))
    }
}
