//! The command-line interface: parses arguments, dispatches to one module per command, and sets the exit status. This
//! is the only module that prints.
//!
//! Data goes to standard output, and everything else to standard error. The exit status is 0 if all expectations
//! passed, 1 if one was violated, 2 for bad usage or an invalid scenario, 3 if an expectation was inconclusive, 4 if
//! results could not be written, 70 for an internal bug, and 130 after an interruption.

mod check;
mod choose;
mod compare;
mod completions;
mod drill;
mod example;
mod fit;
mod help;
mod history;
mod host;
mod import;
mod list;
mod load;
mod memory;
mod merge;
mod nines;
mod options;
mod output;
mod panics;
mod plot;
mod predict;
mod progress;
mod replay;
mod report;
mod run;
mod shrink;
mod signals;
mod subprocess;
mod suite;
mod sweep;
mod trace;
mod unknown_flags;
mod validate;
mod verify;
mod wildcards;

use std::ffi::OsString;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};
use options::{JobsOption, ResultOptions, SettingFilter, ValueError, quiet_arg};
use output::{CliError, print_data};

use crate::{
    BUILD, Destination, Error, FolderKind, FolderRequest, Plan, Policies, Scenario, Seeds, Status, UserMetric, parse,
};

/// The command succeeded, and all expectations passed.
const EXIT_OK: u8 = Status::Passed.exit_code();
/// An expectation was violated.
const EXIT_VIOLATED: u8 = Status::Violated.exit_code();
/// Bad usage, an invalid scenario, or unreadable input.
const EXIT_BAD_INPUT: u8 = 2;
/// An expectation was inconclusive.
const EXIT_INCONCLUSIVE: u8 = Status::Inconclusive.exit_code();
/// Results could not be written.
const EXIT_OUTPUT_ERROR: u8 = 4;
/// The program panicked. If only one of several runs panicked, this status overrides the verdicts of the other runs.
const EXIT_INTERNAL_ERROR: u8 = Status::Failed.exit_code();
/// The program was interrupted.
const EXIT_INTERRUPTED: i32 = 130;

