//! `compare`: whether new results are worse than old ones.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::out::{Stop, print_data, print_styled, refuse, say, terminal_width};
use super::{VerdictFormat, renewed};
use crate::{CompareOptions, ResultSet, Results, ScenarioReport, SuiteReport, parse};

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
    let open = |path: &Path, other: &Path| Ok::<_, Stop>(ResultSet::open(directory(path)?, Some(other))?);
    let (old, mut new) = (open(&arguments.old, &arguments.new)?, open(&arguments.new, &arguments.old)?);
    if let Some(mixed) = [&arguments.old, &arguments.new].into_iter().find(|path| renewed::is_mixed(path)) {
        let why = "has the results of one scenario and those of a suite; write the current ones to an empty directory";
        return refuse(format!("{}: {why}", mixed.display()));
    }
    new.finished.retain(|results| renewed::outdated(&arguments.new, results).inspect(|note| say(note)).is_none());
    if new.finished.is_empty() {
        return refuse(format!("{}: no scenario of its last suite has finished", arguments.new.display()));
    }
    if !old.is_one() || !new.is_one() {
        let report = compare_suites([(&arguments.old, &old), (&arguments.new, &new)], &options)?;
        return super::suite::print(&report, arguments.format, arguments.details);
    }
    let mut changes = old.finished[0].compare_with(&new.finished[0], &options)?;
    changes.left_out.extend(old.omissions.into_iter().chain(new.omissions));
    match arguments.format {
        VerdictFormat::Text if arguments.details => print_styled(&changes.details(terminal_width())),
        VerdictFormat::Text => print_styled(&changes.text(terminal_width())),
        VerdictFormat::Json => print_data(changes.json().as_bytes()),
        VerdictFormat::Junit => print_data(changes.junit().as_bytes()),
        VerdictFormat::Markdown => print_data(changes.markdown().as_bytes()),
    }?;
    Ok(changes.status().exit_code())
}

/// The results of a suite by the names of their scenarios, or else by their folders.
fn by_name<'a>(root: &Path, all: &'a [Results], are_distinct: bool) -> BTreeMap<String, &'a Results> {
    let folder = |results: &Results| Some(results.path()?.strip_prefix(root).ok()?.to_string_lossy().into());
    all.iter().map(|one| (folder(one).filter(|_| !are_distinct).unwrap_or(one.name().into()), one)).collect()
}

fn compare_suites(sides: [(&Path, &ResultSet); 2], options: &CompareOptions) -> Result<SuiteReport, Stop> {
    let are_distinct = |all: &[Results]| BTreeSet::from_iter(all.iter().map(Results::name)).len() == all.len();
    let are_distinct = sides.iter().all(|(_, set)| are_distinct(&set.finished));
    let [old, new] = sides.map(|(root, set)| by_name(root, &set.finished, are_distinct));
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
    let omitted = sides.iter().flat_map(|(_, set)| &set.omissions).map(ScenarioReport::of_omission);
    Ok(SuiteReport(BTreeSet::from_iter(old.keys().chain(new.keys())).into_iter().map(report).chain(omitted).collect()))
}

fn directory(path: &Path) -> Result<&Path, Stop> {
    if path.is_file() {
        return refuse(format!("{}: needs a directory of results, such as `sweep FILE -o DIR` writes", path.display()));
    }
    Ok(path)
}

/// The results in a directory, or the only ones below it.
pub(super) fn open(path: &Path) -> Result<Results, Stop> {
    <[Results; 1]>::try_from(Results::open_all(directory(path)?)?).map(|[only]| only).or_else(|all| {
        let names = Vec::from_iter(all.iter().filter_map(Results::path).map(|path| path.display().to_string()));
        refuse(format!("{}: holds several results; name one of {}", path.display(), names.join(", ")))
    })
}
