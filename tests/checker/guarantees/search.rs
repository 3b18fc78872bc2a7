//! Searches drawn scenarios for a run that contradicts a guarantee, or in which the judge contradicts itself.

use std::collections::BTreeMap;

use dynamo_sim::campaign::{Campaign, RunResult, RunSummaries, simulate};
use dynamo_sim::check::assumptions::{Guarantee, Threat};
use dynamo_sim::check::{Finding, Property, Verdict};
use dynamo_sim::scenario::load;
use dynamo_sim::scenario::source::Memory;
use dynamo_sim::scenario::spec::{Spec, Versioning};

use super::drawn;
use crate::common::{root, write};
use crate::protocol::relations::drawn::Draws;

const IMPLIED_BY_LINEARIZABILITY: [Property; 3] =
    [Property::Regular, Property::ReadYourWrites, Property::MonotonicReads];

/// Each scenario is drawn among those that claim the next of these. The last one is always guaranteed.
const TARGETS: [Property; 7] = [
    Property::NoLostAcknowledgedWrites,
    Property::Regular,
    Property::Linearizable,
    Property::ReadYourWrites,
    Property::MonotonicReads,
    Property::Convergence,
    Property::NoInventedValues,
];

/// The seeds of a scenario that has come close: some property that it does not claim was violated.
const SEEDS_IF_CLOSE: u64 = 6;
const SEEDS: u64 = 2;

fn campaign(number: u64) -> Campaign {
    let (mut draws, target) = (Draws::new(number), TARGETS[number as usize % TARGETS.len()]);
    let texts = std::iter::repeat_with(|| drawn::scenario(&mut draws, target).to_string());
    let mut valid = texts.take(2_000).filter_map(|text| load(&Memory::new("drawn.json", &text), &[]).ok());
    let loaded = valid.find(|loaded| loaded.settings[0].spec.guarantee(target) == Guarantee::Guaranteed);
    Campaign::new(loaded.expect("some scenario claims it"), None).unwrap().with_unasserted()
}

fn violation(run: &RunResult, property: Property) -> Option<&str> {
    if let Finding::Violated { example, .. } = &run.findings[&property] { Some(example) } else { None }
}

/// Whether "newer" means the same to all properties. Linearizability may put concurrent writes in any order, and the
/// others go by their timestamps. Stale reads go by dots, which some settings reuse.
fn has_one_order(spec: &Spec, run: &RunResult) -> bool {
    let has_timestamps = matches!(spec.cluster.versioning, Versioning::LastWriteWins(_) | Versioning::NewestSibling);
    let has_one_writer =
        spec.guarantee(Property::Linearizable) == Guarantee::NotGuaranteed(Threat::TimestampsDecide.reason());
    let has_late_write = run.answers.values().any(|answer| answer.number() != Some(0.0));
    if has_timestamps { has_one_writer && !has_late_write } else { violation(run, Property::DotsUnique).is_none() }
}

/// Stale reads go by clocks, and linearizability by values. To it all tombstones are one value, and no clock is truncated.
fn is_stale_only_by_clocks(spec: &Spec, property: Property, example: &str) -> bool {
    let truncates = spec.guarantee(Property::TruncationDropsOldest) == Guarantee::Guaranteed;
    property == Property::Regular && (truncates || example.contains("read a tombstone"))
}

fn contradictions(campaign: &Campaign, run: &RunResult) -> Vec<String> {
    let (mut found, spec) = (Vec::new(), &campaign.loaded.settings[0].spec);
    let is_linearizable = run.findings[&Property::Linearizable] == Finding::Held && has_one_order(spec, run);
    for (property, example) in Property::ALL.iter().filter_map(|&one| Some((one, violation(run, one)?))) {
        if spec.guarantee(property) == Guarantee::Guaranteed {
            found.push(format!("{} is guaranteed: {example}", property.name()));
        } else if IMPLIED_BY_LINEARIZABILITY.contains(&property)
            && is_linearizable
            && !is_stale_only_by_clocks(spec, property, example)
        {
            found.push(format!("{} follows from linearizable: {example}", property.name()));
        }
    }
    let all = campaign.evaluate(&RunSummaries::new(&campaign.wanted, [run.kept()])).remove(0);
    if found.is_empty() && all.verdict == Verdict::Broken {
        found.push(format!("all: {}", all.because));
    }
    found
}

/// Returns the number of runs. A scenario with a contradiction is left in `target/contradictions`.
fn search(scenarios: impl IntoIterator<Item = u64>) -> u64 {
    let (mut runs, mut found) = (0, BTreeMap::new());
    for number in scenarios {
        let campaign = campaign(number);
        for seed in number..number + SEEDS_IF_CLOSE {
            let run = simulate(&campaign.config(0, seed).unwrap().0, 0, &campaign.wanted, false);
            runs += 1;
            let wrong = contradictions(&campaign, &run);
            if !wrong.is_empty() {
                write(&root().join(format!("target/contradictions/{number}.json")), &campaign.loaded.text);
                found.insert(format!("{number}.json --seed {seed}"), wrong);
                break;
            }
            if seed + 1 >= number + SEEDS && TARGETS.iter().all(|&property| violation(&run, property).is_none()) {
                break;
            }
        }
    }
    assert!(found.is_empty(), "{} of {runs} runs: {found:#?}", found.len());
    runs
}

#[test]
#[ignore = "slow"]
fn no_drawn_run_contradicts_a_guarantee() {
    // These have shown rarer kinds: a redirected write, a cleanup, a merged tombstone, a reaped value, and backlogs.
    search((1..=140).chain([392, 472, 1_252, 1_664, 444, 487, 3_822, 5_409]));
}

#[test]
#[ignore = "too slow for CI: 20,000 runs"]
#[expect(clippy::disallowed_methods, reason = "the variable only says which scenarios are drawn")]
fn none_of_many_drawn_runs_contradicts_a_guarantee() {
    match std::env::var("DRAWN_SCENARIOS") {
        Ok(range) => {
            let (first, last) = range.split_once("..").expect("DRAWN_SCENARIOS is FIRST..LAST");
            search(first.parse().unwrap()..=last.parse().unwrap());
        }
        Err(_) => assert!(search(1..=8_000) >= 20_000),
    }
}
