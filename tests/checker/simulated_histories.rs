//! Tests that simulated runs record accurate histories.

use dynamo_sim::history::export::to_edn;
use dynamo_sim::history::judge::judge;
use dynamo_sim::history::log::HistoryLog;
use dynamo_sim::history::{Call, History, Object, parse};
use dynamo_sim_core::check::linear::HistoryVerdict;
use dynamo_sim_core::check::linear::models::MultiValueCall;
use dynamo_sim_core::cluster;
use dynamo_sim_scenario::source::Memory;

use crate::common::{build_run_config, config, load_source};

/// Four sessions on three keys, with message loss, retries and a crash.
const LOAD: &str = r#"{
  "version": 2, "duration": "4s", "cluster": { "nodes": 5, "versioning": "dotted" },
  "network": { "within_region": { "exponential": { "mean": "3ms" } }, "loss": 0.02 },
  "clients": [ { "name": "users", "count": 4, "arrival": { "closed": { "think": "20ms" } },
    "keys": { "uniform": { "count": 3 } }, "mix": { "get": 2, "put": 1, "update": 1 },
    "timeout": "150ms", "retries": 1 } ],
  "script": [ { "at": "1s", "for": "1s", "crash": { "nodes": "n2" } } ]
}"#;

/// Returns the recorded history of a run.
fn simulate(scenario: &str, set: &[(&str, &str)], seed: u64) -> History {
    let config = config(scenario, set, seed);
    let mut log = HistoryLog::new(&config, Vec::new());
    let observed = cluster::run(&config, &mut [&mut log]);
    assert_eq!(observed.digest, cluster::run(&config, &mut []).digest, "an observer must not change the run");
    let text = String::from_utf8(log.finish().expect("memory can be written")).expect("it is text");
    parse(&text, None).unwrap_or_else(|problems| panic!("{}", problems.text("history")))
}

fn offline_verdicts(history: &History) -> Vec<bool> {
    let reports = judge(history, None, 1_000_000);
    assert!(
        reports.iter().all(|report| !matches!(report.verdict, HistoryVerdict::Undecided { .. })),
        "the budget is enough"
    );
    reports.iter().map(|report| report.verdict.is_legal()).collect()
}

const STRICT: [(&str, &str); 2] = [("cluster.replication.quorum", "\"strict\""), ("cluster.replication.w", "3")];
const WEAK: [(&str, &str); 2] = [("cluster.replication.r", "1"), ("cluster.replication.w", "1")];

#[test]
fn recorded_histories_keep_their_verdicts_as_edn() {
    let (mut legal, mut illegal) = (0, 0);
    let mut has_open_write = false;
    for seed in 1..=12 {
        let set = if seed % 2 == 0 { &STRICT } else { &WEAK };
        let history = simulate(LOAD, set, seed);
        assert_eq!(history.object, Object::Siblings);
        assert!(history.operations.len() > 100);
        has_open_write |= history.operations.iter().any(|record| record.operation.returned.is_none());
        let offline = offline_verdicts(&history);
        assert_eq!(
            offline_verdicts(&parse(&to_edn(&history), None).expect("it is EDN")),
            offline,
            "EDN keeps the verdict"
        );
        legal += offline.iter().filter(|legal| **legal).count();
        illegal += offline.iter().filter(|legal| !**legal).count();
    }
    assert!(has_open_write);
    assert!(legal > 0 && illegal > 0, "both verdicts occur: {legal} legal, {illegal} illegal");
}

/// A cluster whose quorums do not overlap is not linearizable, and some seed shows it.
#[test]
fn r1_w1_is_not_linearizable() {
    let found = (1..=20).find(|&seed| !offline_verdicts(&simulate(LOAD, &WEAK, seed)).iter().all(|legal| *legal));
    assert!(found.is_some(), "twenty seeds show nothing: the checker or the cluster is too tame");
}

#[test]
fn lww_history_is_checked_as_single_value_register() {
    let set = [("cluster.versioning", r#"{ "last_write_wins": {} }"#)];
    let history = simulate(LOAD, &set, 3);
    assert_eq!(history.object, Object::Register);
    let reports = judge(&history, None, 1_000_000);
    assert!(reports.iter().all(|report| report.regular.is_some() && report.widening_ns.is_some()), "{reports:?}");
    for report in &reports {
        assert_eq!(report.verdict.is_legal(), report.widening_ns == Some(0), "{report:?}");
    }
}

/// Each client of a trace runs its operations sequentially, and its writes supersede the versions that it knows.
#[test]
fn trace_client_runs_operations_sequentially() {
    let text = r#"{ "version": 2, "duration": "2s", "cluster": { "nodes": 3, "versioning": "dotted" },
        "network": { "within_region": "10ms" },
        "clients": [ { "name": "users", "arrival": { "trace": { "file": "t.csv" } }, "preload": false } ] }"#;
    let trace = "at_ms,op,key,client\n0,write,K,ann\n1,write,K,ann\n2,write,K,bob\n500,read,K,ann\n";
    let mut memory = Memory::new("x.json", text);
    memory.files.insert("t.csv".into(), trace.into());
    let config = build_run_config(&load_source(&memory, &[]), 0, 1);
    let mut log = HistoryLog::new(&config, Vec::new());
    cluster::run(&config, &mut [&mut log]);
    let text = String::from_utf8(log.finish().expect("memory")).expect("a history is text");
    let history = parse(&text, None).unwrap_or_else(|problems| panic!("{}", problems.text("history")));
    let operations_by = |client: &str| history.operations.iter().filter(|op| op.client == client).collect::<Vec<_>>();
    let (ann, bob) = (operations_by("users/1"), operations_by("users/2"));
    assert_eq!((ann.len(), bob.len()), (3, 1));
    assert!(ann[0].operation.returned < Some(ann[1].operation.invoked), "{ann:?}");
    assert!(Some(bob[0].operation.invoked) < ann[0].operation.returned, "others do not wait for her");
    let Call::Siblings(MultiValueCall::Read(read)) = &ann[2].operation.input else { panic!("a read: {ann:?}") };
    assert_eq!(read.len(), 2, "her second write replaced the first, and bob's stands beside it");
}