/// A deterministic discrete-event simulator of a Dynamo-style key-value cluster.
#[derive(Debug, Parser)]
#[command(name = "dynamo-sim", version = version(), max_term_width = 100)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
    /// Memory limit per run; by default, a run is rejected if its estimate exceeds 4GiB or the container's limit
    #[arg(long, global = true, value_name = "SIZE", value_parser = parse::size)]
    max_memory: Option<u64>,
    /// Activate a seeded bug, to check that a property detects it
    #[cfg(debug_assertions)]
    #[arg(long, global = true, value_name = "ID", value_parser = parse_mutant_id, hide = true)]
    mutant: Option<String>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run a scenario, including all the settings and seeds that it lists
    #[command(after_help = help::RUN)]
    Run(RunArguments),
    /// Compare settings, such as N, R and W, over several seeds
    #[command(after_help = help::SWEEP)]
    Sweep(sweep::SweepArguments),
    /// Find the cheapest N, R and W that meet your bounds
    #[command(after_help = help::CHOOSE)]
    Choose(choose::ChooseArguments),
    /// Merge the shards of a sweep into one set of results
    Merge(merge::MergeArguments),
    /// Print the events of a run, optionally filtered by key, node, operation or time
    #[command(after_help = help::TRACE, arg = quiet_arg())]
    Trace(trace::TraceArguments),
    /// Replay stored runs to verify their digests and metrics, or replay a scenario's run
    #[command(after_help = help::REPLAY, arg = quiet_arg())]
    Replay(replay::ReplayArguments),
    /// Predict staleness and latency from message delays alone, and compare with runs
    #[command(arg = quiet_arg())]
    Predict(predict::PredictArguments),
    /// Estimate durability and availability from failure rates
    #[command(after_help = help::NINES)]
    Nines(nines::NinesArguments),
    /// Generate a scenario from the files of a Cassandra or ScyllaDB cluster
    #[command(after_help = help::IMPORT)]
    Import(import::ImportArguments),
    /// Fit a scenario's delays to measured latencies, or only compare the two
    #[command(after_help = help::FIT, arg = quiet_arg())]
    Fit(fit::FitArguments),
    /// Rehearse restarts, outages and membership changes on a simulated cluster
    #[command(after_help = help::DRILL)]
    Drill(drill::DrillArguments),
    /// Check properties over many seeds with random faults
    ///
    /// If the file has faults in `script` or `failures`, and no `chaos`, only those run. `--set chaos=on` adds random
    /// ones.
    #[command(after_help = help::CHECK)]
    Check(CheckArguments),
    /// Check whether new results are worse than old ones
    #[command(after_help = help::COMPARE, arg = quiet_arg())]
    Compare(compare::CompareArguments),
    /// Reduce a failing run to the smallest scenario with the same failure
    Shrink(shrink::ShrinkArguments),
    /// Draw figures from result files
    #[command(after_help = help::PLOT, arg = quiet_arg())]
    Plot(plot::PlotArguments),
    /// Check scenario files without running them
    Validate {
        /// Scenario files or example names; `-` is standard input
        #[arg(required = true)]
        files: Vec<String>,
        /// Override a field; may be repeated
        #[arg(long, value_name = "PATH=VALUE", value_parser = parse_assignment)]
        set: Vec<(String, String)>,
        /// Print the scenario with the defaults of its `store` expanded
        #[arg(long)]
        expand: bool,
    },
    /// List the example scenarios, or write one to a file
    Example(example::ExampleArguments),
    /// Print the JSON Schema of scenario files
    Schema {
        /// Print the schema of summary.json and manifest.json instead
        #[arg(long)]
        results: bool,
    },
    /// List scenarios with one-line descriptions
    List {
        /// Scenario directory [default: `scenarios` if it exists, otherwise the examples]
        directory: Option<String>,
        /// List the coverage points (rare states that `check` counts) instead
        #[arg(long)]
        marks: bool,
        /// List the metrics by topic instead
        #[arg(long, conflicts_with_all = ["directory", "marks"])]
        metrics: bool,
    },
    /// Show stored results as an HTML page or as text
    #[command(arg = quiet_arg())]
    Report(report::ReportArguments),
    /// Check whether operation histories are linearizable
    #[command(arg = quiet_arg())]
    History(history::HistoryArguments),
    /// Print a shell completion script
    #[command(after_help = help::COMPLETIONS)]
    Completions {
        /// Shell to generate the script for
        shell: clap_complete::Shell,
    },
}

/// The output format for the results of runs and sweeps.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
enum ResultFormat {
    /// Human-readable text
    #[default]
    Text,
    /// The contents of summary.json
    Json,
    /// The contents of runs.csv
    Csv,
    /// JUnit XML for CI systems
    Junit,
    /// Markdown for a pull request or CI job summary
    Markdown,
}

/// The output format of `check`, `compare` and suites.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum VerdictFormat {
    /// Human-readable text
    Text,
    /// JSON
    Json,
    /// JUnit XML for CI systems
    Junit,
    /// Markdown for a pull request or CI job summary
    Markdown,
}

#[derive(Debug, clap::Args)]
struct CheckArguments {
    /// Scenario files, directories of them, or example names; `-` is standard input [default: built-in random scenarios]
    #[arg(id = "file", value_name = "FILE")]
    files: Vec<String>,
    /// Seeds to check: a count, or `first..last` [default: 1..1000]
    #[arg(long, value_name = "A..B", value_parser = parse::seeds)]
    seeds: Option<Seeds>,
    #[command(flatten)]
    jobs: JobsOption,
    /// Override a field; may be repeated
    #[arg(long, value_name = "PATH=VALUE", value_parser = parse_assignment)]
    set: Vec<(String, String)>,
    #[command(flatten)]
    axes: options::AxisOptions,
    #[command(flatten)]
    filter: SettingFilter,
    /// Run the scenario unchanged, without random faults and settings
    #[arg(long, requires = "file")]
    as_is: bool,
    /// Check only properties and bounds of zero, such as `lost.writes = 0`; skip other bounds, such as latency limits
    #[arg(long, requires = "file")]
    skip_sla: bool,
    #[command(flatten)]
    search: check::ExhaustiveArguments,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = VerdictFormat::Text)]
    format: VerdictFormat,
    /// Also print every setting and failing seed, the property table and the coverage points
    #[arg(long)]
    details: bool,
    /// Stop after this many failing seeds, or violated properties with --exhaustive
    #[arg(long, value_name = "N", value_parser = count_parser::<u32>(1..=u32::MAX.into()))]
    fail_fast: Option<u32>,
    /// Print only errors and the output requested by --format
    #[arg(short, long)]
    quiet: bool,
}

