//! Compares hedges, queues, retries and admission limits with closed forms. Service times are exponential with a mean
//! of 1 ms, and S(t) = exp(−t) is the probability of taking longer than t.

use serde_json::json;

use super::{Estimate, Runs, scenario};

/// P(T > t) = S(t) S(t − d), and the added load is S(d). Once both requests are sent, each is equally likely to win.
#[test]
#[ignore = "slow"]
fn a_hedge_at_the_95th_percentile_cuts_the_tail_for_5_percent_more_requests() {
    let runs = Runs::of(&scenario(3, json!("unlimited"), 1_100), &[("clients.users.hedge", "2996us")]);
    runs.estimate("get.latency.mean").is(0.975);
    runs.estimate("get.latency.p99").is(3.800);
    runs.estimate("get.latency.p999").is(4.952);
    runs.estimate("get.tries").is(1.05);
    runs.share("hedges.sent").is(0.05);
    runs.share("hedges.won").is(0.025);
}

#[test]
fn a_hedge_can_follow_a_percentile_of_the_gets() {
    let hedge = r#"{ "percentile": 0.9, "every": "500ms" }"#;
    let share = Runs::of(&scenario(3, json!("unlimited"), 400), &[("clients.users.hedge", hedge)]).share("hedges.sent");
    assert!((0.09..=0.11).contains(&share.mean), "{share:?}");
}

/// P(T ≤ t) = F(t)² + 2 F(t) S(t) F(t − d).
#[test]
#[ignore = "slow"]
fn a_coordinator_that_asks_a_third_replica_late_cuts_the_tail_of_two() {
    let reads = r#"{ "ask": "needed", "hedge": "5296us" }"#;
    let set = [("cluster.replication.n", "3"), ("cluster.replication.r", "2"), ("cluster.reads", reads)];
    let runs = Runs::of(&scenario(3, json!("unlimited"), 1_100), &set);
    runs.estimate("get.latency.p999").is(6.449);
    runs.estimate("reads.hedged").is(0.01);
}

/// M/M/1/K refuses a fraction (1 − ρ) ρ^K / (1 − ρ^(K+1)). K includes the request in service.
#[test]
#[ignore = "slow"]
fn a_queue_with_room_for_ten_refuses_as_its_closed_form_says() {
    for (rate, refused, mean) in [(1_200, 0.1926, 6.926), (900, 0.0508, 4.647)] {
        let runs = Runs::of(&scenario(1, json!(1), rate), &[("cluster.storage.queue.limit", "9")]);
        runs.share("queue.refused").is(refused);
        runs.share("get.failures.too_few_replicas").is(refused);
        runs.estimate("get.latency_ok.mean").is(mean);
    }
}

const OVERLOADED: [(&str, &str); 3] = [("clients.users.timeout", "1s"), ("warmup", "0s"), ("duration", "10s")];

/// The wait grows by ρ − 1 seconds per second, so it exceeds the timeout T after T / (ρ − 1).
#[test]
#[ignore = "slow"]
fn an_unbounded_queue_at_120_percent_load_times_out_every_request_after_five_seconds() {
    let runs = Runs::of(&scenario(1, json!(1), 1_200), &OVERLOADED);
    Estimate::of("seconds of success", runs.values("get.success").iter().map(|share| 10.0 * share).collect()).is(5.0);
}

/// The worker is always busy with requests whose clients are still waiting, so a fraction 1/ρ succeeds.
#[test]
fn requests_that_expire_in_the_queue_leave_the_worker_to_those_that_can_succeed() {
    let set = [("clients.users.timeout", "1s"), ("cluster.storage.queue.expire_after", "50ms")];
    let runs = Runs::of(&scenario(1, json!(1), 1_200), &set);
    runs.estimate("get.success").is(1.0 / 1.2);
    runs.share("queue.expired").is(0.2 / 1.2);
    assert!(runs.values("queue.wait.max").iter().all(|wait| (49.0..=50.0).contains(wait)));
}

