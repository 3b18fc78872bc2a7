//! Tells the limits of a scenario, which hold for its own faults, from the properties that hold for any.

use serde_json::Value as Json;

use super::{Error, Scenario};
use crate::campaign::stories::is_sla;
use crate::campaign::verdicts::checklist::{Excuse, Omission};
use crate::campaign::verdicts::expect::expectations;
use crate::check::expectation::Expectation;
use crate::scenario::{Draft, Loaded};

impl Scenario {
    fn expectations_in(&self, loaded: &Loaded) -> Result<Vec<Expectation>, Error> {
        expectations(loaded).map_err(|reason| self.error(reason.to_string()))
    }

    /// The scenario without its limits. It overrides `expect`, so the commands that repeat its runs lack them too.
    pub(crate) fn without_sla(mut self) -> Result<Scenario, Error> {
        let written = Draft::read(self.sharing_source(), &self.set)?.to_json();
        let all = self.expectations_in(&self.loaded()?.0)?;
        let mut kept = Vec::new();
        for (index, expectation) in all.iter().enumerate() {
            if is_sla(expectation) {
                self.left_out.push(Omission::new(
                    &expectation.text(0),
                    "--skip-sla leaves limits to `run`",
                    Excuse::User,
                ));
            } else {
                kept.push(written["expect"][index].clone());
            }
        }
        if kept.len() == all.len() {
            return Ok(self);
        }
        Ok(self.overrides([("expect".into(), Json::from(kept).to_string())]))
    }

    /// Whether it expects something, but only of numbers and steps, which no story has.
    pub(crate) fn is_beyond_stories(&self) -> Result<bool, Error> {
        let (loaded, _) = self.loaded()?;
        let all = self.expectations_in(&loaded)?;
        let has_step_expectations = loaded.base.script.iter().any(|step| step.expect.is_some());
        Ok(all.iter().all(is_sla) && (!all.is_empty() || has_step_expectations))
    }
}
