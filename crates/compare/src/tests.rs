//! Tests the verdicts on runs with known values, and their error rates on resampled simulations.

use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::statistics::EventCount;
use dynamo_sim_core::kernel::{Purpose, Stream};
use dynamo_sim_results::reader::Results;

use super::ChangeVerdict::{Better, NoChangeSeen, Undecided, Worse};
use super::conditions::TestConditions;
use super::pairs::PairedRuns;
use super::run::StoredRun;
use super::second_tier::SecondTier;
use super::verdict::Measurement;
use super::*;

/// Returns one run per entry of `counts`. Each run has `operations` writes, and the entry is how many were lost.
fn runs_with_lost_writes(first_seed: u64, counts: &[u64], operations: u64) -> Vec<StoredRun> {
    let run = |(&count, seed)| StoredRun {
        seed,
        harms: [(CheckHarmKind::LostWrites, EventCount { count, operations })].into(),
        ..StoredRun::default()
    };
    counts.iter().zip(first_seed..).map(run).collect()
}

fn first_row(old: &[StoredRun], new: &[StoredRun], are_drills: bool) -> Change {
    with_verdicts(PairedRuns::new(old, new, are_drills).harm_and_recovery_rows()).remove(0)
}

fn with_verdicts(mut table: Vec<Measurement>) -> Vec<Change> {
    verdict::assign_verdicts(table.iter_mut().collect(), 0.05);
    table.into_iter().map(|measurement| measurement.row).collect()
}

#[test]
fn significant_difference_must_exceed_tolerance() {
    let verdict = |count| {
        first_row(&runs_with_lost_writes(1, &[100; 5], 1_000), &runs_with_lost_writes(1, &[count; 5], 1_000), false)
            .verdict
    };
    assert_eq!([106, 104, 96, 94].map(verdict), [Worse, NoChangeSeen, NoChangeSeen, Better]);
}

#[test]
fn equal_seeds_are_paired_first_and_the_rest_in_order() {
    let (old, new) = (runs_with_lost_writes(1, &[0; 4], 1), runs_with_lost_writes(3, &[0; 5], 1));
    let seeds = PairedRuns::new(&old, &new, false).pairs.into_iter().map(|pair| pair.map(|run| run.seed));
    assert_eq!(Vec::from_iter(seeds), [[3, 3], [4, 4], [1, 5], [2, 6]]);
}

#[test]
fn loss_in_unpaired_run_is_reported() {
    let change = first_row(
        &runs_with_lost_writes(1, &[0; 5], 1_000),
        &runs_with_lost_writes(1, &[0, 0, 0, 0, 0, 0, 1], 1_000),
        false,
    );
    assert_eq!((change.verdict, change.worst_seed), (Undecided, Some(7)));
}

/// Harm in 17 of 20 new runs against 16 of 80 old runs would be significant. But only the 20 paired seeds count, and
/// among those it is 17 against 16.
#[test]
fn unpaired_seeds_do_not_turn_no_change_into_worse() {
    let harmed = |runs: u64, total: u64| {
        runs_with_lost_writes(1, &(0..total).map(|run| u64::from(run < runs)).collect::<Vec<_>>(), 1_000)
    };
    assert_eq!(first_row(&harmed(16, 80), &harmed(17, 20), false).verdict, NoChangeSeen);
}

#[test]
fn only_rare_new_failures_under_faults_are_tolerated() {
    let failing = |counts: &[u64]| {
        let mut runs = runs_with_lost_writes(1, &[counts, &vec![0; 20 - counts.len()]].concat(), 1_000);
        for run in &mut runs {
            run.harms = [(CheckHarmKind::FailedOperations, run.harms[&CheckHarmKind::LostWrites])].into();
        }
        runs
    };
    let verdict = |counts: &[u64], have_faults| {
        let (old, new) = (failing(&[]), failing(counts));
        let mut pairs = PairedRuns::new(&old, &new, false);
        pairs.both_have_faults = have_faults;
        with_verdicts(pairs.harm_and_recovery_rows())[0].verdict
    };
    assert_eq!(verdict(&[9], true), ChangeVerdict::TooRare);
    assert_eq!([verdict(&[10], true), verdict(&[1, 1], true), verdict(&[1], false)], [Undecided; 3]);
}

#[test]
fn new_harm_is_never_reported_as_no_change() {
    let stale = |first_seed, counts: &[u64]| {
        let as_stale = |run: StoredRun| StoredRun {
            harms: run.harms.values().map(|harm| (CheckHarmKind::StaleReads, *harm)).collect(),
            ..run
        };
        runs_with_lost_writes(first_seed, counts, 1_000).into_iter().map(as_stale).collect::<Vec<_>>()
    };
    let verdict = |first_seed| first_row(&stale(1, &[0; 5]), &stale(first_seed, &[0, 0, 1, 0, 0]), false).verdict;
    assert_eq!([1, 11].map(verdict), [Undecided, ChangeVerdict::TooRare]);
}

