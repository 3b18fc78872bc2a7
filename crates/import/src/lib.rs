//! Generates a scenario from the files of a Cassandra or ScyllaDB cluster, and reports the source of each value.
//!
//! The `read` module parses the files. The other modules each write one part of the scenario. Nothing here
//! simulates a run.

#![allow(missing_docs, reason = "an item whose name says it has no comment")]

mod clients;
mod keyspace;
mod levels;
mod mechanisms;
mod ownership;
mod read;
mod repeated_nodes;
mod seeds;
mod storage;
mod topology;
mod workload;
mod writer;

use core::time::Duration;

use dynamo_sim_data::InputError;
use dynamo_sim_scenario::files::HistogramKind;
use dynamo_sim_scenario::generate::rewrite_with_overrides;
use dynamo_sim_scenario::source::Memory;
use dynamo_sim_scenario::{Errors, Loaded, Store, load, pretty_print};
use keyspace::Schema;
use ownership::Ownership;
use read::settings::StoreName;
pub use read::{Contents, FORMATS};
use serde_json::json;
use topology::Topology;
use writer::{ScenarioWriter, format_list};

/// Facts about a cluster that its files do not supply. Each field is the option of `dynamo-sim import` of the same
/// name.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ImportOptions {
    /// The store: `cassandra`, `cassandra-5.0` or `scylladb`. By default, it is inferred from the files.
    pub store: Option<String>,
    /// The keyspace, if the schema has several.
    pub keyspace: Option<String>,
    /// The table, if there are several.
    pub table: Option<String>,
    /// The number of nodes in each data centre, if the files include no `nodetool status` or `ring`.
    pub nodes: Option<u32>,
    /// The replication factor of each data centre, instead of that of the files.
    pub copies: Option<u32>,
    /// The consistency level; by default `local_quorum`, or `quorum` under SimpleStrategy or with a YCSB workload.
    pub level: Option<String>,
    /// The consistency level of writes, if it differs from `level`.
    pub write_level: Option<String>,
    /// The total request rate of all clients, such as `5000/s`.
    pub rate: Option<String>,
    /// The fraction of requests that are reads.
    pub reads: Option<f64>,
    /// The size of a written value, such as `1kB`.
    pub value_size: Option<String>,
    /// The round trip within a data centre.
    pub round_trip: Option<Duration>,
    /// The round trip between data centres.
    pub remote_round_trip: Option<Duration>,
    /// Overrides of fields of the scenario, as path and value.
    pub set: Vec<(String, String)>,
}

/// One line in the report of an import.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Finding {
    /// The subject of the finding, such as `hint window`.
    pub subject: String,
    /// The subject's value, or a remark about the subject.
    pub text: String,
    /// The file and line, or the option, that supplied the value. For an assumption, the option or file that could
    /// supply it.
    pub source: String,
}

/// The report of an import.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// Values that were taken from the files and options.
    pub taken: Vec<Finding>,
    /// Values that had to be assumed.
    pub assumed: Vec<Finding>,
    /// Settings in the files that the scenario does not reflect.
    pub not_simulated: Vec<Finding>,
    /// Settings under which the healthy cluster may fail requests.
    pub warnings: Vec<Finding>,
}

/// An imported scenario with its report.
#[derive(Clone, Debug)]
pub struct ImportResult {
    /// The text of the scenario file.
    pub text: String,
    /// The report of what was taken, assumed and not simulated.
    pub findings: Findings,
    /// The files that contain end-to-end request latencies.
    pub measured_files: Vec<String>,
    /// The delays that had to be assumed, under the names that `fit` accepts.
    pub unknown_delays: Vec<&'static str>,
}

const STORES: [(&str, Store); 3] =
    [("cassandra", Store::Cassandra41), ("cassandra-5.0", Store::Cassandra50), ("scylladb", Store::ScyllaDb6)];

/// Generates the scenario, and checks that it is valid.
///
/// # Errors
/// Returns an error if the files contradict each other or the options, or describe no cluster that can be simulated.
pub fn import(contents: &Contents, options: &ImportOptions) -> Result<ImportResult, InputError> {
    contents.ensure_recognised()?;
    let mut findings = Findings::default();
    let mut writer = ScenarioWriter::new(detect_store(contents, options, &mut findings)?, findings);
    let schema = Schema::choose(contents, options, &mut writer)?;
    let mut topology = Topology::from_contents(contents, &mut writer)?;
    let replication = schema.resolve_replication(&topology, options, &mut writer)?;
    topology.write_regions_and_nodes(&replication, options, &mut writer)?;
    topology.write_placement(&replication, contents, &mut writer)?;
    seeds::write(contents, &topology, &mut writer);
    topology.write_data_size(&replication, &mut writer);
    clients::write(&topology, &replication, options, &mut writer)?;
    workload::write(&contents.workload, &mut writer)?;
    mechanisms::write(contents, &mut writer);
    schema.write_table(&mut writer)?;
    storage::write(contents, &schema, &mut writer);
    clients::write_network(&topology, options, &mut writer)?;

    let (printed, location) = topology.printed_shares().unzip();
    let printed = printed.unwrap_or_default();
    let loaded = render_and_load(&writer, options)?.1;
    let mut shares = Ownership::new(&loaded, &printed)?;
    let sets_ring = options.set.iter().any(|(path, _)| path.to_lowercase().starts_with("cluster.ring"));
    let fitted_ring = if sets_ring { None } else { shares.as_ref().and_then(Ownership::fit_tokens) };
    if let Some(ring) = fitted_ring.clone() {
        writer.set("cluster.ring", ring);
        shares = Ownership::new(&render_and_load(&writer, options)?.1, &printed)?;
    }
    topology.report_token_positions(fitted_ring.is_some(), contents, &mut writer);
    if let Some((shares, location)) = shares.zip(location)
        && (topology.has_tokens || fitted_ring.is_some())
    {
        shares.report_comparison(fitted_ring.is_some(), location, &mut writer);
    }
    report_unused(contents, &mut writer);
    for (path, value) in &options.set {
        writer.report_taken(path, value, "--set");
    }
    writer.retract_overridden(&options.set);
    let mut measured_files = Vec::new();
    for table in contents.histograms.iter().filter(|table| table.kind == HistogramKind::Requests) {
        let text = "contains whole-request latencies, not storage latencies; use `dynamo-sim fit` to compare the model \
             with them";
        writer.report_not_simulated("proxyhistograms", text, &table.location);
        measured_files.push(table.location.file.clone());
    }
    measured_files.dedup();
    let (text, loaded) = render_and_load(&writer, options)?;
    writer.findings.warnings = levels::warnings(&loaded.settings[0].spec);
    let assumed = loaded.settings[0].spec.assumed_delays();
    let unknown = ["network", "storage"].into_iter().filter(|name| assumed.iter().any(|path| path.contains(name)));
    Ok(ImportResult { text, findings: writer.findings, measured_files, unknown_delays: unknown.collect() })
}

