//! Tests that every seeded bug is caught by its designated check, and that the check passes without the bug.
//!
//! `cargo test --test mutants -- --include-ignored --nocapture` prints a line for each bug; append an ID such as `m17`
//! to run just one. The active mutant is process-wide, so tests run one at a time, while seeds run in parallel.

#![cfg(debug_assertions)]
#![allow(unreachable_pub, reason = "a test program exports nothing")]
#![allow(clippy::disallowed_types, clippy::disallowed_macros, reason = "a test reports, and takes turns with others")]

mod checks;
#[allow(dead_code, unused_imports, reason = "the suite uses the rest")]
#[path = "../common/mod.rs"]
mod common;

use std::sync::{Mutex, MutexGuard, PoisonError};

use checks::checks_for;
use dynamo_sim_campaign::{Checks, simulate};
use dynamo_sim_core::check::{Property, PropertyResult};
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::{CaughtBy, Mutant, mutant};
use dynamo_sim_scenario::generate::{Additions, Swarm};
use dynamo_sim_scenario::source::Memory;
use rayon::prelude::*;

use crate::common::{
    Folder, assert_one_with_terms, assert_terms, build_run_config, folder, load_text, search_size, text,
};

/// The default chaos profile: six nodes, N = 3, R = W = 2, 20 keys, 200 operations per client in about 60 s.
const PROFILE: &str = r#"{
  "version": 1, "duration": "60s", "settle": "40s",
  "cluster": { "nodes": 6, "versioning": "dotted", "anti_entropy": { "every": "2s" }, "hints": { "scan_every": "1s" } },
  "clients": [ { "name": "users", "count": 6, "operations": 200, "keys": { "uniform": { "count": 20 } },
    "arrival": { "closed": { "think": { "exponential": { "mean": "300ms" } } } },
    "mix": { "get": 0.4, "update": 0.3, "put": 0.3 } } ],
  "script": [],
  "chaos": {}
}"#;

/// Overrides of `PROFILE`, as paths and values.
type Overrides = &'static [(&'static str, &'static str)];

const STRICT: (&str, &str) = ("cluster.replication.quorum", "strict");
const NO_READ_REPAIR: (&str, &str) = ("cluster.read_repair", "off");
const NO_ANTI_ENTROPY: (&str, &str) = ("cluster.anti_entropy", "off");

