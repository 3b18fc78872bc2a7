//! Checks that pruning does not change the minimum number of faults that violates a property.

#[path = "../../../tests/commands/check/exhaustive/generator.rs"]
mod drawn;
#[path = "../../../tests/common/random.rs"]
mod rng;

use rng::TestRng;

use super::{GoalOutcome, Limits, Scope, Search};
use crate::campaign::plan::Campaign;
use crate::scenario::generate::swarm::{Additions, Swarm};
use crate::scenario::source::Memory;

/// Returns the outcome of the first goal and the number of executions; `None` if the file is invalid.
fn run_search(file: &str, limits: Limits, prunes: bool) -> Option<(GoalOutcome, u64)> {
    let source = Memory::new("a.json", file);
    let swarm = Swarm::read(&source, &[], Additions::Chaos).ok()?;
    let draft = swarm.base_draft().unwrap();
    let campaign = Campaign::without_nines(draft.understand().ok()?, None).ok()?;
    let (_, draft) = draft.combinations().next().unwrap();
    let scope = Scope::new(&campaign, &swarm, (&campaign.loaded.settings[0], draft), &source).unwrap();
    let mut search = Search::new(&scope, limits);
    search.prunes = prunes;
    let mut result = search.run(&|jobs, run_job, _| Some(jobs.iter().map(run_job).collect())).unwrap();
    Some((result.outcomes.remove(0), result.executions))
}

/// Returns the minimum fault count of a violation, or `limit + 1` if there is none; `None` if the search is incomplete.
fn min_faults(outcome: &GoalOutcome, limit: u32) -> Option<u32> {
    match outcome {
        GoalOutcome::Violated { execution, .. } => Some(execution.faults),
        GoalOutcome::Survived(faults) if *faults != Some(limit) => None,
        _ => Some(limit + 1),
    }
}

#[test]
#[ignore = "slow"]
fn pruned_search_finds_same_min_faults() {
    let (lost, session) = ("no_lost_acknowledged_writes", "read_your_writes");
    let cases = [
        (session, "strict", [2, 1, 2], r#"["crash", "cut", "pause", "link"]"#, "before_ack", 1),
        (session, "strict", [2, 1, 2], r#"["wipe"]"#, "before_ack", 1),
        (session, "strict", [3, 2, 2], r#"["crash"]"#, "10s", 1),
        (session, "sloppy", [2, 1, 2], r#"["cut", "pause"]"#, "before_ack", 1),
        (session, "sloppy", [2, 1, 2], r#"["link"]"#, "before_ack", 1),
        (lost, "strict", [2, 1, 1], r#"["crash", "cut", "link"]"#, "10s", 2),
        (lost, "strict", [3, 1, 1], r#"["cut", "wipe"]"#, "before_ack", 2),
        (lost, "sloppy", [2, 1, 1], r#"["link", "wipe"]"#, "before_ack", 2),
    ];
    let (mut violated, mut stories) = (0, [0, 0]);
    for (property, quorum, [n, r, w], chaos, flush, faults) in &cases {
        let file = format!(
            r#"{{ "version": 2, "duration": "10s", "chaos": {chaos}, "expect": ["{property}"],
            "cluster": {{ "nodes": 3, "replication": {{ "n": {n}, "r": {r}, "w": {w}, "quorum": "{quorum}" }},
              "storage": {{ "flush": "{flush}" }}, "read_repair": "off" }},
            "clients": [{{ "arrival": "closed", "mix": {{ "get": 1, "put": 1 }} }}] }}"#
        );
        let limits = Limits { faults: *faults, executions: u64::MAX };
        let [pruned, unpruned] = [true, false].map(|prunes| run_search(&file, limits, prunes).unwrap());
        assert_eq!(min_faults(&pruned.0, *faults), min_faults(&unpruned.0, *faults), "{file}");
        violated += usize::from(matches!(unpruned.0, GoalOutcome::Violated { .. }));
        stories = [stories[0] + pruned.1, stories[1] + unpruned.1];
    }
    assert!((1..cases.len()).contains(&violated), "some cases must fail, and some must not: {violated}");
    assert!(2 * stories[0] < stories[1], "{stories:?}");
}

#[test]
#[ignore = "slow"]
fn pruning_keeps_min_faults_of_random_scenarios() {
    let (limits, mut compared, mut too_large, mut mismatches) =
        (Limits { faults: 1, executions: 6_000 }, [0; 3], 0, Vec::new());
    for number in drawn::scenario_numbers(20) {
        let file = drawn::scenario(number, true).to_string();
        let Some((pruned, _)) = run_search(&file, limits, true) else { continue };
        let (unpruned, _) = run_search(&file, limits, false).unwrap();
        let Some((actual, expected)) = min_faults(&pruned, 1).zip(min_faults(&unpruned, 1)) else {
            too_large += 1;
            continue;
        };
        compared[expected as usize] += 1;
        if actual != expected {
            let story = [&unpruned, &pruned].map(|answer| {
                if let GoalOutcome::Violated { execution: story, .. } = answer { Some(story) } else { None }
            });
            mismatches.push(format!("{number}: {actual} faults, and {expected} without pruning\n{file}\n{story:?}"));
        }
    }
    drawn::print_progress(&format!("compared, by the fewest faults: {compared:?}; too large: {too_large}"));
    assert!(mismatches.is_empty() && compared.iter().all(|count| *count > 0), "{}", mismatches.join("\n\n"));
}
