//! Writes the counterexamples of an exhaustive check as scenarios or as regression tests.

use std::path::{Path, PathBuf};

use dynamo_sim_results::command::quoted;
use dynamo_sim_results::files::{NewFile, output_error, write_batch};
use dynamo_sim_results::folders::numbered_names;
use dynamo_sim_results::untrusted;
use dynamo_sim_scenario::{converted_json, pretty_print, regression};
use dynamo_sim_view::exhaustive::is_counterexample_about;
use serde_json::Value as Json;

use crate::api::shrink::regression_tests::{mark_as_test, test_caveats};
use crate::api::{Error, ExhaustiveCheck, Scenario, Status, StoryFinding};

#[derive(Clone, Copy, PartialEq, Eq)]
enum OutputKind {
    Counterexample,
    Test,
}

/// The files of one finding.
struct FindingFiles {
    /// The scenario, followed by the copies of its data files.
    files: Vec<NewFile>,
    notice: Option<String>,
}

impl ExhaustiveCheck {
    /// Writes each counterexample to `directory` as `NAME-PROPERTY.json`, replacing earlier counterexamples of that
    /// name, and returns the paths. Afterwards, the reports include the commands that repeat them.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Output`] if the directory or a file cannot be written.
    pub fn write_stories(&mut self, directory: impl AsRef<Path>) -> Result<Vec<PathBuf>, Error> {
        self.write(directory.as_ref(), OutputKind::Counterexample)
    }

    /// Like [`write_stories`](ExhaustiveCheck::write_stories), but writes only the counterexamples that fail the check,
    /// as regression tests. If the scenario is a file, they extend it. No file is replaced: a test that differs from
    /// the existing file of its name becomes `NAME-PROPERTY-2.json`, and so on.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Output`] if the directory or a file cannot be written.
    pub fn write_tests(&mut self, directory: impl AsRef<Path>) -> Result<Vec<PathBuf>, Error> {
        if self.scenario.is_regression_test() {
            self.report.notices.push("no test was written because the scenario is already a regression test".into());
            return Ok(Vec::new());
        }
        self.write(directory.as_ref(), OutputKind::Test)
    }

    fn write(&mut self, directory: &Path, purpose: OutputKind) -> Result<Vec<PathBuf>, Error> {
        let mut new_files: Vec<NewFile> = Vec::new();
        let mut outputs = Vec::new();
        for (index, finding) in self.report.findings.iter().enumerate() {
            let Some(FindingFiles { mut files, notice }) = self.finding_files(finding, directory, purpose) else {
                continue;
            };
            let scenario_file = files.remove(0);
            let path = self.available_path(&scenario_file, purpose, &new_files);
            if !has_text(&path, &scenario_file.bytes) {
                files.push(NewFile { path: path.clone(), ..scenario_file });
            }
            // Counterexamples share the copies of their data files.
            files.retain(|file| new_files.iter().all(|other| other.path != file.path));
            new_files.extend(files);
            outputs.push((index, path, notice));
        }

        if !new_files.is_empty() {
            std::fs::create_dir_all(directory).map_err(output_error(directory))?;
            write_batch(&new_files)?;
        }

        let mut paths = Vec::new();
        for (index, path, notice) in outputs {
            let command = format!("dynamo-sim run {}", quoted(&path.to_string_lossy()));
            self.report.findings[index].command = Some(self.scenario.loader().policies().rewrite_command(&command));
            let StoryFinding { status, faults, .. } = self.report.findings[index];
            if purpose == OutputKind::Counterexample
                && status == Status::Violated
                && !self.scenario.is_regression_test()
            {
                self.report.findings[index].test_command = faults.map(|faults| self.test_command(faults));
            }
            if let Some(notice) = notice {
                self.report.notices.push(format!("{}: {notice}", path.file_name().unwrap_or_default().display()));
            }
            paths.push(path);
        }
        Ok(paths)
    }

    /// Returns a finding's files under their default names, or `None` if it gets no files.
    fn finding_files(&self, finding: &StoryFinding, directory: &Path, purpose: OutputKind) -> Option<FindingFiles> {
        let scenario = &self.scenario;
        let path = directory.join(&finding.file_name);
        let counterexample = finding.story.as_ref()?;
        if purpose == OutputKind::Counterexample {
            let file = converted_json(&serde_json::from_str(counterexample).ok()?);
            return Some(FindingFiles { files: scenario.derived_files(&path, &file.to_string()), notice: None });
        }
        if finding.status != Status::Violated {
            return None;
        }

        let counterexample = match &finding.with_control {
            Some(with_control) if scenario.is_violated(with_control) => with_control,
            Some(_) | None => counterexample,
        };
        let test = scenario.test_from_counterexample(counterexample, &finding.client_groups);
        let notice = if scenario.source_file().is_some() { test_caveats(test.as_ref()) } else { None };
        let files = match test {
            Some(test) => vec![scenario.copy_to(path, test.text_in(directory))],
            None => {
                let mut file = converted_json(&serde_json::from_str(counterexample).ok()?);
                mark_as_test(&mut file);
                scenario.derived_files(&path, &pretty_print::format_pretty(&file))
            }
        };
        Some(FindingFiles { files, notice })
    }

    /// Returns the first of `NAME.json`, `NAME-2.json`, … that can be written without destroying anything.
    fn available_path(&self, file: &NewFile, purpose: OutputKind, taken: &[NewFile]) -> PathBuf {
        let is_free = |path: &PathBuf| {
            if let Some(other) = taken.iter().find(|other| other.path == *path) {
                return other.bytes == file.bytes;
            }
            if !path.exists() || has_text(path, &file.bytes) {
                return true;
            }
            purpose == OutputKind::Counterexample
                && is_plain_counterexample(path)
                && self.scenario.check_output(path).is_ok()
        };
        let stem = file.path.file_stem().unwrap_or_default().to_string_lossy();
        let mut paths = numbered_names(&stem).map(|name| file.path.with_file_name(format!("{name}.json")));
        paths.find(is_free).expect("the names do not end")
    }
}

/// Returns whether a file contains `text`, ignoring any line endings that git has converted.
fn has_text(path: &Path, text: &[u8]) -> bool {
    let Ok(mut bytes) = untrusted::read(path, Scenario::MAX_BYTES) else { return false };
    bytes.retain(|byte| *byte != b'\r');
    bytes == text
}

/// Returns whether a file is a counterexample from an earlier check, rather than a regression test or a user's
/// scenario.
fn is_plain_counterexample(path: &Path) -> bool {
    let bytes = untrusted::read(path, Scenario::MAX_BYTES).unwrap_or_default();
    let file: Json = serde_json::from_slice(&bytes).unwrap_or_default();
    let is_test =
        !file[regression::FIELD].is_null() || !file["extends"].is_null() || file["script"][0]["name"] == "control-1";
    !is_test && file["about"].as_str().is_some_and(is_counterexample_about)
}
