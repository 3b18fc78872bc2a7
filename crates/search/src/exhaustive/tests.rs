//! Checks that the search makes every kind of choice, and that pruning does not change the minimum number of faults
//! that violates a property.

#[allow(unreachable_pub, reason = "the suite shares this file")]
#[path = "../../../../tests/commands/check/exhaustive/generator.rs"]
mod drawn;
#[allow(unreachable_pub, reason = "the suite shares this file")]
#[path = "../../../../tests/common/random.rs"]
mod rng;
mod scopes;

use std::cell::RefCell;
use std::collections::BTreeSet;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_scenario::generate::{Additions, Swarm};
use dynamo_sim_scenario::source::Memory;
use rng::TestRng;

use super::scope::GoalSelection;
use super::{Choice, Execution, GoalOutcome, Limits, Onset, OutageKind, Phase, Scope, Search};

/// Returns the scope of a file's first setting; `None` if the file is invalid.
fn scope_of(file: &str) -> Option<Scope> {
    let source = Memory::new("a.json", file);
    let swarm = Swarm::read(&source, &[], Additions::Chaos).ok()?;
    let draft = swarm.base_draft().unwrap();
    let campaign = Campaign::without_nines(draft.understand().ok()?, None).ok()?;
    let (_, draft) = draft.combinations().next().unwrap();
    Some(Scope::new(&campaign, &swarm, (&campaign.loaded.settings[0], draft), &source, GoalSelection::All).unwrap())
}

/// Returns the outcome of the first goal and the number of executions; `None` if the file is invalid.
fn run_search(file: &str, limits: Limits, prunes: bool) -> Option<(GoalOutcome, u64)> {
    observe_search(file, limits, prunes, &|_| {})
}

/// Like `run_search`, and passes each execution to `on_execution`.
fn observe_search(
    file: &str,
    limits: Limits,
    prunes: bool,
    on_execution: &dyn Fn(&Execution),
) -> Option<(GoalOutcome, u64)> {
    let scope = scope_of(file)?;
    let mut search = Search::new(&scope, limits);
    search.prunes = prunes;
    let result = search.run(&|jobs, run_job, _| {
        jobs.iter().for_each(|job| on_execution(&job.execution));
        Some(jobs.iter().map(run_job).collect())
    });
    let mut result = result.unwrap();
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

/// Names the kind of a choice, without its node.
fn choice_kind(choice: Choice, is_in_gap: bool) -> String {
    match choice {
        Choice::Late(leg, _) => format!("late {}", leg.name()),
        Choice::Lost(leg, _) => format!("lost {}", leg.name()),
        Choice::Unreachable { kind, onset, .. } => format!("{kind:?} {onset:?}"),
        Choice::Skew { is_ahead, .. } => if is_ahead { "ahead" } else { "behind" }.into(),
        Choice::Crash(_, disk) => format!("{disk:?} {}", if is_in_gap { "in gap" } else { "in update" }),
        Choice::Wipe(_) => format!("wipe {}", if is_in_gap { "in gap" } else { "in update" }),
        Choice::Wait(time) => if time.is_some() { "short wait" } else { "wait" }.into(),
        Choice::ReadFrom(_) => "read from".into(),
        Choice::ForwardTo(_) => "forward to".into(),
        Choice::NoRepair => "no repair".into(),
        Choice::ConfirmationLost(_) => "lost confirmation".into(),
        Choice::StaysUnreachable(_) => "outage continues".into(),
        Choice::ReachableAfterRead(_) => "outage ends in update".into(),
        Choice::Join(_) => "join".into(),
    }
}

/// Returns the kinds of choice in a search with one fault. Its property never fails, so nothing ends it early.
fn choice_kinds(cluster_fields: &str, chaos: &str, write: &str) -> BTreeSet<String> {
    let file = format!(
        r#"{{ "version": 2, "duration": "10s", "chaos": {chaos}, "expect": ["no_invented_values"],
        "cluster": {{ {cluster_fields} "nodes": 3, "replication": {{ "n": 2, "r": 1, "w": 1 }} }},
        "clients": [{{ "count": 2, "arrival": "closed", "mix": {{ "get": 1, "{write}": 1 }} }}] }}"#
    );
    let kinds = RefCell::new(BTreeSet::new());
    let record = |execution: &Execution| {
        let phase = execution.last_phase();
        kinds.borrow_mut().extend(phase.choices.iter().map(|choice| choice_kind(*choice, phase.operation.is_none())));
    };
    observe_search(&file, Limits { faults: 1, executions: 4_000 }, true, &record).unwrap();
    kinds.into_inner()
}

#[track_caller]
fn assert_choices(cluster_fields: &str, chaos: &str, write: &str, expected: &[&str]) {
    let kinds = choice_kinds(cluster_fields, chaos, write);
    let missing = Vec::from_iter(expected.iter().filter(|kind| !kinds.contains(**kind)));
    assert!(missing.is_empty(), "{missing:?} are not among {kinds:?}");
}

