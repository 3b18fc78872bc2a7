//! A run that ends before its recovery says so, and one after an upgrade goes on.

use dynamo_sim::{BUILD, Results};

use super::SHOP;
use crate::common::{copy, entries, folder, root};

const TOO_SOON: &str = "the load ends before the cluster has recovered from `down`";

#[test]
#[ignore = "slow"]
fn an_answer_from_runs_that_end_with_their_fault_says_so_beside_itself() {
    let place = folder(&[("shop.json", SHOP)]);
    let choose = "choose shop.json --require stale.fraction<0.5% --budget 10 --set cluster.replication.n=3";
    let said = place.exits(choose, 0, &["N=3 R=1 W=1 is the cheapest", "raise `duration`"]);
    assert!(said.contains(&format!(" ! {TOO_SOON}")), "{said}");
    place.ok("plot results/shop/choose --figure scorecard --format svg --text -o .");
    assert!(place.read("choose-scorecard.svg").contains("duration"));
    // The node that returns lacks the writes of half a second, and R=1 reads it.
    let said = place.exits(&format!("{choose} --set duration=3s --set cluster.hints=off -o longer"), 0, &[]);
    assert!(!said.contains("N=3 R=1 W=1 is the cheapest") && !said.contains("load ends"), "{said}");
}

#[test]
fn a_fault_has_recovered_when_it_is_over_and_its_hints_are_delivered() {
    let place = folder(&[("shop.json", SHOP)]);
    let says = |set: &str| place.exits(&format!("run shop.json --force {set}"), 0, &[]).contains(TOO_SOON);
    let hints = r#"--set cluster.replication.quorum=sloppy --set cluster.hints={"scan_every":"4s"}"#;
    assert!(says("") && says("--set script.down.for=1h"), "it is not over");
    assert!(says(&format!("{hints} --set duration=2050ms")), "hints wait for the next scan");
    assert!(!says(&format!("{hints} --set duration=11s")), "two scans have passed");
    assert!(!says(&format!("{hints} --set script.down.for=null")), "it is meant to stay");
}

#[test]
fn a_run_that_is_only_too_short_is_not_said_to_never_recover() {
    let place = folder(&[("shop.json", SHOP)]);
    let run = "run shop.json --force --set cluster.read_repair=off --set cluster.hints=off";
    let repair = r#"--set cluster.anti_entropy={"every":"10s"}"#;
    place.exits(
        &format!("{run} --set settle=1ms {repair}"),
        0,
        &["copies still missing when the run ended (raise `settle`"],
    );
    place.exits(&format!("{run} --set settle=5min {repair}"), 0, &["all copies on disk after"]);
    place.exits(&format!("{run} --set settle=5min --set cluster.anti_entropy=off"), 0, &["some copies stay missing"]);
}

#[test]
#[ignore = "slow"]
fn results_of_the_same_scenario_by_another_build_are_moved_aside_whole() {
    for (release, mark) in [("be0eea6", "be0eea6"), ("1b82a3f", "1b82a3f"), ("c970450", "76d99bb3ae42")] {
        let place = folder(&[]);
        copy(&root().join("tests/released").join(release), place.path());
        for (command, out) in [
            ("run stored.json --set sweep=null --history", "run"),
            ("run stored.json", "sweep"),
            ("sweep stored.json --shard 1/2 --resume", "shard-1-of-2"),
        ] {
            let (before, aside) = (place.files(out), format!("earlier/{out}-{mark}"));
            place.exits(&format!("{command} -o {out}"), 0, &["held results of", &format!("they are now in {aside}")]);
            assert_eq!(
                (place.files(&aside), &place.json(&format!("{out}/manifest.json"))["build"]),
                (before, &BUILD.into())
            );
        }
        assert_eq!(Results::open_all(place.join("earlier")).expect("they open").len(), 2);
        assert!(!place.exits("run stored.json -o sweep", 0, &[]).contains("held results"));
        place.exits("run stored.json --set duration=1s -o shard-2-of-2", 4, &[mark, "--force"]);
        assert_eq!(entries(place.join("earlier")).len(), 3, "another scenario moves nothing");
    }
}
