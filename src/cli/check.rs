//! The `check` command: checks properties over many seeds with random faults, or over all small executions.

use std::path::PathBuf;

use super::host::{Display, Terminal};
use super::out::{Stop, print_data, say};
use super::suite::Suite;
use super::{CheckArguments, INTERRUPTED, NO_OUTPUT, VerdictFormat, load};
use crate::{Check, CheckOptions, ExhaustiveCheck, ExhaustiveOptions, Listing, Scenario, ScenarioReport};
use crate::{duration_ms, pluralize};

/// Options for the exhaustive search.
#[derive(Debug, clap::Args)]
pub(super) struct StoryArguments {
    /// Try every small execution on one key instead of random faults, and find the fewest faults that violate each
    /// property
    #[arg(long, requires = "file", conflicts_with_all = ["seeds", "as_is", "skip_sla"])]
    exhaustive: bool,
    /// Maximum number of faults per execution [default: 3]
    #[arg(long, value_name = "N", requires = "exhaustive", value_parser = super::count::<u32>(0..=16))]
    faults: Option<u32>,
    /// Maximum number of executions per setting [default: 200000]
    #[arg(long, value_name = "N", requires = "exhaustive", value_parser = super::count::<u32>(1..=10_000_000))]
    budget: Option<u32>,
    /// Output directory for counterexamples [default: results/stories]
    #[arg(short, long, value_name = "DIR", requires = "exhaustive")]
    out: Option<PathBuf>,
    /// Write the counterexamples that fail the check as regression tests that extend the scenario
    #[arg(long, requires = "exhaustive")]
    test: bool,
}

/// Checks scenarios, or the built-in profile.
pub(super) fn check(arguments: &CheckArguments) -> Result<u8, Stop> {
    let file = match &arguments.files[..] {
        [] => Scenario::PROFILE,
        [file] => file.as_str(),
        _ => return suite(arguments),
    };
    if arguments.stories.exhaustive {
        return stories(arguments, file);
    }
    // The report on a user's file begins with its verdict, which is known only at the end, so it cannot be streamed.
    let is_streamed = arguments.format == VerdictFormat::Text && file == Scenario::PROFILE && !arguments.quiet;
    let display = if is_streamed { Display::FailingSeeds } else { Display::Progress };
    #[expect(clippy::disallowed_types, reason = "people want to know how fast it is")]
    let start = std::time::Instant::now();
    let check = checked(arguments, file, display)?;
    super::stop::listen(false);
    let text = match arguments.format {
        VerdictFormat::Text if arguments.quiet => String::new(),
        VerdictFormat::Text if arguments.details => check.details(),
        VerdictFormat::Text => check.text(),
        VerdictFormat::Json => check.json(),
        VerdictFormat::Junit => check.junit(),
        VerdictFormat::Markdown => check.markdown(),
    };
    let status = print_data(text.as_bytes()).map_or_else(Stop::say, |_| check.status().exit_code());
    if arguments.quiet {
        return Ok(status);
    }
    for notice in check.notices() {
        say(&format!("note: {notice}"));
    }
    let seconds = start.elapsed().as_secs_f64();
    let count = check.seed_count();
    let events = check.event_count();
    let speed = count as f64 / seconds.max(1e-9);
    let digits = if speed < 10.0 { 2 } else { 0 };
    let simulated = duration_ms(check.simulated_ms());
    let seeds = pluralize(count, "seed");
    say(&format!("{seeds} in {seconds:.1} s, {speed:.digits$} per second: {events} events, {simulated} simulated"));
    for Listing { name, about } in check.missed_coverage_points() {
        say(&format!("coverage point {name} was not reached: {about}"));
    }
    Ok(status)
}

fn stories(arguments: &CheckArguments, file: &str) -> Result<u8, Stop> {
    let mut check = checked_exhaustively(arguments, file)?;
    let paths = write_stories(&mut check, &arguments.stories, None);
    super::stop::listen(false);
    let text = match arguments.format {
        VerdictFormat::Text if arguments.quiet => String::new(),
        VerdictFormat::Text if arguments.details => check.details(),
        VerdictFormat::Text => check.text(),
        VerdictFormat::Json => check.json(),
        VerdictFormat::Junit => check.junit(),
        VerdictFormat::Markdown => check.markdown(),
    };
    let status = print_data(text.as_bytes()).map_or_else(Stop::say, |_| check.status().exit_code());
    if !arguments.quiet {
        for notice in check.notices() {
            say(&format!("note: {notice}"));
        }
    }
    say_what_was_written(&check, &paths, &text, arguments.quiet);
    if check.report.output_error.is_some() {
        return Ok(NO_OUTPUT);
    }
    Ok(if check.report.is_interrupted { INTERRUPTED as u8 } else { status })
}

