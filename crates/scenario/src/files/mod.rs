//! Loads the data files that a scenario refers to: quantiles, samples, traces, round trips and replica sets.
//!
//! Row parsing is in the `dynamo-sim-data` crate. The hash of every file is recorded in the manifest.

pub mod latencies;
pub mod nodetool;
pub(crate) mod pasted_text;
mod quantiles;
pub(crate) mod reference_curves;
mod replica_sets;
mod trace_replay;

use std::collections::BTreeMap;
use std::sync::Arc;

use dynamo_sim_core::cluster::NoticeKind;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::files::{
    FileErrors, Parsed, heading, quantile_labels, round_trips, samples, sheet, table, trace, trace_timing,
};
use dynamo_sim_data::quantity::Dimension;
use dynamo_sim_data::{InputError, text};
pub use latencies::{Label, LatencySeries, MeasurementPoint, MeasurementSetup, Resolution, op_kind_name};
pub use nodetool::{HistogramKind, Histograms, Percentiles, parse_localized_number, percent_to_fraction};
pub use pasted_text::{Line, LineKind, Paste, SourceLine};
pub use reference_curves::{Amount, Curves, Prediction, Reference, ReferencePoint, read};
use replica_sets::ValidSets;
use round_trips::RoundTripTable;
use trace::Trace;
pub(super) use trace_replay::TimedTrace;

use super::distributions::DistTables;
use super::distributions::visit::{DistAt, distributions};
use super::errors::Errors;
use super::name_table::NameTable;
use super::overrides::paths;
use super::policies::PolicySet;
use super::source::Source;
use super::spec::percentiles::sparse_quantiles_warning;
use super::spec::{
    Arrival, DistSpec, FileRef, Placement, Quantiles, Quantity, ReplicaSource, Samples, Spec, TraceArrival,
    TraceContents,
};
use super::syntax::json::{MAX_BYTES, Node};
use super::values::names::Name;
use super::values::scalars::Size;

/// The maximum size on disk, in bytes, of a data file that is copied into the results.
pub const MAX_COPY_BYTES: usize = 8 << 20;

/// The parsed data files of a scenario, by name.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Files {
    pub(super) durations: DistTables<Span>,
    pub(super) sizes: DistTables<Size>,
    /// The operation traces.
    pub traces: BTreeMap<String, Trace>,
    trace_summaries: BTreeMap<String, Arc<TraceContents>>,
    pub(super) round_trips: BTreeMap<String, RoundTripTable>,
    replica_rows: BTreeMap<String, replica_sets::Rows>,
    valid_sets: Vec<ValidSets>,
    /// The policies registered by the program. A scenario refers to them by name, as it does to files.
    pub(super) policies: PolicySet,
    /// For the manifest: the xxh3 hash of each file's text, with LF line endings, and of the code of each policy in
    /// use.
    pub hashes: BTreeMap<String, u128>,
    /// The raw bytes of each file as loaded. They are kept for the results, since a file may change during a sweep.
    pub raw_bytes: BTreeMap<String, Arc<[u8]>>,
}

impl Files {
    /// Loads the files that `spec` refers to, unless they are already loaded. A group that replays a trace gets one
    /// session per client in the trace.
    pub fn read(&mut self, spec: &mut Spec, tree: &Node, source: &dyn Source, cx: &mut Errors) {
        self.policies = source.policies();
        self.policies.check(spec, tree, &mut self.hashes, cx);
        self.read_distributions(spec, tree, source, cx);
        self.read_traces(spec, tree, source, cx);
        self.read_round_trips(spec, tree, source, cx);
        self.read_replica_sets(spec, tree, source, cx);
    }

    /// Validates explicit replica sets. Those of a file are put into `spec`, so that derived scenarios can edit them.
    pub(super) fn read_replica_sets(&mut self, spec: &mut Spec, tree: &Node, source: &dyn Source, cx: &mut Errors) {
        let given = &spec.cluster.placement.replicas;
        if *given == ReplicaSource::Ring {
            return;
        }
        let names = NameTable::of(spec);
        let n = spec.cluster.replication.n;
        if !self.valid_sets.iter().any(|valid| valid.source == *given && valid.fit(&names, n)) {
            let Some(sets) = self.load_replica_sets(given, (&names, n), tree, source, cx) else { return };
            self.valid_sets.push(ValidSets::new(given.clone(), sets));
        }

        let Some(valid) = self.valid_sets.iter().rfind(|valid| valid.source == *given) else { return };
        if let Some(notice) = valid.unused_nodes_notice(&names, n) {
            cx.notice(NoticeKind::FieldEffect, format!("{}: {notice}", Placement::REPLICAS_PATH));
        }
        spec.cluster.placement.replicas = ReplicaSource::Sets(Arc::clone(&valid.sets));
    }

