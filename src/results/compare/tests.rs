//! Tests the verdicts on runs with known values, and their error rates on resampled simulations.

use super::ChangeVerdict::{Better, NoChangeSeen, Undecided, Worse};
use super::conditions::Conditions;
use super::pairs::Pairs;
use super::rule::Measurement;
use super::run::StoredRun;
use super::second_tier::SecondTier;
use super::*;
use crate::campaign::harms::CheckHarmKind;
use crate::campaign::statistics::estimate::Events;
use crate::kernel::rng::{Purpose, Stream};
use crate::results::reader::Results;

/// Returns one run per entry of `counts`, which lost that many of its `operations` writes.
fn losing(first_seed: u64, counts: &[u64], operations: u64) -> Vec<StoredRun> {
    let run = |(&count, seed)| StoredRun {
        seed,
        harms: [(CheckHarmKind::LostWrites, Events { count, operations })].into(),
        ..StoredRun::default()
    };
    counts.iter().zip(first_seed..).map(run).collect()
}

fn row(old: &[StoredRun], new: &[StoredRun], are_drills: bool) -> Change {
    judged(Pairs::new(old, new, are_drills).harms_and_recovery()).remove(0)
}

fn judged(mut table: Vec<Measurement>) -> Vec<Change> {
    rule::judge(table.iter_mut().collect(), 0.05);
    table.into_iter().map(|measurement| measurement.row).collect()
}

#[test]
fn a_sure_difference_counts_only_beyond_the_tolerance() {
    let verdict = |count| row(&losing(1, &[100; 5], 1_000), &losing(1, &[count; 5], 1_000), false).verdict;
    assert_eq!([106, 104, 96, 94].map(verdict), [Worse, NoChangeSeen, NoChangeSeen, Better]);
}

#[test]
fn equal_seeds_are_paired_first_and_the_rest_in_order() {
    let (old, new) = (losing(1, &[0; 4], 1), losing(3, &[0; 5], 1));
    let seeds = Pairs::new(&old, &new, false).pairs.into_iter().map(|pair| pair.map(|run| run.seed));
    assert_eq!(Vec::from_iter(seeds), [[3, 3], [4, 4], [1, 5], [2, 6]]);
}

#[test]
fn a_loss_in_a_run_without_a_partner_is_not_overlooked() {
    let change = row(&losing(1, &[0; 5], 1_000), &losing(1, &[0, 0, 0, 0, 0, 0, 1], 1_000), false);
    assert_eq!((change.verdict, change.worst_seed), (Undecided, Some(7)));
}

/// 17 of 20 against 16 of 80 would be significant, but the paired runs have 17 against 16.
#[test]
fn unpaired_seeds_do_not_make_equal_pairs_worse() {
    let harmed =
        |runs: u64, total: u64| losing(1, &(0..total).map(|run| u64::from(run < runs)).collect::<Vec<_>>(), 1_000);
    assert_eq!(row(&harmed(16, 80), &harmed(17, 20), false).verdict, NoChangeSeen);
}

#[test]
fn new_failures_pass_only_under_faults_below_a_percent_and_in_one_run_of_twenty() {
    let failing = |counts: &[u64]| {
        let mut runs = losing(1, &[counts, &vec![0; 20 - counts.len()]].concat(), 1_000);
        for run in &mut runs {
            run.harms = [(CheckHarmKind::FailedOperations, run.harms[&CheckHarmKind::LostWrites])].into();
        }
        runs
    };
    let verdict = |counts: &[u64], have_faults| {
        let (old, new) = (failing(&[]), failing(counts));
        let mut pairs = Pairs::new(&old, &new, false);
        pairs.have_faults = have_faults;
        judged(pairs.harms_and_recovery())[0].verdict
    };
    assert_eq!(verdict(&[9], true), ChangeVerdict::TooRare);
    assert_eq!([verdict(&[10], true), verdict(&[1, 1], true), verdict(&[1], false)], [Undecided; 3]);
}

#[test]
fn a_newly_appearing_harm_is_never_reported_as_no_change() {
    let stale = |first_seed, counts: &[u64]| {
        let as_stale = |run: StoredRun| StoredRun {
            harms: run.harms.values().map(|harm| (CheckHarmKind::StaleReads, *harm)).collect(),
            ..run
        };
        losing(first_seed, counts, 1_000).into_iter().map(as_stale).collect::<Vec<_>>()
    };
    let verdict = |first_seed| row(&stale(1, &[0; 5]), &stale(first_seed, &[0, 0, 1, 0, 0]), false).verdict;
    assert_eq!([1, 11].map(verdict), [Undecided, ChangeVerdict::TooRare]);
}

