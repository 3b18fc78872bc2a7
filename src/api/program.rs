//! Metadata of the program: its version, its schemas, and the names of fields, metrics and figures.

use std::path::Path;

use super::{Error, Listing};
#[cfg(debug_assertions)]
use crate::kernel::mutant::{self, Mutant};
use crate::measure::Metric;
use crate::protocol::coverage::CoveragePoint;
use crate::results::files::{pretty, write_new};
pub use crate::results::provenance::BUILD;
pub use crate::results::provenance::program;

/// The JSON Schema of scenario files.
pub fn schema() -> String {
    pretty(&crate::scenario::published_schema())
}

/// The JSON Schema of `summary.json` and `manifest.json`, in all their formats.
pub fn results_schema() -> String {
    pretty(&crate::results::summary::schema())
}

/// The paths of the fields that [`Scenario::set`](crate::Scenario::set) can override.
pub fn field_paths() -> Vec<String> {
    crate::scenario::paths::fields(&crate::scenario::schema()).into_iter().collect()
}

/// The paths of all metrics.
pub fn metric_paths() -> Vec<String> {
    Metric::all().iter().map(Metric::to_string).collect()
}

/// The headings of `list --metrics`, each with its names and a line about each.
pub fn metrics_by_topic() -> Vec<(String, Vec<Listing>)> {
    let listings = |entries: Vec<(String, String)>| entries.into_iter().map(|(name, about)| Listing { name, about });
    let sections = crate::measure::metrics::catalogue().into_iter();
    sections.map(|section| (section.heading, listings(section.entries).collect())).collect()
}

/// The names of the standard figures.
pub fn figure_names() -> impl Iterator<Item = &'static str> {
    crate::view::figures::known()
}

/// The coverage points, which are the rare states that runs count, each with a one-line description.
pub fn coverage_points() -> Vec<Listing> {
    CoveragePoint::ALL.iter().map(|mark| Listing { name: mark.name().into(), about: mark.about().into() }).collect()
}

/// Writes a file, such as a page, a figure or an export, either completely or not at all.
pub fn write_file(path: impl AsRef<Path>, bytes: impl AsRef<[u8]>) -> Result<(), Error> {
    Ok(write_new(path.as_ref(), bytes.as_ref())?)
}

/// A bug that a debug build can activate, to show that a property detects it.
#[cfg(debug_assertions)]
#[doc(hidden)]
#[non_exhaustive]
pub struct SeededBug {
    pub id: &'static str,
    pub about: String,
}

#[cfg(debug_assertions)]
#[doc(hidden)]
pub fn seeded_bugs() -> impl Iterator<Item = SeededBug> {
    Mutant::ALL.iter().map(|bug| SeededBug { id: bug.id(), about: format!("{}: {}", bug.place(), bug.what()) })
}

/// Activates a seeded bug in the whole process. Returns a notice, unless there is no such bug.
#[cfg(debug_assertions)]
#[doc(hidden)]
pub fn plant_bug(id: &str) -> Option<String> {
    let bug = Mutant::from_id(id)?;
    mutant::plant(Some(bug));
    Some(mutant::notice(bug))
}

/// The path of the field that a name such as `nodes` or `vnodes` may mean.
#[cfg(feature = "cli")]
pub(crate) fn field_meant(name: &str) -> Option<String> {
    crate::scenario::mistakes::path_of_flag(name, &crate::scenario::schema())
}