#[derive(Debug, clap::Args)]
struct RunArguments {
    /// Scenario files, directories of them, or example names; `-` is standard input. With --chaos, may be omitted to
    /// use the built-in random scenarios of `check`
    #[arg(id = "file", value_name = "FILE", required_unless_present = "chaos")]
    files: Vec<String>,
    #[command(flatten)]
    common: CommonOptions,
    #[command(flatten)]
    filter: SettingFilter,
    #[command(flatten)]
    show: options::ShowOptions,
    /// Use the random faults and settings that `check` generates for this seed
    #[arg(long, conflicts_with = "seeds")]
    chaos: bool,
    /// Write all operations to history.jsonl; single runs only
    #[arg(long)]
    history: bool,
}

/// Options shared by single runs and sweeps.
#[derive(Clone, Debug, Default, clap::Args)]
struct CommonOptions {
    /// Run this seed instead of the scenario's seeds
    #[arg(long, value_name = "N", value_parser = parse::seed, conflicts_with = "seeds")]
    seed: Option<u64>,
    /// Run several seeds: a count, or `first..last`
    #[arg(long, value_name = "A..B", value_parser = parse::seeds)]
    seeds: Option<Seeds>,
    #[command(flatten)]
    jobs: JobsOption,
    #[command(flatten)]
    results: ResultOptions,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = ResultFormat::Text)]
    format: ResultFormat,
    /// Print all settings, tables, faults and notes
    #[arg(long)]
    details: bool,
    /// The folder name that a suite has reserved for the scenario.
    #[arg(skip)]
    suite_folder: Option<String>,
}

impl CommonOptions {
    /// Opens a scenario with these options.
    fn open_scenario(&self, file: &str) -> Result<Scenario, CliError> {
        let seeds = self.seed.map(|seed| Seeds::Range(seed, seed)).or(self.seeds);
        self.results.axes.apply(load::open(file, &self.results.set, seeds)?)
    }

    /// Chooses the output directory. Prints a note if the default one is already occupied by other results.
    fn destination(&self, plan: &Plan, kind: FolderKind, resume: bool) -> Destination {
        let ResultOptions { ref out, force, quiet, .. } = self.results;
        let request =
            FolderRequest { kind, out: out.as_deref(), name_in_suite: self.suite_folder.as_deref(), force, resume };
        let folder = plan.choose_folder(&request);
        if let Some(occupied) = &folder.occupied {
            output::print_message(&format!(
                "note: {} already contains different results; writing to {} instead",
                occupied.display(),
                folder.path.display()
            ));
        }

        let mut destination = Destination::new(folder.path).existing(self.results.existing());
        destination.force_hint = folder.force_advice;
        destination.reports_overwrites = force && !quiet;
        destination
    }
}

/// Returns the version and build ID. The string is leaked because clap needs it to be `'static`.
fn version() -> &'static str {
    format!("{} (build {BUILD})", env!("CARGO_PKG_VERSION")).leak()
}

/// Returns a parser for a count within `allowed`. It accepts every notation that scenario files accept.
fn count_parser<T: TryFrom<u64>>(allowed: RangeInclusive<u64>) -> impl Fn(&str) -> Result<T, ValueError> + Clone {
    move |text| {
        let count = Some(parse::count(text).map_err(ValueError::InvalidCount)?).filter(|count| allowed.contains(count));
        count.and_then(|count| T::try_from(count).ok()).ok_or_else(|| ValueError::OutOfRange(allowed.clone()))
    }
}

