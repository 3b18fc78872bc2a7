//! Tests that an explanation names the right skew, read and replica when the run has several.

use serde_json::{Value as Json, json};

use super::json_output;
use crate::common::{assert_has_all, copy_fixtures, folder};

pub(super) fn explanation(file: &Json, seed: u64) -> Json {
    let dir = folder(&[("a.json", &file.to_string())]);
    json_output(&dir, &format!("check a.json --as-is --seeds {seed}..{seed}"))["explanation"].take()
}

/// Only Bob's second skew reverses the two puts, which are 100 ms apart.
#[test]
fn cause_names_the_skew_of_the_losing_client() {
    let file = json!({
        "version": 2, "store": "cassandra-4.1", "cluster": { "nodes": 3 }, "expect": ["no_lost_acknowledged_writes"],
        "script": [
            { "at": "0s", "for": "150ms", "skew": { "nodes": "client:bob", "by": "-7ms" } },
            { "at": "100ms", "client": "ann", "put": { "key": "K", "value": "1" } },
            { "at": "160ms", "for": "1s", "skew": { "nodes": "client:bob", "by": "-150ms" } },
            { "at": "200ms", "client": "bob", "put": { "key": "K", "value": "2" } },
        ],
    });
    let cause = explanation(&file, 1)["cause"].to_string();
    assert!(cause.contains("150 ms behind") && !cause.contains("7 ms"), "{cause}");
}

/// With 1 ms per message, both gets are served at 3 ms, before either put is sent.
#[test]
fn lost_update_tells_the_read_that_missed_it() {
    let update = |client| json!({ "at": "0s", "client": client, "update": { "key": "K", "add": client, "via": "n1" } });
    let file = json!({
        "version": 2, "cluster": { "nodes": 3, "versioning": "newest_sibling" }, "network": { "within_region": "1ms" },
        "script": [update("ann"), update("bob")], "expect": ["no_lost_acknowledged_writes"],
    });
    assert_has_all(&explanation(&file, 1)["events"].to_string(), &["the read in", "does not see"]);
}

/// Retries give many puts a second timestamp, most of them without harm.
fn retried_puts() -> Json {
    json!({
        "version": 2, "store": "scylladb-6", "duration": "5s", "chaos": ["slow", "link", "cut"],
        "cluster": { "nodes": 4, "replication": { "r": "quorum", "w": "quorum" } },
        "network": { "within_region": { "exponential": { "mean": "2ms" } } },
        "clients": [{
            "name": "app", "count": 5, "arrival": { "closed": { "think": "10ms" } }, "keys": 1,
            "mix": { "get": 2, "put": 1 }, "timeout": "30ms", "retries": { "times": 2, "on": ["timeout"] },
        }],
        "expect": ["linearizable"],
    })
}

#[test]
#[ignore = "slow"]
fn steps_end_with_the_read_that_cannot_be_linearized() {
    let dir = folder(&[("a.json", &retried_puts().to_string())]);
    let run = dir.run_expecting("run a.json --chaos --seed 1", 1);
    let operation = run.split_once("operation app/").unwrap().1.split_whitespace().next().unwrap();
    let trace = dir.run_ok(&format!("trace a.json --chaos --seed 1 --kind operations --op app/{operation}"));
    let time_in = |text: &str| text.split_whitespace().find_map(|word| word.parse::<f64>().ok()).unwrap();

    let events = json_output(&dir, "check a.json --seeds 1..1")["explanation"]["events"].take();
    let last_step = events.as_array().unwrap().last().unwrap().as_str().unwrap();
    let span =
        time_in(trace.lines().next().unwrap())..=time_in(trace.lines().rfind(|line| line.contains("get")).unwrap());
    assert!(span.contains(&time_in(last_step)), "{last_step}\n{trace}");
}