#[test]
fn longer_drill_does_not_dilute_harms() {
    let (old, new) = (runs_with_lost_writes(1, &[10; 5], 1_000), runs_with_lost_writes(1, &[20; 5], 9_000));
    let change = first_row(&old, &new, true);
    assert_eq!((change.verdict, change.old, change.new), (Worse, Some(0.002), Some(0.004)));
    assert_eq!(first_row(&old, &new, false).verdict, Better);
    assert_eq!(first_row(&new, &old, true).verdict, NoChangeSeen, "nor does a shorter one gain");
}

/// Simulates a scenario from `tests/data/compare` with one field overridden.
fn simulate_runs(name: &str, (path, value): (&str, &str), seeds: u64) -> Vec<StoredRun> {
    let scenario =
        dynamo_sim::Scenario::load(format!("{}/../../tests/data/compare/{name}.json", env!("CARGO_MANIFEST_DIR")))
            .unwrap();
    let directory = tempfile::tempdir().unwrap();
    let sweep =
        scenario.set(path, value).unwrap().seeds(1..=seeds).validate().unwrap().sweep_into(directory.path()).unwrap();
    let (files, journal) = (Results::read(directory.path()).unwrap(), sweep.file("journal.jsonl").unwrap());
    ComparisonSide::new(
        &files,
        Some(Box::new(std::io::Cursor::new(journal))),
        &dynamo_sim_scenario::source::Memory::default(),
    )
    .unwrap()
    .load_runs(0)
    .unwrap()
}

/// Resamples `resamples` comparisons, and returns the percentages whose overall verdict is `[worse, undecided]`. The
/// two sides of a setting get different seeds.
fn verdict_rates(settings: &[[&[StoredRun]; 2]], seeds: usize, resamples: usize) -> [f64; 2] {
    let mut rng = Stream::new(1, Purpose::Merge, 0);
    // None of these scenarios settles.
    let conditions = TestConditions { settle: Some(Default::default()), ..TestConditions::default() };
    let mut tiers = |sides: &[&[StoredRun]; 2]| {
        let mut order = Vec::from_iter(0..sides[0].len());
        rng.shuffle(&mut order);
        let [old, new] = [0, 1].map(|side| {
            let sampled = BTreeSet::from_iter(&order[side * seeds..][..seeds]);
            sampled.into_iter().map(|index| sides[side][*index].clone()).collect::<Vec<_>>()
        });
        let pairs = PairedRuns::new(&old, &new, false);
        let harms = pairs.harm_and_recovery_rows().into_iter();
        let harms =
            harms.filter(|measurement| measurement.subject != verdict::MeasureKind::Harm(CheckHarmKind::Divergence));
        (
            harms.chain(pairs.latency_rows()).collect::<Vec<_>>(),
            SecondTier::from_pairs(&pairs, &conditions, false, 0.05),
        )
    };
    let table = |_| {
        let (first, second): (Vec<_>, Vec<_>) = settings.iter().map(&mut tiers).unzip();
        let tests = [0, 1].map(|client_visible| second.iter().map(|tier| tier.test_counts[client_visible]).sum());
        let second = second.iter().flat_map(|tier| tier.rows(tests, &conditions, &[]));
        with_verdicts(first.into_iter().flatten().collect()).into_iter().chain(second).map(|row| row.verdict).min()
    };
    let verdicts: Vec<_> = (0..resamples).flat_map(table).collect();
    [Worse, Undecided].map(|expected| {
        100.0 * verdicts.iter().filter(|verdict| **verdict == expected).count() as f64 / resamples as f64
    })
}

const READ_TIME_PATH: &str = "cluster.storage.read.exponential.mean";
const RETRIES_PATH: &str = "clients.users.retries";
const REPLICAS_PATH: &str = "cluster.replication.n";

#[test]
#[ignore = "slow"]
fn false_positive_rate_is_at_most_5_percent() {
    let scenarios = [
        simulate_runs("calm", (READ_TIME_PATH, "2ms"), 60),
        simulate_runs("storm", (RETRIES_PATH, "3"), 60),
        simulate_runs("loss", (REPLICAS_PATH, "1"), 60),
    ];
    let [worse, _] = verdict_rates(&scenarios.each_ref().map(|runs| [&runs[..]; 2]), 10, 200);
    assert!(worse <= 5.0, "{worse} %");
    let [_, undecided] = verdict_rates(&[[&scenarios[0][..]; 2]], 10, 200);
    assert!(undecided <= 5.0, "calm is undecided in {undecided} %");
}

#[test]
#[ignore = "too slow for CI: takes minutes; makes the table of docs/methods/compare.md"]
fn table_of_error_rates() {
    let mut table = String::new();
    for (name, path, values) in [
        ("calm", READ_TIME_PATH, ["2ms", "2.2ms"]),
        ("storm", RETRIES_PATH, ["0", "3"]),
        ("loss", REPLICAS_PATH, ["2", "1"]),
    ] {
        let [old, new] = values.map(|value| simulate_runs(name, (path, value), 800));
        let [same, changed] =
            [&new, &old].map(|old| [10, 40, 80].map(|seeds| verdict_rates(&[[old, &new]], seeds, 400)));
        table += &format!("{name}: unchanged {same:.1?}, changed {changed:.1?}\n");
        assert!(same.iter().all(|[worse, _]| *worse <= 5.0), "{table}");
    }
    std::fs::write(concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/compare-rates.txt"), table).unwrap();
}
