//! `check`: properties over many seeds with random faults.
//!
//! Several seeds run in parallel, but are judged in order, so that the output does not depend on the number of threads.

use std::io::Write;

use super::load::{affordable, open};
use super::out::{Stop, about, is_heard_by_a_person, print_data, say};
use super::panics::caught;
use super::plan::{parallel_map, pool};
use super::{CheckArguments, CheckFormat};
use crate::campaign::play;
use crate::campaign::seeds::{Check, SEEDS, Seeds, Seen};
use crate::campaign::swarm::{Additions, BUILT_IN, Swarm};
use crate::report::command;
use crate::report::junit::{junit, junit_of_error};
use crate::report::run_dir::pretty;
use crate::report::seeds as report;

/// Checks a scenario, or the built-in profile.
pub(super) fn check(arguments: &CheckArguments) -> Result<u8, Stop> {
    let file = arguments.file.as_deref().unwrap_or(BUILT_IN);
    check_file(file, arguments).inspect_err(|stop| {
        // A CI system ignores an empty report. If this one cannot be printed either, the first error is the one to tell.
        if arguments.format == CheckFormat::Junit {
            let _ = print_data(junit_of_error(file, &anstream::adapter::strip_str(&stop.why).to_string()).as_bytes());
        }
    })
}

fn check_file(file: &str, arguments: &CheckArguments) -> Result<u8, Stop> {
    let source = open(file)?;
    let additions = if arguments.as_is { Additions::Expectation } else { Additions::Chaos };
    let swarm = Swarm::read(&*source, &arguments.set, additions)?;
    let (first, last) = arguments.seeds.map_or(SEEDS, |seeds| seeds.bounds(swarm.own_seed()));
    let loaded = affordable(swarm.loaded(first)?)?;
    let check = Check::new(swarm, loaded, (first, last)).map_err(about(file))?;
    check.notices.iter().for_each(|notice| say(&format!("{file}: note: {notice}")));
    let replay = |seed| command::of_seed(file, additions, &arguments.set, seed);
    let clock = Clock::start();
    let pool = pool(arguments.jobs).map_err(about(file))?;
    let enough = arguments.fail_fast.map_or(u64::MAX, u64::from);
    let mut unheard = None;
    let seeds = check.play(
        &|config, setting, wanted| caught(|| play(config, setting, wanted, false)),
        &|batch, one| {
            // An error before or after the run is the result of the seed.
            let failed = |seed, why| Ok(vec![Seen::failed(seed, 0, String::new(), why)]);
            let one = |seed: &u64| caught(|| one(*seed)).unwrap_or_else(|why| failed(*seed, why));
            parallel_map(&pool, batch, one)
        },
        &mut |seeds, is_broken| {
            if is_broken && arguments.format == CheckFormat::Text {
                let lines = report::lines_of_last(seeds, &replay(seeds.last_seed));
                unheard = print_data(lines.as_bytes()).err();
            }
            progress(seeds, last - first + 1);
            unheard.is_none() && seeds.failing() < enough
        },
    );
    let seeds = seeds.map_err(about(file))?;
    if let Some(stop) = unheard {
        return Err(stop);
    }
    let outcome = check.finish(&seeds);
    let name = &check.campaign.loaded.name;
    let text = match arguments.format {
        CheckFormat::Text => report::text(&seeds, &outcome),
        CheckFormat::Json => {
            pretty(&report::json(&seeds, name, &outcome, &check.notices, |seed| (replay(seed), check.drawn(seed))))
        }
        CheckFormat::Junit => junit(&seeds, name, &check.campaign.expectations, &outcome, replay),
    };
    let status = print_data(text.as_bytes()).map_or_else(Stop::say, |_| outcome.status);
    clock.say_speed(&seeds);
    for mark in outcome.marks_broken() {
        say(&format!("mark {} was never reached: {}", mark.name(), mark.about()));
    }
    Ok(status)
}

/// Reports the progress on a terminal, now and then.
fn progress(seeds: &Seeds, all: u64) {
    let (done, failing) = (seeds.count(), seeds.failing());
    if is_heard_by_a_person() && (done == all || done.is_multiple_of(64)) {
        let end = if done == all { "\r\u{1b}[K" } else { "" };
        let _ = write!(std::io::stderr().lock(), "\r{done} of {all} seeds, {failing} failing{end}");
    }
}

/// The elapsed time, which is part of no result.
#[expect(clippy::disallowed_types, reason = "people want to know how fast it is")]
struct Clock(std::time::Instant);

impl Clock {
    #[expect(clippy::disallowed_types, reason = "people want to know how fast it is")]
    fn start() -> Clock {
        Clock(std::time::Instant::now())
    }

    fn say_speed(&self, seeds: &Seeds) {
        let seconds = self.0.elapsed().as_secs_f64();
        let (events, lasted_ms) = seeds.work();
        let count = seeds.count();
        let speed = count as f64 / seconds.max(1e-9);
        let lasted = lasted_ms / 3_600_000.0;
        let seeds = if count == 1 { "seed" } else { "seeds" };
        say(&format!(
            "{count} {seeds} in {seconds:.1} s, {speed:.0} a second: {events} events, {lasted:.1} h simulated"
        ));
    }
}
