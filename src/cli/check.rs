//! `check`: properties over many seeds with random faults.

use super::host::{Display, Terminal};
use super::out::{Stop, print_data, say};
use super::suite::Suite;
use super::{CheckArguments, VerdictFormat, load};
use crate::{Check, CheckOptions, Listing, Scenario, ScenarioReport};
use crate::{counted, duration};

/// Checks scenarios, or the built-in profile.
pub(super) fn check(arguments: &CheckArguments) -> Result<u8, Stop> {
    let file = match &arguments.files[..] {
        [] => Scenario::PROFILE,
        [file] => file.as_str(),
        _ => return suite(arguments),
    };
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
    check.notices().iter().for_each(|notice| say(&format!("note: {notice}")));
    let (seconds, count, events) = (start.elapsed().as_secs_f64(), check.seed_count(), check.event_count());
    let speed = count as f64 / seconds.max(1e-9);
    let digits = if speed < 10.0 { 2 } else { 0 };
    let simulated = duration(check.simulated_ms());
    let seeds = counted(count, "seed");
    say(&format!("{seeds} in {seconds:.1} s, {speed:.digits$} per second: {events} events, {simulated} simulated"));
    for Listing { name, about } in check.missed_coverage_points() {
        say(&format!("coverage point {name} was not reached: {about}"));
    }
    Ok(status)
}

fn suite(arguments: &CheckArguments) -> Result<u8, Stop> {
    let CheckArguments { ref files, format, details, quiet, .. } = *arguments;
    Suite { command: "check", files, format, details, quiet }.run(|file, _| {
        let check = checked(arguments, file, Display::Progress)?;
        let mut report = check.shown(|report| ScenarioReport::of_check(file, report));
        (report.json, report.details) = (check.json(), check.details());
        report.details.extend(check.notices().iter().map(|notice| format!("note: {notice}\n")));
        Ok(report)
    })
}

fn checked(arguments: &CheckArguments, file: &str, display: Display) -> Result<Check, Stop> {
    let scenario = arguments.only.apply(arguments.axes.apply(load::open(file, &arguments.set, arguments.seeds)?)?)?;
    let options =
        CheckOptions { as_is: arguments.as_is, fail_fast: arguments.fail_fast.map(u64::from), defers_notices: true };
    Terminal::new(arguments.jobs.count, display).with(scenario, |scenario| scenario.check_with(&options))
}
