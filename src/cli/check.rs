//! The `check` command: checks properties over many seeds with random faults, or over all small executions.

use std::path::PathBuf;

use super::host::{ProgressMode, TerminalHost};
use super::output::{CliError, print_data, print_message};
use super::suite::Suite;
use super::{CheckArguments, EXIT_INTERRUPTED, EXIT_OUTPUT_ERROR, VerdictFormat, load};
use crate::{Check, CheckOptions, ExhaustiveCheck, ExhaustiveOptions, Listing, Scenario, ScenarioReport};
use crate::{duration_ms, pluralize};

/// Options for the exhaustive search.
#[derive(Debug, clap::Args)]
pub(super) struct ExhaustiveArguments {
    /// Instead of random faults, try every short sequence of operations and faults on one key, and report the fewest
    /// faults that violate each property
    #[arg(long, requires = "file", conflicts_with_all = ["seeds", "as_is", "skip_sla"])]
    exhaustive: bool,
    /// Maximum number of faults per execution [default: 3]
    #[arg(long, value_name = "N", requires = "exhaustive", value_parser = super::count_parser::<u32>(0..=16))]
    faults: Option<u32>,
    /// Maximum number of executions per setting [default: 200000]
    #[arg(long, value_name = "N", requires = "exhaustive", value_parser = super::count_parser::<u32>(1..=10_000_000))]
    budget: Option<u32>,
    /// Output directory for counterexamples [default: results/stories]
    #[arg(short, long, value_name = "DIR", requires = "exhaustive")]
    out: Option<PathBuf>,
    /// Save each counterexample that fails the check as a regression test
    #[arg(long, requires = "exhaustive")]
    test: bool,
}

/// Checks scenarios, or the built-in profile.
pub(super) fn check(arguments: &CheckArguments) -> Result<u8, CliError> {
    let file = match &arguments.files[..] {
        [] => Scenario::PROFILE,
        [file] => file.as_str(),
        _ => return check_suite(arguments),
    };
    if arguments.search.exhaustive {
        return check_exhaustively(arguments, file);
    }
    // The report on a user's file begins with its verdict, which is known only at the end, so it cannot be streamed.
    let is_streamed = arguments.format == VerdictFormat::Text && file == Scenario::PROFILE && !arguments.quiet;
    let display = if is_streamed { ProgressMode::FailingSeeds } else { ProgressMode::Aggregate };
    #[expect(clippy::disallowed_types, reason = "people want to know how fast it is")]
    let start = std::time::Instant::now();
    let check = run_check(arguments, file, display)?;
    super::signals::set_deferred(false);
    let text = match arguments.format {
        VerdictFormat::Text if arguments.quiet => String::new(),
        VerdictFormat::Text if arguments.details => check.details(),
        VerdictFormat::Text => check.text(),
        VerdictFormat::Json => check.json(),
        VerdictFormat::Junit => check.junit(),
        VerdictFormat::Markdown => check.markdown(),
    };
    let status = print_data(text.as_bytes()).map_or_else(CliError::report, |_| check.status().exit_code());
    if arguments.quiet {
        return Ok(status);
    }
    let is_summary = arguments.format == VerdictFormat::Text && !arguments.details;
    for notice in if is_summary { check.notices_beside_text() } else { check.notices().to_vec() } {
        print_message(&format!("note: {notice}"));
    }
    let seconds = start.elapsed().as_secs_f64();
    let count = check.seed_count();
    let events = check.event_count();
    let speed = count as f64 / seconds.max(1e-9);
    let digits = if speed < 10.0 { 2 } else { 0 };
    let simulated = duration_ms(check.simulated_ms());
    let seeds = pluralize(count, "seed");
    print_message(&format!(
        "{seeds} in {seconds:.1} s ({speed:.digits$} per second): {events} events, {simulated} of simulated time"
    ));
    for Listing { name, about } in check.missed_coverage_points() {
        print_message(&format!("coverage point {name} was not reached; no run had this rare event: {about}"));
    }
    Ok(status)
}

fn check_exhaustively(arguments: &CheckArguments, file: &str) -> Result<u8, CliError> {
    let mut check = run_exhaustive_check(arguments, file)?;
    let paths = write_counterexamples(&mut check, &arguments.search, None);
    super::signals::set_deferred(false);
    let text = match arguments.format {
        VerdictFormat::Text if arguments.quiet => String::new(),
        VerdictFormat::Text if arguments.details => check.details(),
        VerdictFormat::Text => check.text(),
        VerdictFormat::Json => check.json(),
        VerdictFormat::Junit => check.junit(),
        VerdictFormat::Markdown => check.markdown(),
    };
    let status = print_data(text.as_bytes()).map_or_else(CliError::report, |_| check.status().exit_code());
    if !arguments.quiet {
        for notice in check.notices() {
            print_message(&format!("note: {notice}"));
        }
    }
    report_written_files(&check, &paths, &text, arguments.quiet);
    if check.report.output_error.is_some() {
        return Ok(EXIT_OUTPUT_ERROR);
    }
    Ok(if check.report.is_interrupted { EXIT_INTERRUPTED as u8 } else { status })
}