    /// Returns the sets that `given` lists or refers to, or `None` if they do not suit these nodes and this N.
    fn load_replica_sets(
        &mut self,
        given: &ReplicaSource,
        (names, n): (&NameTable, u32),
        tree: &Node,
        source: &dyn Source,
        cx: &mut Errors,
    ) -> Option<Arc<Vec<Vec<Name>>>> {
        const PATH: &str = Placement::REPLICAS_PATH;
        match given {
            ReplicaSource::Ring => None,
            ReplicaSource::Sets(sets) => {
                if let Err(error) = replica_sets::check_count(sets.len()) {
                    cx.error_in(tree, &format!("{PATH}.sets"), error);
                }
                for (index, set) in sets.iter().enumerate() {
                    if let Err(error) = replica_sets::check_set(set, names, n) {
                        cx.error_in(tree, &format!("{PATH}.sets.{index}"), error);
                    }
                }
                cx.is_empty().then(|| Arc::clone(sets))
            }
            ReplicaSource::File(file) => {
                let mut reader =
                    FileLoader { tree, source, hashes: &mut self.hashes, raw_bytes: &mut self.raw_bytes, cx };
                reader.load_once(PATH, (file, Dimension::Size), &mut self.replica_rows, replica_sets::read_rows);
                match replica_sets::from_rows(self.replica_rows.get(file)?, names, n) {
                    Ok(Parsed { value, notices }) => {
                        reader.report_notices(PATH, file, notices);
                        Some(Arc::new(value))
                    }
                    Err(errors) => {
                        reader.report_errors(PATH, file, errors);
                        None
                    }
                }
            }
        }
    }

    pub(super) fn read_distributions(&mut self, spec: &Spec, tree: &Node, source: &dyn Source, cx: &mut Errors) {
        let steps: Vec<String> = (0..spec.script.len()).map(|index| format!("script.{index}")).collect();
        let mut reader = FileLoader { tree, source, hashes: &mut self.hashes, raw_bytes: &mut self.raw_bytes, cx };
        for (path, dist) in distributions(spec, &steps) {
            match dist {
                DistAt::Duration(dist) => reader.load_distribution(&path, dist, Dimension::Time, &mut self.durations),
                DistAt::Size(dist) => reader.load_distribution(&path, dist, Dimension::Size, &mut self.sizes),
            }
        }
    }

    pub(super) fn read_round_trips(&mut self, spec: &Spec, tree: &Node, source: &dyn Source, cx: &mut Errors) {
        let mut reader = FileLoader { tree, source, hashes: &mut self.hashes, raw_bytes: &mut self.raw_bytes, cx };
        if let Some(FileRef { file }) = &spec.network.round_trips {
            const PATH: &str = "network.round_trips";
            reader.load_once(PATH, (file, Dimension::Time), &mut self.round_trips, RoundTripTable::read);
            match self.round_trips.get(file).map(|trips| trips.one_way_delays(&NameTable::of(spec).regions)) {
                Some(Ok(one_way)) => reader.report_notices(PATH, file, one_way.notices),
                Some(Err(errors)) => reader.report_errors(PATH, file, errors),
                None => {}
            }
        }
    }

