//! Tests `fit` on clusters whose regions, consistency levels or loads differ.

use dynamo_sim::{FitWarningKind, Scenario};

use super::{only_gets, parse_measurements, warning_kinds};

fn scenario_with(set: &[(&str, &str)]) -> Scenario {
    only_gets().overrides(set.iter().map(|(path, value)| (path.to_string(), value.to_string())))
}

fn proxy_median(micros: u32) -> String {
    format!("proxy histograms\nPercentile Read Latency\n50% {micros}\n")
}

/// One worker, whose reads take 1 ms.
const STORAGE: (&str, &str) = ("cluster.storage", r#"{ "workers": 1, "read": "1ms" }"#);

#[test]
fn warns_if_clients_span_asymmetric_regions() {
    // A quorum of four replicas is three. East has three, so west must make a cross-region request.
    let warnings = |copies: &str, location: &str| {
        let scenario = scenario_with(&[
            ("cluster.regions", r#"["east", "west"]"#),
            ("cluster.nodes", "6"),
            ("cluster.replication.n", &format!(r#"{{ "per_region": {copies} }}"#)),
            ("network.between_regions", "5ms"),
            ("clients.app.count", "2"),
            ("clients.app.location", location),
        ]);
        warning_kinds(&scenario.fit(&parse_measurements(&[("", &proxy_median(900))]), &[]).unwrap())
    };
    let uneven = r#"{ "east": 3, "west": 1 }"#;
    assert!(warnings(uneven, "null").contains(&FitWarningKind::Regions));
    assert!(!warnings(uneven, "region:east").contains(&FitWarningKind::Regions));
    assert!(!warnings("2", "null").contains(&FitWarningKind::Regions));
}

#[test]
#[ignore = "slow"]
fn level_label_applies_only_to_its_client_group() {
    // Each node serves 700 `batch` reads and 33 `app` reads per second, so most reads wait. With both at `one` it would
    // serve 267, and the median read would not wait.
    let group = |name: &str, level: &str, rate: u32| {
        format!(
            r#"{{ "name": "{name}", "r": "{level}", "arrival": {{ "open": {{ "rate": "{rate}/s" }} }}, "mix": {{ "get": 1 }} }}"#
        )
    };
    let clients = format!("[{}, {}]", group("app", "one", 100), group("batch", "all", 700));
    let scenario = scenario_with(&[STORAGE, ("duration", "1min"), ("clients", &clients)]);
    let labels = ["client:app,level:one", "client:app", "level:one"];
    let fit = scenario.fit(&parse_measurements(&labels.map(|label| (label, "quantile,get_ms\n0.5,2\n"))), &[]).unwrap();
    let [labelled, plain, all_at_one] = [0, 1, 2].map(|series| fit.series()[series].quantiles[0].simulated_ms);
    assert!((labelled / plain - 1.0).abs() < 0.1 && plain > 1.3 && all_at_one == 1.0, "{}", fit.csv());
}

#[test]
#[ignore = "slow"]
fn forecast_warns_of_saturated_node() {
    // Each of three nodes is 37 % busy at `one`, 73 % at `quorum` and 110 % at `all`. The client group reads at `one`,
    // overriding the cluster's `quorum`.
    let scenario = scenario_with(&[
        STORAGE,
        ("duration", "20s"),
        ("clients.app.r", "one"),
        ("clients.app.arrival.open.rate", "1100/s"),
    ]);
    let table = "proxy histograms\nPercentile Read Latency\n10% 1000\n50% 1000\n";
    let fit = scenario.fit(&parse_measurements(&[("", table)]), &["cluster.storage.read"]).unwrap();
    let mut saturated = fit.warnings().iter().filter(|warning| warning.kind == FitWarningKind::Saturated);
    assert!(saturated.any(|warning| warning.level == Some("all")), "{:?}", fit.warnings());
    let levels: Vec<_> = fit.forecasts().iter().step_by(3).map(|forecast| forecast.level).collect();
    assert_eq!(levels, ["quorum", "all"]);
}
