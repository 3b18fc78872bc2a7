//! Compares hedges, queues, retries and admission limits with closed forms. Service times are exponential with a mean
//! of 1 ms, and S(t) = exp(−t) is the probability of taking longer than t.

use serde_json::json;

use super::{Estimate, Runs, scenario};

/// With a hedge after d = 2.996 ms (the P95), the latency T has P(T > t) = S(t) S(t − d), and a fraction S(d) = 5 % of
/// the gets is hedged. Once both requests are sent, each is equally likely to win.
#[test]
#[ignore = "slow"]
fn p95_hedge_cuts_tail_for_5_percent_more_requests() {
    let runs = Runs::simulate(&scenario(3, json!("unlimited"), 1_100), &[("clients.users.hedge", "2996us")]);
    runs.estimate("get.latency.mean").assert_close_to(0.975);
    runs.estimate("get.latency.p99").assert_close_to(3.800);
    runs.estimate("get.latency.p999").assert_close_to(4.952);
    runs.estimate("get.tries").assert_close_to(1.05);
    runs.estimate_per_get("hedges.sent").assert_close_to(0.05);
    runs.estimate_per_get("hedges.won").assert_close_to(0.025);
}

#[test]
fn hedge_delay_tracks_latency_percentile() {
    let hedge = r#"{ "percentile": 0.9, "every": "500ms" }"#;
    let share = Runs::simulate(&scenario(3, json!("unlimited"), 400), &[("clients.users.hedge", hedge)])
        .estimate_per_get("hedges.sent");
    assert!((0.09..=0.11).contains(&share.mean), "{share:?}");
}

/// A read needs two responses, and asks a third replica after d = 5.296 ms. With F = 1 − S, its latency T has P(T ≤ t)
/// = F(t)² + 2 F(t) S(t) F(t − d).
#[test]
#[ignore = "slow"]
fn hedging_to_third_replica_lowers_tail_latency_of_quorum_reads() {
    let reads = r#"{ "ask": "needed", "hedge": "5296us" }"#;
    let set = [("cluster.replication.n", "3"), ("cluster.replication.r", "2"), ("cluster.reads", reads)];
    let runs = Runs::simulate(&scenario(3, json!("unlimited"), 1_100), &set);
    runs.estimate("get.latency.p999").assert_close_to(6.449);
    runs.estimate("reads.hedged").assert_close_to(0.01);
}

/// An M/M/1/K queue at load ρ refuses a fraction (1 − ρ) ρ^K / (1 − ρ^(K+1)). Here K = 10: nine waiting requests and
/// the one in service.
#[test]
#[ignore = "slow"]
fn bounded_queue_matches_m_m_1_k_formula() {
    for (rate, refused, mean) in [(1_200, 0.1926, 6.926), (900, 0.0508, 4.647)] {
        let runs = Runs::simulate(&scenario(1, json!(1), rate), &[("cluster.storage.queue.limit", "9")]);
        runs.estimate_per_get("queue.refused").assert_close_to(refused);
        runs.estimate_per_get("get.failures.too_few_replicas").assert_close_to(refused);
        runs.estimate("get.latency_ok.mean").assert_close_to(mean);
    }
}

const OVERLOADED: [(&str, &str); 3] = [("clients.users.timeout", "1s"), ("warmup", "0s"), ("duration", "10s")];

/// At load ρ = 1.2, the wait grows by ρ − 1 = 0.2 s per second, so it exceeds the 1 s timeout after 5 s.
#[test]
#[ignore = "slow"]
fn overloaded_unbounded_queue_times_out_after_five_seconds() {
    let runs = Runs::simulate(&scenario(1, json!(1), 1_200), &OVERLOADED);
    Estimate::from_samples("seconds of success", runs.values("get.success").iter().map(|share| 10.0 * share).collect())
        .assert_close_to(5.0);
}

/// The worker is always busy with requests whose clients are still waiting, so a fraction 1/ρ succeeds.
#[test]
fn queue_expiry_preserves_goodput_under_overload() {
    let set = [("clients.users.timeout", "1s"), ("cluster.storage.queue.expire_after", "50ms")];
    let runs = Runs::simulate(&scenario(1, json!(1), 1_200), &set);
    runs.estimate("get.success").assert_close_to(1.0 / 1.2);
    runs.estimate_per_get("queue.expired").assert_close_to(0.2 / 1.2);
    assert!(runs.values("queue.wait.max").iter().all(|wait| (49.0..=50.0).contains(wait)));
}

