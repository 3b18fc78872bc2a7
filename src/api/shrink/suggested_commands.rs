//! The commands that reports suggest for shrinking a failure or turning it into a regression test.

use std::path::Path;

use dynamo_sim_core::check::Expectation;
use dynamo_sim_results::command::{assignments, quoted, shrink_command};
use dynamo_sim_scenario::generate::Additions;
use dynamo_sim_scenario::{Draft, regression};
use dynamo_sim_search::check::{Failure, Violation};
use serde_json::{Value as Json, json};

use crate::api::{Check, ExhaustiveCheck, ExhaustiveOptions, Property, Scenario};

impl Scenario {
    /// Returns whether the scenario is a generated regression test.
    pub(crate) fn is_regression_test(&self) -> bool {
        Draft::read(self.loader(), &self.set).is_ok_and(|draft| draft.says(regression::FIELD))
    }

    /// Returns the directory of the scenario's file, where a pattern such as `scenarios/*.json` will also find its
    /// tests.
    fn test_folder(&self) -> &Path {
        self.source_file().and_then(Path::parent).unwrap_or(Path::new(""))
    }
}

impl Check {
    /// Returns the command that shrinks only this violation of its run, or `None` if it cannot be shrunk.
    pub(in crate::api) fn shrink_command(&self, failure: &Failure, violation: &Violation) -> Option<String> {
        if failure.has_aborted {
            return None;
        }
        let scenario = &self.scenario;
        let mut overrides = scenario.set.clone();
        let mut options = String::new();
        if !failure.setting.is_empty() {
            options += &format!(" --setting {}", failure.setting_number);
        }

        if let Some(property) = Property::from_name(&violation.what) {
            if failure.violations.len() > 1 || self.additions != Additions::Chaos {
                options += &format!(" --property {}", property.name());
            }
        } else {
            let file = Draft::read(scenario.loader(), &overrides).ok()?.to_json();
            let expect = self.only_expectation(&file["expect"], violation);
            if !expect[0]["versus"]["where"].is_null() {
                return None;
            }
            if self.own_expectation_count > 0 && expect != file["expect"] {
                overrides.retain(|(path, _)| path.split('.').next() != Some("expect"));
                overrides.push(("expect".into(), expect.to_string()));
            }
        }

        let command = shrink_command(scenario.cli_argument(), self.additions, &overrides, failure.seed);
        Some(scenario.loader().policies().rewrite_command(&(command + &options)))
    }

    /// Reduces the list `expect` to the violated expectation. The result is empty if a step's expectation was violated.
    fn only_expectation(&self, expect: &Json, violation: &Violation) -> Json {
        let is_violated = |expectation: &Expectation| {
            (0..expectation.settings.len()).any(|index| expectation.text(index) == violation.what)
        };
        match self.expectations.iter().position(is_violated) {
            Some(index) => json!([expect[index]]),
            None => json!([]),
        }
    }

    /// Returns the command that writes a regression test for a violation, beside the scenario.
    pub(in crate::api) fn test_command(&self, failure: &Failure, violation: &Violation) -> Option<String> {
        if self.is_built_in || self.scenario.is_regression_test() {
            return None;
        }
        let words = violation.what.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let subject = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-");
        let path = self.scenario.test_folder().join(format!("{}-{}-{subject}.json", self.name, failure.seed));
        Some(format!("{} --test -o {}", self.shrink_command(failure, violation)?, quoted(&path.to_string_lossy())))
    }
}

impl ExhaustiveCheck {
    /// Returns the command that writes regression tests for the violations with up to `faults` faults, beside the
    /// scenario.
    pub(in crate::api) fn test_command(&self, faults: u32) -> String {
        let scenario = &self.scenario;
        let mut command =
            format!("dynamo-sim check {} --exhaustive --faults {faults}", quoted(scenario.cli_argument()));
        if self.report.limits.executions > ExhaustiveOptions::default().budget {
            command += &format!(" --budget {}", self.report.limits.executions);
        }
        let folder = scenario.test_folder().to_string_lossy();
        let folder = if folder.is_empty() { "." } else { &folder };
        command += &format!("{} --test -o {}", assignments(&scenario.set), quoted(folder));
        scenario.loader().policies().rewrite_command(&command)
    }
}
