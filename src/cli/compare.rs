//! `compare`: whether new results are worse than old ones.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::out::{Stop, print_data, print_styled, refuse, say, terminal_width};
use super::{VerdictFormat, renewed};
use crate::{CompareOptions, Results, ScenarioReport, SuiteReport, parse};

#[derive(Debug, clap::Args)]
pub(super) struct CompareArguments {
    /// The directory of a run, a sweep, drills or a suite before the change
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

/// Compares two stored results, or two suites.
pub(super) fn compare(arguments: &CompareArguments) -> Result<u8, Stop> {
    let options = arguments.tolerance.map_or_else(CompareOptions::default, |tolerance| CompareOptions { tolerance });
    let (old, mut new) = (open_all(&arguments.old)?, open_all(&arguments.new)?);
    if let Some(mixed) = [&arguments.old, &arguments.new].into_iter().find(|path| renewed::is_mixed(path)) {
        let why = "has the results of one scenario and those of a suite; write the current ones to an empty directory";
        return refuse(format!("{}: {why}", mixed.display()));
    }
    new.retain(|results| renewed::outdated(&arguments.new, results).inspect(|note| say(note)).is_none());
    if new.is_empty() {
        return refuse(format!("{}: no scenario of its last suite has finished", arguments.new.display()));
    }
    let ([only_old], [only_new]) = (&old[..], &new[..]) else {
        let report = compare_suites([(&arguments.old, &old), (&arguments.new, &new)], &options)?;
        return super::suite::print(&report, arguments.format, arguments.details);
    };
    let changes = only_old.compare_with(only_new, &options)?;
    match arguments.format {
        VerdictFormat::Text if arguments.details => print_styled(&changes.details(terminal_width())),
        VerdictFormat::Text => print_styled(&changes.text(terminal_width())),
        VerdictFormat::Json => print_data(changes.json().as_bytes()),
        VerdictFormat::Junit => print_data(changes.junit().as_bytes()),
        VerdictFormat::Markdown => print_data(changes.markdown().as_bytes()),
    }?;
    Ok(changes.status().exit_code())
}

/// The results of a suite by the names of their scenarios, or by their folders where names repeat.
fn by_name<'a>(root: &Path, all: &'a [Results]) -> BTreeMap<String, &'a Results> {
    let are_distinct = BTreeSet::from_iter(all.iter().map(Results::name)).len() == all.len();
    let folder = |results: &Results| Some(results.path()?.strip_prefix(root).ok()?.to_string_lossy().into());
    all.iter().map(|one| (folder(one).filter(|_| !are_distinct).unwrap_or(one.name().into()), one)).collect()
}

fn compare_suites(sides: [(&Path, &[Results]); 2], options: &CompareOptions) -> Result<SuiteReport, Stop> {
    let [old, new] = sides.map(|(root, all)| by_name(root, all));
    if old.keys().all(|name| !new.contains_key(name)) {
        let [old, new] = [(sides[0].0, old), (sides[1].0, new)]
            .map(|(root, all)| format!("{} has {}", root.display(), Vec::from_iter(all.into_keys()).join(", ")));
        return refuse(format!(
            "no scenario is on both sides: {old}; {new}. Name one directory of results on each side"
        ));
    }
    let report = |name: &String| match (old.get(name), new.get(name)) {
        (Some(old), Some(new)) => match old.compare_with(new, options) {
            Ok(changes) => {
                let mut report = ScenarioReport::of_changes(name, &changes);
                (report.json, report.details) = (changes.json(), changes.details(terminal_width()));
                report
            }
            Err(error) => ScenarioReport::of_error(name, "compare", error.exit_code(), &error.to_string()),
        },
        (old, _) => ScenarioReport::of_one_side(name, old.is_some()),
    };
    Ok(SuiteReport(BTreeSet::from_iter(old.keys().chain(new.keys())).into_iter().map(report).collect()))
}

fn open_all(path: &Path) -> Result<Vec<Results>, Stop> {
    if path.is_file() {
        return refuse(format!("{}: needs a directory of results, such as `sweep FILE -o DIR` writes", path.display()));
    }
    Ok(Results::open_all(path)?)
}

/// The results in a directory, or the only ones below it.
pub(super) fn open(path: &Path) -> Result<Results, Stop> {
    <[Results; 1]>::try_from(open_all(path)?).map(|[only]| only).or_else(|all| {
        let names = Vec::from_iter(all.iter().filter_map(Results::path).map(|path| path.display().to_string()));
        refuse(format!("{}: holds several results; name one of {}", path.display(), names.join(", ")))
    })
}