#[test]
#[ignore = "slow"]
fn shrunk_client_groups_keep_the_store() {
    let dir = folder(&[("a.json", &retried_puts().to_string())]);
    dir.run_ok("shrink a.json --chaos --seed 1 -o small.json");
    assert_eq!(dir.json("small.json")["store"], "scylladb-6");
    dir.run_ok("run small.json");
}

#[test]
#[ignore = "slow"]
fn shrunk_client_group_with_another_driver_keeps_the_store() {
    let mut file = retried_puts();
    file["clients"][0]["failures_known"] = json!({ "by_effects": { "driver": "ideal" } });
    let dir = folder(&[("a.json", &file.to_string())]);
    dir.run_ok("shrink a.json --chaos --seed 1 --budget 1 -o small.json");
    assert_eq!(dir.json("small.json")["store"], "scylladb-6");
}

/// Ann's put reaches n2 and n3 after Bob's, and a power failure takes both puts from all nodes.
#[test]
fn write_lost_with_its_successor_is_not_blamed_on_timestamps() {
    let late = json!({ "write_request": { "n2": "150ms", "n3": "150ms" } });
    let file = json!({
        "version": 2, "store": "cassandra-4.1", "expect": ["read_your_writes"],
        "cluster": { "nodes": 3, "replication": { "r": 2, "w": 2 }, "hints": "off" },
        "script": [
            { "at": "100ms", "client": "ann", "put": { "key": "K", "value": "1", "via": "n1", "legs": late } },
            { "at": "200ms", "client": "bob", "put": { "key": "K", "value": "2", "via": "n1" } },
            { "at": "300ms", "for": "100ms", "crash": { "nodes": "all", "disk": "tail_lost" } },
            { "at": "3s", "client": "ann", "get": { "key": "K", "via": "n2" } },
        ],
    });
    let cause = explanation(&file, 1)["cause"].to_string();
    assert!(cause.contains("flush") && !cause.contains("timestamp"), "{cause}");
}

/// The second delete replaces the first, and its tombstones expire 1 s later.
#[test]
fn resurrection_tells_the_put_and_the_expiry_of_the_last_tombstone() {
    let delete =
        |at| json!({ "at": at, "client": "ann", "delete": { "key": "K", "via": "n1", "reaches": ["n1", "n2"] } });
    let file = json!({
        "version": 2, "settle": "1min", "expect": ["no_resurrected_deletes"], "network": { "within_region": "1ms" },
        "cluster": {
            "nodes": 3, "hints": "off", "anti_entropy": "off", "deletes": { "tombstone": { "keep": "1s" } },
        },
        "script": [
            { "at": "0s", "client": "ann", "put": { "key": "K", "value": "1", "via": "n1" } },
            delete("100ms"), delete("200ms"),
        ],
    });
    assert_has_all(&explanation(&file, 1)["events"].to_string(), &["At 0 ms ann's put", "At 1.201 s n1", "on n3"]);
}

/// Bob's second put has seen his first, which had not seen Ann's.
#[test]
fn cause_names_the_first_write_that_hid_the_missed_one() {
    let put =
        |at, client, value| json!({ "at": at, "client": client, "put": { "key": "K", "value": value, "via": "n1" } });
    let file = json!({
        "version": 2, "cluster": { "nodes": 3, "versioning": "vector_clock" }, "expect": ["read_your_writes"],
        "script": [
            put("0s", "ann", "1"), put("100ms", "bob", "2"), put("200ms", "bob", "3"),
            { "at": "300ms", "client": "ann", "get": { "key": "K" } },
        ],
    });
    assert_has_all(&explanation(&file, 1)["cause"].to_string(), &["K = 2", "K = 1"]);
}

