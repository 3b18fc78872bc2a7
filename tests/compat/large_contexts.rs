//! Tests that `replay` accepts digests from before 0.12.0. That version changed the digests of runs whose contexts have
//! more than 1,000 scattered dots (past writes that a clock cannot express because an earlier counter is missing).

use dynamo_sim::{Policies, Results};

use crate::common::{Folder, copy, folder, released_path};

/// Returns a copy of the results stored by 0.11.0, and the digest of their single run.
fn released_fixture() -> (Folder, String) {
    let folder = folder(&[]);
    copy(&released_path("e9d9a48/writers"), folder.path());
    let digest = read_digest(&folder, "run");
    (folder, digest)
}

fn read_digest(folder: &Folder, results: &str) -> String {
    folder.json(&format!("{results}/summary.json"))["digest"].as_str().expect("a run has one").into()
}

#[test]
fn released_results_replay() {
    let (folder, _) = released_fixture();
    folder.run_ok("merge writers.json shard -o merged");
    for results in ["run", "sweep --seed 2", "."] {
        folder.assert_exit(&format!("replay {results}"), 0, &["Reproduced"]);
    }
}

#[test]
fn replay_accepts_only_old_and_new_digest() {
    let (folder, old) = released_fixture();
    folder.run_ok("run writers.json -o now");
    let new = read_digest(&folder, "now");
    assert_ne!(old, new, "the contexts are large");
    for (target, digest) in [("writers.json", &old), ("now", &old), ("run", &new)] {
        folder.assert_exit(&format!("replay {target} --expect-digest {digest}"), 0, &["same run"]);
    }
    folder.assert_exit(&format!("replay writers.json --seed 2 --expect-digest {old}"), 1, &["Not reproduced"]);
    assert_eq!(folder.read("now/latency.csv"), folder.read("run/latency.csv"));
}

#[test]
fn rerun_of_released_scenario_stores_current_digest() {
    let (folder, old) = released_fixture();
    let scenario = Results::open(folder.join("run")).unwrap().scenario(&Policies::default()).unwrap();
    assert_eq!(format!("{:032x}", scenario.replay().unwrap().digest()), old);
    scenario.validate().unwrap().run_into(folder.join("again")).unwrap();
    folder.assert_exit("replay again", 0, &["Reproduced"]);
}

#[test]
#[ignore = "slow"]
fn released_run_supports_verify_and_playback() {
    let (folder, old) = released_fixture();
    folder.assert_exit("replay run --verify", 0, &[&old]);
    folder.assert_exit(&format!("replay writers.json --verify --expect-digest {old}"), 0, &["digests of the same run"]);
    folder.run_ok("report run --playback");
}
