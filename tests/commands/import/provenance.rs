//! Tests that an imported scenario records which values were measured and which were assumed.

use serde_json::json;

use super::{ALL, scenario_tree, try_import};

#[test]
fn origins_record_measured_and_assumed_values() {
    let import = try_import(&ALL, |options| {
        (options.level, options.reads) = (Some("one".into()), Some(0.9));
        options.round_trip = Some(std::time::Duration::from_micros(500));
        options.set = vec![("clients.0.keys.uniform.count".into(), "50".into())];
    });
    let expected = json!({
        "cluster.storage.read": "measured", "cluster.storage.write": "measured", "network.between_regions": "assumed",
        "clients.app.arrival.open.rate": "assumed", "clients.app.value_size": "assumed", "cluster.ring": "assumed",
    });
    assert_eq!(scenario_tree(&import.unwrap())["origins"], expected);
}

#[test]
fn overridden_delay_is_not_listed_as_unknown() {
    let import = try_import(&ALL, |options| {
        options.set = ["within_region", "between_regions"].map(|name| (format!("network.{name}"), "1ms".into())).into();
    });
    assert_eq!(import.unwrap().unknown_delays(), [""; 0]);
}
