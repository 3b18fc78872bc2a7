//! The `compare` command: checks whether new results are worse than old ones.

use std::path::{Path, PathBuf};

use super::VerdictFormat;
use super::output::{CliError, input_error, print_data, print_message, print_styled, terminal_width};
use crate::{CompareOptions, PairStatus, Pairing, ResultSet, Results, ScenarioReport, SuiteFolder, SuiteReport, parse};

#[derive(Debug, clap::Args)]
pub(super) struct CompareArguments {
    /// Result directory of a run, sweep, drills or suite before the change
    old: PathBuf,
    /// Result directory after the change
    new: PathBuf,
    /// Smallest relative difference that counts as worse or better [default: 5%]
    #[arg(long, value_name = "SHARE", value_parser = parse::share)]
    tolerance: Option<f64>,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = VerdictFormat::Text)]
    format: VerdictFormat,
    /// Print all rows, and a replay command for each of the worst runs
    #[arg(long)]
    details: bool,
}

/// Compares two stored results, or two suites.
pub(super) fn compare(arguments: &CompareArguments) -> Result<u8, CliError> {
    let options = arguments.tolerance.map_or_else(CompareOptions::default, |tolerance| CompareOptions { tolerance });
    let open_set =
        |path: &Path, other: &Path| Ok::<_, CliError>(ResultSet::open(reject_file_path(path)?, Some(other))?);
    let old = open_set(&arguments.old, &arguments.new)?;
    let mut new = open_set(&arguments.new, &arguments.old)?;
    if let Some(mixed) = [&arguments.old, &arguments.new].into_iter().find(|path| SuiteFolder(path).is_mixed()) {
        let reason = "mixes the results of a single scenario with those of a suite, so they cannot be compared; write the \
             current results to an empty directory";
        return input_error(format!("{}: {reason}", mixed.display()));
    }
    new.add_later_results()?;
    new.drop_outdated();
    for note in old.notes.iter().chain(&new.notes) {
        print_message(note);
    }
    if new.finished.is_empty() {
        return input_error(format!("{}: no scenario finished in the last suite run", arguments.new.display()));
    }
    if !old.is_single() || !new.is_single() {
        let report = compare_suites(&old, &new, &options)?;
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

fn compare_suites(old: &ResultSet, new: &ResultSet, options: &CompareOptions) -> Result<SuiteReport, CliError> {
    let pairings = old.pairings_with(new);
    if pairings.iter().all(|pairing| matches!(pairing.status, PairStatus::OnlyOld | PairStatus::OnlyNew)) {
        return input_error(format!(
            "the two sides have no scenario in common: {}; {}. Specify a single results directory for each side",
            old.describe_contents(),
            new.describe_contents()
        ));
    }

    let mut reports = Vec::new();
    for Pairing { name, status: partners } in pairings {
        reports.push(match partners {
            PairStatus::Both { old: old_index, new: new_index } => {
                compare_pair(&name, &old.finished[old_index], &new.finished[new_index], options)
            }
            PairStatus::OnlyOld => ScenarioReport::unpaired(&name, true),
            PairStatus::OnlyNew => ScenarioReport::unpaired(&name, false),
            PairStatus::Ambiguous { folders, commands } => ScenarioReport::ambiguous(&name, &folders, commands),
        });
    }
    reports.extend(old.omissions.iter().chain(&new.omissions).map(ScenarioReport::from_omission));
    Ok(SuiteReport(reports))
}

fn compare_pair(name: &str, old: &Results, new: &Results, options: &CompareOptions) -> ScenarioReport {
    match old.compare_with(new, options) {
        Ok(changes) => {
            let mut report = ScenarioReport::from_comparison(name, &changes.report());
            report.json = changes.json();
            report.details = changes.details(terminal_width());
            report
        }
        Err(error) => ScenarioReport::from_error(name, "compare", error.exit_code(), &error.to_string()),
    }
}

fn reject_file_path(path: &Path) -> Result<&Path, CliError> {
    if path.is_file() {
        return input_error(format!(
            "{}: expected a results directory, such as one written by `sweep FILE -o DIR`",
            path.display()
        ));
    }
    Ok(path)
}

/// Opens the results in or below a directory. Fails if there are several.
pub(super) fn open_single_result(path: &Path) -> Result<Results, CliError> {
    <[Results; 1]>::try_from(Results::open_all(reject_file_path(path)?)?).map(|[results]| results).or_else(
        |candidates| {
            let names: Vec<_> =
                candidates.iter().filter_map(Results::path).map(|path| path.display().to_string()).collect();
            input_error(format!("{}: contains multiple results; specify one of {}", path.display(), names.join(", ")))
        },
    )
}
