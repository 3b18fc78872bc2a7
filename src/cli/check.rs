//! `check`: properties over many seeds with random faults.

use super::host::{Display, Terminal};
use super::out::{Stop, print_data, say};
use super::{CheckArguments, VerdictFormat, load};
use crate::wording::{counted, duration};
use crate::{CheckOptions, Listing, Scenario};

/// Checks a scenario, or the built-in profile.
pub(super) fn check(arguments: &CheckArguments) -> Result<u8, Stop> {
    let file = arguments.file.as_deref().unwrap_or(Scenario::PROFILE);
    let scenario = load::open(file, &arguments.set, arguments.seeds)?;
    let options =
        CheckOptions { as_is: arguments.as_is, fail_fast: arguments.fail_fast.map(u64::from), defers_notices: true };
    // The screen of a file begins with its verdict, which is known only at the end.
    let is_streamed = arguments.format == VerdictFormat::Text && file == Scenario::PROFILE;
    let display = if is_streamed { Display::FailingSeeds } else { Display::Progress };
    #[expect(clippy::disallowed_types, reason = "people want to know how fast it is")]
    let start = std::time::Instant::now();
    let check =
        Terminal::new(arguments.jobs.count, display).with(scenario, |scenario| scenario.check_with(&options))?;
    let text = match arguments.format {
        VerdictFormat::Text if arguments.details => check.details(),
        VerdictFormat::Text => check.text(),
        VerdictFormat::Json => check.json(),
        VerdictFormat::Junit => check.junit(),
        VerdictFormat::Markdown => check.markdown(),
    };
    let status = print_data(text.as_bytes()).map_or_else(Stop::say, |_| check.status().exit_code());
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
