//! Compares `least_outstanding` and `two_choices` replica selection with a simple queue model. No closed form applies,
//! because each coordinator counts only its own requests.

use std::collections::VecDeque;

use dynamo_sim_core::kernel::{Purpose, Stream, ln};
use serde_json::json;

use super::{Estimate, Runs, SEEDS, scenario};

const SERVERS: usize = 6;
const LOAD: f64 = 0.8;

/// Returns the mean response time in ms when each request goes to whichever of `choices` random servers has the fewest
/// outstanding requests from the same sender.
fn model_mean_latency(senders: usize, choices: usize, seed: u64) -> f64 {
    let mut rng = Stream::new(seed, Purpose::Prediction, 0);
    // For each server, the completion time and sender of each request.
    let mut queues = vec![VecDeque::<(f64, u64)>::new(); SERVERS];
    let (mut now, mut sum, mut count) = (0.0, 0.0, 0.0);
    while now < 5_000.0 {
        now -= ln(1.0 - rng.unit()) / (LOAD * SERVERS as f64);
        queues.iter_mut().for_each(|queue| queue.retain(|(done_at, _)| *done_at > now));
        let (sender, mut servers) = (rng.below(senders as u64), Vec::from_iter(0..SERVERS));
        rng.shuffle(&mut servers);
        let outstanding = |server: &&usize| queues[**server].iter().filter(|(_, origin)| *origin == sender).count();
        let server = *servers[..choices].iter().min_by_key(outstanding).unwrap();
        let done_at = queues[server].back().map_or(now, |(done_at, _)| *done_at) - ln(1.0 - rng.unit());
        queues[server].push_back((done_at, sender));
        if now >= 500.0 {
            (sum, count) = (sum + done_at - now, count + 1.0);
        }
    }
    sum / count
}

/// Simulates the same system: every server stores every key, and each sender is a client group that coordinates its own
/// requests.
fn simulate_mean_latency(senders: usize, order: &str) -> Estimate {
    let rate = LOAD * SERVERS as f64 * 1_000.0 / senders as f64;
    let mut scenario = scenario(SERVERS as u32, json!(1), rate as u32);
    let group = |number| {
        let mut group = scenario["clients"][0].clone();
        (group["name"], group["routing"]) = (json!(format!("sender{number}")), json!("client_driven"));
        group
    };
    scenario["clients"] = (0..senders).map(group).collect();
    scenario["cluster"]["replication"]["n"] = json!(SERVERS);
    scenario["cluster"]["reads"] = json!({ "ask": "needed", "order": order });
    Runs::simulate(&scenario, &[("warmup", "500ms"), ("duration", "3s")]).estimate("get.latency.mean")
}

#[test]
#[ignore = "slow"]
fn least_outstanding_and_two_choices_match_queue_model() {
    let mut means = Vec::new();
    for (senders, order, choices) in [(1, "least_outstanding", SERVERS), (1, "two_choices", 2), (8, "two_choices", 2)] {
        let model =
            Estimate::from_samples(order, (1..=SEEDS).map(|seed| model_mean_latency(senders, choices, seed)).collect());
        let simulated = simulate_mean_latency(senders, order);
        let error = (simulated.error * simulated.error + model.error * model.error).sqrt();
        means.push((simulated.mean, error));
        Estimate { error, ..simulated }.assert_close_to(model.mean);
    }
    let are_distinct = means.windows(2).all(|pair| pair[1].0 - pair[0].0 > 4.0 * (pair[0].1 + pair[1].1));
    assert!(are_distinct, "fewer choices and less knowledge take longer: {means:?}");
}