/// Applies the overrides, and returns the scenario both as text and in loaded form.
fn render_and_load(writer: &ScenarioWriter, options: &ImportOptions) -> Result<(String, Loaded), InputError> {
    let source = Memory::new("cluster.json", &pretty_print::format_pretty(&writer.to_json()));
    let text = rewrite_with_overrides(&source, &options.set, None).map_err(invalid_scenario)?;
    let loaded = load(&Memory::new("cluster.json", &text), &[]).map_err(invalid_scenario)?;
    Ok((text, loaded))
}

fn invalid_scenario(errors: Errors) -> InputError {
    let lines = errors.problems().iter().map(|problem| format!("\n  {}: {}", problem.path, problem.message));
    let lines: String = lines.take(10).collect();
    InputError::new(format!("the scenario generated from these files and options is invalid:{lines}"))
}

/// Reports the content that the readers have skipped or not understood.
fn report_unused(contents: &Contents, writer: &mut ScenarioWriter) {
    if let Some((version, location)) = &contents.version {
        writer.report_not_simulated(
            "release",
            format!("{version}; the store model listed above is used, whatever the exact release"),
            location,
        );
    }
    for (subject, text, location) in &contents.not_simulated {
        writer.report_not_simulated(subject, text, location);
    }
    for file in &contents.skipped_files {
        writer.report_not_simulated("skipped file", "no supported content found", file);
    }
    for locations in contents.unrecognised_lines.chunk_by(|left, right| left.file == right.file) {
        let lines =
            format_list(locations.iter().map(|location| location.line).collect::<std::collections::BTreeSet<_>>());
        writer.report_not_simulated(
            "not understood",
            format!("these lines may affect the model: {lines}"),
            &locations[0],
        );
    }
}

/// Determines the store from `--store`, or else from clues in the files, and reports the choice.
fn detect_store(contents: &Contents, options: &ImportOptions, findings: &mut Findings) -> Result<Store, InputError> {
    let schema_options = contents.statements.iter().flat_map(|statement| &statement.options);
    let mut in_schema = schema_options.filter(|(name, _)| ["tablets", "tombstone_gc"].contains(&name.as_str()));
    let in_settings = contents.settings.iter().find_map(|settings| settings.scylladb.as_ref());
    let scylladb_clue = in_settings.or_else(|| in_schema.next().map(|(_, (location, _))| location));
    let named_store = contents.settings.iter().find_map(|settings| settings.named_store.as_ref());
    // Version 5 can be taken to mean Cassandra 5. ScyllaDB also has a version 5, but its manifests yield a
    // `scylladb_clue`, which takes precedence.
    let cassandra_5_clue = contents.version.as_ref().filter(|(version, _)| version.starts_with("5."));
    let cassandra_5_clue = cassandra_5_clue
        .map(|(_, location)| location)
        .or(contents.settings.iter().find_map(|setting| setting.cassandra_5.as_ref()));
    let (store, source, list) = match (&options.store, scylladb_clue, cassandra_5_clue, named_store) {
        (Some(name), ..) => {
            let lower = name.to_lowercase();
            let known = STORES.iter().find(|(word, store)| *word == lower || writer::to_json(store) == json!(lower));
            let unknown = || InputError::unknown("store", name, STORES.map(|(word, _)| word)).field("--store");
            (known.ok_or_else(unknown)?.1, "--store".into(), &mut findings.taken)
        }
        (None, Some(location), ..) => (Store::ScyllaDb6, location.to_string(), &mut findings.taken),
        (None, None, Some(location), _) => (Store::Cassandra50, location.to_string(), &mut findings.taken),
        (None, None, None, Some((StoreName::Cassandra, location))) => {
            (Store::Cassandra41, location.to_string(), &mut findings.taken)
        }
        (None, None, None, Some((StoreName::ScyllaDb, location))) => {
            (Store::ScyllaDb6, location.to_string(), &mut findings.taken)
        }
        (None, None, None, None) => (Store::Cassandra41, "--store".into(), &mut findings.assumed),
    };
    let text = format!("behaviour and defaults of {}", writer::format_value(&writer::to_json(&store)));
    list.push(Finding { subject: "store".into(), text, source });
    Ok(store)
}