/// Parses a `path=value` argument, as taken by `--set`.
fn parse_assignment(text: &str) -> Result<(String, String), ValueError> {
    match text.split_once('=') {
        Some((path, value)) if !path.trim().is_empty() => Ok((path.trim().to_string(), value.to_string())),
        _ => Err(ValueError::InvalidAssignment),
    }
}

/// Returns the ID of a seeded bug, or an error that lists them all.
#[cfg(debug_assertions)]
fn parse_mutant_id(text: &str) -> Result<String, String> {
    match crate::seeded_bugs().find(|bug| bug.id.eq_ignore_ascii_case(text)) {
        Some(bug) => Ok(bug.id.into()),
        None => {
            let list: String = crate::seeded_bugs().map(|bug| format!("\n  {}  {}", bug.id, bug.about)).collect();
            Err(format!("the seeded bugs are:{list}"))
        }
    }
}

/// Runs the program.
pub fn main() -> ExitCode {
    ExitCode::from(main_with(std::env::args_os(), None))
}

impl Policies {
    /// Runs the whole command line with these policies. Return its result from your `main`.
    pub fn main(self) -> ExitCode {
        load::register_policies(self);
        main()
    }
}

/// Runs the program inside another executable, such as a Python interpreter, and returns its exit status.
///
/// The first of the `arguments` is the program name. `launcher` is the executable and leading arguments that start the
/// program again, which suites and `replay --verify` need; `None` means the current executable.
///
/// Call this once, as the last thing the process does: it installs signal and panic handlers, and exits the process
/// after help, bad usage or a signal.
pub fn main_with(arguments: impl IntoIterator<Item = OsString>, launcher: Option<(OsString, Vec<OsString>)>) -> u8 {
    main_with_interpreter(arguments, launcher, None)
}

/// A function that loads policies from a source file, or returns an error message.
pub type PolicyLoader = fn(&Path) -> Result<Policies, String>;

/// A function that loads a user's metrics from a source file, or returns an error message.
pub type MetricLoader = fn(&Path) -> Result<Vec<UserMetric>, String>;

/// The commands that accept `--metrics`.
const MEASURING_COMMANDS: [&str; 4] = ["run", "sweep", "choose", "drill"];

/// Runs the command line and returns its exit status. Passing an `interpreter` for policy files enables the
/// `--policies` option.
pub fn main_with_interpreter(
    arguments: impl IntoIterator<Item = OsString>,
    launcher: Option<(OsString, Vec<OsString>)>,
    interpreter: Option<PolicyLoader>,
) -> u8 {
    main_with_loaders(arguments, launcher, interpreter, None)
}