/// Without a read before the other put, the retried put could simply be ordered last.
#[test]
fn repeated_write_tells_a_read_that_precedes_the_other_write() {
    let file = json!({
        "version": 2, "store": "cassandra-4.1", "duration": "5s", "settle": "10s", "expect": ["linearizable"],
        "cluster": { "nodes": 3, "replication": { "r": "quorum", "w": "quorum" } },
        "clients": [{
            "name": "a", "count": 3, "rate": "50/s", "keys": 1, "mix": { "get": 1, "put": 1 },
            "retries": 2, "timeout": "150ms",
        }],
        "chaos": ["crash", "pause", "slow", "cut", "link"],
    });
    let dir = folder(&[("a.json", &file.to_string())]);
    let events = json_output(&dir, "check a.json --seeds 7..7")["explanation"]["events"].to_string();
    let (read, other_write) = (events.find("get of k1").unwrap(), events.find("is sent via").unwrap());
    assert!(events.contains("retried") && read < other_write, "{events}");
}

/// n1 and n2 acknowledge the put and are wiped, so only n3 has it.
#[test]
fn divergence_tells_every_lost_copy_and_the_surviving_one() {
    let put = json!({ "key": "K", "value": "1", "via": "n1", "legs": { "write_request": { "n3": "50ms" } } });
    let file = json!({
        "version": 2, "settle": "1min", "expect": ["convergence"],
        "cluster": { "nodes": 3, "hints": "off", "anti_entropy": "off" },
        "script": [{ "at": "0s", "client": "ann", "put": put }, { "at": "1s", "wipe": ["n1", "n2"] }],
    });
    assert_has_all(&explanation(&file, 1)["events"].to_string(), &["n1 loses", "n2 loses", "on n3"]);
}

fn random_explanation(name: &str, seed: u64) -> Json {
    let dir = copy_fixtures(&["explanations"]);
    json_output(&dir, &format!("check {name}.json --seeds {seed}..{seed}"))["explanation"].take()
}

/// Other faults of these runs would cause the same violations. The traces show which ones did.
#[test]
#[ignore = "slow"]
fn steps_name_the_faults_of_the_original_run() {
    assert_has_all(&random_explanation("overlapping-joins", 21)["events"].to_string(), &["n5 joins"]);
    let events = random_explanation("held-write", 152)["events"].to_string();
    assert!(events.contains("At 4.811631 s") && !events.contains("At 3.672974 s"), "{events}");
    assert_has_all(&random_explanation("unwritten-hints", 1241)["events"].to_string(), &["At 542.486 ms"]);
    assert_has_all(&random_explanation("lost-hint", 1251)["events"].to_string(), &["At 3.156375 s", "link between n3"]);
}

#[test]
fn write_with_two_coordinators_tells_both_forwards() {
    assert_has_all(
        &random_explanation("forwarded-twice", 1151)["events"].to_string(),
        &["At 726.539 ms", "At 3.727133 s"],
    );
}

/// n3 returned the write to the first read, and lost it before the second.
#[test]
fn cause_names_the_replica_that_a_failed_write_had_reached() {
    assert_has_all(random_explanation("lost-after-read", 1131)["cause"].as_str().unwrap(), &["n3", "n5"]);
}

/// Neither violation recurs in a script. The times are those of the reads in the traces.
#[test]
fn steps_without_a_script_have_the_decisive_read_and_the_active_faults() {
    assert_has_all(&random_explanation("concurrent-updates", 181)["events"].to_string(), &["At 2.185285 s"]);
    assert_has_all(&random_explanation("retried-twice", 54)["events"].to_string(), &["At 3.448754 s", "link between"]);
}

/// n3 still has the tombstone of a later delete, but answers the read too late.
#[test]
fn cause_does_not_deny_a_tombstone_that_is_left() {
    let cause = random_explanation("tombstone-elsewhere", 191)["cause"].to_string();
    assert!(cause.contains("n1") && !cause.contains("tombstone"), "{cause}");
}

