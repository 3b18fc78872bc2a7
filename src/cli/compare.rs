//! `compare`: whether new results are worse than old ones.

use std::path::{Path, PathBuf};

use super::VerdictFormat;
use super::out::{Stop, print_data, print_styled, refuse, terminal_width};
use crate::{CompareOptions, Results, parse};

#[derive(Debug, clap::Args)]
pub(super) struct CompareArguments {
    /// The directory of a run, a sweep or drills before the change
    old: PathBuf,
    /// The directory after the change
    new: PathBuf,
    /// By how much one value must exceed the other to be worse or better; the default is 5%
    #[arg(long, value_name = "SHARE", value_parser = parse::share)]
    tolerance: Option<f64>,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = VerdictFormat::Text)]
    format: VerdictFormat,
    /// Print all rows, and all commands that repeat a run
    #[arg(long)]
    details: bool,
}

/// Compares two stored results.
pub(super) fn compare(arguments: &CompareArguments) -> Result<u8, Stop> {
    let options = arguments.tolerance.map_or_else(CompareOptions::default, |tolerance| CompareOptions { tolerance });
    let changes = open(&arguments.old)?.compare_with(&open(&arguments.new)?, &options)?;
    match arguments.format {
        VerdictFormat::Text if arguments.details => print_styled(&changes.details(terminal_width())),
        VerdictFormat::Text => print_styled(&changes.text(terminal_width())),
        VerdictFormat::Json => print_data(changes.json().as_bytes()),
        VerdictFormat::Junit => print_data(changes.junit().as_bytes()),
        VerdictFormat::Markdown => print_data(changes.markdown().as_bytes()),
    }?;
    Ok(changes.status().exit_code())
}

/// The results in a directory, or the only ones below it.
pub(super) fn open(path: &Path) -> Result<Results, Stop> {
    if path.is_file() {
        return refuse(format!("{}: needs a directory of results, such as `sweep FILE -o DIR` writes", path.display()));
    }
    <[Results; 1]>::try_from(Results::open_all(path)?).map(|[only]| only).or_else(|all| {
        let names = Vec::from_iter(all.iter().filter_map(Results::path).map(|path| path.display().to_string()));
        refuse(format!("{}: holds several results; name one of {}", path.display(), names.join(", ")))
    })
}
