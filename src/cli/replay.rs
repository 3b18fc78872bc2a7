//! `replay`: repeats a run, or all runs of stored results.

use std::path::Path;

use super::host::{Display, Terminal};
use super::options::ValueError;
use super::out::{Stop, print_styled, say, terminal_width};
use super::trace::RunSelector;
use super::verify::{self, Twin};
use super::{BROKEN, HELD, load};
use crate::{ResultSet, Results, Scenario};

/// Arguments of `replay`.
#[derive(Debug, clap::Args)]
pub(super) struct ReplayArguments {
    #[command(flatten)]
    which: RunSelector,
    /// The expected digest
    #[arg(long, value_name = "HEX", value_parser = digest)]
    expect_digest: Option<u128>,
    /// Simulate the run in two processes and compare them event by event
    #[arg(long)]
    verify: bool,
    /// Number of parallel runs; does not affect the result
    #[arg(short, long, value_name = "N", value_parser = super::count::<u16>(1..=u16::MAX.into()))]
    jobs: Option<u16>,
    /// Print all tables and faults, or all differences
    #[arg(long, conflicts_with = "verify")]
    details: bool,
    /// For the second process of a verification: print one line per event
    #[arg(long, hide = true)]
    stream: bool,
    /// A seed for the other process alone, so that a test sees a difference
    #[arg(long, value_name = "N", hide = true, requires = "verify")]
    other_seed: Option<u64>,
}

fn digest(text: &str) -> Result<u128, ValueError> {
    let digits = text.strip_prefix("0x").unwrap_or(text);
    let is_hex = digits.len() == 32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    is_hex.then(|| u128::from_str_radix(digits, 16).ok()).flatten().ok_or(ValueError::NoDigest)
}

/// Repeats a run.
pub(super) fn replay(arguments: &ReplayArguments) -> Result<u8, Stop> {
    let ReplayArguments { which, expect_digest, .. } = arguments;
    let is_of_one_run = arguments.verify || arguments.stream || expect_digest.is_some() || which.names_a_run();
    let mut omissions = String::new();
    if !is_of_one_run && load::is_of_results(&which.file) {
        let set = ResultSet::open(Path::new(&which.file), None)?;
        for note in &set.notes {
            say(note);
        }
        if set.finished.len() > 1 || set.unfinished().next().is_some() || set.finished.iter().any(Results::is_sweep) {
            return replay_all(&set, arguments);
        }
        omissions = set.warnings(terminal_width());
    }
    let scenario = which.scenario()?;
    if arguments.stream {
        return verify::stream(&scenario.trace()?);
    }
    if arguments.verify {
        let trace = scenario.trace()?;
        let seed = arguments.other_seed.unwrap_or(trace.run().seed);
        let setting = trace.run().setting;
        let stored = scenario.stored_digest(setting as u32, trace.run().seed)?;
        let digest = verify::verify(&trace, &Twin { which, text: scenario.source().text(), seed, setting })?;
        let Some(digest) = digest else { return Ok(BROKEN) };
        let expected = translated(*expect_digest, digest, &scenario)?;
        return Ok(compare(expected, digest).or_else(|| compare(stored, digest)).unwrap_or(HELD));
    }
    let replay = scenario.replay()?;
    let expected = translated(*expect_digest, replay.digest(), &scenario)?;
    print_styled(&(replay.screen(arguments.details, expected, terminal_width()) + &omissions))?;
    let status = match replay.stored_digest().or(expected) {
        Some(expected) if expected == replay.digest() => HELD,
        Some(_) => BROKEN,
        None => replay.status().exit_code(),
    };
    Ok(compare(expected, replay.digest()).unwrap_or(status))
}

/// Repeats every run of a sweep or a suite.
fn replay_all(set: &ResultSet, arguments: &ReplayArguments) -> Result<u8, Stop> {
    let scenarios = set.finished.iter().map(load::scenario_of).collect::<Result<Vec<_>, _>>()?;
    let mut replays = set.replays();
    let mut ended = Ok(());
    for (results, scenario) in set.finished.iter().zip(scenarios) {
        let terminal = Terminal::new(arguments.jobs, Display::Progress);
        ended = terminal.with(scenario, |scenario| results.reproduce(scenario)).map(|found| replays.add(found));
        if ended.is_err() {
            break;
        }
    }
    print_styled(&replays.screen(arguments.details, terminal_width()))?;
    ended.map(|()| replays.status().exit_code())
}

/// Replaces an expected digest by `digest` if both stand for the same run, and differ only in the hash of large contexts.
fn translated(expected: Option<u128>, digest: u128, scenario: &Scenario) -> Result<Option<u128>, Stop> {
    match expected {
        Some(other) if other != digest && other == scenario.digest_by_other_hash()? => {
            say(&format!(
                "{other:032x} and {digest:032x} are digests of the same run: version 0.12.0 changed the hash of large \
                 causal contexts"
            ));
            Ok(Some(digest))
        }
        _ => Ok(expected),
    }
}

/// The exit status for a digest that differs from the expected one; `None` otherwise.
fn compare(expected: Option<u128>, digest: u128) -> Option<u8> {
    let expected = expected.filter(|expected| *expected != digest)?;
    say(&format!("the digest is {digest:032x}, expected {expected:032x}"));
    Some(BROKEN)
}
