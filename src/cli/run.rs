//! The `run` command: simulates one or more scenarios, each as a single run or as a sweep.

use super::host::{Display, Terminal};
use super::out::say_omissions;
use super::out::{Stop, print_data, print_file, print_results, refuse, terminal_width};
use super::suite::{Suite, SuiteShard};
use super::sweep::{self, SweepOptions};
use super::{Common, Format, HELD, RunArguments, VerdictFormat, load};
use crate::{Error, FolderKind, Plan, Results, Run, Scenario, ScenarioReport, SuiteFolder, Sweep};

/// Runs scenarios and writes their results.
pub(super) fn run(arguments: &RunArguments) -> Result<u8, Stop> {
    let common = &arguments.common;
    let plan = match &arguments.files[..] {
        [] => plan(arguments, Scenario::PROFILE)?,
        [file] => plan(arguments, file)?,
        _ => return suite(arguments),
    };
    if plan.run_count() > 1 {
        return sweep::print(&all_runs(plan, common)?, common);
    }
    let run = only_run(plan, common, arguments.chaos)?;
    match common.format {
        Format::Text if common.results.quiet => Ok(HELD),
        Format::Text if common.details => print_results(&run, &run.details(terminal_width()), true),
        Format::Text => print_results(&run, &run.text(terminal_width()), false),
        Format::Json => print_file(&run, "summary.json"),
        Format::Csv => print_data(&run.csv()?).inspect(|_| say_omissions(&run)),
        Format::Junit => print_data(run.junit().as_bytes()),
        Format::Markdown => print_data(run.markdown().as_bytes()),
    }?;
    Ok(run.status().exit_code())
}

fn suite(arguments: &RunArguments) -> Result<u8, Stop> {
    let RunArguments { files, common, .. } = arguments;
    let format = match common.format {
        Format::Text => VerdictFormat::Text,
        Format::Json => VerdictFormat::Json,
        Format::Junit => VerdictFormat::Junit,
        Format::Markdown => VerdictFormat::Markdown,
        Format::Csv => return refuse("--format csv: takes one scenario, since each has its own columns; use json"),
    };
    let out = common.results.out.as_deref().map(SuiteFolder);
    if let Some(out) = out
        && SuiteShard::of_this_process().is_none()
    {
        out.begin(common.results.force).map_err(Error::from)?;
    }
    Suite { command: "run", files, format, details: common.details, quiet: common.results.quiet }.run(|file, task| {
        let scenario = common.scenario(file)?;
        // An invalid scenario still reserves its folder, or a later scenario of the same name would overwrite its
        // results.
        let plan = validated(arguments, file, scenario.clone());
        let folder =
            task.take_folder(&plan.as_ref().map_or_else(|_| scenario.intended_name(), |plan| plan.name().into()));
        let plan = plan?;
        let suite_options = Common { folder: Some(folder.clone()), ..common.clone() };
        let report = |results: &Results| {
            if let Some(out) = out {
                out.mark_as_current(&folder).map_err(Error::from)?;
            }
            let mut report = ScenarioReport::of_results(file, &results.for_ci(), results.path());
            report.json = String::from_utf8_lossy(&results.file("summary.json")?).into();
            report.details = results.details(terminal_width());
            Ok::<_, Stop>(report)
        };
        match plan.run_count() {
            1 => report(&*only_run(plan, &suite_options, arguments.chaos)?),
            _ => report(&*all_runs(plan, &suite_options)?),
        }
    })
}

pub(super) fn plan(arguments: &RunArguments, file: &str) -> Result<Plan, Stop> {
    validated(arguments, file, arguments.common.scenario(file)?)
}

fn validated(arguments: &RunArguments, file: &str, scenario: Scenario) -> Result<Plan, Stop> {
    let scenario = arguments.only.apply(scenario)?.chaos(arguments.chaos);
    load::warn_if_stored(file, &scenario);
    Ok(arguments.show.apply(scenario)?.history(arguments.history).validate()?)
}

fn all_runs(plan: Plan, common: &Common) -> Result<Sweep, Stop> {
    let options = SweepOptions { resumes_unasked: true, ..SweepOptions::default() };
    let destination = sweep::destination(FolderKind::Sweep, &plan, common, &options);
    sweep::simulate_unsharded(plan, destination, common)
}

fn only_run(plan: Plan, common: &Common, chaos: bool) -> Result<Run, Stop> {
    let seed = *plan.seeds().start();
    let kind = if chaos { FolderKind::RunWithChaos { seed } } else { FolderKind::Run { seed } };
    let destination = common.destination(&plan, kind, false);
    let host = Terminal::new(Some(1), Display::Time);
    host.end(plan.host(host.clone()).run_into(destination))
}
