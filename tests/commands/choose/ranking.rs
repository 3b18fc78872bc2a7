//! Tests that `choose --by` finds the smallest value of an axis that meets the bounds.

use dynamo_sim::{Fit, Scenario};

use crate::common::{assert_has_all, assert_line};
use crate::expectations::{bound_scenario, cluster_sizes_fixture};

#[test]
#[ignore = "slow"]
fn by_nodes_finds_smallest_cluster_that_meets_bound() {
    // A get uses two live disks for 0.3 ms, and a put up to three for 0.1 ms. So 20,000 operations per second keep at
    // least 9.6 disks busy, and each node has four.
    let scenario = bound_scenario("how-many-nodes").overrides(
        [
            ("cluster.storage.workers", "4"),
            ("warmup", "100ms"),
            ("duration", "300ms"),
            ("clients.app.keys.uniform.count", "500"),
            ("sweep.axes.nodes.values", "[12, 3, 6]"),
        ]
        .map(|(path, value)| (path.into(), value.into())),
    );
    let scenario = scenario.require("get.latency.p90<10ms").expect("it is a bound").budget(6);
    let answer = scenario
        .clone()
        .rank_by("nodes")
        .and_then(|ranked| ranked.choose())
        .expect("it runs")
        .answer()
        .expect("it is chosen");
    let verdicts: Vec<_> =
        answer.settings.iter().map(|setting| (&setting.name[..], setting.fit, setting.seeds)).collect();
    assert_eq!(verdicts, [("nodes=6", Fit::Meets, 6), ("nodes=12", Fit::Undecided, 5), ("nodes=3", Fit::Fails, 5)]);
    assert_eq!(answer.choice().map(|choice| choice.name.as_str()), Some("nodes=6"));
    assert_has_all(&answer.statement, &["6 nodes", "minimum"]);
    assert!(answer.settings[1].is_unconfirmed());
    let error_text = |ranked: Result<Scenario, dynamo_sim::Error>| ranked.expect_err("it is no order").to_string();
    assert!(error_text(scenario.clone().rank_by("node")).contains("did you mean `nodes`"));
    let loads = scenario.axis("rate", "clients.app.arrival.open.rate", ["1/s", "2/s"]).expect("it is a field");
    assert_has_all(&error_text(loads.rank_by("rate")), &["load", "--by"]);
}

#[test]
fn by_workers_ranks_unlimited_above_every_number() {
    let axis = r#"sweep.axes=[{"name":"workers","path":"cluster.storage.workers","values":["unlimited",4,2]}]"#;
    let command = format!(
        "choose sizes.json --set {axis} --set duration=200ms --by workers --require get.latency.p50<50ms --budget 5"
    );
    assert_line(&cluster_sizes_fixture().run_expecting(&command, 0), &["✓ 2 workers", "minimum"]);
}
