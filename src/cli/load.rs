//! Opens the scenario that an argument names.

use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use super::out::{Stop, say};
use crate::{InputFile, Policies, Results, Scenario, Seeds};

/// The memory limit of `--max-memory`, in bytes.
static MEMORY_LIMIT: AtomicU64 = AtomicU64::new(u64::MAX);

/// The policies of a user's program.
#[expect(clippy::disallowed_types, reason = "they are a property of the process")]
static POLICIES: std::sync::OnceLock<Policies> = std::sync::OnceLock::new();

/// Sets the policies that scenarios may name.
pub(super) fn register(policies: Policies) {
    POLICIES.get_or_init(|| policies);
}

/// Whether the policies come from `--policies`, and thus run in an interpreter.
static INTERPRETED: AtomicBool = AtomicBool::new(false);

/// Sets policies that an interpreter runs.
pub(super) fn register_interpreted(policies: Policies) {
    INTERPRETED.store(true, Ordering::Relaxed);
    register(policies);
}

pub(super) fn are_policies_interpreted() -> bool {
    INTERPRETED.load(Ordering::Relaxed)
}

pub(super) fn policies() -> &'static Policies {
    POLICIES.get_or_init(Policies::default)
}

/// Sets the memory limit of a run.
pub(super) fn set_memory_limit(bytes: u64) {
    MEMORY_LIMIT.store(bytes, Ordering::Relaxed);
}

/// The memory limit of a run.
pub(super) fn memory_limit() -> u64 {
    MEMORY_LIMIT.load(Ordering::Relaxed)
}

/// Opens a file, an example or standard input as a scenario, and applies overrides and seeds.
pub(super) fn open(file: &str, set: &[(String, String)], seeds: Option<Seeds>) -> Result<Scenario, Stop> {
    let namesake = format!("{file}.json");
    if Scenario::example(file).is_ok() && !Path::new(file).is_file() && Path::new(&namesake).is_file() {
        say(&format!("{file}: note: this is the example; your file is {namesake}"));
    }
    let scenario = if file == "-" { Scenario::from_reader(standard_input()) } else { Scenario::open(file) }?;
    Ok(seeds
        .into_iter()
        .fold(scenario.policies(policies()), Scenario::seeds)
        .overrides(set.to_vec())
        .max_memory(memory_limit()))
}

/// The scenario of the results in a directory; `None` if the argument is a file or an example.
pub(super) fn stored(argument: &str) -> Result<Option<Scenario>, Stop> {
    is_of_results(argument).then(|| scenario_of(&super::compare::open(Path::new(argument))?)).transpose()
}

/// Whether an argument names a directory of results, and not a file or an example.
pub(super) fn is_of_results(argument: &str) -> bool {
    let path = Path::new(argument);
    argument != "-" && path.is_dir() && (Scenario::example(argument).is_err() || crate::has_results_nearby(path))
}

pub(super) fn scenario_of(results: &Results) -> Result<Scenario, Stop> {
    Ok(results.scenario(policies())?.max_memory(memory_limit()))
}

/// Warns if a file is the scenario of stored results but would not reproduce their runs.
pub(super) fn warn_if_stored(file: &str, scenario: &Scenario) {
    if !Path::new(file).ends_with("scenario.json") {
        return;
    }
    let directory =
        Path::new(file).parent().map(|path| if path.as_os_str().is_empty() { Path::new(".") } else { path });
    if let Some(note) = directory.and_then(|path| Results::open(path).ok()?.left_out_by(scenario)) {
        say(&format!("{file}: note: {note}"));
    }
}

/// Locks standard input, and turns off the progress line if a person is typing the input.
pub(super) fn standard_input() -> std::io::StdinLock<'static> {
    super::meter::stop_if(&std::io::stdin());
    std::io::stdin().lock()
}

/// A file of `import` or `fit`, or standard input.
pub(super) fn input(file: &str) -> Result<InputFile, Stop> {
    Ok(if file == "-" { InputFile::from_reader(standard_input()) } else { InputFile::load(file) }?)
}
