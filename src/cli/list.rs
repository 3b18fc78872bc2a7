//! `list`: the available scenarios, with one line about each.

use std::path::Path;

use super::out::{Stop, about, print_data};
use crate::protocol::marks::Mark;
use crate::report::run_dir::sorted_entries;
use crate::scenario;
use crate::scenario::source::{Disk, Source};

/// Prints a line for each rare state that runs count.
pub(super) fn marks() -> Result<u8, Stop> {
    print_lines(Mark::ALL.iter().map(|mark| (mark.name().to_string(), mark.about().to_string())).collect())
}

/// Prints a line for each example.
pub(super) fn examples() -> Result<u8, Stop> {
    let examples = scenario::examples::names().filter_map(scenario::examples::find);
    print_lines(examples.map(|example| (example.name.clone(), about_of(&example))).collect())
}

/// Prints a line for each scenario of a directory: by default `scenarios`, or the examples if that does not exist.
pub(super) fn list(directory: Option<&str>) -> Result<u8, Stop> {
    let default = Some("scenarios").filter(|default| Path::new(default).is_dir());
    let Some(directory) = directory.or(default) else { return examples() };
    let names = sorted_entries(Path::new(directory)).map_err(|error| about(directory)(error.to_string()))?;
    let mut lines = Vec::new();
    for name in names {
        let Some(stem) = stem(&name) else { continue };
        let path = Path::new(directory).join(&name);
        let about = Disk::open(&path.to_string_lossy()).map_or(HAS_ERRORS.into(), |source| about_of(&source));
        lines.push((stem.to_string(), about));
    }
    print_lines(lines)
}

/// What stands in place of the line about a scenario that cannot be read.
const HAS_ERRORS: &str = "(has errors: `dynamo-sim validate` names them)";

/// The line about a scenario.
fn about_of(source: &dyn Source) -> String {
    scenario::load(source, &[]).map_or(HAS_ERRORS.into(), |loaded| loaded.about)
}

/// The name of a scenario file without its extension; `None` for other files.
pub(super) fn stem(file: &str) -> Option<&str> {
    file.strip_suffix(".json").or_else(|| file.strip_suffix(".jsonc"))
}

/// Prints names, each with a line about it.
fn print_lines(lines: Vec<(String, String)>) -> Result<u8, Stop> {
    let width = lines.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
    let text: String =
        lines.iter().map(|(name, about)| format!("{name:width$}  {about}").trim_end().to_string() + "\n").collect();
    print_data(text.as_bytes())
}