/// The read would miss the put without the crash of n3 too, but the put would have only one stand-in.
#[test]
fn steps_have_the_faults_behind_every_stand_in() {
    let file = json!({
        "version": 2, "expect": ["read_your_writes"], "keys": { "K": { "first": "n1" } },
        "cluster": {
            "nodes": 5, "ring": { "owners": ["n1", "n2", "n3", "n4", "n5"] }, "detector": "perfect",
            "replication": { "r": 1, "w": 3 },
        },
        "script": [
            { "at": "0s", "for": "200ms", "crash": "n2" },
            { "at": "0s", "for": "200ms", "crash": "n3" },
            { "at": "100ms", "client": "ann", "put": { "key": "K", "value": "1", "via": "n1" } },
            { "at": "210ms", "client": "ann", "get": { "key": "K", "via": "n2" } },
        ],
    });
    assert_has_all(&explanation(&file, 1)["events"].to_string(), &["crash of n2", "crash of n3"]);
}

#[test]
fn lost_update_tells_why_its_read_missed_the_write() {
    let update =
        |at, client, via| json!({ "at": at, "client": client, "update": { "key": "K", "add": client, "via": via } });
    let file = json!({
        "version": 2, "expect": ["no_lost_acknowledged_writes"], "network": { "within_region": "1ms" },
        "cluster": { "nodes": 3, "versioning": "last_write_wins", "replication": { "r": 1, "w": 2, "quorum": "strict" } },
        "script": [
            { "at": "0s", "for": "50ms", "cut": { "between": ["n1", "n3"] } },
            update("10ms", "ann", "n1"), update("60ms", "bob", "n3"),
        ],
    });
    assert_has_all(&explanation(&file, 1)["events"].to_string(), &["partition blocks", "to n3"]);
}

/// The level is ONE, and the joining n6 acknowledges in addition.
#[test]
fn pending_replica_brings_its_join_and_does_not_count_as_w() {
    let story = random_explanation("pending-replica", 1);
    assert_has_all(&story["events"].to_string(), &["n6 joins"]);
    assert_has_all(story["cause"].as_str().unwrap(), &["R = 2, W = 1"]);
}

/// In the trace, the first forward is lost, and the update is coordinated after one that was sent later.
#[test]
fn write_that_is_forwarded_again_tells_when_it_was_coordinated() {
    assert_has_all(&random_explanation("late-forward", 1)["events"].to_string(), &["At 877.018 ms", "At 981.089 ms"]);
}

/// The trace has 46 cuts before the violation. n1 has suspected n4 since 1.636 s, after the cut at 1.546 s.
#[test]
fn steps_stay_short_if_the_search_for_a_script_runs_out() {
    let story = random_explanation("chain-of-cuts", 3);
    assert_eq!(story["has_all_faults"], false);
    assert_has_all(&story["events"].to_string(), &["At 1.545969 s", "At 2.084547 s"]);
    assert!(story["events"].as_array().unwrap().len() < 15, "{story}");
}

/// Returns the steps of a stale read: n1 alone stores Ann's put, and her get goes to n2.
fn stale_read_steps(store: Json, w: Json, fault: Json) -> String {
    let put = json!({ "key": "K", "value": "1", "via": "n1", "reaches": ["n1"] });
    let file = json!({
        "version": 2, "store": store, "expect": ["read_your_writes"],
        "network": { "within_region": "1ms", "client": "1ms" },
        "cluster": { "nodes": 3, "replication": { "r": 1, "w": w, "quorum": "strict" }, "hints": "off" },
        "script": [
            fault,
            { "at": "10ms", "client": "ann", "put": put },
            { "at": "200ms", "client": "ann", "get": { "key": "K", "via": "n2", "reaches": ["n2"] } },
        ],
    });
    explanation(&file, 1)["events"].to_string()
}

#[test]
fn write_at_level_any_is_not_said_to_lack_an_acknowledgement() {
    let steps = stale_read_steps("cassandra-4.1".into(), "any".into(), Json::Null);
    assert!(steps.contains("acknowledged") && !steps.contains("no replica"), "{steps}");
}