fn check_suite(arguments: &CheckArguments) -> Result<u8, CliError> {
    let CheckArguments { ref files, format, details, quiet, .. } = *arguments;
    Suite { command: "check", files, format, details, quiet }.run(|file, task| {
        if arguments.search.exhaustive {
            let folder = task.reserve_folder(&Scenario::default_name(file));
            let scenario = open_scenario(arguments, file)?;
            if scenario.has_only_sla_or_step_expectations()? {
                return Ok(ScenarioReport::skipped_unsupported(file));
            }
            if scenario.is_regression_test() {
                return Ok(ScenarioReport::skipped_regression_test(file));
            }
            let mut check = run_exhaustive_check(arguments, file)?;
            let paths = write_counterexamples(&mut check, &arguments.search, Some(&folder));
            report_written_files(&check, &paths, "", quiet);

            let mut report = ScenarioReport::from_exhaustive_check(file, &check.report);
            if check.report.output_error.is_some() {
                report = report.with_error(EXIT_OUTPUT_ERROR);
            }
            if check.report.is_interrupted {
                report.exit_status = EXIT_INTERRUPTED as u8;
            }
            report.json = check.json();
            report.details = check.details();
            report.details.extend(check.notices().iter().map(|notice| format!("note: {notice}\n")));
            return Ok(report);
        }
        let check = run_check(arguments, file, ProgressMode::Aggregate)?;
        let mut report = check.with_report(|report| ScenarioReport::from_check(file, report));
        report.json = check.json();
        report.details = check.details();
        report.details.extend(check.notices().iter().map(|notice| format!("note: {notice}\n")));
        Ok(report)
    })
}

fn open_scenario(arguments: &CheckArguments, file: &str) -> Result<Scenario, CliError> {
    arguments.filter.apply(arguments.axes.apply(load::open(file, &arguments.set, arguments.seeds)?)?)
}

fn run_exhaustive_check(arguments: &CheckArguments, file: &str) -> Result<ExhaustiveCheck, CliError> {
    let ExhaustiveArguments { faults, budget, .. } = arguments.search;
    let defaults = ExhaustiveOptions::default();
    let options = ExhaustiveOptions {
        faults: faults.unwrap_or(defaults.faults),
        budget: budget.map_or(defaults.budget, u64::from),
        fail_fast: arguments.fail_fast.map(u64::from),
    };
    let display = if arguments.quiet { ProgressMode::Aggregate } else { ProgressMode::Counterexamples };
    let terminal = TerminalHost::new(arguments.jobs.count, display);
    terminal.run(open_scenario(arguments, file)?, |scenario| scenario.check_exhaustively_until_stopped(&options))
}

/// Writes the counterexamples and returns their paths. An error is recorded in the report instead of returned, so that
/// the verdict of a long search is not lost.
fn write_counterexamples(
    check: &mut ExhaustiveCheck,
    arguments: &ExhaustiveArguments,
    name_in_suite: Option<&str>,
) -> Vec<PathBuf> {
    let directory = arguments.out.clone().unwrap_or_else(|| "results/stories".into());
    let result = if arguments.test {
        // Tests share one directory, so that a pattern such as `scenarios/*.json` finds them.
        check.write_tests(directory)
    } else if let Some(name) = name_in_suite {
        // Use a folder per scenario, because counterexamples replace earlier ones and two scenarios may share a name.
        check.write_stories(directory.join(name))
    } else {
        check.write_stories(directory)
    };
    result.unwrap_or_else(|error| {
        check.report.output_error =
            Some(format!("{error}; no counterexample was written; use --out to choose another directory"));
        Vec::new()
    })
}

/// Prints the write error, if any. Unless `quiet`, also prints each path that `printed_text` does not already mention.
fn report_written_files(check: &ExhaustiveCheck, paths: &[PathBuf], printed_text: &str, quiet: bool) {
    if let Some(error) = &check.report.output_error {
        print_message(error);
    }
    for path in paths {
        let path = path.display().to_string();
        if !quiet && !printed_text.contains(&path) {
            print_message(&format!("counterexample written to {path}"));
        }
    }
}

fn run_check(arguments: &CheckArguments, file: &str, display: ProgressMode) -> Result<Check, CliError> {
    let mut scenario = open_scenario(arguments, file)?;
    if arguments.skip_sla {
        scenario = scenario.without_sla()?;
    }
    let is_summary_only = arguments.format == VerdictFormat::Text && !arguments.details && arguments.files.len() == 1;
    let options = CheckOptions {
        as_is: arguments.as_is,
        fail_fast: arguments.fail_fast.map(u64::from),
        defers_notices: true,
        is_summary_only,
    };
    TerminalHost::new(arguments.jobs.count, display).run(scenario, |scenario| scenario.check_with(&options))
}
