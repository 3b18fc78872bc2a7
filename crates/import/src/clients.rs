//! Writes the fields that a cluster's files do not state: the load, the consistency levels and the round trips. A YCSB
//! workload may then replace some of these assumptions.

use core::time::Duration;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::spec::Store;
use serde_json::json;

use super::ImportOptions;
use super::keyspace::Replication;
use super::topology::Topology;
use super::writer::{ScenarioWriter, format_value, to_json};

const DEFAULT_RATE: &str = "1000/s";
const DEFAULT_READ_FRACTION: f64 = 0.5;
const DEFAULT_VALUE_SIZE: &str = "1kB";
pub(super) const DEFAULT_KEY_COUNT: u32 = 10_000;

pub(super) fn write(
    topology: &Topology<'_>,
    replication: &Replication,
    options: &ImportOptions,
    writer: &mut ScenarioWriter,
) -> Result<(), InputError> {
    // Under SimpleStrategy, a data centre may have too few replicas of a key for a local level.
    let default_level = if matches!(replication, Replication::Simple(_)) { "quorum" } else { "local_quorum" };
    let read = options.level.as_deref().unwrap_or(default_level);
    let write = options.write_level.as_deref().unwrap_or(read);
    let write_option =
        if options.write_level.is_some() || options.level.is_none() { "--write-level" } else { "--level" };
    let levels = [
        ("read level", "r", read, options.level.is_some(), "--level"),
        ("write level", "w", write, options.level.is_some() || options.write_level.is_some(), write_option),
    ];
    for (subject, field, level, is_given, option) in levels {
        let level = level.to_lowercase();
        let path = format!("cluster.replication.{field}");
        writer.set_unless_default(&path, level.parse::<u32>().map_or(json!(level), |count| json!(count)));
        writer.report_given_or_assumed(is_given, subject, &path, level, option);
    }
    let rate = options.rate.as_deref().unwrap_or(DEFAULT_RATE);
    let rate = if rate.parse::<f64>().is_ok() { format!("{rate}/s") } else { rate.into() };
    writer.set("clients.0.arrival.open.rate", json!(rate));
    writer.report_given_or_assumed(
        options.rate.is_some(),
        "load",
        "clients.app.arrival.open.rate",
        format!("{rate} in total"),
        "--rate",
    );
    let reads = options.reads.unwrap_or(DEFAULT_READ_FRACTION);
    if !(0.0..=1.0).contains(&reads) {
        return Err(InputError::new("invalid fraction").field("--reads").got(reads.to_string()).allowed("0 to 1"));
    }
    writer.set(
        "clients.0.mix",
        json!({ "get": to_json(&reads), "put": to_json(&(((1.0 - reads) * 1e9).round() / 1e9)) }),
    );
    writer.report_given_or_assumed(options.reads.is_some(), "share of reads", "clients.app.mix", reads, "--reads");
    let size = options.value_size.as_deref().unwrap_or(DEFAULT_VALUE_SIZE);
    writer.set_unless_default("clients.0.value_size", json!(size));
    writer.report_given_or_assumed(
        options.value_size.is_some(),
        "value size",
        "clients.app.value_size",
        size,
        "--value-size",
    );
    writer.set("clients.0.keys", json!({ "uniform": { "count": DEFAULT_KEY_COUNT } }));
    writer.report_assumed_field(
        "keys",
        "clients.app.keys",
        format!("{DEFAULT_KEY_COUNT}, uniformly distributed"),
        "--set clients.app.keys=…",
    );
    let timeout = if writer.store == Store::ScyllaDb6 { "12s, as in Java driver 3" } else { "2s, as in Java driver 4" };
    writer.report_assumed("client timeout", timeout, "--set clients.app.timeout=…");
    if let Replication::Named(named) = replication
        && named.len() < topology.regions.len()
    {
        let region = topology.region_name(&named[0].0);
        writer.set("clients.0.location", json!(format!("region:{region}")));
        writer.report_assumed_field(
            "clients",
            "clients.app.location",
            format!("in {region}, because not all regions have replicas"),
            "--set clients.app.location=…",
        );
    }
    Ok(())
}

/// A round-trip time that an option can set.
struct RoundTrip {
    subject: &'static str,
    /// The name of the field within `network`.
    field: &'static str,
    option: &'static str,
    default_time: Duration,
    sigma: f64,
}

const LOCAL_ROUND_TRIP: RoundTrip = RoundTrip {
    subject: "round trip",
    field: "within_region",
    option: "--round-trip",
    default_time: Duration::from_micros(500),
    sigma: 0.4,
};

const REMOTE_ROUND_TRIP: RoundTrip = RoundTrip {
    subject: "remote round trip",
    field: "between_regions",
    option: "--remote-round-trip",
    default_time: Duration::from_millis(60),
    sigma: 0.05,
};

/// Writes the network delays.
pub(super) fn write_network(
    topology: &Topology<'_>,
    options: &ImportOptions,
    writer: &mut ScenarioWriter,
) -> Result<(), InputError> {
    let mut trips = vec![(LOCAL_ROUND_TRIP, options.round_trip)];
    if topology.regions.len() > 1 {
        trips.push((REMOTE_ROUND_TRIP, options.remote_round_trip));
    } else if options.remote_round_trip.is_some() {
        return Err(InputError::new("requires several data centres, but the input files describe only one")
            .field(REMOTE_ROUND_TRIP.option));
    }
    for &(RoundTrip { subject, field, option, default_time, sigma }, given) in &trips {
        let trip = Span(u64::try_from(given.unwrap_or(default_time).as_nanos()).unwrap_or(u64::MAX).min(Span::MAX.0));
        let delay = json!({ "lognormal": { "median": to_json(&Span(trip.0 / 2)), "sigma": sigma } });
        let path = format!("network.{field}");
        // Write the delay even if it equals the default, because an omitted delay would later be marked as assumed.
        writer.set(&path, if trip.0 < 2 { json!("0s") } else { delay });
        writer.report_given_or_assumed(given.is_some(), subject, &path, format_value(&to_json(&trip)), option);
    }
    Ok(())
}
