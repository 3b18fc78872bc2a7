//! Tests that released run summaries and shards contain everything that current verdicts need.

use dynamo_sim::campaign::{Campaign, RunSummaries, RunSummary};
use dynamo_sim::check::Verdict;

use crate::common::{copy, folder, load_file};

/// A fixture whose clients only read. With R = 3, their reads fail immediately while a node is down.
const FOLDER: &str = "191f355/facts";

#[test]
fn summaries_rebuilt_field_by_field_keep_verdicts() {
    let campaign =
        Campaign::new(load_file(crate::common::released_path(FOLDER).join("shard/scenario.json"), &[]), None).unwrap();
    let rebuilt = campaign.jobs().into_iter().map(|(setting, seed)| {
        let kept = campaign.simulate_one(setting, seed).unwrap().kept;
        let RunSummary { setting, seed, digest, broken_step, answers, findings, failed } = kept;
        RunSummary { setting, seed, digest, broken_step, answers, findings, failed }
    });
    let judgements = campaign.evaluate(&RunSummaries::new(&campaign.wanted, rebuilt));
    assert_eq!(
        judgements.iter().map(|judgement| judgement.verdict).collect::<Vec<_>>(),
        [Verdict::Held, Verdict::Broken, Verdict::Held]
    );
    assert!(judgements[0].because.starts_with("not tested: ") && judgements[1].because.contains("of gets failed"));
}

#[test]
fn released_results_keep_untested_and_failure_details() {
    let folder = folder(&[]);
    copy(&crate::common::released_path(FOLDER), folder.path());
    let messages = ["? no_lost_acknowledged_writes", "not tested", "of gets failed"];
    folder.assert_exit("merge shard/scenario.json shard -o out", 1, &messages);
    folder.assert_exit("report run --text", 0, &messages);
}
