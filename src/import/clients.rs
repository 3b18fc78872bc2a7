//! Writes the fields that a cluster's files do not state: the load, the consistency levels and the round trips. A YCSB
//! workload may then replace some of these assumptions.

use core::time::Duration;

use serde_json::json;

use super::ImportOptions;
use super::keyspace::Copies;
use super::topology::Topology;
use super::writer::{Writer, encoded, shown};
use crate::kernel::time::Span;
use crate::scenario::input_error::InputError;
use crate::scenario::spec::Store;

const RATE: &str = "1000/s";
const READS: f64 = 0.5;
const VALUE_SIZE: &str = "1kB";
pub(super) const KEYS: u32 = 10_000;

pub(super) fn write(
    topology: &Topology<'_>,
    replication: &Copies,
    options: &ImportOptions,
    writer: &mut Writer,
) -> Result<(), InputError> {
    // Under SimpleStrategy, a data centre may have too few replicas of a key for a local level.
    let default_level = if matches!(replication, Copies::Simple(_)) { "quorum" } else { "local_quorum" };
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
        writer.change(&path, level.parse::<u32>().map_or(json!(level), |count| json!(count)));
        writer.choose(is_given, subject, &path, level, option);
    }
    let rate = options.rate.as_deref().unwrap_or(RATE);
    let rate = if rate.parse::<f64>().is_ok() { format!("{rate}/s") } else { rate.into() };
    writer.set("clients.0.arrival.open.rate", json!(rate));
    writer.choose(options.rate.is_some(), "load", "clients.app.arrival.open.rate", format!("{rate} in all"), "--rate");
    let reads = options.reads.unwrap_or(READS);
    if !(0.0..=1.0).contains(&reads) {
        return Err(InputError::new("not a fraction").field("--reads").got(reads.to_string()).allowed("0 to 1"));
    }
    writer.set(
        "clients.0.mix",
        json!({ "get": encoded(&reads), "put": encoded(&(((1.0 - reads) * 1e9).round() / 1e9)) }),
    );
    writer.choose(options.reads.is_some(), "share of reads", "clients.app.mix", reads, "--reads");
    let size = options.value_size.as_deref().unwrap_or(VALUE_SIZE);
    writer.change("clients.0.value_size", json!(size));
    writer.choose(options.value_size.is_some(), "value size", "clients.app.value_size", size, "--value-size");
    writer.set("clients.0.keys", json!({ "uniform": { "count": KEYS } }));
    writer.assume_field("keys", "clients.app.keys", format!("{KEYS}, all equally likely"), "--set clients.app.keys=…");
    let timeout = if writer.store == Store::ScyllaDb6 { "12s, as in Java driver 3" } else { "2s, as in Java driver 4" };
    writer.assume("client timeout", timeout, "--set clients.app.timeout=…");
    if let Copies::Named(named) = replication
        && named.len() < topology.regions.len()
    {
        let region = topology.region(&named[0].0);
        writer.set("clients.0.location", json!(format!("region:{region}")));
        writer.assume_field(
            "clients",
            "clients.app.location",
            format!("in {region}, since not all regions have copies"),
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
    usual: Duration,
    sigma: f64,
}

const LOCAL: RoundTrip = RoundTrip {
    subject: "round trip",
    field: "within_region",
    option: "--round-trip",
    usual: Duration::from_micros(500),
    sigma: 0.4,
};

const REMOTE: RoundTrip = RoundTrip {
    subject: "remote round trip",
    field: "between_regions",
    option: "--remote-round-trip",
    usual: Duration::from_millis(60),
    sigma: 0.05,
};

/// Writes the network delays.
pub(super) fn write_network(
    topology: &Topology<'_>,
    options: &ImportOptions,
    writer: &mut Writer,
) -> Result<(), InputError> {
    let mut trips = vec![(LOCAL, options.round_trip)];
    if topology.regions.len() > 1 {
        trips.push((REMOTE, options.remote_round_trip));
    } else if options.remote_round_trip.is_some() {
        return Err(InputError::new("the files show only one data centre").field(REMOTE.option));
    }
    for &(RoundTrip { subject, field, option, usual: default_time, sigma }, given) in &trips {
        let trip = Span(u64::try_from(given.unwrap_or(default_time).as_nanos()).unwrap_or(u64::MAX).min(Span::MAX.0));
        let delay = json!({ "lognormal": { "median": encoded(&Span(trip.0 / 2)), "sigma": sigma } });
        let path = format!("network.{field}");
        // A delay that is left at its default would count as assumed.
        writer.set(&path, if trip.0 < 2 { json!("0s") } else { delay });
        writer.choose(given.is_some(), subject, &path, shown(&encoded(&trip)), option);
    }
    Ok(())
}