#[test]
fn write_that_waits_at_a_paused_node_tells_the_pause() {
    let steps = stale_read_steps(Json::Null, 1.into(), json!({ "at": "0s", "for": "100ms", "pause": "n1" }));
    assert_has_all(&steps, &["pause of n1", "At 11 ms n1", "At 100 ms n1 coordinates"]);
}

/// The times are those of the get's two attempts in the trace.
#[test]
fn retried_read_tells_its_attempts() {
    assert_has_all(&random_explanation("retried-read", 531)["events"].to_string(), &["3.956303 s", "4.106303 s"]);
}

/// Bob's clock is 200 ms behind in all.
#[test]
fn cause_names_all_skews_of_one_clock() {
    let skew = |by| json!({ "at": "0s", "for": "1s", "skew": { "nodes": "client:bob", "by": by } });
    let file = json!({
        "version": 2, "store": "cassandra-4.1", "cluster": { "nodes": 3 }, "expect": ["no_lost_acknowledged_writes"],
        "script": [
            skew("-300ms"), skew("100ms"),
            { "at": "400ms", "client": "ann", "put": { "key": "K", "value": "1" } },
            { "at": "500ms", "client": "bob", "put": { "key": "K", "value": "2" } },
        ],
    });
    let story = explanation(&file, 1);
    for text in [&story["cause"], &story["events"]] {
        assert_has_all(&text.to_string(), &["300 ms behind", "100 ms ahead"]);
    }
}

/// In the trace, n2 counts its local response twice, and suspects no node.
#[test]
fn second_vnode_of_an_owner_is_no_stand_in() {
    let story = random_explanation("two-vnodes", 1);
    let write = story["events"][0].as_str().unwrap();
    assert!(write.contains("At 98.729 ms") && !write.contains("stand-in"), "{write}");
    assert_eq!(story["cause"].to_string().matches("n2").count(), 1, "{story}");
}

/// The times are those of the put's two coordinations in the trace.
#[test]
fn put_that_a_read_returns_twice_is_explained() {
    assert_has_all(&random_explanation("duplicate-sibling", 1)["events"].to_string(), &["4.422428 s", "4.572465 s"]);
}

/// The trace has the write's retransmissions, which arrive after its deadline.
#[test]
fn write_that_expires_in_transit_tells_its_arrival() {
    assert_has_all(&random_explanation("expired-in-transit", 1)["events"].to_string(), &["7.843565 s", "6.258387 s"]);
}

/// n1 serves the read from its table. It also has the put as a hint for n3.
#[test]
fn replica_that_also_has_a_hint_is_the_source_of_a_resurrection() {
    assert_has_all(random_explanation("stored-and-hinted", 14372)["cause"].as_str().unwrap(), &["n1 missed"]);
}

/// Bob's delete has not seen Ann's put, but gets a higher counter from the same coordinator.
#[test]
fn write_that_a_clock_hides_explains_a_read_that_is_not_stale() {
    let file = json!({
        "version": 2, "cluster": { "nodes": 3, "versioning": "vector_clock" }, "expect": ["linearizable"],
        "script": [
            { "at": "0s", "client": "ann", "put": { "key": "K", "value": "1", "via": "n1" } },
            { "at": "100ms", "client": "bob", "delete": { "key": "K", "via": "n1" } },
            { "at": "200ms", "client": "bob", "get": { "key": "K" } },
        ],
    });
    assert_has_all(&explanation(&file, 1)["cause"].to_string(), &["bob's delete", "ann's put", "vector clock"]);
}

/// In the trace, both updates go through n1, and the write is lost with unlimited clocks too.
#[test]
fn collision_of_truncated_clocks_is_not_blamed_on_truncation() {
    let story = random_explanation("truncated-collision", 67);
    assert!(!story["cause"].to_string().contains("truncat"), "{story}");
}

