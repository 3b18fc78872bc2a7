//! Calls the library as a user's program does, so that `scripts/commands.py --rust` can time it.
#![allow(clippy::disallowed_macros)]

use std::sync::Arc;

use dynamo_sim::{Error, Scenario, Threads};

fn main() -> Result<(), Error> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [call, file, seeds] = &arguments[..] else {
        eprintln!("usage: library run|sweep|check FILE SEEDS");
        return Ok(());
    };
    let scenario = Scenario::load(file)?.seeds(dynamo_sim::parse::seeds(seeds)?).host(Arc::new(Threads(1)));
    let status = match call.as_str() {
        "run" => scenario.run()?.status(),
        "sweep" => scenario.sweep()?.status(),
        "check" => scenario.check()?.status(),
        other => panic!("expected run, sweep or check, got `{other}`"),
    };
    println!("{status:?}");
    Ok(())
}