/// Like [`main_with_interpreter`]. Passing a `metric_loader` also enables the `--metrics` option.
pub fn main_with_loaders(
    arguments: impl IntoIterator<Item = OsString>,
    mut launcher: Option<(OsString, Vec<OsString>)>,
    interpreter: Option<PolicyLoader>,
    metric_loader: Option<MetricLoader>,
) -> u8 {
    let arguments = Vec::from_iter(arguments);
    signals::install_handlers();
    panics::install_hook();
    let policies_arg =
        clap::arg!(--policies <FILE> "Python file defining the classes that the scenario uses as policy:NAME");
    let policies_arg = policies_arg.global(true).hide(interpreter.is_none()).value_parser(clap::value_parser!(PathBuf));
    let metrics_arg =
        clap::arg!(metrics_file: --metrics <FILE> "Python file whose @ds.metric functions become user.NAME");
    let metrics_arg = metrics_arg.hide(metric_loader.is_none()).value_parser(clap::value_parser!(PathBuf));
    let command = Arguments::command().arg(policies_arg).mut_subcommands(|command| {
        if MEASURING_COMMANDS.contains(&command.get_name()) { command.arg(metrics_arg.clone()) } else { command }
    });
    let mut program = help::with_command_groups(command);
    let mut matches = parse_or_exit(&mut program, &arguments);
    let expanded = wildcards::expand(&arguments, &program, &matches);
    if expanded != arguments {
        matches = parse_or_exit(&mut program, &expanded);
    }
    // Pass on the expanded arguments, so that all processes of a suite see the same files even if one creates more.
    subprocess::init(launcher.clone(), &expanded);
    let load_policies = interpreter.unwrap_or(|_| Err(no_python_error("--policies")));
    let load_metrics = metric_loader.unwrap_or(|_| Err(no_python_error("--metrics")));
    let metrics_file =
        matches.subcommand().and_then(|(_, sub_matches)| sub_matches.try_get_one::<PathBuf>("metrics_file").ok()?);
    let policies = matches.get_one::<PathBuf>("policies").map(|file| (load_policies, file));
    if let (Some((_, leading)), Some((_, file))) = (&mut launcher, policies) {
        leading.extend(["--policies".into(), file.into()]);
    }
    launcher.into_iter().for_each(verify::set_launcher);
    let arguments = Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    let limit = memory::MemoryLimit::new(arguments.max_memory);
    load::set_memory_limit(limit.per_run());
    let watchdog_matches = matches.clone();
    // Exiting immediately is safe: as after a signal, no files are left that look like complete results.
    progress::start(move || {
        limit.check().unwrap_or_else(|error| std::process::exit(report_error(&watchdog_matches, error).into()))
    });
    if matches
        .subcommand()
        .is_some_and(|(_, sub_matches)| matches!(sub_matches.try_get_one::<bool>("quiet"), Ok(Some(true))))
    {
        progress::stop();
    }
    #[cfg(debug_assertions)]
    if let Some(notice) = arguments.mutant.as_deref().and_then(crate::plant_bug) {
        output::print_message(&notice);
    }
    let panic_error = |message: String| {
        Err(CliError { status: EXIT_INTERNAL_ERROR, message: Error::from_panic(&message).to_string() })
    };
    let work = || {
        if let Some((load_policies, file)) = policies {
            check_not_source_file(file, &matches)?;
            load::register_interpreted_policies(load_policies(file)?);
        }
        if let Some(file) = metrics_file {
            check_not_source_file(file, &matches)?;
            load::register_metrics(load_metrics(file)?);
        }
        dispatch(arguments.command)
    };
    let result =
        subprocess::run_in_child_if_limited().unwrap_or_else(|| panics::catch_panic(work).unwrap_or_else(panic_error));
    let status = result.unwrap_or_else(|error| report_error(&matches, error));
    progress::stop();
    status
}

fn no_python_error(option: &str) -> String {
    format!(
        "{option}: this executable cannot run Python; install the Python package (`pip install ./python` in a clone of \
         the repository) and run `python -m dynamo_sim` with the same arguments"
    )
}

fn parse_or_exit(program: &mut clap::Command, arguments: &[OsString]) -> clap::ArgMatches {
    let matches = program.try_get_matches_from_mut(arguments);
    matches.unwrap_or_else(|error| unknown_flags::with_suggestion(error, program, arguments).exit())
}

/// Rejects an output path that would overwrite the file of `--policies` or `--metrics`, which only the command line knows about.
fn check_not_source_file(file: &Path, matches: &clap::ArgMatches) -> Result<(), Error> {
    let Some((_, sub_matches)) = matches.subcommand() else { return Ok(()) };
    for option in ["out", "write"] {
        if let Ok(Some(output)) = sub_matches.try_get_one::<PathBuf>(option) {
            crate::check_overwrite(output, &[file])?;
        }
    }
    Ok(())
}

/// Reports the error that ends the command, and returns its exit status.
fn report_error(matches: &clap::ArgMatches, error: CliError) -> u8 {
    if suite::forward_error(&error) {
        return error.status;
    }
    report_to_ci(matches, &error);
    error.report()
}

/// Prints an error as a CI report, if such a format was requested. A CI system would ignore an empty report.
fn report_to_ci(matches: &clap::ArgMatches, error: &CliError) {
    let Some((command, arguments)) = matches.subcommand() else { return };
    let raw_value = |name: &str| arguments.try_get_raw(name).ok()??.next()?.to_str();
    let format_report = match raw_value("format") {
        Some("junit") => crate::junit_error_report,
        Some("markdown") => crate::markdown_error_report,
        _ => return,
    };
    let name = raw_value("file").or(raw_value("new")).unwrap_or(Scenario::PROFILE);
    // If this cannot be printed either, the original error is still the one to report.
    let _ = print_data(format_report(name, command, &crate::strip_styles(&error.message)).as_bytes());
}