fn suite(arguments: &CheckArguments) -> Result<u8, Stop> {
    let CheckArguments { ref files, format, details, quiet, .. } = *arguments;
    Suite { command: "check", files, format, details, quiet }.run(|file, task| {
        if arguments.stories.exhaustive {
            let folder = task.take_folder(&Scenario::default_name(file));
            let scenario = opened(arguments, file)?;
            if scenario.is_beyond_stories()? {
                return Ok(ScenarioReport::beyond_stories(file));
            }
            if scenario.is_regression_test() {
                return Ok(ScenarioReport::of_regression_test(file));
            }
            let mut check = checked_exhaustively(arguments, file)?;
            let paths = write_stories(&mut check, &arguments.stories, Some(&folder));
            say_what_was_written(&check, &paths, "", quiet);

            let mut report = ScenarioReport::of_stories(file, &check.report);
            if check.report.output_error.is_some() {
                report = report.ended_with_error(NO_OUTPUT);
            }
            if check.report.is_interrupted {
                report.exit_status = INTERRUPTED as u8;
            }
            report.json = check.json();
            report.details = check.details();
            report.details.extend(check.notices().iter().map(|notice| format!("note: {notice}\n")));
            return Ok(report);
        }
        let check = checked(arguments, file, Display::Progress)?;
        let mut report = check.shown(|report| ScenarioReport::of_check(file, report));
        report.json = check.json();
        report.details = check.details();
        report.details.extend(check.notices().iter().map(|notice| format!("note: {notice}\n")));
        Ok(report)
    })
}

fn opened(arguments: &CheckArguments, file: &str) -> Result<Scenario, Stop> {
    arguments.only.apply(arguments.axes.apply(load::open(file, &arguments.set, arguments.seeds)?)?)
}

fn checked_exhaustively(arguments: &CheckArguments, file: &str) -> Result<ExhaustiveCheck, Stop> {
    let StoryArguments { faults, budget, .. } = arguments.stories;
    let defaults = ExhaustiveOptions::default();
    let options = ExhaustiveOptions {
        faults: faults.unwrap_or(defaults.faults),
        budget: budget.map_or(defaults.budget, u64::from),
        fail_fast: arguments.fail_fast.map(u64::from),
    };
    let display = if arguments.quiet { Display::Progress } else { Display::Counterexamples };
    let terminal = Terminal::new(arguments.jobs.count, display);
    terminal.with(opened(arguments, file)?, |scenario| scenario.check_exhaustively_until_stopped(&options))
}

/// Writes the counterexamples and returns their paths. An error is recorded in the report instead of returned, so that
/// the verdict of a long search is not lost.
fn write_stories(check: &mut ExhaustiveCheck, arguments: &StoryArguments, name_in_suite: Option<&str>) -> Vec<PathBuf> {
    let directory = arguments.out.clone().unwrap_or_else(|| "results/stories".into());
    let result = if arguments.test {
        // Tests share one directory, so that a pattern such as `scenarios/*.json` finds them.
        check.write_tests(directory)
    } else if let Some(name) = name_in_suite {
        // New counterexamples replace earlier ones, and two scenarios may have the same name.
        check.write_stories(directory.join(name))
    } else {
        check.write_stories(directory)
    };
    result.unwrap_or_else(|error| {
        check.report.output_error = Some(format!("{error}; no story was written, --out names another directory"));
        Vec::new()
    })
}

/// Prints the write error, if any, and each path that `printed_text` does not already mention.
fn say_what_was_written(check: &ExhaustiveCheck, paths: &[PathBuf], printed_text: &str, quiet: bool) {
    if let Some(error) = &check.report.output_error {
        say(error);
    }
    for path in paths {
        let path = path.display().to_string();
        if !quiet && !printed_text.contains(&path) {
            say(&format!("story in {path}"));
        }
    }
}

fn checked(arguments: &CheckArguments, file: &str, display: Display) -> Result<Check, Stop> {
    let mut scenario = opened(arguments, file)?;
    if arguments.skip_sla {
        scenario = scenario.without_sla()?;
    }
    let options =
        CheckOptions { as_is: arguments.as_is, fail_fast: arguments.fail_fast.map(u64::from), defers_notices: true };
    Terminal::new(arguments.jobs.count, display).with(scenario, |scenario| scenario.check_with(&options))
}
