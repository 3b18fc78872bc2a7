//! Records what the clients of a run saw, and checks whether it is linearizable.

#![expect(clippy::disallowed_macros, reason = "a program prints")]

use dynamo_sim::{Error, Scenario, Status};

fn main() -> Result<(), Error> {
    let run = Scenario::example("ce-3-sloppy-stale-after-ack")?.history(true).run()?;
    let check = run.history()?.check();
    print!("{}", check.text());
    assert_eq!(check.status(), Status::Violated, "a read misses an acknowledged write");
    Ok(())
}