/// Simulates gets that take no time and fail with probability `chance`.
fn failing(chance: f64, retries: &str) -> Runs {
    let mut scenario = scenario(1, json!(1), 200);
    scenario["script"] = json!([{ "at": "0s", "disk_error": { "nodes": "n1", "on": "read", "chance": chance } }]);
    Runs::of(&scenario, &[("cluster.storage.read", "0s"), ("clients.users.retries", retries)])
}

/// With failure probability f and k retries, the mean number of attempts is (1 − f^(k+1)) / (1 − f).
#[test]
fn three_retries_of_requests_that_fail_half_of_the_time_make_1_875_tries() {
    let runs = failing(0.5, "3");
    runs.estimate("get.tries").is(1.875);
    runs.estimate("get.success").is(15.0 / 16.0);
}

#[test]
fn a_retry_budget_limits_retries_to_its_ratio_of_requests() {
    let runs = failing(1.0, r#"{ "times": 3, "budget": { "ratio": 0.2 } }"#);
    assert!(runs.values("get.tries").iter().all(|tries| (tries - 1.2).abs() < 0.001), "{:?}", runs.values("get.tries"));
    runs.share("retries.denied").is(1.0);
}

/// The backoffs are 10, 20 and 30 ms. Without a cap, the mean decorrelated waits are 20, 35 and 57.5 ms.
#[test]
#[ignore = "slow"]
fn each_jitter_has_its_mean_wait() {
    for (jitter, cap, mean) in
        [("none", "30ms", 60.0), ("equal", "30ms", 45.0), ("full", "30ms", 30.0), ("decorrelated", "1s", 112.5)]
    {
        let retries = json!({ "times": 3, "backoff": { "base": "10ms", "cap": cap, "jitter": jitter } });
        failing(1.0, &retries.to_string()).estimate("get.latency.mean").is(mean);
    }
}

/// M/M/4 at 3 erlangs: Erlang's C formula gives the fraction that waits, for a mean of 1 / (4 − 3) ms.
#[test]
#[ignore = "slow"]
fn an_admission_limit_of_four_behaves_as_an_m_m_4_queue() {
    let runs = Runs::of(&scenario(1, json!("unlimited"), 3_000), &[("cluster.coordination.admission.limit", "4")]);
    runs.share("admission.waited").is(0.5094);
    runs.estimate("admission.wait.mean").is(1.0);
    runs.estimate("get.latency.mean").is(1.5094);
    runs.estimate("admission.utilization").is(0.75);
}

/// Erlang's B formula: (3⁴/4!) / Σ 3ᵏ/k!.
#[test]
#[ignore = "slow"]
fn without_a_queue_a_coordinator_refuses_as_a_loss_system_does() {
    let set = [("cluster.coordination.admission", r#"{ "limit": 4, "queue": 0 }"#)];
    let runs = Runs::of(&scenario(1, json!("unlimited"), 3_000), &set);
    runs.share("admission.refused").is(0.2061);
    runs.share("get.failures.no_coordinator").is(0.2061);
    runs.estimate("get.latency_ok.mean").is(1.0);
}

/// Reads form an M/M/4 queue at 3 erlangs, as above. Writes form an M/M/2 queue at 1.2 erlangs, where 45 % wait for a
/// mean of 1 / (2 − 1.2) ms.
#[test]
#[ignore = "slow"]
fn each_stage_is_an_m_m_c_queue_of_its_own() {
    let mut mixed_load = scenario(1, json!(4), 4_200);
    mixed_load["clients"][0]["mix"] = json!({ "get": 3_000, "put": 1_200 });
    let set = [
        ("cluster.versioning", "last_write_wins"),
        ("cluster.storage.workers_per", "stage"),
        ("cluster.storage.write_workers", "2"),
        ("cluster.storage.write", r#"{ "exponential": { "mean": "1ms" } }"#),
    ];
    let runs = Runs::of(&mixed_load, &set);
    runs.estimate("get.latency.mean").is(1.5094);
    runs.estimate("put.latency.mean").is(1.5625);
    runs.estimate("storage.utilization").is(0.75);
}
