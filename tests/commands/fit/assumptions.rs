//! Tests that `fit` reports the assumptions on which its delay ranges depend.

use dynamo_sim::{FitWarningKind, Import, Measurements, Scenario};
use serde_json::{Value as Json, json};

use super::{only_gets, options, parse_measurements};
use crate::common::{read, root};

/// Returns the field paths mentioned in `message`, in order.
fn field_paths(message: &str) -> Vec<&str> {
    let words = message.split([' ', ',', '`']).map(|word| word.trim_end_matches(['.', ':', ';']));
    words.filter(|word| word.contains('.')).collect()
}

#[test]
#[ignore = "slow"]
fn load_generator_overhead_is_not_attributed_to_storage() {
    // The tables come from a cluster with gamma-distributed reads of shape 2 and mean 400 µs, so a median of 336 µs.
    // Its clients are 500 µs away, and the scenario says 200 µs.
    let path = |name: &str| root().join(format!("tests/data/fit/overhead-{name}"));
    let both =
        parse_measurements(&[("level:one", &read(path("one.csv"))), ("level:quorum", &read(path("quorum.csv")))]);
    let scenario = Scenario::load(path("start.json")).unwrap().set("warmup", "0s").unwrap();
    let fit = scenario.fit(&both, &["network", "storage"]).unwrap();
    let (low, high) = fit.delays()[1].p50_range_ms.unwrap();
    assert!((low..high).contains(&0.336), "{low} to {high}");

    // Only gets were measured, and no get waits for a disk write. So the write delay stays assumed instead of fitted.
    let origins = serde_json::from_str::<Json>(&fit.range_json(None).unwrap()).unwrap()["origins"].take();
    let paths = ["cluster.storage.read", "network.client", "cluster.storage.write"];
    assert_eq!(paths.map(|path| origins[path].clone()), ["fitted", "fitted", "assumed"].map(|word| json!(word)));
}

#[test]
#[ignore = "slow"]
fn warns_of_assumed_inputs_not_covered_by_ranges() {
    let files =
        ["cassandra.yaml", "schema.cql", "nodetool.txt"].map(|name| root().join("scenarios/cluster").join(name));
    let scenario = Import::load(&files).unwrap().scenario().set("warmup", "0s").unwrap();
    let fit = scenario.fit_with(&Measurements::load(&files[2]).unwrap(), &options(&["network"], 1)).unwrap();
    let assumed = fit.warnings().iter().filter(|warning| warning.kind == FitWarningKind::Assumed);
    let named: Vec<_> = assumed.map(|warning| field_paths(&warning.text)).collect();
    let delays = vec!["cluster.storage.read", "cluster.storage.write"];
    let conditions = vec!["cluster.replication.r", "cluster.replication.w", "clients.app.arrival.open.rate"];
    assert_eq!(named, [delays, conditions]);
    // These latencies were measured at the coordinator, so the client delay is not a free parameter.
    assert!(fit.delays().iter().all(|delay| delay.path != "network.client"));
}

#[test]
fn warns_that_default_delay_is_an_assumption() {
    let scenario = only_gets().set("origins", "null").unwrap();
    let fit =
        scenario.fit_with(&parse_measurements(&[("", "quantile,get_ms\n0.5,1\n")]), &options(&["storage"], 1)).unwrap();
    let is_named = |warning: &dynamo_sim::FitWarning| {
        warning.kind == FitWarningKind::Assumed && field_paths(&warning.text) == ["network.within_region"]
    };
    assert!(fit.warnings().iter().any(is_named), "{:?}", fit.warnings());
}
