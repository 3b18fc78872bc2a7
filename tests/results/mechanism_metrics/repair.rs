//! Tests that the metrics of repair and of the other mechanisms measure what their labels say.

use dynamo_sim_core::measure::humanize::{compact_number, precise_percent, with_commas};
use serde_json::Value as Json;

use super::{column_values, number_before, page_data, topic_line};
use crate::common::{Folder, copy_fixtures, one_line};

const LIGHT_LOAD: &str = "--set clients.0.rate=50/s --set clients.0.keys=500";

struct Run {
    place: Folder,
    screen: String,
    summary: Json,
}

impl Run {
    fn new(command: &str) -> Run {
        let place = copy_fixtures(&["repair"]);
        let screen = place.run_ok(&format!("{command} -o out"));
        Run { summary: place.json("out/summary.json"), place, screen }
    }

    #[track_caller]
    fn metric(&self, column: &str) -> f64 {
        self.summary["metrics"][column].as_f64().unwrap_or_else(|| panic!("no {column}: {}", self.screen))
    }

    fn line(&self, topic: &str) -> String {
        topic_line(&self.screen, topic)
    }
}

#[test]
fn keys_still_being_repaired_are_not_shown_as_zero() {
    let axis = "--set cluster.anti_entropy.every=1min --axis cluster.anti_entropy=on,off";
    let run = Run::new(&format!("sweep wipe.json --seeds 1 --set clients.0.rate=100/s {axis}"));
    let keys: u64 = run.place.table("out/runs.csv")[0]["divergent_keys.end"].parse().unwrap();
    assert!(keys > 0);
    assert!(run.screen.contains(&format!("{} (repair in progress)", with_commas(keys))), "{}", run.screen);
}

#[test]
fn harms_of_unchecked_runs_are_not_shown_as_zero() {
    let options = "--set cluster.anti_entropy=off --axis measure.judge=true,false";
    let run = Run::new(&format!("sweep wipe.json --seeds 1 {LIGHT_LOAD} {options}"));
    let page = page_data(&run.place, "out");
    let columns = page["seen"]["columns"].as_array().unwrap();
    let cells = columns.iter().find(|column| column["name"] == "divergent keys").unwrap()["cells"].as_array().unwrap();
    assert_eq!(cells.last().unwrap(), "–");
}

/// A disk that is 1 % slower delays no write by more than milliseconds, but the next flush is seconds away.
#[test]
fn sync_time_excludes_the_wait_for_a_flush() {
    let run = Run::new(&format!("run cas-slow.json {LIGHT_LOAD} --set script.0.slow.storage=1.01 --set expect=[]"));
    assert!(run.metric("sync.time_ms") < 10.0);
    let durable = format!("{} s", compact_number(run.metric("recovery.time_ms") / 1e3));
    assert!(!run.screen.contains(&durable), "{}", run.screen);
    run.place.assert_exit("report out --text --details", 0, &[&durable]);
}

#[test]
fn writes_in_flight_at_end_count_as_in_sync() {
    let run = Run::new("run scy-regions.json");
    assert!(run.metric("divergent_keys.end") > 0.0);
    assert_eq!(run.summary["replicas"]["state"], "caught_up");
    assert_eq!(run.summary["replicas"]["keys_behind"], 0);
}

/// The node restarts 45 s into the 60 s run. At the end, 15 s later, hints for it are still pending.
#[test]
fn terminal_and_page_show_the_same_replica_status() {
    let run = Run::new("run cas-crash.json");
    assert_eq!(run.summary["replicas"]["state"], "catching_up");
    assert!((run.summary["replicas"]["elapsed_ms"].as_f64().unwrap() - 15_000.0).abs() < 10.0);
    let page = page_data(&run.place, "out");
    let status = page["replicas"].as_str().unwrap();
    assert_eq!(number_before(status, "keys"), run.metric("divergent_keys.end"));
    assert!(one_line(&run.screen).contains(status), "{}", run.screen);
}

/// With a strict W=3, every acknowledged write is on all owners. Only failed writes diverge.
#[test]
fn sync_time_of_a_sweep_covers_acknowledged_writes() {
    let axis = "--set w=3 --axis cluster.replication.quorum=sloppy,strict";
    let run = Run::new(&format!("sweep crash.json --seeds 1 {LIGHT_LOAD} {axis}"));
    let times = column_values(&run.summary, "mechanisms", "sync.time");
    assert!(times[0] > 0.0 && times[1] == 0.0, "{times:?}");
    crate::common::assert_line(&run.screen, &["strict", " 0 s"]);
}

#[test]
fn siblings_fall_as_more_replicas_are_read() {
    let load = r#"--set clients.0.mix={"get":9,"update":1} --set clients.0.rate=60/s --set clients.0.keys=200"#;
    let run = Run::new(&format!("sweep dyn-cut.json --seeds 1 --axis r=1,3 {load} --set expect=[] --show clocks"));
    let siblings = column_values(&run.summary, "columns", "siblings.when_found");
    assert!(siblings[0] > siblings[1] && siblings[1] >= 1.0, "{siblings:?}");
}

