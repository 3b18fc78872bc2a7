//! Tests that a `Dist` taken from a run's configuration owns its samples.

use dynamo_sim::kernel::dist::Dist;
use dynamo_sim::{Policies, Scenario};

use crate::common::{build_run_config, folder, load_source};

const SCENARIO: &str = r#"{ "version": 1, "duration": "1s",
    "cluster": { "nodes": 3, "storage": { "read": { "samples": { "file": "d.csv" } } } },
    "clients": [{ "name": "u", "arrival": { "open": { "rate": "10/s" } } }] }"#;

#[test]
fn file_backed_distribution_outlives_its_scenario() {
    let folder = folder(&[("a.json", SCENARIO), ("d.csv", "3ms\n2ms\n7ms\n")]);
    let transforms: [fn(Scenario) -> Scenario; 4] = [
        |scenario| scenario,
        |scenario| scenario.run().map(|_| scenario).unwrap(),
        |scenario| scenario.policies(&Policies::default()),
        |scenario| scenario.drills(&["node-down=1s"]).unwrap().scenario().clone(),
    ];
    for transform in transforms {
        let delay = {
            let scenario = transform(Scenario::load(folder.join("a.json")).unwrap());
            build_run_config(&load_source(scenario.source(), &[]), 0, 1).node.storage.read
        };
        assert_eq!(delay, Dist::Samples(vec![3_000_000, 2_000_000, 7_000_000]));
        assert_eq!(delay.mean(), 4e6);
    }
}
