//! C3's ranking of replicas (Suresh et al., NSDI 2015) against the built-in orders, on servers whose speed changes.
//!
//! Given the milliseconds between changes, it has the size of the paper's simulation. docs/overload.md discusses the results.

#![expect(clippy::disallowed_macros, reason = "a program prints")]

use std::collections::BTreeMap;

use dynamo_sim::{Error, NodeId, Policies, PolicyContext, Replica, ReplicaSelection, Response, Scenario};

/// The weight of the newest sample in a moving average, as in the authors' simulator.
const NEWEST: f64 = 0.9;

/// The ranking alone, without C3's rate control.
struct C3 {
    /// How many senders a replica has; each is assumed to have as many open reads as this one.
    senders: f64,
    /// Moving averages of the response time, the service time and the queue length.
    averages: BTreeMap<NodeId, [f64; 3]>,
}

impl ReplicaSelection for C3 {
    fn rank(&mut self, cx: &mut PolicyContext, replicas: &mut [Replica]) {
        let score = |replica: &Replica| {
            let [response, service, queue] = self.averages.get(&replica.node).copied().unwrap_or_default();
            let queue = 1.0 + f64::from(replica.outstanding) * self.senders + queue;
            response - service + service * queue * queue * queue
        };
        cx.shuffle(replicas);
        replicas.sort_by(|one, other| score(one).total_cmp(&score(other)));
    }

    fn on_response(&mut self, _cx: &mut PolicyContext, response: Response) {
        let Some(load) = response.load else { return };
        let newest = [response.latency.as_secs_f64(), load.service_time.as_secs_f64(), f64::from(load.queue_length)];
        for (average, newest) in self.averages.entry(response.node).or_insert(newest).iter_mut().zip(newest) {
            *average += NEWEST * (newest - *average);
        }
    }
}

/// The example `replica-selection` with this many servers, three senders for each, and 70 % load.
fn scenario(servers: u32, milliseconds: u32, period: u32) -> Result<Scenario, Error> {
    // Each group coordinates its own reads. A server does 1000 or 3000 a second.
    let group = |number| {
        format!(
            r#"{{ "name": "s{number}", "arrival": {{ "open": {{ "rate": "467/s" }} }}, "mix": {{ "get": 1 }},
                  "keys": {{ "uniform": {{ "count": 20000 }} }}, "routing": "client_driven", "timeout": "never" }}"#
        )
    };
    let groups: Vec<String> = (1..=3 * servers).map(group).collect();
    let half = servers / 2;
    let step = |at| {
        format!(r#"{{ "at": "{at}ms", "for": "{period}ms", "slow": {{ "nodes": "{half} of all", "storage": 3 }} }}"#)
    };
    let steps: Vec<String> = (0..milliseconds).step_by(period as usize).map(step).collect();
    Scenario::example("replica-selection")?
        .set("cluster.nodes", servers)?
        .set("clients", format!("[{}]", groups.join(",")))?
        .set("duration", format!("{milliseconds}ms"))?
        .set("script", format!("[{}]", steps.join(",")))?
        .set("expect", "[]")?
        .axis("order", "cluster.reads.order", ["least_outstanding", "random", "two_choices", "latency", "policy:c3"])
}

fn main() -> Result<(), Error> {
    let (servers, milliseconds, period, seeds) = match std::env::args().nth(1) {
        Some(period) => (50, 9_000, period.parse().expect("the argument is a number of milliseconds"), 3),
        None => (10, 1_500, 500, 2),
    };
    let policies = Policies::new("c3", include_str!("c3.rs")).replica_selection("c3", move |parameters| C3 {
        senders: parameters.number("senders", f64::from(3 * servers)),
        averages: BTreeMap::new(),
    });
    let sweep = scenario(servers, milliseconds, period)?.policies(&policies).seeds(seeds).sweep()?;
    println!("{servers} servers, whose speeds change every {period} ms; P50, P99 and P99.9 of gets in ms");
    for setting in sweep.settings() {
        let [p50, p99, p999] = ["p50", "p99", "p999"].map(|it| setting.try_metric(&format!("get.latency.{it}")));
        println!("{:28}{:8.1}{:8.1}{:8.1}", setting.to_string(), p50?, p99?, p999?);
    }
    sweep.save(format!("results/c3/{servers}-servers-{period}ms"))
}
