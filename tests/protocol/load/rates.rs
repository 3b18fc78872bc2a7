//! Tests that rates are computed over the time in which clients were active.

use serde_json::{Value as Json, json};

use super::{fixture, run_passing};

fn rate_expectation(metric: &str, per_second: u32) -> Json {
    json!({ "metric": metric, "close_to": format!("{per_second}/s"), "within": "0.5%" })
}

/// Four sessions each do one read at a time, so reads of `ms` milliseconds give 4,000 / `ms` reads per second.
#[test]
fn fixed_count_closed_loop_reports_disk_bound_rate() {
    let mut scenario = fixture("a-fixed-number-of-operations");
    for ms in [2, 8] {
        scenario["cluster"]["storage"]["read"] = json!(format!("{ms}ms"));
        scenario["expect"] =
            json!(["get.rate", "get.throughput", "ops.goodput"].map(|metric| rate_expectation(metric, 4_000 / ms)));
        run_passing(&scenario);
    }
}

/// The groups do 4,000 reads in the first 2 s, 200 from 1 s to 3 s, and 200 from 10 s to 12 s. That is 4,400 reads in
/// the 5 s during which some group is active.
#[test]
fn rates_use_union_of_group_active_times() {
    let mut scenario = fixture("a-fixed-number-of-operations");
    let group = |name, start, stop| json!({ "name": name, "start": start, "stop": stop, "mix": { "get": 1 }, "arrival": { "open": { "rate": "100/s", "spacing": "even" } } });
    scenario["clients"] = json!([scenario["clients"][0], group("early", "1s", "3s"), group("late", "10s", "12s")]);
    scenario["windows"] = json!({ "end": { "from": "11s", "to": "20s" }, "idle": { "from": "5s", "to": "6s" } });
    scenario["expect"] = json!([
        rate_expectation("get.throughput", 4_400 / 5),
        { "metric": "get.throughput", "client": "app", "close_to": "2000/s", "within": "0.5%" },
        { "metric": "get.rate", "client": "late", "close_to": "100/s", "within": "0.5%" },
        { "metric": "get.rate", "window": "end", "close_to": "100/s", "within": "1.5%" },
        { "metric": "get.rate", "window": "idle", "equals": "0/s" },
        { "property": "metrics_match_history" }
    ]);
    run_passing(&scenario);
}

/// A read takes 2 ms, so a single worker completes only 500 of the 1,000 reads offered per second.
#[test]
fn backlog_lowers_throughput_but_not_offered_rate() {
    for (limit, value) in [("stop", json!("400ms")), ("operations", json!(100))] {
        let mut scenario = fixture("a-fixed-number-of-operations");
        scenario["cluster"]["storage"]["workers"] = json!(1);
        scenario["cluster"]["replication"] = json!({ "quorum": "strict" });
        scenario["clients"][0]["arrival"] = json!({ "open": { "rate": "1000/s", "spacing": "even" } });
        scenario["clients"][0][limit] = value;
        scenario["expect"] = json!([rate_expectation("get.rate", 1_000), rate_expectation("get.throughput", 500)]);
        run_passing(&scenario);
    }
}
