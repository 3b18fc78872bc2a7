//! Looks for a seed that violates a property, shrinks its run, and prints the trace of what is left.

#![expect(clippy::disallowed_macros, reason = "a program prints")]

use dynamo_sim::{CheckOptions, Error, EventKind, Scenario};

fn main() -> Result<(), Error> {
    // A sloppy quorum does not guarantee that a read sees an acknowledged write.
    let scenario = Scenario::from_text(
        r#"{ "version": 1, "duration": "3s", "cluster": { "nodes": 5, "versioning": "dotted" },
             "clients": [ { "name": "users", "count": 3, "arrival": { "closed": { "think": "20ms" } },
                            "keys": { "uniform": { "count": 2 } } } ],
             "expect": [ { "property": "regular" } ] }"#,
    )?;
    let mut options = CheckOptions::default();
    options.fail_fast = Some(1);
    let check = scenario.clone().seeds(1..=200).check_with(&options)?;
    let failing = check.failing().pop().expect("some fault lets a read miss a write");
    println!("seed {} violates {}: {}", failing.seed, failing.violated, failing.example);

    let smallest = scenario.chaos(true).seed(failing.seed).shrink()?;
    println!("{}", smallest.text());
    for line in
        Scenario::from_text(&smallest.json())?.trace()?.kinds([EventKind::Operations, EventKind::Faults]).lines()?
    {
        println!("{line}");
    }
    Ok(())
}
