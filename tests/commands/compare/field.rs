//! Bad changes that a gate could take for harmless or better, each for another reason.

use dynamo_sim::ChangeVerdict::{Better, Undecided, Worse};
use dynamo_sim::{Changes, Scenario, Status};

use super::{assert_near, row};
use crate::common::root;

fn scenario(name: &str, set: &[(&str, &str)]) -> Scenario {
    let file = Scenario::load(root().join(format!("tests/data/field/gates/{name}.json"))).unwrap();
    set.iter().fold(file, |scenario, (path, value)| scenario.set(path, value).unwrap())
}

fn swept(name: &str, given: &[(&str, &str)], change: &[(&str, &str)], seeds: u64) -> Changes {
    let [old, new] =
        [given, &[given, change].concat()].map(|set| scenario(name, set).seeds(1..=seeds).sweep().unwrap());
    old.compare(&new).unwrap()
}

/// The comparison of two drills, and that of the change taken back.
fn drilled(name: &str, drill: &str, change: (&str, &str)) -> [Changes; 2] {
    let [old, new] = [&[][..], &[change]].map(|set| {
        scenario(name, set).drills(&["none=1s", drill]).unwrap().scenario().clone().seeds(1..=5).sweep().unwrap()
    });
    [old.compare(&new).unwrap(), new.compare(&old).unwrap()]
}

fn has_better(changes: &Changes) -> bool {
    changes.rows.iter().any(|row| row.verdict == Better)
}

const SHORT: (&str, &str) = ("duration", "200ms");

#[test]
fn a_lost_guarantee_is_worse_with_one_seed_that_shows_nothing() {
    let changes = swept("gate", &[SHORT], &[("cluster.replication.w", "1")], 1);
    let stale = row(&changes, "stale reads");
    assert_eq!((stale.verdict, stale.new, stale.old_guaranteed, stale.new_guaranteed), (Worse, Some(0.0), true, false));
    let screen = changes.text(100);
    assert!(screen.lines().next().unwrap().contains("Worse: reads can be stale, since R + W is not greater than N."));
    assert!(screen.lines().count() <= 20, "{screen}");
}

#[test]
fn a_guarantee_that_only_settle_or_other_faults_take_away_is_named() {
    let wipe = ("script", r#"[{"at":"100ms","wipe":{"nodes":"n1"}}]"#);
    for (change, property) in [(("settle", "2s"), "`convergence`"), (wipe, "`regular`")] {
        let changes = swept("gate", &[SHORT, ("cluster.anti_entropy.every", "2s")], &[change], 1);
        assert_ne!(changes.status(), Status::Violated);
        assert!(changes.notes.iter().any(|note| note.starts_with(property)), "{changes:#?}");
    }
}

#[test]
fn expiring_hints_matter_only_where_stand_ins_count() {
    for (quorum, status) in [("strict", Status::Passed), ("sloppy", Status::Violated)] {
        let changes =
            swept("gate", &[SHORT, ("cluster.replication.quorum", quorum)], &[("cluster.hints.ttl", "1s")], 1);
        assert_eq!(changes.status(), status, "{changes:#?}");
    }
}

#[test]
#[ignore = "slow"]
fn without_hints_recovery_is_not_quicker() {
    let given = [("sweep", "null"), ("clients.app.arrival.open.rate", "10/s")];
    let changes = swept("hints", &given, &[("cluster.hints", "off")], 10);
    assert_eq!(row(&changes, "all copies back after").verdict, Worse);
    assert!(!has_better(&changes), "{changes:#?}");
    let [drills, _] = drilled("hints-off", "node-killed=30s", ("cluster.hints", "off"));
    assert_eq!(row(&drills, "replicas that stay different").verdict, Worse);
    assert!(!has_better(&drills), "{drills:#?}");
}

#[test]
#[ignore = "slow"]
fn a_drill_in_a_new_place_is_compared_with_the_one_that_stood_for_it() {
    let both = drilled("new-place", "node-killed=10s", ("cluster.replication.n.per_region.west", "2"));
    let verdicts = both.map(|changes| {
        let mut rows = changes.rows.into_iter().filter(|row| row.setting.starts_with("node-killed:"));
        rows.find(|row| row.measure == "failed operations").unwrap().verdict
    });
    assert_eq!(verdicts, [Worse, Better]);
}

#[test]
fn the_loss_of_data_that_nobody_wrote_is_worse() {
    let keys = ("clients.app.keys.uniform.count", "50");
    let changes = swept("lost-data", &[keys], &[("cluster.anti_entropy", "off")], 5);
    let lost = row(&changes, "lost initial values");
    assert_eq!((lost.verdict, lost.old, lost.new), (Worse, Some(0.0), Some(50.0)));
}

#[test]
fn closed_clients_that_get_less_done_are_worse_off() {
    let changes = swept("throughput-falls", &[("network.client", "5ms")], &[("script.gc.for", "700ms")], 5);
    let throughput = row(&changes, "throughput");
    assert_eq!(throughput.verdict, Worse);
    assert_near(throughput.new.zip(throughput.old).map(|(new, old)| new / old), 0.3, 0.02);
}

#[test]
#[ignore = "slow"]
fn a_few_very_slow_runs_are_not_called_no_change() {
    let changes =
        swept("rare-slow", &[("clients.app.arrival.open.rate", "20/s")], &[("cluster.replication.r", "3")], 80);
    assert!(row(&changes, "get P99").verdict <= Undecided, "{changes:#?}");
}

#[test]
fn a_longer_run_does_not_make_more_failures_better() {
    let changes = swept("dilute", &[], &[("duration", "20s"), ("script.down.for", "2s")], 5);
    assert_eq!((changes.status(), has_better(&changes)), (Status::Inconclusive, false));
    assert!(changes.text(100).contains("the runs differ in duration and faults"));
}

#[test]
fn a_rare_slow_read_shows_in_pages_of_many_keys() {
    let given = [
        ("chaos", "null"),
        ("duration", "1s"),
        ("clients.app.arrival.open.rate", "20/s"),
        ("clients.app.fan_out", "20"),
        ("cluster.replication.r", "3"),
    ];
    let slow = r#"{"mixture":[{"weight":97,"of":"1ms"},{"weight":3,"of":"50ms"}]}"#;
    let changes = swept("rare-slow", &given, &[("cluster.storage.read", slow)], 5);
    // 9 % of gets meet a slow replica, and 84 % of pages.
    assert_eq!(["get P50", "multi_get P50"].map(|measure| row(&changes, measure).verdict == Worse), [false, true]);
}
