//! Parses the files that operators of Cassandra and ScyllaDB have, whether saved or pasted.
//!
//! A file is recognised by its content and may hold several outputs, such as a whole terminal session. Errors never
//! repeat an address or a password. Each line that may affect the model is either used, listed in the report, or an
//! error.

mod manifests;
pub(crate) mod nodes;
pub(crate) mod schema;
pub(crate) mod settings;
mod yaml;
pub(crate) mod ycsb;

use dynamo_sim_data::InputError;
use dynamo_sim_scenario::files::{Histograms, LineKind, Paste, SourceLine, nodetool};
use nodes::{NodeTable, NodeTables};
use schema::Statement;
use settings::Settings;

/// The kinds of content that the importer recognises.
pub const FORMATS: &str = "cassandra.yaml or scylla.yaml; CQL that creates keyspaces and tables; the output of \
    nodetool status, ring, tablehistograms and proxyhistograms; K8ssandra and Scylla Operator manifests; YCSB \
    workload files";

const MAX_CONFIGURATIONS: usize = 256;

/// The maximum number of unused lines to inspect per file. Further ones count as not understood.
const MAX_INSPECTED_LINES: usize = 100_000;

/// The maximum number of lines per file to list as not understood.
const MAX_UNRECOGNISED_LINES: usize = 1_000;

/// The parsed contents of the imported files, in the order of the files.
#[derive(Clone, Debug, Default)]
pub struct Contents {
    /// The configuration files.
    pub settings: Vec<Settings>,
    /// The statements about keyspaces and tables.
    pub statements: Vec<Statement>,
    /// The tables of `nodetool status`, one for each data centre.
    pub status: Vec<NodeTable>,
    /// The tables of `nodetool ring`.
    pub ring: Vec<NodeTable>,
    /// The tables of `nodetool tablehistograms` and `proxyhistograms`.
    pub histograms: Vec<Histograms>,
    /// The nodes that manifests declare, with one table per data centre.
    pub manifest_nodes: Vec<NodeTable>,
    /// The properties of YCSB workloads.
    pub workload: Vec<ycsb::Property>,
    /// The release that a manifest declares.
    pub version: Option<(String, SourceLine)>,
    /// Items that were understood but not used, each with its subject, the reason and its location.
    pub not_simulated: Vec<(&'static str, &'static str, SourceLine)>,
    /// Lines that seem to affect the model but were not understood.
    pub unrecognised_lines: Vec<SourceLine>,
    /// The files in which nothing was recognised.
    pub skipped_files: Vec<String>,
}

impl Contents {
    /// Adds the contents of a file.
    ///
    /// # Errors
    /// Returns an error if something in the file is malformed.
    pub fn add_file(&mut self, file: &str, text: &str) -> Result<(), InputError> {
        let previous_count = self.item_count();
        // Each reader marks the lines that it has used. The settings reader runs last, because it parses the lines that
        // the other readers leave.
        let mut paste = Paste::new(file, text)?;
        manifests::read(&mut paste, self)?;
        self.histograms.extend(nodetool::read(&mut paste)?);
        let NodeTables { status, ring } = nodes::read(&mut paste)?;
        self.status.extend(status);
        self.ring.extend(ring);
        self.statements.extend(schema::read(&mut paste)?);
        self.workload.extend(ycsb::read(&mut paste));
        settings::read(&mut paste, self)?;
        if self.item_count() == previous_count {
            self.skipped_files.push(file.into());
            return Ok(());
        }
        let unused = (0..paste.lines.len()).filter(|line_index| paste.lines[*line_index].kind != LineKind::Used);
        let unread = unused.enumerate().filter(|(position, line_index)| {
            *position >= MAX_INSPECTED_LINES || may_affect_model(&paste.lines[*line_index].text)
        });
        self.unrecognised_lines.extend(unread.take(MAX_UNRECOGNISED_LINES).map(|(_, index)| paste.location(index)));
        if self.settings.len() > MAX_CONFIGURATIONS {
            let reason = format!("cannot import more than {MAX_CONFIGURATIONS} configuration files");
            return Err(InputError::new(reason).in_file(file).hint("one node's file is enough"));
        }
        Ok(())
    }

    /// Fails if none of the files was recognised.
    pub(crate) fn ensure_recognised(&self) -> Result<(), InputError> {
        let Some(file) = self.skipped_files.first() else { return Ok(()) };
        if self.item_count() != 0 {
            return Ok(());
        }
        let reason = if self.skipped_files.len() == 1 { "this file" } else { "this file or the other files" };
        Err(InputError::new(format!("no supported content found in {reason}"))
            .in_file(file)
            .hint(format!("import accepts {FORMATS}")))
    }

    fn item_count(&self) -> usize {
        let tables = self.status.len() + self.ring.len() + self.manifest_nodes.len() + self.histograms.len();
        self.settings.len() + self.statements.len() + self.workload.len() + tables
    }
}

/// Returns whether a line that no reader has used resembles input that would affect the model.
fn may_affect_model(line: &str) -> bool {
    let lower = line.trim().to_lowercase();
    let markers = [
        "replication_factor",
        "strategy'",
        "gc_grace_seconds",
        "speculative_retry",
        "read_repair",
        "materialized view",
        "primary key",
        "create table",
    ];
    let words = || lower.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| word.len() > 8).take(20);
    let is_percentile = lower.split_whitespace().count() > 2 && nodetool::is_numeric_row(&lower)
        || line.contains("Percentile") && line.contains("Read Latency");
    let is_data_centre = lower.split_once(':').is_some_and(|(key, _)| {
        key.len() < 20 && (key.contains("datacenter") || strsim::osa_distance(key, "datacenter") <= 1)
    });
    let is_comment = ["#", "--", "//"].iter().any(|marker| lower.starts_with(marker));
    !is_comment
        && (is_percentile
            || is_data_centre
            || markers.iter().any(|marker| lower.contains(marker))
            || words().any(|word| settings::affects_model(word) || settings::is_misspelled(word)))
}
