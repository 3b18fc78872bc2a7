//! Searches random scenarios for a run that violates a guarantee, or in which the checker contradicts itself.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};

use dynamo_sim_campaign::runs::{Fact, FactValue, LateWrite};
use dynamo_sim_campaign::{Campaign, RunResult, RunSummaries, simulate};
use dynamo_sim_core::check::{Guarantee, Property, PropertyResult, Verdict, ViolatedPrecondition};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_scenario::source::Memory;
use dynamo_sim_scenario::spec::{Action, Spec, Versioning};
use dynamo_sim_scenario::{Loaded, load};

use super::{field_generator, generator};
use crate::commands::check::random_scenarios::{assert_covers_schema, collect_value_paths};
use crate::common::{entries, load_file, root, search_size, write};
use crate::protocol::metamorphic::generator::CaseRng;

const IMPLIED_BY_LINEARIZABILITY: [Property; 3] =
    [Property::Regular, Property::ReadYourWrites, Property::MonotonicReads];

/// Scenario `n` is generated so that it guarantees `TARGETS[n % 7]`. Every scenario guarantees the last property.
const TARGETS: [Property; 7] = [
    Property::NoLostAcknowledgedWrites,
    Property::Regular,
    Property::Linearizable,
    Property::ReadYourWrites,
    Property::MonotonicReads,
    Property::Convergence,
    Property::NoInventedValues,
];

/// The number of seeds for a near miss: a scenario that violated a property that it does not guarantee.
const SEEDS_IF_NEAR_MISS: u64 = 6;
const SEEDS: u64 = 2;

/// Scenarios from this number on also have traces, scripted operations and `after`.
const FIRST_WITH_VARIED_NOTATION: u64 = 100_000;

/// Scenarios from this number on may have any field, and get the shortest `settle` that the rules consider enough.
const FIRST_WITH_ALL_FIELDS: u64 = 1_000_000;
const SETTLE_SECONDS: [u64; 10] = [2, 4, 6, 8, 12, 16, 20, 30, 45, 60];

