//! Metadata of the program: its version, its schemas, and the names of fields, metrics and figures.

use std::path::Path;

#[cfg(all(debug_assertions, feature = "cli"))]
use dynamo_sim_core::kernel::Mutant;
#[cfg(all(debug_assertions, feature = "cli"))]
use dynamo_sim_core::kernel::mutant;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_core::protocol::CoveragePoint;
use dynamo_sim_data::pretty;
use dynamo_sim_results::files::write_new;
pub use dynamo_sim_results::{BUILD, program};

use super::{Error, Listing};

/// Returns the JSON Schema of scenario files.
pub fn schema() -> String {
    pretty(&dynamo_sim_scenario::published_schema())
}

/// Returns the JSON Schema of `summary.json` and `manifest.json`, in all their formats.
pub fn results_schema() -> String {
    pretty(&dynamo_sim_results::summary::schema())
}

/// Returns the paths of the fields that [`Scenario::set`](crate::Scenario::set) can override.
pub fn field_paths() -> Vec<String> {
    dynamo_sim_scenario::fields(&dynamo_sim_scenario::schema()).into_iter().collect()
}

/// Returns the paths of all metrics.
pub fn metric_paths() -> Vec<String> {
    Metric::all().iter().map(Metric::to_string).collect()
}

/// Returns the sections of `list --metrics`: each heading with its metrics and their one-line descriptions.
pub fn metrics_by_topic() -> Vec<(String, Vec<Listing>)> {
    let listings = |entries: Vec<(String, String)>| entries.into_iter().map(|(name, about)| Listing { name, about });
    let sections = dynamo_sim_core::measure::catalogue().into_iter();
    sections.map(|section| (section.heading, listings(section.entries).collect())).collect()
}

/// Returns the names of the standard figures.
pub fn figure_names() -> impl Iterator<Item = &'static str> {
    dynamo_sim_scenario::show::BuiltIn::names()
}

/// Returns the coverage points, which are the rare states that runs count, each with a one-line description.
pub fn coverage_points() -> Vec<Listing> {
    CoveragePoint::ALL.iter().map(|point| Listing { name: point.name().into(), about: point.about().into() }).collect()
}

/// Writes a file, such as a page, a figure or an export, either completely or not at all.
///
/// # Errors
///
/// Returns [`Error::Output`] if the file cannot be written.
pub fn write_file(path: impl AsRef<Path>, bytes: impl AsRef<[u8]>) -> Result<(), Error> {
    Ok(write_new(path.as_ref(), bytes.as_ref())?)
}

/// A bug that a debug build can activate, to show that a property detects it.
#[cfg(all(debug_assertions, feature = "cli"))]
#[non_exhaustive]
pub(crate) struct SeededBug {
    /// The ID that `plant_bug` takes.
    pub id: &'static str,
    /// The location and effect of the bug.
    pub about: String,
}

/// Returns all seeded bugs.
#[cfg(all(debug_assertions, feature = "cli"))]
pub(crate) fn seeded_bugs() -> impl Iterator<Item = SeededBug> {
    Mutant::ALL.iter().map(|bug| SeededBug { id: bug.id(), about: format!("{}: {}", bug.place(), bug.what()) })
}

/// Activates a seeded bug for the whole process. Returns a notice, or `None` if there is no such bug.
#[cfg(all(debug_assertions, feature = "cli"))]
pub(crate) fn plant_bug(id: &str) -> Option<String> {
    let bug = Mutant::from_id(id)?;
    mutant::plant(Some(bug));
    Some(mutant::notice(bug))
}

/// Returns a tip on what to do instead of passing a flag such as `--nodes` with these values.
#[cfg(feature = "cli")]
pub(crate) fn suggest_override(name: &str, values: &[&str], allows_axis: bool) -> Option<String> {
    use dynamo_sim_scenario::{FlagReplacement, flags};

    Some(match flags::suggest_override(name, values, allows_axis)? {
        FlagReplacement::Override(option, argument) => match dynamo_sim_results::command::quoted(&argument) {
            quoted if quoted.contains(['\'', '"']) => format!("use {option} {quoted}"),
            plain => format!("use '{option} {plain}'"),
        },
        FlagReplacement::Expectations(added) if added.is_empty() => "add it to the scenario's `expect` list".into(),
        FlagReplacement::Expectations(added) => format!("add `{}` to the scenario's `expect` list", added.join(", ")),
    })
}