#[test]
fn a_longer_drill_does_not_dilute_its_harms() {
    let (old, new) = (losing(1, &[10; 5], 1_000), losing(1, &[20; 5], 9_000));
    let change = row(&old, &new, true);
    assert_eq!((change.verdict, change.old, change.new), (Worse, Some(0.002), Some(0.004)));
    assert_eq!(row(&old, &new, false).verdict, Better);
    assert_eq!(row(&new, &old, true).verdict, NoChangeSeen, "nor does a shorter one gain");
}

/// Simulates a scenario from `tests/data/compare` with one field overridden.
fn simulated(name: &str, (path, value): (&str, &str), seeds: u64) -> Vec<StoredRun> {
    let scenario =
        crate::Scenario::load(format!("{}/tests/data/compare/{name}.json", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let sweep =
        scenario.set(path, value).unwrap().seeds(1..=seeds).validate().unwrap().sweep_into(directory.path()).unwrap();
    let (files, journal) = (Results::read(directory.path()).unwrap(), sweep.file("journal.jsonl").unwrap());
    Side::new(&files, Some(&journal), &crate::scenario::source::Memory::default()).unwrap().runs(0).unwrap()
}

/// Returns the percentages of tables that are worse and undecided. The two sides of a setting get different seeds.
fn rates(settings: &[[&[StoredRun]; 2]], seeds: usize, resamples: usize) -> [f64; 2] {
    let mut rng = Stream::new(1, Purpose::Merge, 0);
    // None of these scenarios settles.
    let conditions = Conditions { settle: Some(Default::default()), ..Conditions::default() };
    let mut tiers = |sides: &[&[StoredRun]; 2]| {
        let mut order = Vec::from_iter(0..sides[0].len());
        rng.shuffle(&mut order);
        let [old, new] = [0, 1].map(|side| {
            let sampled = BTreeSet::from_iter(&order[side * seeds..][..seeds]);
            sampled.into_iter().map(|index| sides[side][*index].clone()).collect::<Vec<_>>()
        });
        let pairs = Pairs::new(&old, &new, false);
        let harms = pairs.harms_and_recovery().into_iter();
        let harms = harms.filter(|measurement| measurement.subject != rule::Subject::Harm(CheckHarmKind::Divergence));
        (harms.chain(pairs.latencies()).collect::<Vec<_>>(), SecondTier::from_pairs(&pairs, &conditions, false, 0.05))
    };
    let table = |_| {
        let (first, second): (Vec<_>, Vec<_>) = settings.iter().map(&mut tiers).unzip();
        let tests = [0, 1].map(|client_visible| second.iter().map(|tier| tier.tests[client_visible]).sum());
        let second = second.iter().flat_map(|tier| tier.rows(tests, &conditions, &[]));
        judged(first.into_iter().flatten().collect()).into_iter().chain(second).map(|row| row.verdict).min()
    };
    let verdicts: Vec<_> = (0..resamples).flat_map(table).collect();
    [Worse, Undecided].map(|expected| {
        100.0 * verdicts.iter().filter(|verdict| **verdict == expected).count() as f64 / resamples as f64
    })
}

const READ: &str = "cluster.storage.read.exponential.mean";
const RETRIES: &str = "clients.users.retries";
const COPIES: &str = "cluster.replication.n";

#[test]
#[ignore = "slow"]
fn an_unchanged_table_is_worse_in_at_most_5_percent() {
    let scenarios = [
        simulated("calm", (READ, "2ms"), 60),
        simulated("storm", (RETRIES, "3"), 60),
        simulated("loss", (COPIES, "1"), 60),
    ];
    let [worse, _] = rates(&scenarios.each_ref().map(|runs| [&runs[..]; 2]), 10, 200);
    assert!(worse <= 5.0, "{worse} %");
    let [_, undecided] = rates(&[[&scenarios[0][..]; 2]], 10, 200);
    assert!(undecided <= 5.0, "calm is undecided in {undecided} %");
}

#[test]
#[ignore = "too slow for CI: takes minutes; makes the table of docs/methods/compare.md"]
fn table_of_error_rates() {
    let mut table = String::new();
    for (name, path, values) in
        [("calm", READ, ["2ms", "2.2ms"]), ("storm", RETRIES, ["0", "3"]), ("loss", COPIES, ["2", "1"])]
    {
        let [old, new] = values.map(|value| simulated(name, (path, value), 800));
        let [same, changed] = [&new, &old].map(|old| [10, 40, 80].map(|seeds| rates(&[[old, &new]], seeds, 400)));
        table += &format!("{name}: unchanged {same:.1?}, changed {changed:.1?}\n");
        assert!(same.iter().all(|[worse, _]| *worse <= 5.0), "{table}");
    }
    std::fs::write(concat!(env!("CARGO_MANIFEST_DIR"), "/target/compare-rates.txt"), table).unwrap();
}
