//! Tests that drill results match values calculated from formulas.

use serde_json::Value as Json;

use super::{assert_near, cluster, scenario_folder};
use crate::common::{Folder, assert_has_all};

const MIB: f64 = 1_048_576.0;
const AT_ALL: &str = "--set cluster.replication.r=all --set cluster.replication.w=all";

/// The results of one drill, run together with a short baseline.
struct DrillRun {
    folder: Folder,
    output: String,
}

fn drill(scenario: &Json, arguments: &str) -> DrillRun {
    let folder = scenario_folder(scenario);
    DrillRun { output: folder.assert_exit(&format!("drill x.json none=1s {arguments} -o out"), 0, &[]), folder }
}

impl DrillRun {
    fn metric(&self, column: &str) -> f64 {
        self.folder.table("out/runs.csv")[1][column].parse().expect("it is a number")
    }

    /// Returns the ratio of the columns `part` and `whole` for each region, during the fault.
    fn ratios_by_region(&self, part: &str, whole: &str) -> Vec<f64> {
        let rows = self.folder.table("out/regions.csv").into_iter();
        let number = |cell: &String| cell.parse::<f64>().expect("it is a number");
        let during = rows.filter(|row| row["setting"] == "1" && row["window"] == "during");
        during.map(|row| number(&row[part]) / number(&row[whole])).collect()
    }
}

#[test]
fn rack_down_leaves_two_of_three_replicas() {
    let scenario = cluster(&["east"], 100, 1_000);
    // A few of the 6,000 operations go to an unresponsive node before the driver avoids it.
    assert!(drill(&scenario, "rack-down").ratios_by_region("failed", "operations")[0] < 10.0 / 6_000.0);
    assert_eq!(drill(&scenario, &format!("rack-down {AT_ALL}")).ratios_by_region("failed", "operations"), [1.0]);
}

#[test]
fn node_down_affects_half_the_keys_of_six_nodes() {
    let run = drill(&cluster(&["east"], 100, 10_000), &format!("node-down {AT_ALL}"));
    assert_near("failed", run.ratios_by_region("failed", "operations")[0], 3.0 / 6.0, 0.05);
}

/// Checks the fraction of stale reads during a 60 s partition between two regions. A read is stale if its key was
/// written since the partition began, and the last such write was on the other side.
fn assert_partition_stale_reads(rate: u32, keys: u32) {
    let shares = drill(&cluster(&["east", "west"], rate, keys), "region-cut").ratios_by_region("stale", "reads");
    let x = f64::from(rate) / 2.0 * 60.0 / f64::from(keys);
    let expected = (1.0 - (1.0 - dynamo_sim_core::kernel::exp(-x)) / x) / 2.0;
    assert_near("stale", (shares[0] + shares[1]) / 2.0, expected, 0.05);
}

#[test]
#[ignore = "slow"]
fn partition_makes_a_third_of_reads_stale() {
    assert_partition_stale_reads(200, 2_000);
}

#[test]
#[ignore = "too slow for CI: takes half a minute"]
fn partition_stale_reads_match_formula_for_any_key_count() {
    assert_partition_stale_reads(1_000, 10_000);
    assert_partition_stale_reads(1_000, 300_000);
}

fn assert_long_outage(regions: &[&str], rate: u32, data: &str, window_s: u32) -> DrillRun {
    let set = format!("--set cluster.data={data} --set cluster.hints.window={window_s}s");
    let run = drill(&cluster(regions, rate, 10_000), &format!("long-outage {set}"));
    // Half of the operations are writes, and the node owns half of their keys. Hints are stored only during the hint
    // window, which is 3/4 of the outage, so a third as many writes get no hint.
    let hints = f64::from(rate) / 4.0 * f64::from(window_s);
    assert_near("hints", run.metric("hints.created"), hints, 0.05);
    assert_near("without a hint", run.metric("hints.past_window"), hints / 3.0, 0.05);
    // Recovery lasts until the node with the most hints has sent them. That is a ring neighbour, which shares two of
    // the failed node's three ranges, and coordinates half of the writes to them that come from its region. Each hint
    // has 1 kB, and is sent at 1 MiB/s divided by the number of the sender's peers.
    let (held, peers) = (hints * (2.0 / 3.0) / 2.0 / regions.len() as f64, (6 * regions.len() - 1) as f64);
    assert_near("recovery", run.metric("recovered.after_ms") / 1e3, held * 1e3 / (MIB / peers), 0.15);
    assert_eq!(run.metric("divergent_keys.end"), 0.0, "the repair has run");
    run
}

#[test]
#[ignore = "slow"]
fn outage_beyond_hint_window_needs_hints_and_repair() {
    assert_long_outage(&["east"], 1_000, "10GB", 5_400);
}

#[test]
#[ignore = "too slow for CI: takes a minute"]
fn four_hour_outage_hint_backlog_matches_formula() {
    let DrillRun { output: said, .. } = assert_long_outage(&["east", "west"], 20_000, "1320GB", 10_800);
    assert_has_all(&said, &["18 million writes", "no hint", "9.8 d"]);
}

#[test]
#[ignore = "slow"]
fn added_node_streams_a_third_of_rack_data() {
    let run = drill(&cluster(&["east"], 100, 1_000), "add-node --set cluster.data=1320GB");
    assert_near("bytes", run.metric("movement.bytes"), 440e9, 0.05);
    assert_near("time", run.metric("movement.time_ms") / 1e3, 440e9 / 2.0 / (24.0 * MIB), 0.05);
    assert_eq!(run.folder.table("out/runs.csv")[1]["get.latency.p50_ms"], "", "a sample has no queues");
}

/// The 200 reads during the 4 s pause are too few for the P99 metric, but the table must still show their latency. Half
/// of them wait for the paused node, up to the client timeout of 2 s.
#[test]
fn table_shows_pause_latency_despite_few_reads() {
    let mut scenario = cluster(&["east"], 100, 1_000);
    scenario["cluster"]["replication"]["r"] = "all".into();
    let run = drill(&scenario, "node-pause=4s");
    let row = run.output.split_once("node-pause n1 4 s").expect("it has a row").1;
    let mut numbers = row.split_whitespace().take(8).filter_map(|cell| cell.replace(',', "").parse::<f64>().ok());
    assert!(numbers.any(|ms| (1_700.0..=2_000.0).contains(&ms)), "{row}");
}