    /// Loads only the traces, and stores a summary of each in the groups that replay it.
    pub(super) fn read_traces(&mut self, spec: &mut Spec, tree: &Node, source: &dyn Source, cx: &mut Errors) {
        let mut reader = FileLoader { tree, source, hashes: &mut self.hashes, raw_bytes: &mut self.raw_bytes, cx };
        for group in &mut spec.clients {
            let Arrival::Trace(TraceArrival { file, .. }) = &group.arrival else { continue };
            let path = format!("clients.{}.arrival.trace", group.name);
            reader.load_once(&path, (file, Dimension::Time), &mut self.traces, Trace::read);
            let Some(trace) = self.traces.get_mut(file) else { continue };
            if !trace.has_times && group.trace_rate.is_none() {
                let error = InputError::new("missing column \"at\"").hint(
                    "name the timestamp column \"at\", or set the client group's `trace_rate`, for example to \
                         \"1000/s\"",
                );
                reader.report_errors(&path, file, error.into());
                continue;
            }
            let contents =
                self.trace_summaries.entry(file.clone()).or_insert_with(|| Arc::new(trace_replay::summarize(trace)));
            group.trace_contents = Some(Arc::clone(contents));
            let has_explicit_count = paths::get(tree, &format!("clients.{}.count", group.name)).is_some();
            let diagnostics =
                TimedTrace::new_cached(trace, group).adapt_group(group, has_explicit_count, spec.duration);
            for notice in diagnostics.notices {
                reader.cx.notice(NoticeKind::Input, notice);
            }
            for (path, reason) in diagnostics.errors {
                reader.cx.error_in(tree, &path, reason);
            }
        }
    }
}

struct FileLoader<'a> {
    tree: &'a Node,
    source: &'a dyn Source,
    hashes: &'a mut BTreeMap<String, u128>,
    raw_bytes: &'a mut BTreeMap<String, Arc<[u8]>>,
    cx: &'a mut Errors,
}

impl FileLoader<'_> {
    fn load_distribution<T: Quantity + Send + 'static>(
        &mut self,
        path: &str,
        dist: &DistSpec<T>,
        dimension: Dimension,
        tables: &mut DistTables<T>,
    ) {
        match dist {
            DistSpec::Quantiles(Quantiles { file: Some(file), .. }) => {
                self.load_once(path, (file, dimension), &mut tables.quantiles, |text| quantiles::read(text, dimension));
                self.report_notices(
                    path,
                    file,
                    tables.quantiles.get(file).and_then(|points| sparse_quantiles_warning(points)),
                );
            }
            DistSpec::Samples(Samples { file, tag }) => {
                self.load_once(path, (file, dimension), &mut tables.samples, |text| {
                    samples::SampleFile::read(text, dimension)
                });
                let Some(samples) = tables.samples.get(file) else { return };
                let values = match samples.by_tag(tag.as_deref()) {
                    Ok(values) => values,
                    Err(error) => return self.report_errors(path, file, error.into()),
                };
                if dimension == Dimension::Time && !path.contains(".scaled.of.") {
                    self.report_notices(path, file, samples.unit_warning(values));
                }
            }
            _ => {}
        }
    }

    /// Loads and parses `file` into `cache`, unless it is already there.
    fn load_once<T: Clone + Send + 'static>(
        &mut self,
        path: &str,
        (file, dimension): (&str, Dimension),
        cache: &mut BTreeMap<String, T>,
        parse: impl Fn(&str) -> Result<Parsed<T>, FileErrors>,
    ) {
        if cache.contains_key(file) {
            return;
        }
        let read = |bytes| {
            let decoded = text::decode(bytes, MAX_BYTES)?;
            Ok((decoded.hash(), parse(&text::normalize_text(&decoded.text))))
        };
        let parsed = self.source.file(file).map_err(FileErrors::for_file).and_then(|bytes| {
            if bytes.len() <= MAX_COPY_BYTES {
                self.raw_bytes.insert(file.to_string(), bytes[..].into());
            }
            let result: Result<_, InputError> = match self.source.parsed_files() {
                Some(files) => files.get_or_parse(format!("{dimension:?} {file}"), bytes, read),
                None => read(bytes),
            };
            let (hash, parsed) = result?;
            self.hashes.insert(file.to_string(), hash);
            parsed
        });
        match parsed {
            Ok(Parsed { value, notices }) => {
                self.report_notices(path, file, notices);
                cache.insert(file.to_string(), value);
            }
            Err(errors) => self.report_errors(path, file, errors),
        }
    }

    fn report_notices(&mut self, path: &str, file: &str, notices: impl IntoIterator<Item = String>) {
        for notice in notices {
            self.cx.notice(NoticeKind::Input, format!("{path}: {file}: {notice}"));
        }
    }

    fn report_errors(&mut self, path: &str, file: &str, errors: FileErrors) {
        let path = format!("{path}.file");
        for error in errors.errors {
            self.cx.error_in(self.tree, &path, error.in_file(file));
        }
        self.cx.count_more(errors.omitted);
    }
}
