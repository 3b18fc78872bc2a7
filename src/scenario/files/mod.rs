//! Files that a scenario names: quantiles, samples, traces and round trips, as CSV.
//!
//! An error names the file, its line and the column. Every file's hash goes into the manifest.

mod round_trips;
pub(crate) mod samples;
mod table;
mod trace;

use std::collections::BTreeMap;

use round_trips::RoundTrips;
use table::{Wrong, text_of};
use trace::Trace;

use super::errors::Errors;
use super::identity;
use super::json::Node;
use super::paths;
use super::scalars::Size;
use super::source::Source;
use super::spec::{Arrival, DistSpec, FileRef, QuantilePoint, Quantiles, Quantity, Samples, Spec, TraceArrival};
use super::visit::{DistAt, distributions};
use super::world::World;
use crate::kernel::time::Span;

/// What the files of a scenario say, by name.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Files {
    pub(super) durations: Tables<Span>,
    pub(super) sizes: Tables<Size>,
    /// Traces of operations.
    pub traces: BTreeMap<String, Trace>,
    pub(super) round_trips: BTreeMap<String, RoundTrips>,
    /// xxh3 of each file's text, with LF line ends, for the manifest.
    pub hashes: BTreeMap<String, u128>,
}

/// Distributions in files.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Tables<T> {
    pub quantiles: BTreeMap<String, Vec<QuantilePoint<T>>>,
    pub samples: BTreeMap<String, samples::Tagged<T>>,
}

// Derived, it would ask for a default of `T`.
impl<T> Default for Tables<T> {
    fn default() -> Tables<T> {
        Tables { quantiles: BTreeMap::new(), samples: BTreeMap::new() }
    }
}

impl Files {
    /// Reads the files that `spec` names and that are not read yet. A group has as many sessions as its trace has clients.
    pub fn read(&mut self, spec: &mut Spec, tree: &Node, source: &dyn Source, cx: &mut Errors) {
        let steps: Vec<String> = (0..spec.script.len()).map(|number| format!("script.{number}")).collect();
        let mut reader = Reader { tree, source, hashes: &mut self.hashes, cx };
        for (path, dist) in distributions(spec, &steps) {
            match dist {
                DistAt::Duration(dist) => reader.dist(&path, dist, &mut self.durations),
                DistAt::Size(dist) => reader.dist(&path, dist, &mut self.sizes),
            }
        }
        for group in &mut spec.clients {
            let Arrival::Trace(TraceArrival { file, .. }) = &group.arrival else { continue };
            reader.once(&format!("clients.{}.arrival.trace", group.name), file, &mut self.traces, Trace::read);
            let Some(trace) = self.traces.get(file) else { continue };
            let says_count = paths::get(tree, &format!("clients.{}.count", group.name)).is_some();
            let fitted = trace.fit(group, says_count, spec.duration);
            fitted.notices.into_iter().for_each(|notice| reader.cx.notice(notice));
            fitted.wrong.into_iter().for_each(|(path, reason)| reader.cx.error_in(tree, &path, reason));
        }
        if let Some(FileRef { file }) = &spec.network.round_trips {
            reader.once("network.round_trips", file, &mut self.round_trips, RoundTrips::read);
            if let Some(Err(wrong)) = self.round_trips.get(file).map(|trips| trips.all(&World::of(spec).regions)) {
                reader.complain("network.round_trips", file, wrong);
            }
        }
    }
}

struct Reader<'a> {
    tree: &'a Node,
    source: &'a dyn Source,
    hashes: &'a mut BTreeMap<String, u128>,
    cx: &'a mut Errors,
}

impl Reader<'_> {
    fn dist<T: Quantity>(&mut self, path: &str, dist: &DistSpec<T>, tables: &mut Tables<T>) {
        match dist {
            DistSpec::Quantiles(Quantiles { file: Some(file), .. }) => {
                self.once(path, file, &mut tables.quantiles, samples::read_quantiles);
            }
            DistSpec::Samples(Samples { file, .. }) => self.once(path, file, &mut tables.samples, samples::read),
            _ => {}
        }
    }

    /// Reads a file unless it is known.
    fn once<T>(&mut self, path: &str, file: &str, known: &mut BTreeMap<String, T>, read: fn(&str) -> Result<T, Wrong>) {
        if known.contains_key(file) {
            return;
        }
        let rows = self.source.file(file).map_err(|reason| format!(": {reason}").into()).and_then(|bytes| {
            let text = text_of(bytes)?;
            self.hashes.insert(file.to_string(), identity::of_data(&text));
            read(&text)
        });
        match rows {
            Ok(rows) => _ = known.insert(file.to_string(), rows),
            Err(wrong) => self.complain(path, file, wrong),
        }
    }

    fn complain(&mut self, path: &str, file: &str, wrong: Wrong) {
        let path = format!("{path}.file");
        for reason in wrong.reasons {
            self.cx.error_in(self.tree, &path, format!("{file}{reason}"));
        }
        self.cx.count_more(wrong.more);
    }
}