/// Riak hands off only after the load. Every hint is then delivered or has been replaced.
#[test]
fn hints_delivered_during_settle_are_counted() {
    let run = Run::new(&format!("run riak-crash.json {LIGHT_LOAD} --set settle=10min --show hints"));
    let remaining = run.metric("hints.created") - run.metric("hints.replaced");
    assert!(remaining > 0.0 && run.metric("hints.delivered") == 0.0);
    assert_eq!(column_values(&run.summary, "columns", "hints.total.delivered"), [remaining]);
    assert!(!run.screen.contains("in settle"), "{}", run.screen);
}

/// The wiped node needs the same keys however often anti-entropy runs. So the total traffic varies far less between the
/// settings than the anti-entropy period does.
#[test]
fn merkle_traffic_includes_repair_during_settle() {
    let run = Run::new("run merkle-period.json --seeds 1 --set clients.0.rate=50/s --set settle=2min");
    let bytes = column_values(&run.summary, "mechanisms", "anti_entropy.total.bytes");
    assert!(bytes[0] < 3.0 * bytes[2], "{bytes:?}");
}

#[test]
fn request_imbalance_excludes_the_time_of_a_join() {
    let run = Run::new(&format!("run cas-join.json {LIGHT_LOAD} --show ring"));
    let before = run.summary["windows"]["before"]["load.max_over_mean"].as_f64().unwrap();
    assert!((column_values(&run.summary, "columns", "imbalance.requests")[0] - before).abs() < 1e-6);
}

/// A node holds at most one of a key's three copies, so twice the tokens give it less than twice the load.
#[test]
fn each_imbalance_names_its_own_node() {
    let run = Run::new("run capacity.json --set duration=2s");
    let ring = run.line("ring");
    let (by_load, by_capacity) = ring.split_once("capacity").unwrap();
    assert!(by_load.contains("(big") && by_capacity.contains("(small"), "{ring}");
    assert_eq!(
        number_before(by_capacity, "times").to_string(),
        compact_number(run.metric("load_per_capacity.max_over_mean"))
    );
}

#[test]
fn stand_in_warning_agrees_with_the_quorum_line() {
    let run = Run::new("run hedge.json --where hedge=off --seed 1");
    let warning = run.screen.lines().find(|line| line.starts_with("  note") && line.contains("stand-ins")).unwrap();
    assert!(warning.contains(&precise_percent(run.metric("stand_ins.fraction"))), "{warning}");
}

#[test]
fn detection_reports_fraction_of_nodes_that_noticed() {
    let run = Run::new(&format!("run cas-crash.json {LIGHT_LOAD} --set script.0.for=20s"));
    let during_crash = run.metric("suspicions.crashed") - run.metric("suspicions.after_fault");
    assert!(0.0 < during_crash && during_crash < 5.0, "{}", run.screen);
    assert_eq!(number_before(&run.line("gossip"), "%"), 100.0 * during_crash / 5.0);
}

/// Each of the two other nodes suspects the paused one once while it is paused.
#[test]
fn suspicions_after_a_pause_are_counted_separately() {
    let gossip = Run::new("run dyn-pause3.json --set duration=30s").line("gossip");
    assert_eq!(number_before(&gossip, "suspicions") - number_before(&gossip, "began after"), 2.0);
}

#[test]
fn pending_hints_do_not_contradict_the_drain_time() {
    let run = Run::new("run dyn-crash.json --set network.loss=0.001");
    let hints = run.line("hints");
    assert_eq!(number_before(&hints, "pending"), run.metric("hints.pending"));
    assert!(run.metric("hints.drain_time_ms") > 0.0 && !hints.contains("none left"), "{hints}");
}

/// Whether the Merkle tree's depth is odd or even decides which node sends its keys first. It does not change how many
/// keys the crashed node has missed (keys sent minus unneeded keys).
#[test]
fn merkle_line_has_bytes_and_unneeded_keys() {
    let options = format!("{LIGHT_LOAD} --set duration=40s --set cluster.hints=off --set cluster.read_repair=off");
    let [odd, even] = [9, 10].map(|depth| {
        let run = Run::new(&format!("run crash.json {options} --set cluster.anti_entropy.depth={depth}"));
        assert_eq!(number_before(&run.line("merkle"), " B "), run.metric("anti_entropy.total.bytes"));
        run.metric("anti_entropy.total.keys") - run.metric("anti_entropy.total.unneeded")
    });
    assert!(odd > 0.0 && (odd - even).abs() <= 0.02 * odd, "{odd} and {even}");
}

/// While the owner is down, the other two owners have every write, so only stand-ins are stale.
#[test]
fn quorum_line_counts_repairs_of_stand_ins() {
    let run = Run::new("run read-repair.json --set cluster.hints=off --set cluster.anti_entropy=off --details");
    let during = run.summary["windows"]["during"]["read_repair.writes"].as_f64().unwrap();
    let to_stand_ins = number_before(&run.line("quorum"), "to stand-ins");
    assert!((to_stand_ins - during).abs() < 0.1 * during, "{to_stand_ins} and {during}");
}

#[test]
fn unsent_hints_stall_sync() {
    let options = "--set cluster.anti_entropy=off --set cluster.hints.scan_every=never";
    assert_eq!(Run::new(&format!("run crash.json {LIGHT_LOAD} {options}")).summary["replicas"]["state"], "stalled");
}
