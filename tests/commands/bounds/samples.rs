//! What a sampled run can say of a bound.

use dynamo_sim::campaign::{Campaign, KeptRuns, play};
use dynamo_sim::check::Verdict;

use crate::common::{folder, load_file, read};

/// One operation in 100 is simulated. About five of them fail in the short crash, and thousands in the long one.
const FILE: &str = "tests/data/bounds/rough-step.json";

#[test]
fn another_fault_does_not_make_the_few_failures_of_a_step_exact() {
    let folder = folder(&[("s.json", &read(FILE))]);
    folder.exits("run s.json --seed 3 --set script.long=null -o alone", 3, &["inconclusive", "rough"]);
    folder.exits("run s.json --seed 3 -o both", 3, &["inconclusive", "rough"]);
    folder.exits("check s.json --seeds 3..3 --as-is", 3, &["rough"]);
}

#[test]
fn a_journal_keeps_the_facts_of_a_step_under_their_own_names() {
    let folder = folder(&[("s.json", &read(FILE))]);
    folder.ok("sweep s.json --seeds 3..3 --shard 1/1 -o shard");
    let journal = folder.read("shard/runs.jsonl");
    assert!(journal.contains(r#""facts":["is_rough faults.failures step=blip"]"#) && !journal.contains("for:bound"));
    folder.exits("merge s.json shard -o merged", 3, &["inconclusive"]);
}

#[test]
fn the_released_shapes_keep_the_step_of_a_fact() {
    let campaign = Campaign::new(load_file(FILE, &[]), Some((3, 3))).unwrap();
    let run = play(&campaign.config(0, 3).unwrap().0, 0, &campaign.wanted, false);
    assert_eq!(campaign.evaluate(&KeptRuns::new(&campaign.wanted, [run.kept()]))[0].verdict, Verdict::NotJudged);
}
