//! Tests that the property `linearizable` has the verdict of `history`, also when many writes time out.

use serde_json::json;

use crate::common::{Folder, TestRng, folder, folder_with_scenario, search_size, status};

/// Returns the exit statuses of a run that expects `linearizable`, and of `history` on the history of that run.
fn verdicts(dir: &Folder, options: &str) -> (i32, i32) {
    let run = dir.run(&format!("run s.json {options} --history -o out --force"));
    (status(&run), status(&dir.run("history out/history.jsonl")))
}

#[test]
fn timed_out_writes_leave_verdict_decided() {
    assert_eq!(verdicts(&folder_with_scenario("judge/timed-out-writes"), "--seed 31"), (0, 0));
}

#[test]
#[ignore = "slow"]
fn property_agrees_with_history_in_random_runs() {
    let mut counts = [0; 2];
    for seed in 1..=search_size(20, 300) {
        let mut rng = TestRng::new(seed);
        let versioning = rng.pick(&["last_write_wins", "last_write_wins", "dotted", "vector_clock"]);
        let (write, deletes) = (rng.pick(&["put", "update"]), rng.pick(&[0, 0, 1]));
        let file = json!({
            "version": 2, "duration": "5s", "settle": "5s", "expect": ["linearizable"],
            "cluster": { "nodes": 5, "versioning": versioning, "read_repair": { "mode": rng.pick(&["blocking", "async"]) },
                "replication": { "quorum": rng.pick(&["strict", "strict", "sloppy"]) } },
            "clients": [{ "count": rng.between(1, 4), "rate": "200/s", "keys": rng.between(1, 10),
                "mix": { "get": 6, write: 2, "delete": deletes } }],
        });
        let (property, history) =
            verdicts(&folder(&[("s.json", &file.to_string())]), &format!("--chaos --seed {seed}"));
        let is_plain_register = versioning == "last_write_wins" && deletes == 0;
        if history != 3 || is_plain_register {
            assert!(property == history || history == 3 && property <= 1, "seed {seed}: {property}, {history}: {file}");
            counts[property as usize] += 1;
        }
    }
    assert!(counts.iter().all(|count| *count > 0), "{counts:?}");
}

/// The first put is forwarded again after the peer timeout, and its second version appears after the second put.
#[test]
fn put_that_is_coordinated_twice_violates_both() {
    let twice = r#"{ "version": 2, "expect": ["linearizable"], "network": { "within_region": "1ms" },
      "cluster": { "nodes": 4, "ring": { "owners": ["n2", "n3", "n4", "n1"] }, "replication": { "quorum": "strict" } },
      "keys": { "K": { "first": "n2" } }, "script": [
        { "at": "0s", "client": "ann", "put": { "key": "K", "value": "old", "via": "n1", "legs": { "forward": "150ms" } } },
        { "at": "160ms", "client": "bob", "get": { "key": "K", "via": "n3" } },
        { "at": "170ms", "client": "bob", "put": { "key": "K", "value": "new", "via": "n3" } },
        { "at": "500ms", "client": "bob", "get": { "key": "K", "via": "n3" } }] }"#;
    assert_eq!(verdicts(&folder(&[("s.json", twice)]), ""), (1, 1));
}