/// Simulates gets that take no time and fail with probability `chance`.
fn runs_with_read_errors(chance: f64, retries: &str) -> Runs {
    let mut scenario = scenario(1, json!(1), 200);
    scenario["script"] = json!([{ "at": "0s", "disk_error": { "nodes": "n1", "on": "read", "chance": chance } }]);
    Runs::simulate(&scenario, &[("cluster.storage.read", "0s"), ("clients.users.retries", retries)])
}

/// With failure probability f and k retries, the mean number of attempts is (1 − f^(k+1)) / (1 − f).
#[test]
fn mean_attempts_with_retries_match_geometric_series() {
    let runs = runs_with_read_errors(0.5, "3");
    runs.estimate("get.tries").assert_close_to(1.875);
    runs.estimate("get.success").assert_close_to(15.0 / 16.0);
}

#[test]
fn retry_budget_limits_retries_to_its_ratio() {
    let runs = runs_with_read_errors(1.0, r#"{ "times": 3, "budget": { "ratio": 0.2 } }"#);
    assert!(runs.values("get.tries").iter().all(|tries| (tries - 1.2).abs() < 0.001), "{:?}", runs.values("get.tries"));
    runs.estimate_per_get("retries.denied").assert_close_to(1.0);
}

/// Every attempt fails instantly, so the latency is the sum of three waits. Without jitter they are 10, 20 and 30 ms.
/// Equal jitter gives 3/4 of that on average, and full jitter half. Decorrelated jitter never reaches its cap here, and
/// has mean waits of 20, 35 and 57.5 ms.
#[test]
#[ignore = "slow"]
fn backoff_jitter_modes_have_expected_mean_wait() {
    for (jitter, cap, mean) in
        [("none", "30ms", 60.0), ("equal", "30ms", 45.0), ("full", "30ms", 30.0), ("decorrelated", "1s", 112.5)]
    {
        let retries = json!({ "times": 3, "backoff": { "base": "10ms", "cap": cap, "jitter": jitter } });
        runs_with_read_errors(1.0, &retries.to_string()).estimate("get.latency.mean").assert_close_to(mean);
    }
}

/// An M/M/4 queue with an offered load of 3 erlangs (3,000 gets per second of 1 ms). By Erlang's C formula, 50.94 % of
/// the gets wait, and those wait 1 / (4 − 3) ms on average.
#[test]
#[ignore = "slow"]
fn admission_limit_of_four_matches_m_m_4_queue() {
    let runs =
        Runs::simulate(&scenario(1, json!("unlimited"), 3_000), &[("cluster.coordination.admission.limit", "4")]);
    runs.estimate_per_get("admission.waited").assert_close_to(0.5094);
    runs.estimate("admission.wait.mean").assert_close_to(1.0);
    runs.estimate("get.latency.mean").assert_close_to(1.5094);
    runs.estimate("admission.utilization").assert_close_to(0.75);
}

/// With 4 slots and an offered load of 3 erlangs, Erlang's B formula gives the refused fraction: (3⁴/4!) / Σ 3ᵏ/k! =
/// 0.2061, for k from 0 to 4.
#[test]
#[ignore = "slow"]
fn admission_without_queue_matches_erlang_b_formula() {
    let set = [("cluster.coordination.admission", r#"{ "limit": 4, "queue": 0 }"#)];
    let runs = Runs::simulate(&scenario(1, json!("unlimited"), 3_000), &set);
    runs.estimate_per_get("admission.refused").assert_close_to(0.2061);
    runs.estimate_per_get("get.failures.no_coordinator").assert_close_to(0.2061);
    runs.estimate("get.latency_ok.mean").assert_close_to(1.0);
}

/// Reads form an M/M/4 queue at 3 erlangs, as above. Writes form an M/M/2 queue at 1.2 erlangs, where 45 % wait for a
/// mean of 1 / (2 − 1.2) ms.
#[test]
#[ignore = "slow"]
fn stages_behave_as_independent_m_m_c_queues() {
    let mut mixed_load = scenario(1, json!(4), 4_200);
    mixed_load["clients"][0]["mix"] = json!({ "get": 3_000, "put": 1_200 });
    let set = [
        ("cluster.versioning", "last_write_wins"),
        ("cluster.storage.workers_per", "stage"),
        ("cluster.storage.write_workers", "2"),
        ("cluster.storage.write", r#"{ "exponential": { "mean": "1ms" } }"#),
    ];
    let runs = Runs::simulate(&mixed_load, &set);
    runs.estimate("get.latency.mean").assert_close_to(1.5094);
    runs.estimate("put.latency.mean").assert_close_to(1.5625);
    runs.estimate("storage.utilization").assert_close_to(0.75);
}
