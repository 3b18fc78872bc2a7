//! A policy that chooses R for each get by a coin flip. `scripts/policy-speed.py` passes it a scenario, to compare its
//! speed with Python's.

#![expect(clippy::disallowed_macros, reason = "a program prints")]

use dynamo_sim::{ConsistencyLevel, Error, Levels, Policies, PolicyContext, Request, Scenario};

/// Chooses the last listed level for a fraction of the requests, and the first level otherwise.
struct Coin {
    fraction: f64,
}

impl Levels for Coin {
    fn level(&mut self, cx: &mut PolicyContext, request: &Request<'_>) -> ConsistencyLevel {
        request.among[if cx.unit() < self.fraction { request.among.len() - 1 } else { 0 }]
    }
}

fn main() -> Result<(), Error> {
    let policies = Policies::new("coin", include_str!("coin.rs"))
        .levels("Coin", |parameters| Coin { fraction: parameters.number("share", 0.25) });
    let scenario = match std::env::args().nth(1) {
        Some(text) => Scenario::from_text(&text)?,
        None => {
            Scenario::example("smallest")?.set("clients.users.levels", r#"{ "r": [1, 3], "by": "policy:Coin" }"#)?
        }
    };
    let run = scenario.policies(&policies).run()?;
    println!("{:.3} of the gets had R = 3; digest {}", run.metric("levels.r.3").unwrap_or(0.0), run.digests()[0]);
    Ok(())
}