/// In the trace, two leaves are complete on n4 at 4.18 s, and on n5 only at 5.03 s.
#[test]
fn cause_names_the_coordinator_with_the_earlier_ring() {
    assert_has_all(random_explanation("earlier-ring", 21)["cause"].as_str().unwrap(), &["n5 still"]);
}

/// In a script with few requests, earlier cuts leave the same suspicions. The times are those of the cut and the hint
/// in the trace.
#[test]
#[ignore = "slow"]
fn steps_have_the_fault_that_began_a_suspicion() {
    assert_has_all(
        &random_explanation("stale-suspicion", 413)["events"].to_string(),
        &["At 709.733 ms", "At 865.384 ms"],
    );
}

/// n2 has replaced the put's first version. A cut keeps the second from it, and only R = 1 hides that.
#[test]
fn fate_of_first_version_does_not_explain_a_missed_retry() {
    let story = random_explanation("missed-retry", 14742);
    assert_has_all(story["cause"].as_str().unwrap(), &["R = 1"]);
}

/// lock/3's put is coordinated again too, but comes first both times. In the trace, lock/2's put is the next.
#[test]
fn repeated_write_names_the_write_that_had_replaced_it() {
    assert_has_all(random_explanation("two-repeated-writes", 199)["cause"].as_str().unwrap(), &["lock/1", "lock/2"]);
}

/// The replicas apply the delete beside a concurrent put.
#[test]
fn delete_without_a_tombstone_is_not_called_superseded() {
    let events = random_explanation("removed-beside-sibling", 860)["events"].to_string();
    assert!(events.contains("At 3.853417 s") && !events.contains("superseded"), "{events}");
}

/// n4 still has the tombstone of files/3's delete, but no node has those of files/1's.
#[test]
#[ignore = "slow"]
fn resurrection_tells_the_delete_whose_tombstones_are_gone() {
    assert_has_all(&random_explanation("two-deletes", 735)["events"].to_string(), &["files/1's delete"]);
}

/// The checker's cause is `clock_collision`. A retry later gives one of the writes another clock.
#[test]
fn collision_is_judged_by_the_versions_that_collided() {
    let story = random_explanation("collision-then-retry", 40);
    assert!(!story["cause"].to_string().contains("truncat"), "{story}");
}

/// In the trace, n2 delivers the hint for n5. n1 has an older one, for n4.
#[test]
#[ignore = "slow"]
fn resurrection_names_the_holder_of_the_delivered_hint() {
    assert_has_all(random_explanation("two-old-hints", 240)["cause"].as_str().unwrap(), &["n2", "hint"]);
}

/// All owners have the write, so no R or W is to blame.
#[test]
fn read_from_stand_ins_alone_is_blamed_on_them() {
    assert_has_all(random_explanation("only-a-stand-in", 7001)["cause"].as_str().unwrap(), &["stand-in"]);
}

/// In the trace, n2 overwrites the only copy at 2.450309 s. n1 never stores the write, and ignores it at 5.450415 s.
#[test]
fn loss_is_told_where_the_last_copy_is_dropped() {
    let events = random_explanation("late-retransmission", 1)["events"].to_string();
    assert!(events.contains("At 2.450309 s n2") && !events.contains("At 5.450415 s"), "{events}");
}

/// In the trace, n2 and n3 lose power at 428.048 ms, before they flush the tombstone.
#[test]
fn resurrection_says_why_no_tombstone_was_left() {
    assert_has_all(random_explanation("unflushed-tombstones", 1)["cause"].as_str().unwrap(), &["n2", "n3", "flushing"]);
}

/// In the trace, the client sends the put to n1, which forwards it to n4.
#[test]
fn node_that_forwarded_a_write_is_not_said_to_miss_it() {
    assert_has_all(&random_explanation("forwarding-stand-in", 1)["events"].to_string(), &["n1 only forwards"]);
}
