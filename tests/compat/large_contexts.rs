//! Tests that `replay` accepts old digests of runs whose contexts have more than 1,000 scattered dots. The digests of
//! such runs changed in 0.12.0.

use dynamo_sim::{Policies, Results};

use crate::common::{Folder, copy, folder, released};

/// Returns a copy of the results stored by 0.11.0, and the digest of their single run.
fn samples() -> (Folder, String) {
    let folder = folder(&[]);
    copy(&released("e9d9a48/writers"), folder.path());
    let digest = digest_in(&folder, "run");
    (folder, digest)
}

fn digest_in(folder: &Folder, results: &str) -> String {
    folder.json(&format!("{results}/summary.json"))["digest"].as_str().expect("a run has one").into()
}

#[test]
fn earlier_results_replay() {
    let (folder, _) = samples();
    folder.ok("merge writers.json shard -o merged");
    for results in ["run", "sweep --seed 2", "."] {
        folder.exits(&format!("replay {results}"), 0, &["Reproduced"]);
    }
}

#[test]
fn both_digests_of_a_run_pass_and_no_other() {
    let (folder, old) = samples();
    folder.ok("run writers.json -o now");
    let new = digest_in(&folder, "now");
    assert_ne!(old, new, "the contexts are large");
    for (target, digest) in [("writers.json", &old), ("now", &old), ("run", &new)] {
        folder.exits(&format!("replay {target} --expect-digest {digest}"), 0, &["same run"]);
    }
    folder.exits(&format!("replay writers.json --seed 2 --expect-digest {old}"), 1, &["Not reproduced"]);
    assert_eq!(folder.read("now/latency.csv"), folder.read("run/latency.csv"));
}

#[test]
fn new_results_of_an_earlier_scenario_have_the_digest_of_their_own_build() {
    let (folder, old) = samples();
    let scenario = Results::open(folder.join("run")).unwrap().scenario(&Policies::default()).unwrap();
    assert_eq!(format!("{:032x}", scenario.replay().unwrap().digest()), old);
    scenario.validate().unwrap().run_into(folder.join("again")).unwrap();
    folder.exits("replay again", 0, &["Reproduced"]);
}

#[test]
#[ignore = "slow"]
fn an_earlier_run_is_verified_and_played_back() {
    let (folder, old) = samples();
    folder.exits("replay run --verify", 0, &[&old]);
    folder.exits(&format!("replay writers.json --verify --expect-digest {old}"), 0, &["same run"]);
    folder.ok("report run --playback");
}