fn dispatch(command: Command) -> Result<u8, CliError> {
    match command {
        Command::Run(arguments) => run::run(&arguments),
        Command::Sweep(arguments) => sweep::sweep(&arguments),
        Command::Choose(arguments) => choose::choose(arguments),
        Command::Merge(arguments) => merge::merge(&arguments),
        Command::Trace(arguments) => trace::trace(&arguments),
        Command::Replay(arguments) => replay::replay(&arguments),
        Command::Predict(arguments) => predict::predict(&arguments),
        Command::Nines(arguments) => nines::nines(&arguments),
        Command::Import(arguments) => import::import(arguments),
        Command::Fit(arguments) => fit::fit(&arguments),
        Command::Drill(arguments) => drill::drill(&arguments),
        Command::Check(arguments) => check::check(&arguments),
        Command::Compare(arguments) => compare::compare(&arguments),
        Command::Shrink(arguments) => shrink::shrink(&arguments),
        Command::Plot(arguments) => plot::plot(&arguments),
        Command::Validate { files, set, expand } => {
            let results =
                files.iter().map(|file| validate::validate(file, &set, expand).unwrap_or_else(CliError::report));
            Ok(results.max().unwrap_or(EXIT_OK))
        }
        Command::Example(arguments) => example::example(&arguments),
        Command::Schema { results: false } => print_data(crate::schema().as_bytes()),
        Command::Schema { results: true } => print_data(crate::results_schema().as_bytes()),
        Command::List { marks: true, .. } => list::print(&crate::coverage_points()),
        Command::List { metrics: true, .. } => list::list_metrics(),
        Command::List { directory, .. } => list::list(directory.as_deref()),
        Command::Report(arguments) => report::report(&arguments),
        Command::History(arguments) => history::history(&arguments),
        Command::Completions { shell } => completions::print(shell, Arguments::command()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clap_definition_is_valid() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn parses_run_arguments() {
        let arguments =
            ["dynamo-sim", "run", "a.json", "--seeds", "3..5", "-j", "2", "--set", "cluster.nodes=7", "--force"];
        let Command::Run(run) = Arguments::parse_from(arguments).command else { panic!("it is a run") };
        let common = run.common;
        assert_eq!(common.seeds.map(|seeds| seeds.bounds(1)), Some((3, 5)));
        assert_eq!(common.results.set, [("cluster.nodes".to_string(), "7".to_string())]);
        assert!(common.results.force && !common.results.quiet);
    }

    #[test]
    fn mutant_option_requires_debug_build() {
        let parse_mutant = |id| Arguments::try_parse_from(["dynamo-sim", "run", "a.json", "--mutant", id]);
        assert_eq!(parse_mutant("m07").is_ok(), cfg!(debug_assertions));
        assert!(parse_mutant("M99").is_err());
    }

    #[test]
    #[cfg(debug_assertions)]
    fn seeded_bugs_are_listed_by_an_error_and_not_by_the_help() {
        let output = |arguments: &[&str]| Arguments::try_parse_from(arguments).err().unwrap().to_string();
        let error = output(&["dynamo-sim", "check", "--mutant", "none"]);
        let help = output(&["dynamo-sim", "--help"]) + &output(&["dynamo-sim", "check", "--help"]);
        for bug in crate::seeded_bugs() {
            assert!(error.contains(&bug.about) && !help.contains(&bug.about), "{}", bug.id);
        }
    }

    #[test]
    fn rejects_conflicting_and_invalid_options() {
        assert!(Arguments::try_parse_from(["dynamo-sim", "run", "a.json", "--seed", "1", "--seeds", "1..3"]).is_err());
        assert!(Arguments::try_parse_from(["dynamo-sim", "run", "a.json", "--seeds", "5..3"]).is_err());
        assert!(Arguments::try_parse_from(["dynamo-sim", "run", "a.json", "-j", "0"]).is_err());
        assert!(Arguments::try_parse_from(["dynamo-sim", "run", "a.json", "--set", "=1"]).is_err());
    }
}