/// Returns the overrides that are needed to expose `mutant`.
fn overrides_for(mutant: Mutant) -> Overrides {
    match mutant {
        Mutant::STRICT_QUORUM_COUNTS_STAND_INS | Mutant::READ_RETURNS_FIRST_VALUE => &[STRICT],
        Mutant::MISSING_ACTOR_IS_EQUAL => &[
            ("cluster.versioning", r#""vector_clock""#),
            // A strict quorum prevents stale reads. After one, the single writer would write from an old context, which
            // loses writes with plain vector clocks even without the mutant.
            STRICT,
            ("clients.users.count", "1"),
        ],
        Mutant::REUSES_IDENTITY_AFTER_WIPE => {
            &[("chaos.crash.disk", r#"{"kept": 1, "lost": 1}"#), ("chaos.wipe", "{}")]
        }
        Mutant::TIE_KEEPS_FIRST_ARRIVAL => &[
            ("cluster.versioning", r#"{"last_write_wins": {"clock": "wall", "tick": "1s"}}"#),
            ("clients.users.keys.*.count", "5"),
        ],
        Mutant::DELETES_HINTS_WHEN_SENT => &[NO_ANTI_ENTROPY],
        Mutant::TREE_MISSES_REPAIRS => &[NO_READ_REPAIR],
        Mutant::LEAF_IGNORES_VERSIONS => &[NO_READ_REPAIR, ("cluster.hints", "off")],
        Mutant::NEVER_REFUTES_SUSPICION => {
            &[("cluster.detector", "gossiped"), ("chaos.pause", r#"{"every": "5s", "for": "3s"}"#)]
        }
        Mutant::ACKS_WITHOUT_FLUSH => &[("chaos.crash.disk", r#"{"kept": 1, "tail_lost": 2}"#)],
        Mutant::ACKS_HINTS_ON_ARRIVAL => &[("cluster.storage.write", "1ms")],
        // The longer a batch is in flight, the more hints arrive meanwhile.
        Mutant::DELETES_HINTS_BEYOND_BATCH => &[("cluster.storage.write", "20ms")],
        Mutant::DROPS_CHANGED_LEFTOVER
        | Mutant::RESTARTS_WITH_INITIAL_VIEW
        | Mutant::ADOPTS_LONGER_VIEW
        | Mutant::READY_AFTER_FIRST_RANGE => &[("cluster.spares", "2"), ("chaos.join", "{}"), ("chaos.leave", "{}")],
        Mutant::ACCEPTS_OLD_RUMOURS | Mutant::RESETS_INCARNATION => {
            &[("cluster.detector", "gossiped"), ("chaos.pause", r#"{"every": "5s", "for": "3s"}"#)]
        }
        Mutant::TRUNCATES_SMALLEST_COUNTER => &[("cluster.versioning", r#"{"vector_clock": {"max_entries": 2}}"#)],
        _ => &[],
    }
}

fn configs(overrides: Overrides, seeds: u32) -> Vec<RunConfig> {
    let loaded = load_text(PROFILE, overrides);
    (1..=u64::from(seeds)).map(|seed| build_run_config(&loaded, 0, seed)).collect()
}

/// Holds exclusive access to the process-wide mutant, and clears the mutant on drop.
struct MutantGuard {
    _lock: MutexGuard<'static, ()>,
}

impl MutantGuard {
    fn acquire() -> MutantGuard {
        static TURN: Mutex<()> = Mutex::new(());
        let lock = TURN.lock().unwrap_or_else(PoisonError::into_inner);
        mutant::plant(None);
        MutantGuard { _lock: lock }
    }

    fn plant(&self, mutant: Mutant) {
        mutant::plant(Some(mutant));
    }
}

impl Drop for MutantGuard {
    fn drop(&mut self) {
        mutant::plant(None);
    }
}

fn check_property(config: &RunConfig, property: Property) -> PropertyResult {
    let checks = Checks { properties: [property].into(), ..Checks::default() };
    simulate(config, 0, &checks.into(), false).findings.remove(&property).expect("it was asked for")
}

/// Asserts that the mutant causes a violation of the property in one of the first `seeds` seeds. Without the mutant,
/// neither that seed nor the first 16 (all seeds in a full search) may violate it.
fn search_for_violation(guard: &MutantGuard, mutant: Mutant, name: &'static str, seeds: u32) {
    let property = Property::from_name(name).unwrap_or_else(|| panic!("{mutant:?}: there is no property {name}"));
    let configs = configs(overrides_for(mutant), seeds);
    let is_violated = |finding: &PropertyResult| matches!(finding, PropertyResult::Violated { .. });
    let evaluate = |config: &RunConfig| (config.seed, check_property(config, property));
    let clean_runs = configs.par_iter().take(search_size(16, configs.len()));
    let false_alarm = clean_runs.map(evaluate).find_any(|(_, finding)| is_violated(finding));
    assert_eq!(false_alarm, None, "{mutant:?} is not planted");

    guard.plant(mutant);
    let first = configs.iter().map(evaluate).find(|(_, finding)| is_violated(finding));
    let Some((seed, PropertyResult::Violated { example, .. })) = first else {
        panic!("{mutant:?} is not caught by {name} in {seeds} seeds");
    };
    mutant::plant(None);
    assert!(!is_violated(&check_property(&configs[seed as usize - 1], property)), "{mutant:?} is not planted");
    eprintln!("{} {name} first broken in seed {seed} of {seeds}: {example}", mutant.id());
}

/// Asserts that some seed of the built-in `check` profile violates the property. CI uses the release build to verify
/// that none does without a mutant.
fn search_in_built_in_profile(guard: &MutantGuard, mutant: Mutant, name: &'static str, seeds: u32) {
    let property = Property::from_name(name).unwrap_or_else(|| panic!("{mutant:?}: there is no property {name}"));
    let violation = |seed| {
        let source = Memory::new(dynamo_sim::Scenario::PROFILE, include_str!("../../scenarios/check.json"));
        let swarm = Swarm::read(&source, &[], Additions::Chaos).expect("the profile is valid");
        match check_property(&build_run_config(&swarm.loaded(seed).expect("each seed is valid"), 0, seed), property) {
            PropertyResult::Violated { example, .. } => Some((seed, example)),
            _ => None,
        }
    };
    guard.plant(mutant);
    let seeds: Vec<u64> = (1..=seeds.into()).collect();
    let first = seeds.chunks(8).find_map(|seeds| seeds.par_iter().copied().find_map_first(violation));
    let (seed, example) =
        first.unwrap_or_else(|| panic!("{mutant:?} is not caught by {name} in {} seeds", seeds.len()));
    mutant::plant(None);
    assert_eq!(violation(seed), None, "{mutant:?} is not planted");
    eprintln!("{} {name} first broken in seed {seed} of the built-in profile: {example}", mutant.id());
}

/// Asserts that two runs of a configuration in one process have the same digest, unless the mutant is active.
fn search_for_nondeterminism(guard: &MutantGuard, mutant: Mutant, seeds: u32) {
    let configs = configs(overrides_for(mutant), seeds);
    let digest = |config: &RunConfig| dynamo_sim_core::cluster::run(config, &mut []).digest;
    let differ = |config: &RunConfig| digest(config) != digest(config);
    let clean = configs.iter().find(|config| differ(config)).map(|config| config.seed);
    assert_eq!(clean, None, "{mutant:?} is not planted, and a run is not a function of its seed");
    guard.plant(mutant);
    let first = configs.iter().find(|config| differ(config)).map(|config| config.seed);
    eprintln!("{} two runs of a seed differ, budget {seeds}: {first:?}", mutant.id());
    assert!(first.is_some(), "{mutant:?}: two runs are equal with each of {seeds} seeds");
}

fn assert_mutant_is_caught(mutant: Mutant) {
    let guard = MutantGuard::acquire();
    for (name, check) in checks_for(mutant) {
        assert_eq!(check(), Ok(()), "{mutant:?} is not planted, and {name} does not hold");
        guard.plant(mutant);
        let error = check().expect_err(&format!("{mutant:?} is not caught by the check of {name}"));
        eprintln!("{} {name} by a check: {error}", mutant.id());
        mutant::plant(None);
    }
    match mutant.caught_by() {
        CaughtBy::Check(name) => {
            assert!(checks_for(mutant).iter().any(|(checked, _)| *checked == name), "{mutant:?}: who checks {name}?")
        }
        CaughtBy::Seeds("determinism", seeds) => search_for_nondeterminism(&guard, mutant, seeds),
        CaughtBy::Seeds(name, seeds) if mutant >= Mutant::TOMBSTONE_TAKES_SIBLINGS => {
            search_in_built_in_profile(&guard, mutant, name, seeds)
        }
        CaughtBy::Seeds(name, seeds) => search_for_violation(&guard, mutant, name, seeds),
    }
}

macro_rules! each {
    ($( $test:ident = $mutant:ident; )+) => {
        $(
            #[test]
            #[ignore = "all of them take minutes; CI runs them with --include-ignored"]
            fn $test() {
                assert_mutant_is_caught(Mutant::$mutant);
            }
        )+

        #[test]
        fn every_bug_has_a_test() {
            assert_eq!([$(Mutant::$mutant),+], Mutant::ALL);
        }
    };
}

each! {
    m01_counting_the_own_copy_twice_is_caught = M01;
    m02_acknowledging_on_send_is_caught = M02;
    m03_a_stand_in_in_a_strict_quorum_is_caught = M03;
    m04_a_read_without_merging_is_caught = M04;
    m06_comparing_a_missing_actor_as_equal_is_caught = M06;
    m07_merging_to_the_last_counter_is_caught = M07;
    m08_dropping_unseen_siblings_is_caught = M08;
    m09_keeping_seen_siblings_is_caught = M09;
    m10_reusing_counters_after_disk_loss_is_caught = M10;
    m12_breaking_ties_by_arrival_is_caught = M12;
    m13_a_node_twice_in_a_preference_list_is_caught = M13;
    m14_a_ring_that_does_not_wrap_is_caught = M14;
    m15_tokens_by_order_of_joins_is_caught = M15;
    m17_deleting_unacknowledged_hints_is_caught = M17;
    m20_a_stale_merkle_tree_is_caught = M20;
    m22_hashing_keys_without_versions_is_caught = M22;
    m23_read_repair_with_a_new_dot_is_caught = M23;
    m25_an_unrefuted_suspicion_is_caught = M25;
    m27_acknowledging_before_the_flush_is_caught = M27;
    m28_a_one_way_cut_that_cuts_both_ways_is_caught = M28;
    m30_gossip_in_hash_order_is_caught = M30;
    m32_judging_a_timeout_as_a_failure_is_caught = M32;
    m33_acknowledging_unstored_hints_is_caught = M33;
    m34_deleting_hints_outside_the_batch_is_caught = M34;
    m35_dropping_a_key_changed_since_handoff_is_caught = M35;
    m36_counting_a_stand_in_twice_is_caught = M36;
    m37_reusing_request_ids_after_a_crash_is_caught = M37;
    m38_forgetting_membership_in_a_crash_is_caught = M38;
    m39_gossip_that_takes_the_longer_view_is_caught = M39;
    m40_believing_an_outdated_rumour_is_caught = M40;
    m41_resetting_the_incarnation_after_a_crash_is_caught = M41;
    m42_being_ready_after_the_first_range_is_caught = M42;
    m43_a_replacement_that_ignores_racks_is_caught = M43;
    m44_a_leave_that_ignores_capacity_is_caught = M44;
    m45_truncating_the_least_counter_is_caught = M45;
    m46_ending_an_exchange_early_is_caught = M46;
    m47_reaping_live_siblings_is_caught = M47;
    m48_acknowledging_a_dropped_hint_is_caught = M48;
    m49_skipping_the_key_after_a_batch_is_caught = M49;
    m50_expiring_young_hints_is_caught = M50;
    m51_a_late_request_timeout_is_caught = M51;
    m52_no_flush_after_a_restart_is_caught = M52;
    m53_repairing_one_replica_only_is_caught = M53;
    m54_a_blocking_read_that_ends_early_is_caught = M54;
    m55_counting_a_former_owner_is_caught = M55;
    m56_latency_without_failed_attempts_is_caught = M56;
    m57_measuring_staleness_from_the_end_of_a_read_is_caught = M57;
    m58_untallied_operations_is_caught = M58;
    m59_repeating_racks_is_caught = M59;
    m60_a_remote_answer_in_a_local_quorum_is_caught = M60;
    m61_ignoring_a_pending_replica_is_caught = M61;
    m62_a_write_with_the_timeout_of_reads_is_caught = M62;
    m63_retrying_every_failure_is_caught = M63;
    m64_reading_from_suspects_first_is_caught = M64;
    m65_ignoring_a_digest_mismatch_is_caught = M65;
    m66_a_missing_speculative_retry_is_caught = M66;
    m67_a_paused_node_that_refuses_is_caught = M67;
    m68_asking_skipped_suspects_is_caught = M68;
    m69_a_missing_hint_at_the_coordinator_is_caught = M69;
    m70_an_outdated_hint_window_is_caught = M70;
    m71_an_undivided_throttle_is_caught = M71;
    m72_delivery_at_the_first_scan_is_caught = M72;
    m73_an_incomplete_relay_is_caught = M73;
    m74_long_intervals_in_phi_is_caught = M74;
    m75_using_the_coordinator_clock_for_timestamps_is_caught = M75;
    m76_ignoring_a_shutdown_is_caught = M76;
    m77_leaving_without_a_transfer_is_caught = M77;
    m78_cleaning_up_owned_keys_is_caught = M78;
    m79_listening_to_a_banned_node_is_caught = M79;
    m80_not_found_despite_a_failure_is_caught = M80;
    m81_a_short_majority_of_not_found_is_caught = M81;
    m82_reaping_without_all_owners_is_caught = M82;
    p01_a_panic_in_some_runs_is_caught = P01;
    p02_a_false_guarantee_is_caught = P02;
}

/// Tests a bug that any checker must detect, end to end: scenario, run and finding.
#[test]
fn duplicate_node_in_preference_list_is_reported_as_violation() {
    let guard = MutantGuard::acquire();
    // With racks, the first N nodes would be distinct despite the bug.
    let config = || configs(&[("cluster.ring", r#"{"random_tokens": {"per_node": 8}}"#)], 1).remove(0);
    assert_eq!(check_property(&config(), Property::ListsAreDistinct), PropertyResult::Held);
    guard.plant(Mutant::LIST_REPEATS_NODE);
    let found = check_property(&config(), Property::ListsAreDistinct);
    assert!(matches!(found, PropertyResult::Violated { violations: 1.., .. }), "{found:?}");
}

/// Neither bug needs a fault: a delayed write is enough to expose it.
#[test]
fn exhaustive_check_catches_false_ack_and_unmerged_read() {
    let file = r#"{ "version": 2, "duration": "10s", "expect": ["acks_are_honest", "regular"],
      "cluster": { "nodes": 3, "replication": { "quorum": "strict" } },
      "clients": [ { "arrival": "closed", "mix": { "get": 1, "put": 1 } } ] }"#;
    let folder = folder(&[("s.json", file)]);
    assert_eq!(run_command(&folder, "check s.json --exhaustive --faults 0").0, Some(0));
    for (mutant, property) in [("M01", "acks_are_honest"), ("M04", "regular")] {
        let output = folder.run(&format!("check s.json --exhaustive --faults 0 --mutant {mutant} --format json"));
        assert_eq!(output.status.code(), Some(1), "{}", text(&output.stderr));
        let report: serde_json::Value = serde_json::from_slice(&output.stdout).expect("it is JSON");
        let findings = report["findings"].as_array().expect("a list");
        let finding = findings.iter().find(|finding| finding["property"] == property).expect("it is checked");
        assert!(finding["status"] == "broken" && finding["faults"] == 0, "{finding}");
    }
}

/// A sweep of three valid settings with twelve seeds each. The mutant `P01` panics in two runs of the first setting.
const SWEEP_SCENARIO: &str = r#"{
  "version": 1, "duration": "500ms", "settle": "1s", "cluster": { "nodes": 5 },
  "clients": [ { "name": "users", "count": 4, "arrival": { "open": { "rate": "400/s" } },
    "keys": { "uniform": { "count": 20 } }, "mix": { "get": 0.5, "put": 0.5 } } ],
  "expect": [ { "metric": "get.success", "at_least": 2 } ],
  "sweep": { "seeds": 12, "axes": [
    { "name": "n", "path": "cluster.replication.n", "values": [1, 3] },
    { "name": "w", "path": "cluster.replication.w", "values": [1, 2] },
    { "name": "r", "path": "cluster.replication.r", "values": [1] } ] }
}"#;

/// The phrase by which an error blames the simulator rather than the scenario or a policy.
const INTERNAL_ERROR_PHRASE: &str = "internal error";

/// Runs a command and returns its exit status and standard error.
fn run_command(folder: &Folder, arguments: &str) -> (Option<i32>, String) {
    let output = folder.run(arguments);
    (output.status.code(), text(&output.stderr))
}

#[test]
fn panicking_run_does_not_affect_other_runs() {
    let folder = folder(&[("points.json", SWEEP_SCENARIO)]);
    let (status, stderr) = run_command(&folder, "sweep points.json -q -o whole");
    assert_eq!(status, Some(1), "without the bug the expectation is broken: {stderr}");

    let (status, stderr) = run_command(&folder, "sweep points.json -q -o out --mutant P01");
    assert_eq!(status, Some(70), "it ranks before what is broken: {stderr}");
    for seed in [5, 10] {
        let run = format!("points.json, setting 0 (n=1, w=1, r=1), seed {seed}:");
        assert_one_with_terms(stderr.lines(), &[&run, INTERNAL_ERROR_PHRASE, "the planted bug"]);
        assert!(stderr.contains(&format!("; dynamo-sim replay points.json --setting 0 --seed {seed}\n")), "{stderr}");
    }
    // The other runs are unaffected by the bug, and the two that panic still have a row.
    let (baseline, actual) = (folder.read("whole/runs.csv"), folder.read("out/runs.csv"));
    for (row, (before, after)) in baseline.lines().zip(actual.lines()).enumerate() {
        if row == 5 || row == 10 {
            let prefix = format!("0,1,1,1,{row},,failed,,");
            assert!(after.starts_with(&prefix), "{after}");
        } else {
            assert_eq!(before, after);
        }
    }
    assert_eq!(baseline.lines().count(), actual.lines().count());
    let summary: serde_json::Value = serde_json::from_str(&folder.read("out/summary.json")).expect("it is JSON");
    assert_eq!((&summary["status"], summary["failed"].as_array().map(Vec::len)), (&"failed".into(), Some(2)));
    assert_eq!(summary["failed"][1]["replay"], "dynamo-sim replay points.json --setting 0 --seed 10");

    // A single run that panics leaves no results. Sharded and resumed sweeps give the same outcome.
    let (status, stderr) = run_command(&folder, "replay points.json --setting 0 --seed 5 --mutant P01");
    assert!(status == Some(70) && stderr.contains("the planted bug is not met (cluster/simulation.rs:"), "{stderr}");
    let single_run =
        "run points.json --set sweep=null --set cluster.replication={\"n\":1,\"r\":1,\"w\":1} --seed 5 --history";
    let (status, stderr) = run_command(&folder, &format!("{single_run} -o one --mutant P01"));
    assert!(
        status == Some(70) && stderr.contains("dynamo-sim replay points.json --seed 5 --set sweep=null"),
        "{stderr}"
    );
    assert_eq!(folder.files("one").len(), 0, "nothing half-written is left");
    for number in 1..=2 {
        let (status, stderr) =
            run_command(&folder, &format!("sweep points.json --shard {number}/2 -q -o {number} --mutant P01"));
        assert_eq!(status, Some(70), "{stderr}");
    }
    let (status, stderr) = run_command(&folder, "sweep points.json --shard 1/2 -q -o 1 --resume");
    assert_eq!(status, Some(70), "{stderr}");
    assert_terms(&stderr, &["1 is already complete", "failed"]);
    let (status, stderr) = run_command(&folder, "merge points.json 1 2 -q -o merged --mutant P01");
    assert_eq!(status, Some(70), "{stderr}");
    assert_eq!(folder.read("merged/runs.csv"), actual);
    // If the journal has all runs, including failed ones, nothing is rerun and the failure is reported again.
    std::fs::create_dir(folder.join("resumed")).expect("it can be made");
    std::fs::copy(folder.join("1/runs.jsonl"), folder.join("resumed/journal.partial")).expect("it can be copied");
    let (status, resumed_stderr) =
        run_command(&folder, "sweep points.json --shard 1/2 -q -o resumed --resume --mutant P01");
    assert!(status == Some(70) && resumed_stderr.contains(INTERNAL_ERROR_PHRASE), "{resumed_stderr}");
    assert_eq!(folder.read("resumed/runs.jsonl"), folder.read("1/runs.jsonl"));

    let (status, stderr) = run_command(&folder, "check points.json --as-is --seeds 3..6 --mutant P01");
    assert_eq!(status, Some(70), "{stderr}");
}
