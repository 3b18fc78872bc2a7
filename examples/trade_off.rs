//! Sweeps R and W, and prints P99.9 and stale reads.

#![expect(clippy::disallowed_macros, reason = "a program prints")]

use dynamo_sim::{Error, Scenario};

fn main() -> Result<(), Error> {
    let scenario = Scenario::from_text(
        r#"{ "version": 1, "duration": "4s", "cluster": { "nodes": 5 },
             "network": { "within_region": { "exponential": { "mean": "2ms" } } },
             "clients": [ { "name": "users", "count": 20, "arrival": { "open": { "rate": "5000/s" } },
                            "keys": { "uniform": { "count": 100 } }, "mix": { "get": 0.7, "update": 0.3 } } ] }"#,
    )?;
    let scenario = scenario.axis("r", "cluster.replication.r", 1..=3)?.axis("w", "cluster.replication.w", 1..=3)?;
    let sweep = scenario.seeds(1..=2).sweep()?;
    for setting in sweep.settings() {
        let (latency, stale) = (setting.try_metric("get.latency.p999")?, setting.try_metric("stale.fraction")?);
        println!("{setting}: P99.9 of gets {latency:.1} ms, {:.2} % stale", stale * 100.0);
    }
    sweep.save("results/trade-off/sweep")?;
    sweep.plot("results/trade-off/figures")?;
    Ok(())
}