fn generate_scenario(number: u64) -> (Memory, Loaded) {
    let (mut draws, target) = (CaseRng::new(number), TARGETS[number as usize % TARGETS.len()]);
    let sources = std::iter::repeat_with(|| {
        let mut file = generator::random_scenario(&mut draws, target);
        let traces = if number < FIRST_WITH_VARIED_NOTATION {
            Vec::new()
        } else {
            generator::vary_notation(&mut draws, &mut file)
        };
        if number >= FIRST_WITH_ALL_FIELDS {
            generator::bias_towards(&mut draws, &mut file, target);
            field_generator::vary_fields(&mut draws, &mut file);
            file["settle"] = "60s".into();
        }
        let files = traces.into_iter().map(|(name, text)| (name, text.into_bytes())).collect();
        Memory { files, ..Memory::new("drawn.json", &format!("{file:#}")) }
    });
    let mut valid = sources.take(4_000).filter_map(|source| load(&source, &[]).ok().map(|loaded| (source, loaded)));
    let found = valid.find(|(_, loaded)| loaded.settings[0].spec.guarantee(target) == Guarantee::Guaranteed);
    let (mut source, loaded) = found.expect("some scenario claims it");
    if number < FIRST_WITH_ALL_FIELDS {
        return (source, loaded);
    }
    let eventual = draws.choose(&[Property::HintsFindOwners, Property::NothingLeaks, Property::NewestWriteWins]);
    let mut spec = loaded.base;
    let seconds = SETTLE_SECONDS.into_iter().find(|seconds| {
        spec.settle = Span::from_secs(*seconds);
        spec.guarantee(if target == Property::Convergence { target } else { eventual }) == Guarantee::Guaranteed
    });
    source.text = source.text.replace(r#""settle": "60s""#, &format!(r#""settle": "{}s""#, seconds.unwrap_or(4)));
    let loaded = load(&source, &[]).unwrap();
    (source, loaded)
}

fn violation(run: &RunResult, property: Property) -> Option<&str> {
    if let PropertyResult::Violated { example, .. } = &run.findings[&property] { Some(example) } else { None }
}

/// Returns whether all properties agree on which of two writes is newer. Under timestamps they may not: linearizability
/// may order concurrent writes freely, while the other properties follow the timestamps. Otherwise, stale reads are
/// detected by each version's dot (node and counter), which some settings reuse for different writes.
fn has_unambiguous_write_order(spec: &Spec, run: &RunResult) -> bool {
    let has_timestamps = matches!(spec.cluster.versioning, Versioning::LastWriteWins(_) | Versioning::NewestSibling);
    let has_one_writer = spec.guarantee(Property::Linearizable)
        == Guarantee::NotGuaranteed(ViolatedPrecondition::TimestampsDecide.reason());
    let has_late_write = run.facts.get(&Fact::LateWrite) != Some(&FactValue::LateWrite(LateWrite::None));
    if has_timestamps { has_one_writer && !has_late_write } else { violation(run, Property::DotsUnique).is_none() }
}

/// Returns whether a linearizable run may still violate `property`.
///
/// Linearizability compares values, while the other properties compare clocks. So linearizability does not notice a
/// truncated clock. It also treats all tombstones as one value, so after a timed-out delete it accepts a read of an
/// older tombstone. Likewise, it cannot tell scripted puts with equal values apart.
fn may_differ_from_linearizability(spec: &Spec, run: &RunResult, property: Property) -> bool {
    let truncates = spec.guarantee(Property::TruncationDropsOldest) == Guarantee::Guaranteed;
    let deletes =
        run.measured.as_ref().unwrap().value(&Metric::from_path("delete.count").unwrap(), &Default::default());
    property == Property::Regular && truncates
        || deletes.number() > Some(0.0)
        || spec.script.iter().any(|step| matches!(step.action, Action::Put(_) | Action::Delete(_)))
}

fn contradictions(campaign: &Campaign, run: &RunResult) -> Vec<String> {
    let (mut found, spec) = (Vec::new(), &campaign.loaded.settings[0].spec);
    let is_linearizable =
        run.findings[&Property::Linearizable] == PropertyResult::Held && has_unambiguous_write_order(spec, run);
    for (property, example) in
        Property::ALL.iter().filter_map(|&candidate| Some((candidate, violation(run, candidate)?)))
    {
        if spec.guarantee(property) == Guarantee::Guaranteed {
            found.push(format!("{} is guaranteed: {example}", property.name()));
        } else if IMPLIED_BY_LINEARIZABILITY.contains(&property)
            && is_linearizable
            && !may_differ_from_linearizability(spec, run, property)
        {
            found.push(format!("{} follows from linearizable: {example}", property.name()));
        }
    }
    let overall = campaign.evaluate(&RunSummaries::from_runs(&campaign.checks, [run.summary()])).remove(0);
    if found.is_empty() && overall.verdict == Verdict::Broken {
        found.push(format!("all: {}", overall.because));
    }
    found
}

/// Asserts that no scenario has a contradiction, and returns the run count. Saves failures in `target/contradictions`.
fn search(scenarios: impl IntoIterator<Item = u64>) -> u64 {
    let (mut runs, mut found) = (0, BTreeMap::new());
    for number in scenarios {
        let (source, loaded) = generate_scenario(number);
        let campaign = Campaign::from_scenario(loaded, None).unwrap().with_all_properties();
        for seed in number..number + SEEDS_IF_NEAR_MISS {
            // Some validation rules depend on what the seed samples.
            let Ok((config, _)) = campaign.config(0, seed) else { continue };
            let run = catch_unwind(AssertUnwindSafe(|| simulate(&config, 0, &campaign.checks, true)));
            runs += 1;
            let problems = run.as_ref().map_or(vec!["it panics".into()], |run| contradictions(&campaign, run));
            if !problems.is_empty() {
                found.insert(format!("{number}/drawn.json --seed {seed}"), problems);
                let directory = root().join(format!("target/contradictions/{number}"));
                write(&directory.join("drawn.json"), &source.text);
                source.files.iter().for_each(|(name, text)| write(&directory.join(name), text));
                break;
            }
            let is_near_miss = run.is_ok_and(|run| TARGETS.iter().any(|&property| violation(&run, property).is_some()));
            if seed + 1 >= number + SEEDS && !is_near_miss {
                break;
            }
        }
    }
    assert!(found.is_empty(), "{} of {runs} runs: {found:#?}", found.len());
    runs
}

#[test]
#[ignore = "slow: a search"]
fn no_random_scenario_violates_a_guaranteed_property() {
    // The listed scenarios exposed rare cases: a redirected write, a cleanup, a merged tombstone, a reaped value,
    // backlogs, and a duplicate that overtakes its original in storage.
    search(
        (FIRST_WITH_ALL_FIELDS..FIRST_WITH_ALL_FIELDS + search_size(30, 140))
            .chain([392, 472, 1_252, 1_664, 444, 487, 3_822, 5_409, 201_508]),
    );
}

/// Each directory is named after its first seed.
#[test]
#[ignore = "slow"]
fn saved_counterexamples_have_no_contradictions() {
    for directory in entries(root().join("tests/data/contradictions")) {
        let first: u64 = directory.file_name().unwrap().to_str().unwrap().parse().unwrap();
        let campaign = Campaign::from_scenario(
            load_file(directory.join("drawn.json"), &[("measure.check_budget", "20000")]),
            None,
        )
        .unwrap()
        .with_all_properties();
        for seed in first..first + SEEDS_IF_NEAR_MISS {
            let run = simulate(&campaign.config(0, seed).unwrap().0, 0, &campaign.checks, true);
            assert_eq!(contradictions(&campaign, &run), [""; 0], "seed {seed}");
        }
    }
}

#[test]
#[ignore = "too slow for CI: 20,000 runs"]
#[expect(clippy::disallowed_methods, reason = "the variable only says which scenarios are drawn")]
fn none_of_many_random_scenarios_violates_a_guaranteed_property() {
    match std::env::var("DRAWN_SCENARIOS") {
        Ok(range) => {
            let (first, last) = range.split_once("..").expect("DRAWN_SCENARIOS is FIRST..LAST");
            search(first.parse().unwrap()..=last.parse().unwrap());
        }
        Err(_) => assert!(search(FIRST_WITH_ALL_FIELDS..FIRST_WITH_ALL_FIELDS + 8_000) >= 15_000),
    }
}

/// The fields that the search never generates, including their subfields, grouped by reason.
const UNGENERATED_FIELDS: &[(&str, &[&str])] = &[
    (
        "it does not change a run",
        &[
            "$schema",
            "about",
            "addresses",
            "claims",
            "digest",
            "expect",
            "measure",
            "name",
            "origins",
            "script.expect",
            "script.inspect",
            "series",
            "show",
            "sweep",
            "untested",
            "accept",
            "windows",
            "failures.receiver_limit",
        ],
    ),
    ("it needs a user's policy", &["clients.levels"]),
    ("`check` adds it, and the tests of `check` search with it", &["fault_search"]),
    ("any other value needs a policy", &["cluster.anti_entropy.reconciliation", "cluster.membership.peers"]),
    ("it gives the same run as `sets`", &["cluster.placement.replicas.file"]),
    ("a run sees only the merged scenario", &["extends"]),
    ("a sample has the rules of its full run, and takes too long here", &["sample", "cluster.data", "failures.data"]),
    ("the rules give delays from a file no bound", &["network.round_trips"]),
    (
        "it is refused or without effect there",
        &[
            "clients.hedge.of",
            "clients.hedge.warm",
            "clients.retries.on.ok",
            "clients.routing.client_driven.among",
            "clients.routing.client_driven.order",
        ],
    ),
    ("it only renames the nodes of a script", &["roles"]),
    ("it only says what a test inherits", &["regression"]),
    (
        "it is drawn below the name of a key or a leg",
        &["keys", "script.get.legs.lost", "script.put.legs.lost", "script.delete.legs.lost", "script.update.legs.lost"],
    ),
    (
        "it only moves the rows of a trace in time",
        &["clients.arrival.trace", "clients.spread_trace", "clients.trace_rate"],
    ),
    (
        "other drawn fields make such runs",
        &[
            "chaos.join.among",
            "cluster.nodes",
            "cluster.ring.tokens",
            "cluster.coordination.timeout.get.never",
            "cluster.coordination.timeout.put.never",
            "cluster.hints.throttle.shared.unlimited",
            "network.links.bandwidth.unlimited",
            "failures.rack",
            "failures.region",
            "failures.burst.afr",
            "failures.disk.afr",
            "failures.machine.afr",
            "script.draws",
            "script.replicate.n.per_region",
            "script.update.merge",
        ],
    ),
    ("it is the default unless the crash is silent", &["script.crash.disk.kept"]),
];

#[test]
#[ignore = "slow"]
fn generator_covers_every_field_or_lists_an_exemption() {
    let mut covered = BTreeSet::new();
    for number in 0..6_000 {
        let (mut draws, mut words) = (CaseRng::new(number), BTreeSet::new());
        let mut file = generator::random_scenario(&mut draws, Property::NoInventedValues);
        let files =
            generator::vary_notation(&mut draws, &mut file).into_iter().map(|(name, text)| (name, text.into_bytes()));
        field_generator::vary_fields(&mut draws, &mut file);
        collect_value_paths(&file, "", &mut words);
        let source = Memory { files: files.collect(), ..Memory::new("drawn.json", &format!("{file:#}")) };
        if words.difference(&covered).any(|word| !word.contains(char::is_numeric) || !word.ends_with('s'))
            && load(&source, &[]).is_ok()
        {
            covered.extend(words);
        }
    }
    assert_covers_schema(&covered, UNGENERATED_FIELDS, "tests/checker/guarantees/field_generator.rs");
}

#[test]
#[ignore = "slow"]
fn rare_runs_violate_nothing() {
    let folder = crate::common::copy_fixtures(&["check"]);
    for path in crate::common::json_files("tests/data/check/rare") {
        let name = path.file_name().unwrap().to_str().unwrap();
        // In one run no join or leave completes, which leaves a property untested.
        folder.run_expecting(
            &format!("run rare/{name} --set {}", crate::common::ACCEPT_VOID_STEPS),
            if name == "late-leave.json" { 3 } else { 0 },
        );
    }
}