#[test]
fn search_loses_each_kind_of_message() {
    let legs = ["lost write_request", "lost write_ack", "lost read_request", "lost read_repair", "lost forward"];
    let others = ["lost confirmation", "Disconnected Sudden", "Disconnected Detected", "forward to"];
    assert_choices("", r#"["link"]"#, "update", &[&legs[..], &others].concat());
}

#[test]
fn search_delays_messages_and_tries_random_outcomes() {
    let delays = ["late write_request", "late read_response", "wait"];
    assert_choices("", r#"["slow"]"#, "update", &delays);
    assert_choices(r#""hints": "off","#, r#"["crash"]"#, "update", &["late read_repair"]);
    let cluster = r#""reads": { "ask": "needed", "order": "random" }, "read_repair": { "chance": 0.5 },"#;
    assert_choices(cluster, r#"["slow"]"#, "update", &["read from", "no repair"]);
}

#[test]
fn search_begins_and_ends_outages_at_each_point() {
    for (class, outage) in [("crash", "Down(Kept)"), ("pause", "Paused"), ("cut", "Partitioned")] {
        let onsets = ["Sudden", "Detected", "PastHintWindow", "AfterRead"].map(|onset| format!("{outage} {onset}"));
        let mut expected = Vec::from_iter(onsets.iter().map(String::as_str));
        expected.extend(["outage continues", "outage ends in update"]);
        assert_choices(r#""hints": { "window": "1s" },"#, &format!(r#"["{class}"]"#), "update", &expected);
    }
}

#[test]
fn search_loses_data_between_and_within_updates() {
    let cluster = r#""versioning": { "dotted": { "new_id_after_wipe": false } }, "storage": { "flush": "10s" },"#;
    assert_choices(cluster, r#"["wipe"]"#, "update", &["wipe in gap", "wipe in update"]);
    let chaos = r#"{ "faults": ["crash"], "crash": { "disk": { "kept": 1, "tail_lost": 1, "lost": 1 } } }"#;
    let losses = ["Kept in gap", "TailLost in gap", "Lost in gap", "TailLost in update", "Lost in update"];
    assert_choices(cluster, chaos, "update", &losses);
}

#[test]
fn search_skews_clocks_and_joins_a_spare() {
    assert_choices(r#""versioning": "last_write_wins","#, r#"["skew"]"#, "put", &["ahead", "behind"]);
    assert_choices(r#""spares": 1,"#, r#"["join"]"#, "put", &["join", "wait", "short wait"]);
}

#[test]
fn search_skews_only_allowed_clocks_that_decide() {
    for (versioning, chaos) in [("last_write_wins", r#"["pause"]"#), ("dotted", r#"["skew"]"#)] {
        let kinds = choice_kinds(&format!(r#""versioning": "{versioning}","#), chaos, "put");
        assert!(!kinds.contains("ahead") && !kinds.contains("behind"), "{kinds:?}");
    }
}

/// A node without data has nothing to lose, but its outage still matters.
#[test]
fn first_write_meets_each_allowed_crash_and_no_other() {
    for (disk, expected) in [("kept", "Down(Kept) Sudden"), ("lost", "Down(Lost) Sudden")] {
        let file = format!(
            r#"{{ "version": 2, "duration": "10s", "expect": ["no_invented_values"], "cluster": {{ "nodes": 3 }},
            "chaos": {{ "faults": ["crash"], "crash": {{ "disk": {{ "{disk}": 1 }} }} }},
            "clients": [{{ "arrival": "closed", "mix": {{ "put": 1 }} }}] }}"#
        );
        let crashes = RefCell::new(BTreeSet::new());
        let record = |execution: &Execution| {
            let is_first = execution.operations().len() == 1;
            let kinds = execution.last_phase().choices.iter().map(|choice| choice_kind(*choice, false));
            crashes.borrow_mut().extend(kinds.filter(|kind| kind.ends_with(") Sudden")).map(|kind| (is_first, kind)));
        };
        observe_search(&file, Limits { faults: 1, executions: 4_000 }, true, &record).unwrap();
        assert_eq!(crashes.into_inner(), [false, true].map(|is_first| (is_first, expected.into())).into());
    }
}

#[test]
fn partition_is_one_step_and_join_precedes_wait() {
    let outage = |node, kind| Choice::Unreachable { node, kind, onset: Onset::Sudden };
    let (cut, pause) = (outage(0, OutageKind::Partitioned), outage(2, OutageKind::Paused));
    let choices = vec![cut, outage(1, OutageKind::Partitioned), pause, Choice::Wait(None), Choice::Join(3)];
    let phase = Phase { choices, ..Phase::gap(Span::ZERO) };
    assert_eq!(phase.ordered_choices(), [Choice::Join(3), Choice::Wait(None), cut, pause]);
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
