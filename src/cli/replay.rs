//! The `replay` command: repeats one run, or all runs of stored results, and checks their digests.

use std::path::Path;

use super::host::{ProgressMode, TerminalHost};
use super::options::ValueError;
use super::output::{CliError, print_message, print_styled, terminal_width};
use super::trace::RunSelector;
use super::verify::{self, ReferenceRun};
use super::{EXIT_OK, EXIT_VIOLATED, load};
use crate::{ResultSet, Results, Scenario};

/// Arguments of `replay`.
#[derive(Debug, clap::Args)]
pub(super) struct ReplayArguments {
    #[command(flatten)]
    selector: RunSelector,
    /// Expected digest of the run
    #[arg(long, value_name = "HEX", value_parser = parse_digest)]
    expect_digest: Option<u128>,
    /// Simulate the run in two processes and compare them event by event
    #[arg(long)]
    verify: bool,
    /// Number of parallel runs; does not affect the result
    #[arg(short, long, value_name = "N", value_parser = super::count_parser::<u16>(1..=u16::MAX.into()))]
    jobs: Option<u16>,
    /// Print all tables and faults, or all differences
    #[arg(long, conflicts_with = "verify")]
    details: bool,
    /// Print one line per event; used by the second process of --verify
    #[arg(long, hide = true)]
    stream: bool,
    /// Use this seed in the second process only, so that tests can provoke a difference
    #[arg(long, value_name = "N", hide = true, requires = "verify")]
    other_seed: Option<u64>,
}

fn parse_digest(text: &str) -> Result<u128, ValueError> {
    let digits = text.strip_prefix("0x").unwrap_or(text);
    let is_hex = digits.len() == 32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    is_hex.then(|| u128::from_str_radix(digits, 16).ok()).flatten().ok_or(ValueError::InvalidDigest)
}

/// Replays the selected run, or all runs if the argument names a stored sweep or suite and no run is selected.
pub(super) fn replay(arguments: &ReplayArguments) -> Result<u8, CliError> {
    let ReplayArguments { selector, expect_digest, .. } = arguments;
    let is_single_run = arguments.verify || arguments.stream || expect_digest.is_some() || selector.selects_run();
    let mut omissions = String::new();
    if !is_single_run && load::is_result_directory(&selector.file) {
        let set = ResultSet::open(Path::new(&selector.file), None)?;
        for note in &set.notes {
            print_message(note);
        }
        if set.finished.len() > 1 || set.unfinished().next().is_some() || set.finished.iter().any(Results::is_sweep) {
            return replay_all(&set, arguments);
        }
        omissions = set.warnings(terminal_width());
    }
    let scenario = selector.scenario()?;
    if arguments.stream {
        return verify::stream(&scenario.trace()?);
    }
    if arguments.verify {
        let trace = scenario.trace()?;
        let seed = arguments.other_seed.unwrap_or(trace.run().seed);
        let setting = trace.run().setting;
        let stored_digest = scenario.stored_digest(setting as u32, trace.run().seed)?;
        let digest = verify::verify(&trace, &ReferenceRun { selector, text: scenario.source().text(), seed, setting })?;
        let Some(digest) = digest else { return Ok(EXIT_VIOLATED) };
        let expected = translate_expected_digest(*expect_digest, digest, &scenario)?;
        return Ok(report_digest_mismatch(expected, digest)
            .or_else(|| report_digest_mismatch(stored_digest, digest))
            .unwrap_or(EXIT_OK));
    }
    let replay = scenario.replay()?;
    let expected = translate_expected_digest(*expect_digest, replay.digest(), &scenario)?;
    print_styled(&(replay.render(arguments.details, expected, terminal_width()) + &omissions))?;
    let status = match replay.stored_digest().or(expected) {
        Some(expected) if expected == replay.digest() => EXIT_OK,
        Some(_) => EXIT_VIOLATED,
        None => replay.status().exit_code(),
    };
    Ok(report_digest_mismatch(expected, replay.digest()).unwrap_or(status))
}

/// Repeats every run of a sweep or a suite.
fn replay_all(set: &ResultSet, arguments: &ReplayArguments) -> Result<u8, CliError> {
    let scenarios = set.finished.iter().map(load::scenario_from_results).collect::<Result<Vec<_>, _>>()?;
    let mut replays = set.replays();
    let mut outcome = Ok(());
    for (results, scenario) in set.finished.iter().zip(scenarios) {
        let terminal = TerminalHost::new(arguments.jobs, ProgressMode::Aggregate);
        outcome = terminal
            .run(scenario, |scenario| results.reproduce(scenario))
            .map(|reproduction| replays.add(reproduction));
        if outcome.is_err() {
            break;
        }
    }
    print_styled(&replays.render(arguments.details, terminal_width()))?;
    outcome.map(|()| replays.status().exit_code())
}

/// Returns the digest that the run should be compared with. This is `expected`, unless that is the same run's digest
/// under the other hash of large causal contexts (changed in version 0.12.0). In that case, returns `digest`.
fn translate_expected_digest(
    expected: Option<u128>,
    digest: u128,
    scenario: &Scenario,
) -> Result<Option<u128>, CliError> {
    match expected {
        Some(other) if other != digest && other == scenario.digest_with_other_context_hash()? => {
            print_message(&format!(
                "the run matches: {other:032x} (expected) and {digest:032x} (computed) are digests of the same run, \
                 because version 0.12.0 changed the hash of large causal contexts"
            ));
            Ok(Some(digest))
        }
        _ => Ok(expected),
    }
}

/// Reports a digest that differs from the expected one, and returns the exit status. Returns `None` otherwise.
fn report_digest_mismatch(expected: Option<u128>, digest: u128) -> Option<u8> {
    let expected = expected.filter(|expected| *expected != digest)?;
    print_message(&format!("digest mismatch: got {digest:032x}, expected {expected:032x}"));
    Some(EXIT_VIOLATED)
}
