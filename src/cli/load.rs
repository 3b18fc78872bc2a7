//! Opens the scenarios and input files named by arguments, and holds the process-wide policies and memory limit.

use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use super::output::{CliError, print_message};
use crate::{InputFile, Policies, Results, Scenario, Seeds, UserMetric};

/// The memory limit per run, in bytes, as set by `--max-memory` or its default.
static MEMORY_LIMIT: AtomicU64 = AtomicU64::new(u64::MAX);

/// The policies registered by a user's program.
#[expect(clippy::disallowed_types, reason = "they are a property of the process")]
static POLICIES: std::sync::OnceLock<Policies> = std::sync::OnceLock::new();

/// Registers the policies that scenarios may refer to.
pub(super) fn register_policies(policies: Policies) {
    POLICIES.get_or_init(|| policies);
}

/// Whether the policies come from `--policies`, and thus run in an interpreter.
static INTERPRETED: AtomicBool = AtomicBool::new(false);

/// Registers policies that run in an interpreter.
pub(super) fn register_interpreted_policies(policies: Policies) {
    INTERPRETED.store(true, Ordering::Relaxed);
    register_policies(policies);
}

pub(super) fn are_policies_interpreted() -> bool {
    INTERPRETED.load(Ordering::Relaxed)
}

pub(super) fn policies() -> &'static Policies {
    POLICIES.get_or_init(Policies::default)
}

/// The metrics from `--metrics`.
#[expect(clippy::disallowed_types, reason = "they are a property of the process")]
static METRICS: std::sync::OnceLock<Vec<UserMetric>> = std::sync::OnceLock::new();

pub(super) fn register_metrics(metrics: Vec<UserMetric>) {
    METRICS.get_or_init(|| metrics);
}

/// Sets the memory limit per run.
pub(super) fn set_memory_limit(bytes: u64) {
    MEMORY_LIMIT.store(bytes, Ordering::Relaxed);
}

/// Returns the memory limit per run, in bytes.
pub(super) fn memory_limit() -> u64 {
    MEMORY_LIMIT.load(Ordering::Relaxed)
}

/// Opens a file, an example or standard input as a scenario, and applies overrides and seeds.
pub(super) fn open(file: &str, overrides: &[(String, String)], seeds: Option<Seeds>) -> Result<Scenario, CliError> {
    let local_file = format!("{file}.json");
    if Scenario::example(file).is_ok() && !Path::new(file).is_file() && Path::new(&local_file).is_file() {
        print_message(&format!("{file}: note: using the built-in example; to use your file, specify {local_file}"));
    }
    let scenario = if file == "-" { Scenario::from_reader(lock_stdin()) } else { Scenario::open(file) }?;
    let scenario = METRICS.get().into_iter().flatten().cloned().fold(scenario, Scenario::metric);
    Ok(seeds
        .into_iter()
        .fold(scenario.policies(policies()), Scenario::seeds)
        .overrides(overrides.to_vec())
        .max_memory(memory_limit()))
}

/// Returns the scenario stored in a result directory, or `None` if the argument names a file or an example.
pub(super) fn stored_scenario(argument: &str) -> Result<Option<Scenario>, CliError> {
    is_result_directory(argument)
        .then(|| scenario_from_results(&super::compare::open_single_result(Path::new(argument))?))
        .transpose()
}

/// Returns whether an argument names a result directory rather than a file or an example.
pub(super) fn is_result_directory(argument: &str) -> bool {
    let path = Path::new(argument);
    argument != "-" && path.is_dir() && (Scenario::example(argument).is_err() || crate::has_results_nearby(path))
}

pub(super) fn scenario_from_results(results: &Results) -> Result<Scenario, CliError> {
    Ok(results.scenario(policies())?.max_memory(memory_limit()))
}

/// Warns if a file is the scenario of stored results but would not reproduce their runs.
pub(super) fn warn_if_not_reproducible(file: &str, scenario: &Scenario) {
    if !Path::new(file).ends_with("scenario.json") {
        return;
    }
    let directory =
        Path::new(file).parent().map(|path| if path.as_os_str().is_empty() { Path::new(".") } else { path });
    if let Some(note) = directory.and_then(|path| Results::open(path).ok()?.missing_options_note(scenario)) {
        print_message(&format!("{file}: note: {note}"));
    }
}

/// Locks standard input, and turns off the progress line if a person is typing the input.
pub(super) fn lock_stdin() -> std::io::StdinLock<'static> {
    super::progress::stop_if_terminal(&std::io::stdin());
    std::io::stdin().lock()
}

/// Reads an input file of `import` or `fit`. `-` is standard input.
pub(super) fn read_input_file(file: &str) -> Result<InputFile, CliError> {
    Ok(if file == "-" { InputFile::from_reader(lock_stdin()) } else { InputFile::load(file) }?)
}
